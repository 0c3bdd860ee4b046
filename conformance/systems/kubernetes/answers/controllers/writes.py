"""What each controller has created and deleted in a step. Objects with interchangeable names count together."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.answers.controllers.names import Names
from kubeproof.conformance.systems.kubernetes.answers.controllers.recording import Fact
from kubeproof.conformance.systems.kubernetes.host.cluster import Sent
from kubeproof.impl.apiserver.registry.kinds import KINDS

NUMBER = re.compile(r"~\d+$")
UNRECORDED = ("Endpoints", "Event", "Lease")
KINDS_BY_PLURAL = {kind.plural: kind.name for kind in KINDS if kind.name not in UNRECORDED}
MANAGERS = ("kube-controller-manager", "cloud-controller-manager")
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


def made(writes: Iterable[Sent], names: Names) -> list[Change]:
    """The changes that controllers have made, in their order."""
    found: list[Change] = []
    generated: dict[str, str] = {}
    for each in writes:
        program, _, by = each.request.headers.get("user-agent", "").partition("/")
        verb = VERBS.get(each.request.method)
        parts = each.request.path.split("/")
        at = next((number for number, part in enumerate(parts) if part in KINDS_BY_PLURAL and part != "namespaces"), 0)
        if program not in MANAGERS or not verb or not at or each.response.code >= 300 or len(parts) > at + 2:
            continue
        kind = KINDS_BY_PLURAL[parts[at]]
        if verb == "create":
            metadata = json.loads(each.request.body)["metadata"]
            actual = each.response.body["metadata"]["name"]
            name = f"{metadata['generateName']}~" if "name" not in metadata else actual
            generated[actual] = name
        elif len(parts) > at + 1:
            name = generated.get(parts[at + 1], parts[at + 1])
        else:
            continue  # how often a collection is deleted depends on when its objects go
        found.append(Change(by, verb, kind, NUMBER.sub("~", names.shown(kind, name))))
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
