"""Columns of tables, and the texts that several kinds have in their cells."""

from collections.abc import Callable, Iterable, Mapping
from datetime import datetime
from math import inf
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.strategy import Object

Cell = Callable[[Object, str], Any]
"""The text or number of an object at a time, which is written as metadata has it."""
NONE, UNSET, UNKNOWN = "<none>", "<unset>", "<unknown>"


class Column(NamedTuple):
    """`kubectl get` prints columns of priority 1 with `-o wide` only."""

    name: str
    cell: Cell
    type: str = "string"
    format: str = ""
    priority: int = 0

    def definition(self) -> Object:
        """The column as a table describes it."""
        return {"name": self.name, "type": self.type, "format": self.format, "description": "", "priority": self.priority}


Layout = tuple[Column, ...]


def at(value: Any, path: str, default: Any = None) -> Any:
    """The field at a path such as spec.replicas. A field that is missing or null has the default."""
    for name in path.split("."):
        value = value.get(name) if isinstance(value, dict) else None
    return default if value is None else value


def field(path: str, default: Any = "") -> Cell:
    """A cell that shows a field as it is."""
    return lambda value, _: at(value, path, default)


def number(name: str, path: str) -> Column:
    """A column with a number."""
    return Column(name, field(path, 0), "integer")


def text(name: str, path: str, default: str = "") -> Column:
    """A column with a text."""
    return Column(name, field(path, default))


def length(path: str) -> Cell:
    """A cell that shows how many elements a list has."""
    return lambda value, _: len(at(value, path, ()))


def wide(column: Column) -> Column:
    """The column, printed with `-o wide` only."""
    return column._replace(priority=1)


# ---- times (apimachinery, pkg/util/duration)

_UNITS = {"s": 1, "m": 60, "h": 3600, "d": 86_400, "y": 365 * 86_400}
_PRECISION = (
    (2 * 60, "s"),
    (10 * 60, "ms"),
    (3 * 3600, "m"),
    (8 * 3600, "hm"),
    (48 * 3600, "h"),
    (8 * 86_400, "dh"),
    (2 * 365 * 86_400, "d"),
    (8 * 365 * 86_400, "yd"),
    (inf, "y"),
)
"""The units in which durations below a limit are shown."""


def duration(seconds: int) -> str:
    """A duration for people: 90s, 5m30s, 7d2h."""
    if seconds < -1:
        return "<invalid>"
    rest, shown = max(seconds, 0), ""
    for unit in next(units for limit, units in _PRECISION if rest < limit):
        count, rest = divmod(rest, _UNITS[unit])
        if count or not shown:
            shown += f"{count}{unit}"
    return shown


def between(start: str, end: str) -> str:
    """The duration between two times."""
    return duration(int((datetime.fromisoformat(end) - datetime.fromisoformat(start)).total_seconds()))


def since(path: str, default: str = UNKNOWN) -> Cell:
    """A cell that shows how long ago the time in a field was."""
    return lambda value, now: between(time, now) if (time := at(value, path)) else default


# ---- labels, selectors, containers


def labels(values: Mapping[str, str]) -> str:
    """Labels such as a=b,c=d."""
    return ",".join(f"{key}={values[key]}" for key in sorted(values)) or NONE


def selector(value: Mapping[str, Any]) -> str:
    """A LabelSelector as `kubectl get --selector` reads it, or "" if it has no requirements."""
    terms = [(key, f"{key}={label}") for key, label in (value.get("matchLabels") or {}).items()]
    for each in value.get("matchExpressions") or ():
        key, operator = each.get("key", ""), each.get("operator", "")
        if operator in ("Exists", "DoesNotExist"):
            terms.append((key, key if operator == "Exists" else f"!{key}"))
        else:
            terms.append((key, f"{key} {operator.lower()} ({','.join(sorted(each.get('values') or ()))})"))
    return ",".join(term for _, term in sorted(terms, key=lambda pair: pair[0]))


def shortened(items: Iterable[str], most: int = 3, separator: str = ",") -> str:
    """The first elements of a list, and how many more there are."""
    items = list(items)
    more = f" + {len(items) - most} more..." if len(items) > most else ""
    return separator.join(items[:most]) + more


def selected_by(path: str, default: str = NONE) -> Column:
    """The column for the selector of a workload."""
    return wide(Column("Selector", lambda value, _: selector(at(value, path, {})) or default))


def containers(path: str) -> Layout:
    """The columns for the containers of a pod template."""
    return tuple(
        wide(Column(name, lambda value, _, key=key: ",".join(each.get(key, "") for each in at(value, path, ()))))  # type: ignore[misc]
        for name, key in (("Containers", "name"), ("Images", "image"))
    )


NAME = Column("Name", field("metadata.name"), format="name")


def class_name(*annotations: str) -> Column:
    """The column for the name of a class, which says whether it is the default: that is what the annotations are for."""

    def name(value: Object, _now: str) -> str:
        given = at(value, "metadata.annotations", {})
        is_default = any(given.get(annotation) == "true" for annotation in annotations)
        return f"{value['metadata']['name']}{' (default)' if is_default else ''}"

    return NAME._replace(cell=name)


AGE = Column("Age", since("metadata.creationTimestamp"))
CREATED_AT = Column("Created At", field("metadata.creationTimestamp"), "date")
