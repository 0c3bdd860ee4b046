"""Runs the reference's workload controllers for the search of `kubeproof manifests`, and memoizes what they do.

One call is one reconcile on up-to-date objects. No API server is involved: `Controllers` responds to the requests
itself, and records the writes as a `Plan`. Where the controller picks some of several equal candidates, such as the pods to
delete in a scale-down, the plan gets a `Tie`, so that `model/steps/reconciling.py` can explore every choice.

Workloads, ReplicaSets and ControllerRevisions are interned here. States refer to them by number. `statuses.py` says what
they keep of a status. If they keep one, its write is an operation of the plan, too.
"""

import json
from collections.abc import Generator, Sequence
from itertools import takewhile
from typing import Any, NamedTuple

from kubeproof.conformance.manifests.model.cluster.api import RESOURCES, build_view, resume
from kubeproof.conformance.manifests.model.cluster.images import advance_images
from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.events import Version
from kubeproof.conformance.manifests.model.state import NOW, Counts, Memo
from kubeproof.conformance.manifests.model.world.statuses import UNCOUNTED, StoredFields, describe_change
from kubeproof.conformance.manifests.model.world.templates import ANY_NODE, Templates, pin_to_node
from kubeproof.conformance.manifests.outcomes import Write
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PODS, collection_of
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.daemon_pods import GENERATION, REQUIRED
from kubeproof.impl.controllers.daemon_set import Stage, daemon_set
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.deployment_status import COMPLETE, PROGRESSING, TIMED_OUT, deadline_s
from kubeproof.impl.controllers.job import JOB, Expectations, job_controller
from kubeproof.impl.controllers.job_pods import has_failed
from kubeproof.impl.controllers.pods import condition
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.release import Release

Objects = tuple[int, ...]
"""The numbers of a workload's objects: itself, then its ReplicaSets or ControllerRevisions."""
CALL_EFFORT = 25
"""The effort of a call, apart from its pods and nodes."""
KINDS = {RESOURCES[kind]: kind for kind in ("ReplicaSet", "ControllerRevision")}
COUNTING = daemon_set(stage=Stage.CLEAN_UP)
"""The part of the DaemonSet controller that follows its writes of pods."""
WAITING = job_controller(expected=Expectations(has_pods=True))
"""The Job controller while it creates no pods."""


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


class Listing(NamedTuple):
    """A pod, by its index, enters a list of its Job's `uncountedTerminatedPods`. It belongs to the write of that status."""

    pod: int
    outcome: str


class Untracking(NamedTuple):
    """A Job removes its finalizer from a pod, which is given by its index."""

    pod: int


Operation = Update | Creation | Deletion | Listing | Untracking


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
    report: tuple[Operation, ...] = ()
    """What it does last, if the status is stored: it writes that, or removes the finalizers of the pods that it lists."""

    @property
    def is_idle(self) -> bool:
        """Whether it changes nothing that states have."""
        return not (self.operations or self.ties or self.report)

    @property
    def only_reports(self) -> bool:
        """Whether it changes nothing but a stored status."""
        return bool(self.report) and not (self.operations or self.ties)

    @property
    def deletes(self) -> bool:
        """Whether it deletes pods."""
        options = [option for tie in self.ties for option in tie.options]
        return any(isinstance(operation, Deletion) for operation in (*self.operations, *options))


