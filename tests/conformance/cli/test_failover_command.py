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
    "words", ["", "--seeds 0", "a.yaml --lease 20s", "a.yaml --forbid more_pods", "--search --renew 5s", "--interactive --json"]
)
def test_an_option_of_another_job_is_rejected(screen, words):
    with pytest.raises(click.UsageError) as rejected:
        cli.main(["failover", *words.split()], standalone_mode=False)
    assert all(word in rejected.value.message for word in words.split() if word.startswith("--"))
    screen(rejected.value.message)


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


TIMERS = {
    "--lease 15s": (
        "VIOLATED",
        "FAILED: 1 problem (",
        "if the API server is slow, kube-controller-manager",
        "or the API server is slow, kube-scheduler",
        "defaults",
    ),
    "--lease 11s": ("VIOLATED", "manager and kube-scheduler", "or the API server is slow, kube-controller-manager"),
    "--lease 27s": ("VIOLATED", "if the API server is slow, kube-scheduler", "for an instant"),
    "--lease 28s": ("HOLDS", "paused", "less than 8 s"),
    "--lease 60s -v": ("HOLDS", "less than 43 s"),
    "--lease 20s -v": ("VIOLATED", "fence kube-scheduler", "sent 7 s after"),
    "--lease 5s": ("INVALID", "--lease 5s --renew 10s --retry 2s"),
    "--lease 3s --renew 2.5s": ("VIOLATED", "shortest outage"),
    "--coordinated": ("VIOLATED", "may never end", "--renew 4s --retry 1s"),
    "--coordinated --lease 60s --renew 4s --retry 1s": ("HOLDS",),
}


@pytest.mark.parametrize("words", TIMERS)
def test_the_timers_are_explained_in_sentences(screen, words):
    verdict, *facts = TIMERS[words]
    text = read_text(*words.split())
    assert text.split()[0] == verdict
    assert [fact for fact in facts if fact not in text] == []
    screen(text, match=r"^[A-Z ]|^\w+: ")  # This omits the tables.


@pytest.mark.parametrize(
    ("keys", "verdict", "fact"),
    [
        ({"flags": {"etcd": {"odd": 1}}}, "UNKNOWN", "--odd of etcd"),
        ({"require": {"api-writes": "1s"}}, "UNKNOWN", "max 11 s, maybe over limit"),
        ({"require": {"api-writes": "1s", "leader": "1s"}}, "UNKNOWN", "29 s (limit: 1 s)"),
        ({"require": {"api-writes": "1s"}, "accept": ["lose cp-1"]}, "HOLDS", 'accept "lose cp-1"'),
        ({"require": {"pods-replaced": "1s"}}, "UNKNOWN", "pods-replaced"),
        ({"failures": ["slow-disk 2s"]}, "UNKNOWN", "no API writes"),
    ],
)
def test_the_table_says_what_is_undecided_and_why(screen, tmp_path, keys, verdict, fact):
    text = read_text(write(tmp_path, **{"zones": make_zones(3), "failures": ["machine"]} | keys), "--seeds", "0")
    assert (text.split()[0], fact in text) == (verdict, True)
    screen(text.partition("\n\n")[0])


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


def test_the_hazards_of_coordinated_election_are_not_left_to_the_search_of_workloads(screen, tmp_path):
    gate = {"feature-gates": "CoordinatedLeaderElection=true"}
    flags = {"kube-apiserver": gate, "kube-scheduler": gate}
    text = read_text(write(tmp_path, zones=make_zones(3), failures=["machine"], flags=flags), "--seeds", "0")
    assert "--search" not in text
    screen(text, match="coordinated .* hazards")


def test_a_slow_disk_gets_one_latency_that_keeps_all_limits(tmp_path):
    keys = {"zones": make_zones(3), "endpoint": {"kind": "balancer"}, "require": {"api-writes": "30s", "leader": "45s"}}
    text = read_text(write(tmp_path, failures=["slow-disk 2s"], **keys), "--seeds", "0")
    assert text.count("UNKNOWN") == text.count("fix:") == text.count("bring the latency down to 200 ms") == 1  # for both rows
    assert "  unknown  " in text
    assert read_text(write(tmp_path, failures=["slow-disk 200ms"], **keys), "--seeds", "0").startswith("HOLDS")


def test_a_search_that_holds_says_what_holds(screen):
    text = read_text("--search", "--set", "fault=none", "deletions=0", "--forbid", "more_pods", "--always", "any=true")
    screen(text, match="^HOLDS .* property any .* 1 delay")
    screen(text, match="1 delay .* more_pods, .* 2 delays")
    screen(text, match="1 delay .*: two_leaders, overcommitted_node")


def test_a_file_for_another_command_is_named_as_that(screen):
    text = read_text(str(ROOT / "conformance/cli/examples/raft.log"))
    assert "expected" not in text
    screen(text, match="^INVALID")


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


def test_a_failure_without_a_fix_says_what_to_do(screen, tmp_path):
    (tmp_path / "db.yaml").write_text(STATEFUL_SET)
    cluster = tmp_path / "cluster.yaml"
    zones = ", ".join(f"{name}: {{control-plane: 1, workers: 1}}" for name in "abc")
    description = f"zones: {{{zones}}}\nfencing: 60s\nfailures: [zone]\nworkloads: [db.yaml]\n"
    cluster.write_text(description)
    text = read_text(str(cluster), "--seeds", "0")
    assert text.startswith("VIOLATED")
    screen(text, match="PersistentVolume")
    cluster.write_text(description + text.partition("if you can live with this, add `")[2].partition("`")[0])
    text = read_text(str(cluster), "--seeds", "0")
    assert not text.startswith("VIOLATED")
    assert "live with this" not in text
    screen(text, match='accept "lose zone a": StatefulSet db')


def test_a_stopped_search_has_one_next_step(screen, monkeypatch, tmp_path):
    monkeypatch.setattr("kubeproof.conformance.failover_search.result.STATES_MAX", 10)
    monkeypatch.setattr("kubeproof.conformance.failover_search.scheduling.SECOND_DELAY_STATES", 10)
    (tmp_path / "db.yaml").write_text(STATEFUL_SET)
    text = read_text(str(tmp_path / "db.yaml"), "--search", "--memory-limit", "100000", "--jobs", "1")
    assert text.partition("HAZARD")[0].count("fix:") == 1
    assert "--memory-limit" not in text
    screen(text, match="10 states .*--time-limit")
    screen(text.partition("HAZARD")[0], match="fix:")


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
