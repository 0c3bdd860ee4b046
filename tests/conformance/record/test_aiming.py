"""The moments that a user's faults get, and how the snapshots of a running etcd are noticed."""

from types import SimpleNamespace

import pytest

from kubeproof.conformance.record.etcd import snapshots
from kubeproof.conformance.record.etcd.aiming import Aiming, Consent, Target
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.moments import MOMENTS, Need


def test_without_consent_no_round_is_aimed():
    aiming = Aiming(["kill"] * 5, Consent(), 3)
    assert aiming.targets == [Target()] * 5
    assert all(row.lacking and not row.tried for row in aiming.count([[]] * 5))


@pytest.mark.parametrize("stress", [False, True])
def test_the_first_round_keeps_the_history(stress):
    aiming = Aiming(["kill", "pause"] * 2, Consent(compact=True, stress=stress), 3)
    assert [target.discards_history for target in aiming.targets] == [False, False, True, True]


def test_the_rounds_that_a_result_names_reach_each_moment_that_needs_only_the_api():
    consent = Consent(compact=True, stress=True)
    lacking = {row.name: row.lacking for row in Aiming(["kill"], consent, 3).count([[]])}
    for moment in MOMENTS:
        if Need.PROCESS in moment.needs:
            assert lacking[moment.name] == Need.PROCESS.value
        else:
            rounds = int(lacking[moment.name].removeprefix("--rounds ") or 1)
            assert moment in Aiming(["kill"] * rounds, consent, 3).targets[-1]


def test_a_fault_that_was_not_injected_is_not_counted():
    rows = Aiming(["kill"] * 2, Consent(compact=True), 1).count([[]])
    assert not any(row.tried for row in rows)


@pytest.mark.parametrize(("address", "port"), [("127.0.0.1:2379", 2379), ("127.0.0.1", 443), ("[::1]", 443)])
def test_metrics_are_requested_only_where_grpc_connects(monkeypatch, address, port):
    dialed = []

    def refuse(target, *_):
        dialed.append(target)
        raise ConnectionRefusedError

    monkeypatch.setenv("http_proxy", "http://127.0.0.1:1")
    monkeypatch.setattr("socket.create_connection", refuse)
    assert snapshots.fetch_metrics(SimpleNamespace(address=address, tls=None)) == ""
    assert dialed == [("::1" if "[" in address else "127.0.0.1", port)]


def format_metrics(started, *received):
    lines = ["# HELP", f"{snapshots.ALWAYS_PRESENT} 0", f"{snapshots.STARTED} {started}e+09"]
    lines += [f'{snapshots.RECEIVED}{{From="{sender}"}} {count}' for sender, count in enumerate(received)]
    return "\n".join([*lines, ""])


@pytest.mark.parametrize(
    ("pages", "receivers"),
    [
        ([format_metrics(1.5, 2)] * 3, []),
        ([format_metrics(1.5, 2), "", format_metrics(1.5, 2, 1)], ["url"]),
        ([format_metrics(1.5, 2), "", format_metrics(1.6)], []),
        ([format_metrics(1.5, 1), "", format_metrics(1.6, 1)], ["url"]),
        ([format_metrics(1.5), format_metrics(1.5, 1), format_metrics(1.6)], ["url"]),
        ([format_metrics(1.5), "", ""], None),
        (["404 page not found"], None),
    ],
    ids=["earlier", "new sender", "restart", "after a restart", "before a restart", "down", "no metrics"],
)
def test_only_a_snapshot_since_the_start_counts(monkeypatch, pages, receivers):
    remaining = iter(pages)
    monkeypatch.setattr(snapshots, "fetch_metrics", lambda _: next(remaining))
    member = Endpoint("m1", "url", None)
    known = snapshots.Snapshots([member])
    known.look(member)
    assert known.take_receivers() == receivers
