"""Connects a refinement mapping to the model of `kubeproof explore failover`.

A mapping (see ../abstraction.py) follows a sequence of writes. But a state of this model has no history, and symmetry reduction
renames its pods at each step. So for each transition, `build_failover_mapping` starts a fresh mapping from the stored
objects, undoes the renaming, and has it map the step's writes. Specifications treat all elements alike, so these separately
checked steps join to one behavior.

Most transitions differ only in what a mapping does not read, such as the remaining budgets. So it gets only the part of each
state that is in its `Sight`, and equal steps are translated once.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import suppress
from functools import cache, partial
from typing import NamedTuple
from weakref import WeakKeyDictionary

from msgspec.structs import replace

from kubeproof.conformance.explore.interning import Interned
from kubeproof.conformance.explore.system import Event, Local, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, NotAllowed, StepChecker
from kubeproof.conformance.refinement.maps import OtherSystems, Reading, RefinementMap
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item, Items
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import (
    BACKUP,
    REPLICA,
    Delays,
    Left,
    State,
    rename_state,
)
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Move
from kubeproof.conformance.systems.kubernetes.model.leadership import LEASES
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, MappedStep
from kubeproof.models.hypotheses import DURABLE_LOG, KNOWN_OUTCOMES, LISTS, ONE_WRITER
from kubeproof.models.logic import Hypothesis


class FailoverStep(NamedTuple):
    """A step with the states before and after it, as far as they are in sight, in a model with these kinds of fault.

    The states have no budgets, `past` or `marks`, and the move has no `after` or `renamings` of its own.
    """

    before: State
    move: Move
    after: State
    kinds: tuple[str, ...]


class Sight(NamedTuple):
    """The collections that a mapping reads in a state, and the kinds of task whose delays it reads. None stands for all."""

    collections: tuple[str, ...] | None = None
    tasks: tuple[str, ...] | None = None

    def restrict(self, items: Items, delays: Delays) -> State:
        """Return the state with only these. No specification has budgets."""
        collections, tasks = self
        return State(
            items if collections is None else tuple([item for item in items if item.collection in collections]),
            delays if tasks is None else tuple([delay for delay in delays if delay.task.kind in tasks]),
            _NOWHERE.left,
        )


EVERYTHING = Sight()
ONLY_MOVES = Sight((), ())
_NOWHERE = State((), (), Left(0, 0, 0, 0, 0))
_Numbers = tuple[int, int, int]


class _Moves:
    """Numbers the state before each transition, its move, and the state after it in the names of the one before."""

    def __init__(self) -> None:
        self.states = Interned[tuple[Items, Delays]]()
        self.moves = Interned[Move]()
        self._numbers: dict[tuple[Local, Hashable], _Numbers] = {}

    def number(self, cluster: Cluster, transition: Transition) -> _Numbers:
        _, state, event, _ = transition
        assert isinstance(event, Event)
        numbers = self._numbers.get((state, event.argument))
        if numbers is None:
            assert isinstance(state, State)
            move = cluster.get_move(state, event)
            after = move.after
            for renaming in filter(None, reversed(move.renamings)):
                after = rename_state(after, renaming.inverse)
            numbers = self._numbers[state, event.argument] = (
                self.states.number((state.items, state.delays)),
                self.moves.number(replace(move, after=_NOWHERE, renamings=())),
                self.states.number((after.items, after.delays)),
            )
        return numbers


_MOVES = WeakKeyDictionary[Cluster, _Moves]()
"""All mappings of a cluster share them."""


class _Translator:
    """Translates the transitions of one cluster for one mapping."""

    def __init__(self, mapping_class: type[Abstraction], sight: Sight, kinds: tuple[str, ...]) -> None:
        self._mapping_class = mapping_class
        self._sight = sight
        self._kinds = kinds
        self._views = Interned[State]()
        self._view_numbers: dict[int, int] = {}
        self._translated: dict[_Numbers, Abstract] = {}
        self._localized: dict[MappedStep, Abstract] = {}

    def translate(self, moves: _Moves, cluster: Cluster, transition: Transition) -> Abstract:
        before, move, after = moves.number(cluster, transition)
        key = before, move, after = self._number_view(moves, before), move, self._number_view(moves, after)
        if key not in self._translated:
            views = self._views.values
            self._translated[key] = self._map(FailoverStep(views[before], moves.moves.values[move], views[after], self._kinds))
        return self._translated[key]

    def _number_view(self, moves: _Moves, state: int) -> int:
        if state not in self._view_numbers:
            self._view_numbers[state] = self._views.number(self._sight.restrict(*moves.states.values[state]))
        return self._view_numbers[state]

    def _map(self, step: FailoverStep) -> Abstract:
        items = step.before.items
        past = [_make_write(None, item) for kind in self._mapping_class.kinds or () for item in select_collection(items, kind)]
        abstraction = self._mapping_class(past)
        abstraction.resume(past, step)
        exchanges = step.move.effect.exchanges if step.move.effect else ()
        writes = [_make_write(exchange.before, exchange.served.after) for exchange in exchanges if exchange.has_changed]
        explained = abstraction.take(writes, step)
        if explained not in self._localized:
            self._localized[explained] = abstraction.localize(explained)
        return self._localized[explained]


def build_failover_mapping(
    mapping_class: type[Abstraction],
    leaves_out: Callable[[Cluster], list[str]],
    *,
    breaks: Callable[[Cluster], list[Hypothesis]] = lambda _: [],
    stops_at_rejections: bool = False,
    sight: Sight = EVERYTHING,
) -> RefinementMap:
    """Return the RefinementMap for a mapping class. A state's objects count as created in the order of the class's `kinds`.

    The restore of a backup is no step of a specification. It starts another run, to which only theorems from any state apply.
    With `stops_at_rejections`, it omits the states that only rejected steps lead to. Other guards fail there as a consequence.
    """
    assert sight.collections is None or {*(mapping_class.kinds or ())} <= {*sight.collections}, "it follows what it does not see"
    # Each fault of this model takes from a budget. Other moves with such an action have to happen, as when a kubelet reports that
    # a terminating pod is not ready.
    faults_of_theorems = {
        fault for theorem in mapping_class.specification.theorems.values() for fault in theorem.assumptions.faults
    }
    progress = mapping_class.progress._replace(unneeded=mapping_class.progress.unneeded | faults_of_theorems)

    translators = WeakKeyDictionary[Cluster, _Translator]()

    def read(model: Model, taken: Iterable[Transition]) -> Reading:
        cluster = model.system
        assert isinstance(cluster, Cluster)
        # The check of goals asks for the same steps again.
        translator = translators.setdefault(cluster, _Translator(mapping_class, sight, cluster.kinds))
        translate = partial(translator.translate, _MOVES.setdefault(cluster, _Moves()), cluster)
        world = mapping_class(()).build_world()
        steps = [*taken]
        if list_restores(cluster):
            steps = [step for step in steps if not _is_restore(cluster, step)]
        if stops_at_rejections:
            steps = [*_select_until_rejected(model, steps, translate, StepChecker(mapping_class.specification, world))]
        return Reading(world, [], steps, translate, progress=progress)

    def list_uncovered(model: Model) -> list[str]:
        if LEASES in model.component_names:
            return ["the failover model with informers, which has no workload, or every_order, or a bug of the scheduler"]
        return leaves_out(model.system) if isinstance(model.system, Cluster) else [OtherSystems.than("failover")]

    def list_broken(model: Model) -> list[Hypothesis]:
        assert isinstance(model.system, Cluster)
        return breaks(model.system)

    return RefinementMap(mapping_class.specification, list_uncovered, read, breaks=list_broken)


def _is_restore(cluster: Cluster, transition: Transition) -> bool:
    _, state, event, _ = transition
    assert isinstance(state, State)
    assert isinstance(event, Event)
    return cluster.get_move(state, event).name == faults.RESTORE


def _select_until_rejected(
    model: Model, steps: Iterable[Transition], translate: Callable[[Transition], Abstract], checker: StepChecker
) -> Iterator[Transition]:
    """Yield the steps from each state that is reachable by allowed steps, breadth first."""
    leaving = defaultdict(list)
    for step in steps:
        leaving[step[1]].append(step)
    reached = deque(model.system.initial())
    while reached:
        for step in leaving.pop(reached.popleft(), ()):
            yield step
            with suppress(NotAllowed):
                checker.check(translate(step))
                reached.append(step[3].state)


@cache
def _make_write(old: Item | None, new: Item | None) -> Write:
    written = new or old
    assert written is not None
    return Write("", written.collection, old.value if old else None, new.value if new else None)


def list_restores(cluster: Cluster) -> list[str]:
    """Name what breaks the assumption that the store loses no write."""
    return ["the restore of a backup"] if BACKUP in cluster.settings.keepers else []


def list_broken_hypotheses(cluster: Cluster) -> list[Hypothesis]:
    """Return the hypotheses about the environment that the faults of a cluster break."""
    kinds = {*cluster.kinds}
    is_broken = {
        ONE_WRITER: not kinds.isdisjoint((faults.PAUSE, faults.PARTITION, faults.MACHINE)),
        KNOWN_OUTCOMES: not kinds.isdisjoint((faults.API_SERVER, faults.ETCD_LEADER, faults.MACHINE)),
        LISTS: REPLICA in cluster.settings.keepers,
        DURABLE_LOG: BACKUP in cluster.settings.keepers,
    }
    if is_broken[KNOWN_OUTCOMES] and faults.CRASH in kinds:  # A request that has timed out can outlive its sender.
        is_broken[ONE_WRITER] = True
    return [hypothesis for hypothesis, breaks in is_broken.items() if breaks]


def index_stored_pods(state: State) -> dict[str, Item]:
    """Return the stored pods by their uids."""
    return {pod.uid: pod for pod in select_collection(state.items, "pods")}
