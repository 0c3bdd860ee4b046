"""The Runs of `kubeproof manifests`, for `check`, `report` and `replay`. The engine is imported when one is read."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.run.difference import Different
from kubeproof.conformance.run.format import Evidence, Judged, Violation
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.run import Event, RunReader, run_format
from kubeproof.conformance.run.verdict import InvalidInput, Verdict
from kubeproof.conformance.systems.kubernetes.manifests.incidents import SYSTEM


def replayed(path: str, run: RunReader[Event], limits: Limits) -> dict[str, Any]:
    """Take the steps of a Run again, and return the details of the result. Raises Different and InvalidInput."""
    from kubeproof.conformance.systems.kubernetes.manifests.incidents.narratives import incident
    from kubeproof.conformance.systems.kubernetes.manifests.incidents.runs import retrace

    counterexample, places, events = retrace(path, run, limits)
    found = incident(counterexample, places)
    verdict = {"file": None, "line": None, "what": f"{found['property']}: {found['message']}"}
    return {"events": events, "steps": len(found["steps"]), "evidence": [*found["evidence"], verdict], "violations": [found]}


def _judge(path: str, blocks: Iterator[bytes], limits: Limits) -> Judged:
    """A Run that happens again violates its property. Any other is no record of a cluster, and so invalid."""
    try:
        details = replayed(path, RunReader(path, Event, blocks), limits)
    except Different as different:
        raise InvalidInput(path, different.line, f"the Run does not happen again: {different.problem}") from None
    [found] = details["violations"]
    violation = Violation(found["property"], found["message"], [Evidence(**each) for each in found["evidence"]])
    return Judged(details["events"], {violation.property: Verdict.VIOLATED}, [violation], details={"violations": [found]})


FORMATS = (run_format(SYSTEM, _judge),)
