"""Audit logs as clouds deliver them: in envelopes, and with Leases at the level Metadata."""

import gzip
import json
import re

import pytest
import yaml

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading import ndjson
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.readers.exports import Export
from kubeproof.conformance.systems.kubernetes.logs.readers.gke import convert_gke_entry
from tests.conformance.systems.kubernetes.logs.cluster_logs import LEASE, Logs, pod_spec
from tests.recorded import TESTDATA

ID = "one_active_leader"


def election(*turns):
    """A letter renews the Lease; `A!` makes A create a pod."""
    logs = Logs()
    for number, turn in enumerate(turns):
        if turn.endswith("!"):
            logs.write(f"scheduler-{ord(turn[0])}", "pods", f"team/p{number}", spec=pod_spec())
        else:
            logs.lease(f"scheduler-{ord(turn)}", LEASE, turn, 5)
            logs.audit[-1] |= {"userAgent": "kube-scheduler/v1 kubernetes/leader-election"}
        logs.audit[-1].setdefault("userAgent", "kube-scheduler/v1 kubernetes/scheduler")
        logs.audit[-1]["objectRef"]["apiGroup"] = "" if turn.endswith("!") else "coordination.k8s.io"
    return logs.audit


def without_bodies(events, resources=None):
    def stripped(event):
        is_stripped = resources is None or (event.get("objectRef") or {}).get("resource") in resources
        return {name: value for name, value in event.items() if not (is_stripped and name.endswith("Object"))}

    return [*map(stripped, events)]


def lines(values):
    return "".join(json.dumps(each) + "\n" for each in values)


def of_google(event):
    reference = event["objectRef"]
    path = f"{reference['apiGroup'] or 'core'}/v1/namespaces/{reference['namespace']}/{reference['resource']}/{reference['name']}"
    payload = {
        "serviceName": "k8s.io",
        "methodName": f"io.k8s.v1.{reference['resource']}.{event['verb']}",
        "resourceName": path,
        "authenticationInfo": {"principalEmail": event["user"]["username"]},
        "requestMetadata": {"callerSuppliedUserAgent": event["userAgent"]},
        "status": {},
    }
    return {"protoPayload": payload, "timestamp": event["stageTimestamp"]}


def texts(events):
    return [{"message": json.dumps(each)} for each in events]


ENVELOPES = {
    "array": json.dumps,
    "indented array": lambda events: json.dumps(events, indent=2, sort_keys=True),
    "indented events": lambda events: "".join(json.dumps(each, indent=2) + "\r\n" for each in events),
    "filter-log-events": lambda events: json.dumps({"events": [{"message": "I0101 other"}, *texts(events)], "x": []}, indent=4),
    "--query of messages": lambda events: json.dumps([*map(json.dumps, events)], indent=4),
    "Logs Insights": lambda events: json.dumps(
        {"results": [[{"field": "@message", "value": json.dumps(each)}] for each in events]}
    ),
    "Firehose": lambda events: "".join(json.dumps({"filters": ["a"], "logEvents": texts([each])}) for each in events),
    "AKS": lambda events: lines({"properties": {"log": json.dumps(each) + "\n"}} for each in events),
    "Event Hub": lambda events: lines([{"records": [{"properties": {"log": json.dumps(each)}} for each in events]}]),
    "webhook": lambda events: lines({"kind": "EventList", "metadata": {}, "items": [each]} for each in events),
    "GKE": lambda events: json.dumps([*map(of_google, reversed(events))], indent=2),
    "GKE's sink": lambda events: lines(map(of_google, events)),
}
SOUND, UNFENCED = election("A", "A!", "A", "B", "B!", "B"), election("A", "A!", "A", "B", "A!", "B")


def checked(folder, text):
    (folder / "export").write_text(text)
    return check_file(str(folder / "export"), None, Limits())


@pytest.mark.parametrize("wrap", ENVELOPES.values(), ids=ENVELOPES)
def test_envelopes(tmp_path, wrap):
    sound, unfenced = checked(tmp_path, wrap(SOUND)), checked(tmp_path, wrap(UNFENCED))
    assert (sound.verdict, sound.details["properties"][ID], sound.details["events"]) == (Verdict.HOLDS, "holds", len(SOUND))
    assert (unfenced.verdict, unfenced.property) == (Verdict.VIOLATED, ID)
    assert "team/p4" in unfenced.message


def test_evidence_is_the_line_of_the_export(tmp_path):
    text = ENVELOPES["filter-log-events"](UNFENCED)
    assert "p4" in text.splitlines()[checked(tmp_path, text).details["line"]]


