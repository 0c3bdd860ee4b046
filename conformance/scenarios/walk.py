"""`kubeproof explore --walks`: random walks through a scenario that is too large to explore exhaustively.

explore/walks.py takes the walks, and this module turns their outcome into a result. A violation is real, and is shrunk and
saved like any counterexample. Finding none proves nothing, so the verdict is never `holds`.
"""

from __future__ import annotations

import time

import msgspec

from kubeproof.conformance.explore.walks import LENGTH, Walker
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.scenarios import coverage
from kubeproof.conformance.scenarios.explore import Violation, describe_violation, save_counterexample
from kubeproof.conformance.scenarios.findings import Findings
from kubeproof.conformance.scenarios.scenario import Scenario


def walk(name: str, scenario: Scenario, walks: int, seed: int, limits: Limits, forbids: tuple[str, ...] = ()) -> Result:
    """Find and shrink the first violation in this number of walks. Without one the verdict is `unknown`."""
    started = time.perf_counter()
    scenario = msgspec.structs.replace(scenario, forbid=[*scenario.forbid, *forbids])
    model = scenario.model()
    walker = Walker(model, seed, limits)
    message = f"nothing found in {walks} walks of {LENGTH} steps, which proves nothing"
    findings = Findings(Verdict.UNKNOWN, message=message, not_judged=coverage.find_inapplicable(scenario, model))
    try:
        counterexample = walker.walk(walks)
        if counterexample is not None:
            violation = Violation(
                counterexample.property.id, counterexample.property.sentence, counterexample.way, [], is_safety=True
            )
            findings.details |= save_counterexample(name, scenario, model, violation)
            findings.details.walks = counterexample.walks
            findings.violate(violation.property, describe_violation(model, violation))
        elif all(invariant.id in findings.not_judged for invariant in model.always):
            findings.message = "nothing could fail: expected a property that applies in always, as walks check no others"
        elif not walker.taken:
            findings.message = "no walk takes a step: expected an event that is enabled within the bounds"
    except LimitReached as limit:
        findings.message = str(limit)
    findings.details.bounds = coverage.describe_bounds(scenario, model, walker.dropped)
    findings.details |= ExplorationDetails(walked=walker.taken, local_steps=walker.local_steps, seed=seed)
    if release := scenario.find_release():
        findings.details.release = release.label
    return findings.make_result(name, [*coverage.list_property_ids(model), *scenario.refines], time.perf_counter() - started)
