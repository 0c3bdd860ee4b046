"""Rules of single fields, which the validation of many kinds consists of (apimachinery, pkg/util/validation)."""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any

from kubeproof.impl.apiserver import addresses
from kubeproof.impl.apiserver.errors import Cause, duplicate, invalid_value, not_supported, required, too_long
from kubeproof.impl.apiserver.names import SUBDOMAIN, NameFormat, is_qualified, not_qualified

PORT_NAME = NameFormat(
    re.compile(r"(?=[-0-9]*[a-z])(?!.*--)[a-z0-9]([-a-z0-9]*[a-z0-9])?"),
    15,
    "must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-), and at least one letter",
)
URL_PATH = re.compile(r"[-A-Za-z0-9/._~%!$&'()*+,;=:]+")
REASON = re.compile(r"[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?")
REASON_MAX, MESSAGE_MAX = 1 << 10, 1 << 15
PERCENT = re.compile(r"[0-9]+%")
AMOUNT = re.compile(r"[0-9]+%|[-+]?[0-9]+")


def choice(field: str, value: Any, supported: Collection[str]) -> Iterator[Cause]:
    """One of the supported values."""
    if not value:
        yield required(field)
    else:
        yield from supports(field, value, supported)


def supports(field: str, value: Any, supported: Collection[str]) -> Iterator[Cause]:
    """One of the supported values, of which an empty text is none; or nothing at all."""
    if value is not None and value not in supported:
        yield not_supported(field, value, supported)


def at_least(field: str, value: int | None, least: int = 0) -> Iterator[Cause]:
    """A number that is not too small, if there is one."""
    if value is not None and value < least:
        yield invalid_value(field, value, f"must be greater than or equal to {least}")


def between(field: str, value: int | None, least: int, most: int) -> Iterator[Cause]:
    """A number in a range, if there is one."""
    if value is not None and not least <= value <= most:
        yield invalid_value(field, value, f"must be between {least} and {most}, inclusive")


def named(field: str, value: Any, form: NameFormat) -> Iterator[Cause]:
    """A name that must be there."""
    if not value:
        yield required(field)
    elif problem := form.problem(value):
        yield invalid_value(field, value, problem)


def formed(field: str, value: str, form: NameFormat) -> Iterator[Cause]:
    """A name, for which an empty text is just as wrong as any other."""
    if problem := form.problem(value):
        yield invalid_value(field, value, problem)


def domain_prefixed(field: str, value: str) -> Iterator[Cause]:
    """A path that begins with the domain of its owner: example.com/path"""
    domain, _, path = value.partition("/")
    if not value:
        yield required(field)
    elif not domain or not URL_PATH.fullmatch(path):
        yield invalid_value(field, value, 'must be a domain-prefixed path (such as "acme.io/foo")')
    else:
        yield from formed(field, domain, SUBDOMAIN)


def qualified(field: str, value: Any) -> Iterator[Cause]:
    """A key of labels, or another name that may have a prefix."""
    if not is_qualified(value or ""):
        yield not_qualified(field, value)


def port(field: str, value: Any) -> Iterator[Cause]:
    """The number or the name of a port."""
    if isinstance(value, str):
        if problem := PORT_NAME.problem(value):
            yield invalid_value(field, value, problem)
    else:
        yield from between(field, value or 0, 1, 65535)


def conditions(field: str, found: Iterable[Mapping[str, Any]] | None) -> Iterator[Cause]:
    """Conditions of the kind that all newer objects have (apimachinery, pkg/apis/meta/v1: Condition)."""
    types = set()
    for number, condition in enumerate(found or ()):
        path, kind, reason = f"{field}[{number}]", condition.get("type") or "", condition.get("reason") or ""
        if kind in types:
            yield duplicate(f"{path}.type", kind)
        types.add(kind)
        yield from qualified(f"{path}.type", kind)
        yield from supports(f"{path}.status", condition.get("status") or "", ("False", "True", "Unknown"))
        yield from at_least(f"{path}.observedGeneration", condition.get("observedGeneration"))
        if not condition.get("lastTransitionTime"):
            yield required(f"{path}.lastTransitionTime", "must be set")
        if not reason:
            yield required(f"{path}.reason", "must be set")
        elif not REASON.fullmatch(reason):
            yield invalid_value(f"{path}.reason", reason, "a condition reason must start with alphabetic character")
        for name, most in (("reason", REASON_MAX), ("message", MESSAGE_MAX)):
            if len(condition.get(name) or "") > most:
                yield too_long(f"{path}.{name}", most)


def address(field: str, value: Any) -> Iterator[Cause]:
    """An IP address."""
    if not addresses.parsed(value or ""):
        yield invalid_value(field, value, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)")


def unique(field: str, values: Sequence[Any]) -> Iterator[Cause]:
    """Values that are all different; `field` has their number in the place of {}."""
    for number, value in enumerate(values):
        if value and value in values[:number]:
            yield duplicate(field.format(number), value)


def immutable(field: str, value: Any, old: Any) -> Iterator[Cause]:
    """A field that keeps its first value."""
    if value != old:
        yield invalid_value(field, value, "field is immutable")


def amount_or_percentage(field: str, value: Any) -> Iterator[Cause]:
    """A number that is not negative, or a percentage."""
    if not isinstance(value, str):
        yield from at_least(field, value)
    elif not PERCENT.fullmatch(value):
        yield invalid_value(field, value, "a valid percent string must be a numeric string followed by an ending '%'")


def at_most_all(field: str, value: Any) -> Iterator[Cause]:
    """A percentage of no more than 100, or any number."""
    if isinstance(value, str) and PERCENT.fullmatch(value) and int(value[:-1]) > 100:
        yield invalid_value(field, value, "must not be greater than 100%")


def is_zero(value: Any) -> bool:
    """Whether a number or a percentage is 0. A text that is neither counts as 0."""
    return not int(value.removesuffix("%") if AMOUNT.fullmatch(value) else 0) if isinstance(value, str) else not value
