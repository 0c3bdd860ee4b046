"""Quantities such as 500m and 1Gi, and their canonical form (apimachinery, pkg/api/resource)."""

import re
from fractions import Fraction
from functools import lru_cache
from math import ceil
from typing import Any, NamedTuple

TEXT = re.compile(r"(?!$)([-+]?)(\d*+\.?\d*+)(?:([numkMGTPE]?|[KMGTPE]i)|[eE]([-+]?\d+))", re.ASCII)
DECIMAL = {"n": -9, "u": -6, "m": -3, "": 0, "k": 3, "M": 6, "G": 9, "T": 12, "P": 15, "E": 18}
BINARY = ("", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei")
MILLI = 10**6
"""Quantities are counted in billionths."""
BINARY_MAX = (2**63 - 1) * 10**9
EXPONENT_MAX = 1000
"""Greater exponents are rejected. The real server computes them, however long that takes."""


class InvalidQuantity(ValueError):
    """The text is no quantity."""


class Quantity(NamedTuple):
    """A number of billionths, with the notation in which it was written: "decimal", "binary" or "exponent"."""

    nanos: int
    notation: str = "decimal"

    def __str__(self) -> str:
        """The canonical form: no fraction, and the largest suffix that allows this."""
        if not self.nanos:
            return "0"
        whole, rest = divmod(abs(self.nanos), 10**9)
        if self.notation == "binary" and whole >= 1024 and not rest:
            return ("-" if self.nanos < 0 else "") + _binary(whole)
        number, exponent = self.nanos, -9
        while number % 1000 == 0 and (exponent < 18 or self.notation == "exponent"):
            number, exponent = number // 1000, exponent + 3
        if self.notation == "exponent":
            return f"{number}e{exponent}" if exponent else str(number)
        return str(number) + next(suffix for suffix, power in DECIMAL.items() if power == exponent)

    @property
    def is_whole(self) -> bool:
        """Whether it is an integer."""
        return self.nanos % 10**9 == 0

    def plus(self, other: Quantity) -> Quantity:
        """The sum, in the notation of the first number that is not 0."""
        return Quantity(self.nanos + other.nanos, self.notation if self.nanos else other.notation)

    def minus(self, other: Quantity) -> Quantity:
        """The difference, in the notation of the first number."""
        return self._replace(nanos=self.nanos - other.nanos)

    def rounded_up(self, step: int) -> Quantity:
        """Away from zero, to a multiple of `step` billionths."""
        size = ceil(Fraction(abs(self.nanos), step)) * step
        return self._replace(nanos=size if self.nanos > 0 else -size)


def parse(value: Any) -> Quantity:
    """Read a quantity, which JSON may also have as a number. Raises InvalidQuantity."""
    return _parsed(str(value).strip() if isinstance(value, str | int | float) and not isinstance(value, bool) else "")


@lru_cache(maxsize=10_000)
def _parsed(text: str) -> Quantity:
    """Most objects have the same few quantities."""
    found = TEXT.fullmatch(text)
    if found is None:
        raise InvalidQuantity("quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'")
    sign, digits, suffix, exponent = found.groups()
    number = Fraction(f"0{digits}0" if "." in digits else digits or 0)
    if exponent is None and suffix not in DECIMAL:
        nanos, notation = min(ceil(number * 1024 ** BINARY.index(suffix) * 10**9), BINARY_MAX), "binary"
    else:
        notation = "exponent" if exponent else "decimal"
        power = max(int(exponent or DECIMAL[suffix]), -len(digits) - 10)  # all below are less than a billionth
        if power > EXPONENT_MAX:
            raise InvalidQuantity(f"exponents above {EXPONENT_MAX} are not supported")
        nanos = ceil(number * Fraction(10) ** power * 10**9)
    return Quantity(-nanos if sign == "-" else nanos, notation)


def canonical(value: Any) -> str:
    """The canonical form of a quantity. Raises InvalidQuantity.

    As in Go, a text that looks canonical stays as it is, also if it has a superfluous sign, point or zero.
    """
    quantity, text = parse(value), str(value).strip()
    return text if _looks_canonical(text) else str(quantity)


def _looks_canonical(text: str) -> bool:
    """Whether Go keeps the text (ParseQuantity): it has few digits, and its exponent is a multiple of 3."""
    found = TEXT.fullmatch(text)
    assert found is not None
    _, number, suffix, power = found.groups()
    whole, _, fraction = number.partition(".")
    digits = (whole.lstrip("0") or "0") + fraction
    if power is None and suffix not in DECIMAL:
        exponent = 10 * BINARY.index(suffix)
        return not fraction and len(digits) + exponent * 3 // 10 <= 14 and int(digits) % 8 != 0
    exponent = int(power or DECIMAL[suffix or ""]) - len(fraction)
    return len(digits) <= 18 and exponent >= -9 and exponent % 3 == 0 and not digits.endswith("000") and digits[0] != "0"


def _binary(number: int) -> str:
    power = 0
    while number % 1024 == 0 and power < len(BINARY) - 1:
        number, power = number // 1024, power + 1
    return f"{number}{BINARY[power]}"
