"""The progress and the early findings of a long log, and the shortcuts that must change no result."""

import json
import re
from random import Random
from unittest.mock import Mock

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading import ndjson
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.run.text import progress
from kubeproof.conformance.systems.kubernetes.logs import check, explanations
from kubeproof.conformance.systems.kubernetes.logs.bundles.check import MAX_RESTARTS
from kubeproof.conformance.systems.kubernetes.logs.facts import reading
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts.order import ExternalSorter
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Processes
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import Streams
from kubeproof.conformance.systems.kubernetes.logs.judge import LogChecker
from kubeproof.conformance.systems.kubernetes.logs.readers import sources
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import AuditReader
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import Lines
from kubeproof.conformance.systems.kubernetes.logs.readers.matches import find_matching_lines
from kubeproof.conformance.systems.kubernetes.logs.readers.polls import Polls
from kubeproof.conformance.systems.kubernetes.objects.edges import UNLOGGED_S
from kubeproof.conformance.systems.kubernetes.write_validation import explainer
from kubeproof.impl.client.requests import NAMESPACES, REPLICA_SETS, merge
from tests.commands import run
from tests.conformance.systems.kubernetes.logs import cluster_logs
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, build_template, write_log
from tests.conformance.systems.kubernetes.logs.test_explanations import record, select, syncs  # noqa: F401
from tests.conformance.systems.kubernetes.logs.test_parallel import adopted, check_both_ways  # noqa: F401

PASSWORD = "correct-horse-battery"


def record_violation():
    """Return a log in which a get contradicts a write of the same version, in a confidential value."""
    events = record()
    write = select(events, "create", "pods")[0]
    get = json.loads(json.dumps(write)) | {"verb": "get", "userAgent": "kubectl", "responseStatus": {"code": 200}}
    get["responseObject"]["spec"]["containers"][0]["env"] = [{"name": "PASSWORD", "value": PASSWORD}]
    events.insert(events.index(write) + 1, get)
    return events


@pytest.fixture
def told(monkeypatch):
    """A list for the early findings. Each log counts as long."""
    monkeypatch.setattr(check, "MANY_WRITES", 1)
    return []


def test_a_violation_is_told_before_the_comparison_in_the_words_of_the_result(tmp_path, monkeypatch, told):
    compare = explanations.add_explanations
    monkeypatch.setattr(explanations, "add_explanations", lambda *arguments: told.append("compares") or compare(*arguments))
    path = write_log(tmp_path / "audit.log", record_violation())
    violation = check_file(path, None, Limits(), tell=told.append).details.violations[0]
    assert told == [f"found so far: {path}:{violation.evidence[0].line}: {violation.sentence} [revision_unique]", "compares"]


def test_nothing_is_told_of_a_right_log(tmp_path, told):
    assert check_file(write_log(tmp_path / "audit.log", record()), None, Limits(), tell=told.append).verdict is Verdict.HOLDS
    assert not told


def test_a_short_log_has_only_its_result(tmp_path):
    path = write_log(tmp_path / "audit.log", record_violation())
    assert check_file(path, None, Limits(), tell=pytest.fail).verdict is Verdict.VIOLATED


def test_an_accepted_violation_is_not_told(tmp_path, told):
    path = write_log(tmp_path / "audit.log", record_violation())
    with accept_keys(()) as acceptance:
        check_file(path, None, Limits())
    with accept_keys(acceptance.found):
        assert not check_file(path, None, Limits(), tell=told.append).details.violations
    assert acceptance.found
    assert not told


def test_a_violation_that_an_unread_line_may_explain_is_not_told(tmp_path, told):
    lines = [*map(json.dumps, record_violation())]
    lines.insert(3, lines[3][:60])
    (tmp_path / "audit.log").write_text("\n".join(lines))
    result = check_file(str(tmp_path / "audit.log"), None, Limits(), tell=told.append)
    assert result.verdict is Verdict.UNKNOWN
    assert result.details.unconfirmed[0].property == "revision_unique"
    assert not told


def test_a_part_of_a_bundle_that_is_tried_alone_tells_nothing(tmp_path, told):
    events = record_violation()
    write_log(tmp_path / "audit.log", events)
    for number in range(MAX_RESTARTS):
        write_log(tmp_path / f"audit-{number}.log", [events[0] | {"verb": number}])
    check_file(str(tmp_path), None, Limits(), tell=told.append)
    assert len(told) == 1


