"""Lays out the results of `kubeproof failover`: one table of failures by outages, and the text below it."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from math import ceil, inf

from kubeproof.conformance.commands.failover.procedures import format_procedures, omit_repeated_risks
from kubeproof.conformance.failover.inputs.periods import format_seconds
from kubeproof.conformance.report.lines import abridge, detail, indent, keep_first, keep_whole, label_advice
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.results import format_verdict, make_printable
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.decision import Account, account_for, decide
from kubeproof.conformance.run.details.failover import REDUNDANT_BALANCER, STEPS_ACCEPTED, Excess, FailoverDetails, OutageTimes
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count, join_with_and

SUBJECTS = {
    "api-writes": "API writes",
    "service-writes": "API writes from pods",
    "kube-controller-manager": "controller manager",
    "kube-scheduler": "scheduler",
}
AMOUNTS = {
    "api-writes": "without API writes",
    "service-writes": "without API writes from pods",
    "leader": "without a leader",
    "pods-replaced": "until pods are replaced",
}
"""What each limit measures. The other keys of `require` are the user's operators."""
BROKEN = {
    STEPS_ACCEPTED: "maintenance gets stuck",
    "version-skew": "versions differ by more than Kubernetes supports",
    "leader": "several leaders are active",
}
"""What it means that a property is violated, if not by an outage."""
MARKS = {Verdict.VIOLATED: "over limit", Verdict.UNKNOWN: "undecided"}
ACCEPTED = "accepted"
PERMANENT = "permanent"
HAZARDS_HEAD = "hazards, which Kubernetes allows during such failures, and which do not change the verdict:"
NO_FIX = "no setting that was tried helps"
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
    if verdict is Verdict.UNKNOWN and rows[0].ignorable:
        names = json.dumps(rows[0].ignorable, ensure_ascii=False)
        body.append(
            f"next: if what is not modelled makes no difference to a failover, add `ignore: {names}` to your cluster file"
        )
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
        parts.append(_summarize_doubts(rows[0], [*names]))
    elif verdict is Verdict.HOLDS and len(rows) > len(accepted):
        parts.append(f"recovers from {'every other' if accepted else 'each'} failure{_state_limits(rows[0])}")
    if accepted:
        if verdict is Verdict.HOLDS:
            parts.append(f"passes only because you accept the outages of: {_name_some(accepted, NAMED_MAX)}")
        else:
            parts.append(f"you accept the outages of: {_name_some(accepted, NAMED_MAX)}")
    return verdict, "; ".join(parts)


def state_recovery(row: FailoverDetails) -> str:
    """Return why one failure has passed, without its name."""
    parts = [f"already degraded: {text}" for text in row.degraded[:1]]
    if row.excesses:
        parts.append(f"you accept this: {row.excesses[0].cause}")
    else:
        parts.append("the cluster recovers within your limits" if row.limits else "the cluster recovers")
    if row.procedure and row.procedure.risk:
        parts.append(row.procedure.risk)
    return "; ".join(parts)


def _name_amount(limit: str) -> str:
    return AMOUNTS.get(limit, f"without a leader of {limit}")


def _state_limits(row: FailoverDetails) -> str:
    if not row.limits:
        return "; any duration passes, as you have set no limit (the key `require`)"
    amounts = ", ".join(f"{format_seconds(seconds)} {_name_amount(name)}" for name, seconds in row.limits.items())
    return f" within your limits ({amounts})"


def _summarize_doubts(row: FailoverDetails, properties: Sequence[str]) -> str:
    """Return the open questions in words, since a user who has set no limit has never seen their keys."""
    if row.ignorable:
        return "the times below may be wrong, as a part of your input is not modelled"
    questions = []
    if amounts := [_name_amount(name) for name in properties if name in row.limits]:
        times, stay = ("time", "stays within your limit") if len(amounts) == 1 else ("times", "stay within your limits")
        questions.append(f"whether the {times} {join_with_and(amounts)} {stay}")
    for name in properties:
        if name in row.limits:
            continue
        if name in AMOUNTS or name in row.operators:
            questions.append("whether the cluster recovers")
        elif name == STEPS_ACCEPTED:
            questions.append("whether the maintenance finishes")
        else:
            questions.append(f"whether {name} holds")
    return f"undecided {join_with_and(dict.fromkeys(questions))}"


def _summarize_violations(rows: Sequence[FailoverDetails]) -> Iterator[str]:
    """Yield the failures after which an outage never ends, the limits that other outages exceed, and what else is violated."""
    endless = []
    exceeded = []
    others: dict[str, list[str]] = {}
    for row in rows:
        outages = [excess for excess in row.excesses if excess.verdict is Verdict.VIOLATED and excess.measures]
        for excess in outages:
            if row.times[excess.measures[0]].worst is None:
                endless.append(row.failure)
            else:
                exceeded.append(excess.property)
        timed = {excess.property for excess in outages}
        for name, own in (row.properties or {}).items():
            if own is Verdict.VIOLATED and name not in timed:
                others.setdefault(name, []).append(row.failure)
    if endless:
        quoted = [f'"{failure}"' for failure in dict.fromkeys(endless)]
        yield f"does not recover from {_name_some(quoted, NAMED_MAX)}"
    if exceeded:
        yield f"too long {join_with_and(map(_name_amount, dict.fromkeys(exceeded)))}"
    for name, failures in others.items():
        problem = BROKEN.get(name, f"your invariant {name} is violated")
        yield problem if len(failures) == len(rows) else f"{problem} in: {_name_some(failures, NAMED_MAX)}"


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
    if mark == MARKS[Verdict.VIOLATED] and times.worst is None:
        mark = ""  # A permanent outage needs no limit.
    elif mark == MARKS[Verdict.UNKNOWN] and times.doubt:
        mark = ""  # The cell says that the maximum is unknown.
    elif mark == MARKS[Verdict.UNKNOWN] and _may_exceed_limit(row, name):
        mark = "maybe over limit"
    return ", ".join(filter(None, (format_times(times), _format_pods(times), mark)))


