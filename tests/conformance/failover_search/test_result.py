"""`kubeproof explore failover FILE...` from the files to the verdict, and from its Runs back."""

import json
import multiprocessing
import signal
from dataclasses import replace
from math import inf
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.failover_search import result as of_result
from kubeproof.conformance.failover_search import running, scheduling, sizing
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.scenario import load
from tests import commands
from tests.conformance.failover_search.files import ZONE, keep_apart, make_budget, make_workload, write_objects
from tests.sampling import sample
from tests.timing import expire_after

RECREATE = {"type": "Recreate"}
LIVE = 'p.metadata.labels.app == "web" && p.metadata.namespace == "prod" && p.status.phase in ["Pending", "Running"]'
FEW = f'objects("pods").filter(p, {LIVE}).size() <= 1'
HOST_PORT = {"containers": [{"name": "main", "image": "web", "ports": [{"containerPort": 80, "hostPort": 80}]}]}


@pytest.fixture(autouse=True)
def _work_in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def explore(*objects, cluster="", **options):
    """Run a search. Few of these tests are about the second delay, which would take most of their time."""
    files = [write_objects(Path("app.yaml"), *objects)]
    if cluster:
        Path("cluster.yaml").write_text(cluster)
        files.append("cluster.yaml")
    given = {name: value for name, value in ({"jobs": 1, "delays": 1} | options).items() if value is not None}
    return kubeproof.explore("failover", *files, suggestions=False, **given)


def invoke(*arguments):
    """Run a command in this process, which has already loaded the compiled search."""
    return CliRunner().invoke(cli, [*arguments, "--jobs", "1"], catch_exceptions=False).stdout


def test_the_text_names_the_workload_the_faults_and_the_release():
    Path("cluster.yaml").write_text("release: 1.35\nzones: {a: {control-plane: 3, workers: 2}}")
    manifests = Path(write_objects(Path("app.yaml"), {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}}))
    text = f"{manifests.read_text()}---\n{json.dumps(make_workload('StatefulSet', 'db', 5))}"
    arguments = [
        "explore",
        "failover",
        "cluster.yaml",
        "-",
        "-v",
        "--out",
        ".",
        "--set",
        "fault=pause,etcd-leader",
        "faults=2",
        "replicas=1",
    ]
    done = commands.run(arguments, stdin=text)
    assert done.returncode == 0
    assert "--> standard input:6: StatefulSet prod/db" in done.stdout
    assert "at most 2 faults (only pause or etcd_leader_change)" in done.stdout
    assert "Kubernetes 1.35" in done.stdout.splitlines()[-1]
    assert "1 of its 5 replicas" in done.stdout


def test_an_invariant_is_violated_only_by_a_fault_and_its_run_needs_no_file():
    web = make_workload("Deployment", "web", 1, strategy=RECREATE)
    assert explore(web, always={"few": FEW}, fault="crash").properties["few"] == "holds"
    found = explore(web, make_workload("DaemonSet", "agent"), always={"few": FEW}, fault="etcd-leader", workload="web")
    assert found.property == "few"
    assert "if they are acceptable, relax your invariant" in found.text
    Path("app.yaml").unlink()
    replayed = json.loads(commands.run(["replay", found.counterexample, "--json"]).stdout)
    assert (replayed["verdict"], replayed["reproduced"]["property"]) == ("holds", "few")
    assert "hunter2" not in Path(found.counterexample).read_text()


def test_an_invariant_of_converged_states_ignores_the_others():
    web = make_workload("Deployment", "web", 1)
    assert explore(web, eventually={"few": FEW}, fault="none").holds
    assert explore(web, always={"few": FEW}, fault="none").property == "few"


def test_a_scenario_names_its_files_and_verify_adds_the_configured_invariants():
    Path("deploy").mkdir()
    write_objects(Path("deploy/app.yaml"), make_workload("Deployment", "web", 1, strategy=RECREATE))
    Path("deploy/failover.yaml").write_text("system: failover\nfiles: [app.yaml]\noptions: {fault: none, workload: web}\n")
    table = '{ resources = ["deployments"], always = "readyPods.size() >= object.spec.replicas" }'
    Path("kubeproof.toml").write_text(f'explore = ["deploy/failover.yaml"]\n[invariants]\nready = {table}\n')
    result = json.loads(invoke("verify", "--json").splitlines()[0])
    assert (result["verdict"], result["property"]) == ("violated", "ready")


