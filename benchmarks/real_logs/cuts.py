"""Cuts an audit log as a rotation or a copy does, and reduces it to what other audit policies would have logged."""

from collections.abc import Callable, Sequence
from random import Random

from kubeproof.impl.client.requests import Object
from tests.conformance.systems.kubernetes.logs.mutated_writes import is_controller_write, lower_to_eks

Log = Sequence[Object]


def _lower_levels(events: Log) -> Log:
    return [*map(lower_to_eks, events)]


def _omit_leases(events: Log) -> Log:
    return [event for event in events if event.get("objectRef", {}).get("resource") != "leases"]


POLICIES: dict[str, Callable[[Log], Log]] = {
    "as logged": lambda events: events,
    "at EKS's levels": _lower_levels,
    "without Leases": _omit_leases,
    "at EKS's levels without Leases": lambda events: _omit_leases(_lower_levels(events)),
}


def draw_cut(events: Log, random: Random) -> tuple[int, int]:
    """Return the bounds of a part. Half of all parts start and end where a request has been overtaken by a controller's write."""
    positions = range(1, len(events))
    overtaken = [position for position in positions if _is_overtaken(events[position], events[position - 1])]
    is_hard = len(overtaken) >= 2 and random.random() < 0.5
    start, end = sorted(random.sample(overtaken if is_hard else positions, 2))
    return start, end


def _is_overtaken(event: Object, previous: Object) -> bool:
    is_write = event["verb"] not in ("get", "list", "watch")
    return is_write and is_controller_write(previous) and event["requestReceivedTimestamp"] < previous["requestReceivedTimestamp"]
