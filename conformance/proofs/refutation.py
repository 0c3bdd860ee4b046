"""Tells a false property of a shipped specification from one that is only unproven.

A failed obligation starts in any state in which the invariants hold, which need not be reachable, and fails each property whose
proof uses it. So a property is violated only by a run from an initial state. custom.py searches longer, for a user's file.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress

from kubeproof.conformance.proofs import narration
from kubeproof.conformance.proofs.attempt import Attempt
from kubeproof.conformance.proofs.limits import apply_limits
from kubeproof.conformance.proofs.work import WITNESS_S
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS, make_gap
from kubeproof.models.logic.reachable import Searches, ViolatingRun, find_violation
from kubeproof.models.logic.satisfiable import violation
from kubeproof.models.logic.specification import Property, Specification
from kubeproof.models.logic.z3_terms import use_new_context

SEARCH_S = 3.0
"""The seconds of work of the search for a run that no script has."""


def refute_unproven(spec: Specification, attempts: Mapping[str, Attempt], limits: Limits) -> None:
    """Add a finding to each attempt at a property that a run violates. The others are told that no run was found."""
    unsettled = {name: spec.properties[name] for name in attempts}
    try:
        with suppress(TimeoutError), apply_limits(limits), use_new_context():
            for found in _find_runs(spec, unsettled, limits):
                _refute(attempts[unsettled.pop(found.target.name).name], spec, found)
    except INTERRUPTIONS as reason:
        for name in unsettled:
            attempts[name].add_stop(make_gap(reason))
        return
    for attempt in (attempts[name] for name in unsettled):
        if attempt.details.picture:
            attempt.add_gap(GapKind.UNSETTLED, "found no run that violates it, and the state below may be unreachable")


def _refute(attempt: Attempt, spec: Specification, found: ViolatingRun) -> None:
    attempt.account.gaps.clear()  # The run settles what the prover has left open.
    attempt.failed = None
    attempt.add_finding(narration.summarize(found))
    attempt.details.picture = narration.narrate_run(spec, found.run)
    narration.add_story(attempt.details, spec, found)


def _find_runs(spec: Specification, unsettled: Mapping[str, Property], limits: Limits) -> Iterator[ViolatingRun]:
    """Yield a run for each property that the caller has not settled yet: first those of `never`, which may be long."""
    for mutant in spec.mutants.values():
        if mutant.forbidden and mutant.script is not None and (claim := unsettled.get(mutant.breaks)):
            run = violation(spec, mutant.script, claim, WITNESS_S)
            if run is not None and (found := find_violation(spec, run, claim)):
                yield found
    yield from Searches(spec, limits.check).find(lambda: [*unsettled.values()], SEARCH_S)
