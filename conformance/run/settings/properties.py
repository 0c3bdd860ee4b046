"""Reads which properties a result has checked, and applies `--require` to it.

The details of a result have `properties`, the verdict of each property that the engine has worked on, and `not_judged`, what is
lacking for each of the others. A required property is one more demand.
"""

from collections.abc import Iterable
from dataclasses import replace

from msgspec import UNSET

from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import suggest_similar

NO_SUCH_PROPERTY = "no property has this name"
"""Why a misspelt requirement is not checked."""
AS_EXPECTED = "as_expected"
"""The property of an input with an expected verdict, such as a scenario or a mutant: it gets that verdict."""


def list_checked(result: Result) -> dict[str, Verdict]:
    """Return the properties that hold or are violated, with their verdicts."""
    properties = result.details.properties or {}
    return {name: verdict for name, verdict in properties.items() if verdict in (Verdict.HOLDS, Verdict.VIOLATED)}


def list_violated(result: Result) -> list[str]:
    """Return the properties that are violated."""
    return [name for name, verdict in list_checked(result).items() if verdict is Verdict.VIOLATED]


def list_unchecked(result: Result) -> dict[str, str]:
    """Return the other properties, each with what is lacking. A property whose check has reached a limit is among them."""
    reasons = dict.fromkeys(result.details.properties or (), "its check did not finish")
    reasons |= result.details.not_judged or {}
    done = list_checked(result)
    return {name: why for name, why in reasons.items() if name not in done}


def list_outside(result: Result) -> dict[str, str]:
    """Return the unchecked properties without those before which the engine has stopped, as the verdict says that already."""
    stopped = {name for gap in result.gaps if gap.kind is GapKind.STOPPED for name in gap.properties or ()}
    return {name: why for name, why in list_unchecked(result).items() if name not in stopped}


def restore_account(result: Result) -> Account:
    """Return an account from which the verdicts of a result's properties follow, so that more can be added to it."""
    checked = list_checked(result)
    findings: list[AnyFinding] = [Finding(name, result.message) for name in checked if checked[name] is Verdict.VIOLATED]
    account = Account([*checked], findings, [*result.gaps], list_unchecked(result))
    return replace(account, demands=[*result.unmet], used={*result.used}, excused={*result.excused})


def format_property_counts(result: Result, *, has_zero: bool = True) -> str:
    """Return the numbers of checked and unchecked properties in words, or "" if the result is not about properties."""
    if result.details.properties is UNSET:
        return ""
    done = len(list_checked(result))
    text = f"{done} {'property' if done == 1 else 'properties'} checked"
    lacking = len(list_unchecked(result))
    return f"{text}, {lacking} not checked" if lacking or has_zero else text


def require_properties(result: Result, names: Iterable[str]) -> Result:
    """Return the result, but `unknown` if it says `holds` although one of these properties was not checked, or does not exist."""
    done = list_checked(result)
    lacking = list_unchecked(result)
    missing = {name: lacking.get(name, NO_SUCH_PROPERTY) for name in names if name not in done}
    # A violation or invalid input says more than a missing property, so only `holds` is replaced.
    if result.verdict is not Verdict.HOLDS or not missing:
        return result
    account = restore_account(result)
    account.outside |= missing
    account.demands += [_demand_property(name, result) for name in missing]
    decision = decide(account)
    parts = [decision.explain()]
    if result.message and result.message not in missing.values():
        parts.append(result.message)
    return decision.make_result(result.subject, result.kind, result.details, message="; ".join(parts), seconds=result.seconds)


def _demand_property(name: str, result: Result) -> Demand:
    if why := list_unchecked(result).get(name):
        problem = f"{name} is required, but was not checked: {why}"
        return Demand(DemandKind.PROPERTY, name, problem, "give the check what it lacks, or do not require the property")
    known = list_property_ids(result)
    hint = suggest_similar(name, known)
    fix = f"require one of {', '.join(known)}" if known and not hint else ""
    return Demand(DemandKind.PROPERTY, name, f"the required property {name!r} does not exist in this check{hint}", fix)


def list_property_ids(result: Result) -> list[str]:
    """Return all properties of a result's subject, checked or not."""
    return [*list_checked(result), *list_unchecked(result)]
