"""The entry point of the checker for `raft-facts` traces, which `kubeproof check` calls with one or several files.

A fact is a line about one state change of a Raft node. `order` does the checking. This module turns its outcome into an
account of each property: a violation gets the lines that prove it, and advice if a misplaced hook could be the cause.
"""

from __future__ import annotations

from collections.abc import Sequence

from kubeproof.conformance.run.decision import Account
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.run.findings import Finding
from kubeproof.conformance.run.format import CheckedTrace, Recording
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.verdict import InvalidInput, shortened
from kubeproof.conformance.systems.raft.facts.cluster import FactCluster
from kubeproof.conformance.systems.raft.facts.order import LINE_BITS, Failure, Order, extract_line
from kubeproof.conformance.systems.raft.facts.reader import FactReader
from kubeproof.conformance.systems.raft.facts.sentences import describe_fact
from kubeproof.conformance.systems.raft.trace.guards import APPLIES_COMMITTED
from kubeproof.conformance.systems.raft.trace.node import format_voters
from kubeproof.conformance.systems.raft.trace.properties import DURABLE_STATE
from kubeproof.conformance.systems.raft.trace.violation import WrongEvent
from kubeproof.conformance.workers.interruptions import make_gap


def judge(recordings: Sequence[Recording], limits: Limits, *, merges: bool, clock_skew: float | None = None) -> CheckedTrace:
    """Check the files, and return their account. Raises InvalidInput for a damaged or incomplete trace.

    With `merges`, the facts of different nodes may be in any order. `clock_skew` replaces that of the version lines.
    """
    readers = [FactReader(path, blocks, limits) for path, blocks in recordings]
    order = Order(readers, merges=merges, clock_skew=clock_skew)
    cluster = order.cluster

    def place(number: int) -> tuple[str, int]:
        return recordings[number >> LINE_BITS].path, extract_line(number)

    def summarize(remark: str = "") -> CheckedTrace:
        account = Account([checked.id for checked in cluster.judged()], outside=dict(cluster.not_judged()))
        remarks = [remark, *(reader.remark for reader in readers)]
        return CheckedTrace(order.count, account, cluster.assumptions, remarks, CheckDetails(rules="raft"))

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
        error.happened = describe_fact(failure.fact, has_run=str(failure.fact.node) in cluster.nodes)
        causes = [cause for cause in error.evidence if cause.line != failure.number]
        evidence = [Evidence(*place(line), what) for line, what in (*causes, (failure.number, shortened(error.happened)))]
        result = summarize()
        finding = Finding(error.property, error.message, objects=(error.node,), evidence=evidence, advice=_advise(cluster, error))
        result.account.findings.append(finding)
        return result._replace(
            events=order.count + 1 if merges else order.count,  # `merge` has not counted the failing fact.
            details=result.details | CheckDetails(line=None if merges else failure.number, node=error.node, reason=error.reason),
        )
    for node, number in cluster.expected.items():
        if node not in cluster.nodes:
            advice = "give the files of all nodes, with --merge; for a node that never runs, print a start"
            raise InvalidInput(*place(number), f"expected facts of node {node}, which is named here: {advice}")
    without_facts = sorted({voter for node in cluster.nodes.values() for voter in node.members.voters} - cluster.nodes.keys())
    return summarize(f"no facts of the added voters {format_voters(tuple(without_facts))}" if without_facts else "")


def _advise(cluster: FactCluster, violation: WrongEvent) -> str:
    if violation.property == DURABLE_STATE.id and not cluster.defers_writes:
        return "if the library writes to disk later than it logs a change, let it also log the fact `stored` after each write"
    if violation.guard == APPLIES_COMMITTED and violation.field == "args.index" and not cluster.has_real_order:
        return "if the hook for commit may print after that for apply, leave it out"
    return ""
