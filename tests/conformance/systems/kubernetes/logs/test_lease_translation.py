"""`check --spec election` on logs of Kubernetes: right elections hold, and the guards reject wrong writes at their line."""

import json
import re

import pytest

from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.translation.steps import Election
from tests.conformance.systems.kubernetes.logs.cluster_logs import LEASE, Logs
from tests.recorded import TESTDATA, read_expected

OTHER = "kube-system/kube-controller-manager"
RECORDED = TESTDATA / "kubernetes"


def check(path):
    return check_against("election", [str(path)], None, Limits())


def check_logs(logs, folder, name="audit.log"):
    for line in logs.audit:
        if line["objectRef"]["resource"] == "leases":
            line.setdefault("userAgent", "elector/leader-election")
    return check(logs.save(folder, [name]) / name)


def elect():
    """Return logs in which each write takes 10 s, and a lease lasts 30 s: a renews, expires, b releases, and a acquires."""
    logs = Logs()
    for _ in range(3):
        logs.lease("user-a", LEASE, "a", 30)
        logs.lease("user-c", OTHER, "c", 30)
    logs.now += 20
    logs.lease("user-b", LEASE, "b", 30)
    logs.write("user-b", "pods", "default/web", spec={})
    logs.lease("user-b", LEASE, "", 1)
    logs.lease("user-a", LEASE, "a", 30)
    return logs


def omit_bodies(logs):
    for line in logs.audit:
        del line["requestObject"], line["responseObject"]
    return logs


def overwrite_old_version(logs):
    old = logs.audit[-1]["objectRef"]["resourceVersion"]
    logs.lease("user-a", LEASE, "a", 30)
    logs.audit[-1]["objectRef"]["resourceVersion"] = old
    logs.audit[-1]["requestObject"]["metadata"]["resourceVersion"] = old


MISTAKES = {
    "free_or_own_or_expired": lambda logs: logs.lease("user-b", LEASE, "b", 30),
    "own_record": lambda logs: logs.lease("user-b", LEASE, "", 1),
    "resource_version": overwrite_old_version,
}


@pytest.mark.parametrize("name", ["audit.log", "watches.ndjson"])
def test_right_elections_hold(name, tmp_path):
    result = check_logs(elect(), tmp_path, name)
    assert result.verdict is Verdict.HOLDS, result.message
    assert (result.details["actions"]["lease_update"], result.details["actions"]["lease_release"]) == (8, 1)


@pytest.mark.parametrize("start", [0, 3])
@pytest.mark.parametrize("guard", MISTAKES)
def test_a_planted_mistake_is_rejected_at_its_line(guard, start, tmp_path):
    logs = elect()
    MISTAKES[guard](logs)
    del logs.audit[:start]
    result = check_logs(logs, tmp_path)
    assert (result.verdict, result.details["line"]) == (Verdict.VIOLATED, len(logs.audit)), result.message
    assert result.get_details(CheckDetails).guard.guard == guard
    assert f"(guard {guard})" in result.message


@pytest.mark.parametrize(("guard", "advice"), [("own_record", "the leader election"), ("resource_version", "etcd was restored")])
def test_the_advice_depends_on_the_mistake(guard, advice, tmp_path):
    logs = elect()
    MISTAKES[guard](logs)
    assert advice in check_logs(logs, tmp_path).get_details(CheckDetails).violations[0].advice


def test_a_watch_shows_an_early_takeover(tmp_path):
    logs = elect()
    logs.lease("user-b", LEASE, "b", 30)
    assert "but the Lease has not expired" in check_logs(logs, tmp_path, "watches.ndjson").message


@pytest.mark.parametrize("missing", range(10))
def test_a_missing_line_is_no_violation(missing, tmp_path):
    logs = elect()
    del logs.audit[missing]
    assert check_logs(logs, tmp_path).verdict is Verdict.HOLDS


def test_without_bodies_the_versions_are_checked(tmp_path):
    result = check_logs(omit_bodies(elect()), tmp_path)
    assert result.verdict is Verdict.HOLDS
    assert "only the order of versions" in result.message
    logs = elect()
    overwrite_old_version(logs)
    assert "but the Lease is already at resourceVersion" in check_logs(omit_bodies(logs), tmp_path).message


def test_an_absent_duration_is_unknown(tmp_path):
    logs = elect()
    logs.lease("user-a", LEASE, "a", None)
    logs.lease("user-b", LEASE, "b", 30)
    assert check_logs(logs, tmp_path).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("durations", "verdict"),
    [
        ((2, 30), Verdict.VIOLATED),
        ((30, 2), Verdict.HOLDS),
        ((30, 2, 30, 30), Verdict.VIOLATED),
        ((2, 30, 2, 2), Verdict.HOLDS),
    ],
)
def test_a_takeover_waits_for_the_duration_that_it_replaces(durations, verdict, tmp_path):
    logs = elect()
    for seconds in durations:
        logs.lease("user-a", LEASE, "a", seconds)
    logs.lease("user-b", LEASE, "b", 30)
    assert check_logs(logs, tmp_path).verdict is verdict


def test_a_write_with_a_new_duration_is_checked(tmp_path):
    logs = elect()
    logs.lease("user-b", LEASE, "b", 2)
    assert "but the Lease has not expired" in check_logs(logs, tmp_path).message


@pytest.mark.parametrize("differs", ["user", "address"])
@pytest.mark.parametrize(
    ("clients", "verdict", "says"), [("121", Verdict.UNKNOWN, "in turns, both as a"), ("1122", Verdict.HOLDS, "one process")]
)
def test_two_clients_under_one_identity_are_named(differs, clients, verdict, says, tmp_path):
    logs = Logs()
    for client in clients:
        logs.lease(f"user-{client}" if differs == "user" else "user", LEASE, "a", 30)
        logs.audit[-1]["sourceIPs"] = [f"192.0.2.{client if differs == 'address' else 9}"]
    result = check_logs(logs, tmp_path)
    assert (result.verdict, says in result.message) == (verdict, True), result.message


