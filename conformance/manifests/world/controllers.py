"""Runs the reference's workload controllers for the search of `kubeproof manifests`, and memoizes what they do.

One call is one reconcile on up-to-date pods and statuses. No API server is involved: `Controllers` responds to the requests
itself, and records the writes as a `Plan`. Where the controller picks some of several equal candidates, such as the pods to
delete in a scale-down, the plan gets a `Tie`, so that `steps/reconciling.py` can explore every choice.

Workloads, ReplicaSets and ControllerRevisions are interned here. States refer to them by number.
"""

from __future__ import annotations

import json
from collections.abc import Generator, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.manifests.cluster.api import RESOURCES, build_view, resume
from kubeproof.conformance.manifests.cluster.workloads import Workload
from kubeproof.conformance.manifests.effort import Effort
from kubeproof.conformance.manifests.events import Version
from kubeproof.conformance.manifests.outcomes import Write
from kubeproof.conformance.manifests.state import NOW, Counts, Memo
from kubeproof.conformance.manifests.world.templates import ANY_NODE, Templates, pin_to_node
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PODS, collection_of
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.daemon_pods import GENERATION, REQUIRED
from kubeproof.impl.controllers.daemon_set import daemon_set
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.release import Release

Objects = tuple[int, ...]
"""The numbers of a workload's objects: itself, then its ReplicaSets or ControllerRevisions."""
CALL_EFFORT = 25
"""The effort of a call, apart from its pods and nodes."""
KINDS = {RESOURCES[kind]: kind for kind in ("ReplicaSet", "ControllerRevision")}


class Update(NamedTuple):
    """A write to one of a workload's objects. `position` is its index among them, or one past the last for a new object."""

    position: int
    object: int
    write: Write


class Creation(NamedTuple):
    """A new pod. Only that of a DaemonSet has a node."""

    pod: int
    node: str = ""


class Deletion(NamedTuple):
    """The deletion of a pod, by its index among those that the controller was given."""

    pod: int


Operation = Update | Creation | Deletion


class Tie(NamedTuple):
    """Any `size` of these operations may be done."""

    options: tuple[Creation | Deletion, ...]
    size: int


class Plan(NamedTuple):
    """What one reconcile does."""

    actor: str
    operations: tuple[Operation, ...]
    ties: tuple[Tie, ...]
    status: Json
    """The status that it has computed."""

    @property
    def is_idle(self) -> bool:
        """Whether it changes nothing but a status."""
        return not self.operations and not self.ties

    @property
    def deletes(self) -> bool:
        """Whether it deletes pods."""
        options = [option for tie in self.ties for option in tie.options]
        return any(isinstance(operation, Deletion) for operation in (*self.operations, *options))


