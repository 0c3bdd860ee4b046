"""Finds the event in a simulation's trace to which a violation should point, for the report of `kubeproof simulate`.

Some violations come without a line: a check may know only the actor, or only that some pod never became ready. simulate.py then
searches the trace backwards, for the last request of that actor or the last write to an object of the finding.
"""

from collections.abc import Callable, Collection
from math import inf

import msgspec

from kubeproof.conformance.run.results.details.simulation import SimulatedEvent
from kubeproof.conformance.run.run import Event
from kubeproof.conformance.systems.kubernetes.simulation.narration import METHODS, describe_cluster_event, get_event_actor

Blame = Callable[[Event], bool]
"""Whether an event may be to blame for a violation. Of several, the last one is reported."""
_decode = msgspec.json.Decoder(Event).decode


def match_actor(actor: str, until_ms: float = inf) -> Blame:
    """Return a predicate for the requests of an actor that have completed by a given time."""
    return lambda event: event.action == "audit" and get_event_actor(event) == actor and (event.time_ms or 0) <= until_ms


def match_writes(names: Collection[str], *, of_leases: bool = False) -> Blame:
    """Return a predicate for the successful writes to the objects of these names. A node shares its name with a Lease."""

    def blame(event: Event) -> bool:
        audit = event.args if event.action == "audit" else None
        if not audit or audit["verb"] not in METHODS or audit["responseStatus"]["code"] >= 300:
            return False
        target = audit.get("objectRef", {})
        return target.get("name") in names and (target["resource"] == "leases") == of_leases

    return blame


def find_last_line(lines: list[bytes], blame: Blame) -> int | None:
    """Return the number of the last line that is to blame. Line 1 is the header."""
    return next((number for number in range(len(lines), 1, -1) if blame(_decode(lines[number - 1]))), None)


def get_event(lines: list[bytes], number: int) -> Event:
    """Return the event in a line."""
    return _decode(lines[number - 1])


def describe_event(lines: list[bytes], number: int) -> tuple[SimulatedEvent, str]:
    """Return the actor and the time of the event in a line, and a sentence that says when and what happened."""
    event = get_event(lines, number)
    sentence = f"line {number}, at {(event.time_ms or 0) / 1000:.3f} s: {describe_cluster_event(event)}"
    return SimulatedEvent(get_event_actor(event), event.time_ms, number), sentence
