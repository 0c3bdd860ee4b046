"""Symmetry reduction over nodes and zones, for the search of `kubeproof manifests`.

A workload usually does not care which of ten identical nodes it runs on. The nodes of a zone that no selector, taint or
capacity limit of the searched group tells apart form a *block*. Zones that consist of equal blocks are interchangeable too, and
their corresponding blocks are *twins*.

`Topology.canonicalize` sorts the contents of the nodes within each block, and then the interchangeable zones, so that symmetric
states become equal. In a *merged* topology, which over-approximates, each block is collapsed into one node of unlimited
capacity.

A few pods can only be on a few of the thousand nodes of a block. So an *abridged* topology keeps some nodes of each block, and
lets one *stand-in* represent all others. It is empty, and only the loss of its zone affects it. As long as another node of the
block has the same contents, the states and their moves are those of the whole topology, and the work does not depend on its size.
"""

import json
from collections.abc import Collection, Iterator, Sequence
from itertools import chain, groupby
from typing import Any, NamedTuple

from kubeproof.conformance.manifests.model.cluster.capacity import Capacity
from kubeproof.conformance.manifests.model.state import (
    CORDONED,
    DEAD,
    DRAINING,
    UNREACHABLE,
    UP,
    UPGRADING,
    Memo,
    State,
)
from kubeproof.conformance.manifests.model.world.node_classes import Likeness, NodeClasses
from kubeproof.impl.controllers.node_taints import PREFIX
from kubeproof.impl.scheduler.framework import ObjectInfo

VISIBLE_PHASE = {UP: UP, DEAD: UP, DRAINING: CORDONED, UPGRADING: CORDONED, CORDONED: CORDONED, UNREACHABLE: UNREACHABLE}
"""For each phase of a node, what components can tell from its Node object."""
TAINTS = {
    UP: (),
    CORDONED: (("unschedulable", "NoSchedule"),),
    UNREACHABLE: (("unreachable", "NoSchedule"), ("unreachable", "NoExecute")),
}


class NeedsSpares(Exception):
    """All nodes that an abridged topology keeps of a block are in use."""


class Resolution(NamedTuple):
    """How much a topology keeps of the nodes that are alike."""

    depth: int
    """Nodes that fit at least this many of the group's pods count as equal in capacity."""
    is_merged: bool
    """Whether each block is to become one node of unlimited capacity."""
    spares: int | None
    """Is given if a block may omit nodes, as long as it keeps so many empty ones and a stand-in."""
    occupied: Collection[str]
    """The nodes on which the group has pods at the start."""


