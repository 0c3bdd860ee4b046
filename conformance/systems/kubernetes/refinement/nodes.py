"""Nodes that fall silent, in the terms of models/nodes.py.

The map supposes a controller that sees each renewal of a Lease at once. So a node may be declared silent only if it has really
been silent for the grace period, whatever the explored controller has seen. That is more than the specification demands.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from fractions import Fraction
from typing import NamedTuple

from kubeproof.conformance.explore.system import Transition
from kubeproof.conformance.refinement.judge import Abstract, Known, World
from kubeproof.conformance.systems.kubernetes.model.api import START, Api, Sent, Stored
from kubeproof.conformance.systems.kubernetes.model.clusters.nodes import GRACE_S
from kubeproof.conformance.systems.kubernetes.model.objects import condition
from kubeproof.conformance.systems.kubernetes.model.programs import Program
from kubeproof.conformance.systems.kubernetes.model.users import Clock
from kubeproof.conformance.systems.kubernetes.refinement.store import (
    NOTHING,
    Change,
    Proposal,
    StoreMap,
    abstract,
    of_store,
    sent_by,
)
from kubeproof.impl.client.times import seconds
from kubeproof.models import nodes as spec

NODES, LEASES = "/registry/nodes/", "/registry/leases/kube-node-lease/"


class Renewal(NamedTuple):
    """A renewal of the Lease of a node, at a time in seconds since the beginning."""

    node: str
    time: int


class Nodes(StoreMap):
    """A node is evicted when it is declared silent: its taints and the deletion of its pods follow from that."""

    specification = spec.nodes

    def __init__(self, api: Api, steps: Iterable[Transition]) -> None:
        steps = tuple(steps)
        super().__init__(api, steps)
        of_clock = [(before, step.state) for _, before, _, step in steps if isinstance(before, int)]
        changes = [each for log in self.logs for changes in self.changes(log) for each in changes]
        self._all_renewals = sorted({renewal for each in changes for renewal in _renewals(each)})
        self._names = sorted({each.key.removeprefix(NODES) for each in changes if each.key.startswith(NODES)})
        self._passages = sorted({after - before for before, after in of_clock if isinstance(after, int)})

    def covers(self, program: Program) -> bool:
        return isinstance(program, Clock)

    def world(self) -> World:
        renewals = self._all_renewals
        return World(
            universes={spec.Node: self._names, spec.Renewal: renewals, spec.Passage: self._passages},
            rigid={},
            values={
                spec.grace.symbol: {(): Fraction(GRACE_S)},
                spec.delay.symbol: {(): Fraction(0)},
                spec.node: {(each,): each.node for each in renewals},
                spec.length: {(each,): Fraction(each) for each in self._passages},
            },
        )

    def known(self, state: Stored | None) -> Known:
        known = Known()
        known.set(spec.leads, (), state is not None)
        known.close(spec.evicted, (), *(each.key.removeprefix(NODES) for each in self._changes_until(state) if _is_silent(each)))
        for relation in (spec.stored, spec.seen):
            known.close(relation, (), *self._renewals(state))
        return known

    def _changes_until(self, state: Stored | None) -> list[Change]:
        return [each for changes in self.changes(self.log(state)) for each in changes]

    def _renewals(self, state: Stored | None) -> set[Renewal]:
        return {renewal for each in self._changes_until(state) for renewal in _renewals(each)}

    def calls(self, before: Stored | None, after: Stored, sent: Sent | None) -> Iterator[Proposal]:  # noqa: ARG002
        if before is None:
            yield "start", {}
        known = self._renewals(before)
        for change in self.new(before, after):
            for each in _renewals(change) - known:
                yield "renew", {"r": each}
                yield "observe", {"r": each}
            if _is_silent(change) and not (change.old and _is_silent(change._replace(new=change.old))):
                yield "evict", {"n": change.key.removeprefix(NODES)}

    def abstract(self, taken: Transition) -> Abstract:
        """The step in terms of the specification. The time of a request says how long each node has been silent."""
        found, sent, (_, before, _, (after, *_)) = super().abstract(taken), sent_by(taken), taken
        if sent is None or not isinstance(before, Stored) or not isinstance(after, Stored):
            return found
        for known, state in ((found.before, before), (found.after, after)):
            self._measure(known, self._renewals(state), Fraction(sent.now - START))
        return found

    def _measure(self, known: Known, renewals: set[Renewal], now: Fraction) -> None:
        for each in renewals:
            known.assign(spec.age, (each,), now - each.time)
        for name in self._names:
            known.assign(spec.silence, (name,), now - max((each.time for each in renewals if each.node == name), default=0))

    def of_program(self, before: Hashable, after: Hashable) -> Abstract:
        """Time passes. All renewals were seen, as the map supposes."""
        if not isinstance(before, int) or not isinstance(after, int):
            return NOTHING
        known = Known({spec.seen: {(each,) for each in self._all_renewals}})
        return abstract(known, [("time_passes", {"p": after - before})], Known())


def _renewals(change: Change) -> set[Renewal]:
    """The renewal that a Lease shows."""
    time = change.value["spec"].get("renewTime") if change.key.startswith(LEASES) else None
    return {Renewal(change.key.removeprefix(LEASES), round(seconds(time) - START))} if time else set()


def _is_silent(change: Change) -> bool:
    return change.key.startswith(NODES) and change.new is not None and condition(change.new, "Ready") == "Unknown"


NODE_LIFECYCLE = of_store(Nodes)
