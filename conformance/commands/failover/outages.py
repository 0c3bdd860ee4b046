"""Lays out the results of `kubeproof failover`: one table of failures by outages, and the text below it."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from math import ceil

from kubeproof.conformance.commands.failover.procedures import format_procedures
from kubeproof.conformance.failover.periods import format_seconds
from kubeproof.conformance.report.lines import abridge, detail, indent, keep_first, keep_whole, label_advice
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.results import format_verdict, make_printable
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.decision import Account, account_for, decide
from kubeproof.conformance.run.details.failover import REDUNDANT_BALANCER, Excess, FailoverDetails, OutageTimes
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count, join_with_and

SUBJECTS = {
    "api-writes": "API writes",
    "service-writes": "API writes from pods",
    "kube-controller-manager": "controller manager",
    "kube-scheduler": "scheduler",
}
LIMITS = {
    "api-writes": "the time without API writes",
    "service-writes": "the time without API writes from pods",
    "leader": "the time without a leader",
    "pods-replaced": "the time until pods are replaced",
}
MARKS = {Verdict.VIOLATED: "over limit", Verdict.UNKNOWN: "undecided"}
ACCEPTED = "accepted"
PERMANENT = "permanent"
AFTER_UNREAD_INPUT = (
    "next: what is not modelled prevents a verdict; supply what its line asks for, "
    "or list it under `ignore` if it makes no difference (`kubeproof help reference/control-plane.md`)"
)
NO_FIX = "no setting that was tried helps"
VOLUME_CONFLICT = "didn't match PersistentVolume's node affinity"
"""The scheduler's words for a node that cannot use a pod's volume."""
NAMED_MAX = 3
WORKLOAD_COLUMNS_MAX = 4
CELL_WIDTH_MIN = 14
"""Five such columns fit into a terminal of 80."""


def format_cluster(results: Sequence[Result]) -> list[str]:
    """Return the verdict on a cluster, its table, and what to do. A result that is about no failure follows by itself."""
    others = [line for result in results if not list_rows([result]) for line in Presenter(result).format_text()]
    rows = list_rows(results)
    if not rows:
        return others
    verdict, outcome = summarize_cluster(results)
    seconds = sum(result.seconds for result in results)
    versions = join_with_and(rows[0].versions or [rows[0].release])
    figures = f"{format_count(len(rows), 'failure')} tried, Kubernetes {versions}, {seconds:.2f} s"
    heading = f"{results[0].subject}  ({figures})  {outcome}".rstrip()
    # No cell stands for these, such as a required property that was not checked.
    unchecked = dict.fromkeys(
        gap.reason for result in results if list_rows([result]) for gap in result.gaps if gap.kind is GapKind.UNCHECKED
    )
    defects = [f"already degraded: {text}" for text in rows[0].degraded]
    table = tabulate(tabulate_outages(rows), heads=1, narrowest=CELL_WIDTH_MIN)
    body = [*defects, *table, *unchecked, *explain_outages(rows, holds=verdict is Verdict.HOLDS)]
    is_unread = any(gap.kind is GapKind.UNREAD for result in results for gap in result.gaps)
    if verdict is Verdict.UNKNOWN and is_unread and rows[0].not_modelled:
        body.append(AFTER_UNREAD_INPUT)
    return [f"{format_verdict(verdict)}  {make_printable(heading)}", *indent(body, ""), *others]


def summarize_cluster(results: Sequence[Result]) -> tuple[Verdict, str]:
    """Return the verdict on all failures of a cluster, and the reason for it in a few words."""
    account = Account()
    for result in results:
        account.extend(account_for(result, result.subject))
    verdict = decide(account).verdict
    rows = list_rows(results)
    parts = []
    if rows and rows[0].degraded:
        parts.append("already degraded")
    names = dict.fromkeys(name for row in rows for name, own in (row.properties or {}).items() if own is verdict)
    accepted = [row.failure for row in rows if row.accepted is not None]
    if verdict is Verdict.VIOLATED:
        parts += _summarize_violations([row for row in rows if row.accepted is None])
    elif verdict is Verdict.UNKNOWN and names:
        parts.append(f"undecided: {_name_open_questions(names)}")
    elif verdict is Verdict.HOLDS and len(rows) > len(accepted):
        limits = ", ".join(f"{name} {format_seconds(seconds)}" for name, seconds in rows[0].limits.items())
        within = f"within the limits ({limits})" if limits else "(no limit is set in `require`)"
        parts.append(f"recovers from {'every other' if accepted else 'each'} failure {within}")
    if accepted:
        parts.append(f"accepted: {_name_some(accepted, NAMED_MAX)}")
    return verdict, "; ".join(parts)


def _name_open_questions(properties: Iterable[str]) -> str:
    """Return the properties in words, since a user who has set no limit has never seen their keys."""
    return join_with_and(LIMITS.get(name, name) for name in properties)


def _summarize_violations(rows: Sequence[FailoverDetails]) -> Iterator[str]:
    """Yield the failures after which an outage never ends, the limits that other outages exceed, and what else is violated."""
    endless = []
    exceeded = []
    others = []
    for row in rows:
        outages = [excess for excess in row.excesses if excess.verdict is Verdict.VIOLATED and excess.measures]
        for excess in outages:
            if row.times[excess.measures[0]].worst is None:
                endless.append(row.failure)
            else:
                exceeded.append(excess.property)
        timed = {excess.property for excess in outages}
        others += [name for name, own in (row.properties or {}).items() if own is Verdict.VIOLATED and name not in timed]
    if endless:
        yield f"does not recover: {_name_some([*dict.fromkeys(endless)], NAMED_MAX)}"
    if exceeded:
        yield f"limits exceeded: {', '.join(dict.fromkeys(exceeded))}"
    if others:
        yield f"violated: {', '.join(dict.fromkeys(others))}"


def list_rows(results: Iterable[Result]) -> list[FailoverDetails]:
    """Return the failures that were checked."""
    return [result.details for result in results if isinstance(result.details, FailoverDetails)]


def tabulate_outages(rows: Sequence[FailoverDetails]) -> list[list[str]]:
    """Return the table with its heads."""
    columns = choose_columns(rows)
    return [["failure", *columns], *[[row.failure, *[format_cell(row, names) for names in columns.values()]] for row in rows]]


def choose_columns(rows: Sequence[FailoverDetails]) -> dict[str, list[str]]:
    """Return the keys of `times` under each head. Of many workloads, those that fare alike share a column."""
    others = [name for name in rows[0].times if name in SUBJECTS or name in rows[0].operators]
    workloads = [name for name in rows[0].times if name not in others]
    groups: dict[object, list[str]] = {}
    for name in workloads:
        fate = tuple((row.times[name].worst is None, _mark(row, name), _may_be_down(row.times[name])) for row in rows)
        groups.setdefault(fate if len(workloads) > WORKLOAD_COLUMNS_MAX else name, []).append(name)
    columns = {name_column(rows[0], name): [name] for name in others}
    return columns | {_name_workloads(names): names for names in groups.values()}


def _name_workloads(names: Sequence[str]) -> str:
    return f"{_name_some(names, 1)} {'lacks' if len(names) == 1 else 'lack'} pods"


def name_column(row: FailoverDetails, name: str) -> str:
    """Return the head for a key of `times`: what is lacking during its outage."""
    if name in row.operators:
        return f"no leader of {name}"
    return f"no {SUBJECTS[name]}" if name in SUBJECTS else _name_workloads([name])


def _may_be_down(times: OutageTimes) -> bool:
    return times.pods is not None and 0 < times.pods.replicas == times.pods.most


def _format_pods(times: OutageTimes) -> str:
    """Return how much of a workload is missing."""
    pods = times.pods
    if pods is None or not pods.most:
        return ""
    if _may_be_down(times):
        lost = "its only pod" if pods.replicas == 1 else f"all {pods.replicas} pods"
        return lost if pods.certain else f"possibly {lost}"
    return f"{'' if pods.certain else 'up to '}{pods.most} of {pods.replicas} pods"


def find_excess(row: FailoverDetails, name: str) -> Verdict | None:
    """Return the verdict of an outage that does not keep its limit."""
    return next((excess.verdict for excess in row.excesses if name in excess.measures), None)


def _mark(row: FailoverDetails, name: str) -> str:
    verdict = find_excess(row, name)
    if verdict and row.accepted is not None:
        return ACCEPTED
    return MARKS[verdict] if verdict else ""


def format_cell(row: FailoverDetails, names: Sequence[str]) -> str:
    """Return the longest time of some outages, the pods that are missing, and whether that is too long."""
    name = max(names, key=lambda name: row.times[name].worst or 0)
    times = row.times[name]
    mark = _mark(row, name)
    if times.worst is None and mark == MARKS[Verdict.VIOLATED]:  # That needs no limit.
        mark = ""
    return ", ".join(filter(None, (format_times(times), _format_pods(times), mark)))


def format_times(times: OutageTimes) -> str:
    """Return the typical time and the bound."""
    if times.worst is None:
        return PERMANENT
    if not times.worst and not times.doubt:
        return "0 s"
    bound = "max unknown" if times.doubt else f"max {ceil(times.worst)} s"
    return bound if times.typical is None else f"{times.typical:.0f} s ({bound})"


def explain_outages(rows: Sequence[FailoverDetails], *, verbose: bool = True, holds: bool = False) -> Iterator[str]:
    """Yield the causes and fixes, then what else can happen, and the assumptions. What failures have in common stands once.

    Without `verbose`, the times that end within their limits are not explained. If the cluster `holds`, a balancer that is
    assumed never to fail is named even in the brief output.
    """
    causes = _merge_explanations(rows, partial(explain_row, verbose=verbose))
    yield from abridge(causes, _merge_explanations(rows, _explain_excesses))
    yield from format_remarks(rows, verbose=verbose, holds=holds)


def group_excesses(rows: Sequence[FailoverDetails]) -> dict[tuple[str, ...], list[FailoverDetails]]:
    """Return the causes and fixes of what exceeds a limit or never recovers, each with the failures that share them."""
    return _group_explanations(rows, _explain_excesses)


def format_remarks(rows: Sequence[FailoverDetails], *, verbose: bool = True, holds: bool = False) -> Iterator[str]:
    """Yield the risks of procedures, what else can happen, and the assumptions."""
    yield from format_procedures(rows, with_steps=verbose)
    if disruptive := [row.failure for row in rows if row.forces_election]:
        yield f"without PreVote, a returning member of etcd may depose a healthy leader ({_name_some(disruptive, NAMED_MAX)})"
        yield label_advice("  fix", "give etcd --pre-vote=true")
    notes: dict[str, list[str]] = {}
    for row in rows:
        for note in row.notes:
            notes.setdefault(note, []).append(row.failure)
    yield from detail([f"note: {note} ({_name_some(failures, NAMED_MAX)})" for note, failures in notes.items()], "note")
    yield from _format_hazards(rows)
    yield from _explain_missing_hazards(rows)
    omitted = [f"not modelled: {text}" for text in rows[0].not_modelled]
    is_undecided = any(row.not_judged for row in rows)
    yield from omitted if is_undecided else keep_first(omitted, 1, "more unmodelled part")
    decisive = [text for text in rows[0].assumptions_made if holds and text.startswith(REDUNDANT_BALANCER)]
    yield from (f"assumed: {text}" for text in decisive)
    yield from detail([f"assumed: {text}" for text in rows[0].assumptions_made if text not in decisive], "assumption")


def _format_hazards(rows: Sequence[FailoverDetails]) -> list[str]:
    hazards = {(hazard.workload, hazard.id): hazard for row in rows for hazard in row.hazards}.values()
    lines = []
    for hazard in hazards:
        lines.append(f"hazard {hazard.id} of a {hazard.workload}: {hazard.sentence}")
        lines.append(keep_whole(f"  steps and prevention: {hazard.command}"))
    sentences = {hazard.id: hazard.sentence for hazard in hazards}
    brief = [f"  {id_}: {sentence}" for id_, sentence in sentences.items()]
    return abridge(lines, ["Kubernetes also allows these hazards, which fail no check (-v has a command for each):", *brief])


def _explain_missing_hazards(rows: Sequence[FailoverDetails]) -> Iterator[str]:
    """Yield the limit of the search for hazards, so that nobody takes one that is not named for impossible."""
    if stop := rows[0].hazards_incomplete:
        yield f"the search for hazards has stopped, so some may be missing: {stop}; raise the limit, or use --search"
    elif most := rows[0].hazards_states_max:
        yield f"the search for hazards stops after {most:,} states, and can miss some; --search goes further"


def _group_explanations(
    rows: Sequence[FailoverDetails], explain: Callable[[FailoverDetails], Iterable[str]]
) -> dict[tuple[str, ...], list[FailoverDetails]]:
    explained: dict[tuple[str, ...], list[FailoverDetails]] = {}
    for row in rows:
        if lines := tuple(explain(row)):
            explained.setdefault(lines, []).append(row)
    return {(*lines, *_offer_acceptance(alike)): alike for lines, alike in explained.items()}


def _offer_acceptance(rows: Sequence[FailoverDetails]) -> Iterator[str]:
    """Yield how to accept some failures with the same causes, if no fix is known for one of these."""
    if rows[0].accepted is None and any(map(_lacks_fix, rows[0].excesses)):
        names = json.dumps([row.failure for row in rows[:NAMED_MAX]], ensure_ascii=False)
        others = ", and likewise the other failures" if len(rows) > NAMED_MAX else ""
        yield label_advice("  or", f"if you can live with this, add `accept: {names}` to your cluster file{others}")


def _lacks_fix(excess: Excess) -> bool:
    return excess.verdict is Verdict.VIOLATED and bool(excess.measures) and not excess.fix


def _advise_without_fix(excess: Excess) -> str:
    if VOLUME_CONFLICT in excess.cause:
        return (
            f"{NO_FIX}: the pod can run only where its PersistentVolume is, such as in one zone; "
            "use storage that the remaining nodes can attach"
        )
    return NO_FIX


def _merge_explanations(rows: Sequence[FailoverDetails], explain: Callable[[FailoverDetails], Iterable[str]]) -> Iterator[str]:
    for lines, alike in _group_explanations(rows, explain).items():
        yield f"{_name_some([row.failure for row in alike], NAMED_MAX)}:"
        yield from (f"  {line}" for line in lines)


def _explain_excesses(row: FailoverDetails) -> Iterator[str]:
    if row.latency:
        yield from row.latency.sentences
    if row.accepted is not None:
        yield f"accepted: {row.accepted or 'no reason given'}"
        for excess in row.excesses:
            is_open = (row.properties or {}).get(excess.property) is Verdict.UNKNOWN and not excess.measures
            yield f"undecided: {excess.cause}" if is_open else f"  {excess.cause}"
        return
    fixes: dict[str | None, list[str]] = {}
    for excess in row.excesses:
        cause = excess.cause if excess.verdict is Verdict.VIOLATED else f"undecided: {excess.cause}"
        fixes.setdefault(_advise_without_fix(excess) if _lacks_fix(excess) else excess.fix, []).append(cause)
    if row.excesses and row.procedure and row.procedure.beside and row.procedure.risk:
        yield row.procedure.risk
    for fix, causes in fixes.items():
        yield from dict.fromkeys(causes)
        if fix:
            yield label_advice("  fix", fix)


def explain_row(row: FailoverDetails, *, verbose: bool) -> Iterator[str]:
    """Yield the excesses of a failure with their fixes, and why anything else never recovers or, if verbose, takes time."""
    yield from _explain_excesses(row)
    others: dict[str, list[str]] = {}
    for name, times in row.times.items():
        if times.cause and not _mark(row, name) and (verbose or times.worst is None):
            others.setdefault(times.cause, []).append(SUBJECTS.get(name, name))
    yield from (f"{_name_some(names, NAMED_MAX)}: {cause}" for cause, names in others.items())


def _name_some(names: Sequence[str], most: int) -> str:
    text = "; ".join(names[:most])
    return f"{text} and {format_count(len(names) - most, 'other')}" if len(names) > most else text
