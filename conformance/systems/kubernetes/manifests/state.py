"""The state of a group of workloads, without generated names, uids, versions or clocks.

A pod is one number: the number of its template, whether a drain waits for it, and its phase. Equal pods are equal numbers, so
that states which differ only in names are the same. What a node holds is interned, and a state has only its number.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from typing import Generic, NamedTuple, TypeVar

from kubeproof.conformance.systems.kubernetes.manifests.events import INSTALLED, Version
from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Verb, Write
from kubeproof.impl.client.times import timestamp

PENDING, NOMINATED, STARTING, UNREADY, READY, AVAILABLE, TERMINATING, PREEMPTED, COMPLETED = range(9)
"""The phases of a pod. One that is READY has not been so for minReadySeconds; one that is PREEMPTED is terminating, too."""
PHASE, AWAITED, TEMPLATE = 15, 16, 5
"""The mask of the phase, the bit that says that a drain waits for the pod, and the shift of the template's number."""
GONE = -1
"""Stands for a pod that does not exist."""
NOWHERE = -1
"""The place of pods without a node. Those of DaemonSets, and nominated ones, are at the node for which they wait."""
UP, DRAINING, UPGRADING, CORDONED, DEAD, UNREACHABLE = range(6)
"""The phases of a node. The control plane has not yet noticed the failure of one that is DEAD."""

NOW = 1_767_225_600.0
"""The time of every call of impl/. What waits for a time is a step of its own instead, which may come at any moment."""
LONG_AGO = timestamp(NOW - 1_000_000)
SINGLE_CHANGES_MAX = 100
"""Each single change copies and remembers all pods of its node. For more changes, that is slower than counting the pods."""

Key = TypeVar("Key", bound=Hashable)
Value = TypeVar("Value")


class Memo(dict[Key, Value], Generic[Key, Value]):
    """The results of a function, each computed when it is first looked up."""

    def __init__(self, compute: Callable[[Key], Value]) -> None:
        self._compute = compute

    def __missing__(self, key: Key) -> Value:
        value = self[key] = self._compute(key)
        return value


def in_phase(pod: int, phase: int) -> int:
    """The same pod in another phase."""
    return pod & ~PHASE | phase


class Host(NamedTuple):
    """What a node holds."""

    phase: int = UP
    pods: tuple[int, ...] = ()
    claims: tuple[int, ...] = ()
    """Those whose volumes were provisioned on this node."""


class Due(NamedTuple):
    """A part of an event that has yet to happen."""

    event: str
    workload: int = -1
    version: Version = INSTALLED


class BudgetStatus(NamedTuple):
    """The status of a PodDisruptionBudget."""

    allowed: int
    healthy: int
    desired: int
    observed_generation: int


Counts = tuple[tuple[int, int], ...]
"""The replicas and the available replicas in the status of each ReplicaSet of a Deployment."""


class Outage(NamedTuple):
    """The statuses as they stay while the controller manager has no leader."""

    budgets: tuple[BudgetStatus, ...]
    counts: tuple[Counts, ...]


class Promise(NamedTuple):
    """What was true when a stage began, and has to stay so."""

    services: tuple[int, ...] = ()
    single_services: tuple[int, ...] = ()
    """Those with a single replica, whose outage is only a note."""
    budgets: tuple[tuple[int, int], ...] = ()
    """Each with the number of healthy pods that it requires."""
    carried_budgets: tuple[tuple[int, int], ...] = ()
    """The same for those that only their former selectors meet. Old pods count for them until new ones take their place."""
    floors: tuple[tuple[int, int], ...] = ()
    """The budgets that no placement keeps, each with the number of healthy pods that the best one leaves it."""


class State(NamedTuple):
    """All that the next steps depend on."""

    nodes: tuple[int, ...]
    """The number of each node's Host."""
    waiting: tuple[int, ...]
    """The pods that are NOWHERE, sorted."""
    workloads: tuple[tuple[int, ...], ...]
    """For each workload the numbers of its objects: itself, then its ReplicaSets or ControllerRevisions."""
    zones: tuple[tuple[int, ...], ...]
    """The claims whose volumes were provisioned in each zone."""
    volumes: tuple[tuple[int, str], ...] = ()
    """The claims that the scheduler has bound to given volumes."""
    agenda: tuple[Due, ...] = ()
    promise: Promise = Promise()
    outage: Outage | None = None
    is_pruned: bool = False
    """Whether new pods lack what the change has removed."""
    is_installed: bool = False
    """Whether the installation has converged."""