def test_equal_workloads_share_a_search_and_a_forbidden_hazard_applies_where_it_exists():
    objects = [make_workload("DaemonSet", "agent"), make_workload("StatefulSet", "a", 1), make_workload("StatefulSet", "b", 1)]
    shared = explore(*objects, fault="partition", replicas=1)
    assert [search.same_as for search in shared.searches] == [None, None, "StatefulSet prod/a"]
    found = explore(*objects, fault="partition", replicas=1, forbid="deleted_replacement")
    assert [search.property for search in found.searches] == [None, "deleted_replacement", "deleted_replacement"]
    assert found.text.startswith("HAZARD")
    assert "forbidden hazard: deleted_replacement" in found.text


def test_a_forbidden_hazard_does_not_head_a_result_that_also_violates_a_guarantee():
    hasty = make_workload("StatefulSet", "b", 1, {"terminationGracePeriodSeconds": 0})
    found = explore(make_workload("StatefulSet", "a", 1), hasty, fault="node", replicas=1, forbid="deleted_replacement")
    assert [search.property for search in found.searches] == ["deleted_replacement", "one_pod_per_ordinal"]
    assert found.text.startswith("VIOLATED")


def test_a_search_that_exceeds_its_states_does_not_hold(monkeypatch):
    monkeypatch.setattr(of_result, "STATES_MAX", 10)
    found = explore(make_workload("StatefulSet", "db", 1))
    assert (found.verdict, found.complete) == ("unknown", False)
    assert "fix:  search fewer kinds of fault at a time, as with --set fault=pause" in found.text


def watch_searches(monkeypatch, expires_after=inf):
    """Return a list that gets the kind of workload and the verdict of each search. The time is up after so many of them."""

    def explore_scenario(name, scenario, limits, how):
        result = original(name, scenario, limits if len(searches) < expires_after else expire_after(checks=0), how)
        searches.append((scenario.given["kind"], result.verdict))
        return result

    searches = []
    original = running.explore_scenario
    monkeypatch.setattr(running, "explore_scenario", explore_scenario)
    return searches


@pytest.mark.parametrize(("expires_after", "verdict"), [(inf, "holds"), (2, "unknown")])
def test_a_time_limit_extends_the_searches_in_turns_after_all_have_had_their_budgets(monkeypatch, expires_after, verdict):
    monkeypatch.setattr(of_result, "STATES_MAX", 1)
    monkeypatch.setattr(scheduling, "SHARED_STATES", 0)
    searches = watch_searches(monkeypatch, expires_after)
    workloads = make_workload("StatefulSet", "db", 2), make_workload("DaemonSet", "agent")
    found = explore(*workloads, fault="none", delays=0, time_limit_s=3600)
    assert searches[:4] == [("StatefulSet", "unknown"), ("DaemonSet", "unknown")] * 2
    assert found.verdict == verdict
    assert ("time limit of 0 s reached" in found.text) == (verdict == "unknown")
    assert "give a --time-limit" not in found.text


def test_a_time_limit_extends_no_other_search_after_a_violation(monkeypatch):
    def run_size(searcher, search, scenario, most):
        if scenario.given["kind"] == "DaemonSet":
            assert most == of_result.STATES_MAX
            return original(searcher, search, scenario, 1)._replace(is_cut_short=True)
        return original(searcher, search, scenario, most)

    original = running.Searcher.run_size
    monkeypatch.setattr(running.Searcher, "run_size", run_size)
    hasty = make_workload("StatefulSet", "db", 1, {"terminationGracePeriodSeconds": 0})
    found = explore(hasty, make_workload("DaemonSet", "agent"), fault="node", time_limit_s=3600)
    assert {search.verdict for search in found.searches} == {"violated", "unknown"}


