"""Accounts for the demands that are read above the engines, such as an invariant that is meant for several applications."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from msgspec import UNSET

from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.demands import Demand
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import restore_account

KIND = "requirement"
"""The kind of a result that is only about a demand."""


def add_demands(result: Result, demands: Iterable[Demand]) -> Result:
    """Return a finished result with further demands. It holds only if its work has used each of them."""
    unmet = (*result.unmet, *[demand for demand in demands if demand not in result.used])
    result = replace(result, unmet=unmet)
    if result.verdict is not Verdict.HOLDS or not unmet:
        return result
    decision = decide(restore_account(result))
    make = decision.make_summary if result.details.properties is UNSET else decision.make_result
    return make(result.subject, result.kind, result.details, seconds=result.seconds)


def report_unmet(demands: Iterable[Demand], results: Sequence[Result]) -> list[Result]:
    """Return an `unknown` result for each demand that none of the results has used."""
    used = {demand for result in results for demand in result.used}
    unmet = [demand for demand in dict.fromkeys(demands) if demand not in used]
    return [decide(Account(demands=[demand])).make_result(demand.name, KIND) for demand in unmet]
