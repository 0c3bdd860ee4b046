"""The refinement mapping from the node lifecycle and taint eviction controllers in a script to models/taint_eviction.py.

All is derived from writes, so the controllers' own timers and zone states are not trusted. A toleration counts from the write of
the taint, which is the earliest time at which it can have been observed. A script is finite, so a node counts as lost only once
the controller has had the time to taint it, and a run that ends during a toleration misses no goal.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from fractions import Fraction

from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    ZONE,
    Object,
    at,
    condition,
    is_deleted,
    items,
    labels,
    name,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import Flags
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.scripted.execution import CAUGHT_UP, CRASH, START, Step
from kubeproof.conformance.systems.kubernetes.scripted.script import Script
from kubeproof.models import taint_eviction as spec
from kubeproof.models.logic import forall

UNREACHABLE = "node.kubernetes.io/unreachable"
GRACE_S = Fraction(Flags().node_monitor_grace_period)
TAINT_PERIOD_S = 10
"""The time between two taints at the default node-eviction-rate."""


class TaintEviction(Abstraction):
    """Identifies nodes by their names, and pods by their UIDs. All zones of a script are small."""

    specification = spec.taint_eviction
    kinds = ("leases", "nodes", "pods")
    constants = {spec.grace.symbol: GRACE_S}  # noqa: RUF012
    progress = Progress(settled=forall(spec.Pod, lambda p: spec.timer(p) >> (spec.time_left(p) <= spec.zero)))

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._zones = {name(node): labels(node).get(ZONE, "") for node in self.list_versions("nodes")}
        self._hosts = {uid(pod): at(pod, "spec", "nodeName") for pod in self.list_versions("pods") if _is_bound(pod)}
        self._tolerations = {uid(pod): _read_toleration(pod) for pod in self.list_versions("pods") if _is_bound(pod)}
        self._now = Fraction(START)
        self._heard: dict[str, Fraction] = {}
        """When the grace period of each node has started."""
        self._lost: set[str] = set()
        self._ready: set[str] = set()
        self._tainted: set[str] = set()
        self._bound: set[str] = set()
        self._stopped: set[str] = set()
        self._is_paused = False
        self._due: dict[str, Fraction] = {}

    def list_fixed_elements(self) -> Elements:
        return {spec.Node: [*self._zones], spec.Zone: [*self._zones.values()], spec.Pod: [*self._hosts]}

    def compute_rigid(self, _elements: Elements) -> Tuples:
        return {
            spec.zone: self._zones.items(),
            spec.node: self._hosts.items(),
            spec.tolerates: [pod for pod, seconds in self._tolerations.items() if seconds is None],
            spec.toleration: [(pod, Fraction(seconds or 0)) for pod, seconds in self._tolerations.items()],
        }

    def compute_state(self) -> Tuples:
        return {
            spec.lost: self._lost,
            spec.ready: self._ready,
            spec.tainted: self._tainted,
            spec.bound: self._bound,
            spec.stopped: self._stopped,
            spec.paused: [()] if self._is_paused else [],
            spec.timer: self._due,
            spec.time_left: [(pod, max(due - self._now, Fraction(0))) for pod, due in self._due.items()],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        if passage := Fraction(step.time) - self._now:
            self._now += passage
            yield "time_passes", {"d": passage}
        if step.name == CRASH:
            self._due.clear()
            self._heard = dict.fromkeys(self._heard, self._now)
            yield "restart", {}
        yield from super().follow(writes, step)
        yield from self._follow_rates()
        yield from self._follow_timers(may_cancel=step.name == CAUGHT_UP)
        for node, heard in self._heard.items():
            if node not in self._lost and self._now - heard > GRACE_S + TAINT_PERIOD_S * len(self._heard):
                self._lost.add(node)
                yield "lose", {"n": node}

    def explain(self, write: Write) -> Iterator[Proposal]:
        if write.kind == "nodes":
            yield from self._explain_node(name(write.value), write.new)
        elif write.kind == "leases":
            self._heard[name(write.value)] = self._now
        elif _is_bound(write.old) != _is_bound(write.new):
            pod = uid(write.value)
            self._bound ^= {pod}
            self._due.pop(pod, None)
            yield "bind" if pod in self._bound else "evict", {"p": pod}

    def _explain_node(self, node: str, value: Object | None) -> Iterator[Proposal]:
        self._heard.setdefault(node, self._now)
        is_ready = condition(value, "Ready").get("status") == "True"
        if is_ready and node not in self._ready:
            self._ready.add(node)
            self._lost.discard(node)
            self._heard[node] = self._now
            yield "report_ready", {"n": node}
        elif not is_ready and node in self._ready:
            self._ready.remove(node)
            yield "mark_unready", {"n": node}
        is_tainted = any((each["key"], each["effect"]) == (UNREACHABLE, "NoExecute") for each in items(value, "spec", "taints"))
        if is_tainted != (node in self._tainted):
            self._tainted ^= {node}
            yield "taint" if is_tainted else "untaint", {"n": node}

    def _follow_rates(self) -> Iterator[Proposal]:
        if self._is_paused == bool(self._ready):
            self._is_paused = not self._ready
            self._heard = dict.fromkeys(self._heard, self._now)
            yield "pause" if self._is_paused else "resume", {}
        for zone in sorted({*self._zones.values()}):
            nodes = {node for node in self._heard if self._zones.get(node) == zone}
            unready = len(nodes - self._ready)
            if (max(3, 0.55 * len(nodes)) <= unready < len(nodes)) != (zone in self._stopped):
                self._stopped ^= {zone}
                yield "change_rate", {"z": zone}

    def _follow_timers(self, *, may_cancel: bool) -> Iterator[Proposal]:
        for pod in sorted(self._bound):
            seconds = self._tolerations[pod]
            is_tainted = self._hosts[pod] in self._tainted
            if is_tainted and seconds is not None and pod not in self._due:
                self._due[pod] = self._now + seconds
                yield "observe", {"p": pod}
            elif may_cancel and not is_tainted and pod in self._due:
                del self._due[pod]
                yield "observe", {"p": pod}


def _is_bound(pod: Object | None) -> bool:
    return bool(at(pod, "spec", "nodeName")) and not is_deleted(pod)


def _read_toleration(pod: Object) -> int | None:
    """Return for how many seconds a pod tolerates an unreachable node, or None if there is no limit."""
    matching = (
        each.get("tolerationSeconds")
        for each in items(pod, "spec", "tolerations")
        if each.get("key", UNREACHABLE) == UNREACHABLE and each.get("effect", "NoExecute") == "NoExecute"
    )
    return next(matching, 0)


def _list_unsupported(script: Script) -> list[str]:
    evicts = any(controller.flag_name == "taint-eviction-controller" for controller in script.controllers)
    return [] if script.has_heartbeats and evicts else ["scripts without heartbeats or the taint eviction controller"]


TAINT_EVICTION = build_script_mapping(TaintEviction, _list_unsupported)
