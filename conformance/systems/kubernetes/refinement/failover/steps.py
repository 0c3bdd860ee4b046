"""Connects a refinement mapping to the model of `kubeproof explore failover`.

A mapping (see ../abstraction.py) follows a sequence of writes. But a state of this model has no history, and symmetry reduction
renames its pods at each step. So for each transition, `build_failover_mapping` starts a fresh mapping from the stored
objects, undoes the renaming, and has it map the step's writes. Specifications treat all elements alike, so these separately
checked steps join to one behavior.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, NotAllowed, StepChecker
from kubeproof.conformance.refinement.maps import OtherSystems, Reading, RefinementMap
from kubeproof.conformance.systems.kubernetes.model.failover import faults
from kubeproof.conformance.systems.kubernetes.model.failover.items import Item
from kubeproof.conformance.systems.kubernetes.model.failover.state import BACKUP, REPLICA, State, rename_state
from kubeproof.conformance.systems.kubernetes.model.failover.steps import Move
from kubeproof.conformance.systems.kubernetes.model.failover.system import Cluster
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.model.leadership import LEASES
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, MappedStep
from kubeproof.models.hypotheses import DURABLE_LOG, KNOWN_OUTCOMES, LISTS, ONE_WRITER
from kubeproof.models.logic import Hypothesis


class FailoverStep(NamedTuple):
    """A step with the states before and after it, in a model with these kinds of fault."""

    before: State
    move: Move
    after: State
    kinds: tuple[str, ...]


def build_failover_mapping(
    mapping_class: type[Abstraction],
    leaves_out: Callable[[Cluster], list[str]],
    *,
    breaks: Callable[[Cluster], list[Hypothesis]] = lambda _: [],
    stops_at_rejections: bool = False,
) -> RefinementMap:
    """Return the RefinementMap for a mapping class. A state's objects count as created in the order of the class's `kinds`.

    The restore of a backup is no step of a specification. It starts another run, to which only theorems from any state apply.
    With `stops_at_rejections`, it omits the states that only rejected steps lead to. Other guards fail there as a consequence.
    """
    # Each fault of this model takes from a budget. Other moves with such an action have to happen, as when a kubelet reports that
    # a terminating pod is not ready.
    faults_of_theorems = {
        fault for theorem in mapping_class.specification.theorems.values() for fault in theorem.assumptions.faults
    }
    progress = mapping_class.progress._replace(unneeded=mapping_class.progress.unneeded | faults_of_theorems)

    def read(model: Model, taken: Iterable[Transition]) -> Reading:
        cluster = model.system
        localized = dict[MappedStep, Abstract]()

        def translate(transition: Transition) -> Abstract:
            _, state, event, _ = transition
            assert isinstance(cluster, Cluster)
            assert isinstance(state, State)
            assert isinstance(event, Event)
            move = cluster.get_move(state, event)
            after = move.after
            for renaming in filter(None, reversed(move.renamings)):
                after = rename_state(after, renaming.inverse)
            step = FailoverStep(state, move, after, cluster.kinds)
            past = [
                _make_write(None, item) for kind in mapping_class.kinds or () for item in select_collection(state.items, kind)
            ]
            abstraction = mapping_class(past)
            abstraction.resume(past, step)
            exchanges = move.effect.exchanges if move.effect else ()
            explained = abstraction.take(
                [_make_write(exchange.before, exchange.served.after) for exchange in exchanges if exchange.has_changed], step
            )
            if explained not in localized:
                localized[explained] = abstraction.localize(explained)
            return localized[explained]

        world = mapping_class(()).build_world()
        steps = [*taken]
        assert isinstance(cluster, Cluster)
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
