"""The types of options that take a duration, such as 15s or 1m30s."""

from contextlib import suppress
from fractions import Fraction
from math import inf, nan

import click

from kubeproof.conformance.run.settings.durations import parse_duration


class Duration(click.ParamType[Fraction]):
    """A positive duration, which is converted to seconds. A number without a unit counts seconds."""

    name = "duration"

    def convert(self, value: object, param: click.Parameter | None, ctx: click.Context | None) -> Fraction:
        """Return the seconds."""
        if isinstance(value, Fraction):
            return value
        try:
            seconds = parse_duration(value)
        except ValueError:
            seconds = Fraction(0)
        if not seconds:
            self.fail(f"expected a positive duration, such as 15s, 500ms or 1m30s, got {value!r}", param, ctx)
        return seconds


class Seconds(click.ParamType[float]):
    """A duration within a range, for timers and limits, which need no exact fractions."""

    name = "duration"

    def __init__(self, least_s: float = 0, most_s: float = inf) -> None:
        self._least_s = least_s
        self._most_s = most_s

    def convert(self, value: str | float, param: click.Parameter | None, ctx: click.Context | None) -> float:
        """Return the seconds."""
        seconds = _parse_seconds(value)
        if not self._least_s <= seconds <= self._most_s:
            bounds = "" if self._most_s == inf else f" from {self._least_s:g}s to {self._most_s / 3600:g}h"
            self.fail(f"expected a duration{bounds}, such as 30s, 5m or 1m30s, got {value!r}", param, ctx)
        return seconds


def _parse_seconds(value: str | float) -> float:
    """Return the seconds of a number such as 1e-3 or of a duration, and otherwise NaN, which is in no range."""
    with suppress(ValueError):
        return float(value)
    with suppress(ValueError):
        return float(parse_duration(value))
    return nan