class Topology:
    """The nodes of a search, numbered zone by zone and block by block, so that each block and zone is a slice."""

    def __init__(self, classes: NodeClasses, capacity: Capacity, likeness: Likeness, resolution: Resolution) -> None:
        self._classes = classes
        self._capacity = capacity
        self._likeness = likeness
        self._resolution = resolution
        blocks = {
            (zone, kind, room): block
            for (zone, kind), names in classes.classify(likeness).items()
            for room, block in self._divide_by_capacity(names).items()
        }
        self.names: list[str] = []
        self.members: list[list[str]] = []
        """The names of the nodes of each block."""
        self.block_of: list[int] = []
        self.zone_of: list[int] = []
        self.zones = sorted({zone for zone, _, _ in blocks})
        self.number: dict[str, int] = {}
        self.omitted: dict[int, int] = {}
        """For each stand-in, how many other nodes it represents."""
        self._blocks: list[slice] = []
        """The nodes that may change places."""
        shapes: dict[str, list[tuple[str, int]]] = {zone: [] for zone in self.zones}
        occupied = {*resolution.occupied}
        own = {key: occupied.intersection(block) for key, block in blocks.items()}
        # All blocks keep the same number of nodes, so that equal zones stay interchangeable.
        width = resolution.spares + max(map(len, own.values())) if resolution.spares else None
        for (zone, kind, room), block in sorted(blocks.items()):
            self._add(block, self.zones.index(zone), own[zone, kind, room], width)
            shapes[zone].append((kind + room, 1 if resolution.is_merged else len(block)))
        self.nodes = [classes.by_name[name] for name in self.names]
        self._alike = self._group_equal_zones(shapes)
        self.has_symmetry = bool(self._blocks or self._alike)
        self.twins = self._find_twins()
        """For each block those with which it may change places, itself included."""
        self.infos: Memo[tuple[int, int], ObjectInfo] = Memo(self._build_node)
        """The Node by its number and its phase."""
        differs = {twins[0]: self._differ_in_capacity(twins) for block, twins in enumerate(self.twins) if twins[0] == block}
        self.limited = [differs[twins[0]] for twins in self.twins]
        """For each block whether its nodes are equal only as long as none holds more than `depth` pods."""
        self.depth = resolution.depth

    def sort_in_blocks[Value: int | tuple[int, ...]](self, values: Sequence[Value]) -> list[Value]:
        """Sort a list with one value per node within each block."""
        ordered = [*values]
        for span in self._blocks:
            ordered[span] = sorted(ordered[span])
        return ordered

    def sort_values[Value: int | tuple[int, ...]](self, values: Sequence[Value]) -> tuple[Value, ...]:
        """Return the representative of all lists with one value per node that are symmetric to this one."""
        ordered = self.sort_in_blocks(values)
        for alike in self._alike:
            for (_, span), own in zip(alike, sorted([ordered[span] for _, span in alike]), strict=True):
                ordered[span] = own
        return tuple(ordered)

    def canonicalize(self, state: State) -> State:
        """Return the representative of all states that are symmetric to this one."""
        if not self.has_symmetry:
            return state
        nodes = self.sort_in_blocks(state.nodes)
        zones = [*state.zones]
        for alike in self._alike:
            contents = sorted([(nodes[span], zones[zone]) for zone, span in alike])
            for (zone, span), (hosts, claims) in zip(alike, contents, strict=True):
                nodes[span] = hosts
                zones[zone] = claims
        return State(tuple(nodes), state.waiting, state.workloads, tuple(zones), *state[4:])

    def list_representatives(self, state: State) -> list[int]:
        """Return one node, the first, for each combination of block and contents. Raises NeedsSpares."""
        self.require_spares(state)
        last = len(state.nodes) - 1
        # The nodes are visited in reverse, so that the first one overwrites the others.
        first = dict(zip(zip(self.block_of[::-1], state.nodes[::-1], strict=True), range(last, -1, -1), strict=True))
        return sorted(first.values())

    def require_spares(self, state: State) -> None:
        """Raise NeedsSpares unless each stand-in has the same contents as another node of its block, which ends with it."""
        for stand_in in self.omitted:
            if state.nodes.index(state.nodes[stand_in], self.block_of.index(self.block_of[stand_in])) == stand_in:
                raise NeedsSpares

    def collect_names(self, nodes: Collection[int]) -> set[str]:
        """Return the names of some nodes, with those of all that they stand in for."""
        represented = set().union(*[self.members[self.block_of[node]] for node in nodes if node in self.omitted])
        return represented.difference(self.names) | {self.names[node] for node in nodes}

    def _add(self, block: list[str], zone: int, own: set[str], width: int | None) -> None:
        is_merged = self._resolution.is_merged
        start = len(self.names)
        kept = block[:1] if is_merged else block
        movable = len(kept)
        if width and len(kept) > width + 1:
            *empty, stand_in = [name for name in block[: width + 1] if name not in own][: width + 1 - len(own)]
            kept = [*self._classes.sort([*own, *empty]), stand_in]
            movable = width
            self.omitted[start + width] = len(block) - len(kept)
        if movable > 1:
            self._blocks.append(slice(start, start + movable))
        self.number |= dict.fromkeys(block, start) if is_merged else {name: number for number, name in enumerate(kept, start)}
        self.names += kept
        self.block_of += [len(self.members)] * len(kept)
        self.zone_of += [zone] * len(kept)
        self.members.append(block)

    def _divide_by_capacity(self, names: list[str]) -> dict[str, list[str]]:
        """Return the nodes of a class by what distinguishes their capacity. Nothing does if it is large enough not to matter."""
        capacity = self._capacity
        depth = self._resolution.depth
        if self._resolution.is_merged or capacity.fewest_slots >= depth:
            return {json.dumps([None]): names}
        blocks: dict[object, list[str]] = {}
        for name, slots in zip(names, capacity.list_slots(names), strict=True):
            room: object = None
            if slots < depth:
                room = (
                    slots if capacity.has_equal_requests else tuple([capacity.free[key][name] for key, _ in capacity.own_request])
                )
            blocks.setdefault(room, []).append(name)
        return {json.dumps([room]): block for room, block in blocks.items()}

    def _differ_in_capacity(self, blocks: Sequence[int]) -> bool:
        if self._resolution.is_merged or self._capacity.list_slots(self.members[blocks[0]][:1])[0] < self._resolution.depth:
            return False
        return not self._capacity.are_equal([*chain.from_iterable([self.members[block] for block in blocks])])

    def _group_equal_zones(self, shapes: dict[str, list[tuple[str, int]]]) -> list[list[tuple[int, slice]]]:
        words = self._likeness.words
        classes: dict[object, list[tuple[int, slice]]] = {}
        for number, (zone, span) in enumerate(zip(self.zones, _find_spans(self.zone_of), strict=True)):
            is_named = words is None or not zone or zone in words
            classes.setdefault(zone if is_named else tuple(shapes[zone]), []).append((number, span))
        return [members for members in classes.values() if len(members) > 1]

    def _find_twins(self) -> list[list[int]]:
        twins = [[block] for block in range(len(self.members))]
        for alike in self._alike:
            for blocks in zip(*[sorted({*self.block_of[span]}) for _, span in alike], strict=True):
                shared = [*blocks]
                for block in blocks:
                    twins[block] = shared
        return twins

    def _build_node(self, key: tuple[int, int]) -> ObjectInfo:
        number, phase = key
        node = self.nodes[number]
        visible = VISIBLE_PHASE[phase]
        taints = [
            *(node["spec"].get("taints") or ()),
            *[{"key": PREFIX + key, "effect": effect} for key, effect in TAINTS[visible]],
        ]
        spec = {"taints": taints, "unschedulable": visible == CORDONED or bool(node["spec"].get("unschedulable"))}
        amounts = self._capacity.get_allocatable(self.names[number])
        free = {name: f"{amount}m" if name == "cpu" else str(amount) for name, amount in amounts.items()}
        return ObjectInfo(node | {"kind": "Node", "spec": spec, "status": node["status"] | {"allocatable": free}})


def iter_strings(value: Any) -> Iterator[str]:
    """Yield all keys and strings of a JSON value."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict):
        yield from value
        yield from iter_strings([*value.values()])
    elif isinstance(value, list):
        for item in value:
            yield from iter_strings(item)


def _find_spans(values: Sequence[int]) -> Iterator[slice]:
    """Yield a slice for each run of equal values."""
    start = 0
    for _, run in groupby(values):
        stop = start + len([*run])
        yield slice(start, stop)
        start = stop
