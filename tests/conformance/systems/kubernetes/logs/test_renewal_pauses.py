"""An audit log adds to the timeline of a failover, also if it has Leases at the level Metadata."""

import json
from datetime import timedelta

import pytest

from tests.conformance.systems.kubernetes.logs.summaries import summarize
from tests.conformance.systems.kubernetes.logs.test_components import BEGIN, FAILS, handover, iso, klog, saved


def make_renewal(second, address="192.0.2.1"):
    time = iso(BEGIN + timedelta(seconds=second))
    return {
        "auditID": str(second),
        "stage": "ResponseComplete",
        "verb": "update",
        "user": {"username": "system:kube-controller-manager"},
        "sourceIPs": [address],
        "userAgent": "kube-controller-manager/v1.34.3 (linux/amd64) kubernetes/df11db1/leader-election",
        "objectRef": {"resource": "leases", "namespace": "kube-system", "name": "kcm"},
        "responseStatus": {"code": 200},
        "requestReceivedTimestamp": time,
        "stageTimestamp": time,
    }


def check(folder, events):
    (folder / "audit.log").write_text("".join(json.dumps(event) + "\n" for event in events))
    return saved(folder, {})


def list_bands(result, kind):
    return [band for lane in result.details.incident.lanes for band in lane.bands if band.kind == kind]


@pytest.mark.parametrize(("period", "pause"), [(2, 8), (2, 35), (2, 90), (10, 45), (26, 140)])
def test_a_pause_divides_the_leader(tmp_path, period, pause):
    result = check(tmp_path, [make_renewal(start + period * step) for start in (0, 5 * period + pause) for step in range(6)])
    assert [band.end - band.begin for band in list_bands(result, "leader")] == [5 * period] * 2
    assert [band.what for band in list_bands(result, "gap")] == [f"{pause}.0 s without a renewal"]
    assert f"updates Lease kcm, after {pause}.0 s without a renewal" in summarize(result)[0]


@pytest.mark.parametrize("period", [2, 10, 26])
def test_regular_renewals_are_one_leader(tmp_path, period):
    result = check(tmp_path, [make_renewal(period * step) for step in range(6)])
    assert (len(list_bands(result, "leader")), list_bands(result, "gap")) == (1, [])


@pytest.mark.parametrize("successor", ["192.0.2.1", "192.0.2.2"])
@pytest.mark.parametrize("end", [40, 50], ids=["ends before", "covers it"])
def test_an_audit_log_removes_nothing_and_repeats_no_failover(tmp_path, successor, end):
    alone = saved(tmp_path, handover((25, FAILS)), klog)
    both = check(
        tmp_path, [*map(make_renewal, range(1, 16, 2)), *[make_renewal(second, successor) for second in range(40, end, 2)]]
    )
    before, after = ({(mark.what, mark.severity) for mark in result.details.incident.sentences} for result in (alone, both))
    assert before < after
    assert not any(severity for _, severity in after - before)
    assert {band.what for band in list_bands(both, "gap")} == {
        "at least 15.0 s without a leader",
        *["25.0 s without a renewal"] * (end > 40),
    }


@pytest.mark.parametrize(("cause", "is_incident"), [("NamespaceTerminating", False), ("FieldValueForbidden", True)])
def test_a_deleted_namespace_is_no_incident(tmp_path, cause, is_incident):
    status = {"code": 403, "reason": "Forbidden", "details": {"causes": [{"reason": cause}]}}
    rejected = {"verb": "create", "objectRef": {"resource": "configmaps", "namespace": "shop"}, "responseStatus": status}
    result = check(tmp_path, [make_renewal(0), make_renewal(1) | rejected])
    assert ("403" in summarize(result)[0]) == is_incident