@pytest.mark.parametrize(("shortener", "verdict"), [("user-a", Verdict.HOLDS), ("user-b", Verdict.UNKNOWN)])
def test_only_the_holder_may_shorten_its_lease(shortener, verdict, tmp_path):
    logs = Logs()
    logs.lease("user-a", LEASE, "a", 60)
    logs.lease(shortener, LEASE, "a", 1)
    logs.lease("user-b", LEASE, "b", 60)
    assert check_logs(logs, tmp_path).verdict is verdict


def test_clients_of_two_servers_under_one_identity_are_named(tmp_path):
    logs = Logs()
    for _ in range(6):
        logs.lease("user", LEASE, "a", 30)
        logs.audit[-1] |= {"sourceIPs": ["127.0.0.1"], "userAgent": "elector/leader-election"}
    for server in range(2):
        (tmp_path / f"audit-{server}.log").write_text("".join(json.dumps(line) + "\n" for line in logs.audit[server::2]))
    result = check(tmp_path)
    assert (result.verdict, "clients of two API servers" in result.message) == (Verdict.HOLDS, True), result.message


@pytest.mark.parametrize(
    ("interfere", "says"),
    [
        (lambda logs: logs.delete("admin", "leases", LEASE), "admin deletes it"),
        (lambda logs: logs.delete("admin", "leases", LEASE, with_status=True), "admin deletes it"),
        (
            lambda logs: logs.write("admin", "leases", LEASE, verb="patch", spec={"holderIdentity": "", "leaseTransitions": 2}),
            "patch",
        ),
    ],
)
def test_an_administrator_is_a_gap_after_which_the_check_continues(interfere, says, tmp_path):
    logs = elect()
    interfere(logs)
    logs.lease("user-b", LEASE, "b", 30)
    result = check_logs(logs, tmp_path)
    assert result.verdict is Verdict.UNKNOWN
    assert says in result.message
    logs.lease("user-a", LEASE, "a", 30)
    assert check_logs(logs, tmp_path).verdict is Verdict.VIOLATED


def test_a_new_label_does_not_renew_the_lease(tmp_path):
    logs = elect()
    logs.now += 20
    logs.write(
        "admin", "leases", LEASE, verb="patch", metadata={"labels": {"a": "b"}}, spec=logs.objects["leases", LEASE]["spec"]
    )
    logs.lease("user-b", LEASE, "b", 30)
    assert check_logs(logs, tmp_path).verdict is Verdict.HOLDS


def outlast_lease(*, is_replaced):
    logs = elect()
    logs.now += 40
    if is_replaced:
        logs.lease("user-b", LEASE, "b", 30)
    logs.write("user-a", "pods", "default/late", spec={})
    logs.lease("user-b", LEASE, "b", 30)
    return logs


def test_a_leader_that_outlasts_its_lease_was_paused(tmp_path):
    result = check_logs(outlast_lease(is_replaced=False), tmp_path)
    assert (result.verdict, result.details["actions"]["process_pause"]) == (Verdict.HOLDS, 1)
    assert "a writes 49.0 s after it renewed" in result.message


def test_the_timers_reject_that_leader_without_its_pause(tmp_path, monkeypatch):
    emit = Election._emit
    monkeypatch.setattr(Election, "_emit", lambda self, action, *rest: action == "process_pause" or emit(self, action, *rest))
    result = check_logs(outlast_lease(is_replaced=False), tmp_path)
    assert result.get_details(CheckDetails).guard.guard == "gives_up_in_time"


def test_two_active_leaders_never_hold(tmp_path):
    result = check_logs(outlast_lease(is_replaced=True), tmp_path)
    assert result.verdict is Verdict.UNKNOWN
    assert "a writes after b has taken" in result.message


def test_a_standby_that_writes_never_holds(tmp_path):
    logs = elect()
    logs.read("user-d", "leases", LEASE)
    logs.write("user-d", "pods", "default/late", spec={})
    logs.lease("user-a", LEASE, "a", 30)
    result = check_logs(logs, tmp_path)
    assert result.verdict is Verdict.UNKNOWN
    assert "user-d writes another object while a holds it" in result.message


def test_logs_without_an_election_are_unknown(tmp_path):
    logs = Logs()
    for _ in range(3):
        logs.lease("node", "kube-node-lease/node", "node")
    assert check_logs(logs, tmp_path).verdict is Verdict.UNKNOWN


# ---- recordings

QUICK = ("small", "edited_lease_taken_early", "f1_partition_v036", "f2_v037", "f2_v037_default")


def mark_by_length(name):
    return pytest.param(name, marks=pytest.mark.long if name in QUICK else pytest.mark.slow)


@pytest.mark.parametrize("name", list(map(mark_by_length, sorted({row[0] for row in read_expected(RECORDED)}))))
def test_recordings(name):
    rejected = {row[2].split()[0]: row[3] for row in read_expected(RECORDED) if row[:2] == [name, "reject"]}
    result = check(RECORDED / name)
    if evidence := rejected.get("release_only_own") or rejected.get("lease_takeover_after_expiry"):
        assert result.verdict is Verdict.VIOLATED
        assert result.details["evidence"][0]["line"] == int(re.search(r"line (\d+)", evidence)[1])
    elif name.startswith("restore"):
        assert "but the Lease is already at resourceVersion" in result.message
    else:
        assert result.verdict is (Verdict.UNKNOWN if "one_active_leader" in rejected else Verdict.HOLDS), result.message
