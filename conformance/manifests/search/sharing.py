"""Rules out violations of workloads that share only disruption budgets, without multiplying their states.

Charts often have one budget for all their Deployments. Without it, the group would fall into *parts*. Each part is searched alone
(`parts`), and the fewest ready pods of all parts are added up. Like `bounds`, this only leaves *suspects*, which `examination`
then looks for with real steps of the whole group. `Traits.is_separable` and `Sharing.is_applicable` list what it assumes.
"""

from collections import Counter
from collections.abc import Iterator, Sequence

from kubeproof.conformance.manifests.model.causes import Cause, Reason
from kubeproof.conformance.manifests.model.detail import runs_with_event
from kubeproof.conformance.manifests.model.state import AVAILABLE, COMPLETED, PHASE
from kubeproof.conformance.manifests.model.world.crowding import NeedsDepth
from kubeproof.conformance.manifests.model.world.traits import Reductions
from kubeproof.conformance.manifests.model.world.world import Scope, World
from kubeproof.conformance.manifests.outcomes import Target, get_target
from kubeproof.conformance.manifests.planning.effort import Effort, Exhausted
from kubeproof.conformance.manifests.search.parts import Summary, count_ready, search_part
from kubeproof.conformance.manifests.search.search import Search
from kubeproof.conformance.manifests.search.shapes import describe_shape
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref


def find_sharing(scope: Scope, effort: Effort, units: int, reductions: Reductions) -> Sharing | None:
    """Search the parts of a group, each with so many units of effort. Return None if that does not suffice or apply."""
    if len(scope.group.workloads) < 2 or not scope.group.budgets or not scope.traits.is_separable:
        return None
    parts = [
        Scope(scope.cluster, members, scope.event)
        for members in scope.cluster.relations.split(scope.group.workloads, scope.stages)
    ]
    if len(parts) < 2 or any(part.traits.preempts or not part.capacity.is_ample for part in parts):
        return None
    try:
        effort.allow(units)
        sharing = Sharing(World(scope, effort, "alone", reductions, scope.traits.peak + 1), parts)
        return sharing if sharing.is_applicable() and sharing.search_parts(units) else None
    except Exhausted, NeedsDepth:
        return None


def find_outages_with_jobs(scope: Scope, effort: Effort, units: int, reductions: Reductions) -> set[Target] | None:
    """Return the outages that a single drain may cause while Jobs run, or None if this argument does not suffice or apply.

    Such a Job only delays replacements, which may be slow anyway, and makes budgets more generous. So it causes no outage that
    the other workloads lack if their budgets allow every eviction.
    """
    if scope.stages[-1].name != "drain" or not scope.traits.is_separable or scope.traits.preempts:
        return None
    others = [workload for workload in scope.group.workloads if not runs_with_event(workload)]
    parts = [Scope(scope.cluster, members, scope.event) for members in scope.cluster.relations.split(others, scope.stages)]
    try:
        effort.allow(units)
        sharing = Sharing(World(scope, effort, "alone", reductions, scope.traits.peak + 1), parts)
        sharing.allow_all_evictions()
        return {*sharing.find_outages()} if sharing.is_applicable() and sharing.search_parts(units) else None
    except Exhausted, NeedsDepth:
        return None


