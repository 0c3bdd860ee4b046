"""Names the mistake of an elector behind a finding, so that many failed tests become one report with one fix.

The specification has decided that something is wrong. A cause only says why, from what the candidate had requested and read.
"""

from collections.abc import Sequence
from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.election.trace.changes import Effect, list_changes
from kubeproof.conformance.systems.election.trace.events import READS, Exchange, Trace
from kubeproof.conformance.systems.election.trace.hazards import PROMPT_MS, Overrun
from kubeproof.conformance.systems.election.trace.progress import Vacancy
from kubeproof.conformance.systems.election.trace.steps import (
    EARLY_RELEASE,
    EARLY_TAKEOVER,
    FOREIGN_RELEASE,
    LATE_STOP,
    Rejection,
)

UPSTREAM = "https://github.com/kubernetes"


class Cause(NamedTuple):
    """A mistake of an elector."""

    id: str
    title: str
    fix: str
    see: str = ""
    """Where client-go has met it."""
    is_special: bool = False
    """Whether it concerns only unusual records. If usual ones fail in the same way, it is no mistake of its own."""


NO_DEADLINE = Cause(
    "no_deadline",
    "No deadline applies when requests for the lock hang or fail",
    "Give each attempt a deadline that covers its requests and retries, and step down when the renew deadline has passed.",
    f"{UPSTREAM}/kubernetes/pull/65094",
)
IGNORES_LOSS = Cause(
    "loss_ignored",
    "A leader stays active although its renewals are rejected, or the lock names another holder",
    "Count only an accepted write as a renewal, and step down when there has been none for the renew deadline.",
    f"{UPSTREAM}/kubernetes/issues/44887",
)
SHORT_DURATION = Cause(
    "duration_too_short",
    "A leader writes no leaseDurationSeconds, or a shorter one than it relies on",
    "Write the configured lease duration into leaseDurationSeconds, in seconds, with each acquisition and renewal.",
)
CHANGES_NOTHING = Cause(
    "record_unchanged",
    "A leader's renewals are accepted, but leave the record as it is",
    "Write the present time into renewTime with each renewal. Other candidates wait only while the record changes.",
)
STOPS_RENEWING = Cause(
    "renewal_ends",
    "A leader stays active after it has stopped renewing",
    "End the work whenever the loop that renews ends, also by an exception or a signal.",
)
UNEARNED_START = Cause(
    "start_without_write",
    "A candidate becomes leader without an accepted write of the lock",
    "Start the work only after the API server has accepted the write that acquires the lock.",
)
RELEASES_EARLY = Cause(
    "release_during_work",
    "A leader releases the lock, and stays active",
    "End the work first, and then release the lock.",
    f"{UPSTREAM}/kubernetes/pull/139991",
)
UNCONDITIONAL = Cause(
    "write_without_version",
    "A write of the lock has no precondition",
    "Send the resourceVersion that was read with each update, patch and deletion.",
)
STALE_RELEASE = Cause(
    "stale_release",
    "A release clears the lock of another candidate",
    "Release the lock only if the record that was just read names this candidate. client-go does that since v0.38.",
)
STEALS = Cause(
    "valid_lock_taken",
    "A candidate takes a lock that has not expired",
    "Take the lock of another candidate only after its record has not changed for its duration.",
)
NEVER_LEADS = Cause(
    "lock_not_taken",
    "A candidate does not take a lock that is free or has expired",
    "Acquire the lock if it does not exist, names no holder, or has not changed for its duration. If a manifest "
    "creates it, test with --existing-lease.",
)
TRUSTS_CLOCK = Cause(
    "renew_time_trusted",
    "A candidate compares the renewTime of another machine with its own clock",
    "Measure by the local clock for how long the record has not changed, and ignore the times in it.",
    f"{UPSTREAM}/client-go/issues/448",
    is_special=True,
)
OWN_DURATION = Cause(
    "own_duration",
    "A candidate waits for its own lease duration, and not for that in the record",
    "Wait for the leaseDurationSeconds that the holder has written.",
    f"{UPSTREAM}/kubernetes/pull/114872",
    is_special=True,
)
SKIPS_WAIT = Cause(
    "incomplete_record_taken",
    "A candidate takes a held lock immediately if its record lacks a time",
    "All fields of a Lease are optional. If it names a holder, wait for its duration.",
    is_special=True,
)
NEEDS_FIELDS = Cause(
    "fields_required",
    "A candidate does not take a lock whose record lacks a field",
    "All fields of a Lease are optional. Treat a missing holder as none, and a missing number as 0.",
    is_special=True,
)
BLOCKS = Cause(
    "held_without_work",
    "A candidate keeps renewing the lock, although its work does not run",
    "Stop renewing when the work has ended or failed, and start the work whenever the lock is acquired.",
)
GIVES_UP = Cause(
    "campaign_ends",
    "A candidate keeps running, but no longer tries to acquire the lock",
    "Try again after any error and after losing the lock, or exit so that the pod is restarted.",
)
CAUSES = {
    cause.id: cause
    for cause in (
        NO_DEADLINE,
        IGNORES_LOSS,
        SHORT_DURATION,
        CHANGES_NOTHING,
        STOPS_RENEWING,
        UNEARNED_START,
        RELEASES_EARLY,
        UNCONDITIONAL,
        STALE_RELEASE,
        STEALS,
        TRUSTS_CLOCK,
        OWN_DURATION,
        SKIPS_WAIT,
        NEVER_LEADS,
        NEEDS_FIELDS,
        BLOCKS,
        GIVES_UP,
    )
}


