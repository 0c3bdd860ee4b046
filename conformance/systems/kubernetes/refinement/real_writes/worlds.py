"""Connects the seeded worlds of scripted/worlds/ to the specifications.

If a mapping of scripts covers a world, it follows that world from the empty store to its end. Some worlds break a hypothesis of
that mapping, as when a user binds a pod, and some specifications have none. Then each write of the controller is checked by
itself, as that of a real one would be (deciding.py). A world with neither is checked only by its rules, so the
result says how many worlds the checked steps are from.

A world ends after its last change, wherever the components then are. So no theorem about progress applies to it.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence

from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.explore.system import Step as Taken
from kubeproof.conformance.refinement.judge import Abstract
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.systems.kubernetes.objects.fields import labels, node_of
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, freeze, intern_state
from kubeproof.conformance.systems.kubernetes.refinement.availability import Availability
from kubeproof.conformance.systems.kubernetes.refinement.daemon_set import DaemonSet
from kubeproof.conformance.systems.kubernetes.refinement.job import Job
from kubeproof.conformance.systems.kubernetes.refinement.ownership import Ownership
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.capacity import Capacity
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import ORACLES, translate_excerpt
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.excerpt import Oracle
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import ReplicaSetWrites
from kubeproof.conformance.systems.kubernetes.refinement.scripted.accounts import Accounts
from kubeproof.conformance.systems.kubernetes.refinement.scripted.claim_protection import UNMET, ClaimProtection
from kubeproof.conformance.systems.kubernetes.refinement.scripted.cloud import Balancers
from kubeproof.conformance.systems.kubernetes.refinement.scripted.disruption import Disruption
from kubeproof.conformance.systems.kubernetes.refinement.scripted.endpoints import Endpoints
from kubeproof.conformance.systems.kubernetes.refinement.scripted.filters import Filters
from kubeproof.conformance.systems.kubernetes.refinement.scripted.load_balancers import LoadBalancers
from kubeproof.conformance.systems.kubernetes.refinement.scripted.nodes import Nodes
from kubeproof.conformance.systems.kubernetes.refinement.scripted.rolling_update import RollingUpdate
from kubeproof.conformance.systems.kubernetes.refinement.scripted.routes import Routes
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import translate_steps
from kubeproof.conformance.systems.kubernetes.refinement.scripted.taint_eviction import TaintEviction
from kubeproof.conformance.systems.kubernetes.refinement.scripted.volume_binding import VolumeBinding
from kubeproof.conformance.systems.kubernetes.refinement.stateful_set import StatefulSet
from kubeproof.conformance.systems.kubernetes.refinement.surge import Surge
from kubeproof.conformance.systems.kubernetes.rules.volumes import VOLUMES, get_claim_uid
from kubeproof.conformance.systems.kubernetes.scripted.execution import CAUGHT_UP, Step
from kubeproof.conformance.systems.kubernetes.scripted.watches import DELAY
from kubeproof.conformance.systems.kubernetes.scripted.worlds.model import Position, Worlds

Translated = Iterator[tuple[int, Abstract]]
"""Steps in the terms of a specification, each after its position in its world."""


def _build_mapping(abstraction: type[Abstraction], may_follow: Callable[[Step], bool] = lambda _: True) -> RefinementMap:
    """Return the RefinementMap for a mapping class. It follows a whole world only if it `may_follow` each step."""
    oracle = next((each for each in ORACLES if each.abstraction is abstraction), None)

    def read(model: Model, taken: Iterable[Transition]) -> Reading:
        worlds = model.system
        assert isinstance(worlds, Worlds)
        translated: dict[Position, Abstract] = {}
        transitions: list[Transition] = []
        first: list[First] = []
        positions: list[Position] = [step.state for *_, step in taken]  # type: ignore[misc]
        for seed in dict.fromkeys(position.seed for position in positions):
            steps = worlds.list_steps(seed)
            writes = [step.what for step in steps if isinstance(step.what, Write)]
            whole = abstraction(writes)
            found: Translated = iter(())
            is_tested = any(write.actor != "user" for write in whole.select(writes))
            if is_tested and all(map(may_follow, steps)) and not whole.list_uncovered():
                first.append(First(intern_state(freeze(whole.compute_state())), frozenset()))
                found = enumerate(translate_steps(whole, steps))
            elif oracle:
                found = _translate_writes(oracle, steps)
            for number, abstract in found:
                if abstract.calls or abstract.before is not abstract.after:
                    after = Position(seed, number + 1)
                    translated[after] = abstract
                    transitions.append((0, Position(seed, number), Event(steps[number].name), Taken(after)))
        return Reading(
            abstraction([]).build_world(),
            first,
            transitions,
            lambda step: translated[step[3].state],  # type: ignore[index]
            worlds=len({position.seed for position in translated}),
        )

    return RefinementMap(
        abstraction.specification,
        lambda model: [] if isinstance(model.system, Worlds) else [OtherSystems.than("worlds")],
        read,
        lacks_for_goals=lambda _: ["an environment that goes on after its last change"],
    )


def _translate_writes(oracle: Oracle, steps: Sequence[Step]) -> Translated:
    """Yield the writes of an oracle's controllers. While a watch lags, the stored objects do not tell what they have read."""
    before = Objects()
    is_lagging = False
    for number, step in enumerate(steps):
        is_lagging = step.name == DELAY or (is_lagging and step.name != CAUGHT_UP)
        if isinstance(step.what, Write) and step.what.actor in oracle.controllers and not is_lagging:
            excerpt = oracle.select(before, step.what)
            if excerpt and not (excerpt.caveat or excerpt.hypothesis):
                yield number, translate_excerpt(oracle, excerpt, before)
        before = step.objects


