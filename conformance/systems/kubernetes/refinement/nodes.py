"""The refinement mapping from the node lifecycle controller to models/nodes.py.

The specification proves that a node which renews its Lease in time is not declared unreachable. The mapping (see
abstraction.py) turns Lease updates into renewals, steps of the clock into passing time, and Ready=Unknown into an eviction.

An eviction is checked in two steps. The controller's step shows that it has neither cached nor read a renewal of the grace
period. So if the API server's step finds one in the store, it is unobserved, which breaks the hypothesis `prompt_watches`.
"""

import json
from collections.abc import Iterable, Iterator, Sequence
from fractions import Fraction
from typing import NamedTuple

from kubeproof.conformance.explore.system import Transition
from kubeproof.conformance.systems.kubernetes.model.api import START, Sent
from kubeproof.conformance.systems.kubernetes.model.clusters.nodes import GRACE_S
from kubeproof.conformance.systems.kubernetes.model.manager import Manager
from kubeproof.conformance.systems.kubernetes.model.programs import Program, Suspended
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
from kubeproof.conformance.systems.kubernetes.refinement.store import (
    ApiServerStep,
    StoreAbstraction,
    build_store_mapping,
    list_cached,
    list_known,
    list_requests,
)
from kubeproof.impl.client.requests import LEASES, NODES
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
        self._prior: Tuples = {}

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
        return {
            spec.leads: [()] if self._leads else [],
            spec.evicted: self._evicted,
            spec.stored: renewals,
            spec.age: [] if now is None else [(renewal, now - renewal.time) for renewal in renewals],
        }

    def get_prior_facts(self) -> Tuples:
        return self._prior

    def follow(self, writes: Sequence[Write], step: ApiServerStep) -> Iterator[Proposal]:
        self._now = Fraction(step.sent.now - START) if step.sent else None
        self._prior = {}
        if not self._leads:
            self._leads = True
            yield "start", {}
        yield from super().follow(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        if (renewal := _read_renewal(write.value)) and renewal not in self._renewals:
            self._renewals.add(renewal)
            yield "renew", {"r": renewal}
        if condition(write.old, "Ready").get("status") != condition(write.new, "Ready").get("status") == "Unknown":
            self._evicted.add(name(write.value))
            self._prior = self._describe_sender(name(write.value))
            yield "evict", {"n": name(write.value)}

    def _describe_sender(self, node: str) -> Tuples:
        """Return what the controller's step has shown: it has observed none of the node's recent renewals."""
        if self._now is None:
            return {}
        recent = {renewal for renewal in self._renewals if renewal.node == node and self._now - renewal.time < GRACE_S}
        return {
            PartialRelation(spec.seen): [(renewal, False) for renewal in recent],
            spec.silence: [(node, _measure_silence(node, self._renewals - recent, self._now))],
        }

    def covers(self, program: Program) -> bool:
        return isinstance(program, Clock | Manager)

    def explain_other(self, taken: Transition) -> MappedStep:
        """Map a step of the clock, the sending of an eviction, or the arrival of renewals in the controller's cache."""
        _, before, _, (after, *_) = taken
        if isinstance(before, int) and isinstance(after, int):
            return MappedStep.of({}, [("time_passes", {"p": after - before})], {})
        for sent in list_requests(taken):
            if sent.method == "PUT" and sent.url.startswith(NODES.everywhere) and "/status" in sent.url:
                assert isinstance(after, Suspended)
                return _explain_update(after, sent)
        arrived = sorted(_read_renewals(list_cached(after, LEASES)) - _read_renewals(list_cached(before, LEASES)))
        calls = [("observe", {"r": renewal}) for renewal in arrived]
        return MappedStep.of({PartialRelation(spec.stored): [(renewal, True) for renewal in arrived]}, calls, {})


def _explain_update(busy: Suspended, update: Sent) -> MappedStep:
    """Return an `evict` that the specification will reject if the controller knows better. Else the API server's step has it."""
    node = json.loads(update.body)
    silence = _measure_silence(name(node), _read_renewals(list_known(busy, LEASES, "Lease")), Fraction(update.now - START))
    if condition(node, "Ready").get("status") != "Unknown" or silence >= GRACE_S:
        return STUTTER
    return MappedStep.of({spec.leads: [()], spec.silence: [(name(node), silence)]}, [("evict", {"n": name(node)})], {})


def _measure_silence(node: str, seen: Iterable[Renewal], now: Fraction) -> Fraction:
    """Return the longest time that a controller can have measured since it has observed these renewals."""
    return now - max([renewal.time for renewal in seen if renewal.node == node], default=0)


def _read_renewals(leases: Iterable[Object]) -> set[Renewal]:
    return {renewal for renewal in map(_read_renewal, leases) if renewal}


def _read_renewal(value: Object) -> Renewal | None:
    time = at(value, "spec", "renewTime") if namespace(value) == "kube-node-lease" else None
    return Renewal(name(value), round(parse_epoch_seconds(time) - START)) if time else None


NODE_LIFECYCLE = build_store_mapping(Nodes)
