"""A process stands in for a failed one only if it is another process of the same role, and serves after the failure."""

import pytest

from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.systems.kubernetes.logs.test_causes import check_audit_log, make_request
from tests.conformance.systems.kubernetes.logs.test_service import (
    ACQUIRES,
    ATTEMPTS,
    BEGINS,
    FAILING,
    FORBIDDEN,
    LEADER,
    LOSES,
    REGISTERS,
    SYNCED,
    check,
)
from tests.conformance.systems.kubernetes.logs.test_state import NO_STORE, SERVES, repeat

UP = [(40, SERVES), (41, SYNCED)]
EXACT = [(40.25, SERVES), (41.25, SYNCED), (61.25, "Adding GroupVersion")]
CRASH = (100, "panic: no")
RUNS_ON = (110, "Adding GroupVersion")
REJECTED = repeat(FORBIDDEN, 60, 120, 5)

# Each case has logs that must not pass, and the logs that are added or replace some of these to show service.
CASES = {
    "a server that was last seen before": (
        {"kube-apiserver-cp-a": [*UP, CRASH], "kube-apiserver-cp-b": UP},
        {"kube-apiserver-cp-b": [*UP, RUNS_ON]},
    ),
    "a crash loop": (
        {"kube-apiserver-cp-a": [*UP, *repeat("panic: no", 100, 130, 15)], "kube-apiserver-cp-b": UP},
        {"kube-apiserver-cp-b": [*UP, RUNS_ON]},
    ),
    "a silent server": (
        {"kube-apiserver-cp-a": [*UP, CRASH], "kube-apiserver-cp-b": UP, "kube-scheduler": LEADER},
        {"kube-scheduler": [(40, ATTEMPTS), (120, ACQUIRES)]},
    ),
    "an earlier copy": (
        {"kube-apiserver": [*EXACT, *repeat(NO_STORE, 60, 120)], "kube-apiserver-download": EXACT},
        {"kube-apiserver-download": [(second + 0.5, text) for second, text in EXACT]},
    ),
    "a next server that only starts": (
        {"kube-apiserver-x": [*UP, CRASH], "kube-apiserver-y": [(110, "external host was not specified")]},
        {"kube-apiserver-y": [(110, SERVES), (111, SYNCED)]},
    ),
    "a later standby": (
        {"kube-scheduler-x": [*LEADER, (100, LOSES)], "kube-scheduler-y": [(160, ATTEMPTS)]},
        {"kube-scheduler-y": [(160, ATTEMPTS), (161, ACQUIRES)]},
    ),
    "a later standby after a crash": (
        {"kube-scheduler-x": [*LEADER, CRASH], "kube-scheduler-y": [(160, ATTEMPTS)]},
        {"kube-scheduler-y": [(160, ATTEMPTS), (161, ACQUIRES)]},
    ),
    "a restart as a standby": (
        {"kube-scheduler": [*LEADER, (100, LOSES), (104, BEGINS), (105, ATTEMPTS)]},
        {"kube-scheduler": [*LEADER, (100, LOSES), (104, BEGINS), (105, ATTEMPTS), (120, ACQUIRES)]},
    ),
    "a standby beside a standby": (
        {"kube-scheduler-cp-a": [(40, ATTEMPTS)], "kube-scheduler-cp-b": REJECTED},
        {"kube-scheduler-cp-a": LEADER},
    ),
    "another kubelet": (
        {"kubelet-1": FAILING, "kubelet-2": [(126, REGISTERS), (900, "SyncLoop ADD")]},
        {"kube-apiserver": [(120, SERVES), (121, SYNCED)]},
    ),
    "a client with other credentials": (
        {"kubelet": REJECTED, "kube-scheduler": [(40, ATTEMPTS), (125, ACQUIRES)]},
        {"kube-apiserver": [(120, SERVES), (121, SYNCED)]},
    ),
}


@pytest.mark.parametrize(("failure", "service"), CASES.values(), ids=CASES)
def test_only_later_service_of_another_process_makes_up_for_a_failure(tmp_path, failure, service):
    assert check(tmp_path / "failure", failure).verdict is Verdict.UNKNOWN
    assert check(tmp_path / "service", failure | service).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("verb", "fields", "verdict"),
    [
        ("create", {}, Verdict.HOLDS),
        ("create", {"requestURI": "/?dryRun=All"}, Verdict.UNKNOWN),
        ("delete", {"requestObject": {"dryRun": ["All"]}, "responseObject": None}, Verdict.UNKNOWN),
        ("get", {"responseObject": None}, Verdict.UNKNOWN),
    ],
    ids=["a write", "a dry run", "a dry deletion", "a read"],
)
def test_only_a_stored_write_ends_the_errors_in_an_audit_log(tmp_path, verb, fields, verdict):
    failed = [make_request(second, "create", f"web-{second}", "n1", 500) for second in (10, 20, 30)]
    later = make_request(500, verb, "web-2" if verb == "create" else "web-1", "n1") | fields
    assert check_audit_log(tmp_path, [make_request(1, "create", "web-1", "n1", 201), *failed, later]).verdict is verdict
