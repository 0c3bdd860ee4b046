"""Chooses between the current and the earlier vocabulary of a shipped specification.

A trace does not state its vocabulary, so its names decide. If they fit both, the earlier one is used only if it explains more
events, and the result then also says where the current one stops.

To rule out the earlier specification, use any of the newer names, as the header `{"initial": {"has_led": []}}` does. For
`filters` and `conditional_binding`, name `sent` instead of `has_led`. The current proofs say nothing about the earlier
specifications, and `simulate --spec` writes only the current names.
"""

from collections.abc import Callable, Sequence
from itertools import chain

from kubeproof.conformance.check import earlier
from kubeproof.conformance.run.reading.format import CheckedTrace, cite_finding
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.validation.evaluation.trace import resolve_trace
from kubeproof.conformance.validation.events import Header, Log
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS
from kubeproof.models.logic.specification import Specification


def check_in_own_vocabulary(
    spec: Specification,
    read: Callable[[Specification], Sequence[Log]],
    check: Callable[[Specification, Sequence[Log]], CheckedTrace],
) -> CheckedTrace:
    """Check logs against a specification that has an earlier vocabulary. Each call of `read` starts at their first lines."""
    old = earlier.load(spec.name)
    try:
        file = resolve_trace(old, read(old)).origin.file
    except InvalidInput:
        return check(spec, read(spec))
    defaults = Header(file, None, initial=dict.fromkeys(earlier.EMPTY.get(spec.name, ()), ()))
    notice = f"the trace was checked in the earlier vocabulary of {spec.name}, to which the current proofs do not apply"
    try:
        current = check(spec, [chain([defaults], log) for log in read(spec)])
    except InvalidInput:
        return _add_notice(check(old, read(old)), notice)
    if _is_accepted(current) or any(finding.property != FOLLOWS for finding in current.findings):
        return current
    checked = check(old, read(old))
    if _count_explained(checked) <= _count_explained(current):
        return current
    if current.findings:
        notice += f"; the current vocabulary rejects it at {shortened(cite_finding(current.findings[0]))}"
    return _add_notice(checked, notice)


def _is_accepted(checked: CheckedTrace) -> bool:
    return not checked.findings and not checked.account.gaps


def _count_explained(checked: CheckedTrace) -> int:
    if _is_accepted(checked):
        return checked.events
    return checked.details.accepted or 0


def _add_notice(checked: CheckedTrace, notice: str) -> CheckedTrace:
    return checked._replace(remarks=[notice, *checked.remarks])
