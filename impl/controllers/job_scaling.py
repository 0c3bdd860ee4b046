"""The pods that a Job creates and deletes while it goes on (pkg/controller/job, manageJob)."""

from collections.abc import Generator, Sequence
from itertools import islice
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import PODS, Object, create, delete_by_name, patch_by_name
from kubeproof.impl.client.view import key_of
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.batches import create_slowly
from kubeproof.impl.controllers.deletion_order import by_progress
from kubeproof.impl.controllers.job_pods import (
    FINALIZER,
    INDEX,
    Backoff,
    failures_after,
    index_backoff,
    index_of,
    is_indexed,
    is_tracked,
    waits_for_the_end,
)
from kubeproof.impl.controllers.job_progress import Progress
from kubeproof.impl.controllers.pods import is_ready, is_terminating, pod_of

BURST = 500
"""The most pods that one step creates or deletes."""
INDEX_VARIABLE = "JOB_COMPLETION_INDEX"
PREFIX_MAX = 58


class Outcome(NamedTuple):
    """The changes of a step. `problem` is the message of a failure."""

    created: int = 0
    deleted: tuple[Object, ...] = ()
    after_s: float | None = None
    problem: str = ""
    unready: int = 0
    """The ready pods whose deletion was sent. They no longer count as ready, even if it has failed."""


Scaling = Generator[Request, Response, Outcome]


def scale(progress: Progress, backoff: Backoff, now: float) -> Scaling:
    """Delete the pods that are too much, or create those that are missing, unless they have to wait after a failure."""
    job, active = progress.job, progress.active
    if job["spec"].get("suspend"):
        return (yield from remove(active))
    wanted = _wanted(progress)
    if surplus := _surplus(progress, len(active) - wanted):
        return (yield from remove(surplus[:BURST]))
    terminating = sum(map(is_terminating, progress.pods)) if waits_for_the_end(job) else 0
    missing = min(wanted - len(active) - terminating, BURST)
    if missing <= 0:
        return Outcome()
    if not progress.has_limit_per_index and (wait := backoff.remaining_s(now)):
        return Outcome(after_s=wait)
    if not is_indexed(job):
        return (yield from _create(job, [_new_pod(job)] * missing))
    indexes = _next_indexes(progress, missing)
    waits = {index: index_backoff(progress.last_failures.get(index)).remaining_s(now) for index in indexes}
    if waits and min(waits.values()) > 0:
        return Outcome(after_s=min(waits.values()))
    return (yield from _create(job, [_new_indexed_pod(progress, index) for index in indexes if not waits[index]]))


def may_have_surplus(progress: Progress) -> bool:
    """Whether `scale` may have to choose among these pods, or among a part of them."""
    return is_indexed(progress.job) or len(progress.active) > min(_wanted(progress), progress.job["spec"]["parallelism"])


def _wanted(progress: Progress) -> int:
    """How many pods are to run now. Without completions, the first success means that no new ones are needed."""
    parallelism = int(progress.job["spec"]["parallelism"])
    if progress.completions is None:
        return len(progress.active) if progress.succeeded else parallelism
    return max(0, min(parallelism, progress.completions - progress.succeeded))


def remove(pods: Sequence[Object]) -> Scaling:
    """Delete pods that are not to count as failed: each loses its finalizer first."""
    deleted, problem, unready = [], "", 0
    for pod in pods:
        response = (yield untracked(pod)) if is_tracked(pod) else None
        if response is None or response.code < 400:
            response = yield delete_by_name(PODS.path(*key_of(pod)))
            unready += is_ready(pod)
        if response.code < 400 or response.code == 404:
            deleted.append(pod)
        else:
            problem = problem or str(response.body.get("message"))
    return Outcome(deleted=tuple(deleted), problem=problem, unready=unready)


def untracked(pod: Object) -> Request:
    """Take the finalizer from a pod (removeTrackingFinalizerPatch)."""
    return patch_by_name(PODS.path(*key_of(pod)), {"metadata": {"$deleteFromPrimitiveList/finalizers": [FINALIZER]}})


def _surplus(progress: Progress, at_least: int) -> list[Object]:
    """The pods to delete: those without an index of their own, then those that have done the least."""
    surplus: list[Object] = []
    left = progress.active
    if is_indexed(progress.job):
        best = {index_of(pod): pod for pod in by_progress(progress.active)}
        left = [pod for index, pod in best.items() if 0 <= index < progress.job["spec"]["completions"]]
        kept = {pod["metadata"]["uid"] for pod in left}
        surplus = [pod for pod in progress.active if pod["metadata"]["uid"] not in kept]
    return surplus + by_progress(left)[: max(0, at_least - len(surplus))]


def _next_indexes(progress: Progress, missing: int) -> list[int]:
    """The lowest indexes that are neither done, nor given up, nor worked on."""
    busy = [pod for pod in progress.pods if is_terminating(pod)] if waits_for_the_end(progress.job) else []
    others = progress.succeeded_indexes | progress.failed_indexes | set(map(index_of, [*progress.active, *busy]))
    free = (index for index in range(progress.job["spec"]["completions"]) if index not in others)
    return [*islice(free, missing)]


def _create(job: Object, pods: Sequence[Object]) -> Scaling:
    requests = [create(PODS.path(job["metadata"]["namespace"]), pod) for pod in pods]
    created, problem = yield from create_slowly(requests)
    # Without a problem, manageJob also counts the pods that a terminating namespace has rejected.
    return Outcome(created=len(created if problem else requests), problem=problem)


def _new_pod(job: Object, prefix: str = "") -> Object:
    pod = pod_of(job["spec"]["template"], job, prefix)
    if not is_tracked(pod):
        pod["metadata"]["finalizers"] = [*pod["metadata"].get("finalizers", ()), FINALIZER]
    return pod


def _new_indexed_pod(progress: Progress, index: int) -> Object:
    """A pod that finds its index in a label, an annotation, its hostname and an environment variable."""
    job, suffix = progress.job, f"-{index}-"
    pod = _new_pod(job, job["metadata"]["name"][: PREFIX_MAX - len(suffix)] + suffix)
    own = {INDEX: str(index)}
    annotations = (pod["metadata"].get("annotations") or {}) | own
    if progress.has_limit_per_index:
        annotations |= failures_after(job, progress.last_failures.get(index))
    containers = {
        name: [*map(_with_index, pod["spec"][name])] for name in ("initContainers", "containers") if pod["spec"].get(name)
    }
    metadata = pod["metadata"] | {"labels": labels_of(pod) | own, "annotations": annotations}
    return {"metadata": metadata, "spec": pod["spec"] | containers | {"hostname": f"{job['metadata']['name']}-{index}"}}


def _with_index(container: Object) -> Object:
    variables = container.get("env") or []
    if any(each["name"] == INDEX_VARIABLE for each in variables):
        return container
    source = {"fieldRef": {"fieldPath": f"metadata.labels['{INDEX}']"}}
    return container | {"env": [*variables, {"name": INDEX_VARIABLE, "valueFrom": source}]}
