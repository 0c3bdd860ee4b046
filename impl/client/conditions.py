"""Conditions, by which the status of nodes, pods and workloads says what holds."""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from kubeproof.impl.release import Behaviour, Release

Object = dict[str, Any]


class Condition(NamedTuple):
    """`status` is True, False or Unknown."""

    type: str
    status: str
    reason: str = ""
    message: str = ""


def has_condition(value: Object, type_: str) -> bool:
    """Whether a condition of an object is True."""
    conditions = value.get("status", {}).get("conditions") or ()
    return any(each["type"] == type_ and each["status"] == "True" for each in conditions)


def with_conditions(value: Object, wanted: Iterable[Condition], now: str) -> Object:
    """The object with new conditions in its status. The time of the last transition changes only with the status.

    Nothing prevents several conditions of one type. Only the first of them is changed (setConditionInList).
    """
    conditions = [*(value["status"].get("conditions") or ())]
    for each in wanted:
        index = next((index for index, old in enumerate(conditions) if old["type"] == each.type), len(conditions))
        old = conditions[index] if index < len(conditions) else {}
        if all(old.get(name, "") == text for name, text in each._asdict().items()):
            continue
        since = old["lastTransitionTime"] if old.get("status") == each.status and "lastTransitionTime" in old else now
        conditions[index : index + 1] = [
            {name: text for name, text in each._asdict().items() if text} | {"lastTransitionTime": since}
        ]
    return value | {"status": value["status"] | {"conditions": conditions}}


def observe_generation(release: Release, pod: Mapping[str, Any]) -> Object:
    """Return the field that tells which generation of a pod its new status or condition is about, if the release writes it."""
    generation = pod["metadata"].get("generation")
    if generation and release.has(Behaviour.POD_GENERATIONS_OBSERVED):
        return {"observedGeneration": generation}
    return {}
