"""Reads the fields that several kinds of result have, for the reports that take a result of any kind.

Each function returns nothing, or an empty value, if the kind lacks the field or the result has not set it.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import UNSET

from kubeproof.conformance.run.details.check import CheckDetails, Incident
from kubeproof.conformance.run.details.evidence import Evidence, EvidenceDetails, PropertyViolation
from kubeproof.conformance.run.details.exploration import BugDetails, ExplorationDetails
from kubeproof.conformance.run.details.manifests import ManifestsDetails
from kubeproof.conformance.run.details.proof import ProofDetails
from kubeproof.conformance.run.details.replay import ReplayDetails
from kubeproof.conformance.run.details.simulation import SimulationDetails
from kubeproof.conformance.run.verdict import Result


def get_line(result: Result) -> int | None:
    """Return the line of the violation or of the invalid input."""
    if isinstance(result.details, EvidenceDetails) and result.details.line is not UNSET:
        return result.details.line
    return None


def get_evidence(result: Result) -> Sequence[Evidence]:
    """Return what has led to the first violation."""
    if isinstance(result.details, EvidenceDetails):
        return result.details.evidence or ()
    return ()


def get_violations(result: Result) -> Sequence[PropertyViolation]:
    """Return the violations that have evidence of their own, the main one first."""
    if isinstance(result.details, CheckDetails | ManifestsDetails | ReplayDetails):
        return result.details.violations or ()
    return ()


def get_counterexample(result: Result) -> str | None:
    """Return the path of the Run that a search has written for a violation."""
    if isinstance(result.details, ExplorationDetails | BugDetails | ManifestsDetails | ProofDetails):
        return result.details.counterexample or None
    return None


def get_run(result: Result) -> str | None:
    """Return the path of the Run that the command has written: that of a simulation, or a counterexample."""
    if isinstance(result.details, SimulationDetails):
        return result.details.run or None
    return get_counterexample(result)


def get_replay_command(result: Result) -> str | None:
    """Return the command that reproduces the result."""
    if isinstance(result.details, CheckDetails | ExplorationDetails | BugDetails):
        return result.details.replay or None
    return None


def get_incident(result: Result) -> Incident | None:
    """Return the timeline of the logs of a control plane."""
    if isinstance(result.details, CheckDetails):
        return result.details.incident or None
    return None
