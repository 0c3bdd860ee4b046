"""The properties that `kubeproof manifests` checks (`PROPERTIES`), and their evaluation on the states of a search.

Safety properties must hold in every state: Services keep a ready pod, and disruption budgets stay met. They apply only to what
was healthy when the stage started, which the state records as a `Promise` (`promises`). The other properties
are checked once the cluster has converged, that is, when no step is possible: the rollout is complete, no drain is blocked,
and no pod is stuck. Users' CEL invariants can be of either sort, and have searches of their own (`search/deciding.py`).

The safety check runs for every state, so it is memoized by the numbers of ready pods (`ready_counts`).
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain

from kubeproof.conformance.manifests.model.causes import Cause, Reason, decode_cause
from kubeproof.conformance.manifests.model.cluster.obstacles import find_failing_probe
from kubeproof.conformance.manifests.model.cluster.webhooks import REPORT_POD
from kubeproof.conformance.manifests.model.cluster.workloads import ROLLING, Workload
from kubeproof.conformance.manifests.model.events import Stage
from kubeproof.conformance.manifests.model.losses import (
    find_lost_claims,
    find_tied_claims,
)
from kubeproof.conformance.manifests.model.promises import make_promise
from kubeproof.conformance.manifests.model.ready_counts import Counters, Counts
from kubeproof.conformance.manifests.model.state import (
    AWAITED,
    DEAD,
    NOMINATED,
    PHASE,
    STARTING,
    TERMINATING,
    UNREADY,
    UP,
    Memo,
    Promise,
    State,
)
from kubeproof.conformance.manifests.model.steps.deploying import explain_unfinished_rollout
from kubeproof.conformance.manifests.model.steps.disrupting import build_agenda
from kubeproof.conformance.manifests.model.steps.probing import explain_unready, is_follower
from kubeproof.conformance.manifests.model.steps.reconciling import Pods, Reconciling
from kubeproof.conformance.manifests.model.steps.running import is_attached_elsewhere
from kubeproof.conformance.manifests.model.world.world import Scope, World
from kubeproof.conformance.manifests.outcomes import PENDING, PORT_RENAMED, Violation
from kubeproof.conformance.manifests.search.diagnosis import Diagnosis
from kubeproof.conformance.manifests.search.evaluation import Evaluator
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.spread_constraints import Constraint, constraints_of

PROPERTIES = {
    "available": "Each Service that had a ready pod at first always has one, on a live node and not being deleted.",
    "budget_kept": "Each PodDisruptionBudget that was met at first always has the healthy pods that it requires.",
    "rollout_ends": "Once converged, all replicas are new and available, unless OnDelete, a partition or a pause holds them.",
    "drain_ends": "Once converged, no drain is blocked.",
    "pods_placed": "Once converged, no pod waits for a node or a volume, is rejected at creation, or stays on a dead node.",
    "pods_ready": "Once converged, no pod waits for a quorum, a Service, a webhook or a missing port to become ready.",
    "spread_kept": "Once converged, each DoNotSchedule constraint is within its maxSkew, over live, uncordoned nodes.",
    "comes_to_rest": "From every state, the cluster can converge.",
}
OUTAGES = ("available", "budget_kept")
OF_CONVERGED_STATES = ("rollout_ends", "pods_placed", "pods_ready", "spread_kept")
"""The properties that a permanently cordoned node can break, even for a workload that does not block its drain."""
WITH_CAUSES = (*OF_CONVERGED_STATES, "drain_ends")
SINGLE_REPLICA = "single replica"
"""Replaces `available` for a Service with a single pod, whose outage is only a note. No invariant can have this name."""
Diagnosed = tuple[Violation, Iterable[Cause]]
"""A violation with its causes, which are computed only when they are iterated."""


def list_applicable(scope: Scope) -> list[str]:
    """Return the properties that an event may be able to break in a group."""
    if scope.detail:
        return [invariant.name for invariant in scope.invariants]
    group = scope.group
    stages = scope.stages
    pods = [pod for workload in group.workloads if not workload.is_load for pod in scope.inventory.samples[workload]]
    has_failing_probe = any(find_failing_probe(dict(pod.spec)) for pod in pods)
    applies = {
        "available": len(stages) > 1 and bool(group.services),
        "budget_kept": len(stages) > 1 and bool(group.budgets),
        "rollout_ends": any(_must_finish_rollout(scope, workload, stage) for workload in group.workloads for stage in stages),
        "drain_ends": any(event in ("drain", "upgrade") for stage in stages for event in stage.events),
        "pods_ready": group.has_needs
        or has_failing_probe
        or any(REPORT_POD in operations for operations in group.webhooks.values()),
        "spread_kept": any(constraints_of(pod, "DoNotSchedule") for pod in pods),
    }
    return [name for name in PROPERTIES if applies.get(name, True)]


def _must_finish_rollout(scope: Scope, workload: Workload, stage: Stage) -> bool:
    """Whether `rollout_ends` applies to a workload in a stage.

    The installation counts as a rollout for a workload that depends on others, since it can stall without any pending pod.
    """
    if workload.is_recurring:
        return stage.is_upgrade and bool(workload.order.upgrade)
    if workload.ref.kind not in ROLLING:
        return False
    if len(scope.stages) == 1:
        return workload in scope.group.dependents and not workload.pods
    return stage.is_upgrade


def _explain_undone(state: State, number: int, ref: Ref, *, ends_rollout: bool) -> dict[str, str]:
    """Return the properties that fail for a workload because a part of the event cannot happen without a control plane."""
    problems = {}
    for due in state.agenda:
        if (due.event, due.workload) == ("apply", number) and ends_rollout:
            problems["rollout_ends"] = f"the new version of {ref} cannot be applied"
        elif due.event in ("drain", "upgrade"):
            problems["drain_ends"] = f"no pod of {ref} can be evicted"
    return problems


def _is_in_transit(workloads: Sequence[Workload], invariant: Invariant, violation: Violation) -> bool:
    """Whether a violation is only about workloads that the change adds, removes or first selects, as an installation does."""
    if violation.objects:
        concerned = [workload for workload in workloads if workload.ref in violation.objects]
    else:
        concerned = [workload for workload in workloads if any(map(invariant.may_observe, workload.versions))]
    return bool(concerned) and not any(
        each.is_recurring or (each.installed and each.updated and invariant.may_observe(each.installed)) for each in concerned
    )


def _report_unplaced(ref: Ref, fate: str, code: str = "") -> Violation:
    return Finding("pods_placed", f"a pod of {ref} {fate}", code, (ref,))


class PropertyChecker:
    """Finds the violations in the states of one search."""

    def __init__(self, world: World, reconciling: Reconciling) -> None:
        self._world = world
        self._reconciling = reconciling
        self._diagnosis = Diagnosis(world, reconciling)
        self._group = world.group
        self._counters = Counters(world)
        self._broken = Memo(self._find_unavailable)
        self._invariants = {invariant.name: invariant for invariant in world.scope.invariants}
        self._evaluator = Evaluator(world, reconciling)
        self._is_strict = world.inventory.problem.strict
        self._tied = [find_tied_claims(world.scope, workload) for workload in world.group.workloads]

    def start_stage(self, state: State, stage: Stage) -> State:
        """Return the first state of a stage, given a converged state of the previous one. It records what must stay healthy."""
        world = self._world
        promise = Promise() if world.scope.detail else make_promise(world, state, stage)
        is_pruned = state.is_pruned or bool(stage.versions) or world.inventory.problem.old is None
        return state._replace(agenda=build_agenda(world, stage), promise=promise, is_pruned=is_pruned, is_installed=True)

    def check_always(self, state: State) -> Sequence[Violation]:
        """Return the violations of the properties that must hold in every state."""
        if self._world.scope.detail:
            return self._check_invariants(state, is_converged=False)
        broken = self._broken[state.promise, self._counters.count(state)]
        return [*broken, *self._check_invariants(state, is_converged=False)] if self._invariants else broken

    def check_counts(self, promise: Promise, ready: Mapping[Ref, int]) -> Sequence[Violation]:
        """Return the violations if the Services and budgets have so many ready pods."""
        return self._broken[promise, self._counters.pack_ready(ready)]

    def check_converged(self, state: State, stage: Stage) -> Iterator[Violation]:
        """Yield the violations in a converged state."""
        pods = self._world.hosts.list_pods(state)
        self._world.effort.spend(len(pods))
        for number, own in enumerate(self._reconciling.group_by_workload(pods)):
            if self._group.workloads[number].is_load or self._world.scope.detail:
                continue
            found: dict[object, Violation] = {}
            for violation, causes in self._check_workload(state, stage, number, own, pods):
                if not self._world.inventory.problem.tells_causes:
                    found.setdefault(violation.property, violation)
                    continue
                for cause in [*causes] or [Cause(Reason.CONTROLLER)]:
                    found.setdefault((violation.property, cause), violation._replace(code=cause.code))
            yield from found.values()
        if self._invariants:
            yield from self._check_invariants(state, is_converged=True)

    def list_causes(self, state: State, stage: Stage, violation: Violation, workloads: Collection[Ref]) -> Iterator[Cause]:
        """Yield the causes of a violation, and then what else stops the pods of its workloads, such as a budget's replacement."""
        if cause := decode_cause(violation.code):
            yield cause
        pods = self._world.hosts.list_pods(state)
        for number, own in enumerate(self._reconciling.group_by_workload(pods)):
            if self._group.workloads[number].ref not in workloads:
                continue
            if violation.property in WITH_CAUSES:
                for found, causes in self._check_workload(state, stage, number, own, pods):
                    if found.property == violation.property:
                        yield from causes
            if violation.property == "drain_ends" or violation.evidence:
                yield from self._diagnosis.diagnose_rollout(state, number, own)

    def _check_workload(self, state: State, stage: Stage, number: int, own: Pods, pods: Pods) -> Iterator[Diagnosed]:
        workload = self._group.workloads[number]
        ends_rollout = _must_finish_rollout(self._world.scope, workload, stage)
        found = chain(
            self._find_stalls(state, number, own, ends_rollout=ends_rollout), self._find_skews(state, workload.ref, own, pods)
        )
        if not (outage := self._world.explain_outage(state)):
            yield from found
            return
        problems = [*_explain_undone(state, number, workload.ref, ends_rollout=ends_rollout).items()]
        for name, message in problems + [(violation.property, violation.message) for violation, _ in found]:
            yield Finding(name, f"{message}: {outage}", objects=(workload.ref,)), [Cause(Reason.CONTROL_PLANE)]

    def _find_stalls(self, state: State, number: int, pods: Pods, *, ends_rollout: bool) -> Iterator[Diagnosed]:
        ref = self._group.workloads[number].ref
        diagnosis = self._diagnosis
        reconciles = self._reconciling.list_reconciles(state, number, pods)
        rejection = next(filter(None, [self._reconciling.find_rejection(state, sync) for sync in reconciles]), "")
        if ends_rollout and (message := explain_unfinished_rollout(self._world, state, number, pods, rejection)):
            yield Finding("rollout_ends", message, objects=(ref,)), diagnosis.diagnose_rollout(state, number, pods)
        if any(pod & AWAITED for pod, _ in pods):
            message = f"the drain waits for ever for a pod of {ref}"
            yield Finding("drain_ends", message, objects=(ref,)), diagnosis.diagnose_drain(state, pods)
        if rejection:
            yield _report_unplaced(ref, f"is rejected: {rejection}"), diagnosis.diagnose_creation(state, number, pods)
        yield from self._find_unplaced(state, number, pods)
        for pod, slot in pods:
            if reason := self._explain_never_ready(state, slot, pod):
                message = f"a pod of {ref} never becomes ready: {reason}"
                yield Finding("pods_ready", message, objects=(ref,)), diagnosis.diagnose_readiness(state, slot, pod)

    def _find_unavailable(self, key: tuple[Promise, int]) -> list[Violation]:
        """Return the violations of Services and budgets, given what must stay healthy and the packed counts of the pods."""
        promise, packed = key
        counts = self._counters.unpack(packed)
        broken = [self._report_outage("available", number) for number in promise.services if not counts.services[number]]
        broken += [
            self._report_outage(SINGLE_REPLICA, number) for number in promise.single_services if not counts.services[number]
        ]
        return [*broken, *self._find_broken_budgets(promise, counts)]

    def _report_outage(self, name: str, number: int) -> Violation:
        inventory = self._world.inventory
        service = self._group.services[number]
        ref = make_ref(service)
        selector = service["spec"]["selector"]
        message = f"{ref} has no ready pod"
        if inventory.old_selectors.get(ref, selector) != selector:
            labels = ",".join([f"{key}={value}" for key, value in selector.items()])
            message += f" for its new selector {labels}"
        code = ""
        if (rerouting := inventory.reroutings.get(ref)) and rerouting.ports:
            message += f" with a port named {join_with_and([port['targetPort'] for port in rerouting.ports])}"
            code = PORT_RENAMED
        return Finding(name, message, code, (ref,))

    def _find_broken_budgets(self, promise: Promise, counts: Counts) -> Iterator[Violation]:
        floors = {} if self._is_strict else dict(promise.floors)
        for excess in promise.excesses:
            if counts.preempted[excess.budget]:  # A preemption is no part of a default rollout.
                del floors[excess.budget]
        for budgets, healthy, remark in (
            (promise.budgets, counts.budgets, ""),
            (promise.carried_budgets, counts.carried_budgets, " for its new selector"),
        ):
            for number, required in budgets:
                if healthy[number] < min(required, floors.get(number, required)):
                    ref = make_ref(self._group.budgets[number])
                    message = f"{ref} requires {format_count(required, 'ready pod')} and has {healthy[number]}{remark}"
                    yield Finding("budget_kept", message, objects=(ref,))

    def _check_invariants(self, state: State, *, is_converged: bool) -> Sequence[Violation]:
        offences = self._evaluator.find_offences(state, is_converged=is_converged)
        if is_converged or self._world.inventory.problem.old is None:
            return offences
        return [each for each in offences if not _is_in_transit(self._group.workloads, self._invariants[each.property], each)]

    def _find_unplaced(self, state: State, number: int, pods: Pods) -> Iterator[Diagnosed]:
        """Yield what keeps each pod from running. The losses of losses.py count last, and only with `--strict`."""
        world = self._world
        ref = self._group.workloads[number].ref
        claims = find_lost_claims(world, state, self._tied[number])
        lost = [(pod, slot) for pod, slot in pods if not claims.isdisjoint(world.templates.get(pod).claims)] if claims else []
        counted = [entry for entry in pods if entry not in lost]
        if ref.kind == "StatefulSet":  # It creates no replacement while the old pod exists.
            lost += [(pod, slot) for pod, slot in pods if world.hosts.get_phase(state, slot) >= DEAD]
        for pod, slot in counted + lost if self._is_strict else counted:
            if violation := self._find_waiting(state, ref, slot, pod):
                yield violation, self._diagnosis.diagnose_placement(state, slot, pod)
        if self._is_strict and lost and not any(self._find_waiting(state, ref, slot, pod) for pod, slot in lost):
            _, first_slot = lost[0]
            node = world.topology.names[first_slot]
            yield _report_unplaced(ref, f"is not replaced: it stays on the dead node {node}"), [Cause(Reason.DEAD_NODE)]

    def _find_waiting(self, state: State, ref: Ref, slot: int, pod: int) -> Violation | None:
        world = self._world
        phase = pod & PHASE
        is_dead = world.hosts.get_phase(state, slot) >= DEAD
        if phase >= TERMINATING or (is_dead and ref.kind == "DaemonSet"):
            return None
        obstacles = world.templates.get_obstacles(state, pod)
        if phase <= NOMINATED and obstacles.scheduling:
            return _report_unplaced(ref, f"stays pending: {obstacles.scheduling.message}")
        if phase <= NOMINATED:
            return _report_unplaced(ref, "stays pending", PENDING)
        if phase == STARTING and obstacles.start:
            return _report_unplaced(ref, f"cannot start: {obstacles.start.message}")
        if is_dead:
            # `_check_workload` adds an outage to every message.
            cause = "" if world.explain_outage(state) else world.explain_no_eviction(state, slot)
            return _report_unplaced(ref, f"stays on the dead node {world.topology.names[slot]}" + (cause and f": {cause}"))
        if phase == STARTING and is_attached_elsewhere(world, state, slot, pod):
            return _report_unplaced(ref, f"cannot start on {world.topology.names[slot]}: its volume is attached to another node")
        return None

    def _explain_never_ready(self, state: State, slot: int, pod: int) -> str:
        world = self._world
        template = world.templates.get(pod)
        if pod & PHASE == template.final == UNREADY and (probe := find_failing_probe(template.pod["spec"])):
            return probe.message
        if not world.group.dependents or is_follower(world, state, slot, pod):
            return ""
        if pod & PHASE == STARTING and world.hosts.get_phase(state, slot) < DEAD:
            return world.gates.find_rejection(state, REPORT_POD, template)
        return explain_unready(world, state, slot, pod)

    def _find_skews(self, state: State, ref: Ref, own: Pods, pods: Pods) -> Iterator[Diagnosed]:
        scheduling = self._world.scheduling
        running = dict.fromkeys([scheduling.get_pod_info(pod) for pod, _ in own if STARTING <= pod & PHASE < TERMINATING])
        for pod in running:
            constraints = constraints_of(pod, "DoNotSchedule")
            for constraint in constraints:
                counts = self._count_by_domain(state, pod, constraint, {other.key for other in constraints}, pods)
                if counts and max(counts.values()) - min(counts.values()) > constraint.max_skew:
                    shown = ", ".join([f"{count} in {domain}" for domain, count in sorted(counts.items())])
                    message = f"{ref} allows a skew of {constraint.max_skew} over {constraint.key}, and its pods are {shown}"
                    yield Finding("spread_kept", message, objects=(ref,)), [Cause(Reason.SKEW, (constraint.key,))]

    def _count_by_domain(self, state: State, pod: PodInfo, constraint: Constraint, keys: set[str], pods: Pods) -> dict[str, int]:
        """Return the number of matching pods in each eligible topology domain of a spread constraint."""
        world = self._world
        nodes = {
            number: world.topology.infos[number, UP]
            for number in range(len(state.nodes))
            if world.hosts.get_phase(state, number) == UP
        }
        domains = {
            number: node.labels[constraint.key]
            for number, node in nodes.items()
            if keys <= node.labels.keys() and not node.spec["unschedulable"] and constraint.includes(pod, node)
        }
        counts = dict.fromkeys(domains.values(), 0)
        for other, slot in pods:
            if slot in domains and STARTING <= other & PHASE < TERMINATING:
                info = world.scheduling.get_pod_info(other)
                if info.namespace == pod.namespace and constraint.selector.matches(info.labels):
                    counts[domains[slot]] += 1
        return counts
