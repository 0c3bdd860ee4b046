"""The properties that `kubeproof explore failover` checks, as predicates on one state.

- A *guarantee*, such as "a pod is bound once", must hold in every state.
- *Convergence* requires that the workload can reach its desired state again from every state.
- A *hazard*, such as surplus pods after a failover, is something that Kubernetes allows but users may not expect. Finding one
  is no violation. It is reported together with the setting that prevents it (`HAZARDS`).

`Properties` selects those that apply to the workload and the fault.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, lru_cache, partial
from itertools import combinations, pairwise
from math import inf
from typing import NamedTuple

from kubeproof.conformance.explore.system import Property, Recoverable
from kubeproof.conformance.systems.kubernetes.failover_model.checks.history import BUDGET_EXCEEDED, COLLECTED_AFTER_OWNER
from kubeproof.conformance.systems.kubernetes.failover_model.checks.stranding import is_stranded, may_rest_without_node
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import PODS_PER_NODE_MAX
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import Loss, LostNodes
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import (
    DELETE,
    ORPHAN,
    CronJob,
    DaemonSet,
    DeletedReplicaSet,
    Job,
    StatefulSetWithClaims,
    list_running_containers,
    select_collection,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import CLAIMS, CLOCKS, OUTAGES, Item, Items
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import (
    BOUND_AGAIN,
    OVERWRITTEN,
    REPLACEMENT_DELETED,
)
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import (
    MACHINE,
    OUTAGE,
    RESTORE,
    STACKED,
    WRITES_LOST,
    stops_cluster,
)
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Settings, Steps
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client.requests import DEPLOYMENTS, STATEFUL_SETS
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.job import is_finished
from kubeproof.impl.controllers.pods import has_ended, is_active, is_deleted
from kubeproof.impl.release import Behaviour


class Hazard(NamedTuple):
    """What can happen, and the setting that prevents it."""

    sentence: str
    prevention: str


HAZARDS = {
    "more_pods": Hazard(
        "There are more pods than were ever requested.",
        "no setting; the controller deletes the surplus by itself, so let the application tolerate an extra pod",
    ),
    "two_leaders": Hazard(
        "Two schedulers or controller managers both act as leader.",
        "nothing, as Kubernetes has no fencing; a shorter --leader-elect-renew-deadline only shortens this split brain",
    ),
    "overcommitted_node": Hazard(
        "A node has more pods than it has capacity for.",
        "nothing in the control plane; the kubelet rejects the second pod, so give every pod a controller that replaces it",
    ),
    "miscounted_job": Hazard(
        "A Job counts more successes than its pods have had.",
        "`completionMode: Indexed`, with which a Job records indexes instead of adding up pods",
    ),
    "outage": Hazard(
        "The control plane accepts no write until an administrator repairs it.",
        "three or more control-plane nodes and members of etcd, of which a majority survives",
    ),
    "lost_write": Hazard(
        "A restore of etcd loses writes that were acknowledged.",
        "nothing, once a backup is restored; an up-to-date member (etcd --force-new-cluster) or frequent backups lose less",
    ),
    "duplicate_pod": Hazard(
        "After a restore of etcd, two pods with the same name run at once.",
        "no setting; stop the containers on all nodes before the API servers start on the restored data",
    ),
    "deleted_replacement": Hazard(
        "A deletion that was meant for a StatefulSet's pod hits its replacement, which has the same name.",
        "nothing, as the controller sends no uid; the pod is created again, so let the application survive one more restart",
    ),
    "deleted_claim": Hazard(
        "A StatefulSet's PersistentVolumeClaim is deleted, although no user has scaled the StatefulSet down.",
        "`whenScaled: Retain`, the default; a volume with `persistentVolumeReclaimPolicy: Retain` at least keeps the data",
    ),
    "missing_pod": Hazard(
        "A StatefulSet stays a pod short until the next resync, as no event requeues it.",
        "`whenScaled: Retain`; any change of the StatefulSet repairs it",
    ),
    "unexpected_job": Hazard(
        "A CronJob never lists the Job of its latest scheduled time as active.",
        f"nothing before Kubernetes {Behaviour.EXISTING_JOBS_ADOPTED.value.since}, which adopts a Job that exists; "
        "monitor the Jobs, not the CronJob's `status.active`",
    ),
    "concurrent_jobs": Hazard(
        "Two Jobs of a CronJob are active despite `concurrencyPolicy: Forbid`.",
        "an `activeDeadlineSeconds` that ends each Job long before the next; a lock in the application only limits the harm",
    ),
    "exceeded_budget": Hazard(
        "An eviction leaves fewer healthy pods than its PodDisruptionBudget requires.",
        "no setting; check the other pods before each eviction, as a higher `minAvailable` only limits the harm",
    ),
    "deleted_orphan": Hazard(
        "The garbage collector deletes a pod that a user has asked to orphan.",
        "no setting; it takes a stale cache, so avoid deleting an owner just after it has created pods",
    ),
    "remaining_dependent": Hazard(
        "An owner that is deleted in the foreground is removed before one of its pods.",
        "nothing; if you rely on the pods being gone, wait for them too: `kubectl wait --for=delete pod --selector LABELS`",
    ),
    "repeated_work": Hazard(
        "A Job has an active pod, although its status has all its completions.",
        f"Kubernetes {Behaviour.OWN_WRITES_AWAITED.value.since} (feature gate StaleControllerConsistencyJob), "
        "unless there is a fault; make the Job's work idempotent, so that an extra pod does no harm",
    ),
    "broken_anti_affinity": Hazard(
        "Two pods share a node or zone, although a required anti-affinity forbids that.",
        "nothing in the control plane; to keep pods off the same node, give them one `hostPort`, which the kubelet checks, "
        "but which the Pod Security level `baseline` forbids",
    ),
    "stranded_pod": Hazard(
        "A workload lacks a pod for as long as a lost node does not return.",
        "the taint `node.kubernetes.io/out-of-service` on a node that is shut down, if another node has capacity for the pod",
    ),
}
PREVENTIONS = {name: hazard.prevention for name, hazard in HAZARDS.items()}
CONVERGES = "no_lost_pod"
KEEPS_WRITES = "no_lost_write"
GUARANTEES = ("bound_once", KEEPS_WRITES, "one_pod_per_ordinal", CONVERGES)


def list_preventions(kinds: Sequence[str], masters: int, faults: int, etcd: str, losses: Sequence[Loss]) -> dict[str, str]:
    """Return what prevents each hazard. For an outage, that depends on how the control plane fails, and how often."""
    if MACHINE in kinds and losses:
        outage = losses[0].prevention
    elif RESTORE in kinds and not (MACHINE in kinds and stops_cluster(masters, faults, etcd)):
        outage = "nothing, as the fault `restore` assumes that etcd loses its quorum, however large the cluster is"
    elif etcd == STACKED:
        outage = f"{2 * faults + 1} or more control-plane nodes, so that a majority of etcd's members survives"
    else:
        outage = f"{faults + 1} or more control-plane nodes, so that an API server survives"
    return PREVENTIONS | {"outage": outage}


class NodeFacts(NamedTuple):
    """Facts that depend only on the pods and containers of a state, and so are computed once for all states with these."""

    is_overcommitted: bool
    pod_runs_twice: bool
    name_runs_twice: bool


class JobFacts(NamedTuple):
    """Facts that depend only on the Jobs and pods of a state."""

    succeeded: int
    repeats_work: bool


class Properties:
    """The properties of a cluster, whose controllers have these fixes."""

    def __init__(self, steps: Steps, fixes: Fixes) -> None:
        self._steps = steps
        self._fixes = fixes
        self._workload = steps.settings.workload
        self._replicas = steps.settings.replicas
        self._facts = cache(self._compute_node_facts)
        self._job_facts = cache(_compute_job_facts)
        self._has_surplus = cache(self._find_surplus)

    def define_guarantees(self) -> tuple[Property, ...]:
        """Return the invariants. A restore that loses writes voids the guarantees about these writes."""
        facts = self._facts

        def is_bound_once(state: State) -> bool:
            return BOUND_AGAIN not in state.marks and (state.past.is_restored or not facts(state.named).pod_runs_twice)

        invariants = [
            Property("bound_once", "A pod is bound once, and runs on no other node.", is_bound_once),
            Property(
                KEEPS_WRITES,
                "No write replaces or deletes what was acknowledged after its sender had read the object.",
                lambda state: OVERWRITTEN not in state.marks,
            ),
        ]
        ordinals = Property(
            "one_pod_per_ordinal",
            "The containers of at most one pod run for each ordinal of a StatefulSet.",
            lambda state: state.past.is_restored or not facts(state.named).name_runs_twice,
        )
        if self._workload.resource == STATEFUL_SETS:
            invariants.append(ordinals)
        return tuple(invariants)

    def define_hazards(self, *, may_stop: bool, lost_nodes: LostNodes) -> tuple[Property, ...]:
        """Return the applicable hazards, each as the property that it is absent. `may_stop` adds those of a total outage."""
        facts = self._facts
        absent: dict[str, Callable[[State], bool]] = {
            "more_pods": lambda state: not self._has_surplus(state.workloads, state.past.sizes, state.past.withdrawn_size),
            "two_leaders": lambda state: not state.past.former,
        }
        if self._workload.given.pods_per_node < PODS_PER_NODE_MAX:
            absent["overcommitted_node"] = lambda state: not facts(state.named).is_overcommitted
        if fields.at(self._workload.given.pod, "affinity", "podAntiAffinity", fields.REQUIRED):
            breaks = cache(partial(_breaks_anti_affinity, has_host_port=self._workload.given.host_port))
            absent["broken_anti_affinity"] = lambda state: not breaks(state.named)
        if isinstance(self._workload, Job):
            absent["miscounted_job"] = lambda state: self._job_facts(state.workloads).succeeded <= state.past.successes
        if may_stop:
            absent["outage"] = lambda state: OUTAGE not in state.marks
            absent["lost_write"] = lambda state: WRITES_LOST not in state.marks
            absent["duplicate_pod"] = lambda state: not (state.past.is_restored and facts(state.named).name_runs_twice)
        if lost_nodes != "return" and self._may_strand_pods():
            strands = cache(partial(is_stranded, self._workload, self._steps.syncs, is_fenced=lost_nodes == "are fenced"))
            may_rest = cache(may_rest_without_node)
            absent["stranded_pod"] = lambda state: not may_rest(state.named) or bool(state.delays) or not strands(state.items)
        for name, is_present in self._define_workload_hazards():
            absent[name] = _negate(is_present)
        return tuple([Property(name, HAZARDS[name].sentence, holds) for name, holds in absent.items()])

    def list_exceptions(self) -> dict[str, str]:
        """Return the guarantees that Kubernetes does not give for this workload, each with the reason.

        The search still checks what remains of them, but never reports that they hold.
        """
        workload = self._workload
        reasons = dict(workload.given.unchecked)
        if workload.resource == STATEFUL_SETS and not self._fixes.deletes_with_uid:
            reasons[KEEPS_WRITES] = "Kubernetes does not guarantee it for a StatefulSet: see the hazard deleted_replacement"
        if (
            isinstance(workload, StatefulSetWithClaims)
            and workload.when_scaled == DELETE
            and not self._fixes.retries_stale_claims
        ):
            reasons[CONVERGES] = "Kubernetes does not guarantee it with `whenScaled: Delete`: see the hazard missing_pod"
        return reasons

    def define_convergence(self, without: Iterable[str]) -> Recoverable:
        """Return the property that the workload can converge from every state."""
        sentence = "The workload can converge again, without further faults and without help from users."
        has_converged = lru_cache(1 << 14)(self._has_converged)
        return Recoverable(CONVERGES, sentence, lambda state: has_converged(state.items), without=tuple(without))

    def _define_workload_hazards(self) -> Iterator[tuple[str, Callable[[State], bool]]]:
        """Yield the hazards that only some workloads have, each with its condition."""
        workload = self._workload
        if workload.resource == STATEFUL_SETS:
            yield "deleted_replacement", lambda state: REPLACEMENT_DELETED in state.marks
        if isinstance(workload, Job) and workload.make_job_spec(self._replicas)["completions"]:
            yield "repeated_work", lambda state: self._job_facts(state.workloads).repeats_work
        if workload.has_budget:
            yield "exceeded_budget", lambda state: BUDGET_EXCEEDED in state.marks
        match workload:
            case StatefulSetWithClaims():
                yield "deleted_claim", self._has_deleted_claim
                yield "missing_pod", self._has_missing_pod
            case CronJob():
                yield "unexpected_job", self._has_unexpected_job
                if workload.given.spec.get("concurrencyPolicy", "Forbid") == "Forbid":
                    yield "concurrent_jobs", lambda state: len(list_unfinished_jobs(state.items)) > 1
            case DeletedReplicaSet() if workload.policy == ORPHAN:
                yield "deleted_orphan", lambda state: COLLECTED_AFTER_OWNER in state.marks
            case DeletedReplicaSet():
                yield "remaining_dependent", lambda state: state.past.has_left_dependents

    def _may_strand_pods(self) -> bool:
        """Whether a node can be lost with a pod that is needed elsewhere."""
        settings = self._steps.settings
        loses_nodes = OUTAGES in settings.allowed or settings.has_node_faults
        return loses_nodes and not isinstance(self._workload, DaemonSet | DeletedReplicaSet)

    def _has_deleted_claim(self, state: State) -> bool:
        """Whether a claim is being deleted although no user has ever scaled down."""
        if any(later < earlier for earlier, later in pairwise((self._replicas, *state.past.sizes))):
            return False
        return any(is_deleted(claim.value) for claim in select_collection(state.items, CLAIMS))

    def _has_missing_pod(self, state: State) -> bool:
        """Whether the controller is idle without a pod, and no component is about to do anything that could requeue it."""
        if (
            not state.past.idle
            or state.delays
            or select_collection(state.items, OUTAGES)
            or self._steps.list_enabled_syncs(state)
        ):
            return False
        return bool(
            len(select_collection(state.items, "pods")) < self._workload.find_object(state.items).value["spec"]["replicas"]
        )

    def _has_unexpected_job(self, state: State) -> bool:
        """Whether the Job of the latest time is not listed, and no sync or delayed request of the CronJob changes that."""
        (clock,) = select_collection(state.items, CLOCKS)
        latest = f"{self._workload.name}-{int(clock.value['time']) // 60}"
        listed = [job["name"] for job in self._workload.find_object(state.items).value["status"].get("active", ())]
        if latest in listed or latest not in list_unfinished_jobs(state.items) or state.delays:
            return False
        return all(sync.task.kind != "cronjobs" for sync in self._steps.list_enabled_syncs(state))

    def _compute_node_facts(self, items: Items) -> NodeFacts:
        running = list_running_containers(items)
        loads = Counter([pod.node for pod in select_collection(items, "pods") if pod.node and not has_ended(pod.value)])
        return NodeFacts(
            is_overcommitted=max(loads.values(), default=0) > self._workload.given.pods_per_node,
            pod_runs_twice=_has_duplicates([containers.uid for containers in running]),
            name_runs_twice=_has_duplicates([containers.name for containers in running]),
        )

    def _has_converged(self, items: Items) -> bool:
        return self._workload.has_converged(items) and not select_collection(items, OUTAGES)

    def _find_surplus(self, items: Items, sizes: tuple[int, ...], withdrawn_size: int) -> bool:
        counts = count_requested_pods(self._steps.settings, items, sizes, withdrawn_size)
        return any(count > requested for count, requested in counts)


def count_requested_pods(settings: Settings, items: Items, sizes: tuple[int, ...], withdrawn_size: int) -> list[tuple[int, int]]:
    """Return the number of active pods of each owner, with the most that it was ever asked for."""
    if isinstance(settings.workload, DaemonSet):
        # It requests one pod of a version for each node, which the affinity of the pod names.
        active = [pod.value for pod in select_collection(items, "pods") if is_active(pod.value)]
        return [(count, 1) for count in Counter([f"{fields.image(pod)} {pod['spec']['affinity']}" for pod in active]).values()]
    owners = _count_active_pods(items)
    return [(count, max(withdrawn_size, _count_requested(settings, items, sizes, owner))) for owner, count in owners]


def _count_requested(settings: Settings, items: Items, sizes: tuple[int, ...], owner: Item) -> int:
    """Return the most pods that an owner was asked for. A new ReplicaSet only grows, but for scalings and `withdrawn_size`."""
    if settings.workload.resource == DEPLOYMENTS and not sizes:
        wanted = settings.workload.find_object(items).value["spec"]["template"]
        if fields.image(owner.value["spec"]["template"]) == fields.image(wanted):
            return int(owner.value["spec"]["replicas"])
    return max((settings.replicas, *sizes))


def _compute_job_facts(items: Items) -> JobFacts:
    return JobFacts(
        succeeded=sum([job.value["status"].get("succeeded", 0) for job in select_collection(items, "jobs")]),
        repeats_work=any(_has_all_completions(owner) for owner, _ in _count_active_pods(items) if owner.collection == "jobs"),
    )


def _negate(condition: Callable[[State], bool]) -> Callable[[State], bool]:
    return lambda state: not condition(state)


def _has_all_completions(job: Item) -> bool:
    status = job.value["status"]
    uncounted = status.get("uncountedTerminatedPods", {}).get("succeeded", ())
    return bool(status.get("succeeded", 0) + len(uncounted) >= job.value["spec"].get("completions", inf))


def _breaks_anti_affinity(items: Items, *, has_host_port: bool) -> bool:
    """Whether an active pod shares a domain with another one that it must avoid.

    With a host port, a binding does not decide that two pods share a node: its kubelet must also start both.
    """
    started = {(containers.uid, containers.node) for containers in list_running_containers(items)}
    labels = {node.name: fields.labels(node.value) for node in select_collection(items, "nodes")}
    pods = [pod for pod in select_collection(items, "pods") if pod.node and is_active(pod.value)]
    for one, other in combinations(pods, 2):
        if has_host_port and one.node == other.node and not {(one.uid, one.node), (other.uid, other.node)} <= started:
            continue
        for term in fields.items(one.value, "spec", "affinity", "podAntiAffinity", fields.REQUIRED):
            domain = labels[one.node].get(term["topologyKey"])
            is_together = domain is not None and domain == labels[other.node].get(term["topologyKey"])
            if is_together and fields.selects(term["labelSelector"], fields.labels(other.value)):
                return True
    return False


def list_unfinished_jobs(items: Items) -> list[str]:
    """Return the names of the Jobs that have neither completed nor failed."""
    return [job.name for job in select_collection(items, "jobs") if not is_finished(job.value)]


def _count_active_pods(items: Items) -> list[tuple[Item, int]]:
    """Return each owner of active pods with their number."""
    counts = Counter([pod.owner for pod in select_collection(items, "pods") if is_active(pod.value)])
    return [(item, counts[item.uid]) for item in items if item.collection != OUTAGES and item.uid in counts]


def _has_duplicates(values: list[str]) -> bool:
    return len({*values}) < len(values)
