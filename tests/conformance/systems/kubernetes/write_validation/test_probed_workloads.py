"""What kube-controller-manager 1.34.3 writes for workloads in situations that only its coverage has led to."""

import pytest

from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Status
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Settings
from kubeproof.conformance.systems.kubernetes.write_validation.engine import explain_writes
from kubeproof.conformance.systems.kubernetes.write_validation.subjects import workloads
from tests.conformance.systems.kubernetes.write_validation.probe_calls import read_calls


def list_deviations(calls):
    account = explain_writes(calls, Settings(is_complete=True))
    assert any(status is Status.EXPLAINED for _, status in account.counts)
    return account.deviations


@pytest.mark.parametrize(
    "name",
    [
        "daemonset/duplicate-revision",
        "daemonset/unlabelled-revision",
        "job/scale-down-order",
        "statefulset/foreign-owners",
        "statefulset/huge-ordinal",
        "statefulset/padded-ordinal",
        "statefulset/revision-of-older-release",
        "statefulset/revision-of-predecessor",
    ],
)
def test_all_writes_are_explained(name):
    assert list_deviations(read_calls(name)) == []


def test_a_status_is_still_compared_if_its_sync_has_read_the_revision_of_a_predecessor():
    calls = read_calls("statefulset/revision-of-predecessor")
    conflict = next(call for call in calls if call.code == 409 and call.resource.plural == "controllerrevisions")
    status = next(call for call in calls if call.place > conflict.place and call.sender and call.subresource == "status")
    status.body["status"]["replicas"] = 5
    assert status.place in [deviation.place for deviation in list_deviations(calls) if not deviation.gap]


def test_two_pods_of_one_ordinal_are_a_gap():
    deviations = list_deviations(read_calls("statefulset/twin-ordinals"))
    assert deviations
    assert all(deviation.gap and "same ordinal" in deviation.gap.reason for deviation in deviations)


@pytest.mark.parametrize(("batch", "is_gap"), [(1, True), (500, False)])
def test_a_pod_that_a_job_does_not_count_is_a_gap_only_in_a_full_batch(monkeypatch, batch, is_gap):
    monkeypatch.setattr(workloads, "UNCOUNTED_MAX", batch)
    calls = read_calls("job/restarts")
    statuses = [call for call in calls if call.sender and call.is_accepted and call.subresource == "status"]
    counting = next(call for call in statuses if call.body["status"]["uncountedTerminatedPods"].get("failed"))
    del counting.body["status"]["uncountedTerminatedPods"]["failed"]
    [deviation] = [deviation for deviation in list_deviations(calls) if deviation.place == counting.place]
    assert bool(deviation.gap) is is_gap
