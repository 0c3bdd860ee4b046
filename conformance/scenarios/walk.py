"""`kubeproof explore --walks`: random walks through a scenario that is too big to explore. They can only find violations."""

from __future__ import annotations

import time

import msgspec

from kubeproof.conformance.explore.walks import LENGTH, Walker
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.scenarios import coverage
from kubeproof.conformance.scenarios.explore import Violation, evidence, message_of
from kubeproof.conformance.scenarios.findings import Findings
from kubeproof.conformance.scenarios.scenario import Scenario


def walk(name: str, scenario: Scenario, walks: int, seed: int, limits: Limits, forbids: tuple[str, ...] = ()) -> Result:
    """Find and shrink the first violation in this number of walks. Without one the verdict is `unknown`."""
    begun = time.perf_counter()
    scenario = msgspec.structs.replace(scenario, forbid=[*scenario.forbid, *forbids])
    model = scenario.model()
    walker = Walker(model, seed, limits)
    message = f"nothing found in {walks} walks of {LENGTH} steps, which proves nothing"
    found = Findings(Verdict.UNKNOWN, message=message, not_judged=coverage.inapplicable(scenario, model))
    try:
        wrong = walker.walk(walks)
        if wrong is not None:
            violation = Violation(wrong.property.id, wrong.property.sentence, wrong.way, [], is_safety=True)
            found.details |= evidence(name, scenario, model, violation)
            found.details.walks = wrong.walks
            found.violate(violation.property, message_of(model, violation))
        elif all(each.id in found.not_judged for each in model.always):
            found.message = "nothing could fail: expected a property that applies in always, as walks check no others"
        elif not walker.taken:
            found.message = "no walk takes a step: expected an event that is enabled within the bounds"
    except LimitReached as limit:
        found.message = str(limit)
    found.details.bounds = coverage.bounds(scenario, model, walker.dropped)
    found.details |= ExplorationDetails(walked=walker.taken, local_steps=walker.local_steps, seed=seed)
    if release := scenario.find_release():
        found.details.release = release.label
    return found.result(name, [*coverage.property_ids(model), *scenario.refines], time.perf_counter() - begun)
