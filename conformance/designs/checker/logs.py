"""The entry point of `kubeproof check LOG --spec FILE.py` for a design: replays the logs, and checks the run in them.

A write stays open if it depends on something that the design or the log lacks:

- The path of a field, the real name of a finalizer, the resource of a kind, or the bodies of a resource: the writes that may have
  changed it, and those whose guards read it.
- A get or a list of the operator: the writes whose decision has that live read. A log does not tell whether the operator or the
  audit policy has omitted it, whereas `kubeproof operator` reports a violation.
- The start of the cluster: the writes that an object from before the log could explain. An older object cannot have an owner that
  was created during the log. A log is complete for a custom resource if it has the creation of its CustomResourceDefinition.
- Some requests, such as those to another API server: the writes that the missing versions could explain. Such a gap is noticed if
  other lines contradict it, as when an update has read a version that no request has made, or the garbage collector deletes an
  object whose owner no client has deleted. Otherwise the logs are assumed to be complete, which the result says next to a
  violation.
- The `sender`: none, if some client has made a write that only a controller may make, since that client is taken for the
  operator. Otherwise, all writes that other clients may not make.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import partial

from msgspec import UNSET

from kubeproof.conformance.designs.checker import wording
from kubeproof.conformance.designs.checker.calls import LoggedCalls
from kubeproof.conformance.designs.checker.causes import make_excuse
from kubeproof.conformance.designs.checker.checker import DesignChecker
from kubeproof.conformance.designs.checker.reconstruction import Reconstruction
from kubeproof.conformance.designs.checker.tally import StaleWrite, Tally, Violation
from kubeproof.conformance.proofs.custom_file import DesignFile
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, Claim, Recording, TraceFinding
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.check import CheckDetails, SpecificationCounts
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.logs.bundles.check import check_inputs
from kubeproof.conformance.systems.kubernetes.logs.check import replay_recordings
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import ObjectName
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LONGEST_LAG_S, Settings
from kubeproof.conformance.systems.kubernetes.logs.judge import LogChecker
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Sources
from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import make_controllers
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS
from kubeproof.models.typed_store.decisions import FaultClass, Hazard

COMPLETE = "assumed: the logs have every write of these objects, wherever they do not contradict that"


def check_against_design(
    found: DesignFile,
    inputs: Sequence[Recording],
    limits: Limits,
    jobs: int,
    *,
    forbidden: Collection[str] = (),
    cache_lag_s: float | None = None,
) -> CheckedTrace:
    """Check the logs of one cluster against a design. Raises InvalidInput and LimitReached.

    A lag of more than `cache_lag_s` gets a warning, and excuses no hazard. Nor does any lag excuse a `forbidden` one.
    """
    found.require_hazards(forbidden)
    lag_max_s = LONGEST_LAG_S if cache_lag_s is None else cache_lag_s
    return check_inputs(inputs, partial(_check_recordings, DesignChecker(found), forbidden, lag_max_s, limits, jobs), (), limits)


def _check_recordings(
    checker: DesignChecker,
    forbidden: Collection[str],
    lag_max_s: float,
    limits: Limits,
    jobs: int,
    recordings: Iterable[Recording],
) -> CheckedTrace:
    design = checker.design
    logs = LogChecker((), partial(make_controllers, Settings(rules=())))
    calls = LoggedCalls(checker.mapping, design.sender)
    reconstruction = Reconstruction(checker.mapping, calls, logs.shared)
    logs.add_rule(reconstruction)
    files, paths, remarks = replay_recordings(recordings, logs, limits, jobs, calls.take)
    tally = checker.check([*reconstruction.list_events()], reconstruction.get_traffic(), lag_max_s)
    if not (calls.has_resource or tally.filled):
        empty = Account(gaps=[_report_unrelated_logs(checker, tally)], outside=tally.unchecked)
        return CheckedTrace(files.events, empty, remarks=remarks, details=CheckDetails(spec=design.name), files=paths)

    account = Account(
        checked=tally.list_checked(),
        findings=[
            _apply_hazard(_make_finding(each, files), each, design.hazards.get(each.property), forbidden, lag_max_s)
            for each in tally.violations
        ],
        gaps=[*_list_gaps(checker, tally, files)],
        outside=tally.unchecked,
        demands=[_make_demand(name, tally.unchecked[name]) for name in forbidden if name in tally.unchecked],
    )
    scope = [*wording.list_scope(checker, tally, "the logged run")]
    if tally.stale:
        longest = max(tally.stale, key=lambda write: write.lag)
        scope.append(
            f"only a lagging cache or a late request explains {format_count(len(tally.stale), 'write')} of the operator;"
            f" that of {_cite(longest.remark.place, files)} needs the longest lag, at least {_format_lag(longest)}"
        )
    if tally.uncovered:
        scope.append(f"a proof of the design does not cover {_cite(tally.uncovered.place, files)}: {tally.uncovered.text}")
    if tally.violations:
        scope.append(COMPLETE)
    scope += wording.describe_assumptions(checker, tally, "the logged run")
    claims = [Claim(claim)] if (claim := wording.state_claim(checker, tally)) else []
    counts = SpecificationCounts(
        tally.accepted, tally.rejected, tally.undecided.total(), tally.external + tally.undeclared.total()
    )
    details = CheckDetails(
        spec=design.name,
        actions=wording.count_steps(checker, tally),
        specifications={design.name: counts},
        warnings=[*_warn_of_long_lags(tally, lag_max_s, files)] or UNSET,
    )
    return CheckedTrace(files.events, account, remarks=[*claims, *scope, *remarks], details=details, files=paths)


def _report_unrelated_logs(checker: DesignChecker, tally: Tally) -> Gap:
    """Name what the logs lack, instead of each part of the design that was not found in them."""
    resources = " or ".join(checker.mapping.by_resource)
    reason = f"the log has no request for {resources}, so it shows nothing of the design {checker.design.name}"
    fixes = [f"check an audit log of a time at which the operator has worked, from a policy that logs {resources}"]
    if tally.undeclared:
        fixes.append(f"correct a `resource` of the design, since the operator writes {join_names(tally.undeclared)}")
    return Gap(GapKind.UNREAD, reason, (FOLLOWS,), doubts=(Doubt(reason, fixes=tuple(fixes)),))


def _list_gaps(checker: DesignChecker, tally: Tally, files: Sources) -> Iterator[Gap]:
    for cause, first in tally.first_undecided.items():
        yield Gap(GapKind.UNSETTLED, wording.state_undecided(tally, cause), (FOLLOWS,), files.locate(first.place))
    for lack in wording.list_lacks(checker, tally):
        yield Gap(GapKind.UNREAD, lack, (FOLLOWS,))


def _warn_of_long_lags(tally: Tally, lag_max_s: float, files: Sources) -> Iterator[Evidence]:
    """Yield the write of each decision that needs the longest lag. A path that the design omits looks just like this."""
    longest = {write.decision: write for write in sorted(tally.stale, key=lambda write: write.lag) if write.lag > lag_max_s}
    for write in longest.values():
        text = (
            f"{write.remark.text}, which {write.decision} explains only by objects that had been outdated for"
            f" {_format_lag(write)}; caches rarely lag so long, so the design probably lacks a decision, or the operator a guard"
        )
        yield Evidence(*files.locate(write.remark.place), text)


def _format_lag(write: StaleWrite) -> str:
    return f"{write.lag:,.0f} s" if write.lag >= 10 else f"{write.lag:.2g} s"


def _make_demand(hazard: str, reason: str) -> Demand:
    return Demand(DemandKind.HAZARD, hazard, f"{hazard} is forbidden, but was not checked: {reason}", "do not forbid it here")


def _apply_hazard(
    finding: TraceFinding, violation: Violation, hazard: Hazard | None, forbidden: Collection[str], lag_max_s: float
) -> TraceFinding:
    """Return a finding with what the design declares about its property, if the run has the fault that this takes."""
    if hazard is None:
        return finding
    if FaultClass.STALE_CACHE not in hazard.when:  # A log shows no other fault as the cause of a write.
        return finding._replace(cause=f"{finding.cause.removesuffix('.')}; {hazard.describe_limits()}")
    if violation.stale_write is None:
        reason = f"it is declared as a hazard, but no lagging cache or late request of up to {lag_max_s:g} s explains this"
        return finding._replace(cause=f"{finding.cause.removesuffix('.')}; {reason}")
    cause = f"{hazard.cause.removesuffix('.')}; here, the lag is at least {_format_lag(violation.stale_write)}"
    excuse = None if finding.property in forbidden else make_excuse(finding.property, cause)
    return finding._replace(cause=cause, advice=hazard.advice, is_hazard=True, excuse=excuse)


def _make_finding(violation: Violation, files: Sources) -> TraceFinding:
    file, line = files.locate(violation.place)
    declaration = violation.declaration
    message = f"{violation.sentence}: {violation.cause}"
    evidence = [
        Evidence(file, line, violation.sentence),
        Evidence(declaration.file, declaration.line, declaration.quote or "the design"),
        *(Evidence(*files.locate(place), text) for place, text in violation.versions),
    ]
    return TraceFinding(
        violation.property,
        f"{file}:{line}: {message}" if files.are_several else message,
        violation.code,
        (ObjectName(violation.resource, violation.key),),
        None if files.are_several else line,
        evidence,
        advice=violation.advice,
        cause=violation.cause,
        sentence=violation.sentence,
    )


def _cite(place: int, files: Sources) -> str:
    file, line = files.locate(place)
    return f"{file}:{line}" if files.are_several else f"line {line}"
