"""A recipe for each hazard of the system `coordinated-election`. It returns what it has observed, or raises Inconclusive.

A recipe never refutes its hazard, since it cannot rule out that a busy machine has changed the order of the timers.
"""

from collections.abc import Callable

from kubeproof.conformance.conform.real_replay.coordinated.election import Candidate, Election
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive

READS = 15
"""A Lease counts as stuck when each standby has read it so often. That takes about ten periods of the election controller."""
BEHIND_S = 20
LAG_S = 2
"""A ping that is delayed by this is still acknowledged in time."""
STALE_S = 6
"""After this time, an acknowledgement no longer counts."""


def _lose_first_update(election: Election) -> str:
    leader, successor, _ = election.start(3)
    successor.proxy.loses_next_update = True
    election.crash(leader)
    election.wait(lambda: not successor.proxy.loses_next_update, "candidate 2 is granted the Lease, and its first update is lost")
    return _observe_vacancy(election)


def _crash_preferred_holder(election: Election) -> str:
    leader, best, other = election.start(3)
    best.proxy.passes_pings.clear()
    election.steps.append("the watch of candidate 2 lags")
    _crash_and_delay_ping(election, leader, other)
    election.sleep(LAG_S)
    other.proxy.passes_lease.clear()
    other.proxy.passes_pings.clear()
    election.wait(lambda: election.read_lease()["holderIdentity"] == other.proxy.identity, "candidate 3 is granted the Lease")
    best.proxy.passes_pings.set()
    election.wait(lambda: _is_preferred(election, best), "candidate 2 becomes the preferredHolder before 3 reads the Lease")
    election.crash(best)
    other.proxy.passes_lease.set()
    election.sleep(STALE_S)
    other.proxy.passes_pings.set()
    election.steps.append("candidate 3 acknowledges its next ping only when the acknowledgement of 2 is stale")
    return _observe_vacancy(election)


def _fail_grant(election: Election) -> str:
    leader, standby = election.start(2)
    webhook = election.fail_next_grant()
    _crash_and_delay_ping(election, leader, standby)
    election.wait(lambda: webhook.has_failed, "one update of the Lease by the election controller fails")
    return _observe_vacancy(election)


def _set_clock_back(election: Election) -> str:
    leader, standby = election.start(2)
    leader.proxy.behind_s = BEHIND_S
    election.steps.append(f"the clock of candidate 1 falls {BEHIND_S} s behind")
    election.wait(lambda: standby.is_leader, "candidate 2 becomes leader")
    reads = leader.proxy.reads
    seconds = election.wait(lambda: not leader.is_running, "candidate 1 exits")
    if leader.proxy.reads - reads < 2:  # One read may be that of its release.
        raise Inconclusive("the first leader has stopped renewing before the second one has started")
    return f"two processes of {election.component} are leader for {seconds:.0f} s"


def _start_older_candidate(election: Election) -> str:
    leader, standby = election.start(2)
    older = election.add_candidate(is_older=True)
    election.wait(lambda: _is_preferred(election, older), "a candidate of the previous release becomes the preferredHolder")
    leader.process.require_running()
    election.crash(older)
    election.wait(lambda: not leader.is_running, "candidate 1 exits")
    seconds = election.wait(lambda: standby.is_leader, "candidate 2 becomes leader")
    return f"a healthy {election.component} exits for a candidate that has crashed, and there is no leader for {seconds:.0f} s"


def _crash_and_delay_ping(election: Election, leader: Candidate, standby: Candidate) -> None:
    """Crash the leader. The delay keeps the standby's acknowledgement valid until the controller's timer ends the election."""
    standby.proxy.passes_pings.clear()
    earlier = election.read_candidacy(standby).get("pingTime")
    election.crash(leader)
    election.wait(lambda: election.read_candidacy(standby).get("pingTime") != earlier, "the controller pings the candidates")
    election.sleep(LAG_S)
    standby.proxy.passes_pings.set()
    election.steps.append(f"candidate {election.candidates.index(standby) + 1} acknowledges after {LAG_S} s")


def _is_preferred(election: Election, candidate: Candidate) -> bool:
    return election.read_lease().get("preferredHolder") == candidate.proxy.identity


def _observe_vacancy(election: Election) -> str:
    """Confirm that nothing writes the Lease, although the standbys reach the API server."""
    lease = election.read_lease()
    reads = {each.proxy: each.proxy.reads for each in election.candidates if each.is_running}

    def is_decided() -> bool:
        return all(proxy.reads >= before + READS for proxy, before in reads.items()) or any(proxy.updates for proxy in reads)

    seconds = election.wait(is_decided, f"each standby reads the same Lease {READS} times")
    if not reads or election.read_lease() != lease:
        raise Inconclusive("the election has recovered" if reads else "all candidates have exited")
    return f"{election.component} still has no leader {seconds:.0f} s after the last fault, although a standby is healthy"


RECIPES: dict[str, Callable[[Election], str]] = {
    "leaderless_after_lost_write": _lose_first_update,
    "leaderless_with_preferred_holder": _crash_preferred_holder,
    "election_stalled": _fail_grant,
    "two_leaders_by_clock": _set_clock_back,
    "deposed_leader": _start_older_candidate,
}
