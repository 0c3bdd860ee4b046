"""Simulates the installation of a manifest in a saved cluster, to find out where all its pods would go.

For `kubeproof schedule`, scheduling the pod template once is not enough: each replica changes the situation for the next, and a
rollout also frees capacity. So the reference's controllers run against an in-process API server, and their pods are scheduled
one by one until nothing changes any more.

There are no kubelets or storage drivers. A bound pod is ready immediately, a deleted one is removed immediately, and a claim
gets a volume in its pod's zone.

The simulation stops early once 200 pods are Pending. A CronJob runs one Job, and of several equally good nodes the first is
taken. An object replaces the saved object of the same name, except that a PVC keeps its volume.

A new PVC gets the default StorageClass. If that class has the binding mode `Immediate`, its provisioner chooses the zone, which
kubeproof cannot predict, so the result is `UNKNOWN`.
"""

import json
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from random import Random
from typing import NamedTuple, cast

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.schedule.applying import Change, apply, prepare
from kubeproof.conformance.systems.kubernetes.in_process.driver import Processes
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.inputs.applying.dumps import find_controller_ref
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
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
from kubeproof.impl.scheduler.framework import Decision, NodeInfo, ObjectInfo, PodInfo, Snapshot
from kubeproof.impl.scheduler.plugins.claims import class_name
from kubeproof.impl.scheduler.plugins.volume_binding import VolumeBinding

START_TIME = 4_102_444_800.0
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
    """The outcome of an installation. It has decisions only about the pods that still exist at the end."""

    attempts: dict[str, Attempt] = field(default_factory=dict)
    """By the uid of the pod."""
    rejections: dict[Ref, str] = field(default_factory=dict)
    """Why the API server rejects a pod or a claim of a workload."""
    kept: list[tuple[Ref, PodInfo]] = field(default_factory=list)
    """The pods of the workloads that were running before, and still are."""


def build_snapshot(objects: Iterable[Found]) -> Snapshot:
    """Return the scheduler's snapshot of a cluster."""
    lists: dict[str, list[Object]] = {}
    for found in objects:
        lists.setdefault(found.kind.plural, []).append(found.value)
    return Snapshot.of_lists(lists)


def install(change: Change, decide: Callable[[PodInfo, Snapshot], Decision], limits: Limits, choice: ReleaseChoice) -> Installed:
    """Apply a manifest, with a function that decides about a pod. Raises InvalidInput and LimitReached."""
    return _Installation(change, decide, limits, choice).run()


