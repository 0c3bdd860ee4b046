"""Names the cause of a difference between two responses, and ranks it by what it does to a client.

A server that lacks a field lacks it in every response. So a cause has no position and no object's name, and is reported once.
It is also the key under which users accept the difference, so its wording must not change.
"""

import re
from typing import Any, NamedTuple

from kubeproof.conformance.run.results.features import Consequence
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import (
    CHOICE_PLACEHOLDER,
    MISSING,
    VERSION,
    Difference,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.operations import Operation

_WRAPPING = re.compile(r"^answer(\.items\[\]\.|(\.rows)?\[\]\.object\.|\.)?")
_TIMES = ("<time>", "<microtime>")
_EMPTY: tuple[Any, ...] = (None, {}, [])
_HANDLED = (404, 409, 410)
"""The errors by which clients decide what to do next."""


class Cause(NamedTuple):
    """What several differences have in common."""

    consequence: Consequence
    name: str

    @property
    def is_lack_of_last_events(self) -> bool:
        return self.name.endswith(" watch [] is missing")

    @property
    def codes(self) -> list[int]:
        """The recorded and the expected HTTP status, if those are what differs."""
        found = re.search(r" gets (\d+) for (\d+)$", self.name)
        return [*map(int, found.groups())] if found else []


NO_VERSION = Cause(Consequence.WRONG_OBJECT, "no number as resourceVersion")
TIME_PRECISION = Cause(Consequence.FORM, "precision of times")
NO_UUID = Cause(Consequence.FORM, "uids are no UUIDs")
OF_ANY_OBJECT = TIME_PRECISION.name, NO_UUID.name
"""The causes that each stored object shows."""


def name_field(difference: Difference) -> str:
    """Return the path of a difference within its object, without positions."""
    return _WRAPPING.sub("", re.sub(r"\[\d+\]", "[]", difference.field))


def classify_status(operation: Operation, expected: int, seen: int) -> Cause:
    """Return the cause of another HTTP status."""
    name = f"{operation.resource} {operation.verb} gets {seen} for {expected}"
    if expected == 409 and 200 <= seen < 300:
        return Cause(Consequence.LOST_UPDATE, name)
    if expected // 100 == seen // 100 and expected not in _HANDLED and seen not in _HANDLED:
        return Cause(Consequence.FORM, name)
    return Cause(Consequence.WRONG_OBJECT, name)


def classify_field(operation: Operation, difference: Difference, *, is_status: bool) -> Cause:
    """Return the cause of a difference in a body, which may be a Status."""
    _, expected, seen = difference
    field = name_field(difference) or "body"
    what = f"{field} {_describe_change(difference)}"
    if is_status:
        return Cause(Consequence.WRONG_OBJECT if field in ("reason", "status") else Consequence.FORM, f"Status {what}")
    if expected in _TIMES and seen in _TIMES:
        return TIME_PRECISION
    if field == "metadata.resourceVersion" and expected is not MISSING and not VERSION.fullmatch(str(seen)):
        return NO_VERSION
    if field == "metadata.uid" and type(expected) is type(seen) is str and seen and not CHOICE_PLACEHOLDER.fullmatch(seen):
        return NO_UUID
    if _means_the_same(field, expected, seen):
        return Cause(Consequence.FORM, f"{field} is written differently")
    if field in ("[]", "items[]", "kind", "body", "metadata.resourceVersion"):
        return Cause(Consequence.WRONG_OBJECT, f"{operation.resource} {operation.verb} {what}")
    if seen is MISSING and field in ("metadata.uid", "metadata.creationTimestamp", "metadata.generation"):
        return Cause(Consequence.WRONG_OBJECT, what)
    return Cause(Consequence.WRONG_OBJECT, f"{operation.resource} {what}")


def _describe_change(difference: Difference) -> str:
    if difference.seen is MISSING:
        return "is missing"
    return "is surplus" if difference.expected is MISSING else "differs"


def _means_the_same(field: str, expected: Any, seen: Any) -> bool:
    """Return whether a typed client cannot tell an omitted field from the other side's value."""
    if field.endswith("[]") or not (expected is MISSING or seen is MISSING):
        return False
    present = seen if expected is MISSING else expected
    return present in _EMPTY or field in ("kind", "apiVersion") or (field.startswith("status.") and present == 0)
