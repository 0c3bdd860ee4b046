"""Where pods are bound and run, in the terms of models/kubelets.py and models/scheduling.py."""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.model.failover.items import Item
from kubeproof.conformance.systems.kubernetes.model.failover.shortcuts import SOME_NODE
from kubeproof.conformance.systems.kubernetes.model.failover.state import State
from kubeproof.conformance.systems.kubernetes.model.failover.steps import Move
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import of, running_containers
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import (
    Explained,
    Proposal,
    Tuples,
    of_failover,
    other_writers,
    pods_of,
    restores,
)
from kubeproof.impl.controllers.pods import has_ended, is_deleted
from kubeproof.models import kubelets, scheduling

LEADER, DIVISION = "scheduler", "division"


def _lives(before: State, _move: Move, after: State) -> Explained:
    """A kubelet has no memory, so it restarts before it starts containers. The name of a pod is its identity."""
    old, new = _pods(before), _pods(after)
    ran, runs = ({(each.node, each.uid) for each in running_containers(state.items)} for state in (before, after))
    pods, gone = old | new, [uid for uid in old if uid not in new]
    orphans = {uid for _, uid in ran | runs} - pods.keys()
    marked = [{uid for uid, pod in some.items() if is_deleted(pod.value)} for some in (old, new)]

    def calls() -> Iterator[Proposal]:
        yield from (("stop", {"k": node, "p": uid}) for node, uid in sorted(ran - runs))
        yield from (("delete", {"p": uid}) for uid in sorted({*marked[1], *gone} - marked[0]))
        for uid in gone:
            place = {"k": old[uid].node, "p": uid}
            yield from [("stop", place), ("confirm", place)] if old[uid].node else [("remove_unbound", {"p": uid})]
        for uid, pod in new.items():
            if uid not in old:
                yield "create", {"p": uid}
            if pod.node and (uid not in old or old[uid].node != pod.node):
                yield "bind", {"p": uid, "k": pod.node}
        for node, uid in sorted(runs - ran):
            yield from (("restart", {"k": node}), ("observe", {"k": node, "p": uid}), ("run", {"k": node, "p": uid}))

    def tuples(*, is_after: bool) -> Tuples:
        known, removed = (pods, gone) if is_after else (old, [])
        return {
            kubelets.created: [*known, *orphans],
            kubelets.removed: [*removed, *orphans],
            kubelets.bound: [(uid, pod.node) for uid, pod in known.items() if pod.node],
            kubelets.deleting: [*marked[is_after], *removed],
            kubelets.runs: runs if is_after else ran,
        }

    names = {(uid,): pod.name for uid, pod in pods.items()} | {(uid,): uid for uid in orphans}
    elements = {kubelets.Pod: [*pods, *orphans], kubelets.Identity: names.values(), kubelets.Kubelet: _nodes(before)}
    return Explained(elements, tuples(is_after=False), calls(), tuples(is_after=True), {kubelets.identity: names})


def _bindings(before: State, _move: Move, after: State) -> Explained:
    """Each binding is that of a scheduler that has just listed all pods. A node is one unit, which a pod needs for itself."""
    old, new, nodes = _pods(before), _pods(after), _nodes(before)
    pods = old | new
    ended = [{uid for uid, pod in some.items() if has_ended(pod.value)} for some in (old, pods)]
    ended[1] |= old.keys() - new.keys()

    def calls() -> Iterator[Proposal]:
        yield from (("delete", {"p": uid}) for uid in sorted(ended[1] - ended[0]))
        for uid, pod in new.items():
            if pod.node and (uid not in old or old[uid].node != pod.node):
                leader, place = {"s": LEADER}, {"p": uid, "n": pod.node}
                yield from (("start", leader), ("observe_node", leader | {"n": pod.node}))
                yield from (("assume", leader | place | {"d": DIVISION}), ("send_binding", leader | place))
                yield from (("bind", place), ("stop", leader))

    idle: Tuples = {scheduling.active: [], scheduling.in_flight: []}
    # The pods of these workloads have no anti-affinity.
    rigid: Tuples = {scheduling.has: zip(nodes, nodes, strict=True), scheduling.repels: []}
    fixed = {relation: [*tuples] for relation, tuples in {**idle, **rigid}.items()}
    first, last = (
        {**fixed, scheduling.bound: [(uid, pod.node) for uid, pod in some.items() if pod.node], scheduling.deleted: deleted}
        for some, deleted in zip((old, pods), ended, strict=True)
    )
    elements = dict.fromkeys((scheduling.Node, scheduling.Unit, scheduling.Share), nodes)
    elements |= {scheduling.Pod: [*pods], scheduling.Division: [DIVISION], scheduling.Scheduler: [LEADER]}
    shares: dict[tuple[str, ...], str] = {(DIVISION, uid): pod.node or nodes[0] for uid, pod in pods.items()}
    own: dict[tuple[str, ...], str] = {(node,): node for node in nodes}
    return Explained(elements, first, calls(), last, {scheduling.node: own, scheduling.share: shares})


def _pods(state: State) -> dict[str, Item]:
    """A pod that only waits for its Job to count it has left its node."""
    return {uid: pod for uid, pod in pods_of(state).items() if pod.node != SOME_NODE}


def _nodes(state: State) -> list[str]:
    return [each.name for each in of(state.items, "nodes")]


KUBELETS = of_failover(kubelets.kubelets, _lives, restores)
SCHEDULING = of_failover(scheduling.scheduling, _bindings, other_writers)
