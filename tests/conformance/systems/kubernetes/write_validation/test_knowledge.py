"""Fields that are known backwards and forwards. The oracle is the part of a real log that a rotation has removed."""

import gzip
import json
from datetime import datetime
from functools import cache
from operator import attrgetter
from pathlib import Path

import pytest

from kubeproof.conformance.systems.kubernetes.logs.explanations import METHODS
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.partial import (
    CONDITIONS,
    DELETION,
    LABELS,
    NODE_NAME,
    REPLICAS,
    SPEC,
    STATUS,
    TEMPLATE,
    Knowledge,
    guard_fields,
    overlap,
)
from kubeproof.conformance.systems.kubernetes.write_validation import knowledge
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, Settings
from kubeproof.conformance.systems.kubernetes.write_validation.changes import list_changed
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.syncs import parse_path
from kubeproof.impl.client.requests import DEPLOYMENTS, NODES, PODS
from kubeproof.impl.client.view import Key

RELEASED = Path(__file__).with_name("released")
READY = (*CONDITIONS, "Ready", "status")
UNREAD = {"resourceVersion", "managedFields"}


def make_call(place, event):
    target = event["objectRef"]
    response = event.get("responseObject")
    resource, key = parse_path(event["requestURI"].partition("?")[0])
    key = key._replace(name=target.get("name") or at(response, "metadata", "name") or "")
    is_built_in = event["userAgent"].startswith(("kube-controller-manager", "kube-scheduler"))
    sender = event["user"]["username"].rpartition(":")[2] if is_built_in else ""
    request = METHODS[event["verb"]], resource, key, target.get("subresource", ""), event.get("requestObject")
    times = [datetime.fromisoformat(event[name]).timestamp() for name in ("requestReceivedTimestamp", "stageTimestamp")]
    return Call(place, sender, *request, event["responseStatus"]["code"], response, *times)


@cache
def read_writes(name):
    events = map(json.loads, gzip.decompress((RELEASED / name).read_bytes()).splitlines())
    writes = [event for event in events if event["verb"] in METHODS.keys() - {"get"} and "responseObject" in event]
    return [make_call(*each) for each in enumerate(writes) if each[1]["objectRef"]["resource"] not in ("leases", "namespaces")]


def list_differences(one, other, field=()):
    if field == CONDITIONS:
        one, other = ({condition["type"]: condition for condition in side or ()} for side in (one, other))
    if isinstance(one, dict | None) and isinstance(other, dict | None):
        for name in {*(one or ()), *(other or ())} - UNREAD:
            yield from list_differences(at(one, name), at(other, name), (*field, name))
    elif one != other:
        yield field


def compare_origins(calls, step):
    """Yield for each object of each rotated log its known fields that differ from its last response before that log."""
    for start in range(step, len(calls), step):
        removed = {(call.resource, call.key): call for call in sorted(calls[:start], key=attrgetter("began")) if call.is_accepted}
        store = Store(calls[start : start + 150], Settings())
        for name, last in removed.items():
            if (last.resource, last.key._replace(name="")) in removed:
                continue  # The deletion of its collection may have changed it since.
            for origin in store.list_versions(*name)[:1]:
                known = origin.knowledge
                if origin.lack and known and at(last.response, "kind") == known.value["kind"] and last.ended < origin.call.began:
                    yield [
                        (origin.call.path, field) for field in list_differences(known.value, last.response) if known.has(field)
                    ]


@pytest.mark.parametrize("name", ["1.34.log.gz", "1.36.log.gz"])
@pytest.mark.parametrize("step", [60, pytest.param(17, marks=pytest.mark.slow)])
def test_what_is_known_of_the_start_is_what_the_earlier_log_has(name, step):
    compared = [*compare_origins(read_writes(name), step)]
    assert len(compared) > 20
    assert [*filter(None, compared)] == []


def test_the_earlier_log_exposes_a_write_that_is_taken_to_change_too_little(monkeypatch):
    monkeypatch.setattr(knowledge, "list_changed", lambda call: list_changed(call) - {STATUS})
    assert any(compare_origins(read_writes("1.36.log.gz"), 60))