def test_a_time_limit_adds_no_search_to_a_decided_result(monkeypatch):
    monkeypatch.setattr(of_result, "STATES_MAX", 25)
    searches = watch_searches(monkeypatch)
    db = make_workload("StatefulSet", "db", 1, HOST_PORT)
    assert explore(db, fault="crash", delays=None, time_limit_s=3600).holds
    assert [verdict for _, verdict in searches] == ["unknown", "holds", "holds"]  # With one delay, two, and none.


@pytest.mark.parametrize(("time_limit", "expected"), [(None, ("unknown", 1)), (3600, ("holds", 3))])
def test_a_time_limit_extends_the_search_for_a_forbidden_hazard_at_the_size_of_the_user(monkeypatch, time_limit, expected):
    monkeypatch.setattr(of_result, "STATES_MAX", 8)
    monkeypatch.setattr(scheduling, "SHARED_STATES", 0)
    db = make_workload("StatefulSet", "db", 3, HOST_PORT)  # Its larger sizes get no reductions.
    found = explore(db, fault="none", delays=0, forbid="more_pods", time_limit_s=time_limit)
    assert (found.verdict, found.searches[0].replicas) == expected
    assert found.properties["bound_once"] == "holds"


def test_a_clock_that_ends_a_search_beyond_its_budget_is_not_taken_for_that_budget(monkeypatch):
    def explore_scenario(name, scenario, limits, how):
        def expire(exploration):
            if exploration.statistics.distinct > 40:
                expire_after(checks=0).check()

        return original(name, scenario, limits, replace(how, progress=expire))

    original = running.explore_scenario
    monkeypatch.setattr(running, "explore_scenario", explore_scenario)
    monkeypatch.setattr(of_result, "STATES_MAX", 40)
    assert explore(make_workload("StatefulSet", "db", 1, HOST_PORT), fault="crash").verdict == "unknown"


def test_a_larger_size_that_exceeds_its_share_gives_way_to_the_smaller(monkeypatch):
    monkeypatch.setattr(sizing, "GROWTH", 0)
    monkeypatch.setattr(scheduling, "SHARED_STATES", 70)
    monkeypatch.setattr(running, "OVERRUN", 1)
    found = explore(make_workload("StatefulSet", "db", 3, HOST_PORT), fault="crash")
    assert (found.verdict, found.searches[0].replicas) == ("holds", 1)
    assert "with 2 replicas was too large" in found.text


def test_a_search_that_is_too_large_at_any_size_ends_without_delays_unless_the_user_has_demands(monkeypatch):
    monkeypatch.setattr(of_result, "STATES_MAX", 25)
    db = make_workload("StatefulSet", "db", 1, HOST_PORT)
    found = explore(db, fault="crash", delays=None)
    assert found.holds
    assert "not modelled: delays in the rollout of StatefulSet prod/db under fault=crash" in found.text
    assert [
        explore(db, fault="crash", **demand).verdict for demand in ({"delays": 1}, {"delays": None, "forbid": "more_pods"})
    ] == ["unknown"] * 2


@pytest.mark.parametrize(
    ("replicas", "options", "expected"),
    [
        (2, {"forbid": "more_pods"}, ("holds", 2)),
        (9, {"forbid": "more_pods"}, ("unknown", 1)),
        (9, {"forbid": "more_pods", "replicas": 1}, ("holds", 1)),
        (9, {"forbid": "two_leaders"}, ("holds", 1)),
    ],
)
def test_a_forbidden_hazard_of_a_workload_passes_only_at_the_size_of_the_user(monkeypatch, replicas, options, expected):
    monkeypatch.setattr(scheduling, "SHARED_STATES", 0)
    found = explore(make_workload("StatefulSet", "db", replicas), fault="none", delays=0, **options)
    assert (found.verdict, found.searches[0].replicas) == expected
    assert found.properties[options["forbid"]] == found.verdict


