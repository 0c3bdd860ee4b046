"""Derives tests with everyday events from the fault-free runs of a plan, for campaign.py.

A plan has the steps that its author has thought of. A real cluster also has an administrator who edits a child, a tool that
deletes in the foreground, and an API server that fails for some seconds. These events need no further expected states: after the
edit of a child the state is the one before it, and after any kind of deletion it is that of the plain one.

A *child* is an object that the operator has created in a step. play.py makes the events happen.

An event that fits several steps or requests is tried at only a sample of them. With `foreground`, `unavailable` and
`forbidden`, a test continues with the later steps, checks the invariants, and counts creations and deletions. With the other
events it does not.

An operator need not restore every child: for example, it should not run the Job of a migration again. So if the state differs
after `edit-child`, `delete-child` or `reuse-name`, kubeproof restarts the operator to find out what it wants:

- If the restart repairs the difference, the operator wants the object and has missed the event. That violates `same_state`.
- If the operator already watches some kind of child before the step that creates it, it must also restore a field of a child
  that it changes in some step, and copies of a random value. Such an effect has an id of its own.
- Any other difference is noted, but does not fail the test.
"""

from collections.abc import Hashable, Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness.faults.children import generate_edits, list_children
from kubeproof.conformance.operators.harness.faults.faults import find_common
from kubeproof.conformance.operators.harness.inputs import LASTING_ERRORS, READS, Fault, Operator, Step
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Record
from kubeproof.impl.apiserver.admission.namespace_lifecycle import IMMORTAL
from kubeproof.impl.apiserver.patches.merge import merged
from kubeproof.impl.apiserver.strategy import Object

INFRASTRUCTURE = ("Namespace", "Node", "CustomResourceDefinition")
"""The deletion of these takes other objects of the plan along, whatever its policy is."""


class Events(NamedTuple):
    """The events of a plan. The `repetitions` are the same events in other steps or at other requests."""

    distinct: list[Fault]
    repetitions: list[Fault]


def list_events(operator: Operator, records: Sequence[Record]) -> Events:
    """Return the events that apply to all of these fault-free runs."""
    first, *others = (dict(_generate_step_events(operator, record)) for record in records)
    common = [(fault, sort) for fault, sort in first.items() if all(fault in other for other in others)]
    events = Events([], [])
    known = set()
    for fault, sort in (*common, *_generate_lasting_errors(records)):
        if (fault.kind, sort) in known:
            events.repetitions.append(fault)
        else:
            events.distinct.append(fault)
        known.add((fault.kind, sort))
    return events


def compose_object(steps: Sequence[Step]) -> Object | None:
    """Return the object that the last step changes, as a user would create it now. None unless an earlier step has created it."""
    last = steps[-1]
    if last.verb not in ("patch", "apply") or last.select or not last.has_content or last.value["kind"] in INFRASTRUCTURE:
        return None
    value = None
    for step in steps[:-1]:
        if step.target != last.target or "subresource" in step.value:
            continue
        if step.verb in ("create", "apply"):
            value = merged(value or {}, step.value)
        elif step.verb == "patch" and value:
            value = merged(value, step.value)
        else:
            value = None
    return None if value is None or "subresource" in last.value else dict(merged(value, last.value))


def _generate_step_events(operator: Operator, record: Record) -> Iterator[tuple[Fault, Hashable]]:
    """Yield each event with what tells it from its repetitions. Late steps come first: the operator remembers most then."""
    if operator.script:
        return
    for number in range(len(record.states) - 1, 0, -1):
        has_state = record.states[number] is not None
        step = operator.steps[number - 1]
        writes = [write for write in record.writes if write.step == number]
        deleted = next((write.key for write in writes if (write.actor, write.verb) == (USER, "delete")), None)
        if deleted and step.value["kind"] not in INFRASTRUCTURE and step.value.get("propagationPolicy") != "Orphan":
            if step.value.get("propagationPolicy") != "Foreground":
                yield Fault("foreground", number), number
            if has_state and deleted.namespace not in ("", operator.namespace, *IMMORTAL):
                yield Fault("delete-namespace", number), number
        if not has_state:
            continue
        written = {write.key.resource for write in writes if write.actor == OPERATOR}
        for resource, child in list_children([write for write in record.writes if write.step <= number]).items():
            if resource in written:
                yield Fault("delete-child", number, resource=resource), resource
                if any(generate_edits(child)):
                    yield Fault("edit-child", number, resource=resource), resource
        if written and compose_object(operator.steps[:number]):
            yield Fault("reuse-name", number), step.value["kind"]
        if written and not deleted and not operator.replaces:
            yield Fault("resync", number), step.value.get("kind")


def _generate_lasting_errors(records: Sequence[Record]) -> Iterator[tuple[Fault, Hashable]]:
    """Yield errors that start at the first request of each verb and resource in a step, those at writes first."""
    points = find_common([[request.point for request in record.requests] for record in records])
    firsts = {}
    for request, point in zip(records[0].requests, points, strict=True):
        if point and point.step and not request.is_in_webhook and point[:3] not in firsts:
            firsts[point[:3]] = point
    for point in sorted(firsts.values(), key=lambda point: point.verb in READS):
        for kind in LASTING_ERRORS:
            yield Fault(kind, point.step, point), point.verb in READS or point.step
