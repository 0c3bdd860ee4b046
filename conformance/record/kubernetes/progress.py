"""Measures how long a cleanup has made no progress. By that time, cleanup.py decides when it uses force and when it gives up."""

from math import inf
from typing import NamedTuple


class Stage(NamedTuple):
    """The circumstances of a round. Numbers of objects are compared only within one stage, so a new stage is progress."""

    failed_lists: int
    """A list that fails hides objects."""
    forced_steps: int
    """To empty or to finalize a namespace removes none of the counted objects at first."""


class Progress:
    """A round makes progress if it finds fewer objects than each earlier round of its stage."""

    def __init__(self) -> None:
        self.idle_s = 0.0
        """The time from the last round with progress to the latest round."""
        self.longest_idle_s = 0.0
        self._made_at = 0.0
        self._fewest_objects: dict[Stage, int] = {}

    def note_round(self, stage: Stage, object_count: int, now: float) -> bool:
        """Note what a round has found, and return whether that is progress."""
        is_progress = object_count < self._fewest_objects.get(stage, inf)
        if is_progress:
            self._fewest_objects[stage] = object_count
            self._made_at = now
        self.idle_s = now - self._made_at
        self.longest_idle_s = max(self.longest_idle_s, self.idle_s)
        return is_progress
