"""The entry point of the checker for `raft-facts` traces, which `kubeproof check` calls with one or several files.

A fact is a line about one state change of a Raft node. `order` does the checking. This module turns its outcome into an
account of each property: a violation gets the lines that prove it, and advice if a misplaced hook could be the cause.
"""

from __future__ import annotations

from collections.abc import Sequence

from kubeproof.conformance.run.decision import Account
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.run.format import CheckedTrace, Recording, stop_at_rejection
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.unread import UnreadKey, UnreadKeys, get_unread_keys
from kubeproof.conformance.run.verdict import InvalidInput, shortened
from kubeproof.conformance.systems.raft.facts.cluster import NO_DATA, FactCluster
from kubeproof.conformance.systems.raft.facts.lines import Fact, Start, normalize_vote
from kubeproof.conformance.systems.raft.facts.order import LINE_BITS, Failure, Order, extract_line
from kubeproof.conformance.systems.raft.facts.reader import FactReader
from kubeproof.conformance.systems.raft.facts.sentences import describe_fact
from kubeproof.conformance.systems.raft.trace.contents import describe_nodes
from kubeproof.conformance.systems.raft.trace.guards import APPLIES_COMMITTED
from kubeproof.conformance.systems.raft.trace.node import format_voters
from kubeproof.conformance.systems.raft.trace.properties import DURABLE_STATE, LOG_MATCHING, STATE_MACHINE_SAFETY
from kubeproof.conformance.systems.raft.trace.violation import WrongEvent
from kubeproof.conformance.workers.interruptions import make_gap


def judge(recordings: Sequence[Recording], limits: Limits, *, merges: bool, clock_skew: float | None = None) -> CheckedTrace:
    """Check the files, and return their account. Raises InvalidInput for a damaged or incomplete trace.

    With `merges`, the facts of different nodes may be in any order. `clock_skew` replaces that of the version lines.
    """
    readers = [FactReader(path, blocks, limits) for path, blocks in recordings]
    order = Order(readers, merges=merges, clock_skew=clock_skew)
    cluster = order.cluster
    unread = get_unread_keys()
    if order.skew is None:
        unread.dismiss("time")
    if not cluster.defers_writes:
        unread.dismiss("write")

    def place(number: int) -> tuple[str, int]:
        return recordings[number >> LINE_BITS].path, extract_line(number)

    def summarize(remark: str = "") -> CheckedTrace:
        account = Account([checked.id for checked in cluster.judged()], outside=dict(cluster.not_judged()))
        remarks = [remark, *(reader.remark for reader in readers)]
        account.gaps += unread.list_gaps("data", (STATE_MACHINE_SAFETY.id, LOG_MATCHING.id))
        details = CheckDetails(rules="raft", contents=describe_nodes(cluster.nodes))
        return CheckedTrace(order.count, account, cluster.assumptions, remarks, details)

    try:
        if merges:
            order.merge()
        else:
            order.follow()
    except LimitReached as limit:
        result = summarize()
        result.account.gaps.append(make_gap(limit, order.count))
        return result
    except Failure as failure:
        error = failure.error
        if not isinstance(error, WrongEvent):
            raise InvalidInput(*place(failure.number), str(error)) from error
        if error.property == DURABLE_STATE.id and (misnamed := _find_misnamed_state(cluster, failure.fact, unread)):
            result = summarize()
            result.account.gaps.insert(0, misnamed.make_gap())
            return result
        error.happened = describe_fact(failure.fact, cluster.ids, has_run=str(failure.fact.node) in cluster.nodes)
        causes = [cause for cause in error.evidence if cause.line != failure.number]
        evidence = [Evidence(*place(line), what) for line, what in (*causes, (failure.number, shortened(error.happened)))]
        result = summarize()
        finding = error.make_finding()._replace(objects=(error.node,), evidence=evidence, advice=_advise(cluster, error))
        result.account.findings.append(finding._replace(cause=finding.cause or _explain(cluster, error)))
        stop_at_rejection(result.account)
        return result._replace(
            events=order.count + 1 if merges else order.count,  # `merge` has not counted the failing fact.
            details=result.details | CheckDetails(line=None if merges else failure.number, node=error.node, reason=error.reason),
        )
    for node, number in cluster.expected.items():
        if node not in cluster.nodes:
            advice = "give the files of all nodes, with --merge; for a node that never runs, print a start"
            raise InvalidInput(*place(number), f"expected facts of node {node}, which is named here: {advice}")
    if STATE_MACHINE_SAFETY.id in cluster.checked and not cluster.has_compared_data:
        unread.note_omission(recordings[0].path, None, "data", NO_DATA)
    without_facts = sorted({voter for node in cluster.nodes.values() for voter in node.members.voters} - cluster.nodes.keys())
    return summarize(f"no facts of the added voters {format_voters(tuple(without_facts))}" if without_facts else "")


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
    return ""
