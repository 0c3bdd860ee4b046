"""Quantities, semantic versions and named formats (apiserver, pkg/cel/library: quantity.go, semverlib.go and format.go)."""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial
from typing import ClassVar

from kubeproof.impl.apiserver import names, quantities
from kubeproof.impl.apiserver.cel.functions import SCANS, Overload, by_size, declare, scan, succeeds
from kubeproof.impl.apiserver.cel.networks import parse_request_uri
from kubeproof.impl.apiserver.cel.types import Type
from kubeproof.impl.apiserver.cel.values import ABSENT, EvaluationError, Optional
from kubeproof.impl.apiserver.custom.formats import has_format

UNIT = 10**9

# ---- quantities


@dataclass(frozen=True, slots=True, order=True)
class Quantity:
    """Go knows that a quantity is an integer only if no part of it was ever written as a fraction: 1000m is none."""

    nanos: int
    is_written_whole: bool = field(default=True, compare=False)
    cel_type: ClassVar[Type] = Type("kubernetes.Quantity")

    @property
    def is_integer(self) -> bool:
        """Whether asInteger has a result."""
        return self.is_written_whole and -(2**63) <= self.nanos // UNIT < 2**63


def _quantity(text: str) -> Quantity:
    found = quantities.TEXT.fullmatch(text)
    try:
        nanos = quantities.parse(text if found else "").nanos
    except ValueError as error:
        raise EvaluationError(str(error)) from None
    assert found
    _, number, suffix, exponent = found.groups()
    whole, _, fraction = number.partition(".")
    digits = len(whole.lstrip("0") or "0") + len(fraction)
    if exponent is None and suffix not in quantities.DECIMAL:
        return Quantity(nanos, not fraction and digits + 3 * quantities.BINARY.index(suffix) <= 14)
    return Quantity(nanos, digits <= 18 and int(exponent or quantities.DECIMAL[suffix]) >= len(fraction))


def _as_integer(quantity: Quantity) -> int:
    if not quantity.is_integer:
        raise EvaluationError("cannot convert value to integer")
    return quantity.nanos // UNIT


def _as_double(quantity: Quantity) -> float:
    return float(f"{quantity.nanos}e-9")


def _plus(sign: int, one: Quantity, other: Quantity | int) -> Quantity:
    added = other if isinstance(other, Quantity) else Quantity(other * UNIT)
    return Quantity(one.nanos + sign * added.nanos, one.is_written_whole and added.is_written_whole)


# ---- versions

NUMBER = "0|[1-9][0-9]{0,18}"
LABEL = rf"(?:{NUMBER}|[0-9]*[-A-Za-z][-0-9A-Za-z]*)"
VERSION = re.compile(rf"({NUMBER})\.({NUMBER})\.({NUMBER})(?:-({LABEL}(?:\.{LABEL})*))?(?:\+[-0-9A-Za-z]+(?:\.[-0-9A-Za-z]+)*)?")


@dataclass(frozen=True, slots=True, order=True)
class Version:
    """Its fields are in the order of their precedence (semver.org, section 11)."""

    major: int
    minor: int
    patch: int
    is_released: bool
    labels: tuple[tuple[bool, int | str], ...]
    cel_type: ClassVar[Type] = Type("kubernetes.Semver")


def _version(text: str, normalizes: bool = False) -> Version:
    if normalizes:
        parts = [re.sub("^0+(?=[0-9])", "", each) for each in text.removeprefix("v").split(".", 2)]
        text = ".".join([*parts, "0", "0"][:3])
    found = VERSION.fullmatch(text)
    if not found:
        raise EvaluationError(f'"{text}" is no semantic version: expected Major.Minor.Patch')
    labels = [(False, int(each)) if each.isdigit() else (True, each) for each in found[4].split(".")] if found[4] else []
    return Version(int(found[1]), int(found[2]), int(found[3]), not labels, tuple(labels))


def _comparisons(name: str) -> Iterator[Overload]:
    yield declare(f"{name} . isLessThan({name}) -> bool", lambda a, b: a < b)
    yield declare(f"{name} . isGreaterThan({name}) -> bool", lambda a, b: a > b)
    yield declare(f"{name} . compareTo({name}) -> int", lambda a, b: (a > b) - (a < b))


