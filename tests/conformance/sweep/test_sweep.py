"""A sweep finds planted mistakes, passes the unchanged reference, and tells stories that can be replayed and drawn."""

import csv
import json
import re
from collections import Counter
from contextlib import contextmanager
from functools import cache
from pathlib import Path

import pytest

from benchmarks.mutants.mutations import ROOT, Mutation, apply
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.commands.verify.cli import print_groups
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import Interrupted
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.failures import SEARCH, find_id
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.sweep import faults, search
from kubeproof.conformance.sweep.branch import Branch, is_renewal
from kubeproof.conformance.sweep.plan import make_plan
from kubeproof.conformance.sweep.story import tell_branch
from kubeproof.conformance.systems.kubernetes.simulation.checks import HAZARD_IDS
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.conformance.workers.processes import Processes
from kubeproof.impl.control_plane.messages import Call
from tests import commands
from tests.conformance.scenarios.shipped_checks import run_selected
from tests.sampling import sample_first

HAZARD = "former_leader_writes"
BINDING = ["workload=binding", "moments=binding"]
SURPLUS = ["fault=late_watch", "moments=writes", "masters=1"]
"""The smallest sweep in which a controller creates a pod twice."""


@pytest.fixture(autouse=True)
def _keep_runs_apart(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


@contextmanager
def plant(path, old, new, near=0):
    replaced = apply(Mutation.of(f"impl/{path}", old, new, near))
    try:
        yield
    finally:
        for function, code in replaced:
            function.__code__ = code


@pytest.fixture
def keep_faults(monkeypatch):
    """Return a function that lets a sweep try only the faults that a function chooses of the settled cluster and all faults."""
    survey = Branch.survey

    def keep(choose):
        def survey_some(branch, limits):
            ending, found = survey(branch, limits)
            return ending, choose(branch.cluster, found)

        monkeypatch.setattr(Branch, "survey", survey_some)

    return keep


def select_etcd_leader(cluster, found):
    [leader] = [member for member in cluster.etcd if member.is_leader]
    return [fault for fault in found if fault.target == leader.machine.name]


def select_followers(cluster, found):
    return [fault for fault in found if fault.target in [member.name for member in cluster.etcd if not member.is_leader]]


def select_server_of_scheduler(cluster, found):
    [leader] = [each for each in cluster.components if each.leads and each.lease == "kube-scheduler"]
    return [fault for fault in found if fault.target == leader.connection.server][:2]


def select_from(moment, choose=lambda _, found: found):
    """Skip the first faults, which come too early to reveal a mistake."""
    return lambda cluster, found: [fault for fault in choose(cluster, found) if fault.moment >= moment]


MISTAKES = {
    "a binding is checked only once": (
        "apiserver/actions/binding.py",
        "storage.replace(target.key, _bound(pod, binding, context), pod)",
        "storage.update(target.key, lambda latest: _bound(latest, binding, context))",
        BINDING,
        None,
        {"bind_once"},
    ),
    "a member sends before it syncs": (
        "etcd/member.py",
        "else _IN_ORDER",
        "else (Phase.WRITE, Phase.SEND, Phase.SYNC, Phase.APPLY)",
        ["fault=crash"],
        select_from(20, select_followers),
        {"members_run"},
    ),
    "a read joins a round that has begun": (
        "etcd/reads.py",
        "self._next.append(request)",
        "self._next.append(request) if self._round is None "
        "else setattr(self, '_round', self._round._replace(requests=(*self._round.requests, request)))",
        ["fault=late_message"],
        select_from(20),
        {"linearizable", "end_to_end"},
    ),
    "a read waits only for the applied index": (
        "raft/reads.py",
        "add_request(raft.log.committed",
        "add_request(raft.log.applied",
        ["fault=partition", "apply_ms=20"],
        select_from(30, select_etcd_leader),
        {"linearizable", "end_to_end"},
    ),
}


@pytest.mark.parametrize("name", MISTAKES)
def test_a_planted_mistake_is_a_violation_and_its_branch_holds_without_it(name, keep_faults):
    path, old, new, settings, choose, properties = MISTAKES[name]
    if choose:
        keep_faults(choose)
    with plant(path, old, new):
        result = explore("sweep", settings, Limits())
        assert (result.verdict, result.details.complete) == (Verdict.VIOLATED, False)
        assert result.property in properties
        assert replay(result.details.counterexample, Limits()).details.reproduced.property == result.property
    assert "the sweep has stopped at its first violation" in format_plain_text([present(result)])
    saved = json.loads(Path(result.details.counterexample).read_text().splitlines()[0])["options"]
    fault = saved["fault"] and faults.Fault(*saved["fault"])
    story = tell_branch(Branch(make_plan(**saved["size"], **saved["options"])), fault, Limits())
    assert [finding for finding in story.findings if not finding.excuse] == []


FAILOVER_MISTAKES = {
    "listed-bound-pods-not-counted": (
        ("sweep-scaling", "late_list", "kube-scheduler", "nodes", 0),
        "scheduling",
        "crashes; the list of nodes will reach the next leader 1.5 s late",
    ),
    "new-leader-works-before-sync": (
        ("sweep-scaling", "late_list", "kube-controller-manager", "pods", -1),
        "replicas_not_exceeded",
        "crashes; the list of pods will reach the next leader 1.5 s late",
    ),
    "failed-creation-counts-as-collision": (
        ("sweep-rollout", "late_watch", "kube-controller-manager", "replicasets", 0),
        "one_replica_set_per_template",
        "is lost, and their connection breaks; the next watch of replicasets will begin 1.5 s late",
    ),
}
"""For rows of failover.tsv: a branch of the full job (with its position among its like), the violation, and the fault's words."""


def plant_row(id_):
    rows = csv.DictReader((ROOT / "benchmarks/mutants/failover.tsv").read_text().splitlines(), delimiter="\t")
    [row] = [row for row in rows if row["id"] == id_]
    return plant(row["file"].removeprefix("impl/"), row["old"], row["new"], int(row["line"]))


@cache
def survey_scenario(name):
    plan = make_plan(**load(name).options)
    return plan, Branch(plan).survey(Limits())[1]


@pytest.mark.parametrize("id_", FAILOVER_MISTAKES)
def test_the_full_job_has_a_branch_in_which_a_leader_depends_on_its_lists(id_):
    """The full job itself runs these branches without the mistakes."""
    (scenario, kind, component, collection, position), violated, words = FAILOVER_MISTAKES[id_]
    plan, found = survey_scenario(scenario)
    fault = [each for each in found if each.kind == kind and re.fullmatch(rf"{component}-\d/{collection}", each.target)][position]

    branch = Branch(plan)
    with plant_row(id_):
        story = tell_branch(branch, fault, Limits())
    assert [finding.property for finding in story.findings if not finding.excuse] == [violated]
    assert any(step.sentence.endswith(words) for step in story.steps)


def test_convergence_does_not_hold_if_a_violation_ends_the_last_branch(keep_faults):
    keep_faults(lambda _, found: [each for each in found if re.fullmatch(r"kube-scheduler-\d/nodes", each.target)][:1])
    with plant_row("listed-bound-pods-not-counted"):
        result = explore("sweep-scaling", [], Limits())
    assert (result.verdict, result.details.complete) == (Verdict.VIOLATED, True)
    assert result.details.properties.get("convergence") != Verdict.HOLDS


def test_a_cluster_that_never_reaches_its_goal_is_a_violation(monkeypatch):
    monkeypatch.setattr(Branch._run_until, "__defaults__", (10_000,))
    with plant("control_plane/operations.py", "machine.is_up = not machine.is_lost", "pass"):
        result = explore("sweep", ["fault=machine_loss"], Limits())
    assert (result.property, result.details.sweep.tried) == ("convergence", 1)


def test_a_branch_goes_on_until_a_failed_creation_is_retried():
    branch = Branch(make_plan())
    branch.start()
    while True:
        arrival = branch.cluster.network.find_arrival()
        request = arrival.message.request if arrival and isinstance(arrival.message, Call) else None
        if request and request.method == "POST" and request.path.endswith("/pods"):
            break
        branch.advance(branch.moment + 1)
    ending = branch.finish(faults.Fault(branch.moment, "lost_message"), Limits())
    assert (ending.account.findings, ending.outcome.created_pods) == ([], 1)


@pytest.mark.essential
def test_a_hazard_has_a_story_that_is_replayed_and_drawn(keep_faults):
    keep_faults(select_server_of_scheduler)
    result = explore("sweep", [*BINDING, "fault=pause"], Limits())
    presenter = present(result)
    assert (result.verdict, presenter.heading) == (Verdict.HOLDS, Heading.HAZARD)
    text = format_plain_text([presenter])
    assert "a full sweep tries every single fault at every moment of one schedule, and not every interleaving" in text
    assert "its faults are pause, but not crash" in text
    [(hazard, picture, _)] = [each for each in presenter.draw_hazards() if each[0].id == HAZARD]
    story = "\n".join(hazard.sentences)
    assert re.search(r"(api-\d) is paused\n.*acquires the Lease kube-scheduler\n.*\1 resumes\n", story, re.DOTALL)
    assert picture.branch
    assert re.search(r"finds that .*kube-scheduler-\d holds", story), "the holder has the name of its lane"
    replayed = replay(hazard.run, Limits())
    assert (replayed.details.reproduced.property, replayed.details.sentences) == (HAZARD, hazard.sentences)
    assert "its hazard occurs again" in format_plain_text([present(replayed)])

    text = Path(hazard.run).read_text()
    Path(hazard.run).write_text(text.replace('"actor":"cp-1"', '"actor":"cp-9"', 1))
    assert replay(hazard.run, Limits()).details.field == "actor"
    Path(hazard.run).write_text(re.sub(r'"fault":\[\d+', '"fault":[99999', text))
    assert "fault: expected one that this schedule has" in replay(hazard.run, Limits()).message


def test_a_forbidden_hazard_fails(keep_faults):
    keep_faults(select_server_of_scheduler)
    result = explore("sweep", [*BINDING, "fault=pause"], Limits(), How(forbids=(HAZARD,)))
    assert (result.verdict, result.property, present(result).heading) == (Verdict.VIOLATED, HAZARD, Heading.FAILING_HAZARD)


def test_each_victim_and_each_message_has_its_faults():
    """The oracle is the number of messages that the network has delivered."""
    branch = Branch(make_plan(workload="binding", topology="external"))
    _, found = branch.survey(Limits())
    processes = [f"{name}-{number}" for name in ("etcd", "api", "kube-scheduler", "kube-controller-manager") for number in "123"]
    processes += ["kubelet-node-1", "kubelet-node-2"]
    machines = [f"{name}-{number}" for name in ("cp", "etcd-host") for number in "123"]
    targets = {kind: {fault.target for fault in found if fault.kind == kind} for kind in faults.KINDS}
    assert targets["crash"] == {*processes}
    assert targets["machine_loss"] == {*machines}
    assert targets["pause"] == targets["partition"] == {*processes, *machines}
    assert len({*found}) == len(found)

    last = [write for write in branch.list_writes() if not is_renewal(write)][-1]
    again = Branch(branch.plan)
    again.start()
    arrivals = []
    while not again.list_writes() or again.world.now_ms <= again.get_time_ms(last):
        arrival = again.cluster.network.find_arrival()
        delivered = again.cluster.network.delivered
        again.advance(again.moment + 1)
        if again.cluster.network.delivered > delivered and "Heartbeat" not in repr(getattr(arrival.message, "type", "")):
            arrivals.append(again.moment - 1)
    assert len(arrivals) > 100
    assert {*arrivals} <= {fault.moment for fault in found if fault.kind == "lost_message"}


@pytest.mark.parametrize(
    "settings",
    sample_first(
        [
            {"fault": "crash,lost_message,late_watch"},
            {},
            {"topology": "external"},
            {"masters": 1},
            {"masters": 5, "seed": 2},
            {"workload": "rollout"},
        ]
    ),
    ids=str,
)
def test_forks_in_two_workers_agree_with_branches_that_run_alone(settings, keep_faults):
    """It tries one fault of each kind on the unchanged reference."""
    keep_faults(lambda _, found: sorted({fault.kind: fault for fault in (*found, *found[: len(found) // 2])}.values()))
    plan = make_plan(**{"workload": "binding"} | settings)
    tally = search.run_sweep([plan], Limits(), Processes(2))
    assert (tally.violation, tally.gaps) == (None, {})
    assert sum((group.faults for group in tally.outcomes.values()), Counter()) == Counter(plan.faults)
    alone = search.Tally((), schedules=tally.schedules)
    for _, fault in tally.faults:
        branch = Branch(plan)
        branch.start()
        branch.advance(fault.moment)
        alone.add(fault, branch.finish(fault, Limits()))
    assert alone.outcomes == tally.outcomes


def test_a_lost_branch_is_no_pass(monkeypatch):
    def lose(_work, _check):
        raise WorkerLost("it was killed")

    monkeypatch.setattr(search, "call_in_fork", lose)
    result = explore("sweep", [*BINDING, "masters=1"], Limits())
    assert (result.verdict, result.message) == (Verdict.UNKNOWN, "it was killed after 0 branches")
    assert not re.search(r"\d moments", format_plain_text([present(result)]))


def test_the_main_job_counts_the_branches_and_keeps_no_story(keep_faults, tmp_path, capsys):
    def choose(cluster, found):
        crashes, pauses = [[each for each in found if each.kind == kind] for kind in ("crash", "pause")]
        return [crashes[0], *select_server_of_scheduler(cluster, pauses)]

    keep_faults(choose)
    [result] = run_selected("explore/sweep/sweep-binding", jobs=2)
    assert any(outcome.hazards for outcome in result.details.sweep.outcomes)
    assert not any(tmp_path.glob("*/*.ndjson"))
    assert print_groups([("explorations", [result])], Report(as_json=False)) == 0
    assert re.search(r"whole control plane .* 0 +0 +3 +0\n", capsys.readouterr().out)


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        ("--faults crush", "fault: expected one of crash, pause"),
        ("--faults apiserver_loss", "run `kubeproof failover FILE --search --set fault=apiserver_loss`"),
        ("--seed 7 --set seed=2", "seed"),
        ("missing.yaml", "missing.yaml"),
        ("--workload agents", "workload: expected one of binding, creation, rollout, scaling"),
        ("--set nodes=1", "nodes: expected 2 to 10, got 1"),
        ("--forbid everything", "forbid: expected one of more_pods"),
        ("--exact", "expected no --exact or --checkpoint for a sweep"),
        ("--walks 3", "got sweep, which runs as a whole"),
    ],
)
def test_a_wrong_option_is_rejected(arguments, problem):
    done = commands.run(["explore", "sweep", *arguments.split()])
    assert done.returncode == 3
    assert problem in " ".join((done.stdout + done.stderr).split())


def test_a_story_keeps_its_fault_tells_a_release_and_ends_at_its_finding(keep_faults):
    keep_faults(lambda _, found: [each for each in found if each.target == "etcd-3"][1:2])
    settings = ["workload=rollout", "fault=pause", "moments=binding", "seed=2", "apply_ms=20", "release=1.34"]
    [hazard] = [each for each in explore("sweep", settings, Limits()).details.observable if each.id == "stale_release"]
    assert hazard.summary.key_steps[0] == "etcd-3 is paused"
    events = [json.loads(line) for line in Path(hazard.run).read_text().splitlines()[1:]]
    release, finding = events[-2:]
    assert release["args"]["sentence"].startswith("kube-scheduler-3 releases the Lease kube-scheduler, which its successor")
    assert (finding["actor"], finding["time_ms"]) == ("cp-3", release["time_ms"])
    assert release["args"]["sent_ms"] < release["time_ms"]
    pause, recovery = (next(each for each in events if each["action"] == action) for action in ("pause", "recovery"))
    assert (pause["args"]["target"], pause["args"]["until_ms"]) == ("etcd-3", recovery["time_ms"])


def test_the_only_member_may_restart_behind_its_watch_cache(keep_faults):
    keep_faults(lambda _, found: [each for each in found if each.target == "etcd-1"])
    assert explore("sweep", [*BINDING, "fault=crash", "masters=1"], Limits()).verdict is Verdict.HOLDS


def test_the_only_member_returns_no_stale_read_after_its_restart(keep_faults):
    keep_faults(lambda _, found: [each for each in found if each.target in ("etcd-1", "")][:6])
    assert explore("sweep", ["fault=crash,cold_start", "moments=writes", "masters=1"], Limits()).verdict is Verdict.HOLDS


def test_a_surplus_pod_has_the_id_of_the_search_and_can_be_forbidden(keep_faults):
    keep_faults(lambda _, found: [each for each in found if each.target.endswith("/pods")][:1])
    [outcome] = explore("sweep", SURPLUS, Limits()).details.sweep.outcomes
    assert (outcome.created_pods, outcome.hazards) == (2, ["more_pods"])
    result = explore("sweep", SURPLUS, Limits(), How(forbids=("more_pods",)))
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "more_pods")
    assert "creates pod web-" in result.details.violation.sentences[-2]


@pytest.mark.parametrize("hazard", ["lost_write", "outage"])
def test_a_hazard_that_the_sweep_cannot_reach_does_not_pass(hazard, keep_faults):
    keep_faults(lambda _, found: found[:1])
    result = explore("sweep", SURPLUS, Limits(), How(forbids=(hazard,)))
    assert (result.verdict, result.gaps[0].properties) == (Verdict.UNKNOWN, (hazard,))


SEARCHED = {
    "creation": ["workload=replicaset"],
    "binding": ["workload=replicaset"],
    "rollout": ["workload=deployment"],
    "scaling": ["workload=deployment", "scalings=1"],
}


@cache
def search_hazards(workload, kinds):
    result = explore("failover", [*SEARCHED[workload], f"fault={','.join(find_id(SEARCH, kind) for kind in kinds)}"], Limits())
    return {hazard.id for hazard in result.details.observable if hazard.steps is not None}


@pytest.mark.parametrize(("workload", "kind"), sample_first([(each, kind) for each in SEARCHED for kind in faults.KINDS[::-1]]))
def test_the_search_has_each_hazard_that_the_sweep_shows(workload, kind, keep_faults):
    keep_faults(lambda _, found: found[:: len(found) // 8 + 1])
    outcomes = explore("sweep", [f"workload={workload}", f"fault={kind}", "moments=writes"], Limits()).details.sweep.outcomes
    # The search has one id for all that a former leader does.
    shown = {"two_leaders" if hazard in HAZARD_IDS else hazard for outcome in outcomes for hazard in outcome.hazards}
    assert outcomes
    assert not shown or shown <= search_hazards(workload, faults.IN_SEARCH[kind])


@pytest.mark.parametrize("moments", ["all", "renewal"])
def test_faults_begin_within_a_renewal_of_each_lease(moments):
    plan = make_plan(workload="binding", moments=moments, fault="lost_message")
    branch = Branch(plan)
    branch.start()
    leases = set()
    for fault in Branch(plan).survey(Limits())[1]:
        branch.advance(fault.moment)
        message = branch.cluster.network.find_arrival().message
        if isinstance(message, Call) and message.request.method == "PUT" and "/leases/" in message.request.path:
            leases.add(message.request.path.rpartition("/")[2])
    assert leases == {"kube-controller-manager", "kube-scheduler"}


def test_a_fault_that_changes_nothing_is_not_survived(keep_faults):
    def select_standby(cluster, found):
        return [each for each in found if each.target in [own.name for own in cluster.components if not own.leads]][:1]

    keep_faults(select_standby)
    result = explore("sweep", ["fault=crash"], Limits())
    assert (result.verdict, [outcome.is_unchanged for outcome in result.details.sweep.outcomes]) == (Verdict.UNKNOWN, [True])


def test_ctrl_c_prints_what_was_found(keep_faults, monkeypatch, capsys):
    keep_faults(lambda _, found: [each for each in found if each.target.endswith("/pods")])

    def press_ctrl_c(_progress):
        raise KeyboardInterrupt

    monkeypatch.setattr(search, "show_progress", press_ctrl_c)
    job = Job("exploration", "sweep", lambda name, limits: explore(name, SURPLUS, limits))
    with pytest.raises(Interrupted):
        Report(as_json=False).run_all(job)
    text = capsys.readouterr().out
    assert "[more_pods]" in text
    assert "it was interrupted after 1 branch" in text
