"""Tells what each write of a trace does to the lock. Libraries differ in their verbs, so only the effect counts."""

from enum import Enum
from typing import NamedTuple

from kubeproof.conformance.systems.election.trace.events import Event, Trace

RELEASED_MS = 1000
"""The duration in a released record."""


class Effect(Enum):
    """What a write does."""

    ACQUIRES = "acquires"
    RENEWS = "renews"
    RELEASES = "releases"
    """It clears the holder, deletes the lock, or only shortens the duration, as fabric8 does."""
    MODIFIES = "modifies"
    """It changes the record of another candidate, and leaves that as the holder."""
    STAYS_FREE = "stays free"


class Change(NamedTuple):
    """A write. `replaced` is the last one by which the holder has acquired or renewed the lock, if that was held."""

    write: Event
    effect: Effect
    replaced: Event | None

    @property
    def is_holding(self) -> bool:
        """Whether its sender is the holder afterwards."""
        return self.effect in (Effect.ACQUIRES, Effect.RENEWS)

    @property
    def is_foreign(self) -> bool:
        """Whether another candidate was the holder."""
        return self.replaced is not None and self.replaced.actor != self.write.actor


def list_changes(trace: Trace) -> dict[int, Change]:
    """Return the writes by their indexes among the events."""
    changes = {}
    held = None
    for index, event in enumerate(trace.events):
        if event.action == "write":
            change = Change(event, _find_effect(event, held), held)
            changes[index] = change
            if change.is_holding:
                held = event
            elif change.effect is Effect.RELEASES:
                held = None
    return changes


def _find_effect(write: Event, held: Event | None) -> Effect:
    if not write.holder:
        return Effect.RELEASES if held else Effect.STAYS_FREE
    if held is None or write.holder != held.holder:
        return Effect.ACQUIRES
    if write.duration_ms <= RELEASED_MS < held.duration_ms:
        return Effect.RELEASES
    return Effect.RENEWS if write.actor == held.actor else Effect.MODIFIES


def list_releases(trace: Trace) -> list[int]:
    """Return the indexes of the writes by which a driver has released its own lock."""
    return [
        index
        for index, change in list_changes(trace).items()
        if change.effect is Effect.RELEASES and change.write.is_of_driver and not change.is_foreign
    ]