def explain_write(trace: Trace, rejection: Rejection) -> Cause:
    """Return why a candidate has replaced the record of another."""
    if not any(exchange.request.args.verb in READS for exchange in trace.list_exchanges(rejection.actor)):
        return STEALS
    if rejection.guard not in (FOREIGN_RELEASE, EARLY_TAKEOVER) or _follows_blind_write(trace, rejection):
        return UNCONDITIONAL
    if rejection.guard == FOREIGN_RELEASE:
        return STALE_RELEASE
    replaced = rejection.write
    assert replaced is not None
    assert replaced.args.record is not None
    now_ms = rejection.time_ms + PROMPT_MS
    renew_time_ms = replaced.args.record.renew_time_ms
    if renew_time_ms is None:
        return SKIPS_WAIT
    if now_ms >= renew_time_ms + replaced.duration_ms:
        return TRUSTS_CLOCK
    if now_ms >= replaced.time_ms + 1000 * trace.options.timers.lease:
        return OWN_DURATION
    return STEALS


def explain_overrun(trace: Trace, rejection: Rejection, overrun: Overrun) -> tuple[Cause, float]:
    """Return why a candidate has acted as leader for longer than was allowed, and when it may last have felt entitled to.

    The cause explains no more than one lease duration from that time on.
    """
    write = rejection.write
    if write and rejection.guard == EARLY_RELEASE:
        return RELEASES_EARLY, write.time_ms
    if write and write.duration_ms < 1000 * trace.options.timers.lease:
        return SHORT_DURATION, write.time_ms
    if write is None or (rejection.guard != LATE_STOP and not overrun.hazard):
        return UNCONDITIONAL if _follows_blind_write(trace, rejection) else UNEARNED_START, rejection.time_ms
    exchanges = trace.list_exchanges(rejection.actor)
    attempts = [exchange for exchange in exchanges if write.time_ms < exchange.request.time_ms <= overrun.allowed_ms]
    later = [exchange for exchange in exchanges if overrun.allowed_ms < exchange.request.time_ms < overrun.end_ms]
    next_second_ms = write.time_ms + 1000  # With times in whole seconds, an earlier renewal rightly changes nothing.
    renewals_ms = [attempt.request.time_ms for attempt in attempts if _has_changed_nothing(attempt)]
    if renewals_ms and renewals_ms[-1] > next_second_ms:
        return CHANGES_NOTHING, renewals_ms[-1]
    pending = list_pending(trace, rejection.actor, overrun.allowed_ms)
    if not pending and not later and _is_idle(trace, rejection.actor, overrun.end_ms):
        return STOPS_RENEWING, inf
    if pending or any(attempt.has_failed for attempt in attempts):
        return NO_DEADLINE, _find_end_of_failures(trace, [*pending, *later])
    return IGNORES_LOSS, later[-1].request.time_ms if later else inf


def _find_end_of_failures(trace: Trace, exchanges: Sequence[Exchange]) -> float:
    """Return when the first of these requests has succeeded, or else when the last one has ended."""
    ends_ms = [(exchange.ending or trace.events[-1]).time_ms for exchange in exchanges]
    successes_ms = [end_ms for exchange, end_ms in zip(exchanges, ends_ms, strict=True) if not exchange.has_failed]
    return min(successes_ms, default=max(ends_ms, default=inf))


def _has_changed_nothing(exchange: Exchange) -> bool:
    request, ending, write = exchange
    return request.args.verb not in READS and ending is not None and ending.args.code == 200 and write is None


def explain_vacancy(trace: Trace, vacancy: Vacancy) -> Cause:
    """Return why no driver has become leader."""
    end_ms = trace.events[-1].time_ms
    if list_pending(trace, vacancy.actor, end_ms):
        return NO_DEADLINE
    last = next((event for event in reversed(trace.events) if event.action == "write"), None)
    if last and last.actor == vacancy.actor and last.holder and end_ms < last.time_ms + last.duration_ms:
        return BLOCKS
    record = last.args.record if last and not last.is_of_driver else None
    if record and (record.duration_ms is None or record.renew_time_ms is None):
        return NEEDS_FIELDS
    if record and record.renew_time_ms is not None and record.renew_time_ms > end_ms:
        return TRUSTS_CLOCK
    if not vacancy.has_exited and _is_idle(trace, vacancy.actor, end_ms):
        return GIVES_UP
    return NEVER_LEADS


def list_pending(trace: Trace, actor: str, time_ms: float) -> list[Exchange]:
    """Return the requests that a fault keeps waiting at a time."""
    return [exchange for exchange in trace.list_exchanges(actor) if exchange.request.args.fault and exchange.is_pending(time_ms)]


def _follows_blind_write(trace: Trace, rejection: Rejection) -> bool:
    """Return whether the candidate's previous write has changed a record of another, without having read it."""
    changes = list_changes(trace).items()
    own = [change for index, change in changes if index < rejection.position and change.write.actor == rejection.actor]
    return bool(own) and own[-1].effect is Effect.MODIFIES and not own[-1].write.args.is_current


def _is_idle(trace: Trace, actor: str, end_ms: int) -> bool:
    """Return whether a candidate has sent no request for a whole lease duration up to a time."""
    start_ms = end_ms - 1000 * trace.options.timers.lease
    return not any(start_ms <= exchange.request.time_ms <= end_ms for exchange in trace.list_exchanges(actor))
