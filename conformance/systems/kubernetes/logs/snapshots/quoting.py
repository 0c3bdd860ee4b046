"""Finds numbers and booleans that a converter has put in quotes.

The reference may compare such a value without an error, and blame a controller for the difference. Decoding every object as an
API server does would take longer than the check, so this only follows the types.
"""

from collections.abc import Mapping
from functools import cache

from kubeproof.impl.apiserver.schema import Type

_UNQUOTED = {"int32": "a number", "int64": "a number", "IntOrString": "a number", "bool": "true or false"}


def find_quoted(value: object, type_: Type) -> str:
    """Return the path of the first such value with what is expected, such as ".spec.replicas: expected ...", or ""."""
    if isinstance(value, dict):
        fields = _select_fields(type_)
        for name, part in value.items():
            if name in fields and (problem := find_quoted(part, fields[name])):
                return f".{name}{problem}"
    elif isinstance(value, list) and type_.element:
        for index, part in enumerate(value):
            if problem := find_quoted(part, type_.element):
                return f"[{index}]{problem}"
    # An IntOrString may be a percentage or a name, and a support bundle may have redacted any value.
    elif isinstance(value, str) and type_.name in _UNQUOTED and _is_literal(value, type_):
        return f": expected {_UNQUOTED[type_.name]} without quotes"
    return ""


def _is_literal(text: str, type_: Type) -> bool:
    return text.lower() in ("true", "false") if type_.name == "bool" else text.removeprefix("-").replace(".", "", 1).isdecimal()


@cache
def _select_fields(type_: Type) -> Mapping[str, Type]:
    if type_.name == "apps.v1.RollingUpdateDaemonSet":
        return {}  # With the strategy OnDelete it is stored without validation (ValidateDaemonSetUpdateStrategy).
    return {name: field.type for name, field in type_.fields.items() if _may_have_unquoted(field.type)}


def _may_have_unquoted(type_: Type, outer: tuple[Type, ...] = ()) -> bool:
    inner = [type_.element] if type_.element else [field.type for field in type_.fields.values()]
    return type_.name in _UNQUOTED or any(_may_have_unquoted(each, (*outer, type_)) for each in inner if each not in outer)
