"""`kubeproof conform apiserver` as a whole: on the reference, on planted bugs, and on the real kube-apiserver."""

import json
import os
import shutil

import pytest
from click.testing import CliRunner

from kubeproof.conformance.commands.conform.apiserver.cli import apiserver
from kubeproof.conformance.conform.apiserver import campaign, load, races, reads, testbed
from kubeproof.conformance.conform.apiserver.faults import FAULTS
from kubeproof.conformance.conform.apiserver.resources import POD
from kubeproof.conformance.conform.apiserver.writes import WRITES
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import HAZARDS, REMOVES_SUCCESSOR
from tests.commands import run
from tests.conformance.conform.apiserver.front import Bug, run_front
from tests.conformance.serve.server import served
from tests.sampling import sample_first

needs_kubernetes = pytest.mark.skipif(
    not (shutil.which("kube-apiserver") and shutil.which("etcd")), reason="needs kube-apiserver and etcd"
)


def conform(*arguments):
    done = run(["conform", "apiserver", "--json", *map(str, arguments)])
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def conform_here(*arguments):
    """Run the command in this process, where `raced_forms` applies."""
    return json.loads(CliRunner().invoke(apiserver, ["--json", *map(str, arguments)], catch_exceptions=False).stdout)


@pytest.fixture(params=[pytest.param("two", marks=pytest.mark.long), pytest.param("all", marks=pytest.mark.slow)])
def raced_forms(request, monkeypatch):
    """The races take most of the time, so CI enumerates only those of the two forms that Kubernetes gets wrong."""
    if request.param == "two":
        forms = [form for form in WRITES if form.name in ("delete", "patch of the last finalizer with preconditions")]
        monkeypatch.setattr(races, "list_writes", lambda _: forms)


def check(path):
    return json.loads(run(["check", "--json", path]).stdout)["properties"]


def list_objects(server):
    with server.client() as client:
        return [server.send(client, "GET", f"/api/v1/{plural}")[1]["items"] for plural in ("namespaces", "configmaps")]


@pytest.fixture
def server(tmp_path):
    with served(tmp_path, "--api-only") as started:
        yield started


def name_context(server):
    return "--kubeconfig", server.kubeconfig, "--context", "kubeproof"


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["--kubeconfig", "config"], "the current context is never used unasked"),
        (["--context", ""], "got an empty one"),
        *(
            pytest.param(*case, marks=pytest.mark.slow)
            for case in [
                (["--context", "a", "--faults", "pause"], "--faults: expected either this or --context"),
                (["--custom-fault", "sleep 1"], "expected NAME=COMMAND"),
                (["--faults", "paus"], "did you mean"),
                (["--forbid", "all"], "--forbid"),
                (["--resource", "../nodes"], "expected a plural"),
                (["--store", "true", "--", "true"], "expected a command with {address}"),
                (["--store", "false {address}", "--", "true"], "has exited with code 1"),
            ]
        ),
    ],
)
@pytest.mark.essential
def test_bad_options_are_rejected(arguments, expected, tmp_path):
    done = run(["conform", "apiserver", *arguments], tmp_path, {**os.environ, "KUBECONFIG": str(tmp_path / "none")})
    assert done.returncode == 3
    assert expected in done.stdout + done.stderr


@pytest.mark.usefixtures("raced_forms")
def test_the_reference_holds_and_is_left_as_it_was(server, tmp_path):
    before = list_objects(server)
    pause = f"mine=kill -STOP {server.process.pid} && sleep 2 && kill -CONT {server.process.pid}"
    result = conform_here(*name_context(server), "--duration", 0, "--custom-fault", pause, "--out", tmp_path)
    assert result["verdict"] == "holds", result["message"]
    assert all(row["comparisons"] for row in result["guarantees"])
    assert result["faults"] == ["mine"]
    assert list_objects(server) == before
    assert check(str(tmp_path / "configmaps.ndjson"))["watch_reliable"] == "holds"


@pytest.mark.parametrize(
    ("arguments", "verdict", "expected"),
    sample_first(
        [
            (["--resource", "nodes"], "invalid", "expected a namespaced resource"),
            (["--resource", "pods"], "invalid", "--object: expected an object of pods"),
            (["--no-races", "--custom-fault", "mine=echo denied; exit 7"], "invalid", "got 7: denied"),
            (["--duration", 3600, "--time-limit", 10], "unknown", "time limit"),
        ]
    ),
)
def test_an_incomplete_test_does_not_hold_and_cleans_up(server, arguments, verdict, expected, tmp_path):
    before = list_objects(server)
    result = conform(*name_context(server), *arguments, "--out", tmp_path)
    assert result["verdict"] == verdict
    assert expected in result["message"]
    assert list_objects(server) == before


PLANTED = {
    "cas_no_lost_update": Bug(r'"resourceVersion":"\d+",(?="finalizers":null)'),  # It resembles a hazard, but needs no race.
    "delete_hits_uid": Bug(r',"preconditions":\{"uid":"[^"]+"\}'),
    "rejected_write_has_no_effect": Bug("dryRun=All"),
    "list_consistent": Bug("=Exact", "=NotOlderThan"),
    # If no watch at all delivers a deletion, it is the write that counts as lost.
    "acknowledged_write_is_kept": Bug(dropped=r'-writes/.*"DELETED"'),
    "watch_makes_progress": Bug(dropped="^/api/v1/watch/namespaces/[^/ ]+ "),
    "watch_initial_state": Bug(dropped=r'\?resourceVersion=0&watch.*"ADDED".*"object-'),
    "requests_succeed": Bug("continue=", "continue=x"),
}


