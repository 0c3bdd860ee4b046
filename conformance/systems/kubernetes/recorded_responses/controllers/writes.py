"""Extracts the creations and deletions by controllers in one step, from the reference and from a recording.

Equal final states are not enough: a controller that creates five pods and deletes two also ends with three. So checker.py
compares these changes as well. Objects with generated names are interchangeable, so `web-~1` and `web-~2` both count as
`web-~`. Order matters only for the StatefulSet controller.
"""

import re
from collections import Counter
from collections.abc import Iterable, Mapping
from itertools import groupby
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import name
from kubeproof.conformance.systems.kubernetes.objects.writes import MANAGERS, Write
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.names import Names
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.recording import Fact
from kubeproof.impl.apiserver.registry.kinds import KINDS

NUMBER = re.compile(r"~\d+$")
RECORDED = {kind.plural for kind in KINDS} - {"endpoints", "namespaces"}
IN_ORDER = ("statefulset-controller",)
"""Controllers that guarantee an order. Others make changes concurrently, or in any order."""
VERBS = {"POST": "create", "DELETE": "delete"}


class Change(NamedTuple):
    """A creation or deletion. `by` is the name of a controller."""

    by: str
    verb: str
    kind: str
    name: str

    def __str__(self) -> str:
        return f"{self.by}: {self.verb} {self.kind} {self.name}"


def collect_reference_changes(writes: Iterable[Write], names: Names) -> list[Change]:
    """Return the changes that the reference controllers have made, in order."""
    changes: list[Change] = []
    generated: dict[str, str] = {}
    for _, (*_, write) in groupby(writes, lambda write: (id(write.request), write.kind)):  # a deletion may be two writes
        request = write.request
        kind = write.value["kind"]
        actual = name(write.value)
        if not request.headers.get("user-agent", "").startswith(MANAGERS) or write.kind not in RECORDED:
            continue
        if request.method == "POST" and request.path.endswith(f"/{write.kind}"):
            metadata = write.body["metadata"]
            generated[actual] = actual if "name" in metadata else f"{metadata['generateName']}~"
        elif request.method != "DELETE" or not request.path.endswith(f"/{write.kind}/{actual}"):
            continue  # how often a collection is deleted depends on when its objects go
        canonical = NUMBER.sub("~", names.get_canonical_name(kind, generated.get(actual, actual)))
        changes.append(Change(write.actor, VERBS[request.method], kind, canonical))
    return changes


def collect_recorded_changes(facts: Iterable[Fact]) -> dict[int, Counter[Change]]:
    """Count the recorded changes for each value of `order`. Rejected ones, and those whose number varied, are omitted."""
    found: dict[int, Counter[Change]] = {}
    for _, line in facts:
        if line.write and line.write.verb in VERBS.values() and not line.write.refused and isinstance(line.write.times, int):
            change = Change(line.by, line.write.verb, line.write.kind, NUMBER.sub("~", line.write.name))
            found.setdefault(line.order, Counter())[change] += line.write.times
    return {order: found[order] for order in sorted(found)}


def find_misordered_change(changes: Iterable[Change], orders: Mapping[int, Counter[Change]]) -> tuple[Change, Change] | None:
    """Return the first change that an ordered controller made out of turn, and the one that was recorded instead."""
    for by in IN_ORDER:
        remaining = [Counter({change: times for change, times in group.items() if change.by == by}) for group in orders.values()]
        for change in changes:
            if change.by != by:
                continue
            while remaining and not +remaining[0]:  # Unary plus drops the counts that have reached zero.
                del remaining[0]
            if not remaining or not remaining[0][change]:
                return change, min(+remaining[0]) if remaining else change
            remaining[0][change] -= 1
    return None


def parse_varying_change(text: str) -> str:
    """Return the change to which an entry of a recording's `varies` refers, if it refers to one."""
    return NUMBER.sub("~", text.rpartition(": ")[0])
