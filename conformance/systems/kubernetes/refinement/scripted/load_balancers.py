"""The refinement mapping from the Service controller in a script to models/load_balancers/.

Writes give what Services want and which nodes are eligible, and calls to the cloud give the load balancers. A call may rest on
any state since all informers last caught up. The queues stay unknown: a lost wake-up is a run that misses a theorem's goal.
"""

from collections.abc import Iterator, Sequence
from itertools import count
from typing import NamedTuple

from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_deleted, labels, name, namespace
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    Abstraction,
    Elements,
    PartialRelation,
    Proposal,
    Tuples,
)
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.cloud import EXCLUDED, TO_BE_DELETED
from kubeproof.conformance.systems.kubernetes.rules.nodes import collect_taint_keys
from kubeproof.conformance.systems.kubernetes.scripted.execution import (
    CAUGHT_UP,
    CRASH,
    ERROR,
    EXIT,
    LATE_CALL,
    PAUSE,
    RESUME,
    SLOW_CALL,
    Step,
)
from kubeproof.conformance.systems.kubernetes.scripted.model import Executions
from kubeproof.conformance.systems.kubernetes.scripted.script import Converge, Script, Send, Wait
from kubeproof.impl.cloud.calls import EnsureLoadBalancer, EnsureLoadBalancerDeleted, UpdateLoadBalancer
from kubeproof.models.cloud import TIMELY
from kubeproof.models.hypotheses import ONE_WRITER
from kubeproof.models.load_balancers import state as spec
from kubeproof.models.logic import Hypothesis

Nodes = tuple[str, ...]
Call = EnsureLoadBalancer | UpdateLoadBalancer | EnsureLoadBalancerDeleted


class _Cache(NamedTuple):
    wanting: frozenset[str] = frozenset()
    eligible: Nodes = ()


