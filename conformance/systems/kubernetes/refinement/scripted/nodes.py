"""The refinement mapping from a node lifecycle controller that may crash in a script to models/nodes.py.

The specification proves that a node which renews its Lease in time is not declared unreachable, which it calls evicted. In
the mapping (see ../abstraction.py), a restart of the controller restarts all grace periods.

An eviction is checked against the newest Lease that the controller has cached, or has just read. Its timer is not trusted: the
silence counts from when that Lease was stored, which is the earliest time at which it can have been observed.
"""

from collections.abc import Iterator, Sequence
from fractions import Fraction
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, condition, name, namespace
from kubeproof.conformance.systems.kubernetes.objects.history import Flags
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.nodes import LEASE_NAMESPACE
from kubeproof.conformance.systems.kubernetes.scripted.caches import SenderCache
from kubeproof.conformance.systems.kubernetes.scripted.execution import CRASH, START, Step
from kubeproof.models import nodes as spec


class Renewal(NamedTuple):
    """A version of a node's Lease."""

    node: str
    version: int


class Nodes(Abstraction):
    """Nodes by their names. Only an eviction reads renewals and timers, so other steps leave them unknown."""

    specification = spec.nodes
    kinds = ("leases", "nodes")
    constants = {spec.grace.symbol: Fraction(Flags().node_monitor_grace_period), spec.delay.symbol: Fraction(0)}  # noqa: RUF012

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._now = Fraction(START)
        self._before = self._now
        """The time of the previous step."""
        self._leads = False
        self._started = self._now
        self._renewed: dict[Renewal, Fraction] = {}
        self._cache: SenderCache | None = None
        self._prior: Tuples = {}
        self._evicted: set[str] = set()

    def list_uncovered(self) -> list[str]:
        return [] if self.list_versions("leases") else ["scripts without heartbeats"]

    def compute_state(self) -> Tuples:
        return {
            spec.leads: [()] if self._leads else [],
            spec.evicted: self._evicted,
        }

    def get_prior_facts(self) -> Tuples:
        return self._prior

    def compute_rigid(self, elements: Elements) -> Tuples:
        return {
            spec.node: [(renewal, renewal.node) for renewal in elements[spec.Renewal]],
            spec.length: [(seconds, seconds) for seconds in elements[spec.Passage]],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        self._prior = {spec.stored: ()}
        self._cache = step.sender_cache
        self._before = self._now
        self._now = Fraction(step.time)
        if passage := self._now - self._before:
            yield "time_passes", {"p": passage}
        if step.name == CRASH:
            yield "stop", {}
        if step.name == CRASH or not self._leads:
            self._leads = True
            self._started = self._now
            yield "start", {}
        yield from super().follow(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        node = name(write.value)
        if write.kind == "leases":
            if namespace(write.value) == LEASE_NAMESPACE:
                renewal = _identify(write.value)
                self._renewed[renewal] = self._now
                yield "renew", {"r": renewal}
        elif condition(write.old, "Ready").get("status") != condition(write.new, "Ready").get("status") == "Unknown":
            self._evicted.add(node)
            self._prior = self._describe_renewals(node)
            yield "evict", {"n": node}

    def _describe_renewals(self, node: str) -> Tuples:
        """Return a node's renewals as they were before this step, and which of them the controller has observed."""
        cache = self._cache or SenderCache(())
        leases = [*cache.leases, *[body for body in cache.responses if body.get("kind") == "Lease"]]
        own = [lease for lease in leases if (namespace(lease), name(lease)) == (LEASE_NAMESPACE, node)]
        newest = max([_identify(lease).version for lease in own], default=0)
        stored = {renewal: time for renewal, time in self._renewed.items() if renewal.node == node}
        seen = {renewal: time for renewal, time in stored.items() if renewal.version <= newest}
        return {
            spec.stored: stored,
            spec.seen: seen,
            spec.age: [(renewal, self._before - time) for renewal, time in stored.items()],
            spec.silence: [(node, self._before - max([self._started, *seen.values()]))],
        }


def _identify(lease: Object) -> Renewal:
    return Renewal(name(lease), int(lease["metadata"]["resourceVersion"]))


NODES = build_script_mapping(Nodes)
