"""Coverage labels for the steps of the leader election model, such as "conflict" or "lease taken over".

A search that finds no violation says little if it never reached the interesting branches. So each step of an elector or of the
Lease is labelled, and the explorer reports the labels that never occurred.
"""

from collections.abc import Iterator

from kubeproof.impl.election import Answer, ElectorState, LeaderElectionRecord, Outcome, Phase, Request, Signal, Verb
from kubeproof.impl.election.record import NO_IDENTITY

_RENEWING = (Phase.RENEW, Phase.RENEW_RETRY, Phase.RENEW_WAIT)

SIGNAL_LABELS = {
    Signal.START: "started",
    Signal.CANCEL: "cancelled",
    Signal.RETRY: "retried",
    Signal.DEADLINE_EXCEEDED: "deadline exceeded",
    Signal.REQUEST_FAILED: "request failed",
    Signal.WORK_RETURNED: "work returned",
    Signal.CRASH: "crashed",
}
ACQUIRED = "acquired"
RENEWED = "renewed"
LOST = "lost"
CONFLICT = "conflict"
LEFT_TO_HOLDER = "left to its holder"
FELL_BACK = "fell back from the fast path"
DRAINS = "drains"
RECOVERED = "recovered"
READ = "lease read"
CREATED = "lease created"
HELD_ON = "lease renewed"
TAKEN_OVER = "lease taken over"
REFUSED = "request refused"
LABELS = (ACQUIRED, RENEWED, LOST, CONFLICT, LEFT_TO_HOLDER, FELL_BACK, READ, CREATED, HELD_ON, TAKEN_OVER, REFUSED)

RELEASED = "released"
EMPTIED = "lease emptied"
TAKEN = "free lease taken"
RELEASE_LABELS = (RELEASED, EMPTIED, TAKEN)

WRITTEN = "resource written"
FENCED_OFF = "fenced off"
RESOURCE_LABELS = (WRITTEN, FENCED_OFF)


def label_elector_step(before: ElectorState, event: Signal | Answer, after: ElectorState) -> Iterator[str]:
    """Return the labels of an elector's step."""
    if isinstance(event, Signal):
        yield SIGNAL_LABELS[event]
    elif event.outcome is Outcome.CONFLICT:
        yield CONFLICT
    if before.fast_path and after.draft is not None:
        yield FELL_BACK
    if before.phase is Phase.ACQUIRE and after.phase is Phase.ACQUIRE_WAIT and after.observed_record.holder_identity:
        yield LEFT_TO_HOLDER
    if before.phase is Phase.ACQUIRE and after.phase is Phase.RENEW:
        yield ACQUIRED
    if before.phase is Phase.RECOVER and after.phase is Phase.RENEW_WAIT:
        yield RECOVERED
    if before.phase is Phase.RENEW and after.phase is Phase.RENEW_WAIT and event is not Signal.DEADLINE_EXCEEDED:
        yield RENEWED
    if before.phase in _RENEWING and after.phase not in _RENEWING and event not in (Signal.CANCEL, Signal.CRASH):
        yield LOST
    if before.phase is not Phase.DRAIN and after.phase is Phase.DRAIN:
        yield DRAINS
    if isinstance(event, Answer) and _is_release(before.request) and event.outcome is Outcome.OK:
        yield RELEASED


def label_lease_step(old: LeaderElectionRecord | None, request: Request, outcome: Outcome) -> str:
    """Return the label of a request that the Lease has served."""
    if request.verb is Verb.GET:
        return READ
    if outcome is not Outcome.OK:
        return REFUSED
    if old is None:
        return CREATED
    if _is_release(request):
        return EMPTIED
    if old.holder_identity == NO_IDENTITY:
        return TAKEN
    return HELD_ON if request.identity == old.holder_identity else TAKEN_OVER


def _is_release(request: Request | None) -> bool:
    return request is not None and request.record is not None and request.record.holder_identity == NO_IDENTITY
