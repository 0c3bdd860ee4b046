"""Gives the answer for one path to a hazard, whether a search has found it or a user has taken it by hand."""

from __future__ import annotations

from collections.abc import Sequence

from kubeproof.conformance.explore.system import Property
from kubeproof.conformance.run.details.exploration import HazardAnswer, HazardCause
from kubeproof.conformance.systems.kubernetes.harm.durations import compute_duration
from kubeproof.conformance.systems.kubernetes.harm.extents import measure_extent
from kubeproof.conformance.systems.kubernetes.harm.merging import RESTATED
from kubeproof.conformance.systems.kubernetes.harm.recovery import Aftermath
from kubeproof.conformance.systems.kubernetes.model.failover.faults import PAUSE
from kubeproof.conformance.systems.kubernetes.model.failover.steps import Move, Settings


def answer_path(hazard: Property, path: Sequence[Move], settings: Settings, aftermath: Aftermath) -> HazardAnswer:
    """Return what a path takes, and how large and how lasting the harm at its end is. The steps are not worded."""
    state = path[-1].after
    faults = [move.fault for move in path if move.fault]
    paused = [move.task.process for move in path if move.name == PAUSE and state.past.former]
    return HazardAnswer(
        causes=[HazardCause(faults, [], *compute_duration(hazard.id, path, aftermath.plane))],
        restates_fault=faults == RESTATED.get(hazard.id),
        extent=measure_extent(hazard.id, settings, [state]),
        recovery=aftermath.assess(hazard, state, paused),
    )
