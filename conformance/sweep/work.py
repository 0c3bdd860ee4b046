"""The user of a sweep of files: creates the objects, changes one workload, and knows when that work is finished."""

from collections.abc import Callable, Collection, Generator, Iterator
from datetime import UTC
from functools import partial

from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.sweep.clients import Client
from kubeproof.conformance.sweep.given import Given
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import CREATION, RUN
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, name, namespace, uid
from kubeproof.conformance.systems.kubernetes.objects.references import make_ref
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.unschedulable import shorten_scheduler_message
from kubeproof.conformance.systems.kubernetes.rules.identities import get_target_node, is_eligible
from kubeproof.conformance.systems.kubernetes.simulation.checks import CheckedCluster
from kubeproof.impl.apiserver import schedules
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.client.requests import PODS, Resource, create, delete_by_name, merge

POLL_S = 0.1
SECOND_RUN_S = 120
"""The second run of a CronJob is awaited only if it is due so soon after the first."""
SCALED = ("deployments", "statefulsets", "replicasets")
Script = Generator[tuple[str, Request] | Callable[[], object], Response | None]
"""Yields requests with their names, and conditions to wait for."""


def find_resource(value: Object) -> Resource:
    """Return the collection of a built-in object."""
    kind = next(kind for kind in KINDS if (kind.api_version, kind.name) == (value["apiVersion"], value["kind"]))
    return Resource(f"/apis/{kind.api_version}" if kind.group else "/api/v1", kind.plural)


def list_own_pods(objects: Objects, workload: Object) -> list[Object]:
    """Return the pods of a workload, also those of its ReplicaSets and Jobs."""
    owners = [workload, *objects.list_dependents(uid(workload), "replicasets", "jobs")]
    return [pod for owner in owners for pod in objects.list_controlled("pods", uid(owner))]


def has_finished(job: Object) -> bool:
    """Whether a Job has completed or failed."""
    return fields.has(job, "Complete") or fields.has(job, "Failed")


