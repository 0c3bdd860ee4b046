"""Cuts a generated plan before a step in which Kubernetes may lose a race, which the reference's order of turns never does."""

from __future__ import annotations

from typing import Any

from benchmarks.plan_choice.coverage import Candidate


def cut_before_race(candidate: Candidate) -> Candidate:
    """Return the periods of a plan that precede its first such step."""
    if not candidate.document:
        return candidate
    steps = iter(candidate.document["steps"])
    for length, period in enumerate(candidate.periods):
        if any(_orphans_slices(next(steps)) for _ in range(period.steps)):
            return candidate.cut(length)
    return candidate


def _orphans_slices(step: dict[str, Any]) -> bool:
    """In 1.34, the controller of EndpointSlices may take a slice back that the garbage collector has just released."""
    deleted = step.get("delete", {})
    return deleted.get("kind") in ("Service", "Endpoints") and deleted.get("propagationPolicy") == "Orphan"
