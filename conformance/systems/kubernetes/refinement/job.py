"""The refinement mapping from a Job and its pods to models/job.

A write of the controller is its decision, followed by the arrival of the request (see abstraction.py). Before that, its informers
deliver the pods and the Job that it has cached, so the decision is checked against these. Of a real controller only the writes
are known, so `conform` and `check` try each state that its caches may have.

`StoredJob` is the true state. `list_deliveries` and `name_decision` only read it. `Job` follows the writes: its methods update
that state and the requests in flight, and append the actions that justify each update.

This module serves scripts and real writes. failover_model/jobs.py adds requests that fail or arrive late.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, has, is_active, is_deleted, items, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.scripted.execution import LAG
from kubeproof.conformance.systems.kubernetes.scripted.model import Executions
from kubeproof.impl.release import Behaviour
from kubeproof.models.job import state as spec
from kubeproof.models.logic import Hypothesis, Relation

TRACKING = "batch.kubernetes.io/job-tracking"
CONTROLLER = "controller"
NEW = "new pod"
ARRIVALS = {
    spec.creating: "apply_creation",
    spec.deleting: "apply_deletion",
    spec.untracking: "apply_patch",
    spec.reporting: "apply_status",
}
Request = tuple[Relation, str]
"""A kind of request, and the UID of its pod."""


class CachedPod(NamedTuple):
    """What the controller reads of a pod."""

    is_ended: bool
    is_success: bool
    is_untracked: bool

    @classmethod
    def of(cls, pod: Object) -> CachedPod:
        """Read a version of a pod."""
        return cls(not is_active(pod), at(pod, "status", "phase") == "Succeeded", TRACKING not in finalizers(pod))


def list_successes(job: Object | None) -> list[str]:
    """Return the UIDs of the successes that a status has yet to count."""
    return items(job, "status", "uncountedTerminatedPods", "succeeded")


def count_successes(job: Object | None) -> int:
    """Return status.succeeded."""
    return at(job, "status", "succeeded") or 0


def _is_given_up(job: Object | None) -> bool:
    return has(job, "FailureTarget") or has(job, "Failed")


def propose(action: str, pod: str, **arguments: Any) -> Proposal:
    """Return an action of the controller for a pod."""
    return action, {"c": CONTROLLER, "p": pod, **arguments}


class StoredJob:
    """What the API server has stored of one Job, and of all pods that it has ever had, by their UIDs."""

    def __init__(self) -> None:
        self.job: Object | None = None
        self.pods: dict[Relation, set[str]] = {field: set() for field in spec.POD_FIELDS}
        """The pods for which each relation of the specification holds."""
        self.counted: list[str] = []
        """The pods behind status.succeeded, in the order in which they were counted."""

    def add_pod(self, pod: str, state: CachedPod, *, is_terminating: bool) -> None:
        """Add a pod to the relations that hold for it. It stays in those that have held before."""
        values = True, state.is_success, state.is_ended and not state.is_success, is_terminating, state.is_untracked
        for field, holds in zip(spec.POD_FIELDS, values, strict=True):
            if holds:
                self.pods[field].add(pod)

    def add_removed_successes(self, pods: Iterable[str]) -> None:
        """Add those of some successes that are unknown. They were removed before the first write that is followed."""
        for pod in {*pods} - self.pods[spec.created]:
            self.add_pod(pod, CachedPod(is_ended=True, is_success=True, is_untracked=True), is_terminating=True)

    def read_pod(self, pod: str) -> CachedPod:
        """Return what a cache that is up to date has of a pod."""
        is_success = pod in self.pods[spec.succeeded]
        return CachedPod(is_success or pod in self.pods[spec.failed], is_success, pod in self.pods[spec.untracked])

    def read_pods(self) -> dict[str, CachedPod]:
        """Return a cache of pods that is up to date."""
        return {pod: self.read_pod(pod) for pod in sorted(self.pods[spec.created])}

    def list_reported(self) -> list[str]:
        """Return the successes that the status has counted, or lists."""
        return [*self.counted, *list_successes(self.job)]


def list_deliveries(stored: StoredJob, cached_job: Object | None, cached_pods: Mapping[str, CachedPod]) -> list[Proposal]:
    """Return the actions by which the informers fill the controller's empty caches with a Job and its pods."""
    deliveries = _list_status_deliveries(stored, cached_job)
    for pod, state in cached_pods.items():
        if pod in stored.pods[spec.created] and state == stored.read_pod(pod):
            deliveries.append(propose("observe_pod", pod))
        else:
            deliveries.append(propose("deliver_pod", pod, is_created=True, **state._asdict()))
    return deliveries


def _list_status_deliveries(stored: StoredJob, cached_job: Object | None) -> list[Proposal]:
    listed = list_successes(cached_job)
    succeeded = count_successes(cached_job)
    if listed == list_successes(stored.job) and succeeded == count_successes(stored.job):
        return [("observe_status", {"c": CONTROLLER})]
    # The specification delivers a stale status pod by pod. What its number has beyond its pods was counted twice.
    counted = {*stored.counted[:succeeded]}
    pods = sorted({*listed, *stored.list_reported()})
    return [
        *(propose("deliver_status", pod, is_listed=pod in listed, is_counted=pod in counted) for pod in pods),
        ("deliver_recounts", {"c": CONTROLLER, "number": succeeded - len(counted)}),
    ]


