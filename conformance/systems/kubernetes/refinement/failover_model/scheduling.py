"""The refinement mapping from the failover model to models/scheduling/, under all faults of that model.

The search omits some writes of pods, so the actions follow from the states before and after a move. Between moves the leader's
cache is up to date, and also counts the pod whose binding it awaits. A former leader only has a binding in flight, which it has
decided on while it led. A node is one unit, which a pod fills.
"""

from collections.abc import Iterable, Iterator
from functools import cache, lru_cache
from itertools import product
from typing import NamedTuple

from kubeproof.conformance.explore.system import Local, Model
from kubeproof.conformance.refinement.maps import Part, Progress
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import NO_RESPONSE, SCHEDULER
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import StatefulSetWithClaims, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import CURRENT, Delay, State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, BEGIN, Move
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import TAKEOVERS
from kubeproof.conformance.systems.kubernetes.objects.fields import has_ended, is_deleted
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    STUTTER,
    Abstraction,
    MappedStep,
    PartialRelation,
    Proposal,
    Tuples,
    freeze,
    intern_state,
)
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.pods import index_pods
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    FailoverStep,
    Sight,
    build_failover_mapping,
    list_broken_hypotheses,
)
from kubeproof.conformance.systems.kubernetes.rules.placement import suits_pod
from kubeproof.impl.release import Behaviour
from kubeproof.models import scheduling as spec
from kubeproof.models.hypotheses import LISTS
from kubeproof.models.logic import Hypothesis

LEADER = "leader"
SUCCESSOR = "successor"
SIGHT = Sight(("nodes", "pods"), (SCHEDULER,))


class Binding(NamedTuple):
    """A request to bind a pod."""

    sender: str
    pod: str
    node: str

    @classmethod
    def parse(cls, sender: str, request: Item) -> Binding:
        """Return the binding in a request."""
        body = request.value["body"]
        return cls(sender, body["metadata"]["uid"], body["target"]["name"])

    def propose(self, action: str, **more: object) -> Proposal:
        """Return an action with this scheduler, pod and node."""
        return action, {"s": self.sender, "p": self.pod, "n": self.node, **more}


class Placement(NamedTuple):
    """What the specification describes of a state. `bindings` are those in flight whose pods are still pending."""

    bound: dict[str, str]
    deleted: set[str]
    nodes: set[str]
    excluded: set[tuple[str, str]]
    bindings: list[Binding]

    @classmethod
    def read(cls, state: State, pods: dict[str, Item], removed: Iterable[str] = ()) -> Placement:
        """Return that of a state, for these pods."""
        nodes = select_collection(state.items, "nodes")
        bound = {uid: pod.node for uid, pod in pods.items() if pod.node}
        deleted = {*removed, *(uid for uid, pod in pods.items() if _has_left(pod))}
        excluded = {(node.name, uid) for node, uid in product(nodes, pods) if not _suits(node, pods[uid])}
        pending = pods.keys() - bound.keys() - deleted
        bindings = [_read_delay(state, delay) for delay in state.delays if delay.task.kind == SCHEDULER]
        return cls(bound, deleted, {node.name for node in nodes}, excluded, [each for each in bindings if each.pod in pending])

    def describe_store(self) -> Tuples:
        """Return the pods and nodes. No watch of this model skips a deletion."""
        return {
            spec.bound: self.bound.items(),
            spec.deleted: self.deleted,
            spec.available: self.nodes,
            spec.excludes: self.excluded,
            spec.has_missed: (),
        }

    def describe_cache(self, leader: str) -> Tuples:
        """Return what the leader knows."""
        seen = [(leader, pod, node, True) for pod, node in self.bound.items() if pod not in self.deleted]
        counted = seen + [(leader, pod, node, True) for sender, pod, node in self.bindings if sender == LEADER]
        return {
            PartialRelation(spec.sees_node, leader): [(leader, node, True) for node in self.nodes],
            PartialRelation(spec.sees_excluded, leader): [(leader, node, pod, True) for node, pod in self.excluded],
            PartialRelation(spec.sees_pod, leader): seen,
            PartialRelation(spec.counts, leader): counted,
            PartialRelation(spec.maybe_bound, leader): [(leader, pod, True) for _, pod, *_ in counted],
        }


def _describe_for_liveness(_component: int, state: Local) -> Part:
    """Return the pods and nodes of a state. No action creates a pod, so steps alone do not tell which pods exist."""
    assert isinstance(state, State)
    return _describe_pods_and_nodes(SIGHT.restrict(state.items, ()))


@lru_cache(1 << 12)
def _describe_pods_and_nodes(state: State) -> Part:
    pods = index_pods(state)
    placement = Placement.read(state, pods)
    nodes = tuple(sorted(placement.nodes))
    tuples = {**_describe_rigid(pods, nodes), **placement.describe_store()}
    of_nodes = spec.Node, spec.Unit, spec.Share, spec.Division
    return Part(intern_state(freeze(tuples)), ((spec.Pod, (*pods,)), *[(sort, nodes) for sort in of_nodes]))


class Scheduling(Abstraction):
    """Maps a move to the scheduler's part, the changes of the store, a takeover, and the events that the leader then observes."""

    specification = spec.scheduling
    progress = Progress(_describe_for_liveness, unneeded=frozenset(["one_leader_remains"]))

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        move = step.move
        old_pods = index_pods(step.before)
        new_pods = index_pods(step.after)
        old = Placement.read(step.before, new_pods | old_pods)
        new = Placement.read(step.after, old_pods | new_pods, removed=old_pods.keys() - new_pods.keys())
        if old == new and move.task.kind != SCHEDULER:
            return STUTTER
        calls = [*_explain_scheduler(step), *_explain_store(old, new)]
        leader = LEADER
        if move.task.kind == SCHEDULER and move.name in TAKEOVERS:
            leader = SUCCESSOR
            calls += _explain_takeover(move, old, new)
        calls += _catch_up(leader, old, new)
        rigid = _describe_rigid(old_pods | new_pods, old.nodes | new.nodes)
        processes: Tuples = {spec.active: [LEADER], spec.in_flight: old.bindings, PartialRelation(spec.bound_by, SUCCESSOR): ()}
        before = {**rigid, **old.describe_store(), **old.describe_cache(LEADER), **processes}
        return MappedStep.of(before, calls, {**rigid, **new.describe_store(), **new.describe_cache(leader)})


