"""Values of a configuration with their places, by which messages name them."""

import json
from typing import Any, NamedTuple

NUMBER_MAX = 2**31 - 1


class InvalidConfiguration(ValueError):
    """The message begins with the place."""


class Setting(NamedTuple):
    """A value that somebody has written, at a place like profiles[0].schedulerName. If it is None, its default counts."""

    place: str = ""
    value: Any = None

    def wrong(self, expected: str) -> InvalidConfiguration:
        """The error that something else was expected here."""
        problem = f"expected {expected}, got {'nothing' if self.value is None else json.dumps(self.value)}"
        return InvalidConfiguration(f"{self.place}: {problem}" if self.place else problem)

    def at(self, field: str) -> Setting:
        """The value of a field."""
        if not isinstance(self.value, dict | None):
            raise self.wrong("fields")
        return Setting(f"{self.place}.{field}" if self.place else field, (self.value or {}).get(field))

    def allow(self, *fields: str) -> None:
        """Reject all other fields."""
        if not isinstance(self.value, dict | None):
            raise self.wrong("fields")
        for field in self.value or ():
            if field not in fields:
                expected = f"expected {', '.join(fields)}" if fields else "expected no fields"
                raise InvalidConfiguration(f"{self.at(field).place}: not supported, {expected}")

    def items(self) -> list[Setting]:
        """The items of a list. There are none by default."""
        if not isinstance(self.value, list | None):
            raise self.wrong("a list")
        return [Setting(f"{self.place}[{number}]", each) for number, each in enumerate(self.value or ())]

    def text(self, default: str | None = None, choices: tuple[str, ...] = ()) -> str:
        """A text that is not empty."""
        value = default if self.value is None else self.value
        if not isinstance(value, str) or not value or (choices and value not in choices):
            raise self.wrong(f"{'one of ' * (len(choices) > 1)}{', '.join(choices)}" if choices else "a text")
        return value

    def number(self, default: int | None = None, least: int = 0, most: int = NUMBER_MAX) -> int:
        """An integer in a range."""
        value = default if self.value is None else self.value
        if type(value) is not int or not least <= value <= most:
            raise self.wrong(f"a number from {least}" + (f" to {most}" if most < NUMBER_MAX else ""))
        return value

    def flag(self) -> bool:
        """Whether something is switched on."""
        if not isinstance(self.value, bool | None):
            raise self.wrong("true or false")
        return bool(self.value)