def take_each_log_as_long():
    check.MANY_WRITES = 1


@pytest.mark.long
def test_early_findings_spare_json_and_confidential_values(tmp_path):
    done = run(["check", write_log(tmp_path / "audit.log", record_violation()), "--json"], patches=[take_each_log_as_long])
    assert json.loads(done.stdout)["verdict"] == "violated"
    assert done.stderr.startswith("found so far: ")
    assert PASSWORD not in done.stderr


def test_each_phase_shows_a_count(tmp_path, monkeypatch):
    shown = []
    for module in sources, check, explanations:
        monkeypatch.setattr(module, "show_progress", shown.append)
    events = record()
    writes = sum(event["userAgent"] != "kubectl" for event in events)
    check_file(write_log(tmp_path / "audit.log", events), None, Limits())
    assert f"reading, at line {len(events)} of audit.log" in shown
    assert any(re.fullmatch(r"applying the rules, 0 of [1-9]\d* versions", text) for text in shown)
    assert shown[-1] == f"comparing with the reference, {writes} of {writes} writes"


def test_the_count_of_a_larger_work_returns(tmp_path, monkeypatch):
    monkeypatch.setattr(progress._line, "text", "test 3 of 9")
    check_file(write_log(tmp_path / "audit.log", record()), None, Limits())
    assert progress._line.text == "test 3 of 9"


def record_reads(code, *, is_deleted):
    """Return logs with the bodies of the writes of a ConfigMap, and a get of it at the level Metadata."""
    logs = cluster_logs.Logs()
    for number in range(10):  # Workers do not read the start of a log.
        logs.write("admin", "services", f"n/before-{number}", spec={})
    logs.write("admin", "configmaps", "n/settings", data={})
    if is_deleted:
        logs.delete("admin", "configmaps", "n/settings")
    logs.write("admin", "services", "n/between", spec={})
    logs.reject("admin", "get", "configmaps", "n/settings", 404, "NotFound")
    del logs.audit[-1]["responseObject"], logs.audit[-1]["requestObject"]
    if code == 200:
        logs.audit[-1]["responseStatus"] = {"code": 200}
    logs.write("admin", "services", "n/after", spec={})
    logs.write("admin", "configmaps", "n/settings", data={"a": "b"})
    return logs


@pytest.mark.parametrize("is_deleted", [False, True])
@pytest.mark.parametrize("code", [200, 404])
def test_a_get_of_a_config_map_without_a_body_is_checked(tmp_path, monkeypatch, code, is_deleted):
    monkeypatch.setattr(cluster_logs, "RESOURCES", ("configmaps", "services"))
    result = check_file(str(record_reads(code, is_deleted=is_deleted).save(tmp_path)), None, Limits())
    assert result.verdict is (Verdict.HOLDS if is_deleted == (code == 404) else Verdict.VIOLATED)


@pytest.mark.usefixtures("adopted")
@pytest.mark.parametrize(("code", "has_bodies", "is_needed"), [(200, True, True), (404, False, True), (200, False, False)])
def test_only_reads_that_nothing_can_contradict_stay_aside(tmp_path, monkeypatch, code, has_bodies, is_needed):
    events = record_reads(code, is_deleted=False).audit
    for event in events:
        if event["objectRef"]["resource"] == "configmaps" and not has_bodies:
            event.pop("responseObject", None)
    verbs = []
    respond = LogChecker._check_response
    monkeypatch.setattr(LogChecker, "_check_response", lambda self, fact: verbs.append(fact.request.verb) or respond(self, fact))
    path = write_log(tmp_path / "audit.log", events)
    result = check_both_ways(path)
    assert verbs.count("get") == (2 if is_needed else 0)
    monkeypatch.setattr(reading, "OPAQUE", frozenset())
    assert check_both_ways(path) == result