def test_the_result_does_not_depend_on_the_processes(monkeypatch, tmp_path):
    def summarize(jobs):
        monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / str(jobs)))
        found = explore(make_workload("StatefulSet", "db", 1), fault="pause,restore", jobs=jobs)
        runs = [Path(run).read_text().splitlines()[1:] for search in found.searches for run in search.hazards.values()]
        return [(search.settings, search.distinct) for search in found.searches], found.hazards, runs

    alone = summarize(1)
    assert {"deleted_replacement", "lost_write"} <= {*alone[1]}
    assert summarize(2) == alone


@pytest.mark.parametrize(("lost", "verdict"), [("restore", "unknown"), ("crash", "violated")])
def test_a_killed_worker_is_no_pass_and_hides_no_violation_of_another_search(monkeypatch, lost, verdict):
    def explore_scenario(name, scenario, limits, how):
        if scenario.options["fault"] == lost and multiprocessing.parent_process():
            signal.raise_signal(signal.SIGKILL)
        return original(name, scenario, limits, how)

    original = running.explore_scenario
    monkeypatch.setattr(running, "explore_scenario", explore_scenario)
    found = explore(make_workload("StatefulSet", "db", 1), fault="crash,restore", delays=0, jobs=2, forbid="outage")
    assert found.verdict == verdict
    assert "killed by SIGKILL" in found.text


def test_a_toleration_for_the_binding_to_a_lost_node_is_modelled_or_named():
    def tolerate(**effect):
        pod = {"tolerations": [{"operator": "Exists", **effect}]}
        path = write_objects(Path("app.yaml"), make_workload("StatefulSet", "db", 1, pod))
        return json.loads(invoke("explore", "failover", path, "--no-suggestions", "--json", "--set", "fault=node", "delays=0"))

    both = tolerate()
    assert both["generated"] > tolerate(effect="NoExecute")["generated"]
    assert both["not_modelled"] == []
    assert "lost node's NoSchedule" in tolerate(effect="NoSchedule")["not_modelled"][0]


def test_a_time_limit_in_a_larger_size_is_no_pass(monkeypatch):
    def explore_scenario(name, scenario, limits, how):
        return original(name, scenario, limits if scenario.size["replicas"] == 1 else Limits(0), how)

    original = running.explore_scenario
    monkeypatch.setattr(running, "explore_scenario", explore_scenario)
    found = explore(make_workload("StatefulSet", "db", 3), fault="partition")
    assert (found.verdict, found.hazards) == ("unknown", ["two_leaders", "deleted_replacement"])


def test_a_name_that_looks_like_a_node_of_the_model_is_changed():
    found = explore(make_workload("StatefulSet", "redis-node", 1), fault="none", delays=0)
    assert found.holds
    assert "the steps call StatefulSet prod/redis-node redis-nodes" in found.text


def test_a_rollout_without_a_spare_node_never_converges():
    web = make_workload("Deployment", "web", 2, keep_apart("web"))
    verdicts = [explore(web, cluster=f"zones: {{a: {{control-plane: 3, workers: {n}}}}}", fault="none", delays=0) for n in (2, 3)]
    assert [found.property for found in verdicts] == ["no_lost_pod", None]
    assert "use only 2 nodes" in " ".join(verdicts[0].text.split())


def test_the_servers_of_rke2_have_capacity_for_a_rollout():
    cluster = "release: v1.34.1+rke2r1\nzones: {a: {control-plane: 3, workers: 2}}"
    assert explore(make_workload("Deployment", "web", 2, keep_apart("web")), cluster=cluster, fault="none", delays=0).holds


def test_a_stateful_set_without_a_grace_period_runs_an_ordinal_twice():
    def find_violation(seconds):
        db = make_workload("StatefulSet", "db", 1, {"terminationGracePeriodSeconds": seconds})
        return explore(db, fault="node", delays=0).property

    assert [find_violation(0), find_violation(30)] == ["one_pod_per_ordinal", None]


