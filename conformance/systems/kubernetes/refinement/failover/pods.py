"""Where pods are bound and run, in the terms of models/kubelets.py and models/scheduling.py.

Containers are not stored, and the search omits some writes of pods. So both compare the states before and after a step.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from kubeproof.conformance.systems.kubernetes.model.failover.items import Item
from kubeproof.conformance.systems.kubernetes.model.failover.shortcuts import SOME_NODE
from kubeproof.conformance.systems.kubernetes.model.failover.state import BACKUP, State
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import of, running_containers
from kubeproof.conformance.systems.kubernetes.objects.fields import has_ended, is_deleted
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Explained, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import Moved, of_failover, other_writers, pods_of
from kubeproof.models import kubelets, scheduling

LEADER, DIVISION = "scheduler", "division"


class Kubelets(Abstraction):
    """A kubelet has no memory, so it restarts before it starts containers. The name of a pod is its identity."""

    specification = kubelets.kubelets

    def take(self, _writes: Iterable[Write], step: Moved) -> Explained:
        old, new = _pods(step.before), _pods(step.after)
        ran, runs = ({(each.node, each.uid) for each in running_containers(state.items)} for state in (step.before, step.after))
        pods, gone = old | new, [uid for uid in old if uid not in new]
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


class Scheduling(Abstraction):
    """Each binding is that of a scheduler that has just listed all pods. A node is one unit, which a pod needs for itself."""

    specification = scheduling.scheduling

    def take(self, _writes: Iterable[Write], step: Moved) -> Explained:
        old, new, nodes = _pods(step.before), _pods(step.after), [each.name for each in of(step.before.items, "nodes")]
        pods, leader = old | new, {"s": LEADER}
        ended = [{uid for uid, pod in some.items() if has_ended(pod.value)} for some in (old, pods)]
        ended[1] |= old.keys() - new.keys()
        calls: list[Proposal] = [("delete", {"p": uid}) for uid in sorted(ended[1] - ended[0])]
        for uid, node in _bindings(old, new):
            place = {"p": uid, "n": node}
            calls += ("start", leader), ("observe_node", leader | {"n": node})
            calls += ("assume", leader | place | {"d": DIVISION}), ("send_binding", leader | place)
            calls += ("bind", place), ("stop", leader)
        fixed: Tuples = {
            scheduling.active: (),
            scheduling.in_flight: (),
            scheduling.repels: (),  # the pods of these workloads have no anti-affinity
            scheduling.has: [(node, node) for node in nodes],
            scheduling.node: [(node, node) for node in nodes],
            scheduling.share: [(DIVISION, uid, pod.node or nodes[0]) for uid, pod in pods.items()],
        }
        before: Tuples = {**fixed, scheduling.bound: _bindings({}, old), scheduling.deleted: ended[0]}
        return Explained.of(before, calls, {**fixed, scheduling.bound: _bindings({}, pods), scheduling.deleted: ended[1]})


def _pods(state: State) -> dict[str, Item]:
    """A pod that only waits for its Job to count it has left its node."""
    return {uid: pod for uid, pod in pods_of(state).items() if pod.node != SOME_NODE}


def _bindings(old: dict[str, Item], new: dict[str, Item]) -> list[tuple[str, str]]:
    """Return the pods that have got a node, or another one, each with that node."""
    return [(uid, pod.node) for uid, pod in new.items() if pod.node and (uid not in old or old[uid].node != pod.node)]


KUBELETS = of_failover(Kubelets, lambda cluster: ["the restore of a backup"] if BACKUP in cluster.settings.keepers else [])
SCHEDULING = of_failover(Scheduling, other_writers)._replace(lacks_for_goals=lambda _: ["a mapping that shows which pods exist"])
