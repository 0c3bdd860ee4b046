"""`kubeproof failover` also spells `explore failover`, and evaluates the timers of a leader election."""

import json
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.explore import cli as explore
from tests.conformance.outages.clusters import make_zones, write

ROOT = Path(__file__).parents[3]
ALL_FAULTS = "fault=crash,pause,partition,apiserver,etcd-leader,machine,restore,node"


def read_result(words):
    result = json.loads(CliRunner().invoke(cli, [*words.split(), "--json"]).stdout)
    del result["seconds"]
    return result


def test_jobs_is_accepted_without_a_search(tmp_path):
    cluster = tmp_path / "cluster.yaml"
    cluster.write_text("zones: {a: {control-plane: 3, workers: 1}}\nfailures: [node]")
    for words in ([str(cluster), "--seeds", "0"], ["--lease", "30s"]):
        assert CliRunner().invoke(cli, ["failover", *words, "--jobs", "1"]).stdout.startswith("HOLDS")


@pytest.mark.parametrize(
    ("words", "old"),
    [
        ("--search", f"--set {ALL_FAULTS}"),
        ("a.yaml --search --set nodes=3 faults=2 --release 1.34", f"a.yaml --set nodes=3 faults=2 {ALL_FAULTS} --release 1.34"),
        ("--search --set fault=pause --forbid more_pods --always a=true", "--set fault=pause --forbid more_pods --always a=true"),
        ("--search --all --pairs", "--all --pairs"),
    ],
)
def test_the_search_is_that_of_explore_with_all_faults(monkeypatch, words, old):
    monkeypatch.setattr(explore, "run_exploration", lambda options, *_, **__: options)
    searched = cli.commands["failover"].main(words.split(), standalone_mode=False)
    assert searched == cli.commands["explore"].main(["failover", *old.split()], standalone_mode=False)


@pytest.mark.parametrize("words", ["failover --interactive", "explore failover --interactive"])
def test_the_page_allows_all_faults(monkeypatch, words):
    monkeypatch.setattr(explore, "serve_scenario", lambda scenario, _origin: scenario)
    name, *arguments = words.split()
    assert ALL_FAULTS in cli.commands[name].main(arguments, standalone_mode=False).format_settings()


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        ("", "expected a FILE"),
        ("--seeds 0", "expected a FILE with --seeds"),
        ("a.yaml --lease 20s", "expected no FILE with --lease"),
        ("a.yaml --forbid more_pods", "expected --search with --forbid"),
        ("--search --renew 5s", "expected no --renew with --search"),
        ("--interactive --json", "--json cannot be combined with --interactive"),
    ],
)
def test_an_option_of_another_job_is_rejected(words, problem):
    with pytest.raises(click.UsageError, match=problem):
        cli.main(["failover", *words.split()], standalone_mode=False)


@pytest.mark.parametrize(
    ("faults", "word", "untried"),
    [("crash", "HOLDS", "leader pause, leader partition, "), ("pause", "HAZARD", "leader crash, leader partition, ")],
)
def test_a_search_names_its_news_its_bounds_and_the_faults_that_it_has_not_tried(faults, word, untried):
    done = CliRunner().invoke(cli, ["failover", "--search", "-v", "--jobs", "1", "--set", f"fault={faults}", "deletions=0"])
    assert done.stdout.split()[0] == word
    assert f"at most 1 fault (only {faults})" in done.stdout
    assert f"faults not tried: {untried}" in done.stdout
    for bound in [
        "masters=3",
        "nodes=2",
        "replicas=1",
        "faults=1",
        "delays=1",
        "lag=2",
        "deletions=0",
        "scalings=0",
        "outages=0",
    ]:
        assert f"({bound})" in done.stdout


def test_the_help_of_the_search_describes_all_its_faults_and_not_one_scenario():
    text = " ".join(CliRunner().invoke(cli, ["failover", "--search", "--help"]).stdout.split())
    assert "tries each kind of fault below at every moment" in text
    assert "The scenario" not in text


def read_text(*words):
    return CliRunner().invoke(cli, ["failover", *words]).stdout