def _never(_step: Step) -> bool:
    """The mapping is only about single writes."""
    return False


def _find_write_of_user(step: Step, kind: str) -> Write | None:
    return step.what if isinstance(step.what, Write) and (step.what.actor, step.what.kind) == ("user", kind) else None


def _leaves_pods_to_scheduler(step: Step) -> bool:
    """Whether a step keeps the hypotheses scheduled_pods and fixed_labels."""
    write = _find_write_of_user(step, "pods")
    return not write or (not node_of(write.new) if write.creates else labels(write.old) == labels(write.value))


def _leaves_volumes_to_binder(step: Step) -> bool:
    """Whether a step keeps the hypothesis that only binders reserve a volume for the UID of a claim."""
    write = _find_write_of_user(step, VOLUMES)
    return not (write and write.creates and get_claim_uid(write.new))


def _delays_no_watch(step: Step) -> bool:
    """Whether a step leaves all caches current, as a hypothesis of routes and the mapping of DaemonSets assume."""
    return step.name != DELAY


def _leaves_cloud_alone(step: Step) -> bool:
    """Whether a step is no change of the cloud's behaviour, after which a call may be refused without a step."""
    return step.name != "change"


ACCOUNTS = _build_mapping(Accounts)
AVAILABILITY = _build_mapping(Availability, _never)
CLAIM_PROTECTION = _build_mapping(ClaimProtection)._replace(breaks=lambda _: UNMET)
CLOUD = _build_mapping(Balancers)
CONDITIONAL_BINDING = _build_mapping(Capacity, _never)
DAEMON_SET = _build_mapping(DaemonSet, _delays_no_watch)
DISRUPTION = _build_mapping(Disruption)
ENDPOINTS = _build_mapping(Endpoints)
FILTERS = _build_mapping(Filters, _leaves_pods_to_scheduler)
JOB = _build_mapping(Job)
LOAD_BALANCERS = _build_mapping(LoadBalancers, _leaves_cloud_alone)
NODES = _build_mapping(Nodes)
OWNERSHIP = _build_mapping(Ownership, _never)
REPLICA_SET = _build_mapping(ReplicaSetWrites, _never)
ROLLING_UPDATE = _build_mapping(RollingUpdate, _never)
ROUTES = _build_mapping(Routes, _delays_no_watch)
STATEFUL_SET = _build_mapping(StatefulSet)
SURGE = _build_mapping(Surge, _never)
TAINT_EVICTION = _build_mapping(TaintEviction)
VOLUME_BINDING = _build_mapping(VolumeBinding, _leaves_volumes_to_binder)
