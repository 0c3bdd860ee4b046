"""Lists and prioritizes the faults that race with a running reconcile of the operator.

Before any of its requests, a read can fail (`fail-read`), the user can take the next step (`next-step`), or another client can
update the object (`touch`). Delayed watch events can also arrive in one batch.

An operator may make thousands of requests, so a campaign (campaign.py) tests only the first of these faults. A request between
the same two neighbours probably comes from the same line of code, so new contexts are sorted before repeated ones.

This sample uses one order of the controllers, and at most doubles the number of tests.

The second fault of a pair is not one of the sampled kinds, apart from `next-step` while a watch of a component is held.
"""

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness.faults.faults import find_common
from kubeproof.conformance.operators.harness.inputs import READS, Fault, FaultKind, Operator
from kubeproof.conformance.operators.harness.record import Record, RecordedRequest
from kubeproof.conformance.operators.harness.timing.requests import CHANGING

NEVER_EARLY = ("evict", "add-node", "revive-node", "wait")
"""Whether a budget allows an eviction depends on its moment, so an early one is another step. The others send no request."""


class Race(NamedTuple):
    """A fault. Those with an equal `context` probably hit the same code. One that `is_minor` seldom differs from all others."""

    fault: Fault
    context: Hashable
    is_minor: bool = False


def list_races(operator: Operator, records: Sequence[Record], singles: Sequence[Fault]) -> list[Fault]:
    """Return the races that apply to all of these tests without faults. `singles` are their other faults.

    Each context comes once for each step before any comes again in one.
    """
    in_step = Counter[Hashable]()
    in_plan = Counter[Hashable]()
    priorities: dict[Fault, tuple[int, bool, int]] = {}
    races = [
        *_generate_request_races(operator, records),
        *_generate_restart_races(records[0]),
        *_generate_batch_races(records[0], singles),
    ]
    for fault, context, is_minor in races:
        in_step[fault.kind, context, fault.step] += 1
        in_plan[fault.kind, context] += 1
        rank = in_step[fault.kind, context, fault.step]
        if is_minor:
            rank += 1
        priorities[fault] = rank, is_minor, in_plan[fault.kind, context]
    return sorted(priorities, key=priorities.__getitem__)


def list_second_races(operator: Operator, record: Record) -> list[Fault]:
    """Return the races that can follow a held watch of a component: the next step, before each write in the hold's last step.

    Only with both faults does a controller observe one part of a step in the middle of its work, and miss another.
    """
    (first,) = record.test.faults
    if first.kind != "hold" or not operator.replaces:
        return []
    return [
        Fault("next-step", request.point.step, request.point, span=2)
        for request in record.requests
        if request.point.step == first.step + first.span - 1 and request.point.verb in CHANGING
        if "next-step" in _list_kinds(operator, request)
    ]


def _generate_request_races(operator: Operator, records: Sequence[Record]) -> Iterator[Race]:
    requests = records[0].requests
    points = find_common([[request.point for request in record.requests] for record in records])
    # The verb, resource and name of each request, padded so that the first and the last have neighbours.
    signatures = [None, *((*request.point[1:4], request.has_target) for request in requests), None]
    for position, (request, point) in enumerate(zip(requests, points, strict=True)):
        if point is None:
            continue
        context = tuple(signatures[position : position + 3])  # The request, between its neighbours.
        for kind in _list_kinds(operator, request):
            fault = Fault(kind, point.step, point, span=2 if kind == "next-step" else 1)
            # A write of another party mostly matters as a conflict, which a touch before the next write causes, too.
            yield Race(fault, context, is_minor=kind == "touch" and not (request.has_target and point.verb in CHANGING))


def _list_kinds(operator: Operator, request: RecordedRequest) -> Iterator[FaultKind]:
    step = request.point.step
    if request.point.verb in READS:
        yield "fail-read"
    if request.is_in_webhook:
        return
    if 0 < step < len(operator.steps) and operator.steps[step].verb not in NEVER_EARLY:
        yield "next-step"
    if request.can_touch:
        yield "touch"


def _generate_restart_races(record: Record) -> Iterator[Race]:
    """Yield failed reads of what the operator writes at its start. Only a later start can wrongly take that for absent."""
    written = {(write.point.resource, write.point.name) for write in record.writes if write.point and not write.step}
    reads = [request.point for request in record.requests if (request.point.step, request.point.verb) == (0, "get")]
    for target, last in {(point.resource, point.name): point for point in reads}.items():
        if target in written:
            yield Race(Fault("fail-read", 0, last._replace(number=last.number + 1), is_at_restart=True), target)


def _generate_batch_races(record: Record, singles: Sequence[Fault]) -> Iterator[Race]:
    """Yield the faults that hold back several events, with these in one batch."""
    watched = [write for write in record.writes if (write.step, write.key.resource) in record.observed]
    for fault in singles:
        during = [write for write in watched if fault.step <= write.step < fault.step + fault.span]
        if fault.kind == "hold" and sum(write.key.resource == fault.resource for write in during) > 1:
            yield Race(fault._replace(is_batch=True), (fault.resource, fault.span))
        elif fault.kind == "lag" and fault.point and len(during) > 1:
            yield Race(fault._replace(is_batch=True), fault.point[1:4], is_minor=True)
