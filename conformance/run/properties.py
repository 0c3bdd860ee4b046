"""Records which properties a result has checked, and derives what follows for its verdict.

The details of a result have `properties`, the verdict of each property that the engine has worked on, and `not_judged`, what is
lacking for each of the others. `holds` needs at least one checked property, and all that the user requires. These rules stand
here, and not in each engine, so that no engine can pass vacuously.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from msgspec import UNSET

from kubeproof.conformance.run.decision import Account, decide
from kubeproof.conformance.run.findings import AnyFinding, Finding
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.names import explain_unknown_value, suggest_similar
from kubeproof.conformance.run.verdict import Details, Result, Verdict, shortened

ENDED_EARLY = "the search is incomplete"
"""How the reason begins for the properties that a violation or a limit has left unchecked. The verdict says that already."""
AS_EXPECTED = "as_expected"
"""The property of an input with an expected verdict, such as a scenario or a mutant: it gets that verdict."""
_DECIDED = Verdict.HOLDS, Verdict.VIOLATED


def list_checked(result: Result) -> dict[str, Verdict]:
    """Return the properties that hold or are violated, with their verdicts."""
    return {name: verdict for name, verdict in (result.details.properties or {}).items() if verdict in _DECIDED}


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
    return Account([*checked], findings, [*result.gaps], list_unchecked(result))


def format_property_counts(result: Result) -> str:
    """Return the numbers of checked and unchecked properties in words, or "" if the result is not about properties."""
    if result.details.properties is UNSET:
        return ""
    done = len(list_checked(result))
    return f"{done} {'property' if done == 1 else 'properties'} checked, {len(list_unchecked(result))} not checked"


def record_verdicts(held: Iterable[str], violated: Iterable[str] = (), not_judged: Mapping[str, str] = {}) -> Details:
    """Return the details that say which properties an engine has checked, and what is lacking for the others."""
    properties = dict.fromkeys(held, Verdict.HOLDS) | dict.fromkeys(violated, Verdict.VIOLATED)
    return Details(properties=properties, not_judged={name: why for name, why in not_judged.items() if name not in properties})


def set_only_property(result: Result, name: str) -> Result:
    """Return the result with `name` as its only property, whose verdict is that of the result."""
    if result.verdict in _DECIDED:
        only = Details(properties={name: result.verdict}, not_judged={})
    else:
        only = Details(properties={}, not_judged={name: result.message})
    return replace(result, details=result.details | only)


def reject_vacuous_pass(result: Result) -> Result:
    """Return the result, but `unknown` if it says `holds` although no property was checked."""
    if result.verdict is not Verdict.HOLDS or result.details.properties is UNSET or list_checked(result):
        return result
    lacking = "; ".join(dict.fromkeys(list_unchecked(result).values())) or "there is nothing that a property is about"
    return _downgrade_to_unknown(result, shortened(f"no property was checked: {lacking}"))


def require_properties(result: Result, names: Iterable[str]) -> Result:
    """Return the result, but `unknown` if it says `holds` although one of these properties was not checked, or does not exist."""
    done = list_checked(result)
    lacking = list_unchecked(result)
    missing = {
        name: lacking[name]
        if name in lacking
        else f"no such property here: {explain_unknown_value(name, list_property_ids(result))}"
        for name in names
        if name not in done
    }
    # A violation or invalid input says more than a missing property, so only `holds` is replaced.
    if result.verdict is not Verdict.HOLDS or not missing:
        return result
    account = restore_account(result)
    account.outside |= missing
    for name, why in missing.items():
        account.gaps.append(Gap(GapKind.UNCHECKED, f"{name} is required, but was not checked: {why}", ()))
    decision = decide(account)
    parts = [decision.explain()]
    if result.message and result.message not in missing.values():
        parts.append(result.message)
    return decision.make_result(result.subject, result.kind, result.details, message="; ".join(parts), seconds=result.seconds)


def _downgrade_to_unknown(result: Result, reason: str) -> Result:
    return replace(result, verdict=Verdict.UNKNOWN, message=reason if result.message in reason else f"{reason}; {result.message}")


def list_property_ids(result: Result) -> list[str]:
    """Return all properties of a result's subject, checked or not."""
    return [*list_checked(result), *list_unchecked(result)]


def report_unmatched_requirements(names: Iterable[str], results: Sequence[Result]) -> list[Result]:
    """Return an `unknown` result for each required property that no subject has, so that a misspelt name never passes."""
    known = dict.fromkeys(name for result in results for name in list_property_ids(result))
    unmatched = []
    for name in dict.fromkeys(names):
        if name not in known:
            gap = Gap(GapKind.UNCHECKED, f"no input has the required property {name}{suggest_similar(name, known)}", (name,))
            unmatched.append(decide(Account(gaps=[gap])).make_result(name, "requirement"))
    return unmatched
