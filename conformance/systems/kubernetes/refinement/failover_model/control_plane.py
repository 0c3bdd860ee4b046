"""The refinement mapping from a ReplicaSet and the scheduler in the failover model to models/control_plane.py.

With it, `explore failover --refines control_plane` checks each creation and binding twice: when a leader decides on it, against
the cache that this leader has in the model, and when the store applies it, which can be after a takeover or a timeout.

The specification lets a cache be any part of what is written, and lets any request in flight fail. So a step takes its cache and
its requests from the state before it, and needs no actions for watch events or for requests that are dropped.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import product
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import MANAGER, SCHEDULER
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import NAME, WORKLOADS, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Exchange
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, STALE
from kubeproof.conformance.systems.kubernetes.objects.fields import is_active
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, MappedStep, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.leaders import (
    DEPOSING,
    LEADER,
    PREDECESSOR,
    SUCCESSOR,
    find_sender,
    list_uncovered_faults,
)
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    FailoverStep,
    build_failover_mapping,
    index_stored_pods,
)
from kubeproof.conformance.systems.kubernetes.refinement.scripted.control_plane import BINDING, BIRTH, REMOVAL, SERVER
from kubeproof.models import control_plane as spec

ROLES = MANAGER, SCHEDULER


class Version(NamedTuple):
    """A write. The `number` tells apart the requests for one binding; that of a stored binding is 0."""

    kind: str
    pod: str
    node: str = ""
    number: int = 0


class ControlPlane(Abstraction):
    """A pod counts as removed when it is no longer active. A node is one unit and one share, which a pod fills."""

    specification = spec.control_plane
    constants = {spec.controllers.symbol: MANAGER, spec.schedulers.symbol: SCHEDULER}  # noqa: RUF012

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._senders: dict[Version, tuple[str, int]] = {}
        """The requests so far, each with the role and the number of its sender."""
        self._unanswered: list[Version] = []
        self._cache: set[Version] = set()

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        move = step.move
        exchanges = move.effect.exchanges if move.effect else ()
        arriving = None
        for delay in step.before.delays:
            for position, request in enumerate(delay.items if delay.is_in_flight else ()):
                if move.name == ARRIVE and delay is move.ended and position == 0:
                    arriving = self._add_request(request, find_sender(step, delay.holder), exchanges[0])
                else:
                    self._add_request(request, find_sender(step, delay.holder))
        stale = {move.ended.collection: move.ended.items} if move.name == STALE and move.ended else {}
        # Pods that only a cache or a binding still mentions were created and removed.
        known = {*index_stored_pods(step.before), *(pod.uid for pod in stale.get("pods", ()))}
        known |= {version.pod for version in self._senders if version.kind == BINDING}
        written = _list_written(step.before, known)
        self._cache = written
        if "pods" in stale:
            cached = {pod.uid for pod in stale["pods"]}
            removed = {version.pod for version in written if version.kind == REMOVAL} - cached
            self._cache = {Version(BIRTH, pod) for pod in cached | removed} | {Version(REMOVAL, pod) for pod in removed}
        (replica_set,) = stale.get("replicasets") or select_collection(step.before.items, "replicasets")
        processes = [*product(ROLES, (PREDECESSOR, LEADER))]
        before: Tuples = {
            spec.written: written,
            spec.in_flight: [*self._senders],
            spec.unanswered: [(sender, version) for version, sender in self._senders.items()],
            spec.wanted: product([NAME], range(replica_set.value["spec"]["replicas"])),
            spec.started: processes,
            spec.leads: processes,
            spec.fenced: product(ROLES, [PREDECESSOR]),
            spec.cached: product([SERVER], self._cache),
            spec.sees: product([(move.task.process, find_sender(step, move.holder))], self._cache)
            if move.task.process in ROLES
            else (),
            # Every creation or binding is from before the leader's start, or is its own.
            spec.awaits: product(product(ROLES, [LEADER]), written),
        }
        calls = [self._settle(arriving, exchanges[0])] if arriving else [*self._explain_sync(step, exchanges)]
        stored = _list_written(step.after, known)
        calls += [("delete", {"p": version.pod}) for version in sorted(stored - written) if version.kind == REMOVAL]
        # A binding stays written when its pod is no longer stored.
        after = stored | {version for version in written if Version(REMOVAL, version.pod) in stored}
        rigid = self._describe_contents(after, calls)
        return MappedStep.of({**before, **rigid}, calls, {spec.written: after, **rigid})

    def _explain_sync(self, step: FailoverStep, exchanges: Sequence[Exchange]) -> Iterator[Proposal]:
        move = step.move
        sender = find_sender(step, move.holder)
        for exchange in exchanges:
            if version := self._add_request(exchange.request, sender, exchange):
                yield self._decide(version)
                yield self._settle(version, exchange)
        if move.name in DEPOSING:
            sender = SUCCESSOR
            yield "take_over", {"w": (move.task.process, sender)}
        if move.begun and move.begun.is_in_flight:
            if sender == SUCCESSOR:  # It has listed from an API server that lacks the last write of its predecessor.
                yield "relist", {"w": (move.task.process, sender), "a": SERVER}
            for request in move.begun.items:
                if version := self._add_request(request, sender):
                    yield self._decide(version)

    def _add_request(self, request: Item, sender: int, exchange: Exchange | None = None) -> Version | None:
        """Return the write that a creation or a binding requests, and None for other requests."""
        if request.value["method"] != "POST" or not request.key.startswith("pods/"):
            return None
        result = exchange.served.after if exchange and exchange.has_changed else None
        number = len(self._senders) + 1
        body = request.value["body"]
        if "target" in body:
            is_first = result and exchange and exchange.before and not exchange.before.node
            version = Version(BINDING, body["metadata"]["name"], body["target"]["name"], 0 if is_first else number)
        else:
            version = Version(BIRTH, result.uid if result else f"request {number}")
        self._senders[version] = (SCHEDULER if version.kind == BINDING else MANAGER), sender
        self._unanswered.append(version)
        return version

    def _decide(self, version: Version) -> Proposal:
        """Return a decision. Its assignment is the writes that the process must count, those that it knows of first."""
        sender = self._senders[version]
        own = [other for other in self._unanswered if self._senders[other] == sender]
        writes = dict.fromkeys((version, *sorted(self._cache), *own))
        counted = tuple([each for each in writes if each.kind == version.kind and Version(REMOVAL, each.pod) not in self._cache])
        if version.kind == BIRTH:
            return "create", {"w": sender, "o": NAME, "p": version.pod, "m": counted}
        return "bind", {"w": sender, "p": version.pod, "v": version, "m": counted}

    def _settle(self, version: Version, exchange: Exchange) -> Proposal:
        if exchange.has_changed:
            return "write", {"v": version}
        self._unanswered.remove(version)
        return "reject", {"w": self._senders[version], "v": version}

    def _describe_contents(self, written: set[Version], calls: Sequence[Proposal]) -> Tuples:
        pods = {version.pod for version in (*written, *self._senders)}
        bindings = [version for version in (*written, *self._senders) if version.kind == BINDING]
        nodes = [(version.node, version.node) for version in bindings]
        assignments = [arguments["m"] for _, arguments in calls if "m" in arguments]
        shares = {(counted, version.pod): version.node for counted in assignments for version in reversed(counted)}
        return {
            spec.birth: [(pod, Version(BIRTH, pod)) for pod in pods],
            spec.removal: [(pod, Version(REMOVAL, pod)) for pod in pods],
            spec.owned: [(pod, NAME) for pod in pods],
            spec.binds: [(version, version.pod) for version in bindings],
            spec.target: [(version, version.node) for version in bindings],
            spec.sender: self._senders.items(),
            spec.node: nodes,
            spec.has: nodes,
            spec.replica: [(each, v.pod, number) for each in assignments for number, v in enumerate(each) if v.kind == BIRTH],
            spec.share: [(*key, node) for key, node in shares.items() if node],
        }

    def list_fixed_elements(self) -> Elements:
        return {spec.Role: ROLES}

    def compute_rigid(self, elements: Elements) -> Tuples:
        return {spec.role: [(process, process[0]) for process in elements[spec.Process]]}


def _list_written(state: State, known: set[str]) -> set[Version]:
    """Return the writes that the stored pods imply. The other `known` pods are removed."""
    pods = index_stored_pods(state)
    written = {Version(BIRTH, uid) for uid in (*pods, *known)}
    written |= {Version(BINDING, uid, pod.node) for uid, pod in pods.items() if pod.node}
    return written | {Version(REMOVAL, uid) for uid in (*pods, *known) if uid not in pods or not is_active(pods[uid].value)}


def _list_uncovered(cluster: Cluster) -> list[str]:
    if cluster.settings.workload is not WORKLOADS["replicaset"]:
        return ["other workloads than replicaset"]
    return list_uncovered_faults(cluster)


CONTROL_PLANE = build_failover_mapping(ControlPlane, _list_uncovered, stops_at_rejections=True)
