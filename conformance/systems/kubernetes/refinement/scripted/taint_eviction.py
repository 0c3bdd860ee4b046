"""The refinement mapping from the node lifecycle and taint eviction controllers in a script to models/taint_eviction.

All is derived from writes, so the controllers' own timers and zone states are not trusted. A toleration counts from the write of
the taint, which is the earliest time at which it can have been observed. A script is finite, so a node counts as lost only once
the controller has had the time to taint it, and a run that ends during a toleration misses no goal.
"""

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
    namespace,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import Flags
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    Abstraction,
    Elements,
    PartialRelation,
    Proposal,
    Tuples,
)
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.refinement.taint_eviction import (
    UNREACHABLE,
    explain_eviction,
    explain_taint,
    read_toleration,
)
from kubeproof.conformance.systems.kubernetes.rules.nodes import LEASE_NAMESPACE
from kubeproof.conformance.systems.kubernetes.scripted.execution import CAUGHT_UP, CRASH, START, Step
from kubeproof.conformance.systems.kubernetes.scripted.script import Script
from kubeproof.models.logic import forall
from kubeproof.models.taint_eviction import state as spec

GRACE_S = Fraction(Flags().node_monitor_grace_period)
TAINT_PERIOD_S = 10
"""The time between two taints at the default node-eviction-rate."""


class TaintEviction(Abstraction):
    """Identifies nodes by their names, and pods by their UIDs. All zones of a script are small."""

    specification = spec.taint_eviction
    kinds = ("leases", "nodes", "pods")
    constants = {spec.grace.symbol: GRACE_S}  # noqa: RUF012
    progress = Progress(
        unneeded=frozenset(["attempts_remain"]),
        settled=forall(
            spec.Controller, spec.Pod, lambda c, p: (spec.leads(c) & spec.timer(c, p)) >> (spec.time_left(c, p) <= spec.zero)
        ),
    )

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._zones = {name(node): labels(node).get(ZONE, "") for node in self.list_versions("nodes")}
        self._hosts = {uid(pod): at(pod, "spec", "nodeName") for pod in self.list_versions("pods") if _is_bound(pod)}
        self._tolerations = {uid(pod): read_toleration(pod) for pod in self.list_versions("pods") if _is_bound(pod)}
        self._names = {uid(pod): name(pod) for pod in self.list_versions("pods") if _is_bound(pod)}
        self._starts = 0
        self._now = Fraction(START)
        self._heard: dict[str, Fraction] = {}
        """When the grace period of each node has started."""
        self._lost: set[str] = set()
        self._ready: set[str] = set()
        self._tainted: set[str] = set()
        self._created: set[str] = set()
        self._bound: set[str] = set()
        self._stopped: set[str] = set()
        self._paused_at: Fraction | None = None
        self._due: dict[str, Fraction] = {}

    @property
    def _process(self) -> str:
        return f"process {self._starts}"

    def list_fixed_elements(self) -> Elements:
        return {spec.Node: [*self._zones], spec.Zone: [*self._zones.values()], spec.Pod: [*self._hosts]}

    def compute_rigid(self, _elements: Elements) -> Tuples:
        return {
            spec.zone: self._zones.items(),
            spec.node: self._hosts.items(),
            spec.name: self._names.items(),
            spec.tolerates: [pod for pod, seconds in self._tolerations.items() if seconds is None],
            spec.toleration: [(pod, Fraction(seconds or 0)) for pod, seconds in self._tolerations.items()],
        }

    def compute_state(self) -> Tuples:
        process = self._process
        state: Tuples = {
            spec.lost: self._lost,
            spec.ready: self._ready,
            spec.tainted: self._tainted,
            spec.bound: self._bound,
            spec.stopped: self._stopped,
            spec.created: self._created,
            spec.leads: [process] if self._starts else [],
            spec.tainting: (),
            spec.evicting: (),
        }
        if not self._starts:
            return state
        memory = {
            spec.sees_ready: self._ready,
            spec.sees_tainted: self._tainted,
            spec.sees_bound: self._bound,
            spec.timer: {*self._due},
        }
        return {
            **state,
            **{PartialRelation(relation, process): [(process, key, True) for key in keys] for relation, keys in memory.items()},
            PartialRelation(spec.paused): [(process, self._paused_at is not None)],
            spec.time_left: [(process, pod, max(due - self._now, Fraction(0))) for pod, due in self._due.items()],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        if passage := Fraction(step.time) - self._now:
            self._now += passage
            yield "time_passes", {"d": passage}
        if step.name == CRASH:
            yield "stop", {"c": self._process}
        if step.name == CRASH or not self._starts:
            self._starts += 1
            self._paused_at = None
            self._due.clear()
            self._heard = dict.fromkeys(self._heard, self._now)
            yield "restart", {"c": self._process}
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
            if namespace(write.value) == LEASE_NAMESPACE:
                self._heard[name(write.value)] = self._now
        elif _is_bound(write.old) != _is_bound(write.new):
            pod = uid(write.value)
            self._bound ^= {pod}
            self._due.pop(pod, None)
            if pod in self._bound:
                self._created.add(pod)
                yield "bind", {"p": pod}
            else:
                yield from explain_eviction(self._process, pod, pod)
            yield "deliver_pod", {"c": self._process, "p": pod, "is_bound": pod in self._bound}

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
            yield from self._explain_taint(node) if is_tainted else [("untaint", {"n": node})]
        yield "deliver_node", {"c": self._process, "n": node, "is_ready": is_ready, "is_tainted": is_tainted}

    def _explain_taint(self, node: str) -> list[Proposal]:
        decision, arrival = explain_taint(self._process, node)
        if self._paused_at != self._now:
            return [decision, arrival]
        # The rates become zero only at the end of the pass that finds no node ready, so the decision has preceded that.
        return [("resume", {"c": self._process}), decision, ("pause", {"c": self._process}), arrival]

    def _follow_rates(self) -> Iterator[Proposal]:
        is_paused = self._paused_at is not None
        if is_paused == bool(self._ready):
            self._paused_at = None if is_paused else self._now
            self._heard = dict.fromkeys(self._heard, self._now)
            yield "resume" if is_paused else "pause", {"c": self._process}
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
                yield "observe", {"c": self._process, "p": pod}
            elif may_cancel and not is_tainted and pod in self._due:
                del self._due[pod]
                yield "observe", {"c": self._process, "p": pod}


def _is_bound(pod: Object | None) -> bool:
    return bool(at(pod, "spec", "nodeName")) and not is_deleted(pod)


def _list_unsupported(script: Script) -> list[str]:
    evicts = any(controller.flag_name == "taint-eviction-controller" for controller in script.controllers)
    return [] if script.has_heartbeats and evicts else ["scripts without heartbeats or the taint eviction controller"]


TAINT_EVICTION = build_script_mapping(TaintEviction, _list_unsupported)
