"""Reads the selectors and references of manifests that no API server has validated, such as routes and monitors."""

import re
from collections.abc import Callable, Mapping
from typing import Any, Literal, NamedTuple

import msgspec

from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.label_selectors import NOTHING, selector_of
from kubeproof.impl.apiserver.selectors import Selector


class _Expression(msgspec.Struct):
    key: str
    operator: Literal["In", "NotIn", "Exists", "DoesNotExist"]
    values: list[Any] | None = None


class _LabelSelector(msgspec.Struct, rename="camel"):
    match_labels: dict[str, Any] | None = None
    match_expressions: list[_Expression] | None = None


def read_label_selector(value: Any) -> Selector:
    """Return the selector that a value describes. An absent or malformed one selects nothing."""
    try:
        msgspec.convert(value, _LabelSelector)
    except msgspec.ValidationError:
        return NOTHING
    return selector_of(value)


def may_select(selector: Selector, labels: Mapping[str, str], is_open: Callable[[str], bool]) -> bool:
    """Whether a selector can match some labels. `is_open` says of a key whether the manifests leave its value undecided."""
    return all(is_open(each.key) or each.matches(labels) for each in selector.requirements)


class Target(NamedTuple):
    """An object with its API group, which is empty for the core group."""

    group: str
    ref: Ref


def read_reference(value: Json, default: Target) -> Target:
    """Return the object that a reference names. The fields that it omits are those of the `default`."""
    group = value.get("group")
    parts = [str(value.get(field) or part) for field, part in default.ref._asdict().items()]
    return Target(default.group if group is None else str(group), Ref(*parts))


def read_host(host: str, namespace: str) -> Ref | None:
    """Return the Service that a host names. A short name belongs to the `namespace` of the object that has it."""
    parts = re.fullmatch(r"([a-z0-9-]+)(?:\.([a-z0-9-]+)\.svc\b.*)?", host)
    return Ref("Service", parts[2] or namespace, parts[1]) if parts else None


def covers_host(pattern: str, host: str) -> bool:
    """Whether a host fits a pattern. In Istio and the Gateway API, a leading wildcard stands for one or more labels."""
    return host.endswith(pattern[1:]) if pattern.startswith("*") else host == pattern