class LoadBalancers(Abstraction):
    """Identifies a Service and its load balancer by their shared name, and a set of nodes by their sorted names."""

    specification = spec.load_balancers
    kinds = ("services", "nodes")
    progress = Progress(unneeded=frozenset({"calls_remain"}))

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._services = sorted({*map(_format_key, self.list_versions("services"))})
        self._stored = [_Cache()]
        """Each state of the store that a cache may have."""
        self._backends: dict[str, Nodes] = {}
        self._caches: dict[int, _Cache] = {}
        """The cache of each process that leads. Processes are numbered as they start."""
        self._started = 0
        self._actor = 0
        self._paused: list[int] = []
        self._calls: dict[int, Call] = {}
        """The calls in flight. A retry is an equal call, but another object."""
        self._waiting: dict[int, int] = {}
        """The process that waits for each call, unless that has timed out."""

    def list_uncovered(self) -> list[str]:
        return [] if any(map(_wants_balancer, self.list_versions("services"))) else ["scripts without load balancers"]

    def list_fixed_elements(self) -> Elements:
        return {spec.Service: self._services}

    def compute_state(self) -> Tuples:
        calls = self._calls.items()
        return {
            spec.wants: self._stored[-1].wanting,
            spec.eligible: [(self._stored[-1].eligible,)],
            spec.balancer: self._backends,
            spec.backends: self._backends.items(),
            spec.leads: self._caches,
            PartialRelation(spec.sees_wanted): [
                (c, service, service in cache.wanting) for c, cache in self._caches.items() for service in self._services
            ],
            spec.cached_nodes: [(c, cache.eligible) for c, cache in self._caches.items()],
            spec.in_flight: [(k, call.service) for k, call in calls],
            spec.awaits: [(c, k, self._calls[k].service) for k, c in self._waiting.items()],
            PartialRelation(spec.ensures): [(k, isinstance(call, EnsureLoadBalancer)) for k, call in calls],
            PartialRelation(spec.updates): [(k, isinstance(call, UpdateLoadBalancer)) for k, call in calls],
            spec.requested: [(k, call.nodes) for k, call in calls if not isinstance(call, EnsureLoadBalancerDeleted)],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        yield from self._follow_processes(step)
        yield from super().follow(writes, step)
        if step.name == CAUGHT_UP:
            del self._stored[:-1]
            for service in self._services:
                yield from self._observe_service(service, is_wanted=service in self._stored[-1].wanting)
            yield from self._observe_nodes(self._stored[-1].eligible)
        elif isinstance(step.cause, Call):
            yield from self._explain_call(step.name, step.cause)

    def _follow_processes(self, step: Step) -> Iterator[Proposal]:
        if step.name == PAUSE:
            self._paused.append(self._actor)
        elif step.name == RESUME:
            self._actor = self._paused.pop()
        elif step.name in (CRASH, EXIT):
            del self._caches[self._actor]
            yield "stop", {"c": self._actor}
            self._actor = self._started
        if step.name in (CRASH, PAUSE) or not self._started:
            self._started += 1
            self._actor = self._started
            self._caches[self._actor] = self._stored[-1]
            yield "restart", {"c": self._actor}

    def _observe_service(self, service: str, *, is_wanted: bool) -> Iterator[Proposal]:
        cache = self._caches[self._actor]
        is_recent = any((service in stored.wanting) == is_wanted for stored in self._stored)
        if is_recent and (service in cache.wanting) != is_wanted:
            self._caches[self._actor] = cache._replace(wanting=cache.wanting ^ {service})
            yield "observe_service", {"c": self._actor, "s": service, "is_wanted": is_wanted}

    def _observe_nodes(self, nodes: Nodes) -> Iterator[Proposal]:
        cache = self._caches[self._actor]
        is_recent = any(stored.eligible == nodes for stored in self._stored)
        if is_recent and cache.eligible != nodes:
            self._caches[self._actor] = cache._replace(eligible=nodes)
            yield "observe_nodes", {"c": self._actor, "nodes": nodes}

    def _explain_call(self, event: str, call: Call) -> Iterator[Proposal]:
        k = next((k for k, sent in self._calls.items() if sent is call), None)
        if k is None:
            k = next(k for k in count() if k not in self._calls)
            yield from self._send(k, call)
        if event == SLOW_CALL:
            return
        self._waiting.pop(k, None)
        arguments = {"k": k, "s": call.service}
        if event == LATE_CALL:
            yield "time_out", {"c": self._actor, **arguments}
        else:
            del self._calls[k]
            yield "fail" if event == ERROR else self._apply(call), arguments

    def _send(self, k: int, call: Call) -> Iterator[Proposal]:
        self._calls[k] = call
        self._waiting[k] = self._actor
        arguments = {"c": self._actor, "k": k, "s": call.service}
        match call:
            case EnsureLoadBalancer(service, nodes):
                yield from self._observe_service(service, is_wanted=True)
                yield from self._observe_nodes(nodes)
                yield "start_ensure", {**arguments, "nodes": nodes}
            case UpdateLoadBalancer(_, nodes):
                yield from self._observe_nodes(nodes)
                yield "update_backends", {**arguments, "nodes": nodes}
            case EnsureLoadBalancerDeleted(service):
                yield from self._observe_service(service, is_wanted=False)
                yield "delete_balancer", arguments

    def _apply(self, call: Call) -> str:
        """Change the load balancers, and return the name of that action."""
        match call:
            case EnsureLoadBalancer(service, nodes):
                self._backends[service] = nodes
                return "complete_ensure"
            case UpdateLoadBalancer(service, nodes):
                if service in self._backends:
                    self._backends[service] = nodes
                return "complete_update"
            case EnsureLoadBalancerDeleted(service):
                self._backends.pop(service, None)
                return "complete_deletion"

    def explain(self, write: Write) -> Iterator[Proposal]:
        stored = self._stored[-1]
        if write.kind == "nodes":
            nodes = [each.new for each in self.get_latest_writes("nodes").values() if each.new]
            eligible = tuple(sorted(name(node) for node in nodes if _is_eligible(node)))
            if eligible != stored.eligible:
                self._stored.append(stored._replace(eligible=eligible))
                yield "change_nodes", {"nodes": eligible}
        elif _wants_balancer(write.old) != _wants_balancer(write.new):
            service = _format_key(write.value)
            self._stored.append(stored._replace(wanting=stored.wanting ^ {service}))
            yield "change_service", {"s": service}
        elif _annotates_balancer(write):
            yield "enqueue", {"c": self._actor, "s": _format_key(write.value)}


def _is_eligible(node: Object) -> bool:
    """Whether a node may be a backend: it is not excluded, and neither a user nor the cluster autoscaler is deleting it."""
    is_leaving = is_deleted(node) or TO_BE_DELETED in collect_taint_keys(node, ("NoSchedule", "PreferNoSchedule", "NoExecute"))
    return labels(node).get(EXCLUDED, "false") == "false" and not is_leaving


def _annotates_balancer(write: Write) -> bool:
    is_annotated = at(write.old, "metadata", "annotations") != at(write.new, "metadata", "annotations")
    return write.kind == "services" and is_annotated and _wants_balancer(write.new)


def _wants_balancer(service: Object | None) -> bool:
    if service is None or is_deleted(service):
        return False
    return service["spec"]["type"] == "LoadBalancer" and "loadBalancerClass" not in service["spec"]


def _format_key(service: Object) -> str:
    return f"{namespace(service)}/{name(service)}"


def _list_unsupported(script: Script) -> list[str]:
    if script.cloud_controllers is None:
        return ["scripts without cloud controllers"]
    is_plain = all(isinstance(action, Send | Wait | Converge) for action in script.actions)
    return [] if is_plain else ["scripts with other actions than requests and waiting, which may change the cloud"]


def _list_broken_hypotheses(model: Model) -> list[Hypothesis]:
    """With a single leader, the guards against slow and late calls stay, so that a result names the cause of a missed goal."""
    executions = model.system
    if not isinstance(executions, Executions):
        return []
    kinds = executions.kinds
    broken = []
    if PAUSE in kinds:
        by_fault = {PAUSE: ONE_WRITER, SLOW_CALL: spec.SERIALIZED, LATE_CALL: TIMELY}
        broken += [hypothesis for fault, hypothesis in by_fault.items() if fault in kinds]
    by_user = [step.what for step in executions.execute(()) if isinstance(step.what, Write) and step.what.actor == "user"]
    if LATE_CALL in kinds or not any(map(_annotates_balancer, by_user[-1:])):
        broken.append(spec.RESYNCED)
    return broken


LOAD_BALANCERS = build_script_mapping(LoadBalancers, _list_unsupported, follows_pauses=True)._replace(
    breaks=_list_broken_hypotheses
)
