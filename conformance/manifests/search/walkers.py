"""Strategies for single walks through a state space that is too large for `kubeproof manifests` to search.

A `Walker` picks one move in each state. Uniform random choices almost never hit the bad cases, which need, say, all pods on one
node and every replacement slow. So `Directed` and `Halfway` build such worst cases on purpose, and `RandomWalker` makes
random kinds of actors slow or fast for a whole walk. A walk can find a violation, but never proves that there is none.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from functools import partial
from itertools import islice
from random import Random
from typing import NamedTuple, Protocol

from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.state import AVAILABLE, PHASE, READY, UP, Move, PodChange
from kubeproof.conformance.manifests.model.world.world import World

Sources = Sequence[tuple[str, Iterable[Move]]]
"""The moves of a state by the kind of their actor."""
CONTROLLERS = "controllers"
"""Stands for all kinds of actors that an order does not name."""
HASTY = ("event", "nodes", CONTROLLERS, "terminating", "scheduler", "running")
"""Pods are removed as early as they can be, and replaced as late."""
PATIENT = ("scheduler", "running", "terminating", "event", CONTROLLERS, "nodes")
"""Each pod is replaced before the next one is removed."""
FORGETFUL = ("event", "nodes", "terminating", CONTROLLERS, "scheduler", "running")
"""A workload is left without any pod if it can be, so that a shared budget no longer expects its replicas."""
CONTINUE_WEIGHT = 10
"""How much more likely a random walk is to upgrade another node than to end the upgrade."""
WAYS_MAX = 50
"""A random walk chooses among the first so many ways of a controller to break a tie."""


class Walker(Protocol):
    """The choices of one walk."""

    def choose(self, sources: Sources) -> Move | None:
        """Return one of the moves, or None if there is none."""


class Directed:
    """Always runs the first enabled actor of a fixed order, packs pods on few nodes, and disrupts the fullest nodes.

    With many pods, random choices hardly ever produce such a run. The pods of the `victims`, which are the numbers of workloads,
    are the first to use up a budget.
    """

    def __init__(self, world: World, order: Sequence[str], victims: Collection[int] = ()) -> None:
        self._victims = victims
        self._world = world
        self._order = order
        self._disruptions = 0

    def choose(self, sources: Sources) -> Move | None:
        """Return one of the moves, or None if there is none."""
        if self._order == PATIENT:
            sources = sources[::-1]  # The latest ReplicaSet then creates its pods before an old one deletes any.
        for kind, source in _sort(sources, self._order):
            if kind == "event":
                move = max(source, key=self._count_disrupted, default=None)
                if move is not None:
                    self._disruptions += 1
            elif kind == "nodes" and self._disruptions >= len(self._world.topology.nodes):
                move = _end_upgrade(source)
            elif kind == "nodes" and self._victims:
                move = max(source, key=self._hits_victim, default=None)
            else:
                move = next(iter(source), None)
            if move:
                return move
        return None

    def _hits_victim(self, move: Move) -> bool:
        change = move.changes[0]
        return isinstance(change, PodChange) and self._world.templates.get(change.before).workload in self._victims

    def _count_disrupted(self, move: Move) -> int:
        hosts = [self._world.hosts.all[number] for number in move.state.nodes]
        return sum(pod & PHASE in (READY, AVAILABLE) for host in hosts if host.phase != UP for pod in host.pods)


class Witness(NamedTuple):
    """The first bindings of an installation, and the nodes whose loss then does harm. It is empty if none is known."""

    bindings: tuple[tuple[Workload, str], ...] = ()
    outage: frozenset[str] = frozenset()
    victim: Workload | None = None
    """If only one of these nodes is lost, it should have a pod of this workload."""


class Placed(Directed):
    """Repeats the bindings of a witness with real steps, and then takes its nodes away."""

    def __init__(self, world: World, witness: Witness) -> None:
        super().__init__(world, HASTY, [world.group.workloads.index(witness.victim)] if witness.victim else ())
        numbers = world.topology.number
        self._bindings = [(world.group.workloads.index(each), numbers[name]) for each, name in reversed(witness.bindings)]
        self._outage = [numbers[name] for name in witness.outage]

    def choose(self, sources: Sources) -> Move | None:
        """Return one of the moves, or None if there is none."""
        if not self._bindings:
            return super().choose(sources)
        other = None
        for kind, source in sorted(sources, key=lambda entry: entry[0] == "scheduler"):
            for move in source:
                change = move.changes[-1]
                if kind != "scheduler" or not isinstance(change, PodChange):
                    return move
                other = other or move
                if self._world.templates.get(change.before).workload != self._bindings[-1][0]:
                    break
                if change.target == self._bindings[-1][1]:
                    self._bindings.pop()
                    return move
        self._bindings.clear()
        return other

    def _count_disrupted(self, move: Move) -> int:
        hosts = [self._world.hosts.all[move.state.nodes[node]] for node in self._outage]
        owners = [self._world.templates.get(pod).workload for host in hosts if host.phase != UP for pod in host.pods]
        return sum(not self._victims or owner in self._victims for owner in owners)


class Halfway:
    """Puts pods on the emptiest nodes, and upgrades the first half of the nodes as fast as it can.

    That leaves the zones unequally depleted, which `Directed` never does.
    """

    def __init__(self, world: World) -> None:
        self._world = world
        self._disruptions = 0

    def choose(self, sources: Sources) -> Move | None:
        """Return one of the moves, or None if there is none."""
        for kind, source in _sort(sources, HASTY):
            if kind == "scheduler":
                move = min(source, key=self._measure_crowding, default=None)
            elif kind == "event":
                move = min(source, key=self._measure_distance, default=None)
                if move is not None:
                    self._disruptions += 1
            elif kind == "nodes" and 2 * self._disruptions >= len(self._world.topology.nodes):
                move = _end_upgrade(source)
            else:
                move = next(iter(source), None)
            if move:
                return move
        return None

    def _measure_crowding(self, move: Move) -> int:
        return sum(len(self._world.hosts.all[number].pods) ** 2 for number in move.state.nodes)

    def _measure_distance(self, move: Move) -> int:
        """Return how far the disrupted node is from the next one in turn."""
        hosts = self._world.hosts
        disrupted = [node for node in range(len(move.state.nodes)) if hosts.get_phase(move.state, node) != UP]
        return abs(min(disrupted, default=0) - self._disruptions)


def _sort(sources: Sources, order: Sequence[str]) -> Sources:
    return sorted(sources, key=lambda source: order.index(source[0] if source[0] in order else CONTROLLERS))


def _end_upgrade(moves: Iterable[Move]) -> Move | None:
    """Return the move that leaves the least to do, which is the one that ends the upgrade."""
    return min(moves, key=lambda move: len(move.state.agenda), default=None)


def list_directed(world: World) -> list[Callable[[], Walker]]:
    """Return a factory for each walk that is worth taking before the random ones."""
    return [partial(Directed, world, HASTY), partial(Directed, world, PATIENT), partial(Halfway, world)]


class RandomWalker:
    """Chooses at random, with a speed for each kind of actor.

    Most failures need some actors to be slow throughout, which a fair choice at each step hardly ever gives.
    """

    def __init__(self, world: World, random: Random) -> None:
        self._effort = world.effort
        self._random = random
        self._speeds: dict[str, float] = {}

    def choose(self, sources: Sources) -> Move | None:
        """Return one of the moves, or None if there is none."""
        random = self._random
        for kind, _ in sources:
            if kind not in self._speeds:
                self._speeds[kind] = random.choice((0.02, 1, 1, 50))
        # The actors race, each with an exponentially distributed delay.
        for kind, source in sorted(sources, key=lambda entry: random.expovariate(self._speeds[entry[0]])):
            if moves := [*islice(source, WAYS_MAX if kind.endswith("-controller") else None)]:
                self._effort.spend(len(moves))
                most = max(len(move.state.agenda) for move in moves)
                return random.choices(moves, [CONTINUE_WEIGHT if len(move.state.agenda) == most else 1 for move in moves])[0]
        return None
