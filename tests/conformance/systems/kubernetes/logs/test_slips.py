"""A key that the readers of Kubernetes' traces do not know changes no verdict without being named."""

import json
import re
from random import Random

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.run.reading.unread import UnreadKeys
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import AuditReader
from kubeproof.conformance.systems.kubernetes.logs.readers.slips import SCREENED_BYTES, note_slips
from kubeproof.conformance.systems.kubernetes.logs.snapshots.reading import SCREENED_ITEMS, read_snapshot
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from tests.conformance.systems.kubernetes.logs.test_other_schedulers import TAINTED, list_events, place, start

DATA = ("labels", "nodeSelector", "requests", "allocatable")
"""The keys of these maps are values, not fields."""
RENAMINGS = (
    lambda key: re.sub(r"[A-Z]+", lambda word: f"_{word[0].lower()}", key) if key != key.lower() else key.title(),
    lambda key: f"{key}x",
    lambda _key: "quux",
)
HEADER = {"kubeproof": "run", "version": 1, "system": "kubernetes", "source": "a test"}
FORMS = {
    "objects": lambda logs: [event["object"] for event in list_events(logs)],
    "events": list_events,
    "recording": lambda logs: [line for line in logs.watches if line["stream"] in ("a1/nodes", "a1/pods")],
    "audit": lambda logs: logs.audit,
    "run": lambda logs: [HEADER, *({"action": "audit", "actor": "a1", "args": line} for line in logs.audit)],
}


def write_trace(form, *, is_wrong=False):
    logs = start(**TAINTED)
    logs.write("admin", "nodes", "/n", spec=TAINTED, status={"allocatable": {"cpu": "2"}})
    place(logs, "a", user="system:kube-scheduler", tolerations=[{"key": "reserved", "operator": "Exists"}])
    if is_wrong:
        place(logs, "b", user="system:kube-scheduler")
    logs.write("admin", "services", "team/later", spec={})
    logs.bookmarks()
    return json.loads(json.dumps(FORMS[form](logs)))


def iter_keys(value, path=()):
    """Yield the path of each key, with the record that has it."""
    if isinstance(value, list):
        for item in value:
            yield from iter_keys(item, path)
    elif isinstance(value, dict) and "kubeproof" not in value:
        for key, child in value.items():
            yield (*path, key), value
            if key not in DATA:
                yield from iter_keys(child, (*path, key))


@pytest.fixture
def check(tmp_path):
    def check_lines(lines):
        (tmp_path / "trace").write_text("".join(json.dumps(line) + "\n" for line in lines))
        return check_file(str(tmp_path / "trace"), None, Limits())

    return check_lines


@pytest.mark.parametrize("renamings", [10, pytest.param(150, marks=pytest.mark.slow)])
@pytest.mark.parametrize("is_wrong", [False, True])
@pytest.mark.parametrize("form", FORMS)
def test_a_renamed_key_keeps_the_verdict_or_is_named(check, form, is_wrong, renamings):
    original = check(write_trace(form, is_wrong=is_wrong))
    assert original.verdict == ("violated" if is_wrong else "holds")
    assert not original.details.warnings
    random = Random(f"{form} {is_wrong}")
    silent = set()
    for _ in range(renamings):
        lines = write_trace(form, is_wrong=is_wrong)
        path = random.choice(sorted({path for path, _ in iter_keys(lines)}))
        records = [record for other, record in iter_keys(lines) if other == path]
        old = path[-1]
        new = random.choice(RENAMINGS)(old)
        for record in random.choice([records, [random.choice(records)]]):
            record[new] = record.pop(old)
        result = check(lines)
        is_named = any(repr(new) in warning.what for warning in result.details.warnings or ())
        is_demanded = result.verdict == "invalid" and repr(old) in result.message
        if result.verdict != original.verdict and not (is_named or is_demanded):
            silent.add((path, new, result.message))
    assert not silent


def test_a_misspelt_binding_does_not_hold(check):
    text = json.dumps(write_trace("objects", is_wrong=True))
    result = check(json.loads(text.replace("nodeName", "node_name")))
    assert result.verdict == "unknown"
    [warning] = result.details.warnings
    assert warning.line == 4
    assert re.search("'node_name'.*'nodeName'", warning.what)


def test_a_slip_is_found_late_in_the_output_of_a_server(check):
    lines = json.loads(json.dumps(write_trace("objects", is_wrong=True)).replace("nodeName", "nodename"))
    lines[0]["metadata"] |= {"creationTimestamp": "2026-01-01T00:00:00Z", "annotations": {"long": "x" * SCREENED_BYTES}}
    assert [warning.line for warning in check(lines).details.warnings] == [4]


def test_a_typo_in_a_patch_and_the_keys_of_a_shipper_are_no_slips():
    patch = {"verb": "patch", "objectRef": {"resource": "nodes"}, "requestObject": {"spec": {"taint": []}}}
    shipped = write_trace("audit")[0] | {"level": "Metadata", "kubernetes": {"host": "a"}}
    del shipped["responseObject"]
    unread = UnreadKeys()
    with unread.collect():
        for event in (patch, shipped):
            note_slips(("audit.log", 1), event, AuditReader)
    assert not unread.list_warnings()


def test_a_taint_with_a_misspelt_effect_is_named(check):
    lines = json.loads(json.dumps(write_trace("objects", is_wrong=True)).replace("NoSchedule", "noschedule"))
    [warning] = check(lines).details.warnings
    assert warning.what.startswith("a taint was ignored")


def test_a_field_of_a_later_release_changes_no_verdict(check):
    lines = write_trace("objects")
    for pod in lines[2:]:
        pod["spec"]["hostnameTemplate"] = "web"
    assert check(lines).verdict == "holds"


def test_an_omitted_status_is_named(check):
    lines = write_trace("objects", is_wrong=True)
    for pod in lines[2:]:
        del pod["status"]
    details = check(lines).details
    assert "a Pod has no status" in details.warnings[0].what
    assert "lacks fields or versions of pods" in details.not_judged["taints_are_tolerated"]


def test_a_snapshot_names_an_unknown_key():
    pod = write_trace("objects")[2]
    pod["spec"]["toleration"] = pod["spec"].pop("tolerations")
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": [*write_trace("objects")[:1] * SCREENED_ITEMS, pod]})
    unread = UnreadKeys()
    with unread.collect():
        read_snapshot(Recording("pods.json", iter([text.encode()])), Limits())
    assert [(key.key, key.nearest) for key in unread.list_suspects()] == [("toleration", "tolerations")]


def test_a_recorded_decision_names_its_unknown_keys(check):
    filters = [plugin.name for plugin in DEFAULT_PROFILE.filter]
    header = {"format": "kubernetes-answers", "of": "scheduler", "version": 1, "filters": filters, "weights": {}}
    _, node, pod, _ = write_trace("objects")
    node["spec"] = {"taint": TAINTED["taints"]}
    case = {"case": "one", "cluster": {"nodes": [node]}, "pod": pod, "expect": {"result": "bound", "Best": ["n"]}}
    first, second = check([header, case]).details.warnings
    assert "'Best'" in first.what
    assert "'taint'" in second.what


def test_objects_without_their_identity_say_so(check):
    lines = write_trace("objects")
    for value in lines:
        del value["metadata"]["uid"]
    assert "metadata.uid" in check(lines).details.warnings[0].what
    for value in lines:
        del value["metadata"]["resourceVersion"]
    result = check(lines)
    assert result.verdict == "invalid"
    assert "metadata.resourceVersion: expected a number" in result.message