class PodChange(NamedTuple):
    """A pod comes, goes, moves or changes its phase. A change without a verb is not shown."""

    verb: Verb | None
    source: int
    before: int
    target: int
    after: int
    detail: str = ""


class Move(NamedTuple):
    """A step from one state to the next."""

    actor: str
    changes: tuple[PodChange | Write, ...]
    state: State
    is_certain: bool = True
    """False for a binding that pods of other groups might prevent."""


class Hosts:
    """Numbers for what nodes hold. An empty node that is up has the number 0."""

    def __init__(self) -> None:
        self.all: list[Host] = []
        self.numbers: Memo[Host, int] = Memo(self._new)
        self._changed: Memo[tuple[int, int, int], int] = Memo(self._change)
        assert self.numbers[Host()] == 0

    def changed(self, state: State, changes: Sequence[PodChange]) -> State:
        """The state after some changes of pods."""
        if len(changes) > SINGLE_CHANGES_MAX:
            return self._change_at_once(state, changes)
        nodes = [*state.nodes]
        waiting = state.waiting
        for _, source, before, target, after, _ in changes:
            if source == target != NOWHERE:
                nodes[source] = self._changed[nodes[source], before, after]
                continue
            if source != NOWHERE:
                nodes[source] = self._changed[nodes[source], before, GONE]
            elif before != GONE:
                waiting = _exchanged(waiting, before, GONE)
            if target != NOWHERE:
                nodes[target] = self._changed[nodes[target], GONE, after]
            elif after != GONE:
                waiting = _exchanged(waiting, GONE, after)
        return State(tuple(nodes), waiting, *state[2:])

    def with_host(self, state: State, node: int, host: Host) -> State:
        """The state in which a node holds something else."""
        return state._replace(nodes=(*state.nodes[:node], self.numbers[host], *state.nodes[node + 1 :]))

    def with_phase(self, state: State, node: int, phase: int) -> State:
        """The state in which a node is in another phase."""
        return self.with_host(state, node, self.all[state.nodes[node]]._replace(phase=phase))

    def pods(self, state: State) -> list[tuple[int, int]]:
        """All pods with their places, sorted."""
        hosts = self.all
        pods = [(pod, node) for node, number in enumerate(state.nodes) if number for pod in hosts[number].pods]
        pods += [(pod, NOWHERE) for pod in state.waiting]
        pods.sort()
        return pods

    def ready_pods(self, state: State) -> list[tuple[int, int]]:
        """The ready pods on live nodes, with their places."""
        ready = [(pod, place) for pod, place in self.pods(state) if pod & PHASE in (READY, AVAILABLE)]
        return [(pod, place) for pod, place in ready if self.phase(state, place) < DEAD]

    def phase(self, state: State, place: int) -> int:
        """The phase of a node; UP for pods without one."""
        return UP if place == NOWHERE else self.all[state.nodes[place]].phase

    def _new(self, host: Host) -> int:
        self.all.append(host)
        return len(self.all) - 1

    def _change_at_once(self, state: State, changes: Sequence[PodChange]) -> State:
        pods = {place: Counter(self.all[number].pods) for place, number in enumerate(state.nodes)}
        pods[NOWHERE] = Counter(state.waiting)
        for each in changes:
            if each.before != GONE:
                pods[each.source][each.before] -= 1
            if each.after != GONE:
                pods[each.target][each.after] += 1
        held = {place: tuple(sorted(some.elements())) for place, some in pods.items()}
        nodes = [self.numbers[self.all[number]._replace(pods=held[place])] for place, number in enumerate(state.nodes)]
        return state._replace(nodes=tuple(nodes), waiting=held[NOWHERE])

    def _change(self, key: tuple[int, int, int]) -> int:
        number, before, after = key
        phase, pods, claims = self.all[number]
        return self.numbers[Host(phase, _exchanged(pods, before, after), claims)]


def _exchanged(pods: tuple[int, ...], before: int, after: int) -> tuple[int, ...]:
    changed = [*pods]
    if before != GONE:
        changed.remove(before)
    if after != GONE:
        changed.append(after)
        changed.sort()
    return tuple(changed)
