"""Finds out whether the proven claims of a user's file need their unmet hypotheses. That never changes a verdict."""

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.proof import Need
from kubeproof.models.logic.fair_runs import search_lasso
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.logic.necessity import find_needed, list_declared_unmet
from kubeproof.models.logic.pictures import describe_lasso, run_picture
from kubeproof.models.logic.reachable import Search
from kubeproof.models.logic.specification import Property, Specification
from kubeproof.models.logic.teeth import Breaker, Change
from kubeproof.models.logic.theorems import Theorem
from kubeproof.models.logic.unbounded import Status

GLANCE_S = 0.3
SEARCH_S = 6.0

Prove = Callable[[Specification, Collection[str]], Collection[str]]
"""Returns the claims of a specification that are proven without some of its properties."""


def examine_needs(
    spec: Specification, claims: Sequence[Property | Theorem], prove: Prove, limits: Limits
) -> Iterator[tuple[str, Need]]:
    """Yield the name of each claim with what is found about each of its own unmet hypotheses. Raises LimitReached."""
    for hypothesis in spec.list_own_hypotheses():
        users = [claim.name for claim in claims if hypothesis in list_declared_unmet(spec, claim)]
        if hypothesis not in spec.mechanisms:
            yield from ((name, Need(hypothesis.name, "label")) for name in users)
            continue
        relaxed = spec.relax([hypothesis])
        runs = {name: _run_declared(spec, name, hypothesis) or _search(relaxed, name, GLANCE_S, limits) for name in users}
        proven = () if all(runs.values()) else prove(relaxed, [name for name in users if runs[name]])
        for name in users:
            if name in proven:
                yield name, Need(hypothesis.name, "needless")
            else:
                run = runs[name] or _search(relaxed, name, SEARCH_S, limits)
                yield name, Need(hypothesis.name, "needed" if run else "unknown", run)


def _run_declared(spec: Specification, name: str, hypothesis: Hypothesis) -> list[str]:
    for mutant in spec.mutants.values():
        if mutant.breaks == name and find_needed(spec, mutant) == hypothesis:
            outcome = Breaker({spec.name: spec})(Change(spec.name, mutant.name))
            if outcome.status is Status.REFUTED:
                return [*outcome.picture]
    return []


def _search(relaxed: Specification, name: str, budget_s: float, limits: Limits) -> list[str]:
    with suppress(TimeoutError):
        if theorem := relaxed.theorems.get(name):
            lasso = search_lasso(relaxed, theorem, budget_s, limits.check)
            return describe_lasso(relaxed, theorem, lasso) if lasso else []
        claim = relaxed.properties[name]
        for violation in Search(relaxed.select_for(claim), limits.check).find(lambda: [claim], budget_s):
            return run_picture(relaxed, violation.run)
    return []
