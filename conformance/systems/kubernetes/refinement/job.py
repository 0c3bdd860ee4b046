"""The refinement mapping from a Job and its pods to models/job.py.

The specification proves that a Job keeps to its parallelism and completions, and counts each success once. To avoid arithmetic,
it has each pod work on one of `completions` tasks, in one of `parallelism` lanes. The mapping (see abstraction.py) gives a new
pod the first free task and lane. If none is free it picks a used one, so that the specification rejects the step.

It serves both scripts and the failover model.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.model.failover.items import OUTAGES
from kubeproof.conformance.systems.kubernetes.model.failover.users import DELETIONS, SCALINGS
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, has, is_active, items, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import build_failover_mapping, list_uncovered_settings
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.models import job as spec

TRACKING = "batch.kubernetes.io/job-tracking"


def _get_uncounted_successes(job: Object | None) -> list[str]:
    return items(job, "status", "uncountedTerminatedPods", "succeeded")


def _get_succeeded_count(job: Object | None) -> int:
    return at(job, "status", "succeeded") or 0


class Job(Abstraction):
    """Tracks one Job, and all pods that it has ever had, by their UIDs."""

    specification = spec.job
    kinds = ("pods", "jobs")

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._jobs = self.list_versions("jobs")
        self._job: Object | None = None
        self._tasks: dict[str, int] = {}
        self._lanes: dict[str, int] = {}
        self._active: set[str] = set()
        self._succeeded: set[str] = set()
        self._tracked: set[str] = set()
        self._counted: list[str] = []

    def list_uncovered(self) -> list[str]:
        fields = "completions", "parallelism", "completionMode", "suspend"
        specs = {(uid(job), *map(job["spec"].get, fields)) for job in self._jobs}
        is_covered = len(specs) == 1 and all(completions and mode != "Indexed" for _, completions, _, mode, _ in specs)
        return [] if is_covered else ["scripts without exactly one Job that has completions, no indexes, and is not changed"]

    def list_fixed_elements(self) -> Elements:
        return {spec.Task: range(self._jobs[0]["spec"]["completions"]), spec.Lane: range(self._jobs[0]["spec"]["parallelism"])}

    def compute_state(self) -> Tuples:
        return {
            spec.created: self._tasks,
            spec.works_on: self._tasks.items(),
            spec.runs_in: self._lanes.items(),
            spec.active: self._active,
            spec.succeeded: self._succeeded,
            spec.tracked: self._tracked,
            spec.listed: _get_uncounted_successes(self._job),
            # If the status counts too many successes, the extra element makes the state differ from the specification's.
            spec.counted: [*self._counted, "no pod"][: _get_succeeded_count(self._job)],
            spec.complete: [()] if has(self._job, "Complete") else [],
        }

    def explain(self, write: Write) -> Iterator[Proposal]:
        return self._explain_job_write(write) if write.kind == "jobs" else self._explain_pod_write(write)

    def _explain_job_write(self, write: Write) -> Iterator[Proposal]:
        old = self._job
        self._job = write.value
        if write.creates:
            # A Job may be followed from the midst of its life, when the pods of its successes are no longer stored.
            self._counted = [f"counted {number}" for number in range(_get_succeeded_count(self._job))]
            for pod in (*self._counted, *_get_uncounted_successes(self._job)):
                self._tasks.setdefault(pod, self._find_free_task())
                self._succeeded.add(pod)
        for pod in _get_uncounted_successes(self._job):
            if pod not in _get_uncounted_successes(old):
                yield "list_success", {"p": pod}
        for pod in _get_uncounted_successes(old):
            if pod not in _get_uncounted_successes(self._job):
                self._counted.append(pod)
                yield "count", {"p": pod}
        if has(self._job, "Complete") and not has(old, "Complete"):
            yield "finish", {}

    def _explain_pod_write(self, write: Write) -> Iterator[Proposal]:
        pod = uid(write.value)
        if write.creates:
            self._tasks[pod] = self._find_free_task()
            self._lanes[pod] = min(
                {*self.list_fixed_elements()[spec.Lane]} - {self._lanes[other] for other in self._active}, default=0
            )
            self._active.add(pod)
            self._tracked.add(pod)
            yield "create", {"p": pod, "t": self._tasks[pod], "x": self._lanes[pod]}
        if at(write.new, "status", "phase") == "Succeeded" and pod not in self._succeeded:
            self._succeeded.add(pod)
            self._active.discard(pod)
            yield "succeed", {"p": pod}
        if pod in self._active and not (write.new and is_active(write.new)):
            self._active.remove(pod)
            yield "fail", {"p": pod}
        if pod in self._tracked and TRACKING not in finalizers(write.new):
            self._tracked.remove(pod)
            yield "untrack", {"p": pod}

    def _find_free_task(self) -> int:
        return min(
            {*self.list_fixed_elements()[spec.Task]} - {self._tasks[pod] for pod in self._active | self._succeeded}, default=0
        )


OF_SCRIPTS = build_script_mapping(Job)
OF_FAILOVER = build_failover_mapping(Job, lambda cluster: list_uncovered_settings(cluster, "job", DELETIONS, SCALINGS, OUTAGES))
"""In the specification, a pod that is being deleted cannot succeed any more."""
