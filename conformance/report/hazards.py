"""The hazards of an exploration: situations that the system allows, and that a search has reached."""

from __future__ import annotations

from collections.abc import Sequence

from kubeproof.conformance.run.details.exploration import ExplorationDetails, ExploredHazard
from kubeproof.conformance.run.verdict import Result


def hazards_of(result: Result) -> list[ExploredHazard]:
    """Return the hazards that are reachable."""
    return [each for each in _listed(result) if each.steps is not None]


def summary_of(result: Result) -> str:
    """Return how many hazards are reachable, and which. It is empty if the result looks for none."""
    names = [each.id for each in hazards_of(result)]
    listed = len(_listed(result))
    counted = f"{len(names)} of {listed} hazard{'' if listed == 1 else 's'} reachable"
    return "" if not listed else f"{counted}: {', '.join(names)}" if names else counted


def story_of_hazard(hazard: ExploredHazard) -> list[str]:
    """Return the steps that lead to a hazard, what prevents it, and the command that replays it."""
    lines = list(hazard.steps or ())
    if hazard.prevention:
        lines.append(f"prevented by: {hazard.prevention}")
    if hazard.replay:
        lines.append(f"replay: {hazard.replay}")
    return lines


def _listed(result: Result) -> Sequence[ExploredHazard]:
    if isinstance(result.details, ExplorationDetails):
        return result.details.observable or ()
    return ()
