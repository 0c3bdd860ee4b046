"""Parses durations such as 15s or 1m30s on the command line, as Go's time.ParseDuration does.

So users can copy the values of their `--leader-elect-*` flags into `kubeproof failover-time`. The result is an exact fraction,
since rounding could change a comparison of two deadlines.
"""

from __future__ import annotations

import re
from fractions import Fraction

import click

UNITS = {
    "ns": Fraction(1, 10**9),
    **dict.fromkeys(("us", "\N{MICRO SIGN}s", "\N{GREEK SMALL LETTER MU}s"), Fraction(1, 10**6)),
    "ms": Fraction(1, 1000),
    "s": Fraction(1),
    "m": Fraction(60),
    "h": Fraction(3600),
}
"""The seconds of each unit."""
NUMBER = r"[0-9]{1,19}(?:\.[0-9]{0,19})?|\.[0-9]{1,19}"
PART = rf"({NUMBER})({'|'.join(UNITS)})"


class Duration(click.ParamType):  # type: ignore[type-arg] # generic only since click 8.4
    """A positive duration, which is converted to seconds. A number without a unit counts seconds."""

    name = "duration"

    def convert(self, value: object, param: click.Parameter | None, ctx: click.Context | None) -> Fraction:
        """Return the seconds."""
        if isinstance(value, Fraction):
            return value
        text = str(value).strip().removeprefix("+")
        if re.fullmatch(NUMBER, text):
            text += "s"
        parts = re.findall(PART, text) if re.fullmatch(f"(?:{PART})+", text) else []
        seconds = sum([Fraction(number) * UNITS[unit] for number, unit in parts], Fraction(0))
        if not seconds:
            self.fail(f"expected a positive duration, such as 15s, 500ms or 1m30s, got {value!r}", param, ctx)
        return seconds