class _Installation:
    def __init__(
        self, change: Change, decide: Callable[[PodInfo, Snapshot], Decision], limits: Limits, choice: ReleaseChoice
    ) -> None:
        self._change = change
        self._decide = decide
        self._limits = limits
        self._now = START_TIME
        self._pending = 0
        self._result = Installed()
        settings = Settings(release=choice.model, minor=choice.unmodelled_minor)
        self._server = Alone(lambda: timestamp(self._now), Random(0), libraries=LIBRARIES, settings=settings)
        self._workloads = {found.ref: number for number, found in enumerate(change.workloads)}
        self._running = {found.ref for found in change.stored if found.kind.name == "Pod" and found.value["spec"].get("nodeName")}
        self._fixed = build_snapshot([*change.others, *[found for found in change.stored if found.kind.name != "Pod"]])
        controllers = [DEPLOYMENT, DAEMON_SET, JOB, EPHEMERAL_VOLUME, volume_binder(DEFAULT)]
        controllers += [make(AS_RELEASED) for make in (replica_set, replication_controller, stateful_set)]
        # The quota controller watches every kind, which is slow, so it runs only if there is a quota.
        if any("hard" in found.value.get("spec", {}) for found in change.stored):
            controllers.append(resource_quota(DEFAULT))
        prepare(self._server, change)
        self._manager = ControllerManager(controllers, self._handle, lambda: None, release=choice.model)
        self._processes = Processes(self._handle, lambda: self._now)
        self._processes.start("kube-controller-manager", lambda _handle, _notify: self._manager)

    def run(self) -> Installed:
        self._processes.converge()
        for found in (*self._change.volumes, *self._change.workloads):
            apply(self._server, found)
        wait_s = ROUND_S + max(workload.value["spec"].get("minReadySeconds", 0) for workload in self._change.workloads)
        quiet_rounds = 0
        while quiet_rounds < 2:  # The first round without a change may have started a timer.
            self._now += wait_s
            self._result.rejections.clear()
            self._processes.converge()
            quiet_rounds = 0 if self._remove_deleted() or self._place_pending() else quiet_rounds + 1
        pods = {pod.uid: (workload, pod) for workload, pod in self._list_pods() if workload}
        self._result.kept = [(ref, pod) for uid, (ref, pod) in pods.items() if uid not in self._result.attempts]
        self._result.attempts = {uid: attempt for uid, attempt in self._result.attempts.items() if uid in pods}
        return self._result

    # ---- controllers

    def _handle(self, request: Request) -> Response:
        """Serve a controller's request, and record why a pod or a claim is rejected."""
        self._limits.check()
        resource = requests.collection_of(request.path)[0] if request.method == "POST" else None
        if resource == PODS and self._pending >= PENDING_MAX:
            return Response(429, {"message": "too many pods are pending"})
        response = self._server.handle(request)
        if resource in (PODS, PERSISTENT_VOLUME_CLAIMS) and response.code in (403, 422):
            value = json.loads(request.body)
            value["metadata"]["namespace"] = requests.collection_of(request.path)[1]
            reason = conceal_rejection(response.body["message"])
            self._result.rejections.setdefault(self._find_workload(value) or self._guess_claim_owner(value), reason)
        if resource == PODS and response.code == 201:
            self._pending += 1
        return response

    def _find_workload(self, value: Object) -> Ref | None:
        metadata = value["metadata"]
        ref = find_controller_ref(value) or Ref("Pod", metadata["namespace"], metadata.get("name", ""))
        if ref not in self._workloads and ref.kind == "ReplicaSet" and (owner := self._manager.view.get(REPLICA_SETS, ref[1:])):
            return self._find_workload(owner)
        return ref if ref in self._workloads else None

    def _guess_claim_owner(self, claim: Object) -> Ref:
        """Return the workload with the longest name that is part of a claim's name, as that of its StatefulSet or pod is."""
        name = claim["metadata"].get("name", "")
        return max(self._workloads, key=lambda ref: len(ref.name) if ref.name in name else 0)

    def _list_pods(self) -> Iterator[tuple[Ref | None, PodInfo]]:
        return ((self._find_workload(pod), PodInfo(pod)) for pod in self._manager.view.all(PODS))

    # ---- the scheduler

    def _place_pending(self) -> bool:
        """Decide about each pod that has no node, as the queue orders them. Returns whether one has got a node."""
        placed = []
        pending = []
        for workload, pod in self._list_pods():
            attempt = self._result.attempts.get(pod.uid)
            is_placed = attempt.decision.node if attempt else Ref("Pod", *pod.key) in self._running and _is_old(pod)
            if workload and not is_placed:
                pending.append((workload, pod))
            else:
                placed.append(pod)
        snapshot = self._take_snapshot(placed)
        self._pending = len(pending)
        for workload, pod in sorted(pending, key=lambda entry: (-entry[1].priority, self._workloads[entry[0]])):
            self._limits.check()
            decision = self._decide(pod, snapshot)
            self._result.attempts[pod.uid] = Attempt(workload, decision)
            if decision.node:
                snapshot = self._bind(decision, snapshot.nodes[decision.node])
                self._pending -= 1
        return self._pending < len(pending)

    def _take_snapshot(self, pods: Iterable[PodInfo]) -> Snapshot:
        nodes = dict(self._fixed.nodes)
        for pod in pods:
            if pod.node_name in nodes:
                nodes[pod.node_name] = nodes[pod.node_name].with_pod(pod)
        snapshot = Snapshot(nodes, self._fixed.nominated, self._fixed.objects, self._fixed.node_objects)
        for resource in CHANGING:
            for value in self._manager.view.all(resource):
                snapshot = snapshot.with_object(resource.plural, ObjectInfo(value))
        return snapshot

    def _bind(self, decision: Decision, node: NodeInfo) -> Snapshot:
        pod = decision.state.pod
        snapshot = decision.state.snapshot
        reserved = VolumeBinding().reserve(decision.state, node)
        has_claims = isinstance(reserved, tuple) and decision.state.data.get(VolumeBinding.name)
        if has_claims:
            for resource, info in cast("tuple[tuple[str, ObjectInfo], ...]", reserved):
                snapshot = snapshot.with_object(resource, info)
                if resource == PERSISTENT_VOLUMES.plural:
                    self._server.handle(requests.replace(PERSISTENT_VOLUMES.path("", info.name), dict(info.object)))
                else:
                    self._server.handle(_provision(info, node))
        path = PODS.path(*pod.key)
        if not pod.node_name:
            binding = {"metadata": {"name": pod.name}, "target": {"name": node.name}}
            self._server.handle(requests.create(f"{path}/binding", binding))
        ready = {"type": "Ready", "status": "True", "lastTransitionTime": timestamp(self._now)}
        bound = self._server.handle(requests.merge(f"{path}/status", {"status": {"phase": "Running", "conditions": [ready]}}))
        return snapshot.with_node(node.with_pod(PodInfo(bound.body)))

    def _remove_deleted(self) -> bool:
        deleted = [pod for workload, pod in self._list_pods() if workload and pod.is_terminating]
        for pod in deleted:
            path = PODS.path(*pod.key)
            self._server.handle(requests.merge(path, {"metadata": {"finalizers": None}}))
            self._server.handle(requests.delete(path, pod.uid, gracePeriodSeconds=0))
        return bool(deleted)


def _is_old(pod: PodInfo) -> bool:
    """Whether a pod comes from the dump. Its name does not tell, since a StatefulSet reuses names."""
    return bool(pod.object["metadata"].get("creationTimestamp", "") < timestamp(START_TIME))


def _provision(claim: ObjectInfo, node: NodeInfo) -> Request:
    """Return the request that creates a claim's volume. It is tied to the node's zone, unless many nodes may mount it."""
    key = ZONE if ZONE in node.labels else HOSTNAME
    terms = [{"matchExpressions": [{"key": key, "operator": "In", "values": [node.labels.get(key, "")]}]}]
    is_pinned = key in node.labels and not any(mode.endswith("Many") for mode in claim.spec["accessModes"])
    spec = {
        **{name: claim.spec[name] for name in ("accessModes", "volumeMode")},
        **({"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}} if is_pinned else {}),
        "storageClassName": class_name(claim),
        "capacity": {"storage": claim.spec["resources"]["requests"]["storage"]},
        "claimRef": {"namespace": claim.namespace, "name": claim.name, "uid": claim.uid},
        "csi": {"driver": "assumed.kubeproof.io", "volumeHandle": claim.uid},
    }
    return requests.create(PERSISTENT_VOLUMES.everywhere, {"metadata": {"generateName": "pvc-"}, "spec": spec})
