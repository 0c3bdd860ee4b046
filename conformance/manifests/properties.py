"""The properties that `kubeproof manifests` checks (`PROPERTIES`), and their evaluation on the states of a search.

Safety properties must hold in every state: Services keep a ready pod, and disruption budgets stay met. They apply only to what
was healthy when the stage started, which `PropertyChecker.begin` records in the state as a `Promise`. The other properties
are checked once the cluster has converged, that is, when no step is possible: the rollout is complete, no drain is blocked,
and no pod is stuck. Users' CEL invariants can be of either sort, and have searches of their own (`search/deciding.py`).

The safety check runs for every state, so it is memoized, and packs the ready pods of all Services and budgets into one integer.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain

from kubeproof.conformance.manifests.causes import Cause, Reason, decode_cause
from kubeproof.conformance.manifests.cluster.obstacles import find_failing_probe
from kubeproof.conformance.manifests.cluster.webhooks import REPORT_POD
from kubeproof.conformance.manifests.cluster.workloads import ROLLING, Workload, get_pod_template
from kubeproof.conformance.manifests.default_rollouts import find_excesses
from kubeproof.conformance.manifests.events import Stage
from kubeproof.conformance.manifests.losses import (
    find_failures,
    find_floors,
    find_lost_claims,
    find_tied_claims,
)
from kubeproof.conformance.manifests.outcomes import PENDING, PORT_RENAMED, Violation
from kubeproof.conformance.manifests.search.diagnosis import Diagnosis
from kubeproof.conformance.manifests.search.evaluation import Evaluator
from kubeproof.conformance.manifests.state import (
    AVAILABLE,
    AWAITED,
    DEAD,
    NOMINATED,
    PHASE,
    PREEMPTED,
    READY,
    STARTING,
    TERMINATING,
    UNREADY,
    UP,
    Memo,
    Promise,
    State,
)
from kubeproof.conformance.manifests.steps.deploying import explain_unfinished_rollout
from kubeproof.conformance.manifests.steps.disrupting import build_agenda
from kubeproof.conformance.manifests.steps.probing import explain_unready, is_follower
from kubeproof.conformance.manifests.steps.reconciling import Pods, Reconciling
from kubeproof.conformance.manifests.steps.running import is_attached_elsewhere
from kubeproof.conformance.manifests.world.templates import Template
from kubeproof.conformance.manifests.world.world import Scope, World
from kubeproof.conformance.run.english import format_count, join_with_and
from kubeproof.conformance.run.findings import Finding
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref
from kubeproof.impl.apiserver.label_selectors import selector_of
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
BITS = 20
"""The ready pods of all Services and budgets are counted in one number, with so many bits for each."""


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
        self._ready = Memo(self._count_ready_on)
        self._broken = Memo(self._find_unavailable)
        self._invariants = {invariant.name: invariant for invariant in world.scope.invariants}
        self._evaluator = Evaluator(world, reconciling)
        self._is_strict = world.inventory.problem.strict
        self._tied = [find_tied_claims(world.scope, workload) for workload in world.group.workloads]

    def start_stage(self, state: State, stage: Stage) -> State:
        """Return the first state of a stage, given a converged state of the previous one. It records what must stay healthy."""
        world = self._world
        promise = Promise() if world.scope.detail else self._make_promise(state, stage)
        is_pruned = state.is_pruned or bool(stage.versions) or world.inventory.problem.old is None
        return state._replace(agenda=build_agenda(world, stage), promise=promise, is_pruned=is_pruned, is_installed=True)

    def _make_promise(self, state: State, stage: Stage) -> Promise:
        world = self._world
        group = self._group
        pods = [
            (world.templates.get(pod), pod & PHASE in (READY, AVAILABLE) and world.hosts.get_phase(state, slot) < DEAD)
            for pod, slot in world.hosts.list_pods(state)
            if pod & PHASE < TERMINATING
        ]
        healthy = Counter([number for template, is_ready in pods if is_ready for number in template.budgets])
        statuses = enumerate(world.budgets.compute_statuses(state))
        budgets = {number: status.desired for number, status in statuses if healthy[number] >= max(1, status.desired)}
        covered = Counter([number for template, _ in pods for number in template.budgets])
        # A budget protects the only pod from evictions. No placement protects it from a failure.
        budgets_protect = self._is_strict or not find_failures([stage])
        promised: list[int] = []
        single: list[int] = []
        for number in range(len(group.services)):
            # What a Service selects in the new version must not take away what it has in the deployed one.
            backends = [entry for entry in pods if number in (entry[0].former_services if stage.versions else entry[0].services)]
            backends = backends or [entry for entry in pods if number in entry[0].services]
            if any(is_ready for _, is_ready in backends):
                if all(template.needs.is_leader_only for template, _ in backends):  # Such a Service has one ready pod at most.
                    backends = [entry for entry in backends if entry[1]]
                is_protected = budgets_protect and any(
                    budgets.get(budget) and covered[budget] == 1 for budget in backends[0][0].budgets
                )
                # An outage that the change itself causes is a violation even with a single replica.
                is_protected |= bool(stage.versions) and make_ref(group.services[number]) in world.inventory.reroutings
                is_protected |= (world.scope.event, make_ref(group.services[number])) in world.inventory.problem.guarded
                has_several = len(backends) > 1 or make_ref(group.services[number]) in group.shared
                if has_several or is_protected or world.inventory.problem.single_replicas:
                    promised.append(number)
                else:
                    single.append(number)
        carried = (
            self._carry_budgets(state, [template for template, is_ready in pods if is_ready], budgets) if stage.versions else ()
        )
        floors = dict(find_floors(world, state, stage, budgets))
        excesses = find_excesses(world, state, stage, budgets | dict(carried))
        deepest = tuple([excess for excess in excesses if excess.floor < floors.get(excess.budget, excess.required)])
        floors |= {excess.budget: excess.floor for excess in deepest}
        return Promise(tuple(promised), tuple(single), tuple(budgets.items()), carried, tuple(floors.items()), deepest)

    def _carry_budgets(self, state: State, ready: Sequence[Template], met: Collection[int]) -> tuple[tuple[int, int], ...]:
        """Return the budgets that were met before the change replaced their selectors, and that the new ones do not meet."""
        healthy = Counter([number for template in ready for number in template.former_budgets if number not in met])
        statuses = self._world.former_budgets.compute_statuses(state) if healthy else ()
        return tuple(
            [(number, status.desired) for number, status in enumerate(statuses) if healthy[number] >= max(1, status.desired)]
        )

    def _find_counters(self, template: Template) -> Iterator[int]:
        """Yield the counters to which a ready pod adds: those of Services, then of budgets, then of carried budgets."""
        group = self._group
        yield from template.services
        yield from [len(group.services) + number for number in template.budgets]
        if not self._world.inventory.former_selectors:
            return
        successor = group.workloads[template.workload].updated
        labels = (get_pod_template(successor)["metadata"].get("labels") or {}) if successor else {}
        for number in {*template.budgets, *template.former_budgets}:
            if number in template.budgets or selector_of(group.budgets[number]["spec"].get("selector")).matches(labels):
                yield len(group.services) + len(group.budgets) + number

    def check_always(self, state: State) -> Sequence[Violation]:
        """Return the violations of the properties that must hold in every state."""
        if self._world.scope.detail:
            return self._check_invariants(state, is_converged=False)
        broken = self._broken[state.promise, sum(map(self._ready.__getitem__, state.nodes))]
        return [*broken, *self._check_invariants(state, is_converged=False)] if self._invariants else broken

    def check_counts(self, promise: Promise, ready: Mapping[Ref, int]) -> Sequence[Violation]:
        """Return the violations if the Services and budgets have so many ready pods."""
        refs = map(make_ref, (*self._group.services, *self._group.budgets))
        return self._broken[promise, sum(ready[ref] << BITS * counter for counter, ref in enumerate(refs))]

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

    def _count_ready_on(self, number: int) -> int:
        """Return the packed counters of the ready pods of one `Host`. Their sum over all nodes has the totals.

        The last counters have the pods of each budget that are being preempted.
        """
        phase, pods, _ = self._world.hosts.all[number]
        ready = [self._world.templates.get(pod) for pod in pods if phase < DEAD and pod & PHASE in (READY, AVAILABLE)]
        counters = [counter for template in ready for counter in self._find_counters(template)]
        victims = [self._world.templates.get(pod) for pod in pods if pod & PHASE == PREEMPTED]
        first = len(self._group.services) + 2 * len(self._group.budgets)
        counters += [first + budget for template in victims for budget in template.budgets]
        return sum(1 << BITS * counter for counter in counters)

    def _find_unavailable(self, key: tuple[Promise, int]) -> list[Violation]:
        """Return the violations of Services and budgets, given what must stay healthy and the packed counters."""
        promise, counts = key
        group = self._group
        broken: list[Violation] = []

        def count_ready(number: int) -> int:
            return (counts >> (BITS * number)) & ((1 << BITS) - 1)

        for name, numbers in (("available", promise.services), (SINGLE_REPLICA, promise.single_services)):
            for number in [service for service in numbers if not count_ready(service)]:
                ref = make_ref(group.services[number])
                selector = group.services[number]["spec"]["selector"]
                is_new = self._world.inventory.old_selectors.get(ref, selector) != selector
                labels = ",".join([f"{key}={value}" for key, value in selector.items()])
                message = f"{ref} has no ready pod"
                if is_new:
                    message += f" for its new selector {labels}"
                code = ""
                if (rerouting := self._world.inventory.reroutings.get(ref)) and rerouting.ports:
                    message += f" with a port named {join_with_and([port['targetPort'] for port in rerouting.ports])}"
                    code = PORT_RENAMED
                broken.append(Finding(name, message, code, (ref,)))
        first = len(group.services)
        floors = {} if self._is_strict else dict(promise.floors)
        for excess in promise.excesses:
            if count_ready(first + 2 * len(group.budgets) + excess.budget):  # A preemption is no part of a default rollout.
                del floors[excess.budget]
        for offset, budgets in ((first, promise.budgets), (first + len(group.budgets), promise.carried_budgets)):
            for number, required in budgets:
                if (healthy := count_ready(offset + number)) < min(required, floors.get(number, required)):
                    ref = make_ref(group.budgets[number])
                    message = f"{ref} requires {format_count(required, 'ready pod')} and has {healthy}"
                    if offset > first:
                        message += " for its new selector"
                    broken.append(Finding("budget_kept", message, objects=(ref,)))
        return broken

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
            node = world.topology.names[lost[0][1]]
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