@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        ("--lease 15s", "FAILED: 1 problem (lease duration 15 s, renew deadline 10 s, retry period 2 s, "),
        ("--lease 15s", "if the API server is slow, kube-controller-manager keeps working after its Lease has expired"),
        ("--lease 15s", "if the leader cannot reach the API server or the API server is slow, kube-scheduler keeps working"),
        ("--lease 15s", "these timers are the defaults of Kubernetes"),
        ("--lease 15s", "if the leader is paused, no timers can prevent two leaders"),
        ("--lease 11s", "  kube-controller-manager and kube-scheduler can have two active leaders"),
        ("--lease 11s", "cannot reach the API server or the API server is slow, kube-controller-manager keeps working"),
        ("--lease 27s", "why:  if the API server is slow, kube-scheduler keeps working after its Lease has expired"),
        ("--lease 27s", "for an instant"),
        ("--lease 28s", "HOLDS  kube-controller-manager and kube-scheduler can have two active leaders only if one of them is"),
        ("--lease 28s", "if the leader is paused, no timers can prevent two leaders"),
        ("--lease 28s", "the leader keeps its Lease if the API server is down for less than 8 s"),
        ("--lease 60s -v", "a request of kube-controller-manager that takes less than 43 s is applied before a successor"),
        ("--lease 20s -v", "the Lease does not fence kube-scheduler: even without a pause, a write can be sent 7 s after"),
        ("--lease 5s", "INVALID  --lease 5s --renew 10s --retry 2s: Kubernetes rejects these timers"),
        ("--lease 3s --renew 2.5s", "even the shortest outage of the API server can cost the leader its Lease"),
        ("--coordinated", "the time without a leader may never end if the successor's first Lease update is lost"),
        ("--coordinated", "end such an outage by restarting the process that the Lease names"),
        ("--coordinated", "shorten the renew deadline and the retry period, as with --renew 4s --retry 1s"),
        ("--coordinated --lease 60s --renew 4s --retry 1s", "HOLDS"),
    ],
)
def test_the_timers_are_explained_in_sentences(words, sentence):
    assert sentence in read_text(*words.split())


@pytest.mark.parametrize(
    ("keys", "sentence"),
    [
        ({"flags": {"etcd": {"odd": 1}}}, "the times may be wrong, as a part of your input is not modelled"),
        ({"flags": {"etcd": {"odd": 1}}}, "why:  the flag --odd of etcd at "),
        ({"require": {"api-writes": "1s"}}, "the limit; to simulate whether it is really exceeded, omit --seeds 0"),
        ({"require": {"api-writes": "1s"}}, "UNKNOWN  API writes may stop for up to 11 s (limit: 1 s) if you lose cp-1"),
        ({"require": {"api-writes": "1s", "leader": "1s"}}, "scheduler may lack a leader for up to 29 s (limit: 1 s)"),
        ({"require": {"api-writes": "1s"}}, "max 11 s, maybe over limit"),
        ({"require": {"api-writes": "1s"}, "accept": ["lose cp-1"]}, 'HOLDS  you accept "lose cp-1": API writes may stop'),
        ({"require": {"pods-replaced": "1s"}}, "`require` has pods-replaced, but no workload has pods"),
        ({"failures": ["slow-disk 2s"]}, "there may be no API writes while the latency lasts"),
    ],
)
def test_the_table_says_what_is_undecided_and_why(tmp_path, keys, sentence):
    cluster = write(tmp_path, **{"zones": make_zones(3), "failures": ["machine"]} | keys)
    assert sentence in read_text(cluster, "--seeds", "0")


def test_the_advised_entry_of_ignore_gives_a_verdict(tmp_path):
    keys = {"zones": make_zones(3), "failures": ["machine"], "flags": {"etcd": {"odd": 1}}}
    text = read_text(write(tmp_path, **keys), "--seeds", "0")
    names = json.loads(text.partition("add `ignore: ")[2].partition("`")[0])
    assert read_text(write(tmp_path, **keys, ignore=names), "--seeds", "0").startswith("HOLDS")


@pytest.mark.parametrize(
    ("keys", "consequence"),
    [
        ({"zones": make_zones(2)}, "no leader of kube-controller-manager and kube-scheduler permanently"),
        ({"failures": ["slow-disk 2s"]}, "there may be no leader of kube-scheduler while the latency lasts"),
    ],
)
def test_what_follows_from_the_lack_of_writes_is_explained_only_on_request(tmp_path, keys, consequence):
    cluster = write(tmp_path, **{"zones": make_zones(3), "failures": ["machine"]} | keys)
    assert consequence not in read_text(cluster, "--seeds", "0")
    assert consequence in read_text(cluster, "--seeds", "0", "-v")


def test_the_hazards_of_coordinated_election_are_not_left_to_the_search_of_workloads(tmp_path):
    gate = {"feature-gates": "CoordinatedLeaderElection=true"}
    flags = {"kube-apiserver": gate, "kube-scheduler": gate}
    text = read_text(write(tmp_path, zones=make_zones(3), failures=["machine"], flags=flags), "--seeds", "0")
    assert "coordinated leader election has the hazards " in text
    assert "--search" not in text


