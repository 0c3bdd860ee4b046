"""Checks the logs into which a reader has translated a real trace, such as one for each Lease of an audit log.

Each log is a run of its own. Their results and the gaps of the reader add up to one account.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from msgspec import UNSET
from msgspec.structs import astuple, replace

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, Claim, Recording
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.check import CheckDetails, RunAssumptions
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.validation.events import Event, Header, Log

CheckLog = Callable[[Log], CheckedTrace]
"""Checks one log against the specification."""
CheckTranslated = Callable[[str, Sequence[Recording], Limits, CheckLog], CheckedTrace]
"""Translates inputs of the format with this name, and checks their logs."""


@dataclass(slots=True)
class Translation:
    """A real trace in the terms of a specification."""

    events: int
    """The number of events in the user's files."""
    logs: list[list[Header | Event]] = field(default_factory=list)
    gaps: list[Gap] = field(default_factory=list)
    """What the trace has and the specification does not cover."""
    remarks: list[str] = field(default_factory=list)
    assumptions: int = 0
    """The number of steps that the trace does not show."""
    files: list[str] = field(default_factory=list)
    """The files of a folder that the reader has understood."""


def check_translation(translation: Translation, check_log: CheckLog) -> CheckedTrace:
    """Check all logs, and return their sum. Its details are those of the first rejection, if there is one."""
    results = [check_log(log) for log in translation.logs]
    results.sort(key=lambda result: not result.findings)
    account = Account(gaps=[*translation.gaps])
    for result in results:
        account.extend(result.account)
    account.checked = list(dict.fromkeys(account.checked))
    choices = [*dict.fromkeys([*translation.remarks, *(choice for result in results for choice in result.choices)])]
    total = CheckedTrace(translation.events, account, translation.assumptions, choices, files=translation.files, choices=choices)
    if not results:
        return total
    if failed := next((result for result in results if not result.account.checked), None):
        # It has counted steps, and not the user's events.
        return total._replace(details=replace(failed.details, accepted=UNSET))
    actions = Counter[str]()
    counts = [(translation.assumptions, 0, 0, 0)]
    for result in results:
        actions.update(result.details.actions or {})
        counts.append(astuple(result.details.assumed or RunAssumptions(0, 0, 0, 0)))
    assumed = RunAssumptions(*map(sum, zip(*counts, strict=True)))
    specification = results[0].details.spec or ""
    claim = f"{'what was checked' if translation.gaps else 'the trace'} follows the specification {specification}"
    if 0 in actions.values() and not translation.gaps:
        claim += f", but has only {len(+actions)} of its {len(actions)} kinds of step, so the others are untested"
    details = CheckDetails(spec=specification, actions=dict(actions), assumed=assumed)
    return total._replace(assumptions=sum(astuple(assumed)), remarks=[Claim(claim), *total.remarks], details=details)
