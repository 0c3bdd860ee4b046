"""References to objects."""

from __future__ import annotations

from typing import Any, NamedTuple

Json = dict[str, Any]


class Ref(NamedTuple):
    """Names an object. The namespace is empty for the kinds that have none."""

    kind: str
    namespace: str
    name: str

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"


def ref_of(value: Json) -> Ref:
    """The reference to an object."""
    return Ref(value["kind"], value["metadata"].get("namespace", ""), value["metadata"]["name"])
