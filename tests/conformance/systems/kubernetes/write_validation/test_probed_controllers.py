"""What kube-controller-manager 1.34.3 writes for volumes, endpoints, nodes and garbage in rare situations."""

import pytest

from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Status
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Settings
from kubeproof.conformance.systems.kubernetes.write_validation.engine import explain_writes
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt
from kubeproof.conformance.systems.kubernetes.write_validation.subjects import SUBJECTS
from kubeproof.conformance.systems.kubernetes.write_validation.syncs import run_sync
from kubeproof.impl.client.requests import SECRETS
from kubeproof.impl.controllers.legacy_tokens import CLEANER
from tests.conformance.systems.kubernetes.write_validation.probe_calls import read_calls


def list_deviations(calls):
    account = explain_writes(calls, Settings(is_complete=True))
    assert any(status is not Status.EXEMPT for _, status in account.counts)
    return account.deviations


@pytest.mark.parametrize(
    "name",
    [
        "attachments/migrated",
        "autoscaler/behavior",
        "autoscaler/custom-target",
        "binder/failed-reclaiming",
        "binder/failed-recycling",
        "binder/host-paths",
        "binder/migration",
        "binder/reclaiming",
        "binder/recycling",
        "binder/resizing",
        "binder/restored-bindings",
        "disruption/old-versions",
        "disruption/stale-disruptions",
        "endpoints/automatic-hints",
        "endpoints/closed-namespace",
        "endpoints/over-capacity",
        "garbage/cycle",
        "hints/shares",
        "hints/two-slices",
        "legacy-tokens/unused",
        "namespaces/cancelled-expiry",
        "namespaces/failed-deletions",
        "namespaces/single-deletions",
        "namespaces/unavailable-api",
        "nodes/failed-taints",
        "protection/foreign-claim",
    ],
)
def test_all_writes_are_explained(name):
    assert list_deviations(read_calls(name)) == []


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        ("attachments/in-tree", "lacks some in-tree volume plugins"),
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


def test_a_second_attachment_after_a_failed_detachment_is_explained():
    # An older cache would lack the first attachment, and so explain the second.
    assert explain_writes(read_calls("attachments/moving"), Settings(2, 2, is_complete=True)).deviations == []


def test_the_creation_of_a_host_path_is_repeated_after_a_lost_response():
    calls = read_calls("binder/unconfirmed-host-path")
    assert sum(call.method == "POST" for call in calls if call.sender) == 2
    # The binder waits for ten seconds, which is as long as a cache may usually lag.
    assert explain_writes(calls, Settings(20, 20, is_complete=True)).deviations == []


def find_deviation(calls, call):
    [deviation] = [deviation for deviation in list_deviations(calls) if deviation.place == call.place]
    return deviation


@pytest.mark.parametrize("zone", ["zone-1", "zone-4", None])
def test_another_hint_is_noticed(zone):
    calls = read_calls("hints/shares")
    writes = [call for call in calls if call.sender and call.method == "PUT"]
    call, hinted = next((call, each) for call in writes for each in call.body["endpoints"] if "zone-2" in str(each.get("hints")))
    hinted["hints"] = zone and {"forZones": [{"name": zone}]}
    assert any("hints" in difference.path for difference in find_deviation(calls, call).differences)


def test_a_volume_that_is_listed_without_an_attachment_is_noticed():
    calls = read_calls("attachments/migrated")
    call = next(call for call in calls if call.sender and "volumesAttached" in call.body.get("status", ()))
    call.body["status"]["volumesAttached"].append({"name": "kubernetes.io/csi/disk.example.com^absent", "devicePath": ""})
    assert any("volumesAttached" in difference.path for difference in find_deviation(calls, call).differences)


def test_a_volume_that_is_offered_after_a_failed_recycling_is_a_violation():
    calls = read_calls("binder/failed-recycling")
    call = next(call for call in calls if call.sender and call.is_accepted and "Failed" in str(call.body.get("status")))
    call.body["status"]["phase"] = "Available"
    assert find_deviation(calls, call).gap is None


def test_a_recycler_for_another_folder_is_noticed():
    calls = read_calls("binder/recycling")
    call = next(call for call in calls if call.sender and call.method == "POST")
    call.body["spec"]["volumes"][0]["hostPath"]["path"] = "/srv"
    assert [difference.logged for difference in find_deviation(calls, call).differences] == ["/srv"]


def test_the_cleaner_spares_the_tokens_that_the_release_spares():
    calls = read_calls("legacy-tokens/unused")
    own = [call for call in calls if call.sender]
    store = Store(calls[: calls.index(own[0])], Settings(is_complete=True))
    [subject] = [subject for subject in SUBJECTS if subject.name == CLEANER]
    now = own[0].began
    writes = set()
    for key in store.list_keys(SECRETS):
        attempt = Attempt(Cache(store, own[0].release, key.namespace, now, now, {}), key, now, None, (), ())
        if request := run_sync(subject, attempt, frozenset()).extra:
            writes.add((request.method, request.path))
    assert len([*store.list_keys(SECRETS)]) > 20
    assert writes == {(call.method, call.path) for call in own}
