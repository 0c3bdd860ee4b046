"""A walk that follows a path of the search on numbers (`scaling`) with real steps, and so turns it into a counterexample."""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from copy import copy
from functools import partial
from itertools import islice, tee

from kubeproof.conformance.manifests.model.state import AVAILABLE, PHASE, Move, PodChange, State
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.search.scaling import Layout, Waypoint, search_scaling
from kubeproof.conformance.manifests.search.walkers import PATIENT, Directed, Sources, Walker, list_directed

REPLICA_SETS = "replicaset-controller"


class Guided:
    """Creates pods early, and starts or deletes them only when the path needs that. Off the path, it is a patient walk."""

    def __init__(self, world: World, path: Sequence[Waypoint]) -> None:
        self._world = world
        self._path = deque(path)
        self._patient = Directed(world, PATIENT)
        self._state: State | None = None
        """The present state, once the event has begun."""

    def choose(self, sources: Sources) -> Move | None:
        """Return one of the moves, or None if there is none."""
        if self._state is None and all(kind != "event" for kind, _ in sources):
            return self._patient.choose(sources)
        # Each copy of a `tee` starts at the first move, and no move is computed twice.
        sources = [(kind, tee(moves, 1)[0]) for kind, moves in sources]
        if self._path:
            move = self._prepare(sources, self._path[0]) or self._reach(sources, self._path.popleft())
        else:
            move = next(_generate_first_moves(sources, REPLICA_SETS, "delete"), None)
        move = move or self._patient.choose(sources)
        self._state = move.state if move else None
        return move

    def _prepare(self, sources: Sources, waypoint: Waypoint) -> Move | None:
        """Return a move towards the available pods that the controller has to read."""
        if creation := next(_generate_first_moves(sources, REPLICA_SETS, "create"), None):
            return creation
        if self._state is None or waypoint.read is None:
            return None
        pods = [pod for pod, _ in self._world.hosts.list_pods(self._state) if pod & PHASE == AVAILABLE]
        for number, wanted in zip(self._state.workloads[0][1:], waypoint.read, strict=False):
            uid = self._world.controllers.objects[number]["metadata"]["uid"]
            available = sum(self._get_owner(pod) == uid for pod in pods)
            if available == wanted:
                continue
            for kind in [REPLICA_SETS] if available > wanted else ["running", "scheduler"]:
                for move in _generate_first_moves(sources, kind):
                    if any(isinstance(each, PodChange) and self._get_owner(each.before) == uid for each in move.changes):
                        return move
        return None

    def _reach(self, sources: Sources, waypoint: Waypoint) -> Move | None:
        actor = "deployment-controller" if waypoint.read else "event"
        moves = (move for kind, source in sources if kind == actor for move in copy(source))
        return next((move for move in moves if self._has_layout(move.state, waypoint.layout)), None)

    def _has_layout(self, state: State, layout: Layout) -> bool:
        sizes = [self._world.controllers.objects[number]["spec"]["replicas"] for number in state.workloads[0]]
        wanted = [layout.target.replicas, *[each.size for each in (layout.old, layout.new) if each]]
        return sizes == wanted and {due.event for due in state.agenda} == layout.agenda

    def _get_owner(self, pod: int) -> str:
        return str((self._world.templates.get(pod).owner or {})["metadata"]["uid"])


def _generate_first_moves(sources: Sources, actor: str, verb: str = "") -> Iterator[Move]:
    """Yield one move of each actor of a kind. Its other moves differ only in their nodes, or do a part of the same."""
    for kind, source in sources:
        if kind == actor:
            yield from [move for move in islice(copy(source), 1) if not verb or move.changes[0].verb == verb]


def list_guided(world: World) -> list[Callable[[], Walker]]:
    """Return the walks to the fewest ready pods and to a stall, then the usual ones, then one to the fewest at each size."""
    search = search_scaling(world.scope, world.effort, is_stepwise=world.course.is_stepwise)
    worst, *others = sorted(search.worst.values(), key=lambda point: point.ready)
    first = [partial(Guided, world, search.trace(point)) for point in (worst, search.stall) if point]
    return [*first, *list_directed(world), *[partial(Guided, world, search.trace(point)) for point in others]]
