"""Reads the numbers in annotations and labels, as Go's strconv does. A user can put any text there."""

import re

INTEGER = re.compile(r"([+-]?)0*([0-9]{1,19})")


def parse_integer(text: str, bits: int = 64) -> int | None:
    """Return a decimal number that fits a signed type of that size, or None for any other text (ParseInt)."""
    found = INTEGER.fullmatch(text)
    if not found:
        return None
    number = int(found[1] + found[2])
    limit = 1 << (bits - 1)
    return number if -limit <= number < limit else None


def parse_count(text: str) -> int | None:
    """Return a number of 32 bits that is written without a sign, or None (getNonNegativeInt32FromAnnotation)."""
    return parse_integer(text, 32) if text.isdecimal() else None
