"""Searches where the scheduler may install the pods of some workloads, on the numbers of their pods on each node.

The pods of a StatefulSet have names, so that the full search has a state for each of their permutations. No rule reads the names
here (`Traits.is_uniform`), so the next decision depends on the numbers alone. The workloads take turns in any order. Therefore
the search also passes through every installation of fewer replicas.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from copy import copy
from functools import cache, cached_property, partial
from itertools import accumulate
from math import inf

from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.events import INSTALLED
from kubeproof.conformance.manifests.model.state import NOWHERE, STARTING, UP, Host, Memo, State, change_phase
from kubeproof.conformance.manifests.model.steps.placing import compute_outlook
from kubeproof.conformance.manifests.model.world.world import Scope, World
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.search.replicas import Names, create_pods
from kubeproof.conformance.manifests.search.repulsion import count_most_on_node, weigh_repulsion
from kubeproof.conformance.manifests.search.walkers import Witness

PLACEMENTS_MAX = 5_000
"""After this many placements for each workload the search stops, and assumes that any placement is reachable."""
HOPELESS_NODES_MAX = 500_000
"""A search that is sure to exceed that limit stops once its placements have so many nodes in all, as each takes time."""
Counts = tuple[int, ...]
"""A number of pods for each workload."""
Placement = tuple[Counts, ...]
"""The pods on each node."""
Bindings = tuple[tuple[int, int], ...]
"""Workloads and nodes by their numbers."""


class _Undecided(Exception):
    """There are too many placements, or a pod may find no node."""


class Installation:
    """The placements of the workloads of a scope. Its methods return the worse answer if they cannot tell."""

    def __init__(self, scope: Scope, effort: Effort) -> None:
        self._scope = scope
        self._effort = copy(effort)  # It may outlive the budget of one search.
        self._effort.allow(inf)
        self.workloads = scope.group.workloads
        self._replicas: Counts = tuple([workload.versions[0]["spec"]["replicas"] for workload in self.workloads])
        self._hosts = Memo(self._intern_host)
        self._successors = Memo(self._list_successors)

    @cached_property
    def world(self) -> World:
        """The world whose topology numbers the nodes."""
        scope = self._scope
        return World(scope, self._effort, "widened" if scope.capacity.has_rivals else "alone", depth=sum(self._replicas) + 1)

    def may_stall(self) -> bool:
        """Return whether a pod may find no node."""
        return self.find(lambda _: None, lambda _: False, is_open=lambda _: True) is not None

    def find_crowd(self, domains: Sequence[Names], is_crowd: Callable[[Counts], bool]) -> Witness | None:
        """Return how one of the domains, which are all nodes or all zones, gets a crowd. Further pods must leave it one."""
        numbers = self._number(domains)

        def find_domain(placement: Placement) -> Names | None:
            return next((name for name, own in zip(domains, numbers, strict=True) if is_crowd(_add(placement, own))), None)

        def is_settled(placement: Placement) -> bool:
            with_rest = (*placement, self.count_pending(placement))
            return not any(is_crowd(_add(with_rest, [*own, -1])) for own in numbers)

        return self.find(find_domain, is_settled, is_open=is_crowd)  # The pending pods alone might form a crowd.

    def find(
        self,
        find_domain: Callable[[Placement], Names | None],
        is_settled: Callable[[Placement], bool],
        is_open: Callable[[Counts], bool] = lambda _: False,
    ) -> Witness | None:
        """Return the way to a placement that has a certain domain, or None if there is none.

        `is_settled` prunes a branch. `is_open` tells with which pending pods it never does, wherever the others are.
        """
        names = self.world.topology.names
        try:
            for placement, bindings in self._generate(is_settled, is_open):
                if (domain := find_domain(placement)) is not None:
                    return Witness(tuple([(self.workloads[number], names[node]) for number, node in bindings]), domain)
        except _Undecided:
            return Witness()
        return None

    def list_fullest(self, workload: Workload, domains: Sequence[Names]) -> Sequence[int]:
        """Return the most pods of a workload in one domain, for each number of replicas up to its own."""
        number = self.workloads.index(workload)
        numbers = self._number(domains)
        fullest = [0] * (self._replicas[number] + 1)
        try:
            for placement, _ in self._generate(lambda _: False, is_open=lambda _: True):
                size = sum(counts[number] for counts in placement)
                fullest[size] = max([fullest[size], *[_add(placement, own)[number] for own in numbers]])
        except _Undecided:
            return range(len(fullest))
        return [*accumulate(fullest, max)]

    def bound_per_node(self, workload: Workload, usable: Names) -> int:
        """Return how many pods of a workload the scores let onto one of its usable nodes at most, without a search."""
        scope = self._scope
        number = self.workloads.index(workload)
        has_scores = scope.inventory.problem.scores == "even" and weigh_repulsion(scope.inventory.samples[workload][0]) > 0
        if not (has_scores and scope.capacity.is_ample) or scope.traits.keeps_pods_apart:
            return self._replicas[number]
        world = self.world
        if any(world.templates.get(own[0]).claims for own in self._pods):
            return self._replicas[number]
        linked = [(world.scheduling.get_pod_info(own[0]), len(own)) for own in self._pods]
        nodes = min([len(block) for block in world.topology.members if not usable.isdisjoint(block)], default=0)
        return count_most_on_node(linked[number][0], linked, nodes)

    def count_pending(self, placement: Placement) -> Counts:
        """Return the pods that a placement lacks."""
        return tuple([wanted - sum(bound) for wanted, *bound in zip(self._replicas, *placement, strict=True)])

    def _number(self, domains: Sequence[Names]) -> list[list[int]]:
        return [[self.world.topology.number[name] for name in domain] for domain in domains]

    def _generate(
        self, is_settled: Callable[[Placement], bool], is_open: Callable[[Counts], bool]
    ) -> Iterator[tuple[Placement, Bindings]]:
        """Yield the placements depth first, one of all that are symmetric. Raises _Undecided."""
        empty = ((0,) * len(self.workloads),) * len(self.world.topology.nodes)
        stack: list[tuple[Placement, Bindings]] = [(empty, ())]
        visited: set[Placement] = set()
        most = PLACEMENTS_MAX * len(self.workloads)
        is_hopeless = cache(partial(_has_more_open, self._replicas, is_open, most))
        while stack:
            self._effort.spend(5)
            placement, bindings = stack.pop()
            yield placement, bindings
            if len(visited) > most or (len(visited) * len(empty) > HOPELESS_NODES_MAX and is_hopeless()):
                raise _Undecided
            if is_settled(placement):
                continue
            for binding, after, key in reversed(self._successors[placement]):  # The first node is tried first, and fills up.
                if key not in visited:
                    visited.add(key)
                    stack.append((after, (*bindings, binding)))

    def _list_successors(self, placement: Placement) -> list[tuple[tuple[int, int], Placement, Placement]]:
        """Return each next binding, with its placement and the canonical form of that. Raises _Undecided."""
        world = self.world
        topology = world.topology
        state = self._created._replace(nodes=tuple(map(self._hosts.__getitem__, placement)))
        nodes = topology.list_representatives(self._created if self._fills_first_nodes else state)
        successors = []
        for number, pending in enumerate(self.count_pending(placement)):
            if not pending:
                continue
            outlook, contents = compute_outlook(world, state, NOWHERE, self._pods[number][0])
            chosen = [node for node in nodes if (topology.block_of[node], contents[node]) in outlook.bindings]
            if not (chosen and outlook.is_certain):
                raise _Undecided
            for node in chosen:
                after = (*placement[:node], increment(placement[node], number), *placement[node + 1 :])
                successors.append(((number, node), after, topology.sort_values(after)))
        return successors

    @cached_property
    def _fills_first_nodes(self) -> bool:
        """If only blocks count, the worst crowd has all pods of a block on its first node."""
        return self.world.traits.ignores_pods_per_node and not self.world.traits.reads_nodes

    @cached_property
    def _created(self) -> State:
        return create_pods(self.world, INSTALLED)

    @cached_property
    def _pods(self) -> list[list[int]]:
        """The pods of each workload. The first stands for all that are pending, and the last for all that are bound."""
        owners = [(pod, self.world.templates.get(pod).workload) for pod in self._created.waiting]
        return [[pod for pod, owner in owners if owner == number] for number in range(len(self.workloads))]

    def _intern_host(self, counts: Counts) -> int:
        pods = [change_phase(own[-1], STARTING) for own, count in zip(self._pods, counts, strict=True) for _ in range(count)]
        return self.world.hosts.numbers[Host(UP, tuple(sorted(pods)))]


def find_installation(scope: Scope, effort: Effort) -> Installation:
    """Return the installation of a scope. If capacity cannot matter, all events share it, and the decisions that it has seen."""
    if not scope.capacity.is_ample:
        return Installation(scope, effort)
    workloads = scope.group.workloads
    known: dict[tuple[Workload, ...], Installation] = scope.cluster.installations
    if workloads not in known:
        known[workloads] = Installation(Scope(scope.cluster, workloads, "zone_loss"), effort)  # This event tells zones apart.
    return known[workloads]


def increment(counts: Counts, index: int) -> Counts:
    """Return some numbers, of which one is greater by 1."""
    return *counts[:index], counts[index] + 1, *counts[index + 1 :]


def _has_more_open(replicas: Counts, is_open: Callable[[Counts], bool], most: int) -> bool:
    """Whether a search meets more than so many combinations of pending pods. Each has a placement, as any order is possible."""
    seen = {replicas}
    stack = [replicas]
    while stack and len(seen) <= most:
        pending = stack.pop()
        if is_open(pending):
            fewer = {(*pending[:index], count - 1, *pending[index + 1 :]) for index, count in enumerate(pending) if count}
            stack += fewer - seen
            seen |= fewer
    return len(seen) > most


def _add(placement: Placement, nodes: Collection[int]) -> Counts:
    return tuple(map(sum, zip(*[placement[node] for node in nodes], strict=True)))