# ---- formats


@dataclass(frozen=True, slots=True)
class Format:
    """`problem` returns what is wrong with a text, or ""."""

    problem: Callable[[str], str]
    cel_type: ClassVar[Type] = Type("kubernetes.NamedFormat")


def _unless(is_valid: Callable[[str], bool], problem: str) -> Format:
    return Format(lambda text: "" if is_valid(text) else problem)


def _prefix(name: names.NameFormat) -> Format:
    """A prefix may end with a dash. Kubernetes puts a letter in the place of the last two characters."""
    return Format(lambda text: name.problem(f"{text[:-2]}a" if len(text) > 1 and text.endswith("-") else text))


_NAMES = {"dns1123Label": names.LABEL, "dns1123Subdomain": names.SUBDOMAIN, "dns1035Label": names.LABEL_1035}
FORMATS = {
    **{name: Format(each.problem) for name, each in _NAMES.items()},
    **{f"{name}Prefix": _prefix(each) for name, each in _NAMES.items()},
    **{name: _unless(partial(has_format, name=name), f"invalid {name}") for name in ("date", "datetime")},
    "uuid": _unless(partial(has_format, name="uuid"), "does not match the UUID format"),
    "byte": _unless(partial(has_format, name="byte"), "invalid base64"),
    "qualifiedName": _unless(
        names.is_qualified, "must be a name of at most 63 characters, with an optional DNS subdomain and '/'"
    ),
    "labelValue": _unless(names.is_value, "a valid label must be empty or consist of alphanumeric characters, '-', '_' or '.'"),
    "uri": _unless(partial(succeeds, parse_request_uri), "invalid URI for request"),
}


def _problems(named: Format, text: str) -> Optional:
    return Optional(True, [problem]) if (problem := named.problem(text)) else ABSENT


def _named(name: str) -> Optional:
    return Optional(True, FORMATS[name]) if name in FORMATS else ABSENT


_VALIDATES = by_size(lambda _, text: scan(text + 1) * 8)._replace(estimated=lambda _, text: scan(text.size) * 32)
_QUANTITY, _VERSION, _FORMAT = Quantity.cel_type.name, Version.cel_type.name, Format.cel_type.name

FUNCTIONS = (
    declare(f"quantity(string) -> {_QUANTITY}", _quantity, SCANS),
    declare("isQuantity(string) -> bool", partial(succeeds, _quantity), SCANS),
    declare(f"sign({_QUANTITY}) -> int", lambda quantity: (quantity.nanos > 0) - (quantity.nanos < 0)),
    declare(f"{_QUANTITY} . isInteger() -> bool", lambda quantity: quantity.is_integer),
    declare(f"{_QUANTITY} . asInteger() -> int", _as_integer),
    declare(f"{_QUANTITY} . asApproximateFloat() -> double", _as_double),
    *[declare(f"{_QUANTITY} . add({each}) -> {_QUANTITY}", partial(_plus, 1)) for each in (_QUANTITY, "int")],
    *[declare(f"{_QUANTITY} . sub({each}) -> {_QUANTITY}", partial(_plus, -1)) for each in (_QUANTITY, "int")],
    *_comparisons(_QUANTITY),
    *[declare(f"semver({each}) -> {_VERSION}", _version, SCANS) for each in ("string", "string, bool")],
    *[declare(f"isSemver({each}) -> bool", partial(succeeds, _version), SCANS) for each in ("string", "string, bool")],
    declare(f"{_VERSION} . major() -> int", lambda version: version.major),
    declare(f"{_VERSION} . minor() -> int", lambda version: version.minor),
    declare(f"{_VERSION} . patch() -> int", lambda version: version.patch),
    *_comparisons(_VERSION),
    *[declare(f"format.{name}() -> {_FORMAT}", partial(FORMATS.get, name)) for name in FORMATS],
    declare(f"format.named(string) -> optional<{_FORMAT}>", _named),
    declare(f"{_FORMAT} . validate(string) -> optional<list<string>>", _problems, _VALIDATES),
)
