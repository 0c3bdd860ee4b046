"""Checks the logs of a control plane."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain

from kubeproof.conformance.run.collector import without_collector
from kubeproof.conformance.run.format import Evidence, Judged, Violation
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput, Verdict
from kubeproof.conformance.systems.kubernetes.logs.clocks import CLOCKS_DIFFER_S, time_text
from kubeproof.conformance.systems.kubernetes.logs.facts import Listing, Malformed, Outcome, Sighting
from kubeproof.conformance.systems.kubernetes.logs.history import REMEMBERED
from kubeproof.conformance.systems.kubernetes.logs.judge import Judge
from kubeproof.conformance.systems.kubernetes.logs.order import Ordered
from kubeproof.conformance.systems.kubernetes.logs.properties import PROPERTIES, Finding, Property
from kubeproof.conformance.systems.kubernetes.logs.sources import Source, Sources
from kubeproof.conformance.systems.kubernetes.logs.watches import StreamReader


def judge(sources: Sequence[Source], limits: Limits) -> Judged:
    """Check files that belong to one history."""
    judge, files = Judge(), Sources(sources)
    try:
        if [each.reader for each in sources] == [StreamReader]:
            _follow(judge, files)
        else:
            with without_collector():
                _take_all(judge, files, limits)
        judge.end()
    except Malformed as error:
        raise InvalidInput(*files.place(error.place), str(error)) from error
    return _judged(judge, files)


def _take_all(judge: Judge, files: Sources, limits: Limits) -> None:
    """Check all facts in the order of their versions."""
    versioned, timed = Ordered[Sighting | Listing]("at"), Ordered[Outcome]("ended")
    for facts in files.facts(judge.context):
        versioned.add([fact for fact in facts if not isinstance(fact, Outcome)])
        timed.add([fact for fact in facts if type(fact) is Outcome])
    judge.begin(chain.from_iterable(timed))
    for block in versioned:
        limits.check()
        judge.take(block)


def _follow(judge: Judge, files: Sources) -> None:
    """Check a single watch, which may still go on, up to the first violation."""
    for facts in files.facts(judge.context):
        for fact in facts:
            if isinstance(fact, Sighting):
                judge.follow(fact)
        if any(judge.findings.found.values()):
            return


def _judged(judge: Judge, files: Sources) -> Judged:
    found = judge.findings.found
    not_judged = {each.id: why for each in PROPERTIES if (why := _why_not_checked(each, judge))}
    checked = [each for each in PROPERTIES if each.id not in not_judged]
    verdicts = {each.id: Verdict.VIOLATED if found[each.id] else Verdict.HOLDS for each in checked}
    violations = [_violation(each, finding, files) for each in checked for finding in found[each.id]]
    leaders = [
        {"lease": lease, "holder": holder or None, "from": time_text(began)} for lease, holder, began in judge.shared.tenures
    ]
    remark = "; ".join([*files.remarks, *_limits_of(judge)])
    return Judged(files.events, verdicts, violations, remark=remark, details={"leaders": leaders}, not_judged=not_judged)


def _why_not_checked(property_: Property, judge: Judge) -> str:
    findings = judge.findings
    if property_.needs_order and judge.history.went_back_at is not None:
        return "resourceVersions were given out twice"
    if findings.found[property_.id]:
        return ""
    return findings.obstacles.get(property_.id) or ("" if property_.id in findings.checked else f"no {property_.needs}")


def _limits_of(judge: Judge) -> Iterator[str]:
    """What has weakened the checks."""
    obstacles = [why for id_, why in judge.findings.obstacles.items() if not judge.findings.found[id_]]
    yield from dict.fromkeys(obstacles if judge.history.went_back_at is None else ())
    if (shown := judge.history.clocks.shown_s) >= 1:
        yield f"clocks differ by at least {shown:,.1f} s, so times within {shown + CLOCKS_DIFFER_S:,.1f} s prove nothing"
    if late := judge.history.too_late:
        yield f"{late:,} responses took longer than {REMEMBERED:,} changes and were not compared with the history"


def _violation(property_: Property, finding: Finding, files: Sources) -> Violation:
    """The line that completes the violation comes first, then those that explain it."""
    *earlier, last = [Evidence(*files.place(place), what) for place, what in finding.evidence]
    reason = finding.reason if files.are_several else f"line {last.line}: {finding.reason}"
    guard = dict(zip(("spec", "action", "guard"), property_.guard, strict=True)) if property_.guard else {}
    return Violation(property_.id, reason, [last, *earlier], guard)
