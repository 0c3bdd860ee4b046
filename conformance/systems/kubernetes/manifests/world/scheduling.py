"""Calls of the scheduler of impl/: every node that it may choose for a pod, and every set of victims."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.manifests.cluster.api import RESOURCES, budget_status_json
from kubeproof.conformance.systems.kubernetes.manifests.cluster.capacity import ZONE
from kubeproof.conformance.systems.kubernetes.manifests.cluster.groups import Group
from kubeproof.conformance.systems.kubernetes.manifests.cluster.inventory import Inventory
from kubeproof.conformance.systems.kubernetes.manifests.cluster.storage import bound, provisioned, taken
from kubeproof.conformance.systems.kubernetes.manifests.effort import Effort
from kubeproof.conformance.systems.kubernetes.manifests.problem import Scores
from kubeproof.conformance.systems.kubernetes.manifests.state import (
    AWAITED,
    NOMINATED,
    NOWHERE,
    PENDING,
    PHASE,
    STARTING,
    TERMINATING,
    Host,
    Hosts,
    Memo,
    State,
    in_phase,
)
from kubeproof.conformance.systems.kubernetes.manifests.world.budgets import Statuses
from kubeproof.conformance.systems.kubernetes.manifests.world.controllers import CALL
from kubeproof.conformance.systems.kubernetes.manifests.world.crowding import Crowding
from kubeproof.conformance.systems.kubernetes.manifests.world.templates import Template, Templates
from kubeproof.conformance.systems.kubernetes.manifests.world.topology import AS_SEEN, Topology
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.framework import Candidate, Decision, NodeInfo, PodInfo, Profile, Snapshot, schedule
from kubeproof.impl.scheduler.framework.snapshot import Objects
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from kubeproof.impl.scheduler.plugins.claims import is_bound
from kubeproof.impl.scheduler.plugins.default_preemption import harm
from kubeproof.impl.scheduler.plugins.spread_constraints import HOSTNAME
from kubeproof.impl.scheduler.plugins.volume_matching import find

BY_LOAD = ("NodeResourcesFit", "NodeResourcesBalancedAllocation", "ImageLocality")
"""The scores that depend on what else runs, or has run, on a node."""
ORDERS_MAX = 720
"""So many orders of the possible victims on a node are tried."""
Spot = tuple[int, int]
"""A node as the scheduler tells it from others: its block, and what it sees there."""
Pins = tuple[tuple[int, str, str], ...]
"""Claims with the label and the value of the nodes that reach their volumes."""


class Binding(NamedTuple):
    """What the claims of a pod get on a node."""

    volumes: tuple[tuple[int, str], ...] = ()
    provisioned: tuple[int, ...] = ()


class Preemption(NamedTuple):
    """A way to make room."""

    spot: Spot
    victims: tuple[int, ...]
    cleared: tuple[int, ...]
    """The pods that lose their nomination."""


class Outlook(NamedTuple):
    """All that the scheduler may do with a pod."""

    bindings: Mapping[Spot, Binding]
    is_certain: bool = True
    preemptions: tuple[Preemption, ...] = ()
    loses_nomination: bool = False
    message: str = ""


class Question(NamedTuple):
    """All that a decision depends on."""

    pod: int
    seen: tuple[int, ...]
    """What is on each node, sorted within blocks. The number of the node at which the pod waits is inverted."""
    pins: Pins
    volumes: tuple[tuple[int, str], ...]
    budgets: Statuses


def _profile(scores: Scores, release: Release, *, has_room: bool = True) -> Profile:
    whole = DEFAULT_PROFILE._replace(percentage_of_nodes_to_score=100, release=release)
    unused = {"even": BY_LOAD, "any": [each.name for each in whole.score]}[scores]
    whole = whole._replace(weights=dict(whole.weights) | dict.fromkeys(unused, 0))
    # One plugin stays, as a profile without scores takes the first node that fits.
    unused = [name for name in unused if name != "ImageLocality"]
    points = {
        point: tuple([each for each in getattr(whole, point) if each.name not in unused]) for point in ("pre_score", "score")
    }
    if not has_room:
        filters = {point: getattr(whole, point) for point in ("pre_filter", "filter")}
        points |= {point: tuple([each for each in some if each.name != "NodeResourcesFit"]) for point, some in filters.items()}
        points["post_filter"] = ()
    return whole._replace(**points)  # type: ignore[arg-type]


class Scheduling:
    """The scheduler for a group. Each decision is remembered by what it reads."""

    def __init__(
        self,
        inventory: Inventory,
        group: Group,
        templates: Templates,
        hosts: Hosts,
        topology: Topology,
        crowding: Crowding,
        effort: Effort,
    ) -> None:
        self._inventory = inventory
        self._group = group
        self._templates = templates
        self._hosts = hosts
        self._topology = topology
        self._crowding = crowding
        self._effort = effort
        self._without_room = _profile("any", inventory.problem.release, has_room=False)
        self._profile = (
            self._without_room if crowding.mode == "merged" else _profile(inventory.problem.scores, inventory.problem.release)
        )
        self._namespaces = inventory.api.namespaces()
        self._seen, self._outlooks = Memo(self._as_seen), Memo(self._decided)
        self._infos, self._pods, self._objects = Memo(self._info), Memo(self._pod), Memo(self._objects_for)

    def outlook(self, state: State, place: int, pod: int, budgets: Statuses) -> tuple[Outlook, list[int]]:
        """What may happen to a pod, and what the scheduler sees on each node."""
        seen = [*map(self._seen.__getitem__, state.nodes)]
        if place != NOWHERE:
            seen[place] = ~seen[place]
        claims = self._templates.of(pod).claims
        zones = self._topology.zones
        pins = [(claim, ZONE, zones[zone]) for zone, some in enumerate(state.zones) for claim in some if claim in claims]
        ordered = tuple(self._topology.sorted_in_blocks(seen))
        return self._outlooks[Question(pod, ordered, tuple(pins), state.volumes if claims else (), budgets)], seen

    def node_info(self, node: int, host: int) -> NodeInfo:
        """A node with the pods that are bound to it."""
        return self._infos[node, self._seen[host]]

    def pod_info(self, pod: int, place: int = NOWHERE) -> PodInfo:
        """A pod like this one that is not bound yet. That of a DaemonSet is made for the node at `place`."""
        return self._pods[in_phase(pod & ~AWAITED, PENDING), place, -1]

    def _as_seen(self, number: int) -> int:
        """The scheduler does not see whether a pod is ready."""
        phase, pods, claims = self._hosts.all[number]
        shown = [pod & ~AWAITED for pod in pods if pod & PHASE != PENDING]
        shown = [in_phase(pod, STARTING) if STARTING < pod & PHASE < TERMINATING else pod for pod in shown]
        return self._hosts.numbers[Host(AS_SEEN[phase], tuple(sorted(shown)), claims)]

    def _pod(self, key: tuple[int, int, int]) -> PodInfo:
        pod, node, index = key
        return PodInfo(self._templates.object(pod, "" if node == NOWHERE else self._topology.names[node], index))

    def _on(self, node: int, number: int) -> list[tuple[int, PodInfo]]:
        return [(pod, self._pods[pod, node, index]) for index, pod in enumerate(self._hosts.all[number].pods)]

    def _info(self, key: tuple[int, int]) -> NodeInfo:
        node, number = key
        pods = [info for pod, info in self._on(node, number) if pod & PHASE >= STARTING]
        return NodeInfo(self._topology.infos[node, self._hosts.all[number].phase], tuple(pods))

    def _decided(self, question: Question) -> Outlook:
        self._effort.spend(CALL + 2 * len(question.seen))
        numbers = [~each if each < 0 else each for each in question.seen]
        self._crowding.require_depth(numbers)
        pod, snapshot = self._situation(question, numbers)
        decision = schedule(self._profile, pod, snapshot)
        spots = dict(zip(self._topology.names, zip(self._topology.block_of, question.seen, strict=True), strict=True))
        if decision.node:
            nodes, is_certain = self._crowding.choices(pod, decision)
            return Outlook({spots[each.name]: self._binding(question.pod, snapshot, each) for each in nodes}, is_certain)
        preemptions = [*self._preemptions(pod, snapshot, decision, question, numbers)]
        self._crowding.without_node(
            pod, has_victims=bool(preemptions), lacks_only_room=lambda: bool(schedule(self._without_room, pod, snapshot).node)
        )
        loses = bool(decision.post_filter and decision.post_filter.loses_nomination)
        return Outlook({}, True, tuple(preemptions), loses, decision.message)

    def _situation(self, question: Question, numbers: Sequence[int]) -> tuple[PodInfo, Snapshot]:
        names = self._topology.names
        hosts = self._hosts.all
        claims = self._templates.of(question.pod).claims
        place = next((node for node, each in enumerate(question.seen) if each < 0), NOWHERE)
        pod = self._pods[question.pod, place, -1]
        pins = [*question.pins]
        nominated: dict[str, tuple[PodInfo, ...]] = {}
        for node, number in enumerate(numbers):
            if number:
                waiting = [info for each, info in self._on(node, number) if each & PHASE == NOMINATED]
                nominated |= {names[node]: tuple(waiting)} if waiting else {}
                host = self._topology.nodes[node]["metadata"]["labels"][HOSTNAME]
                pins += [(claim, HOSTNAME, host) for claim in hosts[number].claims if claim in claims]
        if question.pod & PHASE == NOMINATED:
            pod = next(info for each, info in self._on(place, numbers[place]) if each == question.pod)
        objects = self._objects[self._templates.of(question.pod), tuple(pins), question.volumes, question.budgets]
        return pod, Snapshot({names[node]: self._infos[node, number] for node, number in enumerate(numbers)}, nominated, objects)

    def _objects_for(self, key: tuple[Template, Pins, tuple[tuple[int, str], ...], Statuses]) -> Objects:
        template, pins, given, statuses = key
        storage = self._inventory.storage
        claims = []
        volumes = {}
        for number in template.claims:
            claim = storage.claims[number]
            name = dict(given).get(number) or claim.object["spec"].get("volumeName")
            if places := [(label, value) for pinned, label, value in pins if pinned == number]:
                name = f"provisioned-{number}"
                volumes[name] = provisioned(name, places[0][0], [value for _, value in places])
            own = [storage.volumes[name]] if name in storage.volumes else [] if name else storage.free_volumes(claim)
            volumes |= {each["metadata"]["name"]: each for each in own}
            claims.append(bound(claim.object, name) if name else claim.object)
        volumes |= {name: taken(volumes[name], storage.claims[number].object) for number, name in given if name in volumes}
        budgets = [each | {"status": budget_status_json(one)} for each, one in zip(self._group.budgets, statuses, strict=False)]
        lists: dict[str, Sequence[Json]] = {
            "services": self._group.services,
            "namespaces": self._namespaces,
            "storageclasses": [*storage.classes.values()] if claims else [],
            "persistentvolumes": [*volumes.values()],
            "persistentvolumeclaims": claims,
            "poddisruptionbudgets": budgets,
        }
        if template.owner:
            lists[RESOURCES[template.owner["kind"]].plural] = [template.owner]
        return Snapshot.of_lists(lists).objects

    def _binding(self, pod: int, snapshot: Snapshot, node: NodeInfo) -> Binding:
        if not self._templates.of(pod).claims:
            return Binding()
        storage = self._inventory.storage
        claims = [each for some in snapshot.objects["persistentvolumeclaims"].values() for each in some.values()]
        found = find(snapshot, [each for each in claims if not is_bound(each)], node)
        assert not isinstance(found, str)
        volumes = [(storage.number(*claim.key), volume.name) for claim, volume in found.bound]
        return Binding(tuple(volumes), tuple([storage.number(*claim.key) for claim in found.provisioned]))

    def _preemptions(
        self, pod: PodInfo, snapshot: Snapshot, decision: Decision, question: Question, numbers: Sequence[int]
    ) -> Iterator[Preemption]:
        """Of pods of equal priority the scheduler spares those that have started first, which may be any."""
        if not decision.post_filter or not decision.post_filter.chosen:
            return
        candidates = self._candidates(pod, snapshot, [each.node for each in decision.post_filter.candidates])
        bearable = min(max(harm(each)[:4] for each in some) for some in candidates.values())
        ways: dict[Preemption, None] = {}
        for name, some in candidates.items():
            node = self._topology.number[name]
            present = self._on(node, numbers[node])
            lesser = [each for each, info in present if each & PHASE == NOMINATED and info.priority < pod.priority]
            for candidate in [each for each in some if harm(each)[:4] <= bearable]:
                victims = [each for each, info in present if info in candidate.victims and not info.is_terminating]
                spot = self._topology.block_of[node], question.seen[node]
                ways[Preemption(spot, tuple(victims), tuple(lesser) if victims else ())] = None
        yield from ways

    def _candidates(self, pod: PodInfo, snapshot: Snapshot, names: Sequence[str]) -> dict[str, list[Candidate]]:
        """The victims on each node in every order of its pods. All have the same start time, so that their order decides."""
        orders = {name: [*islice(_orders(snapshot.nodes[name].pods, pod.priority), ORDERS_MAX + 1)] for name in names}
        rounds = max(map(len, orders.values()))
        if rounds > ORDERS_MAX:
            self._crowding.doubts.has_untried_victims = True
        candidates: dict[str, list[Candidate]] = {}
        for number in range(rounds):
            self._effort.spend(CALL + 10 * len(snapshot.nodes))
            changed = {name: NodeInfo(snapshot.nodes[name].node, some[number % len(some)]) for name, some in orders.items()}
            result = schedule(self._profile, pod, Snapshot({**snapshot.nodes, **changed}, snapshot.nominated, snapshot.objects))
            for each in result.post_filter.candidates if result.post_filter else ():
                candidates.setdefault(each.node, []).append(each)
        return candidates


def _orders(pods: Sequence[PodInfo], priority: int) -> Iterator[tuple[PodInfo, ...]]:
    """All orders of the pods of each priority below one, apart from the order of equal pods."""
    if not pods:
        yield ()
        return
    lowest = min(pod.priority for pod in pods)
    if lowest >= priority:
        yield tuple(pods)
        return
    kinds = {_kind(pod): index for index, pod in reversed([*enumerate(pods)]) if pod.priority == lowest}
    for index in kinds.values():
        for rest in _orders([*pods[:index], *pods[index + 1 :]], priority):
            yield pods[index], *rest


def _kind(pod: PodInfo) -> str:
    """Equal for equal pods on a node, whose generated names differ only in an index."""
    return pod.name.rpartition("/")[0] or pod.name