def test_a_slow_disk_gets_one_latency_that_keeps_all_limits(tmp_path):
    keys = {"zones": make_zones(3), "endpoint": {"kind": "balancer"}, "require": {"api-writes": "30s", "leader": "45s"}}
    text = read_text(write(tmp_path, failures=["slow-disk 2s"], **keys), "--seeds", "0")
    assert text.count("UNKNOWN") == text.count("fix:") == text.count("bring the latency down to 200 ms") == 1  # for both rows
    assert "  unknown  " in text
    assert read_text(write(tmp_path, failures=["slow-disk 200ms"], **keys), "--seeds", "0").startswith("HOLDS")


def test_a_search_that_holds_says_what_holds():
    text = read_text("--search", "--set", "fault=none", "deletions=0", "--forbid", "more_pods", "--always", "any=true")
    assert "HOLDS  no pod is bound twice, no update is lost, the workload can recover (unless " in text
    text = " ".join(text.split())
    run = "run with no fault and at most 1 delay"
    assert f"the property any holds, in every {run}" in text
    deeper = "nor does a run of the smallest size with no fault and at most 2 delays"
    assert f"no {run} reaches the forbidden hazard more_pods, {deeper}" in text
    assert f"no {run} reaches a hazard: two_leaders, overcommitted_node" in text


def test_a_file_for_another_command_is_named_as_that():
    text = read_text(str(ROOT / "conformance/cli/examples/raft.log"))
    assert "which `kubeproof failover` does not read" in text
    assert "expected" not in text


def test_ci_is_pointed_to_the_first_of_several_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "my cluster.yaml").write_text("zones: {a: {control-plane: 2}}\nfailures: [machine]")
    (tmp_path / "config.yaml").write_text("cluster-init: true")
    read_text("my cluster.yaml", "config.yaml", "--seeds", "0", "--sarif", "out.sarif")
    results = json.loads((tmp_path / "out.sarif").read_text())["runs"][0]["results"]
    assert {result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] for result in results} == {"my%20cluster.yaml"}


STATEFUL_SET = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: db, volumeMounts: [{name: data, mountPath: /data}]}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""


def test_a_failure_without_a_fix_says_what_to_do(tmp_path):
    (tmp_path / "db.yaml").write_text(STATEFUL_SET)
    cluster = tmp_path / "cluster.yaml"
    zones = ", ".join(f"{name}: {{control-plane: 1, workers: 1}}" for name in "abc")
    description = f"zones: {{{zones}}}\nfencing: 60s\nfailures: [zone]\nworkloads: [db.yaml]\n"
    cluster.write_text(description)
    text = read_text(str(cluster), "--seeds", "0")
    assert text.startswith("VIOLATED")
    assert "the pod can run only where its PersistentVolume is" in text
    cluster.write_text(description + text.partition("if you can live with this, add `")[2].partition("`")[0])
    text = read_text(str(cluster), "--seeds", "0")
    assert not text.startswith("VIOLATED")
    assert 'you accept "lose zone a": StatefulSet db lacks pods permanently' in text
    assert "live with this" not in text


def test_a_stopped_search_has_one_next_step(monkeypatch, tmp_path):
    monkeypatch.setattr("kubeproof.conformance.failover_search.result.STATES_MAX", 10)
    (tmp_path / "db.yaml").write_text(STATEFUL_SET)
    text = read_text(str(tmp_path / "db.yaml"), "--search", "--memory-limit", "100000", "--jobs", "1")
    assert text.partition("HAZARD")[0].count("fix:") == 1
    assert "the limit of 10 states (to search longer, give a --time-limit) was reached" in text
    assert "search fewer kinds of fault at a time" in text
    assert "--memory-limit" not in text


@pytest.mark.parametrize("words", ["--search", "--lease 15s"])
@pytest.mark.parametrize(
    ("reached", "other"), [("--time-limit 0", "--memory-limit 100000"), ("--memory-limit 1", "--time-limit 1h")]
)
def test_only_the_limit_that_was_reached_is_to_be_raised(words, reached, other):
    text = read_text(*f"{words} {reached} {other} --jobs 1".split())
    assert text.count("fix:") == 1
    assert f"run it again with a higher {reached.split()[0]}" in text
    assert other.split()[0] not in text


def test_pairs_name_the_risk_of_a_procedure_once(tmp_path):
    text = read_text(write(tmp_path, failures=["member-replacement", "machine"]), "--pairs", "--seeds", "0")
    assert "permanently if you replace the member cp-1 and you lose cp-2" in text
    assert text.count("from `remove the member cp-1` (step 1 of the procedure) until `promote cp-1` (step 5)") == 1
