"""Describes where a replay departs from the recorded trace.

`kubeproof replay` generates the events of a trace again, and compares them one by one. Events are large nested objects, so the
error names only the first field that differs, as in "line 7: state.term: expected 2, got 3".
"""

from typing import Any

import msgspec

from kubeproof.conformance.run.run import Event
from kubeproof.conformance.run.text.english import shortened

END = "the end of the Run"
WHOLE_EVENT = "event"
"""Stands for the field if one side has no event."""


class ReplayMismatch(Exception):
    """Raised for the first event that differs, with its line, the field, and the recorded and the replayed value."""

    def __init__(self, line: int, field: str, expected: object, seen: object) -> None:
        self.line = line
        self.field = field
        self.expected = _format_value(expected)
        self.seen = _format_value(seen)
        self.problem = f"{field}: expected {self.expected}, got {self.seen}"
        self.reason = ""
        super().__init__(f"line {line}: {self.problem}")

    def add_reason(self, reason: str) -> None:
        """Append why the events differ."""
        self.reason = reason
        self.problem += f"; {reason}"
        self.args = (f"line {self.line}: {self.problem}",)

    @classmethod
    def of(cls, line: int, expected: Event | None, seen: Event | None) -> ReplayMismatch:
        """Name the first field in which two events differ. None stands for the end of a Run."""
        return cls(line, *_find_difference(_convert_to_json(expected), _convert_to_json(seen)))


def _convert_to_json(event: Event | None) -> Any:
    return END if event is None else msgspec.to_builtins(event)


def _find_difference(expected: Any, seen: Any, field: str = "") -> tuple[str, object, object]:
    """Return the path of the first field that differs, and both values; None for a missing one."""
    if isinstance(expected, dict) and isinstance(seen, dict):
        for name in expected | seen:
            if expected.get(name) != seen.get(name):
                return _find_difference(expected.get(name), seen.get(name), f"{field}.{name}" if field else name)
    return field or WHOLE_EVENT, expected, seen


def _format_value(value: object) -> str:
    return "nothing" if value is None else shortened(str(value))
