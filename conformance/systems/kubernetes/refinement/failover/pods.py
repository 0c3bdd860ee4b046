"""Where pods are bound and run, in the terms of models/kubelets.py and models/scheduling.py.

Containers are not stored, and the search omits some writes of pods. So both compare the states before and after a step.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.explore.system import Local, Model
from kubeproof.conformance.refinement.maps import Part, Progress
from kubeproof.conformance.systems.kubernetes.model.failover.items import Item
from kubeproof.conformance.systems.kubernetes.model.failover.shortcuts import SOME_NODE
from kubeproof.conformance.systems.kubernetes.model.failover.state import BACKUP, State
from kubeproof.conformance.systems.kubernetes.model.failover.system import Cluster
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import StatefulSetWithClaims, of, running_containers
from kubeproof.conformance.systems.kubernetes.objects.fields import at, has_ended, is_deleted
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    Abstraction,
    Explained,
    Proposal,
    Tuples,
    freeze,
    known,
)
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import Moved, of_failover, other_writers, pods_of
from kubeproof.models import kubelets, scheduling

LEADER = "scheduler"


class Kubelets(Abstraction):
    """A kubelet has no memory, so it restarts before it starts containers. The name of a pod is its identity."""

    specification = kubelets.kubelets

    def take(self, _writes: Iterable[Write], step: Moved) -> Explained:
        old = _pods(step.before)
        new = _pods(step.after)
        ran, runs = ({(each.node, each.uid) for each in running_containers(state.items)} for state in (step.before, step.after))
        pods = old | new
        gone = [uid for uid in old if uid not in new]
        orphans = {uid for _, uid in ran | runs} - pods.keys()
        marked = [{uid for uid, pod in some.items() if is_deleted(pod.value)} for some in (old, new)]

        def calls() -> Iterator[Proposal]:
            yield from (("stop", {"k": node, "p": uid}) for node, uid in sorted(ran - runs))
            yield from (("delete", {"p": uid}) for uid in sorted({*marked[1], *gone} - marked[0]))
            for uid in gone:
                place = {"k": old[uid].node, "p": uid}
                yield from [("stop", place), ("confirm", place)] if old[uid].node else [("remove_unbound", {"p": uid})]
            yield from (("create", {"p": uid}) for uid in new if uid not in old)
            yield from (("bind", {"p": uid, "k": node}) for uid, node in _bindings(old, new))
            for node, uid in sorted(runs - ran):
                yield from (("restart", {"k": node}), ("observe", {"k": node, "p": uid}), ("run", {"k": node, "p": uid}))

        def tuples(*, is_after: bool) -> Tuples:
            known, removed = (pods, gone) if is_after else (old, [])
            return {
                kubelets.identity: [(uid, pods[uid].name if uid in pods else uid) for uid in (*pods, *orphans)],
                kubelets.created: [*known, *orphans],
                kubelets.removed: [*removed, *orphans],
                kubelets.bound: _bindings({}, known),
                kubelets.deleting: [*marked[is_after], *removed],
                kubelets.runs: runs if is_after else ran,
            }

        return Explained.of(tuples(is_after=False), calls(), tuples(is_after=True))


def _show_pending_pods(_component: int, state: Local) -> Part:
    """The specification has no action that creates a pod, so a step does not tell which pods exist."""
    assert isinstance(state, State)
    pods = _pods(state)
    nodes = _list_nodes(state)
    ended = {uid for uid, pod in pods.items() if has_ended(pod.value)}
    tuples = {**_describe_capacity(pods, nodes), **_describe_store(pods, ended, _list_usable_nodes(state))}
    of_nodes = scheduling.Node, scheduling.Unit, scheduling.Share, scheduling.Division
    return Part(known(freeze(tuples)), ((scheduling.Pod, (*pods,)), *[(sort, nodes) for sort in of_nodes]))


class Scheduling(Abstraction):
    """Each binding is that of a scheduler that has just listed all pods."""

    specification = scheduling.scheduling
    progress = Progress(_show_pending_pods)

    def take(self, _writes: Iterable[Write], step: Moved) -> Explained:
        old = _pods(step.before)
        new = _pods(step.after)
        pods = old | new
        leader = {"s": LEADER}
        ended = [{uid for uid, pod in some.items() if has_ended(pod.value)} for some in (old, pods)]
        ended[1] |= old.keys() - new.keys()
        usable = _list_usable_nodes(step.before), _list_usable_nodes(step.after)
        calls: list[Proposal] = [("delete", {"p": uid}) for uid in sorted(ended[1] - ended[0])]
        calls += [("add_node", {"n": node}) for node in sorted(usable[1] - usable[0])]
        calls += [("delete_node", {"n": node}) for node in sorted(usable[0] - usable[1])]
        for uid, node in _bindings(old, new):
            place = {"p": uid, "n": node}
            calls += ("start", leader), ("observe_node", leader | {"n": node})
            calls += ("assume", leader | place | {"d": node}), ("send_binding", leader | place)
            calls += ("bind", place), ("stop", leader)
        fixed = {scheduling.active: (), scheduling.in_flight: (), **_describe_capacity(pods, _list_nodes(step.before))}
        before = _describe_store(old, ended[0], usable[0])
        after = _describe_store(pods, ended[1], usable[1])
        return Explained.of({**fixed, **before}, calls, {**fixed, **after})


def _describe_capacity(pods: dict[str, Item], nodes: Sequence[str]) -> Tuples:
    """A node is one unit, which a pod needs for itself. Each node has a division, which gives it to the pending pods."""
    return {
        scheduling.repels: (),  # the pods of these workloads have no anti-affinity
        scheduling.has: [(node, node) for node in nodes],
        scheduling.node: [(node, node) for node in nodes],
        scheduling.share: [(node, uid, pod.node or node) for node in nodes for uid, pod in pods.items()],
    }


def _describe_store(pods: dict[str, Item], ended: set[str], usable_nodes: set[str]) -> Tuples:
    return {scheduling.bound: _bindings({}, pods), scheduling.deleted: ended, scheduling.available: usable_nodes}


def _list_nodes(state: State) -> tuple[str, ...]:
    return tuple([node.name for node in of(state.items, "nodes")])


def _list_usable_nodes(state: State) -> set[str]:
    return {node.name for node in of(state.items, "nodes") if not at(node.value, "spec", "taints")}


def _lack_for_bindings(model: Model) -> list[str]:
    assert isinstance(model.system, Cluster)
    has_claims = isinstance(model.system.settings.workload, StatefulSetWithClaims)
    return ["pods that wait for nothing but a node, and these wait for claims"] if has_claims else []


def _pods(state: State) -> dict[str, Item]:
    """A pod that only waits for its Job to count it has left its node."""
    return {uid: pod for uid, pod in pods_of(state).items() if pod.node != SOME_NODE}


def _bindings(old: dict[str, Item], new: dict[str, Item]) -> list[tuple[str, str]]:
    """Return the pods that have got a node, or another one, each with that node."""
    return [(uid, pod.node) for uid, pod in new.items() if pod.node and (uid not in old or old[uid].node != pod.node)]


KUBELETS = of_failover(Kubelets, lambda cluster: ["the restore of a backup"] if BACKUP in cluster.settings.keepers else [])
SCHEDULING = of_failover(Scheduling, other_writers)._replace(lacks_for_goals=_lack_for_bindings)