class Work:
    """It creates what exists before the change when it is constructed, and makes the change in `start`."""

    def __init__(self, checked: CheckedCluster, given: Given) -> None:
        self.client = Client(checked.cluster, "user", "the user's")
        self.rejection = ""
        """Why one of the objects could not be created or changed."""
        self.absent_nodes: Collection[str] = ()
        """The nodes that have failed permanently. Their pods do not count, whatever their status says."""
        self.is_done = False
        """Whether the user has sent all requests, and knows their outcome."""
        self._history = checked.safety.history
        self._change = given.change
        self._resource = find_resource(given.change.workload)
        self._last_due_s = 0
        self._run(self._prepare(given.objects), None)

    def start(self) -> None:
        """Make the change."""
        self.client.errors.clear()
        self.is_done = False
        self._run(self._make_change(), None)

    def _run(self, script: Script, response: Response | None) -> None:
        try:
            step = script.send(response)
        except StopIteration:
            self.is_done = True
            return
        if callable(step):
            self._wait(script, step)
        else:
            self.client.ask(step[1], step[0], lambda response: self._run(script, response))

    def _wait(self, script: Script, condition: Callable[[], object]) -> None:
        if condition():
            self._run(script, None)
        else:
            self.client.after(POLL_S, self._wait, script, condition)

    def _prepare(self, objects: list[Object]) -> Script:
        for value in objects:
            if value["kind"] == "Pod":  # Admission needs the account, which a controller creates.
                yield partial(self._has_account, namespace(value))
            yield from self._create(value)

    def _has_account(self, its_namespace: str) -> bool:
        return bool(self._history.objects.get("serviceaccounts", "default", its_namespace))

    def _create(self, value: Object) -> Script:
        response = yield "creation", create(find_resource(value).path(namespace(value)), value)
        self._note_rejection(str(make_ref(value)), response)

    def _patch(self, what: str, spec: Object) -> Script:
        workload = self._change.workload
        response = yield what, merge(self._resource.path(namespace(workload), name(workload)), {"spec": spec})
        self._note_rejection(f"the {what} of {make_ref(workload)}", response)

    def _note_rejection(self, what: str, response: Response | None) -> None:
        if response and response.code >= 400 and at(response.body, "reason") != "AlreadyExists":
            self.rejection = self.rejection or f"the API server rejects {what}: {at(response.body, 'message')}"

    def _make_change(self) -> Script:
        change = self._change
        if change.activity in (CREATION, RUN):
            yield from self._create(change.workload)
        if "schedule" in change.workload["spec"] and (created := self._find_workload()):
            self._last_due_s = _find_last_due(created)
        if change.template:
            yield from self._patch("update", {"template": change.template})
        for number, size in enumerate(change.sizes):
            if number:
                yield lambda: not self.explain_unfinished()
            yield from self._patch("scaling", {"replicas": size})
        if change.deletions or change.evictions:
            yield lambda: self._list_bound_pods() or not self.explain_unfinished()
        pods = self._list_bound_pods()
        for pod in pods[: change.deletions]:
            yield "deletion", delete_by_name(PODS.path(namespace(pod), name(pod)))
        for pod in pods[: change.evictions]:
            eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name(pod)}}
            yield "eviction", create(f"{PODS.path(namespace(pod), name(pod))}/eviction", eviction)

    def _find_workload(self) -> Object | None:
        workload = self._change.workload
        return self._history.objects.get(self._resource.plural, name(workload), namespace(workload))

    def _list_bound_pods(self) -> list[Object]:
        workload = self._find_workload()
        pods = list_own_pods(self._history.objects, workload) if workload else []
        return [pod for pod in pods if fields.node_of(pod) and fields.is_active(pod)]

    def explain_unfinished(self, is_excused: Callable[[Object], bool] = lambda _: False) -> str:
        """Return what the controllers still have to do, or nothing. The workloads that a hazard keeps waiting are omitted."""
        return next((text for workload, text in self._list_remaining(self._history.objects) if not is_excused(workload)), "")

    def is_stranded(self, workload: Object) -> bool:
        """Whether a pod of a workload is still on a lost node, or fits none of the remaining ones."""
        for pod in list_own_pods(self._history.objects, workload) if self.absent_nodes else ():
            is_unschedulable = fields.condition(pod, "PodScheduled").get("status") == "False"
            if not fields.has_ended(pod) and (is_unschedulable or fields.node_of(pod) in self.absent_nodes):
                return True
        return False

    def _list_remaining(self, objects: Objects) -> Iterator[tuple[Object, str]]:
        for kind in (*SCALED, "daemonsets"):
            for workload in objects.all(kind):
                if not fields.controller(workload):
                    yield from ((workload, text) for text in self._compare_pods(objects, workload))
        for job in objects.all("jobs"):
            if not has_finished(job):
                yield job, f"{make_ref(job)} has not finished"
        for cron_job in objects.all("cronjobs"):
            last = at(cron_job, "status", "lastScheduleTime")
            deadline_s = cron_job["spec"].get("startingDeadlineSeconds")
            is_missed = deadline_s is not None and self.client.machine.now > self._last_due_s + deadline_s
            if not (is_missed or (last and fields.parse_epoch_seconds(last) >= self._last_due_s)):
                yield cron_job, f"{make_ref(cron_job)} has not started its Job"
            if at(cron_job, "status", "active"):
                yield cron_job, f"{make_ref(cron_job)} still lists an active Job"

    def _compare_pods(self, objects: Objects, workload: Object) -> Iterator[str]:
        spec = workload["spec"]
        pods = [pod for pod in list_own_pods(objects, workload) if not fields.has_ended(pod)]
        present = [pod for pod in pods if fields.node_of(pod) not in self.absent_nodes]
        ready = [pod for pod in present if fields.is_available(pod, workload, self.client.machine.now) and fields.is_active(pod)]
        wanted = spec["replicas"] if "replicas" in spec else self._count_daemons(objects, workload, present)
        if len(ready) != wanted or len(present) != wanted:
            yield _describe_pods(workload, present, len(ready), wanted)
        if at(workload, "status", "observedGeneration") != workload["metadata"]["generation"]:
            yield f"the controller has not observed the change of {make_ref(workload)}"
        strategy = spec.get("updateStrategy") or {}
        keeps_old = spec.get("paused") or strategy.get("type") == "OnDelete" or at(strategy, "rollingUpdate", "partition")
        if not keeps_old and any(fields.image(pod) != fields.image(spec["template"]) for pod in present):
            yield f"the rollout of {make_ref(workload)} is not complete"

    def _count_daemons(self, objects: Objects, daemon_set: Object, pods: list[Object]) -> int:
        """Return how many pods a DaemonSet wants. A NoSchedule taint keeps a new one from a node, but lets a present one stay."""
        suited = {name(node) for node in objects.all("nodes") if is_eligible(node, daemon_set)}
        return len(suited.difference(self.absent_nodes) | {*map(get_target_node, pods)})


def _describe_pods(workload: Object, pods: list[Object], ready: int, wanted: int) -> str:
    """Return how the pods of a workload differ from those that it wants, with the scheduler's reason if there is one."""
    text = f"{make_ref(workload)} has {ready} of {wanted} pods ready"
    if len(pods) > wanted:
        text += f", and {format_count(len(pods) - wanted, 'surplus pod')}"
    for pod in pods:
        if not fields.node_of(pod) and (message := fields.condition(pod, "PodScheduled").get("message")):
            return f"{text}; pod {name(pod)} stays pending: {shorten_scheduler_message(message)}"
    return text


def _find_last_due(cron_job: Object) -> int:
    schedule = schedules.parse(cron_job["spec"]["schedule"])
    first = schedule.after(fields.parse_epoch_seconds(cron_job["metadata"]["creationTimestamp"]), UTC) or 0
    second = schedule.after(first, UTC) or 0
    return second if second - first <= SECOND_RUN_S else first