@pytest.mark.parametrize("size", [1, 7, 1000])
def test_chunks_may_end_anywhere(size):
    events = [{"auditID": "é😀\\", "n": 12345, "is": True}] * 3
    text = json.dumps({"count": 123, "items": events}, ensure_ascii=size == 7).encode()
    export = Export("file", iter([text[at : at + size] for at in range(0, len(text), size)]))
    assert [*map(json.loads, b"".join(export.generate_blocks()).splitlines())] == events


def test_a_line_may_be_longer_than_the_limit(tmp_path, monkeypatch):
    monkeypatch.setattr(ndjson, "MAX_LINE_BYTES", 2000)
    assert checked(tmp_path, json.dumps(UNFENCED)).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(
    ("change", "verdict", "message"),
    [
        (lambda text: text[:-30], Verdict.HOLDS, "the last line is truncated"),
        (lambda text: text.replace('"verb": "update"', '"verb": update', 1), Verdict.INVALID, "expected JSON"),
        (lambda text: text.replace('"verb": "update"', '"verb": 7', 1), Verdict.INVALID, "verb"),
        (lambda text: text + "done", Verdict.INVALID, "expected a JSON object or array, got 'd'"),
    ],
)
def test_damaged_exports(tmp_path, change, verdict, message):
    result = checked(tmp_path, change(json.dumps(SOUND, indent=2)))
    assert result.verdict is verdict
    assert message in result.message


def test_what_may_be_a_dry_run_has_no_response_on_gke():
    entry, body = of_google(SOUND[2]), {"metadata": {"resourceVersion": "5"}}
    entry["protoPayload"] |= {"request": body, "response": body}
    assert "responseObject" not in convert_gke_entry(entry)
    entry["protoPayload"]["response"] = {"@type": "Lease", "metadata": {"resourceVersion": "6"}}
    assert convert_gke_entry(entry)["responseObject"] == {"metadata": {"resourceVersion": "6"}}


@pytest.mark.parametrize("resources", [None, ("leases",)])
@pytest.mark.parametrize(
    ("turns", "verdict"),
    [
        ("A A! A B B! B", "holds"),
        ("A A! B B A A! A", "holds"),
        ("A B A! B", "violated"),
        ("B A! B A", "violated"),
        ("A A! A B A!", None),  # the log of A's next update may be missing
        ("A A! A", None),
    ],
)
def test_leases_without_bodies(tmp_path, turns, verdict, resources):
    result = checked(tmp_path, lines(without_bodies(election(*turns.split()), resources)))
    assert result.details["properties"].get(ID) == verdict


@pytest.mark.parametrize("verb", ["create", "update", "patch", "delete"])
@pytest.mark.parametrize("omitted", [("responseObject",), ("requestObject", "responseObject")], ids=["Request", "Metadata"])
@pytest.mark.parametrize(("turns", "verdict"), [("A A! A B B! B", "holds"), ("A B A! B", "violated"), ("B A! B A", "violated")])
def test_only_leases_have_bodies(tmp_path, turns, verdict, omitted, verb):
    events = election(*turns.split())
    for event in events:
        if event["objectRef"]["resource"] == "pods":
            event["verb"] = verb
            event["objectRef"] |= {"resourceVersion": "7"} if verb == "update" else {}
            for name in omitted:
                del event[name]
    assert checked(tmp_path, lines(events)).details["properties"].get(ID) == verdict


@pytest.mark.parametrize("resources", [None, {"pods"}])
def test_a_write_across_a_takeover_rules_out_holds(tmp_path, resources):
    events = without_bodies(election("A", "A!", "B", "A!", "B", "B!", "B"), resources)
    events[3]["requestReceivedTimestamp"] = events[1]["stageTimestamp"]
    assert "may have preceded that" in checked(tmp_path, lines(events)).details["not_judged"][ID]


@pytest.mark.parametrize("resources", [None, {"pods"}])
def test_so_does_a_write_across_the_takeover_of_two_leases(tmp_path, resources):
    events = election("A", "A!", "B", "A!", "B", "B!", "B")
    events[3]["requestReceivedTimestamp"] = events[1]["stageTimestamp"]
    both = []
    for event in events:
        text = re.sub(r'(?<="resourceVersion": ")\d+', r"\g<0>0", json.dumps(event))
        both.append(json.loads(text))
        if event["objectRef"]["resource"] == "leases":
            text = re.sub(r'(?<="resourceVersion": ")(\d+)0', r"\g<1>1", text)
            both.append(json.loads(text.replace(LEASE, f"{LEASE}2").replace('"name": "kube-scheduler', '"name": "other')))
    assert "may have preceded that" in checked(tmp_path, lines(without_bodies(both, resources))).details["not_judged"][ID]


