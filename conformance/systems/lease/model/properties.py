"""The properties that `kubeproof explore` checks in the model of etcd's leases. Their ids are those of models/lease.py.

The invariants say that a lease lives for its full time after a grant or renewal, that responses to keepalives are truthful, and
that keys and locks end with their lease. Witnesses are states that a meaningful search must reach, and the recovery properties
say that no request or expired lease is stuck.

Each predicate is applied to the states of all kinds of components, so it first tests which kind it has got.
"""

from dataclasses import dataclass
from itertools import pairwise

from kubeproof.conformance.explore.system import Local, Property, Recoverable
from kubeproof.conformance.systems.election.model.lease import Resource
from kubeproof.conformance.systems.lease.model.client import KEEPALIVES, REVOCATIONS, Client, End, Keepalive, Result
from kubeproof.conformance.systems.lease.model.log import Log, compute_log_history
from kubeproof.conformance.systems.lease.model.member import CRASHES, TERMS, Member
from kubeproof.impl.store.records import is_tombstone

TICKS = "ticks"


@dataclass(frozen=True, slots=True)
class MinimumLifetime:
    """The minimum life of a lease: `ttl` ticks of a clock that runs at most `clock_ratio` times as fast as real time."""

    ttl: int
    clock_ratio: int

    def may_have_expired(self, since: int | None) -> bool:
        """Return whether the time to live may be over after `since` ticks of real time."""
        return since is not None and self.ttl <= self.clock_ratio * since

    def has_lived_since_grant(self, state: Local) -> bool:
        """A lease revoked as expired had its time to live since it was granted."""
        return not isinstance(state, Client) or state.end is not End.EXPIRED or self.may_have_expired(state.since_granted)

    def has_lived_since_renewals(self, state: Local) -> bool:
        """A lease revoked as expired had its time to live since the confirmation of each leader that renewed it."""
        if not isinstance(state, Client) or state.end is not End.EXPIRED:
            return True
        return all(
            self.may_have_expired(keepalive.since_ensured) for keepalive in state.keepalives if keepalive.result is Result.RENEWED
        )


def is_revoked_only_when_expired(state: Local) -> bool:
    """Every lease revoked as expired had expired at the current leader."""
    return not isinstance(state, Log) or not state.unexpired


def _select_keepalives(state: Local, result: Result) -> list[Keepalive]:
    return [keepalive for keepalive in state.keepalives if keepalive.result is result] if isinstance(state, Client) else []


def has_no_renewal_after_revoke(state: Local) -> bool:
    """No keepalive was renewed whose lease had been revoked when the leader was confirmed."""
    return not any(keepalive.was_revoked for keepalive in _select_keepalives(state, Result.RENEWED))


def is_not_found_honest(state: Local) -> bool:
    """A lease reported as not found was revoked, or not yet granted when the leader was confirmed."""
    missed = any(keepalive.was_granted for keepalive in _select_keepalives(state, Result.NOT_FOUND))
    return not missed or not isinstance(state, Client) or state.end is not End.LIVES


def has_leases_of_log(state: Local) -> bool:
    """A member's leases are those granted and not revoked by its applied entries, with the remaining time of the checkpoints."""
    if not isinstance(state, Member):
        return True
    expected = sorted(compute_log_history(state.entries[: state.applied]).leases)
    return expected == [(lease.id, lease.ttl, lease.remaining_ttl) for lease in state.server.leases]


def keys_have_leases(state: Local) -> bool:
    """Every key that was put with a lease has a live lease."""
    if not isinstance(state, Member):
        return True
    latest = {record.key: record for _, record in state.server.written.key}
    live_leases = {lease.id for lease in state.server.leases}
    return all(is_tombstone(stored) or not stored.lease or stored.lease in live_leases for stored in latest.values())


def has_at_most_one_owner(*states: Local) -> bool:
    """At most one live lease holds the lock."""
    owners = [state for state in states if isinstance(state, Client) and state.token and state.end is End.LIVES]
    return len(owners) <= 1


def is_written_in_order(state: Local) -> bool:
    """The resource accepted no write of a former owner."""
    return not (isinstance(state, Resource) and state.disordered)


# ---- witnesses


def has_expired(state: Local) -> bool:
    """A lease was revoked as expired."""
    return isinstance(state, Client) and state.end is End.EXPIRED


def has_renewed(state: Local) -> bool:
    """A keepalive was renewed."""
    return bool(_select_keepalives(state, Result.RENEWED))


def has_missed_lease(state: Local) -> bool:
    """A keepalive returned "not found" for a lease that had been granted."""
    return any(keepalive.was_granted for keepalive in _select_keepalives(state, Result.NOT_FOUND))


