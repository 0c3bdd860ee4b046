"""The first difference between a recorded Run and the one that is made again."""

from __future__ import annotations

from typing import Any

import msgspec

from kubeproof.conformance.run.run import Event
from kubeproof.conformance.run.verdict import shortened

END = "the end of the Run"


class Different(Exception):
    """The first event that differs from the Run: its line, the field, and the expected and the seen value."""

    def __init__(self, line: int, field: str, expected: object, seen: object) -> None:
        self.line = line
        self.field = field
        self.expected = _shown(expected)
        self.seen = _shown(seen)
        self.problem = f"{field}: expected {self.expected}, got {self.seen}"
        super().__init__(f"line {line}: {self.problem}")

    @classmethod
    def of(cls, line: int, expected: Event | None, seen: Event | None) -> Different:
        """Name the first field in which two events differ. None stands for the end of a Run."""
        return cls(line, *_difference(_plain(expected), _plain(seen)))


def _plain(event: Event | None) -> Any:
    return END if event is None else msgspec.to_builtins(event)


def _difference(expected: Any, seen: Any, field: str = "") -> tuple[str, object, object]:
    """Return the path of the first field that differs, and both values; None for a missing one."""
    if isinstance(expected, dict) and isinstance(seen, dict):
        for name in expected | seen:
            if expected.get(name) != seen.get(name):
                return _difference(expected.get(name), seen.get(name), f"{field}.{name}" if field else name)
    return field or "event", expected, seen


def _shown(value: object) -> str:
    return "nothing" if value is None else shortened(str(value))