@pytest.mark.parametrize(
    ("resource", "subresource", "body", "changed", "kept"),
    [
        (DEPLOYMENTS, "", {"spec": {"replicas": 2}}, REPLICAS, TEMPLATE),
        (DEPLOYMENTS, "", [{"op": "replace", "path": "/spec/template/spec/hostname"}], TEMPLATE, REPLICAS),
        (DEPLOYMENTS, "", {"kind": "Deployment", "spec": {"replicas": 2}}, TEMPLATE, STATUS),
        (DEPLOYMENTS, "scale", None, REPLICAS, TEMPLATE),
        (NODES, "status", None, READY, SPEC),
        (NODES, "status", {"status": {"conditions": [{"type": "Ready", "lastHeartbeatTime": ""}]}}, CONDITIONS, READY),
        (NODES, "status", {"status": {"conditions": [{"type": "Custom", "status": "True"}]}}, READY, LABELS),
        (PODS, "", None, LABELS, NODE_NAME),
    ],
)
def test_a_patch_changes_only_some_fields(resource, subresource, body, changed, kept):
    fields = list_changed(Call(1, "", "PATCH", resource, Key("", "a"), subresource, body, 200, None, 1, 2))
    assert overlap(fields, [changed])
    assert not overlap(fields, [kept])


def test_a_webhook_may_change_what_a_patch_does_not_name():
    patch = Call(1, "", "PATCH", DEPLOYMENTS, Key("n", "a"), "", {"spec": {"replicas": 2}}, 200, None, 1, 2, is_mutated=True)
    assert overlap(list_changed(patch), [TEMPLATE])


def test_the_stand_in_before_a_forced_deletion_has_neither_of_its_marks():
    marks = {"deletionTimestamp": "1970-01-01T00:00:01Z", "deletionGracePeriodSeconds": 0}
    deletion = Call(1, "", "DELETE", PODS, Key("n", "a"), "", {"gracePeriodSeconds": 0}, 200, {"metadata": marks}, 1, 2)
    before = knowledge.rewind(Knowledge(deletion.response), deletion)
    assert marks.keys().isdisjoint(before.value["metadata"])
    assert not before.has(DELETION)


def test_between_two_writes_without_bodies_each_neighbour_supplies_a_part():
    def show(number):
        metadata = {"uid": "u", "resourceVersion": str(10 * number), "generation": number}
        return {"kind": "Deployment", "metadata": metadata, "spec": {"replicas": number}, "status": {"replicas": number}}

    key = Key("n", "a")
    requests = [
        ("POST", "", None, 201, show(1)),
        ("PUT", "scale", None, 200, None),
        ("PUT", "status", None, 200, None),
        ("PATCH", "", {"metadata": {"labels": {}}}, 200, show(2)),
    ]
    calls = [Call(time, "", method, DEPLOYMENTS, key, *rest, time, time + 0.5) for time, (method, *rest) in enumerate(requests)]
    scaled = Store(calls, Settings()).list_versions(DEPLOYMENTS, key)[1].knowledge
    assert (scaled.value["spec"], scaled.value["status"], scaled.unknown) == ({"replicas": 2}, {"replicas": 1}, set())


@pytest.mark.parametrize(
    ("read", "is_reported"),
    [
        (lambda spec: spec["paused"], False),
        (lambda spec: (spec | {"replicas": 3})["replicas"], False),
        (lambda spec: spec == spec | {"paused": True}, False),
        (lambda spec: spec == {"paused": False, "replicas": 1}, False),
        (lambda spec: spec == {"paused": True, "replicas": 2}, True),
        (lambda spec: (spec | {"paused": False}).get("replicas"), True),
        (lambda spec: "replicas" in spec, True),
        (lambda spec: {} | spec, True),
        (lambda spec: spec.copy(), True),
        (json.dumps, True),
    ],
)
def test_exactly_the_reads_that_depend_on_an_unknown_field_are_reported(read, is_reported):
    reports = []
    read(guard_fields({"spec": {"paused": True, "replicas": 1}}, [REPLICAS], lambda: reports.append(True))["spec"])
    assert bool(reports) == is_reported
