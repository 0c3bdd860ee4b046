"""The entry point of the checker for `raft-facts` traces, which `kubeproof check` calls with one or several files.

A fact is a line about one state change of a Raft node. `order` does the checking. This module turns its outcome into an
account of each property: a violation gets the lines that prove it, and advice if a misplaced hook could be the cause.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, Recording, stop_at_rejection
from kubeproof.conformance.run.reading.ndjson import is_regular_file
from kubeproof.conformance.run.reading.skipped_lines import get_skipped_lines
from kubeproof.conformance.run.reading.unread import UnreadKey, UnreadKeys, get_unread_keys
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.raft.facts import votes
from kubeproof.conformance.systems.raft.facts.certain import CERTAIN, reopen_with_crashes
from kubeproof.conformance.systems.raft.facts.cluster import NO_DATA, FactCluster, Unlogged
from kubeproof.conformance.systems.raft.facts.lines import Fact, Start, Stored, normalize_vote
from kubeproof.conformance.systems.raft.facts.machines import Clock
from kubeproof.conformance.systems.raft.facts.omissions import Omissions
from kubeproof.conformance.systems.raft.facts.order import LINE_BITS, Declarations, Failure, Order, extract_line
from kubeproof.conformance.systems.raft.facts.reader import FactReader
from kubeproof.conformance.systems.raft.facts.sentences import describe_fact
from kubeproof.conformance.systems.raft.facts.streams import FactStream, split_groups
from kubeproof.conformance.systems.raft.trace.contents import describe_nodes, name_nodes
from kubeproof.conformance.systems.raft.trace.guards import APPLIES_COMMITTED
from kubeproof.conformance.systems.raft.trace.node import format_voters
from kubeproof.conformance.systems.raft.trace.properties import DURABLE_STATE, LOG_MATCHING, STATE_MACHINE_SAFETY
from kubeproof.conformance.systems.raft.trace.violation import WrongEvent
from kubeproof.conformance.workers.interruptions import make_gap

if TYPE_CHECKING:
    from kubeproof.conformance.systems.raft.facts.partial import PartialCluster

CLOCK_SKEW = Demand(DemandKind.LIMIT, "--clock-skew", "--clock-skew applies to no fact", "give each fact a `time`, or remove it")


def judge(recordings: Sequence[Recording], limits: Limits, *, merges: bool, clock_skew: float | None = None) -> CheckedTrace:
    """Check the files, and return their account. Raises InvalidInput for a damaged trace.

    With `merges`, the facts of different nodes may be in any order. `clock_skew` replaces that of the version lines.
    """
    try:
        trace = _check_groups(recordings, limits, merges=merges, clock_skew=clock_skew)
    except InvalidInput:
        if certain := _find_certain_violation(recordings, limits, merges=merges):
            return certain
        raise
    if get_skipped_lines().are_all_after(recordings[0].path, trace.details.line or None):
        return trace
    return _find_certain_violation(recordings, limits, merges=merges) or trace


def _find_certain_violation(recordings: Sequence[Recording], limits: Limits, *, merges: bool) -> CheckedTrace | None:
    """Return the account of a violation that no unread line can explain. A pipe cannot be read again for that."""
    if not get_skipped_lines().unread or not all(is_regular_file(path) for path, _ in recordings):
        return None
    with UnreadKeys().collect(), suppress(InvalidInput):  # The first check has reported the keys and the errors.
        readers = [reopen_with_crashes(path, limits) for path, _ in recordings]
        for group, streams in split_groups(readers):
            declared = _collect_declarations(readers, None, merges=merges)
            result = _GroupCheck(recordings, group, streams, declared, merges=merges).check_partly()
            if any(finding.property in CERTAIN for finding in result.findings):
                return result._replace(is_certain=True)
    return None


def _check_groups(recordings: Sequence[Recording], limits: Limits, *, merges: bool, clock_skew: float | None) -> CheckedTrace:
    readers = [FactReader(path, blocks, limits) for path, blocks in recordings]
    results: list[CheckedTrace] = []
    subjects = Account()
    errors: list[InvalidInput] = []
    for group, streams in split_groups(readers):
        declared = _collect_declarations(readers, clock_skew, merges=merges)
        try:
            check = _GroupCheck(recordings, group, streams, declared, merges=merges)
            result = check.run()
        except InvalidInput as error:  # It must not hide the violation of another group.
            errors.append(error)
            continue
        if result.findings:
            results = [result._replace(events=result.events + sum(earlier.events for earlier in results))]
            errors.clear()
            break
        results.append(result)
        subjects.extend(check.account_for_subject(result.account))
    if errors:
        raise errors[0]
    total = results[0] if len(results) == 1 else _sum_groups(results, subjects)
    if clock_skew is not None:
        total.account.demands.append(CLOCK_SKEW)
    return total._replace(remarks=[*total.remarks, *(reader.remark for reader in readers)])


def _collect_declarations(readers: Sequence[FactReader], skew: float | None, *, merges: bool) -> Declarations:
    versions = [version for reader in readers for version in reader.versions]
    if skew is None:
        skew = max((version.clock_skew for version in versions if version.clock_skew is not None), default=None)
    is_ordered = any(version.ordered for version in versions)
    quorums = [sizes for version in versions for sizes in version.quorums]
    return Declarations(is_ordered, Clock(is_ordered and not merges, skew), quorums)


def _sum_groups(results: Sequence[CheckedTrace], subjects: Account) -> CheckedTrace:
    """Return the account of several groups. A property is checked if some group could have violated it."""
    account = Account()
    account.extend(subjects)
    for result in results:
        account.extend(result.account)
    account.checked = list(dict.fromkeys(account.checked))
    account.outside = {name: reason for name, reason in account.outside.items() if name not in account.checked}
    account.gaps = list(dict.fromkeys(account.gaps))
    events = sum(result.events for result in results)
    assumptions = sum(result.assumptions for result in results)
    remarks = [remark for result in results for remark in result.remarks]
    return CheckedTrace(events, account, assumptions, remarks, CheckDetails(rules="raft", contents=f"{len(results):,} groups"))


class _GroupCheck:
    """The check of one Raft group: by all rules if its facts are complete, and otherwise by those of `partial`."""

    def __init__(
        self,
        recordings: Sequence[Recording],
        group: str | None,
        streams: list[FactStream],
        declared: Declarations,
        *,
        merges: bool,
    ) -> None:
        self._recordings = recordings
        self._name = "the facts without a group" if group is None else f"group {group}"
        self._prefix = "" if group is None else f"in group {shortened(group)}, "
        self._streams = streams
        self._declared = declared
        self._merges = merges
        self._omissions = Omissions(streams)
        self._unread = get_unread_keys()

    def run(self) -> CheckedTrace:
        """Return the account of the group. Raises InvalidInput."""
        if self._declared.clock.skew is None:
            self._unread.dismiss("time")
        if Stored not in self._omissions.hooks:
            self._unread.dismiss("write")
        return self.check_partly() if self._omissions.hide_state() else self._check_fully()

    def account_for_subject(self, own: Account) -> Account:
        """Return whether the group, whose check has the account `own`, was checked or was idle. No other vouches for it."""
        problem = f"no property can be checked in {shortened(self._name)}"
        subject = Demand(DemandKind.PART, self._name, problem, "print the same kinds of fact for all groups")
        account = Account(demands=[subject])
        if decide(own).properties:
            account.used.add(subject)
        elif self._omissions.show_idleness():
            account.excused.add(subject)
        return account

    def _check_fully(self) -> CheckedTrace:
        order = Order(self._streams, self._declared, merges=self._merges)
        cluster = order.cluster
        try:
            if self._merges:
                order.merge()
            else:
                order.follow()
        except LimitReached as limit:
            return self._summarize(cluster, order.count, make_gap(limit, order.count))
        except Failure as failure:
            return self._explain_failure(order, failure)
        if violation := votes.find_confirmed_doubt(cluster):
            return self._reject(cluster, order.count, violation)
        if STATE_MACHINE_SAFETY.id in cluster.checked and STATE_MACHINE_SAFETY.id in cluster.not_judged():
            self._unread.note_omission(self._recordings[0].path, None, "data", NO_DATA)
        advice = "give the files of all nodes, with --merge; for a node that never runs, print a start"
        gaps = [
            self._make_gap(number, f"expected facts of node {node}, which is named here: {advice}")
            for node, number in cluster.expected.items()
            if node not in cluster.nodes
        ]
        result = self._summarize(cluster, order.count, *gaps[:1])
        if order.has_times:
            result.account.used.add(CLOCK_SKEW)
        return result._replace(remarks=[*_list_unchecked_parts(cluster), self._omissions.advise({*result.account.checked})])

    def _explain_failure(self, order: Order, failure: Failure) -> CheckedTrace:
        cluster = order.cluster
        error = failure.error
        if isinstance(error, Unlogged):
            return self.check_partly(self._make_gap(failure.number, str(error)))
        if not isinstance(error, WrongEvent):
            raise InvalidInput(*self._place(failure.number), str(error)) from error
        if error.property == DURABLE_STATE.id and (misnamed := _find_misnamed_state(cluster, failure.fact, self._unread)):
            return self._summarize(cluster, order.count, misnamed.make_gap())
        violation = votes.find_first_wrong_step(cluster, _locate_violation(cluster, failure, error))
        count = order.count + 1 if self._merges else order.count  # `merge` has not counted the failing fact.
        return self._reject(cluster, count, violation, _explain(cluster, violation), _advise(cluster, violation))

    def check_partly(self, *gaps: Gap) -> CheckedTrace:
        """Check what the facts show. `gaps` has what is missing, if that is less than a whole kind of fact or the past."""
        from kubeproof.conformance.systems.raft.facts.partial import PartialCluster

        cluster = PartialCluster(self._omissions, {id_ for stream in self._streams for id_ in stream.ids}, self._declared.clock)
        try:
            cluster.check(self._streams)
        except LimitReached as limit:
            gaps = (*gaps, make_gap(limit, cluster.count))
        except Failure as failure:
            assert isinstance(failure.error, WrongEvent)
            return self._reject(cluster, cluster.count, _locate_violation(cluster, failure, failure.error))
        result = self._summarize(cluster, cluster.count, *gaps)
        if cluster.has_times:
            result.account.used.add(CLOCK_SKEW)
        return result._replace(remarks=[self._omissions.advise(cluster.checked)])

    def _summarize(self, cluster: FactCluster | PartialCluster, count: int, *gaps: Gap) -> CheckedTrace:
        account = Account([checked.id for checked in cluster.judged()], outside=dict(cluster.not_judged()))
        account.gaps += [*gaps, *self._unread.list_gaps("data", (STATE_MACHINE_SAFETY.id, LOG_MATCHING.id))]
        details = CheckDetails(rules="raft", contents=_describe_contents(cluster))
        return CheckedTrace(count, account, cluster.assumptions, details=details)

    def _reject(
        self, cluster: FactCluster | PartialCluster, count: int, violation: WrongEvent, cause: str = "", advice: str = ""
    ) -> CheckedTrace:
        causes = [cause for cause in violation.evidence if cause.line != violation.line]
        shown = (*causes, (violation.line, shortened(violation.happened)))
        finding = violation.make_finding()
        result = self._summarize(cluster, count)
        result.account.findings.append(
            finding._replace(
                message=self._prefix + finding.message,
                sentence=self._prefix + finding.sentence,
                objects=(violation.node,),
                evidence=[Evidence(*self._place(number), what) for number, what in shown],
                cause=finding.cause or cause,
                advice=advice,
            )
        )
        stop_at_rejection(result.account)
        where = CheckDetails(line=None if self._merges else violation.line, node=violation.node, reason=violation.reason)
        return result._replace(details=result.details | where)

    def _make_gap(self, number: int, reason: str) -> Gap:
        return Gap(GapKind.UNREAD, shortened(self._prefix + reason), place=self._place(number))

    def _place(self, number: int) -> tuple[str, int]:
        return self._recordings[number >> LINE_BITS].path, extract_line(number)


def _describe_contents(cluster: FactCluster | PartialCluster) -> str:
    """Return the nodes, and how far they have come if the facts tell that."""
    if isinstance(cluster, FactCluster) or any(node.term for node in cluster.nodes.values()):
        return describe_nodes(cluster.nodes)
    return name_nodes(cluster.nodes)


def _locate_violation(cluster: FactCluster | PartialCluster, failure: Failure, violation: WrongEvent) -> WrongEvent:
    """Return the violation with the line of the failing fact, unless its rule has blamed an earlier one."""
    if not violation.line:
        violation.line = failure.number
        violation.happened = describe_fact(failure.fact, cluster.ids, has_run=str(failure.fact.node) in cluster.nodes)
    return violation


def _list_unchecked_parts(cluster: FactCluster) -> list[str]:
    remarks = []
    added = {voter for node in cluster.nodes.values() for voter in node.members.voters} - cluster.expected.keys()
    if without_facts := sorted(added - cluster.nodes.keys()):
        remarks.append(f"no facts of the added voters {format_voters(tuple(without_facts))}")
    if cluster.ignored_messages:
        remarks.append("some messages were not checked, because the `send` or the `receive` of their cause is not printed")
    return remarks


def _find_misnamed_state(cluster: FactCluster, fact: Fact, unread: UnreadKeys) -> UnreadKey | None:
    """Return the unread key under which a restart may have the state that it seems to have lost."""
    if not isinstance(fact, Start) or str(fact.node) not in cluster.nodes:
        return None
    stored = cluster.nodes[str(fact.node)].durable
    if fact.term < stored.term:
        lost = "term"
    elif fact.term == stored.term and stored.vote not in ("", normalize_vote(fact, cluster.ids)):
        lost = "vote"
    else:
        lost = "entries"
    if getattr(fact, lost):
        return None
    return next((key for key in unread.list_suspects() if key.kind == repr("start") and key.nearest == lost), None)


def _explain(cluster: FactCluster, violation: WrongEvent) -> str:
    if violation.property == DURABLE_STATE.id and not cluster.defers_writes:
        return "Raft needs terms, votes and entries to survive a crash, and kubeproof assumes that a logged one is on disk"
    return ""


def _advise(cluster: FactCluster, violation: WrongEvent) -> str:
    if violation.property == DURABLE_STATE.id and not cluster.defers_writes:
        return "if your library logs a change before it is on disk, also log the fact `stored` after each write"
    if violation.guard == APPLIES_COMMITTED and violation.field == "args.index" and not cluster.has_real_order:
        return "omit the hook for commit, if it may print after that for apply"
    node = cluster.nodes.get(violation.node)
    if node and node.applied_line == node.start_line and violation.evidence == (node.cite_last_applied(),):
        return (
            "give the last entry that the state machine has as `applied` in `start`, also if the library has replayed it itself"
        )
    return ""
