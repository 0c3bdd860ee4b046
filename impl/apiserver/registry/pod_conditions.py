"""Conditions in the status of objects."""

from collections.abc import Mapping

from kubeproof.impl.apiserver.strategy import Object


def set_condition(status: Object, condition: Mapping[str, str], now: str) -> None:
    """Add a condition, or replace the one of its type, which keeps its time unless its status changes."""
    conditions = status.setdefault("conditions", [])
    new: Object = {"lastTransitionTime": now, **condition}
    for number, old in enumerate(conditions):
        if old["type"] == condition["type"]:
            if old["status"] == condition["status"]:
                new["lastTransitionTime"] = old.get("lastTransitionTime")
            conditions[number] = new
            return
    conditions.append(new)
