"""The refinement mapping from a node lifecycle controller that may crash in a script to models/nodes.py.

The specification proves that a node which renews its Lease in time is not evicted. In the mapping (see ../abstraction.py), a
node counts as evicted when it is declared unreachable, and a restart of the controller restarts all grace periods. The
controller is assumed to observe each renewal immediately, so a stale cache excuses nothing.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from fractions import Fraction

from kubeproof.conformance.systems.kubernetes.objects.fields import condition, name
from kubeproof.conformance.systems.kubernetes.objects.history import Flags
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.scripted.execution import CRASH, START, Step
from kubeproof.models import nodes as spec


class Nodes(Abstraction):
    """Nodes by their names. No guard needs an earlier renewal, so each is an element only in its own step."""

    specification = spec.nodes
    kinds = ("leases", "nodes")
    constants = {spec.grace.symbol: Fraction(Flags().node_monitor_grace_period), spec.delay.symbol: Fraction(0)}  # noqa: RUF012

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._now = Fraction(START)
        self._leads = False
        self._heard = dict.fromkeys(map(name, self.list_versions("leases")), self._now)
        self._evicted: set[str] = set()

    def list_uncovered(self) -> list[str]:
        return [] if self._heard else ["scripts without heartbeats"]

    def compute_state(self) -> Tuples:
        return {
            spec.leads: [()] if self._leads else [],
            spec.evicted: self._evicted,
            spec.silence: [(node, self._now - time) for node, time in self._heard.items()],
        }

    def get_prior_facts(self) -> Tuples:
        return {spec.stored: ()}

    def compute_rigid(self, elements: Elements) -> Tuples:
        return {
            spec.node: [(node, node) for node in elements[spec.Renewal]],
            spec.length: [(seconds, seconds) for seconds in elements[spec.Passage]],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        passage = Fraction(step.time) - self._now
        self._now = Fraction(step.time)
        if passage:
            yield "time_passes", {"p": passage}
        if step.name == CRASH:
            yield "stop", {}
        if step.name == CRASH or not self._leads:
            self._leads = True
            self._heard = dict.fromkeys(self._heard, self._now)
            yield "start", {}
        yield from super().follow(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        node = name(write.value)
        if write.kind == "leases":
            self._heard[node] = self._now
            yield "renew", {"r": node}
            yield "observe", {"r": node}
        elif condition(write.old, "Ready").get("status") != condition(write.new, "Ready").get("status") == "Unknown":
            self._evicted.add(node)
            yield "evict", {"n": node}


NODES = build_script_mapping(Nodes)
