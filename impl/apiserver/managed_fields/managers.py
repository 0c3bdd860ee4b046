"""The entries of metadata.managedFields (apimachinery, pkg/util/managedfields/internal/managedfields.go)."""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.managed_fields.field_sets import FieldSet, union

UPDATERS_MAX = 10
ANCIENT = "ancient-changes"
"""The manager of changes whose managers are forgotten."""


class Manager(NamedTuple):
    """Manager of fields, and its operation. One that applies is the same in all versions of a kind."""

    operation: str
    name: str
    version: str = ""
    subresource: str = ""

    def __str__(self) -> str:
        shown = f'"{self.name}"' + (f' with subresource "{self.subresource}"' if self.subresource else "")
        return shown if self.operation == "Apply" else f"{shown} using {self.version}"


class Owned(NamedTuple):
    """The fields of a manager, and when it last changed something."""

    fields: FieldSet
    version: str
    time: str | None = None


Managers = dict[Manager, Owned]


def are_readable(entries: Iterable[Mapping[str, Any]]) -> bool:
    """Whether the entries that a client has sent are like those of the server."""
    return all(
        entry.get("operation") in ("Apply", "Update")
        and entry.get("apiVersion")
        and entry.get("fieldsType") == "FieldsV1"
        and _is_set(entry.get("fieldsV1") or {})
        for entry in entries
    )


def _is_set(fields: Any) -> bool:
    return isinstance(fields, dict) and all((key == "." or key[1:2] == ":") and _is_set(below) for key, below in fields.items())


def decoded(entries: Iterable[Mapping[str, Any]]) -> Managers:
    """The managers of an object."""
    managers = {}
    for entry in entries:
        operation, version = entry["operation"], entry["apiVersion"]
        manager = Manager(
            operation, entry.get("manager", ""), "" if operation == "Apply" else version, entry.get("subresource", "")
        )
        managers[manager] = Owned(entry.get("fieldsV1") or {}, version, entry.get("time"))
    return managers


def encoded(managers: Managers) -> list[dict[str, Any]]:
    """The entries of managers: first those that apply, each in the order of their times."""
    order = sorted(managers, key=lambda manager: (manager.operation, managers[manager].time or "", manager))
    return [entry_of(manager, managers[manager]) for manager in order]


def entry_of(manager: Manager, owned: Owned) -> dict[str, Any]:
    """The entry of a manager."""
    shown: dict[str, Any] = {"manager": manager.name, "operation": manager.operation, "apiVersion": owned.version}
    shown["fieldsType"], shown["fieldsV1"] = "FieldsV1", owned.fields
    if owned.time:
        shown["time"] = owned.time
    if manager.subresource:
        shown["subresource"] = manager.subresource
    return shown


def unite_oldest(managers: Managers) -> None:
    """Let at most ten managers have updated something: the changes of the oldest become those of one (capmanagers.go)."""
    if len(managers) <= UPDATERS_MAX:
        return
    updaters = sorted(
        (each for each in managers if each.operation == "Update"), key=lambda each: (managers[each].time or "", each)
    )
    first: dict[str, Manager] = {}
    for each in updaters:
        version, ancient = managers[each].version, Manager("Update", ANCIENT, managers[each].version)
        if sum(manager.operation == "Update" for manager in managers) <= UPDATERS_MAX:
            return
        if first.setdefault(version, each) is not each:
            older, newer = managers.pop(ancient if ancient in managers else first[version]), managers.pop(each)
            managers[ancient] = Owned(union(newer.fields, older.fields), version, newer.time)
