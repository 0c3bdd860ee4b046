"""Puts the steps and states of a coordinated election into words."""

from collections.abc import Sequence
from typing import cast

from kubeproof.conformance.explore.system import Action, Event, Local, Narrated
from kubeproof.conformance.systems.coordinated_election.state import IDLE, SKEW, TICK_S, Candidate, Condition, State
from kubeproof.impl.election.coordinator import has_expired
from kubeproof.impl.election.state import Phase

CONTROLLER = "election controller"
_OF_CANDIDATES = {
    "crash": "{} crashes",
    "stop": "{} exits after SIGTERM",
    "deadline": "{} misses its renew deadline, and exits",
    "lose_write": "{} tries to renew the Lease, but its request is lost",
    "lose_response": "{} renews the Lease, and the response is lost",
    "timeout": "the request of {} times out",
    "renew_candidacy": "{} renews its LeaseCandidate, as it does every five minutes",
    "lag": "the watch of {} lags, so that it receives no ping",
    "partition": "{} is cut off from the API servers",
    "skew": f"the clock of {{}} falls {SKEW * TICK_S:g} s behind",
}
_RECOVERIES = {
    Condition.LAGGING: "the watch of {} catches up",
    Condition.PARTITIONED: "{} reaches the API servers again",
    Condition.BEHIND: "the clock of {} is corrected",
}


def narrate(path: Sequence[tuple[tuple[Local, ...], Action]]) -> list[Narrated]:
    """Return a sentence for each step. Its arguments have the candidate that acts, and the Lease and the leaders after it."""
    narrated = []
    for (before,), action in path:
        (taken,) = action.taken
        after = cast(State, taken.step.state)
        actor, sentence = _word_step(cast(State, before), cast(Event, taken.cause), after)
        leaders = after.list_leaders()
        args: dict[str, object] = {
            "holder": after.lease.holder_identity,
            "preferred": after.lease.preferred_holder,
            "leaders": leaders,
        }
        for candidate in after.candidates:
            if candidate.name == actor:
                args |= {"candidate": actor, "version": _format_version(candidate)}
        conflict = f"{' and '.join(leaders)} act as leader" if len(leaders) > 1 else ""
        narrated.append(Narrated(actor, sentence, conflict, args))
    return narrated


def describe(state: State) -> str:
    """Return a state in one line."""
    return f"leader: {' and '.join(state.list_leaders()) or 'none'}; Lease: {describe_lease(state)}"


def describe_lease(state: State) -> str:
    """Return the Lease as the controller reads it."""
    lease = state.lease
    if not lease.holder_identity:
        return "released"
    left = TICK_S * (lease.lease_duration + (lease.renew_time or 0))
    preferred = f", preferredHolder {lease.preferred_holder}" if lease.preferred_holder else ""
    return f"holder {lease.holder_identity}{preferred}, {'expired' if has_expired(lease, 0) else f'expires in {left:g} s'}"


def describe_candidate(candidate: Candidate) -> str:
    """Return the role, the version and the faults of a candidate."""
    role = "leader" if candidate.elector.guarded else "standby"
    words = [role if candidate.is_running else "exited", _format_version(candidate)]
    if candidate.condition is not Condition.HEALTHY:
        words.append(candidate.condition.name.lower())
    if candidate.candidacy.is_pinged:
        words.append("has not responded to its ping")
    return ", ".join(words)


def describe_controller(state: State) -> str:
    """Return what the controller does next."""
    is_running, is_queued, timer = state.controller
    if not is_running:
        return "runs in no API server"
    if is_queued:
        return "is about to reconcile"
    return "waits for a change" if timer is None else f"reconciles in {TICK_S * timer:g} s"


def _format_version(candidate: Candidate) -> str:
    return ".".join(map(str, candidate.candidacy.emulation_version))


def _word_step(before: State, event: Event, after: State) -> tuple[str, str]:
    if event.name == "tick":
        expires = after.lease.holder_identity and has_expired(after.lease, 0) and not has_expired(before.lease, 0)
        return "clock", f"{TICK_S:g} seconds pass{', and the Lease expires' if expires else ''}"
    if event.argument is None:
        return CONTROLLER, _word_controller(before, event.name, after)
    if event.name in ("start", "rollback"):
        started = after.candidates[-1]
        return started.name, f"{started.name} starts with version {_format_version(started)}"
    number = cast(int, event.argument)
    candidate = before.candidates[number]
    if event.name == "attempt":
        return candidate.name, f"{candidate.name} {_word_attempt(before, candidate, after.candidates[number])}"
    template = _RECOVERIES[candidate.condition] if event.name == "recover" else _OF_CANDIDATES[event.name]
    is_released = before.lease.holder_identity and not after.lease.holder_identity
    subject = f"the leader {candidate.name}" if candidate.elector.guarded else candidate.name
    return candidate.name, template.format(subject) + ("; it releases the Lease" if is_released else "")


def _word_controller(before: State, event: str, after: State) -> str:
    if event == "controller_failover":
        return f"the API server that runs the {CONTROLLER} fails"
    if event == "controller_start":
        return f"an API server takes over the {CONTROLLER}"
    if event == "lose_grant":
        return f"the {CONTROLLER} fails to update the Lease{', and does not retry' if after.controller == IDLE else ''}"
    if after.lease == before.lease:
        pinged = [new for old, new in zip(before.candidates, after.candidates, strict=True) if old != new]
        return f"the {CONTROLLER} pings {', '.join(map(_word_ping, pinged))} to see which can lead"
    if after.lease.preferred_holder:
        return f"the {CONTROLLER} names {after.lease.preferred_holder} as preferredHolder"
    return f"the {CONTROLLER} grants the Lease to {after.lease.holder_identity} for {TICK_S * after.lease.lease_duration:g} s"


def _word_ping(candidate: Candidate) -> str:
    if not candidate.candidacy.is_pinged:
        return candidate.name
    if candidate.is_running and candidate.condition is Condition.BEHIND:
        return f"{candidate.name} (whose response looks outdated)"
    return f"{candidate.name} (which does not respond)"


def _word_attempt(state: State, before: Candidate, after: Candidate) -> str:
    if after.elector.request:
        return "requests the Lease, and gets no response"
    if after.elector.phase is Phase.RENEW_WAIT:
        stamp = " with a renewTime that has expired already" if before.clock else ""
        return f"renews the Lease{stamp}{'' if before.elector.guarded else ', and becomes leader'}"
    if state.lease.holder_identity != before.name:
        return "reads that it is not the holder"
    if state.lease.preferred_holder:
        return f"does not renew the Lease, which prefers {state.lease.preferred_holder}"
    return "does not renew the Lease, which it regards as expired"
