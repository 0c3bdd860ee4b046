"""What each controller has created and deleted in a step. Objects with interchangeable names count together."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Mapping
from itertools import groupby
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.answers.controllers.names import Names
from kubeproof.conformance.systems.kubernetes.answers.controllers.recording import Fact
from kubeproof.conformance.systems.kubernetes.objects.fields import name
from kubeproof.conformance.systems.kubernetes.objects.writes import MANAGERS, Write
from kubeproof.impl.apiserver.registry.kinds import KINDS

NUMBER = re.compile(r"~\d+$")
RECORDED = {kind.plural for kind in KINDS} - {"endpoints", "namespaces"}
IN_ORDER = ("statefulset-controller",)
"""Controllers that promise an order. Others begin several changes at once, or in any order."""
VERBS = {"POST": "create", "DELETE": "delete"}


class Change(NamedTuple):
    """A creation or deletion. `by` is the name of a controller."""

    by: str
    verb: str
    kind: str
    name: str

    def __str__(self) -> str:
        return f"{self.by}: {self.verb} {self.kind} {self.name}"


def made(writes: Iterable[Write], names: Names) -> list[Change]:
    """The changes that controllers have made, in their order."""
    found: list[Change] = []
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
        shown = NUMBER.sub("~", names.shown(kind, generated.get(actual, actual)))
        found.append(Change(write.actor, VERBS[request.method], kind, shown))
    return found


def recorded(facts: Iterable[Fact]) -> dict[int, Counter[Change]]:
    """The changes of a recording that were the same each time, by their order."""
    found: dict[int, Counter[Change]] = {}
    for _, line in facts:
        if line.write and line.write.verb in VERBS.values() and not line.write.refused and isinstance(line.write.times, int):
            change = Change(line.by, line.write.verb, line.write.kind, NUMBER.sub("~", line.write.name))
            found.setdefault(line.order, Counter())[change] += line.write.times
    return {order: found[order] for order in sorted(found)}


def out_of_order(changes: Iterable[Change], orders: Mapping[int, Counter[Change]]) -> tuple[Change, Change] | None:
    """The first change of a controller that works in order, and the one that was recorded in its place."""
    for by in IN_ORDER:
        left = [Counter({change: times for change, times in each.items() if change.by == by}) for each in orders.values()]
        for change in [each for each in changes if each.by == by]:
            while left and not +left[0]:
                del left[0]
            if not left or not left[0][change]:
                return change, min(+left[0]) if left else change
            left[0][change] -= 1
    return None


def varying(text: str) -> str:
    """The change that a text of `varies` is about, if it is about one."""
    return NUMBER.sub("~", text.rpartition(": ")[0])