TWINS = {
    "anti-affinity": (
        "broken_anti_affinity",
        lambda has: explore(
            make_workload("Deployment", "web", 2, keep_apart("web", ZONE)),
            workload="creation",
            fault="pause" if has else "crash",
            replicas=2,
        ),
    ),
    "indexed": (
        "miscounted_job",
        lambda has: explore(
            make_workload("Job", "sum", completions=1, completionMode="NonIndexed" if has else "Indexed"),
            fault="pause",
            deletions=1,
        ),
    ),
    "budget": (
        "exceeded_budget",
        lambda has: explore(
            make_workload("StatefulSet", "db", 3),
            make_budget("db", minAvailable=2),
            workload="eviction",
            fault="pause" if has else "crash",
            replicas=2,
        ),
    ),
    "daemons": (
        "more_pods",
        lambda has: explore(make_workload("DaemonSet", "agent"), fault="pause" if has else "crash", replicas=1),
    ),
    "gate of the scheduler": (
        "overcommitted_node",
        lambda has: explore(
            make_workload("Deployment", "web", 2, HOST_PORT, strategy=RECREATE),
            cluster="release: 1.34\nzones: {a: {control-plane: 3, workers: 2}}\n"
            f"flags: {{kube-scheduler: {{feature-gates: WatchListClient={not has}}}}}",
            fault="crash",
            replicas=2,
        ),
    ),
    "gate of the Job controller": (
        "repeated_work",
        lambda has: explore(
            make_workload("Job", "sum"),
            cluster="release: 1.36\nzones: {a: {control-plane: 3, workers: 2}}\n"
            f"flags: {{kube-controller-manager: {{feature-gates: StaleControllerConsistencyJob={not has}}}}}",
            fault="none",
            deletions=1,
        ),
    ),
    "two machines": (
        "outage",
        lambda has: explore(
            make_workload("StatefulSet", "db", 1),
            cluster=f"zones: {{a: {{control-plane: {2 if has else 3}, workers: 1}}}}",
            fault="machine",
            delays=0,
        ),
    ),
}


@pytest.mark.parametrize("case", sample([*TWINS], ["anti-affinity", "daemons", "gate of the Job controller", "two machines"]))
def test_a_hazard_and_its_twin_without_it(case):
    hazard, run = TWINS[case]
    assert [hazard in run(has).hazards for has in (True, False)] == [True, False]


@pytest.mark.parametrize("fault", sample(["pause", "crash", "etcd-leader"], ["pause"]))
def test_a_workload_like_a_built_in_one_has_the_same_states(fault):
    own = explore(
        make_workload("StatefulSet", "web", 1, HOST_PORT), cluster="zones: {a: {control-plane: 3, workers: 2}}", fault=fault
    )
    built_in = kubeproof.explore("failover", workload="statefulset", deletions=0, fault=fault, release="1.36")
    assert (own.distinct, own.hazards) == (built_in.distinct, built_in.hazards)


def test_only_the_runs_of_the_reported_size_remain_and_nothing_else_is_deleted():
    path = write_objects(Path("app.yaml"), make_workload("StatefulSet", "db", 2))
    Path("kubeproof-mine").mkdir()
    Path("kubeproof-mine/failover.ndjson").write_text("mine")
    result = json.loads(
        invoke("explore", "failover", path, "--no-suggestions", "--set", "fault=partition", "delays=1", "--out", ".", "--json")
    )
    [search] = result["searches"]
    assert search["replicas"] == 2
    assert search["hazards"]
    remaining = {file.resolve() for file in Path().rglob("*") if file.is_file()}
    assert remaining == {Path(file).resolve() for file in (path, "kubeproof-mine/failover.ndjson", *search["hazards"].values())}


def test_a_creation_has_two_pending_pods_where_a_rollout_has_one():
    found = explore(make_workload("Deployment", "web", 2, keep_apart("web")), fault="etcd-leader", workload="creation")
    assert "broken_anti_affinity" in found.hazards


def test_stepping_by_hand_takes_at_most_three_replicas_unless_more_are_set():
    files = [write_objects(Path("app.yaml"), make_workload("StatefulSet", "db", 9))]
    for settings, stated, replicas in (([], [], 3), (["replicas=4"], ["replicas"], 4)):
        scenario, _ = of_result.choose_scenario(
            "failover", load("failover", settings, files=files), stated, of_result.Expectations()
        )
        assert scenario.size["replicas"] == replicas