def two_lead(one: Local, other: Local) -> bool:
    """Two members are primary: one has not learned yet that it was deposed."""
    return isinstance(one, Member) and isinstance(other, Member) and one.server.is_primary and other.server.is_primary


def has_checkpoint(state: Local) -> bool:
    """A primary has a lease with a checkpoint."""
    return isinstance(state, Member) and state.server.is_primary and any(lease.remaining_ttl for lease in state.server.leases)


def has_cleared_checkpoint(state: Local) -> bool:
    """A lease's checkpoint was cleared."""
    if not isinstance(state, Log):
        return False
    leases_by_length = [compute_log_history(state.entries[:length]).leases for length in range(len(state.entries) + 1)]
    # A lease is (id, ttl, checkpoint), and a checkpoint of 0 means none.
    return any(any(lease[2] for lease in before) and after and not after[0][2] for before, after in pairwise(leases_by_length))


def has_entries_to_replay(state: Local) -> bool:
    """A member has to replay entries that are not empty."""
    return isinstance(state, Member) and not state.is_replayed and any(entry.request is not None for entry in state.entries)


def are_both_active(one: Local, other: Local) -> bool:
    """A client works on without noticing that its lease has expired, while another client holds the lock."""
    return isinstance(one, Client) and isinstance(other, Client) and one.works and other.works


def define_invariants(lives: MinimumLifetime) -> dict[str, Property]:
    """Return all invariants by id."""
    properties = (
        Property(
            "revoked_only_if_expired",
            "A lease revoked as expired has expired at the latest term's leader.",
            is_revoked_only_when_expired,
        ),
        Property("granted_lives_for_ttl", "An expired lease had its time to live since its grant.", lives.has_lived_since_grant),
        Property(
            "keepalive_is_honest",
            "A renewed lease has its time to live from the leader's confirmation.",
            lives.has_lived_since_renewals,
        ),
        Property(
            "no_renew_after_revoke",
            "A keepalive sent after its lease was revoked is not renewed.",
            has_no_renewal_after_revoke,
        ),
        Property(
            "not_found_is_honest",
            "A lease not found was revoked, or not granted when the leader was confirmed.",
            is_not_found_honest,
        ),
        Property("leases_are_of_log", "A member's leases are those that result from its applied entries.", has_leases_of_log),
        Property("keys_go_with_leases", "No key outlives its lease.", keys_have_leases),
        Property("one_living_owner", "At most one live lease holds the lock.", has_at_most_one_owner, None),
        Property(
            "no_write_of_a_former_owner",
            "No write of a former owner is accepted after one of a later owner.",
            is_written_in_order,
        ),
    )
    return {invariant.id: invariant for invariant in properties}


# ---- recovery


def has_no_pending_request(*states: Local) -> bool:
    """No request is pending at a member."""
    return not any(isinstance(state, Member) and state.leases.waiting for state in states)


def has_no_expired_lease(*states: Local) -> bool:
    """No primary has an expired lease: it was revoked, or the member is no longer primary."""
    members = [state for state in states if isinstance(state, Member)]
    return all(lease.expires_in_ms is None or lease.expires_in_ms > 0 for state in members for lease in state.server.leases)


BUDGETS = (TERMS, CRASHES, KEEPALIVES, REVOCATIONS, TICKS)
CAN_ANSWER = Recoverable("can_answer", "Every pending request can get a response.", goal=has_no_pending_request, without=BUDGETS)
CAN_REVOKE = Recoverable("can_revoke", "Every expired lease can be revoked.", goal=has_no_expired_lease, without=BUDGETS)

AN_EXPIRY = Property("an_expiry", "A lease expires and is revoked.", has_expired)
A_RENEWAL = Property("a_renewal", "A keepalive renews its lease.", has_renewed)
NOTHING_FOUND = Property("nothing_found", "A keepalive's lease is not found.", has_missed_lease)
TWO_PRIMARIES = Property("two_primaries", "A deposed leader and the new one are both primary.", two_lead, 2)
A_CHECKPOINT = Property("a_checkpoint", "A lease has a checkpoint.", has_checkpoint)
A_CLEARED_CHECKPOINT = Property("a_cleared_checkpoint", "A checkpoint is cleared by a renewal.", has_cleared_checkpoint)
A_REPLAY = Property("a_replay", "A restarted member has entries to replay.", has_entries_to_replay)
TWO_AT_WORK = Property("two_at_work", "A client is active without its lease while another holds the lock.", are_both_active, 2)
