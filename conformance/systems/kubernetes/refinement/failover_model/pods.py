"""The refinement mapping from the failover model to models/kubelets.py.

With it, `explore failover --refines` checks that no two pods of one name run concurrently.
Most mappings follow writes (see ../abstraction.py). This one cannot, because containers are not API objects, and the search
omits some writes of pods. It derives the actions from the difference between the states before and after a step.
"""

from collections.abc import Iterable, Iterator

from kubeproof.conformance.systems.kubernetes.failover_model.reductions.shortcuts import SOME_NODE
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import (
    list_running_containers,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import CONTAINERS, Item
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.objects.fields import is_deleted
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    Abstraction,
    MappedStep,
    Proposal,
    Tuples,
)
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    FailoverStep,
    Sight,
    build_failover_mapping,
    index_stored_pods,
    list_restores,
)
from kubeproof.models import kubelets


class Kubelets(Abstraction):
    """Maps containers and their pods. A pod's name is its identity.

    The model's kubelets have no memory, so each start of containers is mapped as following a restart of the kubelet.
    """

    specification = kubelets.kubelets

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        old = index_pods(step.before)
        new = index_pods(step.after)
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


def index_pods(state: State) -> dict[str, Item]:
    """Return the pods by UID, without those that have left their node and only wait for their Job to count them."""
    return {uid: pod for uid, pod in index_stored_pods(state).items() if pod.node != SOME_NODE}


def _find_new_bindings(old: dict[str, Item], new: dict[str, Item]) -> list[tuple[str, str]]:
    """Return the pods that have got a node, or another one, each with that node."""
    return [(uid, pod.node) for uid, pod in new.items() if pod.node and (uid not in old or old[uid].node != pod.node)]


KUBELETS = build_failover_mapping(Kubelets, list_restores, sight=Sight(("pods", CONTAINERS), ()))
