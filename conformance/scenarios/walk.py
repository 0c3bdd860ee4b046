"""`kubeproof explore --walks`: random walks through a scenario that is too large to explore exhaustively.

explore/walks.py takes the walks, and this module turns their outcome into a result. A violation is real, and is shrunk and
saved like any counterexample. Finding none proves nothing, so the verdict is never `holds`.
"""

import time

import msgspec

from kubeproof.conformance.explore.walks import LENGTH, Walker
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.scenarios import coverage
from kubeproof.conformance.scenarios.explore import Counterexample, make_finding, save_counterexample
from kubeproof.conformance.scenarios.findings import SearchAccount
from kubeproof.conformance.scenarios.scenario import Scenario


def walk(name: str, scenario: Scenario, walks: int, seed: int, limits: Limits, forbids: tuple[str, ...] = ()) -> Result:
    """Find and shrink the first violation in this number of walks. Without one the verdict is `unknown`."""
    started = time.perf_counter()
    scenario = msgspec.structs.replace(scenario, forbid=[*scenario.forbid, *forbids])
    model = scenario.model()
    walker = Walker(model, seed, limits)
    account = SearchAccount(outside=coverage.find_inapplicable(scenario, model))
    reason = f"nothing found in {walks} {'walk' if walks == 1 else 'walks'} of {LENGTH} steps, which proves nothing"
    reached: Limit | None = Limit.SIZE
    try:
        found = walker.walk(walks)
        if found is not None:
            violation = Counterexample(found.property.id, found.property.sentence, found.way, [], is_safety=True)
            account.details |= save_counterexample(name, scenario, model, violation)
            account.details.walks = found.walks
            account.findings.append(make_finding(model, violation))
        elif all(invariant.id in account.outside for invariant in model.always):
            reason = "nothing could fail: expected a property that applies in always, as walks check no others"
        elif not walker.taken:
            reason = "no walk takes a step: expected an event that is enabled within the bounds"
    except LimitReached as limit:
        reason = str(limit)
        reached = limit.limit
    if not account.findings:
        account.gaps.append(Gap(GapKind.LIMIT, reason, limit=reached))
    account.details.bounds = coverage.describe_bounds(scenario, model, walker.dropped)
    account.details |= ExplorationDetails(walked=walker.taken, local_steps=walker.local_steps, seed=seed)
    if scenario.system != "failover":
        account.details.scenario = coverage.describe_scenario(scenario, model)
    if release := scenario.find_release():
        account.details.release = release.value
        account.details.cluster_release = choose_release(scenario.release).cluster_release
    return account.make_result(name, [*coverage.list_property_ids(model), *scenario.refines], time.perf_counter() - started)
