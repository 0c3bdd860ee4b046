"""Recognises the situations between an owner and its dependents, each with the kinds for which a step has led to it.

Each controller has code of its own for them, so a plan for one kind says nothing about another.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import product
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, controller, has_ended, is_deleted, uid

State = defaultdict[str, dict[str, Object]]
"""The objects by their resource and their name."""

WORKLOADS = ("cronjobs", "daemonsets", "deployments", "jobs", "replicasets", "replicationcontrollers", "statefulsets")


class Passage(NamedTuple):
    """The states at two successive rests, and what has happened between them that neither shows."""

    before: State
    after: State
    deleted: Sequence[Object]
    """The objects that the plan has deleted."""
    refused: Sequence[Object]
    """The new objects that admission has refused."""


def edit_changes_two_fields(passage: Passage) -> Iterator[str]:
    """One write changes several fields of a spec. A Deployment and a StatefulSet take other paths if they also shrink."""
    for old, new in _list_edits(passage):
        changed = [field for field in new["spec"] if old["spec"].get(field) != new["spec"][field]]
        if len(changed) > 1 and new["metadata"]["generation"] == old["metadata"]["generation"] + 1:
            shrinks = new["kind"] in ("Deployment", "StatefulSet") and new["spec"]["replicas"] < old["spec"]["replicas"]
            yield f"{new['kind']} that shrinks" if shrinks else new["kind"]


def pod_follows_reshaped_template(passage: Passage) -> Iterator[str]:
    """A template gains some fields and loses others, and its workload gets a new pod."""
    for old, new in _list_edits(passage):
        former, present = [{*_list_paths(_get_template(each))} for each in (old, new)]
        if former - present and present - former and any(_find_workload(pod, passage.after) is new for pod in _list_new(passage)):
            yield new["kind"]


def pod_of_old_revision_returns(passage: Passage) -> Iterator[str]:
    """A new pod lacks a field that the template of its workload has."""
    for pod in _list_new(passage):
        if (owner := _find_workload(pod, passage.after)) and {*_list_paths(_get_template(owner))} - {*_list_paths(pod)}:
            yield owner["kind"]


def user_deletes_dependent(passage: Passage) -> Iterator[str]:
    """The plan deletes an object that a controller has made."""
    for value in passage.deleted:
        if owner := _find_maker(value, passage.before):
            yield f"{value['kind']} of {owner['kind']}"


def owner_goes_on_beside_pod(passage: Passage) -> Iterator[str]:
    """A pod stays terminating or ended, while its workload creates or deletes another."""
    before, after = [{uid(pod): pod for pod in state["pods"].values()} for state in (passage.before, passage.after)]
    spared = before.keys() - map(uid, passage.deleted)
    gone = [before[each] for each in spared if not is_deleted(before[each]) and (each not in after or is_deleted(after[each]))]
    changes = [*product(["creates"], _list_new(passage)), *product(["deletes"], gone)]
    for pod, (verb, other) in product(before.values(), changes):
        owner = _find_workload(pod, passage.after)
        if owner and pod is not other and uid(pod) in after and _find_workload(other, passage.after) is owner:
            if has_ended(pod):
                yield f"{owner['kind']} {verb} beside an ended one"
            elif is_deleted(pod) and not has_ended(after[uid(pod)]):
                yield f"{owner['kind']} {verb} beside a terminating one"


def dependent_is_refused(passage: Passage) -> Iterator[str]:
    """Admission refuses something other than a pod to a workload that has already made dependents."""
    for value in passage.refused:
        if value["kind"] != "Pod" and (owner := _find_maker(value, passage.before)):
            yield f"{value['kind']} of {owner['kind']}"


def _list_edits(passage: Passage) -> Iterator[tuple[Object, Object]]:
    for resource in WORKLOADS:
        for name, new in passage.after[resource].items():
            old = passage.before[resource].get(name)
            if old and uid(old) == uid(new) and not controller(new):
                yield old, new


def _list_new(passage: Passage) -> list[Object]:
    earlier = {*map(uid, passage.before["pods"].values())}
    return [pod for pod in passage.after["pods"].values() if uid(pod) not in earlier]


def _get_template(owner: Object) -> Object:
    template: Object = (at(owner, "spec", "jobTemplate") or owner)["spec"]["template"]
    return template


def _list_paths(value: Any) -> Iterator[tuple[str | int, ...]]:
    """Yield the paths of the fields that have a value."""
    if isinstance(value, dict | list):
        for key, child in value.items() if isinstance(value, dict) else enumerate(value):
            yield from ((key, *path) for path in _list_paths(child))
    elif value is not None:
        yield ()


def _find_workload(value: Object, state: State) -> Object | None:
    """Return the topmost controller of an object."""
    owner = _find_controller(value, state)
    return owner and (_find_workload(owner, state) or owner)


def _find_controller(value: Object, state: State) -> Object | None:
    return next((each for values in state.values() for each in values.values() if uid(each) == controller(value)), None)


def _find_maker(value: Object, state: State) -> Object | None:
    """Return the object for which a controller has made another. Not every dependent has a reference to it."""
    name = value["metadata"].get("name", "")
    match value["kind"], name:
        case "Endpoints", _:
            service = state["services"].get(name)
            return service if at(service, "spec", "selector") else None
        case ("ServiceAccount", "default") | ("ConfigMap", "kube-root-ca.crt"):
            return state["namespaces"].get(value["metadata"]["namespace"])
        case "PersistentVolumeClaim", _ if not controller(value):
            return next((each for set_name, each in state["statefulsets"].items() if f"-{set_name}-" in name), None)
    return _find_controller(value, state)


OF_DEPENDENTS = (
    edit_changes_two_fields,
    pod_follows_reshaped_template,
    pod_of_old_revision_returns,
    user_deletes_dependent,
    owner_goes_on_beside_pod,
    dependent_is_refused,
)