def test_candidates_that_look_alike_are_not_checked(tmp_path):
    events = [each | {"user": {"username": "scheduler"}} for each in without_bodies(UNFENCED)]
    assert ID in checked(tmp_path, lines(events)).details["not_judged"]


def test_missing_rules_of_the_policy_are_named(tmp_path):
    rules = checked(tmp_path, lines(without_bodies(SOUND, ("leases",)))).details["audit_rules"]
    assert [rule for rule, names in rules.items() if "lease_transitions_counted" in names] == [
        "{level: RequestResponse, verbs: [create, update, patch, delete], "
        'resources: [{group: "coordination.k8s.io", resources: [leases]}]}'
    ]
    assert not any("leases" in rule for rule in checked(tmp_path, lines(SOUND)).details["audit_rules"])


def test_subfolders_are_read_and_their_other_files_skipped(tmp_path):
    for name, events in (("a/audit.log", UNFENCED[:3]), ("b/c/audit.log", UNFENCED[3:])):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(lines(events))
    (tmp_path / "b/snapshot.db").write_bytes(b"\0" * 100)
    assert check_file(str(tmp_path), None, Limits()).property == ID


@pytest.mark.parametrize(("run", "verdict"), [("kcm_zombie", "violated"), ("kcm_kill", "holds")])
@pytest.mark.parametrize("kept", ["", "leases"])
def test_the_verdict_with_bodies_is_that_without(tmp_path, run, verdict, kept):
    """The rule that reads the holders in the Leases is the oracle."""
    for path in (TESTDATA / "kubernetes" / run).glob("audit-a*"):
        events = [*map(json.loads, gzip.decompress(path.read_bytes()).splitlines())]
        resources = {event.get("objectRef", {}).get("resource") for event in events} - {kept}
        (tmp_path / path.stem).write_text(lines(without_bodies(events, resources)))
    assert check_file(str(tmp_path), None, Limits()).details["properties"][ID] == verdict


@pytest.mark.parametrize(
    "wrap",
    [
        lambda events: (
            "@timestamp,@message\n" + "".join('0,"{}"\n'.format(json.dumps(each).replace('"', '""')) for each in events)
        ),
        lambda _: 'first\n2026-01-01T00:00:00Z AUDIT: id="7f41" stage="ResponseComplete" method="update"\n',
        lambda events: lines({f"audit.{name}": value for name, value in each.items()} for each in events),
    ],
    ids=["CSV", "legacy", "flattened"],
)
def test_events_in_an_unknown_form_are_not_skipped(tmp_path, wrap):
    (tmp_path / "sound.log").write_text(lines(SOUND))
    (tmp_path / "other").write_text(wrap(UNFENCED))
    result = check_file(str(tmp_path), None, Limits())
    alone = check_file(str(tmp_path / "other"), None, Limits())
    assert (result.verdict, alone.verdict) == (Verdict.UNKNOWN, Verdict.INVALID)
    assert "other:" in alone.message
    assert alone.message in result.message


@pytest.mark.parametrize(
    "dump",
    [
        yaml.safe_dump,
        yaml.safe_dump_all,
        lambda events: yaml.safe_dump({"apiVersion": "audit.k8s.io/v1", "items": events, "kind": "EventList"}),
    ],
    ids=["sequence", "documents", "EventList"],
)
@pytest.mark.parametrize("events", [SOUND, UNFENCED], ids=["sound", "unfenced"])
def test_events_in_yaml_get_the_verdicts_of_their_json(tmp_path, dump, events):
    (tmp_path / "json").write_text(lines(events))
    (tmp_path / "yaml").write_text(dump(json.loads(json.dumps(events))))
    expected, got = (check_file(str(tmp_path / name), None, Limits()).details for name in ("json", "yaml"))
    assert (got.properties, got.events) == (expected.properties, expected.events)


def test_the_api_servers_own_log_is_skipped(tmp_path):
    (tmp_path / "sound.log").write_text(lines(SOUND))
    (tmp_path / "apiserver.log").write_text('E0101 00:00:00.000000 1 wrap.go:53] "Timeout or abort" auditID="7f41"\n')
    assert check_file(str(tmp_path), None, Limits()).verdict is Verdict.HOLDS
