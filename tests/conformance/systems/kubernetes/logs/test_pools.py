"""Logs and complete histories agree on what objects use of nodes, quotas and addresses, and on when a pod may be bound."""

import json

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.logs.facts.reduction import OF_PODS, reduce_object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER, Write
from kubeproof.conformance.systems.kubernetes.rules import api, placement
from kubeproof.conformance.systems.kubernetes.rules.guarantees import translate_id
from kubeproof.conformance.systems.kubernetes.rules.rule import Mismatch
from tests.conformance.systems.kubernetes.logs.cluster_logs import Logs

GPU = "example.com/gpu"
NODE = "Node", "n", {"spec": {}, "status": {"allocatable": {"cpu": "4", "pods": "9"}}}
DELETED = {"deletionTimestamp": "2026-01-01T00:00:00Z", "finalizers": ["example.com/hold"]}
CLAIMED = {"extendedResourceClaimStatus": {"requestMappings": [{"resourceName": GPU}]}}


def pod(name, requests, node="", status=None, metadata=None, **spec):
    spec |= {"containers": [{"name": "main", "resources": {"requests": requests}}], "nodeName": node}
    return "Pod", name, {"metadata": metadata or {}, "spec": spec, "status": status or {}}


def bind(requests, status=None):
    return [pod("new", requests, "", status), pod("new", requests, "n", status)]


def resize(reason=None):
    """Return a pod that has one processor, and wants four."""
    status = {"phase": "Running", "containerStatuses": [{"name": "main", "resources": {"requests": {"cpu": "1"}}}]}
    status["conditions"] = [{"type": "PodResizePending", "status": "True", "reason": reason}] if reason else []
    return pod("old", {"cpu": "4"}, "n", status, {"generation": 2})


def quota(hard, **spec):
    return "ResourceQuota", "q", {"spec": spec, "status": {"hard": hard}}


def service(name, address, port, **spec):
    return "Service", name, {"spec": {"clusterIP": address, "ports": [{"nodePort": port}], **spec}}


def make_objects(versions):
    for number, (kind, name, parts) in enumerate(versions, 1):
        metadata = {"name": name, "namespace": "" if kind == "Node" else "shop", "uid": name, "resourceVersion": str(number)}
        yield {"apiVersion": "v1", "kind": kind, **parts, "metadata": {"generation": 1} | metadata | parts.get("metadata", {})}


def check_watch(tmp_path, objects):
    events = []
    for value in objects:
        is_known = any(event["object"]["metadata"]["uid"] == value["metadata"]["uid"] for event in events)
        events.append({"type": "MODIFIED" if is_known else "ADDED", "object": value})
    path = tmp_path / "watch.json"
    path.write_text("".join(json.dumps(event) + "\n" for event in events))
    return check_file(str(path), None, Limits())


def write_logs(versions):
    logs = Logs()
    for kind, name, parts in versions:
        logs.write("admin", f"{kind.lower()}s", f"/{name}" if kind == "Node" else f"shop/{name}", **parts)
    logs.bookmarks()
    return logs


def check_logs(tmp_path, versions, *, is_reduced=False):
    logs = write_logs(versions)
    if is_reduced:  # As by a recorder that did not keep the claims of pods.
        logs.watches = [
            line | {"reduced": True, "object": reduce_object(line["object"])} if "object" in line else line
            for line in logs.watches
        ]
    return check_file(str(logs.save(tmp_path, ("watches.ndjson",))), None, Limits())


def check_last_write(rule, objects):
    history = History()
    for value in objects:
        kind = f"{value['kind'].lower()}s"
        history.observed = history.count
        old = history.objects.get(kind, value["metadata"]["name"], "shop")
        history.add(write := Write(SCHEDULER, kind, old, value))
    return rule.holds(write, history)


CASES = {
    "an infeasible resize takes nothing": (placement.capacity_is_kept, [resize("Infeasible"), *bind({"cpu": "3"})], True),
    "its pod keeps what it has": (placement.capacity_is_kept, [resize("Infeasible"), *bind({"cpu": "3500m"})], False),
    "it is marked later": (placement.capacity_is_kept, [resize(), resize("Infeasible"), *bind({"cpu": "3"})], True),
    "a deferred resize counts": (placement.capacity_is_kept, [resize("Deferred"), *bind({"cpu": "1"})], False),
    "a claim provides the device": (placement.capacity_is_kept, [*bind({GPU: "1"}, CLAIMED)], True),
    "nothing provides the device": (placement.capacity_is_kept, [*bind({GPU: "1"})], False),
    "a quota limits a device": (api.quotas_are_kept, [quota({f"requests.{GPU}": "1"}), pod("a", {GPU: "2"})], False),
    "but not by its plain name": (api.quotas_are_kept, [quota({GPU: "1", "pods": "9"}), pod("a", {GPU: "2"})], True),
    "a pod is in the scope": (api.quotas_are_kept, [quota({"pods": "0"}, scopes=["BestEffort"]), pod("a", {})], False),
    "a quota has an infeasible resize": (
        api.quotas_are_kept,
        [resize(), quota({"cpu": "4"}), resize("Infeasible"), pod("a", {"cpu": "3"})],
        True,
    ),
    "two node ports": (api.addresses_are_unique, [service("a", "10.0.0.1", 30001), service("b", "10.0.0.2", 30002)], True),
    "one node port": (api.addresses_are_unique, [service("a", "10.0.0.1", 30001), service("b", "10.0.0.2", 30001)], False),
    "an external name allocates no port": (
        api.addresses_are_unique,
        [service("a", "10.0.0.1", 30001), service("b", "10.0.0.2", 30002), service("c", "", 30001, type="ExternalName")],
        True,
    ),
    "a terminating pod is bound": (api.bound_once, [pod("a", {}, metadata=DELETED), pod("a", {}, "n", metadata=DELETED)], False),
    "a gated pod is bound": (api.bound_once, [pod("a", {}, schedulingGates=[{"name": "wait"}]), pod("a", {}, "n")], False),
}