def name_decision(stored: StoredJob, request: Request, cached: CachedPod | None) -> str:
    """Return the decision of models/job/actions.py that is behind a request, given what the controller has cached of its pod.

    A request does not say why it was sent, and three decisions remove a finalizer. This picks the one that fits best. If the
    request was wrong, a guard of that decision fails.
    """
    kind, pod = request
    is_listed = pod in list_successes(stored.job)
    if kind is spec.creating:
        return "create"
    if kind is spec.reporting:
        # A success takes two writes of the status: the first lists its UID, and the second moves it into status.succeeded.
        return "count" if is_listed else "list_success"
    if cached is None:
        return "untrack"  # No decision concerns a pod that is not cached, so the guard `has_ended` is to reject the request.
    if cached.is_success and is_listed:
        return "untrack"  # The status has the success, so the finalizer has done its work, even if the Job is over.
    if has(stored.job, "Complete") or _is_given_up(stored.job):
        return "abandon"  # The outcome of the Job is decided, so its pods are released whatever their phase.
    if pod in stored.pods[spec.deleted] and (pod in stored.pods[spec.failed] or not cached.is_ended):
        return "abandon"  # A pod that was deleted before its end counts as failed, and the controller does not wait for it.
    if cached.is_ended:
        return "untrack"  # A failure needs no entry in the specification's status. A success without one fails `is_listed`.
    return "delete_surplus"  # The only reason left for touching an active pod is that there are too many.


