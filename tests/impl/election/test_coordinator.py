"""The decisions of coordinated leader election: the controller in the API server, and the elector."""

import pytest

from kubeproof.impl.election import Elector, LeaderElectionRecord, LeaseState, Options, Request, Signal, Tick, lease_step
from kubeproof.impl.election.candidacy import OLDEST_EMULATION_VERSION, LeaseCandidate
from kubeproof.impl.election.coordinator import Coordinator, Plan

RELEASED = Coordinator()


def candidate(name, renewed=0, pinged=None, **fields):
    return LeaseCandidate(name, renewed, pinged, (1, 34, 0), (1, 34, 3))._replace(**fields)


def lease(holder, renewed=0, duration=15, **fields):
    return LeaderElectionRecord(holder, duration, renew_time=renewed, strategy=OLDEST_EMULATION_VERSION, **fields)


def grant(holder):
    return lease(holder, duration=5)


@pytest.mark.parametrize(
    ("stored", "candidates", "expected"),
    [
        (None, [], Plan(requeues=False)),
        (None, [candidate("a", -1800)], Plan(requeues=False)),
        (None, [candidate("a")], Plan(grant=grant("a"))),
        (lease("a", -14), [candidate("a", -99), candidate("b", -99)], Plan()),
        (lease("a", -15), [candidate("a", -99), candidate("b", -99)], Plan(("a", "b"))),
        (lease("a", -19), [candidate("a", -99, -4), candidate("b", -4, -4)], Plan()),
        (lease("a", -20), [candidate("a", -99, -5), candidate("b", -5, -5)], Plan(("b",))),
        (lease("a", -20), [candidate("a", -99, -5), candidate("b", -4, -5)], Plan(grant=grant("b"))),
        (lease("a", -20), [candidate("a", -99, -5)], Plan(requeues=False)),
        (lease("b"), [candidate("a", -99, -50), candidate("b", -9)], Plan(("b",))),
        (lease("a"), [candidate("a"), candidate("b", -900)], Plan(("b",))),
        (None, [candidate("a"), candidate("b", strategy="example.com/other")], Plan(requeues=False)),
        (None, [candidate("a", strategy="example.com/other")], Plan(grant=grant("")._replace(strategy="example.com/other"))),
    ],
)
def test_the_controller_pings_waits_and_elects(stored, candidates, expected):
    assert RELEASED.plan(stored, candidates, 0) == expected


@pytest.mark.parametrize(
    "fields",
    [
        {"emulation_version": (1, 33, 0), "binary_version": (1, 35, 0)},
        {"binary_version": (1, 34, 2), "creation_time": 1},
        {"creation_time": -1},
    ],
)
def test_the_oldest_candidate_wins(fields):
    assert RELEASED.plan(lease("a"), [candidate("a"), candidate("b", **fields)], 0).grant == grant("b")


def test_only_an_expired_or_released_lease_changes_its_holder():
    assert RELEASED.assign(lease("a", -14), grant("b"), 0) == lease("a", -14, preferred_holder="b")
    assert RELEASED.assign(lease("a", -15, preferred_holder="c"), grant("b"), 0) == grant("b")
    assert RELEASED.assign(lease(""), grant("b"), 0) == grant("b")


def test_only_the_fix_grants_an_expired_lease_to_its_holder():
    expired = lease("a", -15, preferred_holder="b")
    assert RELEASED.assign(expired, grant("a"), 0) == expired
    assert Coordinator(regrant=True).assign(expired, grant("a"), 0) == grant("a")


def attempt(record, *, loses_write=False):
    """Run two attempts of the elector `a`, 20 s apart. Return whether it has become the leader, and the Lease."""
    elector, stored = Elector("a", Options(coordinated=True)), LeaseState(record, 1)
    state, events = elector.initial(0), [Signal.START, Tick(20), Signal.RETRY]
    while events and not state.guarded:
        state, outputs = elector.step(state, events.pop(0))
        for request in (each for each in outputs if isinstance(each, Request)):
            if request.record and loses_write:
                loses_write, answer = False, Signal.REQUEST_FAILED
            else:
                stored, (answer,) = lease_step(stored, request)
            events.insert(0, answer)
    return state.guarded, stored.record


def test_an_elector_extends_its_grant():
    assert attempt(grant("a")) == (True, lease("a"))


@pytest.mark.parametrize("record", [None, lease(""), lease("b"), lease("a", preferred_holder="b")])
def test_an_elector_writes_nothing_else(record):
    assert attempt(record) == (False, record)


def test_an_elector_does_not_repeat_a_write_after_its_grant_has_expired():
    assert attempt(grant("a"), loses_write=True) == (False, grant("a"))


def test_a_lease_that_was_never_renewed_has_expired():
    assert RELEASED.plan(lease("a", None), [candidate("a")], 0) == Plan(grant=grant("a"))


def test_a_candidate_without_an_emulation_version_comes_last():
    other = candidate("a", emulation_version=(), binary_version=(1, 33, 0), strategy="example.com/other")
    assert RELEASED.plan(None, [other, candidate("b")], 0) == Plan(grant=grant("b"))


def test_another_strategy_leaves_the_holder_to_its_own_controller():
    other = {"strategy": "example.com/other"}
    assert RELEASED.assign(lease("a", -99), grant("")._replace(**other), 0) == lease("a", -99)._replace(**other)


def test_a_finer_clock_scales_every_duration():
    assert RELEASED.scale(2) == Coordinator(grant_duration=10, election_duration=10, requeue_interval=10, candidate_duration=3600)
