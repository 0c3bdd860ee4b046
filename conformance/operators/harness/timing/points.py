"""Gives each write of the operator a name that is stable across runs, so that a fault can target it.

Such a name is a `Point`: step, verb, resource, object and ordinal, as in "the second creation of a pod `web-*` in step 1".
Generated suffixes, template hashes and timestamps in the object's name are replaced by `*`. During a test, replicas/service.py
asks `Points` before each write whether one of the test's faults is due there.
"""

import re
from collections import Counter
from collections.abc import Container, Sequence

from kubeproof.conformance.operators.harness.control_plane.server import derive_object_key
from kubeproof.conformance.operators.harness.inputs import ANY_NAME, AT_WRITES, Fault, FaultKind, Point
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.strategy import Object

PREFIX_MAX = 58
SUFFIX = 5
"""The lengths of the two parts of a generated name (apiserver, pkg/storage/names/generate.go)."""
TIME = re.compile(r"\d{8}[-t]?\d{2,}|(?<=-)\d{8}(?=$|-\*$)")
"""A time in a name, in seconds or minutes since 1970, or like 20300131-1200."""
TEMPLATE_HASHES = ("pod-template-hash", "controller-revision-hash", "controller.kubernetes.io/hash")
"""The labels with the hash in the name of a ReplicaSet or a ControllerRevision. It differs between releases."""


class PointCounter:
    """Assigns the ordinals of points. It counts them for each object's name, and also across all names."""

    def __init__(self) -> None:
        self._counts = Counter[Point]()

    def assign(self, point: Point) -> Point:
        """Return a point that is about to be reached, with its number."""
        return point._replace(number=self._counts[point._replace(number=0)] + 1)

    def list_names(self, point: Point) -> tuple[Point, Point]:
        """Return a point that is about to be reached, with and without the name of its object."""
        return point, self.assign(point._replace(name=ANY_NAME))

    def count(self, point: Point) -> None:
        """Note that a point has been reached."""
        self._counts.update(point._replace(name=name, number=0) for name in {point.name, ANY_NAME})


class Points:
    """Names the writes of one test, and tracks which of its faults have been triggered."""

    def __init__(self, faults: Sequence[Fault]) -> None:
        self._faults = faults
        self._numbers = PointCounter()
        self.reached: list[int | None] = [None] * len(faults)
        """For each fault the number of writes before it."""
        self.kinds: dict[str, str] = {}
        """The kind of each resource that the operator has read or tried to write."""

    def name_write(self, step: int, verb: str, subresource: str, write: Write) -> Point:
        """Return the point of a write that is about to happen."""
        resource = derive_object_key(write).resource
        self.kinds[resource] = write.value.get("kind", resource)
        name = make_stable_name(write.value["metadata"])
        return self._numbers.assign(Point(step, verb, "/".join(filter(None, (resource, subresource))), name, 0))

    def find_write_fault(self, point: Point) -> int | None:
        """Return the index of the first pending fault at this write, if any."""
        return self.find((*AT_WRITES, "upgrade", "handover"), self._numbers.list_names(point))

    def find(self, kinds: Container[FaultKind], names: Container[Point | None]) -> int | None:
        """Return the index of the first fault that has one of these kinds and points, and has not happened yet."""
        due = (index for index, fault in enumerate(self._faults) if fault.kind in kinds and fault.point in names)
        return next((index for index in due if self.reached[index] is None), None)

    def count(self, point: Point) -> None:
        """Note that a write has happened."""
        self._numbers.count(point)


def make_stable_name(metadata: Object) -> str:
    """Return the namespace and the name of an object, with * for what differs between runs."""
    name = metadata.get("name") or ""
    prefix = metadata.get("generateName", "")[:PREFIX_MAX]
    if prefix and name[:-SUFFIX] == prefix:
        name = f"{prefix}*"
    for label in TEMPLATE_HASHES:
        if template := (metadata.get("labels") or {}).get(label):
            name = name.replace(f"-{template}", "-*")
    return "/".join(filter(None, (metadata.get("namespace"), TIME.sub("*", name))))
