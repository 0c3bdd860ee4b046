"""Says what a search has covered: the properties that hold, the steps that it has compared, and what it has not reached."""

from collections.abc import Iterator

from kubeproof.conformance.commands.explore.failover_bounds import is_failover
from kubeproof.conformance.report.problems import explain_guard
from kubeproof.conformance.run.results.details.evidence import FailedGuard
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, RefinementCounts
from kubeproof.conformance.run.results.verdict import Verdict


def state_claims(details: ExplorationDetails) -> Iterator[str]:
    """Yield what each property of a scenario says that holds, apart from the specifications that it refines."""
    if not details.scenario:
        return
    held = [id_ for id_, verdict in (details.properties or {}).items() if verdict is Verdict.HOLDS]
    claims = details.scenario.claims
    yield from (f"{claim.removesuffix('.')} [{id_}]" for id_, claim in claims.items() if id_ in held)
    goals = [id_ for id_ in held if id_ not in claims and id_ not in (details.refines or ())]
    yield from (f"A goal of the specification is reached [{id_}]" for id_ in goals)


def state_refinements(details: ExplorationDetails) -> Iterator[str]:
    """Yield how many steps were compared with each specification that allows them all."""
    for spec, counts in (details.refines or {}).items():
        if (details.properties or {}).get(spec) is Verdict.HOLDS:
            yield _state_comparison(spec, counts)


def state_rejections(details: ExplorationDetails) -> Iterator[str]:
    """Yield which guards have rejected steps, and what they require if their specification ships."""
    for spec, counts in (details.refines or {}).items():
        if counts.refused:
            yield _state_comparison(spec, counts)
        for reason in counts.refused_by:
            action, _, guard = reason.partition(".")
            if sentence := explain_guard(FailedGuard(spec=spec, action=action, guard=guard)):
                yield f"{reason} requires: {sentence.removesuffix('.')}"


def _state_comparison(spec: str, counts: RefinementCounts) -> str:
    verdict = f"rejects {counts.refused:,} of the" if counts.refused else "allows all"
    extent = f"that it covers, in {counts.worlds:,} of the random worlds" if counts.worlds else "of this search"
    line = f"the specification {spec} {verdict} {counts.local_steps:,} distinct steps {extent}"
    if counts.without:
        line += f", without assuming {', '.join(counts.without)}"
    if reasons := [f"{count:,} by {reason}" for reason, count in counts.refused_by.items()]:
        line += f" ({', '.join(reasons)})"
    return line


def state_statistics(details: ExplorationDetails) -> Iterator[str]:
    """Yield which events, cases and actions the search has taken."""
    for spec, counts in (details.refines or {}).items():
        unused = [name for name, count in counts.actions.items() if not count]
        yield f"actions of {spec} that none of {counts.local_steps:,} steps takes: {', '.join(unused) or 'none'}"
    if details.counterexample:
        return
    # Only the author of a model knows the names of its events.
    if details.events and details.scenario and details.scenario.origin == "model":
        yield "how often each event was taken: " + ", ".join(f"{name} {count:,}" for name, count in details.events.items())
    if details.never:
        yield f"cases that no run within these bounds has reached: {', '.join(details.never)}"
    if details.collision_probability:
        yield f"probability that a state was missed: at most {details.collision_probability:.1e}"


def state_unreached(details: ExplorationDetails) -> Iterator[str]:
    """Yield for each hazard that was not reached how much its absence means."""
    if not details.complete:
        absence = "not reached so far"
    elif is_failover(details):
        absence = "not reachable within these bounds"
    elif details.bounds:
        absence = "not reachable within " + ", ".join(f"{name}={bound.value}" for name, bound in details.bounds.items())
    else:
        absence = "cannot happen"
    for hazard in details.observable or ():
        if hazard.steps is None:
            yield f"{absence}: {hazard.id}"


def state_pruned(details: ExplorationDetails) -> Iterator[str]:
    """Yield how many transitions each bound has pruned, and how to explore them."""
    bounds = details.bounds
    if not bounds:
        return
    counts = ", ".join(f"{bound.dropped:,} beyond the bound {name}={bound.value}" for name, bound in bounds.items())
    ways = []
    if sizes := [f"{name}={bound.value + 1}" for name, bound in bounds.items() if bound.is_size]:
        ways.append(f"use --set {' '.join(sizes)}")
    if others := [name for name, bound in bounds.items() if not bound.is_size]:
        ways.append(f"raise {', '.join(others)} in the model")
    yield f"steps left out by the search: {counts}; to explore more, {', or '.join(ways)}"