def _explain_scheduler(step: FailoverStep) -> Iterator[Proposal]:
    """Yield the decision of the leader, and what becomes of a binding."""
    move = step.move
    if move.task.kind != SCHEDULER or move.effect is None:
        return
    if move.ended:
        binding = _read_delay(step.before, move.ended)
        if move.name == ARRIVE and move.effect.changed:
            yield binding.propose("bind")
    elif move.begun and move.name == BEGIN:
        yield from _decide(Binding.parse(LEADER, move.begun.items[0]))
    elif move.effect.exchanges:
        (exchange,) = move.effect.exchanges
        binding = Binding.parse(LEADER, exchange.request)
        yield from _decide(binding)
        if exchange.has_changed:
            yield binding.propose("bind")
        elif not move.begun:
            yield binding.propose("lose_binding")
        if exchange.served.code == NO_RESPONSE.code:
            yield "time_out", {"s": LEADER, "p": binding.pod}
            yield "forget", {"s": LEADER, "p": binding.pod}


def _decide(binding: Binding) -> Iterator[Proposal]:
    yield binding.propose("assume", d=binding.node)
    yield binding.propose("send_binding")


def _explain_store(old: Placement, new: Placement) -> Iterator[Proposal]:
    yield from (("delete", {"p": pod}) for pod in sorted(new.deleted - old.deleted))
    yield from (("add_node", {"n": node}) for node in sorted(new.nodes - old.nodes))
    yield from (("delete_node", {"n": node}) for node in sorted(old.nodes - new.nodes))
    for node, pod in sorted(old.excluded ^ new.excluded):
        yield "relabel", {"n": node, "p": pod, "is_excluded": (node, pod) in new.excluded}


def _explain_takeover(move: Move, old: Placement, new: Placement) -> Iterator[Proposal]:
    if move.name == faults.CRASH:
        yield from (binding.propose("lose_binding") for binding in old.bindings if binding.sender == LEADER)
    if move.name != faults.PAUSE:
        yield "stop", {"s": LEADER}
    yield "start", {"s": SUCCESSOR}
    yield from (("observe_node", {"s": SUCCESSOR, "n": node}) for node in sorted(new.nodes))
    if move.begun and faults.starts_stale_scheduler(move):
        yield from _observe_bindings(SUCCESSOR, old, new, is_there=False)
        yield from _decide(Binding.parse(SUCCESSOR, move.begun.items[0]))


def _catch_up(leader: str, old: Placement, new: Placement) -> Iterator[Proposal]:
    observations = {
        "delete": "observe_deletion",
        "add_node": "observe_node",
        "delete_node": "observe_node_deletion",
        "relabel": "observe_labels",
    }
    yield from _observe_bindings(leader, old, new, is_there=True)
    for action, arguments in _explain_store(old, new):
        yield observations[action], {"s": leader, **arguments}


def _observe_bindings(leader: str, old: Placement, new: Placement, *, is_there: bool) -> Iterator[Proposal]:
    for pod, node in sorted(new.bound.items() - old.bound.items()):
        yield "observe_pod", {"s": leader, "p": pod, "n": node, "is_there": is_there}


def _read_delay(state: State, delay: Delay) -> Binding:
    """Return a late binding. Unless the leader awaits it, a state does not tell its sender, which no guard then depends on."""
    sender = LEADER if delay.holder == CURRENT else f"sender {state.delays.index(delay)}"
    return Binding.parse(sender, delay.items[0])


@cache
def _suits(node: Item, pod: Item) -> bool:
    return suits_pod(node.value, pod.value)


@cache
def _has_left(pod: Item) -> bool:
    """Whether a pod has ended, or is being deleted before it has a node: the API server does not bind it any more."""
    return has_ended(pod.value) or (is_deleted(pod.value) and not pod.node)


def _describe_rigid(pods: Iterable[str], nodes: Iterable[str]) -> Tuples:
    return {
        spec.repels: (),  # Two pods never fit on a node, so anti-affinity adds nothing.
        spec.starts_behind: (),
        spec.has: [(node, node) for node in nodes],
        spec.node: [(node, node) for node in nodes],
        spec.share: [(node, pod, node) for node, pod in product(nodes, pods)],
    }


def _list_broken_hypotheses(cluster: Cluster) -> list[Hypothesis]:
    broken = list_broken_hypotheses(cluster)
    if cluster.steps.syncs.release.has(Behaviour.SCHEDULER_STARTS_CONSISTENTLY) or {*cluster.kinds}.isdisjoint(TAKEOVERS):
        return broken
    return [*broken, LISTS]


def _list_unmet_liveness_needs(model: Model) -> list[str]:
    assert isinstance(model.system, Cluster)
    has_claims = isinstance(model.system.settings.workload, StatefulSetWithClaims)
    return ["pods that wait for nothing but a node, and these wait for claims"] if has_claims else []


SCHEDULING = build_failover_mapping(Scheduling, lambda _: [], breaks=_list_broken_hypotheses, sight=SIGHT)._replace(
    lacks_for_goals=_list_unmet_liveness_needs
)
