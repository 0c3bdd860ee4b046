"""The hazards of an exploration: situations that the system allows, and that a search has reached."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, cast

from kubeproof.conformance.run.verdict import Result

Hazard = Mapping[str, Any]


def hazards_of(result: Result) -> list[Hazard]:
    """Return the hazards that are reachable."""
    return [each for each in _listed(result) if each["steps"] is not None]


def summary_of(result: Result) -> str:
    """Return how many hazards are reachable, and which. It is empty if the result looks for none."""
    names = [each["id"] for each in hazards_of(result)]
    listed = len(_listed(result))
    counted = f"{len(names)} of {listed} hazard{'' if listed == 1 else 's'} reachable"
    return "" if not listed else f"{counted}: {', '.join(names)}" if names else counted


def story_of_hazard(hazard: Hazard) -> list[str]:
    """Return the steps that lead to a hazard, what prevents it, and the command that replays it."""
    others = (("prevented by", hazard["prevention"]), ("replay", hazard["replay"]))
    return [*hazard["steps"], *[f"{name}: {text}" for name, text in others if text]]


def _listed(result: Result) -> Sequence[Hazard]:
    return cast(Sequence[Hazard], result.details.get("observable") or ())