class Sharing:
    """The argument for one group under one event. One installation stands for all, since each ends with the same pods."""

    def __init__(self, world: World, parts: Sequence[Scope]) -> None:
        self._world = world
        self.parts = parts
        self.states = 0
        self._summaries: list[Summary] = []
        search = Search(world)
        state = search.first
        while moves := search.moves[0].list_necessary(state):
            state = moves[0].state
        self._installed = state
        self._checker = search.judge
        stage = world.scope.stages[-1]
        self.promise = self._checker.start_stage(state, stage).promise if stage.events else state.promise
        self.evicts = stage.name in ("drain", "upgrade")
        self._ready = [world.templates.get(pod) for pod, _ in world.hosts.list_ready_pods(state)]
        self._healthy = count_ready(world, state)
        self._budgets = [*map(make_ref, world.group.budgets)]
        self._allowed = dict(
            zip(self._budgets, [status.allowed for status in world.budgets.compute_statuses(state)], strict=True)
        )

    def allow_all_evictions(self) -> None:
        """Assume that no budget protects its pods."""
        self._allowed = {budget: self._healthy[budget] for budget in self._budgets}

    def is_applicable(self) -> bool:
        """Return whether no budget can allow more evictions than at first: all pods are healthy, and no others are to come."""
        world = self._world
        if not self.evicts:
            return True
        if any(pod & PHASE not in (AVAILABLE, COMPLETED) for pod, _ in world.hosts.list_pods(self._installed)):
            return False
        for number, workload in enumerate(world.group.workloads):
            budgets = [template.budgets for template in self._ready if template.workload == number]
            replicas = workload.versions[0]["spec"].get("replicas", len(budgets))
            if workload.ref.kind == "CronJob" or len({*budgets}) > 1 or len(budgets) != replicas:
                return False
        return True

    def search_parts(self, units: int) -> bool:
        """Search all parts, and return whether each has a summary. Raises Exhausted."""
        effort = self._world.effort
        known: dict[str, tuple[Scope, Summary]] = {}
        for part in self.parts:
            effort.allow(units)
            if self.evicts:
                part.group = part.group._replace(budgets=tuple([self._narrow(budget, part) for budget in part.group.budgets]))
            shape = describe_shape(part, effort) if self._world.reductions.twins else None
            if shape in known:
                twin, of_twin = known[shape]
                self._summaries.append(of_twin.rename(twin, part))
                continue
            search = search_part(part, effort, self._world.reductions)
            self.states += search.findings.states
            if (summary := search.summarize()) is None:
                return False
            self._summaries.append(summary)
            if shape:
                known[shape] = part, summary
        return True

    def find_outages(self) -> Iterator[Target]:
        """Return the violations of Services and budgets that the parts do not rule out."""
        return map(get_target, self._checker.check_counts(self.promise, self._count_fewest()))

    def find_suspects(self) -> Iterator[Target]:
        """Yield the possible violations that the parts do not rule out."""
        yield from self.find_outages()
        found = [target for summary in self._summaries for target in summary.found]
        spent = {budget for budget, missing in self._count_missing_held().items() if missing >= self._allowed[budget]}
        if spent or any(target[0] == "drain_ends" for target in found):
            for summary in self._summaries:
                may_wait = not spent.isdisjoint(summary.fewest)
                found += [target for target in summary.found_held if target[0] != "drain_ends" or may_wait]
        # A part cannot tell for which cause a budget rejects an eviction.
        yield from dict.fromkeys([target[:2] if target[0] == "drain_ends" else target for target in found])

    def may_hide(self, cause: Cause, subject: Ref | None) -> bool:  # noqa: ARG002
        """Return whether a drain may wait for a cause that its first counterexample lacks."""
        return cause.reason is Reason.SPENT_BUDGET and any(self._count_missing_held().values())

    def _narrow(self, budget: Json, part: Scope) -> Json:
        """Return a budget that allows a part alone what the shared one allows it while all other parts are healthy."""
        ref = make_ref(budget)
        allowed = self._allowed[ref]
        spec = {name: field for name, field in budget["spec"].items() if name not in ("minAvailable", "maxUnavailable")}
        if reads_scale(budget):
            return budget | {"spec": spec | {"maxUnavailable": allowed}}
        return budget | {"spec": spec | {"minAvailable": max(0, sum(self._count_covered(ref, part)) - allowed)}}

    def _count_covered(self, budget: Ref, part: Scope) -> list[int]:
        """Return how many healthy pods a budget has at first, for each workload of a part that has any."""
        number = self._budgets.index(budget)
        owners = [self._world.group.workloads[template.workload] for template in self._ready if number in template.budgets]
        return [count for workload, count in Counter(owners).items() if workload in part.group.workloads]

    def _count_missing_held(self) -> dict[Ref, int]:
        """Return the most pods that each budget can lack while a drain waits. If it allows more, it blocks none for ever."""
        if not self.evicts:
            return {}
        held = [summary.fewest_held for summary in self._summaries]
        return {budget: self._healthy[budget] - sum(fewest.get(budget, 0) for fewest in held) for budget in self._budgets}

    def _count_fewest(self) -> Counter[Ref]:
        """Return a lower bound on the ready pods of each Service and budget."""
        group = self._world.group
        fewest = Counter[Ref]()
        for summary in self._summaries:
            fewest.update(summary.fewest)
        for number, budget in enumerate(self._budgets):
            if not self.evicts or (reads_scale(group.budgets[number]) and self._may_forget_workload(budget)):
                continue
            covered = [template for template in self._ready if number in template.budgets]
            protected = Counter([make_ref(group.services[service]) for template in covered for service in template.services])
            for ref, count in (*protected.items(), (budget, len(covered))):
                fewest[ref] = max(fewest[ref], count - self._allowed[budget])
        return fewest

    def _may_forget_workload(self, budget: Ref) -> bool:
        """Return whether a workload may lose all its pods. Its replicas are then no longer expected (getExpectedScale)."""
        for part, summary in zip(self.parts, self._summaries, strict=True):
            counts = self._count_covered(budget, part)
            if counts and sum(counts) - summary.fewest[budget] >= min(counts):
                return True
        return False


def reads_scale(budget: Json) -> bool:
    """Whether what a budget requires depends on the replicas of its workloads."""
    return not isinstance(budget["spec"].get("minAvailable"), int)
