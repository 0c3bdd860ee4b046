"""Counts the pods of a group of workloads under one event, to prove properties without searching its states.

Each workload has its own `Bounds`. How many pods a rollout or an eviction takes does not depend on where they are, so the other
workloads matter to it in only three ways:

- They change where the installation puts its pods, and so what a single fault takes (`placements`).
- If a required anti-affinity relates them, each of their pods may take a node away. A preference takes none.
- They may use up a shared budget, or keep a drain waiting.

`examination` treats whatever no argument rules out as a *suspect*, and looks for it with walks and searches of real steps. So
counting can never cause a violation to be reported.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import combinations

from kubeproof.conformance.manifests.model.causes import Cause, Reason
from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.events import INSTALLED
from kubeproof.conformance.manifests.model.properties import SINGLE_REPLICA, WITH_CAUSES, PropertyChecker
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    COMPLETED,
    NOWHERE,
    Due,
    PodChange,
    Promise,
    State,
    change_phase,
)
from kubeproof.conformance.manifests.model.steps.disrupting import generate_event_moves
from kubeproof.conformance.manifests.model.steps.reconciling import Reconciling
from kubeproof.conformance.manifests.model.world.world import Scope, World
from kubeproof.conformance.manifests.outcomes import Target
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.search.bounds import Bounds, Surroundings, derive_bounds
from kubeproof.conformance.manifests.search.placements import Counts, Installation, find_installation
from kubeproof.conformance.manifests.search.replicas import Names, create_generation, create_pods
from kubeproof.conformance.manifests.search.sharing import reads_scale
from kubeproof.conformance.manifests.search.tally import EVICTING
from kubeproof.conformance.manifests.search.walkers import Witness
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref

REPLICAS_MIN = 6
"""Fewer pods are searched, which gives the shortest counterexamples."""
NAMED_MIN = 5
"""A search tries each permutation of pods that differ. With so many, it is skipped if counting leaves no suspect."""
NODES_MIN = 100
"""The same for so many nodes, with which each step of a search is slow."""


def has_many_pods(scope: Scope) -> bool:
    """Whether a group has a workload, or some that placement links, which are better counted than searched."""
    return _count_linked_pods(scope) >= REPLICAS_MIN


def _count_linked_pods(scope: Scope) -> int:
    parts = scope.cluster.relations.split(scope.group.workloads, scope.stages)
    return max([sum(each.count_replicas(scope.stages) for each in part if not each.is_load) for part in parts], default=0)


def find_census(scope: Scope, effort: Effort) -> Census | None:
    """Return the census for the built-in properties, or None if it does not apply, or a search is better."""
    first, *others = scope.group.workloads
    if others and not scope.traits.is_separable:
        return None
    if scope.traits.is_plain_job:
        return _count_job(scope, effort) if _count_linked_pods(scope) >= NAMED_MIN else None
    if has_many_pods(scope) or (scope.inventory.problem.is_further_size and not others):
        return take_census(scope, effort)
    has_named_pods = _count_linked_pods(scope) >= NAMED_MIN and (others or first.ref.kind == "StatefulSet")
    # The correction by an autoscaler may come at any step of a rollout, which multiplies its states.
    is_corrected = any(each.reset is not None for each in scope.group.workloads)
    if not (has_named_pods or is_corrected or len(scope.inventory.nodes) >= NODES_MIN):
        return None
    census = take_census(scope, effort)
    # Only a complete search finds all the causes of a violation.
    needs_search = census is None or any(not others or target[0] in WITH_CAUSES for target in census.find_suspects())
    return None if needs_search else census


def take_census(scope: Scope, effort: Effort, *, is_stepwise: bool = False) -> Census | None:
    """Return the census of the workloads of a scope, of any size, or None if the arguments do not apply to them.

    If it `is_stepwise`, they also hold for a search in which a sync may end after each write.
    """
    workloads = scope.group.workloads

    def narrow(members: Sequence[Workload]) -> Scope:
        is_same = len(members) == len(workloads) and not scope.invariants
        return scope if is_same else Scope(scope.cluster, members, scope.event)

    if not workloads or any(each.is_too_large(scope.stages) or not narrow([each]).traits.is_uniform for each in workloads):
        return None
    parts = [*map(narrow, scope.cluster.relations.split(workloads, scope.stages))]
    if not all(map(_has_plain_links, parts)):
        return None
    world = World(narrow(workloads), effort, "merged")
    created = create_pods(world, INSTALLED)
    bindings = [PodChange(None, NOWHERE, pod, 0, change_phase(pod, AVAILABLE)) for pod in created.waiting]
    census = Census(world, world.hosts.apply(created, bindings))
    for part in parts:
        surroundings = Surroundings(find_installation(part, effort), census.spare, census.members, census.witnesses)
        for workload in part.group.workloads:
            own = world if len(workloads) == 1 else World(narrow([workload]), effort, "merged")
            if (bounds := derive_bounds(own, surroundings, is_stepwise=is_stepwise)) is None:
                return None
            census.members.append(bounds)
    return census if all(member.is_applicable() for member in census.members) else None


def _has_plain_links(part: Scope) -> bool:
    """Whether only scores and anti-affinity link some workloads, and none has a reason to preempt another."""
    workloads = {*part.group.workloads}
    relations = part.cluster.relations
    if len(workloads) == 1:
        return True
    may_preempt = part.traits.preempts and any(relations.repelled[each] - {each} for each in workloads)
    return part.traits.is_separable and not may_preempt and not relations.has_tight_link(workloads)


def _count_job(scope: Scope, effort: Effort) -> Census | None:
    """Return an empty census if a Job surely completes. Each pod that is bound ends, so room for one is enough for all."""
    world = World(scope, effort, "merged")
    generation = create_generation(world, INSTALLED)  # A Job has only one version. That of a hook is the new one.
    if generation is None or any(each.final != COMPLETED or each.rejection for each in world.templates.all):
        return None
    has_room = scope.capacity.count_sure_slots(generation.usable, is_one_per_node=True)
    return Census(world, generation.state._replace(waiting=())) if has_room else None


class Census:
    """The arguments for one group under one event. One installation stands for all, since each ends with the same pods."""

    def __init__(self, world: World, installed: State) -> None:
        self._world = world
        self._installed = installed
        self._stage = world.scope.stages[-1]
        self._budgets = [*map(make_ref, world.group.budgets)]
        self._statuses = dict(zip(self._budgets, world.budgets.compute_statuses(installed), strict=True))
        templates = [world.templates.get(pod) for pod, _ in world.hosts.list_pods(installed)]
        healthy = Counter([self._budgets[number] for template in templates for number in template.budgets])
        self.spare = {budget: max(0, healthy[budget] - status.desired) for budget, status in self._statuses.items()}
        """How many pods each budget can spare after the installation."""
        self.members: list[Bounds] = []
        self.witnesses: list[Witness] = []
        """The installations that have made a suspect."""

    @cached_property
    def promise(self) -> Promise:
        """The Services and budgets that are healthy after the installation, and so must stay healthy."""
        if not self._stage.events:
            return Promise()
        return PropertyChecker(self._world, Reconciling(self._world)).start_stage(self._installed, self._stage).promise

    def find_suspects(self) -> Sequence[Target]:
        """Return the possible violations that no argument rules out."""
        return self._suspects

    @cached_property
    def _suspects(self) -> list[Target]:
        suspects = [*self._find_outages()]
        for member in self.members:
            is_held = not all(self._is_drained(other) for other in self.members if other is not member)
            names = member.list_doubts(is_drained=self._is_drained(member), is_held=is_held)
            suspects += [(name, member.workload.ref) for name in names]
        return suspects

    def may_hide(self, cause: Cause, subject: Ref | None) -> bool:
        """Return whether a suspect may have a cause that its first counterexample lacks. A strict budget shows in each."""
        members = [member for member in self.members if member.workload.ref == subject] or self.members
        if cause.reason is Reason.SPENT_BUDGET:
            sharing = [other for member in members for budget in member.budgets for other in self._select(budget)]
            return any(other.missing_max and not other.is_replaced for other in sharing)
        return any(member.may_hide(cause) for member in members)

    @property
    def is_drained(self) -> bool:
        """Whether no drain waits for ever."""
        return all(map(self._is_drained, self.members))

    def _is_drained(self, member: Bounds) -> bool:
        """Once all evicted pods are replaced, a budget allows what it allowed at first."""
        if self._stage.name not in EVICTING or not member.budgets:
            return True
        budget, *others = member.budgets
        allowed = self._statuses[budget].allowed
        if others or not allowed:
            return False
        covered = self._select(budget)
        if all(each.is_replaced for each in covered):
            return True
        # A single drain needs no replacement if the budget allows for all the pods of its node.
        is_single = member.meets_one_fault and len(_split_by_installation(covered)) == 1
        return is_single and not self._note(member.find_crowd(covered, member.outages, allowed))

    def _select(self, ref: Ref) -> list[Bounds]:
        return [member for member in self.members if ref in (*member.services, *member.budgets)]

    def _find_outages(self) -> Iterator[Target]:
        promise = self.promise
        services = [*map(make_ref, self._world.group.services)]
        floors = {} if self._world.inventory.problem.strict else dict(promise.floors)
        needs = [("available", services[number], 1) for number in promise.services]
        needs += [(SINGLE_REPLICA, services[number], 1) for number in promise.single_services]
        needs += [("budget_kept", self._budgets[each], floors.get(each, self._require(each))) for each, _ in promise.budgets]
        for name, ref, required in needs:
            members = self._select(ref)
            if self.may_lose(members, sum(member.replicas for member in members) - required):
                yield name, ref

    def _require(self, budget: int) -> int:
        """Return the pods that a budget requires by the time that one is missing. A rollout may have lowered the replicas."""
        state = self._installed._replace(promise=self.promise)
        member, *others = self._select(self._budgets[budget])
        if member.tally.is_resized and not others:
            due = Due("apply", self._world.group.workloads.index(member.workload), self._stage.versions[0])
            state = next(generate_event_moves(self._world, state._replace(agenda=(due,)), ())).state
        return dict(state.promise.budgets)[budget]

    # ---- how many pods several workloads lack together

    @cached_property
    def _allowances(self) -> list[tuple[list[Bounds], int]]:
        """Workloads, with how many pods a budget lets a drain take from them together.

        A budget no longer expects the replicas of a workload that has lost all its pods (getExpectedScale).
        """
        allowances = []
        for budget in self._world.group.budgets if self._stage.name in EVICTING else ():
            ref = make_ref(budget)
            expected = [member for member in self._select(ref) if not reads_scale(budget) or self._keeps_pod(member)]
            allowances.append((expected, self.spare[ref]))
        return allowances

    def _keeps_pod(self, member: Bounds) -> bool:
        return member.missing_max < member.replicas

    def may_lose(self, members: Sequence[Bounds], spare: int) -> bool:
        """Return whether some workloads may lack more than so many pods. A single fault takes only what was installed there."""
        for covered, evictions in [([], 0), *self._allowances]:
            if evictions + sum(member.missing_max for member in members if member not in covered) <= spare:
                return False
        if not members[0].meets_one_fault:
            return True
        outages = members[0].outages
        if all(_count_lost(members, outage) <= spare for outage in outages):
            return False
        parts = _split_by_installation(members)
        if len(parts) == 1:
            return self._note(members[0].find_crowd(members, outages, spare))
        fullest = [(part, part[0].count_fullest(part, outages)) for part in parts]
        return any(sum(min(most, _count_lost(part, outage)) for part, most in fullest) > spare for outage in outages)

    def allows(self, missing: Mapping[Bounds, int]) -> bool:
        """Return whether the budgets and the hard rules let some workloads lack so many pods at the same time."""
        if any(sum(missing.get(each, 0) for each in covered) > evictions for covered, evictions in self._allowances):
            return False
        hit = [member for member, count in missing.items() if count > 0 and member.meets_one_fault]
        if self._stage.name != "zone_loss" and any(first.excludes(second) for first, second in combinations(hit, 2)):
            return False
        return not hit or any(all(missing[each] <= each.count_most(outage) for each in hit) for outage in hit[0].outages)

    def may_place(self, missing: Mapping[Bounds, int]) -> bool:
        """Return whether the scores allow that too, which takes a search of the placements."""
        hit = [member for member, count in missing.items() if count > 0 and member.meets_one_fault]
        return all(self._may_gather(part, missing) for part in _split_by_installation(hit))

    def _may_gather(self, part: Sequence[Bounds], missing: Mapping[Bounds, int]) -> bool:
        def is_crowd(counts: Counts) -> bool:
            return all(counts[member.number] >= missing[member] for member in part)

        return self._note(part[0].installation.find_crowd(part[0].outages, is_crowd))

    def _note(self, witness: Witness | None) -> bool:
        if witness and witness.bindings and witness not in self.witnesses:
            self.witnesses.append(witness)
        return witness is not None


def _count_lost(members: Sequence[Bounds], outage: Names) -> int:
    return sum(min(member.missing_max, member.count_most(outage)) for member in members)


def _split_by_installation(members: Sequence[Bounds]) -> list[list[Bounds]]:
    parts: dict[Installation, list[Bounds]] = {}
    for member in members:
        parts.setdefault(member.installation, []).append(member)
    return [*parts.values()]
