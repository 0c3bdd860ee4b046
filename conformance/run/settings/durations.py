"""Parses durations such as 15s or 1m30s, as Go's time.ParseDuration does.

So users can copy the values of their flags. The result is an exact fraction, since rounding could change a comparison of two
deadlines.
"""

import re
from fractions import Fraction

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


def parse_duration(value: object) -> Fraction:
    """Return the seconds. A number without a unit counts seconds. Raises ValueError."""
    text = str(value).strip().removeprefix("+")
    if re.fullmatch(NUMBER, text):
        text += "s"
    if not re.fullmatch(f"(?:{PART})+", text):
        raise ValueError(f"expected a duration, such as 15s, 500ms or 1m30s, got {str(value)[:40]!r}")
    return sum([Fraction(number) * UNITS[unit] for number, unit in re.findall(PART, text)], Fraction(0))
