"""Finds work that an operator has announced for the next minute, and for which its plan never waits, for health.py.

An operator that acts on a schedule is silent until then, so its step converges, and no test sees its main action. The evidence is
an *appointment*: a time in the future that the operator has written, such as `status.nextRun`. A duration in a spec is none,
since only the operator knows whether it starts a timer.

These times raise no doubt:

- Those that are further away, such as the expiry of a certificate, or a resync after some minutes.
- Timeouts and deadlines, which are not meant to pass.
- Copies of what another actor has written, since the clock of the built-in controllers is ahead of the operator's.
- Those in a field of which one time has passed during the plan. A recurring schedule always has a next one.
"""

import math
import re
from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime
from typing import NamedTuple

from kubeproof.conformance.operators.effects import Effect, make_effect
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Key, Record
from kubeproof.conformance.operators.properties import NEVER_DUE
from kubeproof.conformance.operators.states import Normaliser
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver.strategy import Object

NEAR_S = 60
MARGIN_S = 2
"""A timestamp is rounded down to seconds, and the operator needs a moment for its work."""
TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)")
LIMIT = re.compile(r"timeout|deadline", re.IGNORECASE)


class Appointment(NamedTuple):
    """A time in a field, in seconds since 1970."""

    field: str
    due_s: float


def find_unawaited(record: Record, normaliser: Normaliser) -> Iterator[Effect]:
    """Yield a finding for each field with a near appointment that is still to come when a step ends."""
    written = {write.key for write in record.writes if write.actor == OPERATOR}
    started_s = record.started_at
    for (step, _), ended_s in zip(record.converged, record.converged_s, strict=True):
        for key, value in (record.states[step] or {}).items():
            if not (step and value and key in written):
                continue
            for field, due_s in _list_times(value):
                is_near = ended_s < due_s <= ended_s + NEAR_S and not LIMIT.search(field)
                if is_near and not _is_copy(due_s, record) and not _has_come(key, field, record):
                    name = normaliser.normalise_name(value)
                    # A test ends a step as soon as its state is right, so the wait must cover the whole step.
                    wait_s = math.ceil(due_s - started_s) + MARGIN_S
                    message = f"no step waits for the time in {field} of {name}, so what the operator does then is not tested"
                    effect = make_effect(NEVER_DUE, [name, field], message, step, names=[name])
                    yield effect._replace(advice=f"add the step `- wait: {wait_s}` after step {step}")
        started_s = ended_s


def _is_copy(time_s: float, record: Record) -> bool:
    """Whether another actor has brought this time into the cluster."""
    for write in record.writes:
        if write.new and any(time_s == other.due_s for other in _list_times(write.new)):
            return write.actor != OPERATOR
    return True


def _has_come(key: Key, field: str, record: Record) -> bool:
    """Whether a step has ended after some time in this field, before the user has deleted its object."""
    ends_s = {position: time_s for (_, position), time_s in zip(record.converged, record.converged_s, strict=True)}
    first_s = math.inf
    for position, write in enumerate(record.writes, 1):
        if write.key == key and (write.actor, write.verb) == (USER, "delete"):
            first_s = math.inf
        elif write.key == key and write.actor == OPERATOR and write.new:
            times_s = [time.due_s for time in _list_times(write.new) if time.field == field]
            # An earlier time, such as Go's zero value, was never an appointment.
            first_s = min([first_s, *(time_s for time_s in times_s if time_s > record.started_at)])
        if first_s <= ends_s.get(position, 0):
            return True
    return False


def _list_times(value: Object) -> Iterator[Appointment]:
    """Yield the times in an object, without those that the API server sets."""
    return _search(value | {"metadata": {"annotations": at(value, "metadata", "annotations")}}, ())


def _search(value: object, path: tuple[str, ...]) -> Iterator[Appointment]:
    if isinstance(value, dict):
        for name, child in value.items():
            yield from _search(child, (*path, name))
    elif isinstance(value, list):
        for child in value:
            yield from _search(child, path)
    elif isinstance(value, str) and TIME.fullmatch(value):
        with suppress(ValueError):
            yield Appointment(".".join(path), datetime.fromisoformat(value).timestamp())