@pytest.mark.parametrize("name", CASES)
def test_a_log_and_a_complete_history_get_the_same_verdict(tmp_path, name):
    rule, versions, is_right = CASES[name]
    assert isinstance(check_last_write(rule, make_objects([NODE, *versions])), Mismatch) != is_right
    properties = check_logs(tmp_path, [NODE, *versions]).details.properties
    assert properties[translate_id(rule.id, properties)] == ("holds" if is_right else "violated")


@pytest.mark.parametrize("versions", [[resize("Infeasible"), *bind({"cpu": "3"})], bind({GPU: "1"}, CLAIMED)])
def test_a_reduced_pod_raises_no_false_alarm(tmp_path, versions):
    objects = [reduce_object(value, OF_PODS) for value in make_objects([NODE, *versions])]
    assert check_watch(tmp_path, objects).details.properties["bind_within_capacity"] == "holds"


def test_an_invalid_status_keeps_only_its_property_from_being_checked(tmp_path):
    details = check_watch(tmp_path, make_objects([NODE, *bind({"cpu": "1"}, {"conditions": ["Ready"]})])).details
    assert "pod shop/new is invalid" in details.not_judged["bind_within_capacity"]


@pytest.mark.parametrize("status", [CLAIMED, {}])
def test_a_recording_that_omits_claims_cannot_tell_whether_a_device_is_missing(tmp_path, status):
    details = check_logs(tmp_path, [NODE, *bind({GPU: "1"}, status)], is_reduced=True).details
    assert not details.violations
    assert "--all-fields" in details.not_judged["bind_within_capacity"]


@pytest.mark.parametrize(
    ("id_", "versions"),
    [
        ("bind_within_capacity", [resize("Deferred"), *bind({"cpu": "1"})]),
        ("quota_never_exceeded", [resize("Deferred"), quota({"cpu": "4"}), pod("a", {"cpu": "3"})]),
    ],
)
def test_a_recording_that_omits_the_size_of_a_pod_does_not_hold(tmp_path, id_, versions):
    details = check_logs(tmp_path, [NODE, *versions], is_reduced=True).details
    assert "what pod shop/old uses while its resize is pending" in details.not_judged[id_]


def test_an_unknown_device_hides_no_lack_of_processors(tmp_path):
    [violation] = check_logs(tmp_path, [NODE, *bind({GPU: "1", "cpu": "5"})], is_reduced=True).details.violations
    assert violation.message.endswith("pod shop/new overcommits n: expected requests of at most 4 cpu, got 5")


def test_a_resize_that_becomes_feasible_passes_no_admission(tmp_path):
    versions = [resize("Infeasible"), quota({"cpu": "2"}), resize()]
    assert not check_logs(tmp_path, versions).details.violations


def running(cpu):
    return pod("old", {"cpu": cpu}, "n", {"phase": "Running"})


FIRST_PORT = service("a", "10.0.0.1", 30001)
GAPS = {
    "a port is given up and taken again": [
        FIRST_PORT,
        service("a", "10.0.0.1", 30002),
        service("b", "10.0.0.2", 30001),
        service("b", "10.0.0.2", 30003),
        FIRST_PORT,
    ],
    "a pod shrinks": [running("4"), running("1"), NODE, *bind({"cpu": "3"}), running("1")],
    "a gate is removed": [pod("a", {}, schedulingGates=[{"name": "wait"}]), pod("a", {}), pod("a", {}, "n")],
}
"""Right histories that would be wrong without their second version."""


@pytest.mark.parametrize("name", GAPS)
def test_only_logs_without_a_gap_prove_that_a_version_has_not_changed(tmp_path, name):
    first, _, *later = GAPS[name]
    assert check_logs(tmp_path, [first, *later]).details.violations
    (tmp_path / "watches.ndjson").unlink()
    logs = write_logs(GAPS[name])
    del logs.audit[1]
    assert not check_file(str(logs.save(tmp_path, ("audit.log",))), None, Limits()).details.violations


@pytest.mark.parametrize(("address", "verdict"), [("10.0.0.2", "holds"), ("10.0.0.1", "violated")])
def test_the_specification_of_admission_decides_on_the_same_addresses(tmp_path, address, verdict):
    logs = write_logs([FIRST_PORT, service("b", address, 30002)])
    assert check_against("admission", [str(logs.save(tmp_path))], None, Limits()).verdict == verdict
