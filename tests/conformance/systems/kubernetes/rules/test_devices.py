"""Each rule about devices holds in the life of a claim, and finds a mistake that is planted in it."""

from types import SimpleNamespace

import pytest

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER, Write
from kubeproof.conformance.systems.kubernetes.rules import devices
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker
from kubeproof.conformance.systems.kubernetes.rules.devices import CLAIMS, CONTROLLER, SLICES, TEMPLATES
from kubeproof.conformance.systems.kubernetes.rules.monitor import Monitor
from kubeproof.conformance.systems.kubernetes.rules.rule import CONVERGED, Rule

CHECKER = Checker(rule for rule in vars(devices).values() if isinstance(rule, Rule))
REQUEST = {"deviceClassName": "card", "allocationMode": "ExactCount", "count": 1}
POD = {"containers": [], "resourceClaims": [{"name": "card", "resourceClaimTemplateName": "card"}]}
POOL = {"name": "p", "generation": 1, "resourceSliceCount": 1}


def publish(**spec):
    return "user", SLICES, "s", {"spec": {"driver": "d", "nodeName": "n", "pool": POOL, "devices": [{"name": "0"}], **spec}}


def claim(name, **request):
    return "user", CLAIMS, name, {"spec": {"devices": {"requests": [{"exactly": REQUEST | request}]}}}


def allocate(name, *pods, **result):
    allocation = {"devices": {"results": [{"driver": "d", "pool": "p", "device": "0", **result}]}}
    consumers = [{"resource": "pods", "uid": f"pods-{pod}"} for pod in pods]
    return SCHEDULER, CLAIMS, name, {"status": {"allocation": allocation, "reservedFor": consumers}}


SETUP = [
    ("user", "nodes", "n", {"spec": {}, "status": {"allocatable": {"pods": "9"}}}),
    ("user", "deviceclasses", "card", {}),
    ("user", TEMPLATES, "card", {}),
    publish(),
    claim("a"),
    claim("b"),
    ("user", "pods", "a", {"spec": POD, "status": {}}),
]
GENERATE = CONTROLLER, "pods", "a", {"status": {"resourceClaimStatuses": [{"name": "card", "resourceClaimName": "a"}]}}
BIND = SCHEDULER, "pods", "a", {"spec": POD | {"nodeName": "n"}}
END = "kubelet", "pods", "a", {"status": {"phase": "Succeeded"}}
RELEASE = CONTROLLER, CLAIMS, "a", {"status": {}}
START = [GENERATE, allocate("a", "a"), BIND]
MISTAKES = {
    "pods_get_their_device_claims": [],
    "pods_with_free_devices_are_bound": [GENERATE],
    "bound_pods_have_their_devices": [GENERATE, allocate("a"), BIND],
    "devices_are_allocated_once": [*START, allocate("b")],
    "used_devices_stay_reserved": [*START, RELEASE],
    "unused_devices_are_released": [*START, END],
}


def check(changes):
    violations = {}
    monitor = Monitor(CHECKER, History(), lambda rule, mismatch, _: violations.setdefault(rule, mismatch))
    stored = {}
    for actor, kind, name, fields in (*SETUP, *changes):
        metadata = {"name": name, "uid": f"{kind}-{name}"}
        if kind in ("pods", CLAIMS, TEMPLATES):
            metadata["namespace"] = "default"
        old = stored.get((kind, name))
        stored[kind, name] = (old or {"metadata": metadata}) | fields
        monitor.add(Write(actor, kind, old, stored[kind, name]))
    monitor.note(CHECKER.check_event(CONVERGED, None, monitor.history), None)
    return SimpleNamespace(checked=monitor.checked, violations=violations)


def test_all_rules_hold_in_the_life_of_a_claim():
    running = check(START)
    ended = check([*START, END, RELEASE, allocate("b")])
    assert not running.violations | ended.violations
    assert running.checked | ended.checked == MISTAKES.keys()


@pytest.mark.parametrize("rule", sorted(rule.id for rule in CHECKER.rules))
def test_a_rule_finds_its_mistake(rule):
    assert [*check(MISTAKES[rule]).violations] == [rule]


@pytest.mark.parametrize(
    "obstacle",
    [
        allocate("b"),
        claim("a", count=2),
        claim("a", deviceClassName="absent"),
        claim("a", selectors=[{"cel": {"expression": "false"}}]),
        publish(nodeName="other"),
        publish(pool=POOL | {"resourceSliceCount": 2}),
        publish(devices=[{"name": "0", "taints": [{"key": "broken", "effect": "NoSchedule"}]}]),
    ],
)
def test_a_pod_may_wait_for_a_device_that_suits_it(obstacle):
    assert not check([GENERATE, obstacle]).violations


def test_an_administrator_shares_a_device():
    assert not check([*START, allocate("b", adminAccess=True)]).violations
