"""Writes a value at the path of a design's field, so that the API server accepts the object. No argument is ever changed.

`put` is the inverse of `follow_path`. Validation ties some fields to others, such as the condition Complete of a Job to its
completion time. `complete` adds these, so that samples need not have them.
"""

from collections.abc import Callable, Mapping
from typing import Any

from kubeproof.conformance.designs.checker.paths import Item, Path, follow_path
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, has, items

START = "2026-01-01T00:00:00Z"
"""The time of an object that has not been created yet."""


def format_path(path: Path) -> str:
    """Return a path as a design has it."""
    parts = []
    for step in path:
        if isinstance(step, str):
            parts.append(f'["{step}"]' if "." in step else f".{step}")
        elif isinstance(step, Item):
            parts.append(f"[{step.field}={step.value}]")
        else:
            parts.append("[*]" if step is None else f"[{step}]")
    return "".join(parts).removeprefix(".")


def put(value: Any, path: Path, new: Any, model: Any = None) -> Any:
    """Return a value that has `new` at a path. None removes what is there, and whatever has nothing else in it.

    An item that a list lacks is copied from the same place in the `model`, since it may need further fields.
    """
    if not path:
        return new
    if new is None and follow_path(value, path) is None:
        return value
    step = path[0]
    if isinstance(step, str):
        changed = dict(value) if isinstance(value, dict) else {}
        changed[step] = put(changed.get(step), path[1:], new, follow_path(model, (step,)))
        if changed[step] is None:
            del changed[step]
        return changed or None
    members = [*value] if isinstance(value, list) else []
    if step is None:
        return _put_each(members, path[1:], new or [], follow_path(model, (0,))) or None
    return _put_item(members, step, path[1:], new, follow_path(model, (step,))) or None


def _put_item(members: list[Any], step: int | Item, rest: Path, new: Any, model: Any) -> list[Any]:
    old = follow_path(members, (step,))
    key = {step.field: step.value} if isinstance(step, Item) else {}
    changed = put(old or model or key, rest, new, model)
    if key and isinstance(changed, dict):
        changed = key | changed
    if old is None:
        return [*members, changed]
    position = members.index(old)
    # An item that is found by a key stands for its field, if that is all it has, or is the effect that a taint must have.
    if changed is None or (new is None and (changed == key or rest in ((*key,), ("effect",)))):
        return members[:position] + members[position + 1 :]
    members[position] = changed
    return members


def _put_each(members: list[Any], rest: Path, wanted: list[Any], model: Any) -> list[Any]:
    """Return the items of a list after those with unwanted values are removed, and one for each missing value is added."""
    if None in rest:
        # The values of nested lists do not say to which outer item they belong, so the first gets them all.
        first, *others = members or [model]
        changed = [put(first, rest, wanted, model), *(put(each, rest, None) for each in others)]
        return [each for each in changed if each is not None]
    kept = [each for each in members if follow_path(each, rest) in (None, *wanted)]
    present = [follow_path(each, rest) for each in kept]
    return kept + [put(model, rest, each) for each in wanted if each not in present]


def rename(value: Object, namespace: str, name: str) -> Object:
    """Return an object with another name, and in another namespace if one is given."""
    return value | {"metadata": value["metadata"] | {"name": name} | ({"namespace": namespace} if namespace else {})}


def make_patch(old: Object, new: Object) -> Object:
    """Return the merge patch that turns one object into another."""
    patch: Object = {}
    for key in old | new:
        if old.get(key) == new.get(key):
            continue
        if isinstance(old.get(key), dict) and isinstance(new.get(key), dict):
            patch[key] = make_patch(old[key], new[key])
        else:
            patch[key] = new.get(key)
    return patch


def complete(old: Object, new: Object) -> Object:
    """Return a changed object with the further changes that validation demands."""
    function = _COMPLETIONS.get(new["kind"])
    return function(old, new) if function else new


def _complete_job(_old: Object, job: Object) -> Object:
    """A Job ends after an interim condition, has no pods then, and says when it ended (batch/validation, ValidateJobStatus)."""
    time = job["metadata"].get("creationTimestamp") or START
    for final, interim in ("Complete", "SuccessCriteriaMet"), ("Failed", "FailureTarget"):
        if not has(job, final):
            continue
        job = put(job, ("status", "conditions", Item("type", interim), "status"), "True")
        times: list[Path] = [("startTime",), ("conditions", Item("type", final), "lastTransitionTime")]
        if final == "Complete":
            times.append(("completionTime",))
        for path in times:
            job = put(job, ("status", *path), follow_path(job["status"], path) or time)
        for count in "active", "ready", "terminating", "uncountedTerminatedPods":
            job = put(job, ("status", count), None)
    return job


def _complete_node(_old: Object, node: Object) -> Object:
    """A taint has an effect."""
    taints = [{"effect": "NoExecute"} | taint for taint in items(node, "spec", "taints")]
    return put(node, ("spec", "taints"), taints or None) if taints != items(node, "spec", "taints") else node


def _complete_pod(old: Object, pod: Object) -> Object:
    """A pod's address is also the first of its addresses."""
    address = at(pod, "status", "podIP")
    if address == at(old, "status", "podIP"):
        return pod
    completed: Object = put(pod, ("status", "podIPs"), address and [{"ip": address}])
    return completed


def _complete_endpoints(_old: Object, endpoints: Object) -> Object:
    """A subset has addresses."""
    subsets = [each for each in items(endpoints, "subsets") if each.get("addresses") or each.get("notReadyAddresses")]
    completed: Object = put(endpoints, ("subsets",), subsets or None)
    return completed


def _complete_workload(_old: Object, workload: Object) -> Object:
    """Only a rolling update has parameters."""
    for strategy in "strategy", "updateStrategy":
        if at(workload, "spec", strategy, "type") not in (None, "RollingUpdate"):
            workload = put(workload, ("spec", strategy, "rollingUpdate"), None)
    return workload


_COMPLETIONS: Mapping[str, Callable[[Object, Object], Object]] = {
    "Job": _complete_job,
    "Node": _complete_node,
    "Pod": _complete_pod,
    "Endpoints": _complete_endpoints,
    "Deployment": _complete_workload,
    "StatefulSet": _complete_workload,
}
