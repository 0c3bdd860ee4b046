"""Registers the counterexample files of `kubeproof manifests` as a format for `check` and `replay`.

Such a Run file holds the objects and the steps that lead to a violation (`runs`). Checking it means replaying it: if the steps
reproduce the violation, the verdict is `violated`, and otherwise the file is invalid. The search engine is imported only when a
file is read, so that listing the formats stays cheap.
"""

from collections.abc import Iterator

from kubeproof.conformance.manifests.explanations import SYSTEM
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace
from kubeproof.conformance.run.replay.difference import ReplayMismatch
from kubeproof.conformance.run.replay.stand_ins import try_stand_ins
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.manifests import ManifestViolation
from kubeproof.conformance.run.results.details.replay import ReplayDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Event, RunReader, make_run_format
from kubeproof.impl.release import Release


def replay_manifests(path: str, run: RunReader[Event], limits: Limits, stand_in: Release | None) -> ReplayDetails:
    """Take the steps of a Run again, and return the details of the result. Raises ReplayMismatch and InvalidInput."""
    found, events = _reproduce_violation(path, run, limits, stand_in)
    verdict = Evidence(None, None, f"{found.property}: {found.message}")
    sentences = [step.sentence for step in found.steps]
    evidence = [*found.evidence, verdict]
    return ReplayDetails(events=events, steps=len(found.steps), evidence=evidence, sentences=sentences, violations=[found])


def _reproduce_violation(
    path: str, run: RunReader[Event], limits: Limits, stand_in: Release | None
) -> tuple[ManifestViolation, int]:
    """Return the violation at the end of a Run, and the number of its events."""
    from kubeproof.conformance.manifests.explanations.narratives import describe_incident
    from kubeproof.conformance.manifests.explanations.runs import retrace

    counterexample, places, events = retrace(path, run, limits, stand_in)
    return describe_incident(counterexample, places), events


def _check(path: str, blocks: Iterator[bytes], limits: Limits) -> CheckedTrace:
    """Check a Run by replaying it. One that cannot be reproduced is no record of a real cluster, and so is invalid."""

    def check(run: RunReader[Event], stand_in: Release | None) -> CheckedTrace:
        found, events = _reproduce_violation(path, run, limits, stand_in)
        account = Account(findings=[Finding(found.property, found.message, evidence=found.evidence)])
        release = stand_in or Release.parse(run.header.options["release"])
        return CheckedTrace(events, account, details=CheckDetails(violations=[found], release=release.value))

    try:
        return try_stand_ins(path, blocks, check, is_of_kubernetes=lambda _: True)
    except ReplayMismatch as different:
        raise InvalidInput(path, different.line, f"the Run does not happen again: {different.problem}") from None


FORMATS = (make_run_format(SYSTEM, _check),)
