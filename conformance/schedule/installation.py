"""Runs the controllers of the reference on a manifest, and places their pods one by one, until nothing changes any more.

Stand-ins do the rest at once: a pod with a node is ready, a deleted one is gone, and a claim gets a volume in its pod's zone.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from random import Random
from typing import NamedTuple, cast

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.schedule.applying import Change, apply, prepare
from kubeproof.conformance.systems.kubernetes.host.driver import Processes
from kubeproof.conformance.systems.kubernetes.host.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.inputs.decoding import Found
from kubeproof.conformance.systems.kubernetes.inputs.dumps import controller_of
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal_rejection
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, ZONE
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.client import requests
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, REPLICA_SETS, Object
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.ephemeral_volume import EPHEMERAL_VOLUME
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.replica_set import replica_set, replication_controller
from kubeproof.impl.controllers.resource_quota import resource_quota
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.controllers.volume_binder import volume_binder
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.framework import Decision, NodeInfo, ObjectInfo, PodInfo, Snapshot
from kubeproof.impl.scheduler.plugins.claims import class_name
from kubeproof.impl.scheduler.plugins.volume_binding import VolumeBinding

BEGIN = 4_102_444_800.0
"""The year 2100: all pods of a dump have been ready for long."""
ROUND_S = 1001
"""Longer than any controller waits before it tries again."""
PENDING_MAX = 200
"""While so many pods are pending, no more are created: a huge number of replicas would only repeat the same decision."""
CHANGING = (PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, REPLICA_SETS, requests.STATEFUL_SETS, requests.REPLICATION_CONTROLLERS)


class Attempt(NamedTuple):
    """The last decision about a pod."""

    workload: Ref
    decision: Decision


@dataclass(slots=True)
class Installed:
    """How it has ended. Of the pods that were decided on, only those count that still exist."""

    attempts: dict[str, Attempt] = field(default_factory=dict)
    """By the uid of the pod."""
    rejections: dict[Ref, str] = field(default_factory=dict)
    """Why the API server rejects a pod or a claim of a workload."""
    kept: list[tuple[Ref, PodInfo]] = field(default_factory=list)
    """The pods of the workloads that were running before, and still are."""


def snapshot_of(objects: Iterable[Found]) -> Snapshot:
    """What the scheduler knows of a cluster."""
    lists: dict[str, list[Object]] = {}
    for each in objects:
        lists.setdefault(each.kind.plural, []).append(each.value)
    return Snapshot.of_lists(lists)


def install(change: Change, decide: Callable[[PodInfo, Snapshot], Decision], limits: Limits, release: Release) -> Installed:
    """Apply a manifest, with a function that decides about a pod. Raises InvalidInput and LimitReached."""
    return _Installation(change, decide, limits, release).run()


class _Installation:
    def __init__(self, change: Change, decide: Callable[[PodInfo, Snapshot], Decision], limits: Limits, release: Release) -> None:
        self._change = change
        self._decide = decide
        self._limits = limits
        self._now = BEGIN
        self._pending = 0
        self._result = Installed()
        self._server = Alone(lambda: timestamp(self._now), Random(0), libraries=LIBRARIES, settings=Settings(release=release))
        self._workloads = {each.ref: number for number, each in enumerate(change.workloads)}
        self._running = {each.ref for each in change.stored if each.kind.name == "Pod" and each.value["spec"].get("nodeName")}
        self._fixed = snapshot_of([*change.others, *[each for each in change.stored if each.kind.name != "Pod"]])
        controllers = [DEPLOYMENT, DAEMON_SET, JOB, EPHEMERAL_VOLUME, volume_binder(DEFAULT)]
        controllers += [each(AS_RELEASED) for each in (replica_set, replication_controller, stateful_set)]
        # This one watches every kind, which takes a while.
        controllers += [resource_quota(DEFAULT)] * any("hard" in each.value.get("spec", {}) for each in change.stored)
        prepare(self._server, change)
        self._manager = ControllerManager(controllers, self._handle, lambda: None, release=release)
        self._processes = Processes(self._handle, lambda: self._now)
        self._processes.start("kube-controller-manager", lambda _handle, _notify: self._manager)

    def run(self) -> Installed:
        self._processes.converge()
        for each in (*self._change.volumes, *self._change.workloads):
            apply(self._server, each)
        wait_s = ROUND_S + max(each.value["spec"].get("minReadySeconds", 0) for each in self._change.workloads)
        quiet = 0
        while quiet < 2:  # The first round without a change may have started a timer.
            self._now += wait_s
            self._result.rejections.clear()
            self._processes.converge()
            quiet = 0 if self._remove_deleted() or self._place_pending() else quiet + 1
        pods = {pod.uid: (workload, pod) for workload, pod in self._pods() if workload}
        self._result.kept = [(ref, pod) for uid, (ref, pod) in pods.items() if uid not in self._result.attempts]
        self._result.attempts = {uid: each for uid, each in self._result.attempts.items() if uid in pods}
        return self._result

    # ---- controllers

    def _handle(self, request: Request) -> Response:
        self._limits.check()
        resource = requests.collection_of(request.path)[0] if request.method == "POST" else None
        if resource == PODS and self._pending >= PENDING_MAX:
            return Response(429, {"message": "too many pods are pending"})
        response = self._server.handle(request)
        if resource in (PODS, PERSISTENT_VOLUME_CLAIMS) and response.code in (403, 422):
            value = json.loads(request.body)
            value["metadata"]["namespace"] = requests.collection_of(request.path)[1]
            reason = conceal_rejection(response.body["message"])
            self._result.rejections.setdefault(self._workload_of(value) or self._user_of(value), reason)
        self._pending += resource == PODS and response.code == 201
        return response

    def _workload_of(self, value: Object) -> Ref | None:
        metadata = value["metadata"]
        ref = controller_of(value) or Ref("Pod", metadata["namespace"], metadata.get("name", ""))
        if ref not in self._workloads and ref.kind == "ReplicaSet" and (owner := self._manager.view.get(REPLICA_SETS, ref[1:])):
            return self._workload_of(owner)
        return ref if ref in self._workloads else None

    def _user_of(self, claim: Object) -> Ref:
        """The name of a claim contains that of its StatefulSet or its pod."""
        return max(self._workloads, key=lambda ref: len(ref.name) * (ref.name in claim["metadata"].get("name", "")))

    def _pods(self) -> Iterator[tuple[Ref | None, PodInfo]]:
        return ((self._workload_of(each), PodInfo(each)) for each in self._manager.view.all(PODS))

    # ---- the scheduler

    def _place_pending(self) -> bool:
        """Decide about each pod that has no node, as the queue orders them. Returns whether one has got a node."""
        placed = []
        pending = []
        for workload, pod in self._pods():
            attempt = self._result.attempts.get(pod.uid)
            is_placed = attempt.decision.node if attempt else Ref("Pod", *pod.key) in self._running and _is_old(pod)
            if workload and not is_placed:
                pending.append((workload, pod))
            else:
                placed.append(pod)
        snapshot = self._snapshot(placed)
        self._pending = len(pending)
        for workload, pod in sorted(pending, key=lambda each: (-each[1].priority, self._workloads[each[0]])):
            self._limits.check()
            decision = self._decide(pod, snapshot)
            self._result.attempts[pod.uid] = Attempt(workload, decision)
            if decision.node:
                snapshot = self._bind(decision, snapshot.nodes[decision.node])
                self._pending -= 1
        return self._pending < len(pending)

    def _snapshot(self, pods: Iterable[PodInfo]) -> Snapshot:
        nodes = dict(self._fixed.nodes)
        for pod in pods:
            if pod.node_name in nodes:
                nodes[pod.node_name] = nodes[pod.node_name].with_pod(pod)
        snapshot = Snapshot(nodes, self._fixed.nominated, self._fixed.objects, self._fixed.node_objects)
        for resource in CHANGING:
            for each in self._manager.view.all(resource):
                snapshot = snapshot.with_object(resource.plural, ObjectInfo(each))
        return snapshot

    def _bind(self, decision: Decision, node: NodeInfo) -> Snapshot:
        pod = decision.state.pod
        snapshot = decision.state.snapshot
        reserved = VolumeBinding().reserve(decision.state, node)
        has_claims = isinstance(reserved, tuple) and decision.state.data.get(VolumeBinding.name)
        for resource, info in cast("tuple[tuple[str, ObjectInfo], ...]", reserved) if has_claims else ():
            snapshot = snapshot.with_object(resource, info)
            is_volume = resource == PERSISTENT_VOLUMES.plural
            write = (
                requests.replace(PERSISTENT_VOLUMES.path("", info.name), dict(info.object))
                if is_volume
                else _provision(info, node)
            )
            self._server.handle(write)
        path = PODS.path(*pod.key)
        if not pod.node_name:
            binding = {"metadata": {"name": pod.name}, "target": {"name": node.name}}
            self._server.handle(requests.create(f"{path}/binding", binding))
        ready = {"type": "Ready", "status": "True", "lastTransitionTime": timestamp(self._now)}
        bound = self._server.handle(requests.merge(f"{path}/status", {"status": {"phase": "Running", "conditions": [ready]}}))
        return snapshot.with_node(node.with_pod(PodInfo(bound.body)))

    def _remove_deleted(self) -> bool:
        deleted = [pod for workload, pod in self._pods() if workload and pod.is_terminating]
        for pod in deleted:
            path = PODS.path(*pod.key)
            self._server.handle(requests.merge(path, {"metadata": {"finalizers": None}}))
            self._server.handle(requests.delete(path, pod.uid, gracePeriodSeconds=0))
        return bool(deleted)


def _is_old(pod: PodInfo) -> bool:
    """A pod of a StatefulSet has the name of the one that it replaces."""
    return bool(pod.object["metadata"].get("creationTimestamp", "") < timestamp(BEGIN))


def _provision(claim: ObjectInfo, node: NodeInfo) -> Request:
    """Create the volume for a claim. One for many nodes is usually reachable from all."""
    key = ZONE if ZONE in node.labels else HOSTNAME
    terms = [{"matchExpressions": [{"key": key, "operator": "In", "values": [node.labels.get(key, "")]}]}]
    is_near = key in node.labels and not any(mode.endswith("Many") for mode in claim.spec["accessModes"])
    spec = {
        **{name: claim.spec[name] for name in ("accessModes", "volumeMode")},
        **({"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}} if is_near else {}),
        "storageClassName": class_name(claim),
        "capacity": {"storage": claim.spec["resources"]["requests"]["storage"]},
        "claimRef": {"namespace": claim.namespace, "name": claim.name, "uid": claim.uid},
        "csi": {"driver": "assumed.kubeproof.io", "volumeHandle": claim.uid},
    }
    return requests.create(PERSISTENT_VOLUMES.everywhere, {"metadata": {"generateName": "pvc-"}, "spec": spec})