def generate_poll(random, number):
    """Return a line as kube-apiserver writes it. Some are cut off, or have a time that jumps back."""
    resource = random.choice(["configmaps", "configmaps", "pods", "leases", "events"])
    ended = number - random.choices([0, 100], [50, 1])[0]
    event = {
        "kind": "Event",
        "apiVersion": "audit.k8s.io/v1",
        "level": random.choice(["Metadata", "Request"]),
        "auditID": f"{number:x}",
        "stage": "ResponseComplete",
        "requestURI": f"/api/v1/namespaces/n/{resource}/a" + random.choice(["", "", "?resourceVersion=0"]),
        "verb": "get",
        "user": {"username": random.choice(["system:apiserver", "system:node:a"]), "uid": "1"},
        "userAgent": "kube-scheduler/leader-election",
        "objectRef": {"resource": resource, "namespace": "n", "name": "a", "subresource": random.choice(["", "status"])},
        "responseStatus": {"code": random.choice([200, 200, 200, 404, 403])},
        "requestReceivedTimestamp": cluster_logs.time(ended + random.uniform(-1, 0.1)),
        "stageTimestamp": cluster_logs.time(ended),
    }
    event |= random.choice([{}, {"annotations": {"a": "b"}}, {"responseObject": {"metadata": {"resourceVersion": "7"}}}])
    return json.dumps(event, separators=(",", ":"))[: random.choices([None, -1], [30, 1])[0]] + "\n"


@pytest.mark.parametrize("seed", range(3))
def test_the_fast_path_for_polls_finds_what_the_reader_does(seed):
    def read(*, is_fast):
        context = reading.Context(Clocks(), Streams(print), Processes(), None, reading.Audited(), ExternalSorter("ended"))
        reader = AuditReader(context)
        reader.read_facts = Mock(wraps=reader.read_facts)
        lines = Lines(reader, context.streams, 1, lambda *_: None)
        if is_fast:
            lines.try_read = Polls(reader).try_read
        found = lines.read(text)
        return (found, lines.lost, context.audited, context.clocks.all, context.processes.actors), reader.read_facts.call_count

    random = Random(seed)
    text = "".join(generate_poll(random, number) for number in range(600)).encode()
    fast, fewer_decoded = read(is_fast=True)
    usual, decoded = read(is_fast=False)
    assert fast == usual
    assert fewer_decoded < decoded - 30


@pytest.mark.parametrize("seed", range(6))
def test_a_search_of_blocks_finds_what_one_of_lines_does(tmp_path, monkeypatch, seed):
    random = Random(seed)
    monkeypatch.setattr(ndjson, "BLOCK_BYTES", random.randrange(100, 1000))
    events = [{"auditID": "é", "stage": "".join(random.choices("xyz", k=3))} for _ in range(40)]
    lines = [json.dumps(event, ensure_ascii=False).encode() for event in events]
    lines.insert(random.randrange(1, 40), b"")
    (tmp_path / "audit.log").write_bytes(b"\n".join(lines) + random.choice([b"", b"\n"]))
    expected = [(number, line) for number, line in enumerate(lines, 1) if b"xy" in line or b"z" in line]
    assert [*find_matching_lines(str(tmp_path / "audit.log"), [b"xy", b"z"], Limits())] == expected


def record_lagging_status(ready):
    """Return a log in which 30 pods become ready, and only then their ReplicaSet reports this many."""
    cluster = AuditedCluster()
    cluster.create(
        REPLICA_SETS, "web", replicas=30, selector={"matchLabels": {"app": "web"}}, template=build_template("web", "a")
    )
    cluster.run_for(UNLOGGED_S + 1)
    cluster.audit(merge(NAMESPACES.path("", NAMESPACE), {"metadata": {"annotations": {"state": "converged"}}}))
    statuses = select(cluster.events, "update", "replicasets", "status")
    *omitted, last = [event for event in statuses if event["requestObject"]["status"].get("readyReplicas")]
    last["requestObject"]["metadata"] = omitted[0]["requestObject"]["metadata"]
    for body in last["requestObject"], last["responseObject"]:
        body["status"] |= {"readyReplicas": ready, "availableReplicas": ready}
    return [event for event in cluster.events if event not in omitted]


@pytest.mark.long
@pytest.mark.parametrize(("ready", "unexplained"), [(2, 0), (31, 1)])
def test_following_counts_explains_only_what_the_whole_search_does(tmp_path, monkeypatch, syncs, ready, unexplained):  # noqa: F811
    path = write_log(tmp_path / "audit.log", record_lagging_status(ready))
    details = check_file(path, None, Limits()).details
    with_shortcut = len(syncs)
    syncs.clear()
    monkeypatch.setattr(explainer, "SYNCS_BEFORE_SHORTCUT", -1)
    assert check_file(path, None, Limits()).details == details
    assert details.writes["replicaset-controller"].unexplained == unexplained
    if not unexplained:
        assert with_shortcut < len(syncs)
