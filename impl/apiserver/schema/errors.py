"""Why a JSON value is no object of a type."""

from typing import Any

SHOWN_MAX = 50


class NotDecodable(Exception):
    """A JSON value is no object of its kind."""

    path = ""
    """Path of the mistake, such as .spec.containers[0]"""
    found = ""
    """The wrong value, in words. It may be confidential."""

    def inside(self, place: str) -> NotDecodable:
        """The same error, of a value that contains the wrong one."""
        self.path = place + self.path
        return self

    def __str__(self) -> str:
        return f"{self.problem}, found {self.found}" if self.found else self.problem

    @property
    def problem(self) -> str:
        """The message without the wrong value."""
        return f"{self.path.removeprefix('.')}: {self.args[0]}" if self.path else str(self.args[0])


class StrictProblem(Exception):
    """There are unknown or duplicate fields. strict.py finds them."""


def unexpected(value: Any, expected: str) -> NotDecodable:
    """The value has another type than its field."""
    if isinstance(value, dict | list):
        found = "an object" if isinstance(value, dict) else "a list"
    elif value is None or isinstance(value, bool):
        found = str(value).lower().replace("none", "null")
    else:
        found = repr(value)
    error = NotDecodable(f"expected {expected}")
    error.found = found if len(found) <= SHOWN_MAX else f"{found[:SHOWN_MAX]}..."
    return error
