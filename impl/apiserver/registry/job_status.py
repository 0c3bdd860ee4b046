"""The status of a Job: what its controller may say about it (kubernetes, pkg/registry/batch/job, getStatusValidationOptions).

A job ends once, and then keeps its numbers and times.
"""

from collections.abc import Iterator
from itertools import pairwise

from kubeproof.impl.apiserver.checks import at_least
from kubeproof.impl.apiserver.errors import Cause, duplicate, invalid_value, required
from kubeproof.impl.apiserver.strategy import Object

COUNTS = ("active", "succeeded", "failed", "ready", "terminating")
ENDS = {"Complete", "Failed"}
BEFORE = {"Complete": "SuccessCriteriaMet", "Failed": "FailureTarget"}
"""Conditions that announce an end."""


def problems(job: Object, old_job: Object) -> Iterator[Cause]:
    """Problems with a new status."""
    status, old, spec = job["status"], old_job["status"], job["spec"]
    yield from _negative(status)
    yield from _decreased(status, old, spec)
    yield from _uncounted(status.get("uncountedTerminatedPods") or {})
    yield from _times(status, old, spec)
    yield from _indexes(status, old, spec)
    if (status.get("ready") or 0) > (status.get("active") or 0):
        yield invalid_value("status.ready", status.get("ready"), "cannot set more ready pods than active")
    is_now, was = _true(status), _true(old)
    if is_now & ENDS:
        for name in ("active", "terminating"):
            if status.get(name):
                yield invalid_value(f"status.{name}", status[name], f"{name}>0 is invalid for finished job")
        if any((status.get("uncountedTerminatedPods") or {}).values()):
            yield invalid_value("status.uncountedTerminatedPods", None, "must be empty for finished job")
    is_unannounced = any(end in is_now and before not in is_now for end, before in BEFORE.items())
    is_both = {"Complete", "SuccessCriteriaMet"} & is_now and {"Failed", "FailureTarget"} & is_now
    if is_unannounced or is_both or not was & {*ENDS, *BEFORE.values()} <= is_now:
        message = "a job is either complete or failed, which is announced before and cannot be taken back"
        yield invalid_value("status.conditions", sorted(is_now), message)


def check_counters(status: Object) -> Iterator[Cause]:
    """Yield the problems that a status has even without the gate JobManagedBy."""
    yield from _negative(status)
    yield from _uncounted(status.get("uncountedTerminatedPods") or {})


def _negative(status: Object) -> Iterator[Cause]:
    for name in COUNTS:
        yield from at_least(f"status.{name}", status.get(name))


def intervals(text: str, completions: int) -> list[range] | None:
    """The indexes that a text such as 0,3-5 has. None if it is wrong."""
    found = []
    for term in text.split(",") if text else ():
        bounds = [int(each) if each.isascii() and each.isdigit() else completions for each in term.split("-")]
        if len(bounds) > 2 or max(bounds) >= completions or (len(bounds) == 2 and bounds[0] >= bounds[1]):
            return None
        found.append(range(bounds[0], bounds[-1] + 1))
    return None if any(one[-1] >= next_[0] for one, next_ in pairwise(found)) else found


def _true(status: Object, value: str = "True") -> set[str]:
    return {condition["type"] for condition in status.get("conditions") or () if condition.get("status") == value}


def _decreased(status: Object, old: Object, spec: Object) -> Iterator[Cause]:
    """Pods that have ended are counted forever. Only an indexed job that shrinks forgets those beyond its end."""
    shrinks = spec["completionMode"] == "Indexed" and spec.get("completions") == spec["parallelism"]
    for name in ("failed",) if shrinks else ("failed", "succeeded"):
        if (status.get(name) or 0) < (old.get(name) or 0):
            yield invalid_value(f"status.{name}", status.get(name) or 0, f"cannot decrease the {name} counter")


def _uncounted(pods: Object) -> Iterator[Cause]:
    seen: set[str] = set()
    for name in ("succeeded", "failed"):
        for number, uid in enumerate(pods.get(name) or ()):
            path = f"status.uncountedTerminatedPods.{name}[{number}]"
            if not uid:
                yield invalid_value(path, uid, "must not be empty")
            elif uid in seen:
                yield duplicate(path, uid)
            seen.add(uid)


def _times(status: Object, old: Object, spec: Object) -> Iterator[Cause]:
    start, end, is_now, was = status.get("startTime"), status.get("completionTime"), _true(status), _true(old)
    resumes = "Suspended" in was and "Suspended" in _true(status, "False")
    if old.get("startTime") not in (None, start) and not spec.get("suspend") and not resumes:
        yield invalid_value("status.startTime", start, "field is immutable for unsuspended job once set")
    has_changed = bool(is_now & ENDS) != bool(was & ENDS) or start != old.get("startTime")
    if start is None and is_now & ENDS and has_changed and not (spec.get("suspend") and spec.get("completions") == 0):
        yield required("status.startTime", "startTime is required for finished job")
    if end is None:
        if "Complete" in is_now:
            yield required("status.completionTime", "completionTime is required for Complete jobs")
        return
    if old.get("completionTime") not in (None, end):
        yield invalid_value("status.completionTime", end, "field is immutable")
    if "Complete" not in is_now:
        yield invalid_value("status.completionTime", end, "cannot set completionTime when there is no Complete=True condition")
    if start is not None and end < start:
        yield invalid_value("status.completionTime", end, "must be equal to or after `startTime`")


def _indexes(status: Object, old: Object, spec: Object) -> Iterator[Cause]:
    """A change of `completions` may have made indexes wrong that are still there."""
    completions, has_limit = spec.get("completions"), spec.get("backoffLimitPerIndex") is not None
    completed, failed = status.get("completedIndexes") or "", status.get("failedIndexes")
    changed = [name for name in ("completedIndexes", "failedIndexes") if status.get(name) != old.get(name)]
    found = [intervals(text or "", completions or 0) for text in (completed, failed)]
    if "completedIndexes" in changed:
        if completed and spec["completionMode"] != "Indexed":
            yield invalid_value("status.completedIndexes", completed, "cannot be set with the non-indexed completion mode")
        if completions is not None and found[0] is None:
            yield invalid_value("status.completedIndexes", completed, "error parsing completedIndexes")
    if "failedIndexes" in changed:
        if failed is not None and not has_limit:
            yield invalid_value("status.failedIndexes", failed, "cannot be set when backoffLimitPerIndex is null")
        if completions is not None and has_limit and found[1] is None:
            yield invalid_value("status.failedIndexes", failed, "error parsing failedIndexes")
    if changed and any(one[0] <= other[-1] and other[0] <= one[-1] for one in found[0] or () for other in found[1] or ()):
        yield invalid_value("status.failedIndexes", failed, "failedIndexes and completedIndexes overlap")