def _may_exceed_limit(row: FailoverDetails, name: str) -> bool:
    limits = [row.limits.get(excess.property, inf) for excess in row.excesses if name in excess.measures]
    return (row.times[name].worst or 0) > min(limits)


def format_times(times: OutageTimes) -> str:
    """Return the typical time and the bound."""
    if times.worst is None:
        return PERMANENT
    if not times.worst and not times.doubt:
        return "0 s"
    bound = "max unknown" if times.doubt else f"max {ceil(times.worst)} s"
    if times.typical is None:
        return "unknown" if times.doubt else bound
    # A bare 0 s would contradict the lost pods beside it.
    return f"{times.typical:.0f} s ({bound})" if round(times.typical) else f"usually 0 s ({bound})"


def explain_outages(rows: Sequence[FailoverDetails], *, verbose: bool = True, holds: bool = False) -> Iterator[str]:
    """Yield the causes and fixes, then what else can happen, and the assumptions. What failures have in common stands once.

    Without `verbose`, the times that end within their limits are not explained. If the cluster `holds`, a balancer that is
    assumed never to fail is named even in the brief output.
    """
    rows = [*omit_repeated_risks(rows)]
    causes = _merge_explanations(rows, partial(explain_row, verbose=verbose))
    yield from abridge(causes, _merge_explanations(rows, partial(_explain_excesses, has_consequences=False)))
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
    yield from (f"warning: {text}" for text in rows[0].unsafe_timers)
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
    return abridge(lines, [HAZARDS_HEAD, *brief])


def _explain_missing_hazards(rows: Sequence[FailoverDetails]) -> Iterator[str]:
    """Yield the limit of the search for hazards, so that nobody takes one that is not named for impossible."""
    most = rows[0].hazards_states_max
    hazards = [hazard for row in rows for hazard in row.hazards]
    explaining = "`kubeproof failover FILE --search` shows how each hazard happens and what prevents it"
    has_workload_hazards = any(hazard.workload not in SUBJECTS for hazard in hazards)
    if any(hazard.workload in SUBJECTS for hazard in hazards):
        yield "the hazards of coordinated leader election have a search of their own; -v prints its command for each"
    if stop := rows[0].hazards_incomplete:
        yield f"the search for hazards has stopped, so some may be missing: {stop}; raise that limit to finish it"
        if has_workload_hazards:
            yield explaining
    elif has_workload_hazards and most:
        yield f"{explaining}; it may also find more than this quick search of at most {most:,} states"
    elif has_workload_hazards:
        yield explaining
    elif most:
        search = f"a quick search of at most {most:,} states"
        yield f"{search} found no hazard for your workloads, such as surplus pods; --search looks further"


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
    from kubeproof.impl.scheduler.plugins.volume_binding import NOT_NEAR  # The command starts without the scheduler.

    if NOT_NEAR in excess.cause:
        return (
            f"{NO_FIX}: the pod can run only where its PersistentVolume is, such as in one zone; "
            "use storage that the remaining nodes can attach"
        )
    return NO_FIX


def _merge_explanations(rows: Sequence[FailoverDetails], explain: Callable[[FailoverDetails], Iterable[str]]) -> Iterator[str]:
    for lines, alike in _group_explanations(rows, explain).items():
        yield f"{_name_some([row.failure for row in alike], NAMED_MAX)}:"
        yield from (f"  {line}" for line in lines)


def _omit_consequences(row: FailoverDetails) -> list[Excess]:
    """Return the excesses without those that only repeat why API writes may never resume. The table still has them."""
    writes = row.times["api-writes"]
    main = next((excess for excess in row.excesses if "api-writes" in excess.measures), None)
    if main is None or (writes.worst is not None and not writes.doubt):
        return row.excesses

    def follows(excess: Excess) -> bool:
        if excess is main or not excess.measures or excess.verdict is not main.verdict:
            return False
        own = [row.times[name] for name in excess.measures]
        if writes.worst is None:
            has_same_cause = all(times.worst is None and times.cause == writes.cause for times in own)
        else:
            has_same_cause = all(times.worst is not None and times.doubt == writes.doubt for times in own)
        return has_same_cause and (excess.fix == main.fix or bool(excess.fix and main.fix and excess.fix in main.fix))

    return [excess for excess in row.excesses if not follows(excess)]


def _explain_excesses(row: FailoverDetails, *, has_consequences: bool = True) -> Iterator[str]:
    excesses = row.excesses if has_consequences else _omit_consequences(row)
    if row.latency:
        yield from row.latency.sentences
    if row.accepted is not None:
        yield f"you accept this ({row.accepted}):" if row.accepted else "you accept this, under `accept` in your cluster file:"
        for excess in excesses:
            is_open = (row.properties or {}).get(excess.property) is Verdict.UNKNOWN and not excess.measures
            yield f"undecided: {excess.cause}" if is_open else f"  {excess.cause}"
        return
    fixes: dict[str | None, list[str]] = {}
    for excess in excesses:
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
            others.setdefault(times.cause, []).append(name_column(row, name))
    yield from (f"{_name_some(names, NAMED_MAX)}: {cause}" for cause, names in others.items())


def _name_some(names: Sequence[str], most: int) -> str:
    text = "; ".join(names[:most])
    return f"{text} and {format_count(len(names) - most, 'other')}" if len(names) > most else text
