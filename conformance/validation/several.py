"""Sums up the checks of one trace against several specifications, for `kubeproof check --spec all`."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from msgspec import UNSET
from msgspec.structs import replace

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, Claim, LogOptions, Recording
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.check import CheckDetails, SpecificationCounts
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS
from kubeproof.models.logic.specification import Specification

ALL = "all"


class JointCheck(NamedTuple):
    """Checks real traces against the specifications with any of these `names`, and reads them only once."""

    names: Collection[str]
    check: Callable[[Sequence[Specification], Sequence[Recording], Limits, LogOptions], CheckedTrace]
    not_shown: Mapping[str, str]
    """For further specifications of the same system, why such a trace cannot show them."""


def sum_up(results: Mapping[str, CheckedTrace], remarks: Iterable[str] = ()) -> CheckedTrace:
    """Return the result in which each specification is a property. One that the trace cannot show is outside the claim."""
    account = Account()
    for name, result in results.items():
        account.extend(_account_for(name, result))
    rejected = next((result.details for result in results.values() if result.violations), CheckDetails())
    actions = {f"{name}.{action}": count for name in results for action, count in (results[name].details.actions or {}).items()}
    counts = {name: own for result in results.values() for name, own in (result.details.specifications or {}).items()}
    details = replace(rejected, spec=ALL, actions=actions, specifications=counts or UNSET, accepted=UNSET)
    choices = [choice for result in results.values() for choice in result.choices]
    remarks = [*choices, *remarks]
    holding = [name for name, verdict in decide(account).properties.items() if verdict is Verdict.HOLDS]
    if followed := [_qualify(name, counts.get(name)) for name in holding]:
        remarks = [
            Claim(f"the trace follows the specification{'s' if len(followed) > 1 else ''} {', '.join(followed)}"),
            *remarks,
        ]
    events = max(result.events for result in results.values())
    assumptions = sum(result.assumptions for result in results.values())
    files = sorted({file for result in results.values() for file in result.files})
    return CheckedTrace(events, account, assumptions, remarks, details, files, choices)


def _qualify(name: str, counts: SpecificationCounts | None) -> str:
    """Return the name of a specification that holds, and for how many writes if it has not decided all."""
    if counts is None or not (counts.undecided or counts.outside):
        return name
    return f"{name} (in {counts.accepted:,} of {counts.accepted + counts.undecided + counts.outside:,} writes)"


def _account_for(name: str, result: CheckedTrace) -> Account:
    """Return the account of one specification, with its name as the only property."""
    own = result.account
    account = Account(findings=[finding._replace(property=name) for finding in own.findings])
    reasons = [own.outside[FOLLOWS]] if FOLLOWS in own.outside else []
    for gap in own.gaps:
        if gap.kind is GapKind.UNCHECKED:
            reasons.append(gap.reason)
        elif gap.kind is not GapKind.STOPPED:
            account.gaps.append(gap._replace(properties=(name,)))
    if reasons:
        account.outside[name] = reasons[0]
    elif FOLLOWS in own.checked:
        account.checked.append(name)
    elif not account.gaps and not account.findings:
        account.outside[name] = "the trace has nothing that it is about"
    return account
