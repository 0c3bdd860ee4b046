"""Runs on from a state of a hazard after the faults have stopped, and says whether the harm ends.

Former leaders exit, watches catch up, requests in flight arrive, and nodes return. No user acts, and no resync comes.

A result says that a harm heals only if it can end from every state that follows the hazard. If the search stopped early, it
says only that this run heals. Anything that was deleted or lost is reported as permanent, even if the workload looks healthy
again.

The time to heal is an estimate, which adds a former leader's renew deadline, a second for the controllers, and the start of a
pod. For any size, the theorems guarantee a recovery only with the resync.
"""

from collections.abc import Callable, Iterable
from typing import NamedTuple

from msgspec.structs import replace

from kubeproof.conformance.explore.system import Property
from kubeproof.conformance.run.results.details.exploration import HazardRecovery
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import KUBELET
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import (
    Workload,
    list_running_containers,
    select_collection,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import FORMER, State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import RECONNECT, Move
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.unbounded import happens_by_itself
from kubeproof.impl.controllers.pods import is_deleted

ListMoves = Callable[[State], Iterable[Move]]
STEPS_MAX = 200
SYNCS_S = 1.0
"""An allowance for all steps that wait for no timer."""


class Damage(NamedTuple):
    """What stays of a hazard, as a sentence, and how to repair it, as an imperative."""

    outcome: str
    repair: str


NEVER_REPAIRED = "Kubernetes never repairs this"
IRREVERSIBLE = {
    "outage": Damage("the control plane does not recover by itself", "replace what is lost"),
    "lost_write": Damage("the writes since the backup stay lost", "apply them again"),
    "deleted_claim": Damage("a new PVC of that name is empty", "restore its data from a backup"),
    "deleted_orphan": Damage("no controller replaces the deleted pod", "create it again"),
    "repeated_work": Damage("the Job's work is done once too often", "undo what the extra pod has done"),
    "stranded_pod": Damage(
        "the pod stays missing while its node is lost", "shut that node down and taint it `node.kubernetes.io/out-of-service`"
    ),
}
"""No component undoes these, even if a later state looks healthy: a new claim of the same name is empty."""
LASTING = {
    "broken_anti_affinity": Damage(NEVER_REPAIRED, "delete one of them"),
    "miscounted_job": Damage(NEVER_REPAIRED, "run the missing work in a new Job"),
    "missing_pod": Damage("the pod stays missing for up to 24 hours", "annotate the StatefulSet to wake its controller"),
    "more_pods": Damage(NEVER_REPAIRED, "delete the surplus pods"),
    "overcommitted_node": Damage(NEVER_REPAIRED, "delete a pod of that node"),
    "duplicate_pod": Damage(NEVER_REPAIRED, "stop the old containers"),
}
"""The words for a hazard that is still there when the components rest."""
WITHOUT_CAPACITY = Damage("the pod stays missing because no other node can take it", "add a node")
UNKNOWN = "it is unknown whether this heals"
UNFINISHED = Damage("the workload does not recover", "delete its stuck pods")
TRANSIENT = ("more_pods", "overcommitted_node", "deleted_replacement")
"""No setting of a cluster causes these, and the components normally repair them within seconds."""
OF_ONE_STEP = ("deleted_replacement", "exceeded_budget", "remaining_dependent")
"""These are events, whose harm ends when the workload has converged."""
RECOVERIES = {
    "replica_set.replicas_recover": "a ReplicaSet returns to its replicas, at worst with the resync after 12 to 24 hours",
    "job.job_recovers": "an unfinished Job returns to its parallelism, at worst with the resync; a count that is too high stays",
    "stateful_set.pods_recover": "each wanted ordinal gets a ready pod, at worst with the resync after 12 to 24 hours",
    "ownership.collection_recovers": "an object whose owners are removed is deleted, at worst by the next leader",
}
_OF_PODS = {
    "replicasets": "replica_set.replicas_recover",
    "deployments": "replica_set.replicas_recover",
    "statefulsets": "stateful_set.pods_recover",
    "jobs": "job.job_recovers",
    "cronjobs": "job.job_recovers",
}
_ABOUT_PODS = ("more_pods", "miscounted_job", "deleted_replacement", "missing_pod", "exceeded_budget")


class Aftermath(NamedTuple):
    """Runs on in the model of one workload."""

    list_moves: ListMoves
    workload: Workload
    plane: GivenPlane

    def assess(self, hazard: Property, state: State, overlap_s: float = 0) -> HazardRecovery:
        """Return what becomes of a hazard in a state. For `overlap_s`, a former leader can do the harm again."""
        recovery = self._find_end(hazard, state)
        if recovery.seconds is not None:
            recovery.seconds += overlap_s
        if hazard.id == "remaining_dependent":
            recovery.theorem = "ownership.collection_recovers"
        elif hazard.id in _ABOUT_PODS:
            recovery.theorem = _OF_PODS.get(self.workload.resource.plural)
        if recovery.theorem:
            recovery.proven = RECOVERIES[recovery.theorem]
        return recovery

    def _find_end(self, hazard: Property, state: State) -> HazardRecovery:
        if hazard.id == "stranded_pod" and _lacks_capacity(state):
            return HazardRecovery(False, None, *WITHOUT_CAPACITY)
        if hazard.id in IRREVERSIBLE:
            return HazardRecovery(False, None, *IRREVERSIBLE[hazard.id])
        first = _stop_faults(state)
        moves = self._run_on(first)
        if len(moves) == STEPS_MAX:
            return HazardRecovery(None, outcome=UNKNOWN)
        states = [first, *[move.after for move in moves]]
        if not self.is_healed(hazard, states[-1]):
            otherwise = LASTING["missing_pod"] if states[-1].past.idle else UNFINISHED
            return HazardRecovery(False, None, *LASTING.get(hazard.id, otherwise))
        needed = max((number for number, each in enumerate(states, 1) if not self.is_healed(hazard, each)), default=0)
        if any(map(_ends_work, moves[:needed])):
            return HazardRecovery(True, outcome="this heals when the Job's pods finish")
        running = [len(list_running_containers(each.items)) for each in states[: needed + 1]]
        is_terminating = any(pod.node and is_deleted(pod.value) for pod in select_collection(first.items, "pods"))
        if running != sorted(running) or (is_terminating and hazard.id in OF_ONE_STEP):
            return HazardRecovery(True, outcome="this heals after the pod's `terminationGracePeriodSeconds`")
        seconds = SYNCS_S if needed else 0.0
        if running[-1] > running[0]:
            seconds += self.plane.pod_start
        return HazardRecovery(True, seconds, "heals")

    def is_healed(self, hazard: Property, state: State) -> bool:
        """Whether the harm has ended in a state that follows the hazard."""
        return self.workload.has_converged(state.items) if hazard.id in OF_ONE_STEP else hazard.holds(state)

    def _run_on(self, state: State) -> list[Move]:
        moves: list[Move] = []
        while len(moves) < STEPS_MAX:
            possible = [move for move in self.list_moves(state) if _is_due(move) and move.after != state]
            if not possible:
                break
            moves.append(min(possible, key=_rank_by_delay))
            state = moves[-1].after
        return moves


def _lacks_capacity(state: State) -> bool:
    """Whether a pod of a state at rest has no node to go to, so that fencing would not help."""
    return len(select_collection(state.items, "nodes")) == 1 or not all(
        pod.node for pod in select_collection(state.items, "pods")
    )


def _stop_faults(state: State) -> State:
    requests = tuple(delay for delay in state.delays if delay.is_in_flight and delay.holder != FORMER)
    return replace(state, delays=requests, left=state.left._replace(faults=0, delays=0), past=state.past._replace(former=()))


def _is_due(move: Move) -> bool:
    return move.beyond is None and (happens_by_itself(move) or move.name == RECONNECT)


def _ends_work(move: Move) -> bool:
    return move.effect is not None and move.effect.successes > 0


def _rank_by_delay(move: Move) -> tuple[bool, bool, bool]:
    """Nodes return first. Controllers are faster than kubelets, and the work of a Job takes longest."""
    return move.name != RECONNECT, _ends_work(move), move.task.process == KUBELET