@pytest.mark.slow
@pytest.mark.parametrize("guarantee", PLANTED)
def test_a_planted_bug_is_found_and_shrunk(server, guarantee, tmp_path):
    kubeconfig = tmp_path / "front"
    options = ["--duration", 0, "--timeout", 10, "--out", tmp_path]
    if guarantee not in ("cas_no_lost_update", "delete_hits_uid"):
        options.append("--no-races")
    with run_front(server, PLANTED[guarantee], kubeconfig):
        result = conform("--kubeconfig", kubeconfig, "--context", "front", *options)
    assert result["properties"][guarantee] == result["verdict"] == "violated"
    [example] = [violation for violation in result["violations"] if violation["id"] == guarantee]
    assert len(example["steps"]) <= 20
    assert check(example["run"])[guarantee] == "violated"


def test_a_planted_bug_and_failing_writers_are_found(server, monkeypatch, tmp_path):
    """To be brief, it tries one selector, and ends the load after some requests instead of a timeout."""

    def finish_phase(bed, phase):
        enough = len(bed.journal.entries) + 100
        bed.wait(lambda: len(bed.journal.entries) > enough)
        bed.tally.end_phase(phase)

    monkeypatch.setattr(testbed.Testbed, "finish_phase", finish_phase)
    monkeypatch.setattr(load, "TICK_S", 0.03)
    monkeypatch.setattr(campaign, "probe_timeouts", lambda *_: None)
    monkeypatch.setattr(reads, "SCOPES", reads.SCOPES[:1])
    options = "--no-races", "--duration", 0, "--out", tmp_path
    with run_front(server, PLANTED["list_consistent"]._replace(rejected=r"writer-\d"), tmp_path / "front"):
        result = conform_here("--kubeconfig", tmp_path / "front", "--context", "front", *options)
    assert result["verdict"] == "violated"
    assert {violation["id"] for violation in result["violations"]} == {"list_consistent", "requests_succeed"}
    assert "holds" not in result["properties"].values()


@pytest.mark.slow
@pytest.mark.parametrize(
    "bug",
    [
        Bug(rejected=r"^PUT .*writer-\d", status=409),
        Bug(rejected=r"^DELETE \S+/(a|a-a|ab|b)[ ?]", status=404),
        Bug(rejected=r"^PATCH .*writer-\d", status=0),
        Bug(rejected=r"^GET \S+/(a|a-a|ab|b)[ ?]", status=429),
        Bug(rejected='"writer"', status=409),
        Bug(dropped="timeoutSeconds=3"),
    ],
    ids=["updates", "deletions", "connections", "gets", "races", "watches"],
)
def test_concurrent_work_that_never_succeeds_does_not_hold(server, bug, monkeypatch, tmp_path):
    monkeypatch.setattr(races, "list_writes", lambda _: WRITES[:1])
    options = "--duration", 0, "--timeout", 10, "--out", tmp_path
    with run_front(server, bug, tmp_path / "front"):
        result = conform_here("--kubeconfig", tmp_path / "front", "--context", "front", *options)
    assert result["verdict"] in ("violated", "unknown")
    assert any("has succeeded on front" in reason for reason in result["not_judged"].values())


@pytest.mark.slow
def test_a_wrong_index_of_nodes_is_found(tmp_path):
    """Cached lists by node are empty (like kubernetes#60507), and a resumed watch by node misses deletions."""
    bug = Bug(r"(resourceVersion=0&fieldSelector=spec.nodeName)%3D ", r"\1%3Dnone ", r'Version=[1-9]\S*nodeName%3D&.*"DELETED"')
    pod = POD | {"spec": {"schedulerName": "none", "containers": POD["spec"]["containers"]}}
    (tmp_path / "pod.json").write_text(json.dumps(pod))
    options = "--resource", "pods", "--object", tmp_path / "pod.json", "--no-races", "--duration", 0, "--out", tmp_path
    # Pods need the controller that creates service accounts.
    with served(tmp_path, "--nodes", "1") as server, run_front(server, bug, tmp_path / "front"):
        result = conform_here("--kubeconfig", tmp_path / "front", "--context", "front", *options)
    assert result["verdict"] == "violated", result["message"]
    assert result["properties"]["list_consistent"] == result["properties"]["watch_reliable"] == "violated"
    assert result["properties"]["removal_is_requested"] == result["properties"]["requests_succeed"] == "holds"


@pytest.mark.usefixtures("raced_forms")
@pytest.mark.xdist_group("processes")
@needs_kubernetes
def test_the_enumeration_finds_the_races_of_finalizers(tmp_path):
    small = "--servers", 1, "--resource", "configmaps", "--faults", "none", "--duration", 0
    result = conform_here(*small, "--forbid", REMOVES_SUCCESSOR, "--out", tmp_path)
    [example] = result["violations"]
    assert example["id"] == REMOVES_SUCCESSOR
    assert {hazard["id"] for hazard in result["hazards"]} >= HAZARDS.keys() - {REMOVES_SUCCESSOR}
    assert len(example["steps"]) <= 20
    assert check(example["run"])["delete_hits_uid"] == "violated"


@pytest.mark.slow
@pytest.mark.xdist_group("processes")
@needs_kubernetes
def test_kubernetes_holds_under_all_faults(tmp_path):
    result = conform_here("--out", tmp_path)  # On a busy machine, it takes longer than tests.commands.run waits.
    assert result["verdict"] == "holds", result["message"]
    assert result["faults"] == list(FAULTS)