class Controllers:
    """The controllers of a group's workloads."""

    def __init__(
        self, workloads: Sequence[Workload], templates: Templates, effort: Effort, release: Release, stored: StoredFields
    ) -> None:
        self.release = release
        self._stored = stored
        self._workloads = workloads
        self._templates = templates
        self._effort = effort
        self.objects: list[Json] = []
        self._numbers: dict[str, int] = {}
        self._blanks = Memo(self._blank)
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
        self.of_deadline = Memo(self._plan_deadline)
        """Plans by workload and objects, for a Deployment whose progressDeadlineSeconds have passed."""
        self.of_backoff = Memo(self._plan_backoff)
        """Plans by workload, objects and pods, for a Job that waits before it replaces a failed pod."""
        self.of_unwritten = Memo(self._plan_unwritten)
        """Plans that only write a status, by the numbers of a workload's object and of an earlier one with that status."""
        self.without_statuses = Memo(self._strip_statuses)
        """The objects of all workloads without their stored statuses, for what does not read these."""

    def intern(self, value: Json) -> int:
        """Intern an object without the fields that states omit, and return its number."""
        value = self._stored.reduce(value)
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
        if self._stored.is_detailed and given.has_invented_images(version):
            value = advance_images(value, version.number)
        spec = value["spec"] | {"template": self._templates.abridge(value, version)}
        if objects and given.get_reset(version) is not None:
            spec["replicas"] = given.reset
        elif objects and given.limits and "replicas" in spec and not given.overrides_autoscaler(version):
            spec["replicas"] = min(max(self.objects[objects[0]]["spec"]["replicas"], given.limits[0]), given.limits[1])
        metadata = {name: value["metadata"][name] for name in ("name", "namespace", "uid", "creationTimestamp")}
        if objects:
            former = self.objects[objects[0]]["metadata"]
            metadata |= {"generation": former["generation"] + 1, "annotations": former.get("annotations", {})}
        if not metadata.get("annotations"):
            metadata.pop("annotations", None)
        if value["kind"] == "DaemonSet":
            metadata["annotations"] = {GENERATION: spec["template"]["spec"]["containers"][0]["name"]}
        status = self.objects[objects[0]]["status"] if objects else {}
        return self.intern(value | {"metadata": metadata, "spec": spec, "status": status}), *objects[1:]

    def patch_spec(self, number: int, **fields: Any) -> int:
        """Return the number of an object with some fields of its spec replaced."""
        value = self.objects[number]
        return self.intern(_count_generation(value, value | {"spec": value["spec"] | fields}))

    def plan_daemon_set(self, workload: int, objects: Objects, pods: Sequence[tuple[int, str]], nodes: Sequence[Json]) -> Plan:
        """Return the plan of a DaemonSet, whose controller reads all nodes."""
        values = [self._templates.object(pod, node, index) for index, (pod, node) in enumerate(pods)]
        owners = [self.objects[number] for number in objects]
        plan = self._reconcile(workload, owners, 0, values, nodes)
        if not self._stored.has_status("DaemonSet"):
            return plan
        # The status may lack the pods that the same reconcile creates. The next one has them.
        counted = self._reconcile(workload, owners, 0, values, nodes, controller=COUNTING)
        return plan._replace(report=counted.report)

    def _plan_set(self, key: tuple[int, Objects, int, tuple[int, ...], tuple[int, ...]]) -> Plan:
        workload, objects, position, pods, nodes = key
        values = [self.objects[number] for number in objects]
        if workload in self._stored.jobs:
            return self._plan_job(workload, values[0], pods, JOB)
        pod_objects = [
            self._templates.object(pod, f"n{nodes[index] if nodes else index}", index) for index, pod in enumerate(pods)
        ]
        plan = self._reconcile(workload, values, position, pod_objects)
        if values[0]["kind"] == "StatefulSet" and not values[0]["spec"]["updateStrategy"].get("rollingUpdate"):
            # Without that field, the status says which pods come back with the old template.
            values[0] = values[0] | {"status": values[0]["status"] | {"currentReplicas": plan.status.get("currentReplicas", 0)}}
            plan = self._reconcile(workload, values, position, pod_objects)._replace(report=plan.report)
        return plan

    def _plan_job(self, workload: int, job: Json, pods: Sequence[int], controller: Controller) -> Plan:
        """Return the plan of a Job that counts its pods. It ends with the first write of the status, as the next plan resumes."""
        values = [self._templates.object(pod, f"n{index}", index) for index, pod in enumerate(pods)]
        listed = [self._templates.get(pod).marks.listed for pod in pods]
        uids = [value["metadata"]["uid"] for value in values]
        uncounted = {}
        for outcome, placeholders in job["status"].get(UNCOUNTED, {}).items():
            present = [uid for uid, own in zip(uids, listed, strict=True) if own == outcome]
            uncounted[outcome] = present + placeholders[len(present) :]
        known = job | {"status": job["status"] | {UNCOUNTED: uncounted}} if uncounted else job
        plan = self._reconcile(workload, [known], 0, values, controller=controller)
        if plan.deletes:
            return plan._replace(report=())
        if not plan.report or isinstance(plan.report[0], Untracking):
            return plan._replace(report=tuple(takewhile(lambda operation: isinstance(operation, Untracking), plan.report)))
        listings = takewhile(lambda operation: isinstance(operation, Listing), plan.report[1:])
        return plan._replace(report=(plan.report[0], *listings))

    def _plan_backoff(self, key: tuple[int, Objects, tuple[int, ...]]) -> Plan | None:
        workload, objects, pods = key
        job = self.objects[objects[0]]
        if job["status"].get("failed") or any(has_failed(job, self._templates.object(pod, "n", 0)) for pod in pods):
            return self._plan_job(workload, job, pods, WAITING)
        return None

    def _plan_deadline(self, key: tuple[int, Objects]) -> Plan | None:
        workload, objects = key
        values = [self.objects[number] for number in objects]
        deadline = deadline_s(values[0])
        progress = condition(values[0], PROGRESSING)
        if deadline is None or progress is None or progress["reason"] in (COMPLETE, TIMED_OUT):
            return None
        plan = self._reconcile(workload, values, 0, [], now=NOW + deadline + 1)
        return plan if plan.only_reports else None

    def _plan_unwritten(self, key: tuple[int, int]) -> Plan:
        current, computed = [self.objects[number] for number in key]
        report = self._record_report([current], current | {"status": computed["status"]}, ())
        return Plan(self._by_kind[current["kind"]].name, (), (), computed["status"], tuple(report))

    def _strip_statuses(self, workloads: tuple[Objects, ...]) -> tuple[Objects, ...]:
        if not self._stored.is_detailed:
            return workloads
        return tuple([tuple([self._blanks[number] for number in objects]) for objects in workloads])

    def _blank(self, number: int) -> int:
        value = self.objects[number]
        return self.intern(value | {"metadata": value["metadata"] | {"generation": 1}, "status": {}})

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

    def _reconcile(
        self,
        workload: int,
        values: list[Json],
        position: int,
        pods: list[Json],
        nodes: Sequence[Json] = (),
        *,
        controller: Controller | None = None,
        now: float = NOW,
    ) -> Plan:
        self._effort.spend(CALL_EFFORT + 2 * len(pods) + len(nodes))
        view = build_view([*values, *pods, *nodes], self.release)
        controller = controller or self._by_kind[values[position]["kind"]]
        self._ties = []
        step = controller.reconcile(view, None, key_of(values[position]), now)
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
        report: list[Operation] = []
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
            elif resource == PODS and request.method == "PATCH" and workload in self._stored.jobs:
                report.append(Untracking(indexes[name]))
            elif request.method == "POST" and resource != PERSISTENT_VOLUME_CLAIMS:
                body = _add_server_fields(KINDS[resource], namespace, body, len(values))
                values.append(body)
                operations.append(Update(len(values) - 1, self.intern(body), _describe_creation(body)))
            elif request.method == "PUT" and resource not in (PODS, PERSISTENT_VOLUME_CLAIMS):
                is_status = request.path.endswith("/status")
                if is_status:
                    status = body["status"]
                if not (is_status and self._stored.is_reported(body)):
                    operations += self._record_update(values, body)
                elif body["kind"] != "Deployment":
                    report += self._record_report(values, body, pods)
                elif not any(map(is_report, operations)):  # A Deployment's second write in a reconcile conflicts.
                    operations += self._record_report(values, body, pods)
            response = Response(200, body)
        if operations and is_report(operations[-1]):
            report.append(operations.pop())
        ties = [self._extract_tie(candidates, count, operations, indexes) for candidates, count in self._ties]
        self._ties = []
        return Plan(actor, tuple(operations), tuple(ties), status, tuple(report))

    def _record_creation(self, workload: int, owner: Json, body: Json) -> Creation:
        if owner["kind"] != "DaemonSet":
            return Creation(self._templates.intern_created(workload, owner, body))
        terms = body["spec"]["affinity"]["nodeAffinity"][REQUIRED]["nodeSelectorTerms"]
        anywhere = body | {"spec": pin_to_node(body["spec"], ANY_NODE)}
        return Creation(self._templates.intern_created(workload, owner, anywhere), terms[0]["matchFields"][0]["values"][0])

    def _record_update(self, values: list[Json], new: Json) -> list[Update]:
        position = [make_ref(value) for value in values].index(make_ref(new))
        old = values[position]
        values[position] = new = _count_generation(old, new)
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

    def _record_report(self, values: list[Json], new: Json, pods: Sequence[Json]) -> list[Operation]:
        """Return the write of a status, unless it changes nothing that states have."""
        position = [make_ref(value) for value in values].index(make_ref(new))
        old = values[position]
        values[position] = new
        before, after = self._stored.reduce(old), self._stored.reduce(new)
        if before["status"] == after["status"] and before["metadata"] == after["metadata"]:
            return []
        write = Write("report", make_ref(new), detail=describe_change(before["status"], after["status"]) or "its revision")
        known = {uid for uids in old["status"].get(UNCOUNTED, {}).values() for uid in uids}
        outcomes = {uid: name for name, uids in new["status"].get(UNCOUNTED, {}).items() for uid in uids if uid not in known}
        uids = [pod["metadata"]["uid"] for pod in pods] if outcomes else []
        listings = [Listing(index, outcomes[uid]) for index, uid in enumerate(uids) if uid in outcomes]
        return [Update(position, self.intern(after), write), *listings]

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


def is_report(operation: Operation) -> bool:
    """Whether an operation is the write of a stored status."""
    return isinstance(operation, Update) and operation.write.verb == "report"


def _count_generation(old: Json, new: Json) -> Json:
    """Return an object with the generation that the API server gives it in an update."""
    if old.get("spec") == new.get("spec"):
        return new
    return new | {"metadata": new["metadata"] | {"generation": old["metadata"]["generation"] + 1}}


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
