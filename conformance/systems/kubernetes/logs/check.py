"""Judges the logs of a control plane."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain

from kubeproof.conformance.run.collector import without_collector
from kubeproof.conformance.run.format import Evidence, Judged, Violation
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.facts import Fact, Shown
from kubeproof.conformance.systems.kubernetes.logs.judge import Judge
from kubeproof.conformance.systems.kubernetes.logs.order import Ordered
from kubeproof.conformance.systems.kubernetes.logs.properties import Finding, Property
from kubeproof.conformance.systems.kubernetes.logs.sources import Source, Sources
from kubeproof.conformance.systems.kubernetes.logs.streams import Streams
from kubeproof.conformance.systems.kubernetes.logs.undated import UNDATED, Timeline, Undated
from kubeproof.conformance.systems.kubernetes.logs.watches import StreamReader


def judge(sources: Sequence[Source], limits: Limits) -> Judged:
    """Judge files that belong to one history."""
    judge, files = Judge(), Sources(sources)
    streams = Streams(judge.streamed)
    if [each.reader for each in sources] == [StreamReader]:
        _follow(judge, files, streams)
    else:
        with without_collector():
            _take_all(judge, files, streams, limits)
    judge.end()
    return _judged(judge, files)


def _take_all(judge: Judge, files: Sources, streams: Streams, limits: Limits) -> None:
    """Judge all facts in the order of their versions."""
    dated, undated = Ordered[Fact]("at"), Ordered[Undated]("ended")
    for facts in files.facts(streams):
        dated.add([fact for fact in facts if type(fact) not in UNDATED])
        undated.add([fact for fact in facts if isinstance(fact, UNDATED)])
    for stream in streams.opened:
        if stream.shows_all:
            judge.history.add(stream)
    timeline = Timeline(chain.from_iterable(undated), judge.history.clocks)
    for facts in dated:
        limits.check()
        judge.take(facts, timeline)
    judge.take_rest(timeline)


def _follow(judge: Judge, files: Sources, streams: Streams) -> None:
    """Judge a single watch, which may still go on, up to the first violation."""
    for facts in files.facts(streams):
        for fact in facts:
            if isinstance(fact, Shown):
                judge.follow(fact)
        if any(each.findings for each in judge.properties):
            return


def _judged(judge: Judge, files: Sources) -> Judged:
    judged = [each for each in judge.properties if not each.not_judged]
    verdicts = {each.id: Verdict.VIOLATED if each.findings else Verdict.HOLDS for each in judged}
    not_judged = {each.id: each.not_judged for each in judge.properties if each.not_judged}
    violations = [_violation(each, finding, files) for each in judged for finding in each.findings]
    leaders = [{"lease": lease, "holder": holder or None, "from": began} for lease, holder, began in judge.history.tenures]
    remark = "; ".join(files.remarks)
    return Judged(files.events, verdicts, violations, remark=remark, details={"leaders": leaders}, not_judged=not_judged)


def _violation(property_: Property, finding: Finding, files: Sources) -> Violation:
    """The line that completes the violation comes first, then those that explain it."""
    *earlier, last = [Evidence(*files.place(place), what) for place, what in finding.evidence]
    reason = finding.reason if files.are_several else f"line {last.line}: {finding.reason}"
    guard = dict(zip(("spec", "action", "guard"), property_.guard, strict=True))
    return Violation(property_.id, reason, [last, *earlier], guard)