class Controllers:
    """The controllers of a group's workloads."""

    def __init__(self, workloads: Sequence[Workload], templates: Templates, effort: Effort, release: Release) -> None:
        self.release = release
        self._workloads = workloads
        self._templates = templates
        self._effort = effort
        self.objects: list[Json] = []
        self._numbers: dict[str, int] = {}
        self._ties: list[tuple[Sequence[Any], int]] = []
        self._by_kind: dict[str, Controller] = {
            "Deployment": DEPLOYMENT,
            "ReplicaSet": replica_set(AS_RELEASED, self._pick),
            "StatefulSet": stateful_set(AS_RELEASED),
            "DaemonSet": daemon_set(self._pick),
            "Job": JOB,
        }
        self.of_set = Memo(self._plan_set)
        """Plans by workload, objects, the position of the object to reconcile, its pods, and their nodes if these matter."""
        self.of_replica_set = Memo(self._plan_replica_set)
        """Plans by workload, ReplicaSet, and its pods."""
        self.of_deployment = Memo(self._plan_deployment)
        """Plans by workload, objects, the statuses of its ReplicaSets, and the pods if it waits for them to terminate."""

    def intern(self, value: Json) -> int:
        """Intern an object and return its number. Fields that only report are dropped: versions, and most of the status."""
        metadata = value["metadata"] | {"resourceVersion": "1", "generation": 1}
        if value["kind"] == "Deployment":
            metadata.pop("annotations", None)  # the revision, which its ReplicaSets have, too
        revision = value.get("status", {}).get("currentRevision")
        value = value | {"metadata": metadata, "status": {"replicas": 0} | ({"currentRevision": revision} if revision else {})}
        number = self._numbers.setdefault(json.dumps(value, sort_keys=True), len(self.objects))
        if number == len(self.objects):
            self.objects.append(value)
        return number

    def apply_version(self, workload: int, objects: Objects, version: Version) -> Objects:
        """Return a workload's objects after a version is applied. An autoscaler's replicas stay, unless the version sets them."""
        given = self._workloads[workload]
        value = given.build_version(version)
        if value is None:
            return ()
        spec = value["spec"] | {"template": self._templates.abridge(value, version)}
        if objects and version.number == 1 and given.reset is not None:
            spec["replicas"] = given.reset
        elif objects and given.limits and "replicas" in spec and not (version.number == 1 and given.sets_replicas):
            spec["replicas"] = min(max(self.objects[objects[0]]["spec"]["replicas"], given.limits[0]), given.limits[1])
        metadata = {name: value["metadata"][name] for name in ("name", "namespace", "uid", "creationTimestamp")}
        if value["kind"] == "DaemonSet":
            metadata["annotations"] = {GENERATION: spec["template"]["spec"]["containers"][0]["name"]}
        status = self.objects[objects[0]]["status"] if objects else {}
        return self.intern(value | {"metadata": metadata, "spec": spec, "status": status}), *objects[1:]

    def patch_spec(self, number: int, **fields: Any) -> int:
        """Return the number of an object with some fields of its spec replaced."""
        value = self.objects[number]
        return self.intern(value | {"spec": value["spec"] | fields})

    def plan_daemon_set(self, workload: int, objects: Objects, pods: Sequence[tuple[int, str]], nodes: Sequence[Json]) -> Plan:
        """Return the plan of a DaemonSet, whose controller reads all nodes."""
        values = [self._templates.object(pod, node, index) for index, (pod, node) in enumerate(pods)]
        return self._reconcile(workload, [self.objects[number] for number in objects], 0, values, nodes)

    def _plan_set(self, key: tuple[int, Objects, int, tuple[int, ...], tuple[int, ...]]) -> Plan:
        workload, objects, position, pods, nodes = key
        values = [self.objects[number] for number in objects]
        pod_objects = [
            self._templates.object(pod, f"n{nodes[index] if nodes else index}", index) for index, pod in enumerate(pods)
        ]
        plan = self._reconcile(workload, values, position, pod_objects)
        if values[0]["kind"] == "StatefulSet" and not values[0]["spec"]["updateStrategy"].get("rollingUpdate"):
            # Without that field, the status says which pods come back with the old template.
            values[0] = values[0] | {"status": values[0]["status"] | {"currentReplicas": plan.status.get("currentReplicas", 0)}}
            plan = self._reconcile(workload, values, position, pod_objects)
        return plan

    def _plan_replica_set(self, key: tuple[int, int, tuple[int, ...]]) -> Plan:
        workload, number, pods = key
        return self._plan_set((workload, (number,), 0, pods, ()))

    def _plan_deployment(self, key: tuple[int, Objects, Counts, tuple[int, ...]]) -> Plan:
        workload, objects, counts, pods = key
        values = [self.objects[number] for number in objects]
        for position, (replicas, available) in enumerate(counts, 1):
            status = {"replicas": replicas, "readyReplicas": available, "availableReplicas": available, "observedGeneration": 1}
            values[position] = values[position] | {"status": status}
        return self._reconcile(workload, values, 0, [self._templates.object(pod, "n", index) for index, pod in enumerate(pods)])

    def _pick(self, candidates: Sequence[Any], count: int) -> Sequence[Any]:
        """Break a tie for a controller by taking the first candidates, and record that any others would do as well."""
        if 0 < count < len(candidates):
            self._ties.append((candidates, count))
        return candidates[:count]

    def _reconcile(self, workload: int, values: list[Json], position: int, pods: list[Json], nodes: Sequence[Json] = ()) -> Plan:
        self._effort.spend(CALL_EFFORT + 2 * len(pods) + len(nodes))
        view = build_view([*values, *pods, *nodes], self.release)
        controller = self._by_kind[values[position]["kind"]]
        self._ties = []
        step = controller.reconcile(view, None, key_of(values[position]), NOW)
        return self.record_plan(controller.name, step, workload, values, position, view, pods)

    def record_plan(
        self,
        actor: str,
        step: Generator[Any, Any, Any],
        workload: int,
        values: list[Json],
        position: int,
        view: View,
        pods: Sequence[Json] = (),
    ) -> Plan:
        """Run a controller's step for the object at `position`, respond to its requests, and return them as a plan."""
        indexes = {pod["metadata"]["name"]: index for index, pod in enumerate(pods)}
        values = [*values]
        status = values[position]["status"]
        operations: list[Operation] = []
        response = None
        while request := resume(step, response):
            resource, namespace = collection_of(request.path)
            name = request.path.removesuffix("/status").removeprefix(f"{resource.path(namespace)}/")
            body = json.loads(request.body or "{}")
            if request.method == "GET":
                body = view.get(resource, (namespace, name))
            elif resource == PODS and request.method == "POST":
                operations.append(self._record_creation(workload, values[position], body))
                body = body | {"metadata": body["metadata"] | {"name": "", "creationTimestamp": timestamp(NOW)}}
            elif resource == PODS and request.method == "DELETE":
                operations.append(Deletion(indexes[name]))
            elif request.method == "POST" and resource != PERSISTENT_VOLUME_CLAIMS:
                body = _add_server_fields(KINDS[resource], namespace, body, len(values))
                values.append(body)
                operations.append(Update(len(values) - 1, self.intern(body), _describe_creation(body)))
            elif request.method == "PUT" and resource not in (PODS, PERSISTENT_VOLUME_CLAIMS):
                if request.path.endswith("/status"):
                    status = body["status"]
                operations += self._record_update(values, body)
            response = Response(200, body)
        ties = [self._extract_tie(candidates, count, operations, indexes) for candidates, count in self._ties]
        self._ties = []
        return Plan(actor, tuple(operations), tuple(ties), status)

    def _record_creation(self, workload: int, owner: Json, body: Json) -> Creation:
        if owner["kind"] != "DaemonSet":
            return Creation(self._templates.intern_created(workload, owner, body))
        terms = body["spec"]["affinity"]["nodeAffinity"][REQUIRED]["nodeSelectorTerms"]
        anywhere = body | {"spec": pin_to_node(body["spec"], ANY_NODE)}
        return Creation(self._templates.intern_created(workload, owner, anywhere), terms[0]["matchFields"][0]["values"][0])

    def _record_update(self, values: list[Json], new: Json) -> list[Update]:
        position = [make_ref(value) for value in values].index(make_ref(new))
        old = values[position]
        values[position] = new
        if _select_significant(old) == _select_significant(new):
            return []
        before, after = [value.get("spec", {}).get("replicas") for value in (old, new)]
        if before != after:
            write = Write("scale", make_ref(new), before=before, after=after)
        else:
            write = Write(
                "update", make_ref(new), detail="its current revision" if new["kind"] == "StatefulSet" else "its revision"
            )
        return [Update(position, self.intern(new), write)]

    def _extract_tie(self, candidates: Sequence[Any], count: int, operations: list[Operation], indexes: dict[str, int]) -> Tie:
        """Move the operations on the picked candidates out of `operations`, into a tie among all candidates.

        Candidates are pods to delete, or the names of nodes for new pods.
        """
        options: list[Creation | Deletion]
        if isinstance(candidates[0], str):
            pod = next(operation.pod for operation in operations if isinstance(operation, Creation))
            options = [Creation(pod, node) for node in candidates]
        else:
            options = [Deletion(indexes[candidate["metadata"]["name"]]) for candidate in candidates]
        for picked in options[:count]:
            operations.remove(picked)
        return Tie(tuple(options), count)


def _select_significant(value: Json) -> tuple[object, ...]:
    """Return the parts of an object that a controller may change, except for those that only report."""
    annotations = value["kind"] != "Deployment" and value["metadata"].get("annotations")
    return annotations, value.get("spec"), value.get("revision"), value.get("status", {}).get("currentRevision")


def _add_server_fields(kind: str, namespace: str, body: Json, age: int) -> Json:
    added = {"namespace": namespace, "uid": body["metadata"]["name"], "generation": 1, "resourceVersion": "1"}
    metadata = body["metadata"] | added | {"creationTimestamp": timestamp(NOW - 1000 + age)}
    return body | {"apiVersion": "apps/v1", "kind": kind, "metadata": metadata, "status": {"replicas": 0}}


def _describe_creation(value: Json) -> Write:
    return Write("create", make_ref(value), after=value.get("spec", {}).get("replicas"))


def apply_update(objects: Objects, update: Update) -> Objects:
    """Return a workload's objects after an update."""
    return *objects[: update.position], update.object, *objects[update.position + 1 :]
