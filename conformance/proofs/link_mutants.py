"""Mutants of the links of objects, for `kubeproof prove --mutants`.

A link that stores a field less, or proves a guard less, has fewer obligations, and so still has a proof. Each such omission must
be noticed, and leave the properties above the link `unknown`.
"""

from collections.abc import Iterator
from copy import copy
from dataclasses import replace

from kubeproof.conformance.proofs.chain import list_omissions
from kubeproof.conformance.proofs.work import SOLVER
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.proof import MutantDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models.logic.links import Link


def check_link_mutants(link: Link) -> Iterator[Result]:
    """Yield a result for the link as it is, which must leave nothing out, and one for each omission."""
    if not link.stored:
        return
    yield _assess("unchanged", link, expected=Verdict.HOLDS)
    for field in link.stored:
        mutant = copy(link)
        mutant.stored = [other for other in link.stored if other is not field]
        yield _assess(f"not storing {field.name}", mutant, expected=Verdict.UNKNOWN)
    for guard in link.list_proven_guards():
        mutant = copy(link)
        mutant.upper = replace(link.upper, assumed=[other for other in link.upper.assumed if other != guard])
        yield _assess(f"not proving {guard}", mutant, expected=Verdict.UNKNOWN)


def _assess(change: str, link: Link, *, expected: Verdict) -> Result:
    gaps = [Gap(GapKind.UNSETTLED, omission) for omission in list_omissions(link)]
    decision = decide(Account(gaps=gaps) if gaps else Account(checked=[change]))
    details = MutantDetails(change, expected, spec=link.name, solver=SOLVER)
    result = decision.make_summary(f"{link.name} {change}", "mutant", details, message=decision.explain())
    return replace(result, property="link" if gaps else None)
