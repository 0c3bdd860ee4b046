"""Runs the reference scheduler for the search of `kubeproof manifests`, and memoizes its decisions.

The real scheduler picks one node, and breaks ties at random. A model checker needs every possibility, so
`Scheduling.compute_outlook` returns all best nodes for a pod, or else all sets of victims that it might preempt. Scores that
depend on a node's load are switched off, since the load of a real cluster is not known.

The cache key (`DecisionKey`) omits what the scheduler ignores, such as readiness, and is sorted within each *block* of
interchangeable nodes (`topology`). The result therefore names nodes by block and contents (`Spot`), and `model/steps/placing.py`
maps them back.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.api import RESOURCES, encode_budget_status
from kubeproof.conformance.manifests.model.cluster.capacity import ZONE
from kubeproof.conformance.manifests.model.cluster.groups import Group
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.storage import bind_claim, bind_volume, provision_volume
from kubeproof.conformance.manifests.model.state import (
    AWAITED,
    LONG_AGO,
    NOMINATED,
    NOWHERE,
    PENDING,
    PHASE,
    STARTING,
    TERMINATING,
    UP,
    Host,
    Hosts,
    Memo,
    State,
    change_phase,
)
from kubeproof.conformance.manifests.model.world.budgets import Statuses
from kubeproof.conformance.manifests.model.world.controllers import CALL_EFFORT
from kubeproof.conformance.manifests.model.world.crowding import Crowding
from kubeproof.conformance.manifests.model.world.filters import find_blocking_rules
from kubeproof.conformance.manifests.model.world.templates import Template, Templates
from kubeproof.conformance.manifests.model.world.topology import VISIBLE_PHASE, Topology
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.problem import Scores
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.framework import Candidate, Decision, NodeInfo, PodInfo, Profile, Snapshot, schedule
from kubeproof.impl.scheduler.framework.snapshot import Objects
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from kubeproof.impl.scheduler.plugins.claims import is_bound
from kubeproof.impl.scheduler.plugins.default_preemption import harm
from kubeproof.impl.scheduler.plugins.pod_topology_spread import PodTopologySpread
from kubeproof.impl.scheduler.plugins.spread_constraints import HOSTNAME
from kubeproof.impl.scheduler.plugins.volume_matching import find

LOAD_SCORES = ("NodeResourcesFit", "NodeResourcesBalancedAllocation", "ImageLocality")
"""The scores that depend on what else runs, or has run, on a node."""
ORDERS_MAX = 720
"""So many orders of the possible victims on a node are tried."""
Spot = tuple[int, int]
"""A node up to symmetry: its block, and its contents as far as they matter to the scheduler."""
Pins = tuple[tuple[int, str, str], ...]
"""Claims with the label and the value of the nodes that reach their volumes."""


class Binding(NamedTuple):
    """What the claims of a pod get on a node."""

    volumes: tuple[tuple[int, str], ...] = ()
    provisioned: tuple[int, ...] = ()


class Preemption(NamedTuple):
    """One way to free capacity on a node."""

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


class DecisionKey(NamedTuple):
    """All that a decision depends on."""

    pod: int
    seen: tuple[int, ...]
    """What is on each node, sorted within blocks. The number of the node at which the pod waits is inverted."""
    pins: Pins
    volumes: tuple[tuple[int, str], ...]
    budgets: Statuses


class _AbridgedSpread(PodTopologySpread):
    """The score of spreading over hosts depends on their number, which includes those that a topology omits."""

    def __init__(self, topology: Topology) -> None:
        super().__init__()
        self._omitted = {topology.names[node]: count for node, count in topology.omitted.items()}

    def count_hosts(self, scored: Sequence[NodeInfo]) -> int:
        return len(scored) + sum([self._omitted.get(node.name, 0) for node in scored])


def _build_profile(scores: Scores, release: Release, *, has_room: bool = True) -> Profile:
    """Return the default profile without the scores that are not modelled. Unless it `has_room`, it also ignores capacity."""
    profile = DEFAULT_PROFILE._replace(percentage_of_nodes_to_score=100, release=release)
    unused = {"even": LOAD_SCORES, "any": [plugin.name for plugin in profile.score]}[scores]
    profile = profile._replace(weights=dict(profile.weights) | dict.fromkeys(unused, 0))
    # One plugin stays, as a profile without scores takes the first node that fits.
    unused = [name for name in unused if name != "ImageLocality"]
    points = {
        point: tuple([plugin for plugin in getattr(profile, point) if plugin.name not in unused])
        for point in ("pre_score", "score")
    }
    if not has_room:
        filters = {point: getattr(profile, point) for point in ("pre_filter", "filter")}
        points |= {
            point: tuple([plugin for plugin in plugins if plugin.name != "NodeResourcesFit"])
            for point, plugins in filters.items()
        }
        points["post_filter"] = ()
    return profile._replace(**points)  # type: ignore[arg-type]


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
        self._without_room = _build_profile("any", inventory.problem.release, has_room=False)
        self._profile = (
            self._without_room
            if crowding.mode == "merged"
            else _build_profile(inventory.problem.scores, inventory.problem.release)
        )
        if topology.omitted:
            spread = _AbridgedSpread(topology)
            plugins = [spread if plugin.name == spread.name else plugin for plugin in self._profile.pre_score]
            self._profile = self._profile._replace(pre_score=tuple(plugins))
        self._namespaces = [inventory.api.namespaces[name] for name in sorted({each.ref.namespace for each in group.workloads})]
        self._seen = Memo(self._reduce_host)
        self._outlooks = Memo(self._decide)
        self._blocking_rules = Memo(self._find_blocking_rules)
        self._feasible = Memo(self._find_feasible)
        self._infos = Memo(self._build_node_info)
        self._pods = Memo(self._build_pod_info)
        self._objects = Memo(self._build_objects)

    def compute_outlook(self, state: State, slot: int, pod: int, budgets: Statuses) -> tuple[Outlook, list[int]]:
        """Return what may happen to a pending pod, and the contents of each node as far as they matter to the scheduler."""
        question, contents = self._pose_question(state, slot, pod, budgets)
        return self._outlooks[question], contents

    def list_blocking_rules(self, state: State, slot: int, pod: int) -> list[tuple[str, ...]]:
        """Return each minimal set of rules that keeps a pending pod off the nodes which the event has left."""
        return self._blocking_rules[self._pose_question(state, slot, pod, ())[0]]

    def is_kept_off(self, state: State, slot: int, pod: int, nodes: Sequence[int]) -> bool:
        """Whether the filters would reject all these nodes for a pod that is bound to the node in `slot`."""
        host = self._hosts.all[state.nodes[slot]]
        others = [*host.pods]
        others.remove(pod)
        question, contents = self._pose_question(state, NOWHERE, change_phase(pod & ~AWAITED, PENDING), ())
        contents[slot] = self._seen[self._hosts.numbers[host._replace(pods=tuple(others))]]
        return self._feasible[question._replace(seen=tuple(contents))].isdisjoint(nodes)

    def _find_feasible(self, question: DecisionKey) -> frozenset[int]:
        self._effort.spend(CALL_EFFORT + 2 * len(question.seen))
        decision = schedule(self._profile._replace(post_filter=()), *self._build_snapshot(question, question.seen))
        return frozenset(self._topology.number[node.name] for node in decision.feasible)

    def _find_blocking_rules(self, question: DecisionKey) -> list[tuple[str, ...]]:
        self._effort.spend(CALL_EFFORT + 2 * len(question.seen))
        numbers = [~host if host < 0 else host for host in question.seen]
        nodes = {name for name, number in zip(self._topology.names, numbers, strict=True) if self._hosts.all[number].phase == UP}
        profile = _build_profile("any", self._inventory.problem.release, has_room=self._crowding.mode != "merged")
        return find_blocking_rules(profile, *self._build_snapshot(question, numbers), nodes)

    def _pose_question(self, state: State, slot: int, pod: int, budgets: Statuses) -> tuple[DecisionKey, list[int]]:
        contents = [*map(self._seen.__getitem__, state.nodes)]
        if slot != NOWHERE:
            contents[slot] = ~contents[slot]
        claims = self._templates.get(pod).claims
        zones = self._topology.zones
        pins = [(claim, ZONE, zones[zone]) for zone, in_zone in enumerate(state.zones) for claim in in_zone if claim in claims]
        ordered = tuple(self._topology.sort_in_blocks(contents))
        return DecisionKey(self._templates.unmark(pod), ordered, tuple(pins), state.volumes if claims else (), budgets), contents

    def get_node_info(self, node: int, host: int) -> NodeInfo:
        """Return a node with the pods that are bound to it."""
        return self._infos[node, self._seen[host]]

    def get_pod_info(self, pod: int, slot: int = NOWHERE) -> PodInfo:
        """Return an unbound pod of the same template. That of a DaemonSet is made for the node in `slot`."""
        return self._pods[change_phase(pod & ~AWAITED, PENDING), slot, -1]

    def _reduce_host(self, number: int) -> int:
        """Reduce a `Host` to what matters to the scheduler, which ignores readiness, drains and unnoticed failures."""
        phase, pods, claims = self._hosts.all[number]
        templates = self._templates
        bound = [pod for pod in pods if pod & PHASE != PENDING and templates.get(pod).marks.shown >= STARTING]
        visible = [templates.unmark(pod & ~AWAITED) for pod in bound if not templates.has_ended(pod)]
        visible = [change_phase(pod, STARTING) if STARTING < pod & PHASE < TERMINATING else pod for pod in visible]
        return self._hosts.numbers[Host(VISIBLE_PHASE[phase], tuple(sorted(visible)), claims)]

    def _build_pod_info(self, key: tuple[int, int, int]) -> PodInfo:
        pod, node, index = key
        value = self._templates.object(pod, "" if node == NOWHERE else self._topology.names[node], index)
        # Any pod may be the oldest. With equal start times, `_collect_candidates` can try each order of victims.
        return PodInfo(value | {"status": value["status"] | {"startTime": LONG_AGO}})

    def _list_pods_on(self, node: int, number: int) -> list[tuple[int, PodInfo]]:
        return [(pod, self._pods[pod, node, index]) for index, pod in enumerate(self._hosts.all[number].pods)]

    def _build_node_info(self, key: tuple[int, int]) -> NodeInfo:
        node, number = key
        pods = [info for pod, info in self._list_pods_on(node, number) if pod & PHASE >= STARTING]
        return NodeInfo(self._topology.infos[node, self._hosts.all[number].phase], tuple(pods))

    def _decide(self, question: DecisionKey) -> Outlook:
        self._effort.spend(CALL_EFFORT + 2 * len(question.seen))
        numbers = [~host if host < 0 else host for host in question.seen]
        self._crowding.require_depth(numbers)
        pod, snapshot = self._build_snapshot(question, numbers)
        decision = schedule(self._profile, pod, snapshot)
        spots = dict(zip(self._topology.names, zip(self._topology.block_of, question.seen, strict=True), strict=True))
        if decision.node:
            nodes, is_certain = self._crowding.choose_nodes(pod, decision)
            return Outlook({spots[node.name]: self._match_volumes(question.pod, snapshot, node) for node in nodes}, is_certain)
        preemptions = [*self._generate_preemptions(pod, snapshot, decision, question, numbers)]
        self._crowding.note_unschedulable(
            pod, has_victims=bool(preemptions), lacks_only_room=lambda: bool(schedule(self._without_room, pod, snapshot).node)
        )
        loses = bool(decision.post_filter and decision.post_filter.loses_nomination)
        return Outlook({}, True, tuple(preemptions), loses, decision.message)

    def _build_snapshot(self, question: DecisionKey, numbers: Sequence[int]) -> tuple[PodInfo, Snapshot]:
        names = self._topology.names
        hosts = self._hosts.all
        claims = self._templates.get(question.pod).claims
        slot = next((node for node, content in enumerate(question.seen) if content < 0), NOWHERE)
        pod = self._pods[question.pod, slot, -1]
        pins = [*question.pins]
        nominated: dict[str, tuple[PodInfo, ...]] = {}
        for node, number in enumerate(numbers):
            if number:
                waiting = [info for other, info in self._list_pods_on(node, number) if other & PHASE == NOMINATED]
                if waiting:
                    nominated[names[node]] = tuple(waiting)
                host = self._topology.nodes[node]["metadata"]["labels"][HOSTNAME]
                pins += [(claim, HOSTNAME, host) for claim in hosts[number].claims if claim in claims]
        if question.pod & PHASE == NOMINATED:
            pod = next(info for other, info in self._list_pods_on(slot, numbers[slot]) if other == question.pod)
        objects = self._objects[self._templates.get(question.pod), tuple(pins), question.volumes, question.budgets]
        return pod, Snapshot({names[node]: self._infos[node, number] for node, number in enumerate(numbers)}, nominated, objects)

    def _build_objects(self, key: tuple[Template, Pins, tuple[tuple[int, str], ...], Statuses]) -> Objects:
        """Return the objects other than pods and nodes that the scheduler reads for a pod of a template."""
        template, pins, given, statuses = key
        storage = self._inventory.storage
        claims = []
        volumes = {}
        for number in template.claims:
            claim = storage.claims[number]
            name = dict(given).get(number) or claim.object["spec"].get("volumeName")
            if domains := [(label, value) for pinned, label, value in pins if pinned == number]:
                name = f"provisioned-{number}"
                volumes[name] = provision_volume(name, domains[0][0], [value for _, value in domains])
            if name in storage.volumes:
                own = [storage.volumes[name]]
            elif name:
                own = []
            else:
                own = storage.find_free_volumes(claim)
            volumes |= {volume["metadata"]["name"]: volume for volume in own}
            claims.append(bind_claim(claim.object, name) if name else claim.object)
        volumes |= {name: bind_volume(volumes[name], storage.claims[number].object) for number, name in given if name in volumes}
        budgets = [
            budget | {"status": encode_budget_status(status)}
            for budget, status in zip(self._group.budgets, statuses, strict=False)
        ]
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

    def _match_volumes(self, pod: int, snapshot: Snapshot, node: NodeInfo) -> Binding:
        if not self._templates.get(pod).claims:
            return Binding()
        storage = self._inventory.storage
        claims = [info for by_name in snapshot.objects["persistentvolumeclaims"].values() for info in by_name.values()]
        found = find(snapshot, [info for info in claims if not is_bound(info)], node)
        assert not isinstance(found, str)
        volumes = [(storage.number_claim(*claim.key), volume.name) for claim, volume in found.bound]
        return Binding(tuple(volumes), tuple([storage.number_claim(*claim.key) for claim in found.provisioned]))

    def _generate_preemptions(
        self, pod: PodInfo, snapshot: Snapshot, decision: Decision, question: DecisionKey, numbers: Sequence[int]
    ) -> Iterator[Preemption]:
        """Yield each preemption that the scheduler may choose. Of equal priorities it spares the oldest, which may be any."""
        if not decision.post_filter or not decision.post_filter.chosen:
            return
        candidates = self._collect_candidates(pod, snapshot, [option.node for option in decision.post_filter.candidates])
        # A candidate can win only if it is no worse than the worst case of every other node.
        bearable = min(max(harm(option)[:4] for option in of_node) for of_node in candidates.values())
        ways: dict[Preemption, None] = {}
        for name, of_node in candidates.items():
            node = self._topology.number[name]
            present = self._list_pods_on(node, numbers[node])
            outranked = [other for other, info in present if other & PHASE == NOMINATED and info.priority < pod.priority]
            for candidate in [option for option in of_node if harm(option)[:4] <= bearable]:
                victims = [other for other, info in present if info in candidate.victims and not info.is_terminating]
                spot = self._topology.block_of[node], question.seen[node]
                ways[Preemption(spot, tuple(victims), tuple(outranked) if victims else ())] = None
        yield from ways

    def _collect_candidates(self, pod: PodInfo, snapshot: Snapshot, names: Sequence[str]) -> dict[str, list[Candidate]]:
        """Return the victims on each node for every order of its pods. Their start times are equal, so the order decides."""
        orders = {name: [*islice(_generate_orders(snapshot.nodes[name].pods, pod.priority), ORDERS_MAX + 1)] for name in names}
        rounds = max(map(len, orders.values()))
        if rounds > ORDERS_MAX:
            self._crowding.doubts.has_untried_victims = True
        candidates: dict[str, list[Candidate]] = {}
        for number in range(rounds):
            self._effort.spend(CALL_EFFORT + 10 * len(snapshot.nodes))
            changed = {
                name: NodeInfo(snapshot.nodes[name].node, of_node[number % len(of_node)]) for name, of_node in orders.items()
            }
            result = schedule(self._profile, pod, Snapshot({**snapshot.nodes, **changed}, snapshot.nominated, snapshot.objects))
            if result.post_filter:
                for candidate in result.post_filter.candidates:
                    candidates.setdefault(candidate.node, []).append(candidate)
        return candidates


def _generate_orders(pods: Sequence[PodInfo], priority: int) -> Iterator[tuple[PodInfo, ...]]:
    """Yield all orders of the pods within each priority below `priority`, without permuting equal pods."""
    if not pods:
        yield ()
        return
    lowest = min(pod.priority for pod in pods)
    if lowest >= priority:
        yield tuple(pods)
        return
    kinds = {_strip_index(pod): index for index, pod in reversed([*enumerate(pods)]) if pod.priority == lowest}
    for index in kinds.values():
        for rest in _generate_orders([*pods[:index], *pods[index + 1 :]], priority):
            yield pods[index], *rest


def _strip_index(pod: PodInfo) -> str:
    """Return a key that is the same for equal pods on a node, whose generated names differ only in an index."""
    return pod.name.rpartition("/")[0] or pod.name
