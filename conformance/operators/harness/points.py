"""Names the operator's writes, and tells at which of them a fault of the test happens."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence

from kubeproof.conformance.operators.harness.inputs import ANY_NAME, Fault, Point
from kubeproof.conformance.operators.harness.server import key_of
from kubeproof.conformance.systems.kubernetes.objects.writes import Write

PREFIX_MAX, SUFFIX = 58, 5
"""The characters of a generated name (apiserver, pkg/storage/names/generate.go)."""
TIME = re.compile(r"\d{8}[-t]?\d{2,}|(?<=-)\d{8}(?=$|-\*$)")
"""A time in a name, in seconds or minutes since 1970, or like 20300131-1200."""
TEMPLATE_HASHES = ("pod-template-hash", "controller-revision-hash", "controller.kubernetes.io/hash")
"""The labels with the hash in the name of a ReplicaSet or a ControllerRevision. It differs between releases."""


class Points:
    """Counts the writes that have happened, by their names and regardless of them."""

    def __init__(self, faults: Sequence[Fault]) -> None:
        self._faults = faults
        self._counts = Counter[Point]()
        self.reached: list[int | None] = [None] * len(faults)
        """For each fault the number of writes before it."""
        self.kinds: dict[str, str] = {}
        """The kind of each resource that the operator has tried to write."""

    def next(self, step: int, verb: str, subresource: str, write: Write) -> Point:
        """The point of a write that is about to happen."""
        key, metadata = key_of(write), write.value["metadata"]
        prefix = metadata.get("generateName", "")[:PREFIX_MAX]
        self.kinds[key.resource] = write.value.get("kind", key.resource)
        is_generated = prefix and key.name[:-SUFFIX] == prefix
        name = f"{prefix}*" if is_generated else key.name
        for label in TEMPLATE_HASHES:
            if template := (metadata.get("labels") or {}).get(label):
                name = name.replace(f"-{template}", "-*")
        name = "/".join(filter(None, (key.namespace, TIME.sub("*", name))))
        return self._numbered(Point(step, verb, "/".join(filter(None, (key.resource, subresource))), name, 0))

    def fault_at(self, point: Point) -> int | None:
        """The index of the first fault at a point that has not happened yet."""
        names = point, self._numbered(point._replace(name=ANY_NAME, number=0))
        return next((i for i, each in enumerate(self._faults) if self.reached[i] is None and each.point in names), None)

    def count(self, point: Point) -> None:
        """Note that a write has happened."""
        self._counts.update(point._replace(name=name, number=0) for name in {point.name, ANY_NAME})

    def _numbered(self, point: Point) -> Point:
        return point._replace(number=self._counts[point] + 1)
