"""The refinement mapping from the node lifecycle controller to models/nodes.py.

The specification proves that a node which renews its Lease in time is not evicted. The mapping (see abstraction.py) turns Lease
updates into renewals, steps of the clock into passing time, and Ready=Unknown into an eviction.

It assumes a controller that observes each renewal immediately. So a node may be declared unreachable only if it has really sent
no heartbeat for the grace period, whatever the explored controller has cached. That is stricter than the specification.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from fractions import Fraction
from typing import NamedTuple

from kubeproof.conformance.explore.system import Transition
from kubeproof.conformance.systems.kubernetes.model.api import START
from kubeproof.conformance.systems.kubernetes.model.clusters.nodes import GRACE_S
from kubeproof.conformance.systems.kubernetes.model.programs import Program
from kubeproof.conformance.systems.kubernetes.model.users import Clock
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    condition,
    name,
    namespace,
    parse_epoch_seconds,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    STUTTER,
    Elements,
    MappedStep,
    PartialRelation,
    Proposal,
    Tuples,
)
from kubeproof.conformance.systems.kubernetes.refinement.store import ApiServerStep, StoreAbstraction, build_store_mapping
from kubeproof.models import nodes as spec


class Renewal(NamedTuple):
    """A renewal of a node's Lease, at a time in seconds since the start."""

    node: str
    time: int


class Nodes(StoreAbstraction):
    """A node counts as evicted once it is declared unreachable: its taints and the deletion of its pods follow from that."""

    specification = spec.nodes
    kinds = ("leases", "nodes")
    constants = {spec.grace.symbol: Fraction(GRACE_S), spec.delay.symbol: Fraction(0)}  # noqa: RUF012

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._leads = False
        self._now: Fraction | None = None
        """The time of the request, if the step serves one."""
        self._renewals: set[Renewal] = set()
        self._evicted: set[str] = set()

    def list_fixed_elements(self) -> Elements:
        return {spec.Node: [*map(name, self.list_versions("nodes"))]}

    def compute_rigid(self, elements: Elements) -> Tuples:
        return {
            spec.node: [(renewal, renewal.node) for renewal in elements[spec.Renewal]],
            spec.length: [(passage, Fraction(passage)) for passage in elements[spec.Passage]],
        }

    def compute_state(self) -> Tuples:
        renewals = self._renewals
        now = self._now
        last_renewed = dict.fromkeys(self.list_fixed_elements()[spec.Node], 0) | dict(sorted(renewals))
        return {
            spec.leads: [()] if self._leads else [],
            spec.evicted: self._evicted,
            spec.stored: renewals,
            spec.seen: renewals,
            spec.age: [] if now is None else [(renewal, now - renewal.time) for renewal in renewals],
            spec.silence: [] if now is None else [(node, now - time) for node, time in last_renewed.items()],
        }

    def follow(self, writes: Sequence[Write], step: ApiServerStep) -> Iterator[Proposal]:
        self._now = Fraction(step.sent.now - START) if step.sent else None
        if not self._leads:
            self._leads = True
            yield "start", {}
        yield from super().follow(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        if (renewal := _read_renewal(write.value)) and renewal not in self._renewals:
            self._renewals.add(renewal)
            yield "renew", {"r": renewal}
            yield "observe", {"r": renewal}
        if condition(write.old, "Ready").get("status") != condition(write.new, "Ready").get("status") == "Unknown":
            self._evicted.add(name(write.value))
            yield "evict", {"n": name(write.value)}

    def covers(self, program: Program) -> bool:
        return isinstance(program, Clock)

    def explain_other(self, taken: Transition) -> MappedStep:
        """Map a step of the clock. All renewals count as observed, as the mapping assumes."""
        _, before, _, (after, *_) = taken
        if not isinstance(before, int) or not isinstance(after, int):
            return STUTTER
        seen = [(renewal, True) for renewal in map(_read_renewal, self.list_versions("leases")) if renewal]
        return MappedStep.of({PartialRelation(spec.seen): seen}, [("time_passes", {"p": after - before})], {})


def _read_renewal(value: Object) -> Renewal | None:
    time = at(value, "spec", "renewTime") if namespace(value) == "kube-node-lease" else None
    return Renewal(name(value), round(parse_epoch_seconds(time) - START)) if time else None


NODE_LIFECYCLE = build_store_mapping(Nodes)
