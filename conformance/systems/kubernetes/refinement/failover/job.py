"""A Job and its pods, write by write, in the terms of models/job.py. A pod gets the first free task and lane."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from kubeproof.conformance.systems.kubernetes.model.failover.items import OUTAGES, Item
from kubeproof.conformance.systems.kubernetes.model.failover.state import State
from kubeproof.conformance.systems.kubernetes.model.failover.steps import DELETIONS, SCALINGS, Move
from kubeproof.conformance.systems.kubernetes.model.failover.system import Cluster
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import of
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import (
    Explained,
    Proposal,
    Tuples,
    of_failover,
    other_writers,
    pods_of,
)
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.requests import JOBS
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.pods import is_active, phase
from kubeproof.models import job as spec


class _Job:
    """The state of the specification. Pods that the status has counted are no longer stored, and get numbers."""

    def __init__(self, state: State) -> None:
        (self._job,) = of(state.items, JOBS.plural)
        self.tasks, self.lanes = (range(self._job.value["spec"][name]) for name in ("completions", "parallelism"))
        pods = {uid: pod.value for uid, pod in pods_of(state).items()}
        self._counted = [f"counted {number}" for number in range(self._count())]
        self._active = {uid for uid, pod in pods.items() if is_active(pod)}
        self._tracked = {uid for uid, pod in pods.items() if is_tracked(pod)}
        self._succeeded = {*self._counted, *self._listed(), *[uid for uid, pod in pods.items() if phase(pod) == "Succeeded"]}
        self.created = {*pods, *self._succeeded}
        self._task = {uid: number for number, uid in enumerate(sorted(self._active | self._succeeded))}
        self._lane = {uid: number for number, uid in enumerate(sorted(self._active))}

    def tuples(self) -> Tuples:
        """Return the present state."""
        return {
            spec.created: [*self.created],
            spec.works_on: [*self._task.items()],
            spec.runs_in: [*self._lane.items()],
            spec.active: [*self._active],
            spec.succeeded: [*self._succeeded],
            spec.tracked: [*self._tracked],
            spec.listed: self._listed(),
            spec.counted: [*self._counted, "no pod"][: self._count()],
            spec.complete: [()] if has_condition(self._job.value, "Complete") else [],
        }

    def of_job(self, job: Item) -> Iterator[Proposal]:
        """Follow a write of the Job."""
        listed, was_complete, self._job = self._listed(), has_condition(self._job.value, "Complete"), job
        yield from (("list_success", {"p": uid}) for uid in self._listed() if uid not in listed)
        for uid in [uid for uid in listed if uid not in self._listed()]:
            self._counted.append(uid)
            yield "count", {"p": uid}
        if has_condition(job.value, "Complete") and not was_complete:
            yield "finish", {}

    def of_pod(self, uid: str, pod: Item | None) -> Iterator[Proposal]:
        """Follow a write of a pod."""
        if uid not in self.created:
            task = self._task[uid] = _free(self.tasks, [self._task[each] for each in self._active | self._succeeded])
            lane = self._lane[uid] = _free(self.lanes, [self._lane[each] for each in self._active])
            for some in (self.created, self._active, self._tracked):
                some.add(uid)
            yield "create", {"p": uid, "t": task, "x": lane}
        if pod is not None and phase(pod.value) == "Succeeded" and uid not in self._succeeded:
            self._succeeded.add(uid)
            self._active.discard(uid)
            yield "succeed", {"p": uid}
        if uid in self._active and (pod is None or not is_active(pod.value)):
            self._active.remove(uid)
            yield "fail", {"p": uid}
        if uid in self._tracked and (pod is None or not is_tracked(pod.value)):
            self._tracked.remove(uid)
            yield "untrack", {"p": uid}

    def _listed(self) -> list[str]:
        return [*self._job.value["status"].get("uncountedTerminatedPods", {}).get("succeeded", ())]

    def _count(self) -> int:
        return int(self._job.value["status"].get("succeeded", 0))


def _free(places: range, taken: Collection[int]) -> int:
    return next((each for each in places if each not in taken), 0)


def _explain(before: State, move: Move, _after: State) -> Explained:
    assert move.effect is not None
    job, calls = _Job(before), list[Proposal]()
    first = job.tuples()
    for each in move.effect.exchanges:
        written = each.served.after or each.before
        if written is not None and each.has_changed and written.collection in (JOBS.plural, "pods"):
            calls += job.of_pod(written.uid, each.served.after) if written.collection == "pods" else job.of_job(written)
    return Explained({spec.Pod: job.created, spec.Task: job.tasks, spec.Lane: job.lanes}, first, calls, job.tuples())


def _leaves_out(cluster: Cluster) -> list[str]:
    """In the specification, a pod that is being deleted cannot succeed any more."""
    if cluster.settings.workload.resource != JOBS:
        return ["other workloads than job"]
    return other_writers(cluster) + [each for each in (DELETIONS, SCALINGS, OUTAGES) if each in cluster.settings.allowed]


JOB = of_failover(spec.job, _explain, _leaves_out)
