"""What kube-controller-manager 1.34.3 writes for volumes, endpoints, nodes and garbage in rare situations."""

import pytest

from kubeproof.conformance.systems.kubernetes.explain.accounts import Status
from kubeproof.conformance.systems.kubernetes.explain.calls import Settings
from kubeproof.conformance.systems.kubernetes.explain.engine import explain_writes
from tests.conformance.systems.kubernetes.explain.probe_calls import read_calls

pytestmark = pytest.mark.long


def list_deviations(calls):
    account = explain_writes(calls, Settings(is_complete=True))
    assert any(status is not Status.EXEMPT for _, status in account.counts)
    return account.deviations


@pytest.mark.parametrize(
    "name",
    [
        "autoscaler/behavior",
        "autoscaler/custom-target",
        "binder/failed-reclaiming",
        "binder/migration",
        "binder/reclaiming",
        "binder/resizing",
        "binder/restored-bindings",
        "disruption/old-versions",
        "disruption/stale-disruptions",
        "endpoints/automatic-hints",
        "endpoints/closed-namespace",
        "endpoints/over-capacity",
        "garbage/cycle",
        "namespaces/cancelled-expiry",
        "namespaces/failed-deletions",
        "nodes/failed-taints",
        "protection/foreign-claim",
    ],
)
def test_all_writes_are_explained(name):
    assert list_deviations(read_calls(name)) == []


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        ("attachments/in-tree", "no in-tree volume plugins"),
        ("binder/recycling", "does not recycle"),
        ("nodes/dual-stack-ranges", "no dual-stack ranges"),
    ],
)
def test_what_is_not_modelled_is_a_gap(name, reason):
    deviations = list_deviations(read_calls(name))
    assert deviations
    assert all(deviation.gap and reason in deviation.gap.reason for deviation in deviations)


@pytest.mark.slow
def test_another_share_of_a_truncated_subset_is_a_gap():
    calls = read_calls("endpoints/over-capacity")
    *_, last = (call for call in calls if call.sender and call.resource.plural == "endpoints")
    last.body["subsets"][0]["addresses"].pop()
    [deviation] = list_deviations(calls)
    assert deviation.gap


def test_a_failed_discovery_is_a_gap():
    calls = read_calls("namespaces/failed-deletions")
    *_, last = (call for call in calls if call.sender and call.subresource == "status" and call.is_accepted)
    last.body["status"]["conditions"][0] |= {"status": "True", "reason": "DiscoveryFailed"}
    [deviation] = list_deviations(calls)
    assert "discovery" in deviation.gap.reason


def test_an_in_tree_provisioner_excuses_no_wrong_phase():
    calls = read_calls("binder/migration")
    release = next(call for call in calls if call.sender and call.key.name == "disk" and call.subresource == "status")
    release.body["status"]["phase"] = "Available"
    assert [deviation.gap for deviation in list_deviations(calls) if deviation.place == release.place] == [None]


def test_a_second_attachment_after_a_failed_detachment_is_a_gap():
    # An older cache would lack the first attachment, and so explain the second.
    account = explain_writes(read_calls("attachments/moving"), Settings(2, 2, is_complete=True))
    [creation] = [deviation for deviation in account.deviations if deviation.request.startswith("POST")]
    assert "detachment" in creation.gap.reason