class Job(Abstraction):
    """Translates the writes of one Job and its pods into actions of models/job."""

    specification = spec.job
    kinds = ("pods", "jobs")
    progress = Progress(unneeded=frozenset(["one_leader_remains", "names_remain"]))

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._jobs = self.list_versions("jobs")
        self._stored = StoredJob()
        self._batch: set[str] = set()
        """The pods that the present sync has created."""
        self._in_flight: list[Request] = []
        """The requests that are decided, and have not arrived."""
        self._cached: dict[str, CachedPod] = {}
        self._deliveries: list[Proposal] = []
        """What the informers deliver before the next decision. A step without a decision needs no caches."""
        self._prior: Tuples = {}
        self._actions: list[Proposal] = []
        """Those of the present step, so far."""

    def list_uncovered(self) -> list[str]:
        fields = "completions", "parallelism", "completionMode", "suspend"
        specs = {(uid(job), *map(job["spec"].get, fields)) for job in self._jobs}
        is_covered = len(specs) == 1 and all(completions and mode != "Indexed" for _, completions, _, mode, _ in specs)
        return [] if is_covered else ["scripts without exactly one Job that has completions, no indexes, and is not changed"]

    def list_fixed_elements(self) -> Elements:
        wanted = self._jobs[0]["spec"]
        return {spec.Task: range(wanted["completions"]), spec.Lane: range(wanted["parallelism"]), spec.Pod: [NEW]}

    def compute_state(self) -> Tuples:
        stored = self._stored
        pods: Tuples = {field: stored.pods[field] for field in spec.POD_FIELDS}
        return {
            **pods,
            spec.listed: list_successes(stored.job),
            spec.counted: stored.counted,
            spec.recounts: [(count_successes(stored.job) - len({*stored.counted}),)],
            spec.complete: [()] if has(stored.job, "Complete") else [],
            spec.given_up: [()] if _is_given_up(stored.job) else [],
        }

    def get_prior_facts(self) -> Tuples:
        return self._prior

    def resume(self, past: Iterable[Write], _step: object) -> None:
        stored = self._stored
        for write in self.select(past):
            if write.kind == "jobs":
                stored.job = write.value
            else:
                stored.add_pod(uid(write.value), CachedPod.of(write.value), is_terminating=is_deleted(write.value))
        # A status gives only the number of its counted pods, which need not be stored any more.
        stored.counted = [f"counted {number}" for number in range(count_successes(stored.job))]
        stored.add_removed_successes(stored.list_reported())

    def follow(self, writes: Sequence[Write], step: Any) -> Iterator[Proposal]:
        self._actions = []
        self._record_step(writes, step)
        return iter(self._actions)

    def _record_step(self, writes: Sequence[Write], step: Any) -> None:
        if not any(write.kind == "pods" and write.creates for write in writes):
            self._batch.clear()
        self._prior = {}
        for write in writes:
            cache = step.sender_cache
            self._set_caches(cache and cache.pods, cache and cache.jobs)
            responses = cache.responses if cache else ()
            # A script has one process at a time, which gets the response to each status that it has written.
            confirmed = [pod for response in responses for pod in list_successes(response)]
            self._prior = self._compute_prior_facts(self._stored.list_reported() if write.creates else confirmed, responses)
            self._record_write(write)

    # ---- what the controller knows

    def _set_caches(self, pods: Sequence[Object] | None, jobs: Sequence[Object] | None) -> None:
        """Note the cached objects. None stands for a cache that equals the store."""
        self._cached = self._stored.read_pods() if pods is None else {uid(pod): CachedPod.of(pod) for pod in pods}
        job = self._stored.job if jobs is None else next(iter(jobs), None)
        self._deliveries = list_deliveries(self._stored, job, self._cached)

    def _compute_prior_facts(self, confirmed: Iterable[str], responses: Sequence[Object] = ()) -> Tuples:
        """Return what the controller knows from its own requests before the step. Its caches are yet to be delivered."""
        written = [pod for pod in responses if at(pod, "metadata", "uid") in self._cached]
        expected = self._batch - self._cached.keys()
        memory: dict[Any, Iterable[str]] = {
            **dict.fromkeys((*spec.pod_cache.fields, *spec.status_cache.fields), ()),
            spec.confirmed: confirmed,
            spec.expects: expected,
            spec.expects_end: [uid(pod) for pod in written if is_deleted(pod)],
            spec.expects_untracked: [uid(pod) for pod in written if TRACKING not in finalizers(pod)],
        }
        return {
            **{relation: [(CONTROLLER, pod) for pod in pods] for relation, pods in memory.items()},
            **{kind: [pod for other, pod in self._in_flight if other is kind] for kind in ARRIVALS},
            spec.leads: [CONTROLLER],
            spec.expected: [(CONTROLLER, len(expected) + len(self._cached))],  # Each delivery lowers it.
            spec.sees_recounts: [(CONTROLLER, 0)],
        }

    # ---- its requests

    def _record_decision(self, kind: Relation, pod: str) -> None:
        """Put a request in flight, with the decision behind it, unless it is in flight already."""
        if (kind, pod) in self._in_flight:
            return
        decision = name_decision(self._stored, (kind, pod), self._cached.get(pod))
        self._actions += [*self._deliveries, propose(decision, pod)]
        self._deliveries = []
        self._in_flight.append((kind, pod))
        # This one decision sends two requests: the patch of the finalizer, and then the deletion.
        if decision == "delete_surplus" and (spec.deleting, pod) not in self._in_flight:
            self._in_flight.append((spec.deleting, pod))

    def _record_arrival(self, kind: Relation, pod: str) -> None:
        """Let a request arrive at the API server. If it is not in flight, it is decided first."""
        self._record_decision(kind, pod)
        self._in_flight.remove((kind, pod))
        self._actions.append((ARRIVALS[kind], {"p": pod}))

    # ---- the writes

    def _record_write(self, write: Write) -> None:
        if write.kind == "jobs":
            self._record_status(write.value)
        else:
            self._record_pod(write)

    def _record_status(self, job: Object) -> None:
        stored = self._stored
        old = list_successes(stored.job)
        for pod in sorted({*old} ^ {*list_successes(job)}):
            self._record_arrival(spec.reporting, pod)
            if pod in old:
                stored.counted.append(pod)
            else:
                self._actions.append(propose("confirm", pod))
        if has(job, "Complete") and not has(stored.job, "Complete"):
            self._actions.append(("finish", {}))
        if _is_given_up(job) and not _is_given_up(stored.job):
            self._actions.append(("give_up", {}))
        stored.job = job

    def _record_pod(self, write: Write) -> None:
        stored = self._stored
        pod = uid(write.value)
        old = stored.read_pod(pod)
        new = CachedPod.of(write.value)
        is_terminating = write.new is None or is_deleted(write.new)
        if write.new is None:  # A pod is removed only without its finalizer, which its last stored version may still have.
            new = new._replace(is_ended=True, is_untracked=True)
        if write.creates:
            self._batch.add(pod)
            self._record_arrival(spec.creating, pod)
        if new.is_success and not old.is_success:
            self._actions.append(("succeed", {"p": pod}))
        elif new.is_ended and not old.is_ended and not is_terminating:  # A deletion makes a pod fail without this action.
            self._actions.append(("fail", {"p": pod}))
        if is_terminating and pod not in stored.pods[spec.deleted]:
            if (spec.deleting, pod) in self._in_flight:
                self._record_arrival(spec.deleting, pod)
            else:  # The controller has not decided it, so another client has deleted the pod.
                self._actions.append(("evict", {"p": pod}))
        if new.is_untracked and not old.is_untracked:
            self._record_arrival(spec.untracking, pod)
        stored.pods[spec.untracked].discard(pod)  # A finalizer that comes back must show, since no action explains it.
        stored.add_pod(pod, new._replace(is_success=new.is_success or old.is_success), is_terminating=is_terminating)


def _list_broken_hypotheses(model: Model) -> list[Hypothesis]:
    """Before 1.36, a Job that observes its own status late does not wait for it."""
    executions = model.system
    if not isinstance(executions, Executions) or LAG not in executions.kinds:
        return []
    return [] if executions.script.release.has(Behaviour.OWN_WRITES_AWAITED) else [spec.OWN_STATUS]


OF_SCRIPTS = build_script_mapping(Job)._replace(breaks=_list_broken_hypotheses)
