"""A Job and its pods, in the terms of models/job.py. A new pod gets the first task and the first lane that are free."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, has, is_active, items, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.scripted.abstraction import (
    Abstraction,
    Elements,
    Proposal,
    Tuples,
    of_scripts,
    unary,
)
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.models import job as spec


def _has_succeeded(pod: Object | None) -> bool:
    return bool(at(pod, "status", "phase") == "Succeeded")


def _listed(job: Object | None) -> list[str]:
    return items(job, "status", "uncountedTerminatedPods", "succeeded")


def _is_tracked(pod: Object | None) -> bool:
    return "batch.kubernetes.io/job-tracking" in finalizers(pod)


class Job(Abstraction):
    """All pods that there have been, by their UIDs."""

    specification, kinds = spec.job, ("jobs", "pods")

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._jobs = self.versions("jobs")
        self._job: Object | None = None
        self._pods: dict[str, Object] = {}
        self._tracked: set[str] = set()
        self._tasks: dict[str, int] = {}
        self._lanes: dict[str, int] = {}
        self._counted: list[str] = []

    def leaves_out(self) -> list[str]:
        fields = "completions", "parallelism", "completionMode", "suspend"
        specs = {(uid(job), *map(job["spec"].get, fields)) for job in self._jobs}
        is_covered = len(specs) == 1 and all(completions and mode != "Indexed" for _, completions, _, mode, _ in specs)
        return [] if is_covered else ["scripts without exactly one Job that has completions, no indexes, and is not changed"]

    def fixed(self) -> Elements:
        return {spec.Task: range(self._jobs[0]["spec"]["completions"]), spec.Lane: range(self._jobs[0]["spec"]["parallelism"])}

    def state(self) -> Tuples:
        count = at(self._job, "status", "succeeded") or 0
        return {
            spec.created: unary(self._pods),
            spec.works_on: self._tasks.items(),
            spec.runs_in: self._lanes.items(),
            spec.active: unary(its_uid for its_uid, pod in self._pods.items() if is_active(pod)),
            spec.succeeded: unary(its_uid for its_uid, pod in self._pods.items() if _has_succeeded(pod)),
            spec.tracked: unary(self._tracked),
            spec.listed: unary(_listed(self._job)),
            spec.counted: unary([*self._counted, "no pod"][:count]),
            spec.complete: [()] if has(self._job, "Complete") else [],
        }

    def follow(self, step: Step) -> Iterator[Proposal]:
        if isinstance(write := step.what, Write):
            yield from self._of_job(write) if write.kind == "jobs" else self._of_pod(write)

    def _of_job(self, write: Write) -> Iterator[Proposal]:
        old, self._job = self._job, write.value
        yield from (("list_success", {"p": pod}) for pod in _listed(self._job) if pod not in _listed(old))
        for pod in _listed(old):
            if pod not in _listed(self._job):
                self._counted.append(pod)
                yield "count", {"p": pod}
        if has(self._job, "Complete") and not has(old, "Complete"):
            yield "finish", {}

    def _of_pod(self, write: Write) -> Iterator[Proposal]:
        pod = uid(write.value)
        if write.old is None:
            active = [its_uid for its_uid, other in self._pods.items() if is_active(other)]
            done = [its_uid for its_uid, other in self._pods.items() if _has_succeeded(other)]
            self._tasks[pod] = min({*self.fixed()[spec.Task]} - {self._tasks[other] for other in (*active, *done)}, default=0)
            self._lanes[pod] = min({*self.fixed()[spec.Lane]} - {self._lanes[other] for other in active}, default=0)
            yield "create", {"p": pod, "t": self._tasks[pod], "x": self._lanes[pod]}
        elif is_active(write.old) and not is_active(write.value):
            yield "succeed" if _has_succeeded(write.value) else "fail", {"p": pod}
        if _is_tracked(write.old) and not _is_tracked(write.new):
            yield "untrack", {"p": pod}
        self._pods[pod] = write.value
        self._tracked = self._tracked | {pod} if _is_tracked(write.new) else self._tracked - {pod}


JOB = of_scripts(Job)
