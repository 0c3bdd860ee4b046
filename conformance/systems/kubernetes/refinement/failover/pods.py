"""Refinement mappings from the failover model to models/kubelets.py and models/scheduling.py.

With them, `explore failover --refines` checks that no two pods of one name run concurrently, and that no node is overcommitted.
Most mappings follow writes (see ../abstraction.py). These two cannot, because containers are not API objects, and the search
omits some writes of pods. They derive the actions from the difference between the states before and after a step.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.explore.system import Local, Model
from kubeproof.conformance.refinement.maps import Part, Progress
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.model.failover.faults import starts_stale_scheduler
from kubeproof.conformance.systems.kubernetes.model.failover.items import Item
from kubeproof.conformance.systems.kubernetes.model.failover.shortcuts import SOME_NODE
from kubeproof.conformance.systems.kubernetes.model.failover.state import State
from kubeproof.conformance.systems.kubernetes.model.failover.system import Cluster
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import (
    StatefulSetWithClaims,
    list_running_containers,
    select_collection,
)
from kubeproof.conformance.systems.kubernetes.objects.fields import at, has_ended, is_deleted
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    Abstraction,
    MappedStep,
    Proposal,
    Tuples,
    freeze,
    intern_state,
)
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import (
    FailoverStep,
    build_failover_mapping,
    index_stored_pods,
    list_other_writers,
    list_restores,
)
from kubeproof.models import kubelets, scheduling
from kubeproof.models.hypotheses import LISTS

LEADER = "scheduler"


class Kubelets(Abstraction):
    """Maps containers and their pods. A pod's name is its identity.

    The model's kubelets have no memory, so each start of containers is mapped as following a restart of the kubelet.
    """

    specification = kubelets.kubelets

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        old = _index_pods(step.before)
        new = _index_pods(step.after)
        ran, runs = (
            {(container.node, container.uid) for container in list_running_containers(state.items)}
            for state in (step.before, step.after)
        )
        pods = old | new
        just_removed = [uid for uid in old if uid not in new]
        orphans = {uid for _, uid in ran | runs} - pods.keys()
        deleting_before = {uid for uid, pod in old.items() if is_deleted(pod.value)}
        deleting_after = {uid for uid, pod in new.items() if is_deleted(pod.value)}

        def generate_calls() -> Iterator[Proposal]:
            for node, uid in sorted(ran - runs):
                yield "stop", {"k": node, "p": uid}
            for uid in sorted({*deleting_after, *just_removed} - deleting_before):
                yield "delete", {"p": uid}
            for uid in just_removed:
                if old[uid].node:
                    arguments = {"k": old[uid].node, "p": uid}
                    yield "stop", arguments
                    yield "confirm", arguments
                else:
                    yield "remove_unbound", {"p": uid}
            for uid in new:
                if uid not in old:
                    yield "create", {"p": uid}
            for uid, node in _find_new_bindings(old, new):
                yield "bind", {"p": uid, "k": node}
            for node, uid in sorted(runs - ran):
                yield "restart", {"k": node}
                yield "observe", {"k": node, "p": uid}
                yield "run", {"k": node, "p": uid}

        def describe(*, is_after: bool) -> Tuples:
            created = pods if is_after else old
            removed = just_removed if is_after else []
            deleting = deleting_after if is_after else deleting_before
            return {
                kubelets.identity: [(uid, pods[uid].name if uid in pods else uid) for uid in (*pods, *orphans)],
                kubelets.created: [*created, *orphans],
                kubelets.removed: [*removed, *orphans],
                kubelets.bound: _find_new_bindings({}, created),
                kubelets.deleting: [*deleting, *removed],
                kubelets.runs: runs if is_after else ran,
            }

        return MappedStep.of(describe(is_after=False), generate_calls(), describe(is_after=True))


def _describe_for_liveness(_component: int, state: Local) -> Part:
    """Return the pods and nodes of a state, for the liveness check.

    The specification has no action that creates a pod, so steps alone do not tell which pods exist.
    """
    assert isinstance(state, State)
    pods = _index_pods(state)
    nodes = _list_nodes(state)
    ended = {uid for uid, pod in pods.items() if has_ended(pod.value)}
    tuples = {**_describe_capacity(pods, nodes), **_describe_store(pods, ended, _list_usable_nodes(state))}
    of_nodes = scheduling.Node, scheduling.Unit, scheduling.Share, scheduling.Division
    return Part(intern_state(freeze(tuples)), ((scheduling.Pod, (*pods,)), *[(sort, nodes) for sort in of_nodes]))


class Scheduling(Abstraction):
    """Maps each binding as that of a new scheduler which has just listed all pods."""

    specification = scheduling.scheduling
    progress = Progress(_describe_for_liveness)

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        if starts_stale_scheduler(step.move):
            uncovered = f"a scheduler that starts with a stale list: it assumes {LISTS.name}"
            raise InvalidInput("--refines", None, f"the specification scheduling does not cover {uncovered}")
        old = _index_pods(step.before)
        new = _index_pods(step.after)
        pods = old | new
        leader = {"s": LEADER}
        ended_before = {uid for uid, pod in old.items() if has_ended(pod.value)}
        ended_after = {uid for uid, pod in pods.items() if has_ended(pod.value)} | (old.keys() - new.keys())
        usable_before = _list_usable_nodes(step.before)
        usable_after = _list_usable_nodes(step.after)
        calls: list[Proposal] = [("delete", {"p": uid}) for uid in sorted(ended_after - ended_before)]
        calls += [("add_node", {"n": node}) for node in sorted(usable_after - usable_before)]
        calls += [("delete_node", {"n": node}) for node in sorted(usable_before - usable_after)]
        for uid, node in _find_new_bindings(old, new):
            binding = {"p": uid, "n": node}
            calls += ("start", leader), ("observe_node", leader | {"n": node})
            calls += ("assume", leader | binding | {"d": node}), ("send_binding", leader | binding)
            calls += ("bind", binding), ("stop", leader)
        fixed = {scheduling.active: (), scheduling.in_flight: (), **_describe_capacity(pods, _list_nodes(step.before))}
        before = _describe_store(old, ended_before, usable_before)
        after = _describe_store(pods, ended_after, usable_after)
        return MappedStep.of({**fixed, **before}, calls, {**fixed, **after})


def _describe_capacity(pods: dict[str, Item], nodes: Sequence[str]) -> Tuples:
    """Return the capacity relations. A node is one unit, which a pod fills. Its division gives it to the pending pods."""
    return {
        scheduling.repels: (),  # the pods of these workloads have no anti-affinity
        scheduling.has: [(node, node) for node in nodes],
        scheduling.node: [(node, node) for node in nodes],
        scheduling.share: [(node, uid, pod.node or node) for node in nodes for uid, pod in pods.items()],
    }


def _describe_store(pods: dict[str, Item], ended: set[str], usable_nodes: set[str]) -> Tuples:
    return {scheduling.bound: _find_new_bindings({}, pods), scheduling.deleted: ended, scheduling.available: usable_nodes}


def _list_nodes(state: State) -> tuple[str, ...]:
    return tuple([node.name for node in select_collection(state.items, "nodes")])


def _list_usable_nodes(state: State) -> set[str]:
    return {node.name for node in select_collection(state.items, "nodes") if not at(node.value, "spec", "taints")}


def _list_unmet_liveness_needs(model: Model) -> list[str]:
    assert isinstance(model.system, Cluster)
    has_claims = isinstance(model.system.settings.workload, StatefulSetWithClaims)
    return ["pods that wait for nothing but a node, and these wait for claims"] if has_claims else []


def _index_pods(state: State) -> dict[str, Item]:
    """Return the pods by UID, without those that have left their node and only wait for their Job to count them."""
    return {uid: pod for uid, pod in index_stored_pods(state).items() if pod.node != SOME_NODE}


def _find_new_bindings(old: dict[str, Item], new: dict[str, Item]) -> list[tuple[str, str]]:
    """Return the pods that have got a node, or another one, each with that node."""
    return [(uid, pod.node) for uid, pod in new.items() if pod.node and (uid not in old or old[uid].node != pod.node)]


KUBELETS = build_failover_mapping(Kubelets, list_restores)
SCHEDULING = build_failover_mapping(Scheduling, list_other_writers)._replace(lacks_for_goals=_list_unmet_liveness_needs)
