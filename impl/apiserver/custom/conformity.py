"""Conformity of JSON values to OpenAPI schemas (kube-openapi, pkg/validation/validate).

The causes are those of the real server, with its quirks: clients and their tests read them.
"""

import json
import struct
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from kubeproof.impl.apiserver.custom.correlation import Correlation, identity
from kubeproof.impl.apiserver.custom.formats import checked_format, has_format
from kubeproof.impl.apiserver.custom.structural import MIXED, Schema, of_field
from kubeproof.impl.apiserver.errors import Cause, invalid_value, not_supported, required, too_long, too_many
from kubeproof.impl.apiserver.libraries import Libraries, warn_of_skipped

TYPES = {list: "array", bool: "boolean", int: "integer", float: "number", dict: "object", str: "string", type(None): "null"}
NO_FIELD = "<nil>"
"""How Go prints the empty path."""
EXACT_MAX = 2**53 - 1
"""Larger floating-point numbers do not count as integers."""


@dataclass(slots=True)
class Findings:
    """Problems of a value. Of alternatives that all fail, the one with the most `matches` is reported."""

    causes: list[Cause] = field(default_factory=list)
    matches: int = 0

    def add(self, other: Findings) -> None:
        """Take over the findings about a part."""
        self.causes += other.causes
        self.matches += other.matches


class Conformity:
    """Checks a value at the path `root`. Some problems, such as those of anyOf, name that path instead of their own."""

    def __init__(self, libraries: Libraries | None, warnings: list[str], root: str = "") -> None:
        self._libraries, self._warnings, self._root = libraries, warnings, root

    def problems(self, value: Any, schema: Schema, old: Correlation | None = None) -> list[Cause]:
        """All problems of a value, except those of parts that an update leaves unchanged."""
        causes = self._checked(value, schema, self._root, old).causes
        return [each._replace(field=each.field or NO_FIELD) for each in dict.fromkeys(causes)]

    def _checked(self, value: Any, schema: Schema, path: str, old: Correlation | None) -> Findings:
        found = self._findings(value, schema, path, old)
        return Findings(matches=found.matches) if found.causes and old and old.is_unchanged() else found

    def _findings(self, value: Any, schema: Schema, path: str, old: Correlation | None) -> Findings:
        """The numbers of matches are those that Go counts: they decide between alternatives."""
        found, format_ = Findings(), checked_format(schema)
        types = ["integer", "string"] if schema.get(MIXED) else [schema["type"]] if schema.get("type") else []
        if value is None:
            found.causes += [_wrong_type(path, "null", ",".join(types))] if types and not schema.get("nullable") else []
            found.matches = not found.causes
        else:
            if (types or format_) and not _has_type(value, types, format_):
                found.causes.append(_wrong_type(path, TYPES[type(value)], ",".join(types) or format_))
            found.matches = 4 + (2 - len(found.causes) if types or format_ else 0) + (not isinstance(value, bool))
            self._combine(found, value, schema, path)
        if isinstance(value, str):
            found.causes += self._of_text(value, schema, path, format_)
            found.matches += bool(format_)
        elif isinstance(value, dict):
            self._add_object(found, value, schema, path, old)
        elif isinstance(value, list):
            self._add_list(found, value, schema, path, old)
        elif value is not None and not isinstance(value, bool):
            found.causes += self._of_number(value, schema, path, format_)
            found.matches += 1
        if (enum := schema.get("enum")) and (value is None or identity(value) not in map(identity, enum)):
            found.causes.append(
                not_supported(path, value, [each if isinstance(each, str) else json.dumps(each) for each in enum])
            )
        return found

    def _of_text(self, value: str, schema: Schema, path: str, format_: str) -> Iterator[Cause]:
        if len(value) > schema.get("maxLength", len(value)):
            yield too_long(path, schema["maxLength"])
        elif len(value) < schema.get("minLength", 0):
            yield _invalid(path, value, f"should be at least {schema['minLength']} chars long")
        elif "pattern" in schema and not self._matches(value, schema["pattern"]):
            yield _invalid(path, value, f"should match '{schema['pattern']}'")
        if not has_format(value, format_):
            yield _wrong_type(path, value, format_)

    def _matches(self, value: str, pattern: str) -> bool:
        if self._libraries is None:
            warn_of_skipped(self._warnings, "the patterns of the schema")
            return True
        try:
            return self._libraries.pattern(pattern).search(value) is not None
        except ValueError:  # of a definition that was stored before RE2 checked it
            return False

    def _of_number(self, value: float, schema: Schema, path: str, format_: str) -> Iterator[Cause]:
        kind, limits = schema.get("type", ""), {}
        for name in ("value", "multipleOf", "minimum", "maximum"):
            number = value if name == "value" else schema.get(name)
            if number is None:
                continue
            fits = _fits(number, kind, format_)
            if not fits and (name != "value" or number == int(number) or kind != "integer"):  # a fraction has the wrong type
                yield invalid_value(self._root, "", f"{name} must be of type {format_ or kind} in {path}")
            limits[name] = int(number) if fits and isinstance(value, int) else number  # Go compares integers with integers
        if "multipleOf" in limits and not _is_multiple(value, limits["multipleOf"]):
            yield _invalid(path, value, f"should be a multiple of {schema['multipleOf']}")
        for name, sign, title in (("minimum", -1, "greater"), ("maximum", 1, "less")):
            bound, is_open = limits.get(name), schema.get(f"exclusive{name.capitalize()}")
            if bound is not None and (value * sign > bound * sign or (is_open and value == bound)):
                yield _invalid(path, value, f"should be {title} than {'' if is_open else 'or equal to '}{bound}")

    def _add_list(self, found: Findings, value: list[Any], schema: Schema, path: str, old: Correlation | None) -> None:
        for number, each in enumerate(value if "items" in schema else ()):
            found.add(self._checked(each, schema["items"], f"{path}[{number}]", old and old.element(number)))
        found.causes += _of_size(len(value), schema, path, "Items")
        found.matches += 1

    def _add_object(self, found: Findings, value: dict[str, Any], schema: Schema, path: str, old: Correlation | None) -> None:
        found.causes += _of_size(len(value), schema, path, "Properties")
        prefix = f"{path}." if path else ""
        for name, each in value.items():
            if (inner := of_field(schema, name)) is not None:
                may_stay = old and (path or name not in ("apiVersion", "kind"))
                found.add(self._checked(each, inner, prefix + name, old.field(name) if old and may_stay else None))
            elif schema.get("additionalProperties") is False:
                found.causes.append(invalid_value(path, name, f"{prefix}{name} in body is a forbidden property"))
        found.causes += [required(prefix + name) for name in schema.get("required", ()) if name not in value]

    def _combine(self, found: Findings, value: Any, schema: Schema, path: str) -> None:
        """Inside of allOf, anyOf, oneOf and not, unchanged fields have to be valid, too."""
        for name, wanted in (
            ("anyOf", "at least one schema"),
            ("oneOf", "one and only one schema"),
            ("allOf", "all the schemas"),
        ):
            if name not in schema:
                continue
            results = [self._findings(value, each, path, None) for each in schema[name]]
            valid = [each for each in results if not each.causes]
            if not {"anyOf": valid, "oneOf": len(valid) == 1, "allOf": len(valid) == len(results)}[name]:
                found.causes.append(invalid_value(self._root, "", f'"{path}" must validate {wanted} ({name})'))
            for each in results if name == "allOf" else valid[:1] or [max(results, key=lambda each: each.matches)]:
                found.add(each)
        if "not" in schema and not self._findings(value, schema["not"], path, None).causes:
            found.causes.append(invalid_value(self._root, "", f'"{path}" must not validate the schema (not)'))


def _invalid(path: str, value: Any, message: str) -> Cause:
    return invalid_value(path, value, f"{path} in body {message}")


def _wrong_type(path: str, found: str, wanted: str) -> Cause:
    return _invalid(path, found, f'must be of type {wanted}: "{found}"')._replace(reason="FieldValueTypeInvalid")


def _has_type(value: Any, types: list[str], format_: str) -> bool:
    found = TYPES[type(value)]
    if found in types:
        return True
    if found in ("string", "array"):  # a list passes for a text with a format: the real check has this gap
        return bool(format_) and "integer" not in types and "number" not in types
    return "number" in types if found == "integer" else found == "number" and "integer" in types and _is_whole(value)


def _is_whole(number: float) -> bool:
    """Whether Go's validator takes a number for an integer (go-openapi/swag, IsFloat64AJSONInteger)."""
    if abs(number) > EXACT_MAX:
        return False
    whole = int(number)
    return number == whole or (whole > 0 and (number - whole) / (number + whole) < 1e-9)


def _is_multiple(value: float, factor: float) -> bool:
    if factor <= 0:
        return False
    if isinstance(value, int) and isinstance(factor, int):
        return value % factor == 0
    return _is_whole(1 / factor * value if factor < 1 else value / factor)


def _fits(number: float, kind: str, format_: str) -> bool:
    """Whether the Go type of a schema can hold a number."""
    if kind == "integer":
        limit = 2**31 if format_ == "int32" else 2**63
        return number == int(number) and -limit <= number < limit
    try:
        return format_ != "float" or bool(struct.pack("<f", number))
    except OverflowError:
        return False


def _of_size(size: int, schema: Schema, path: str, parts: str) -> Iterator[Cause]:
    if size < schema.get(f"min{parts}", 0):
        yield _invalid(path, size, f"should have at least {schema[f'min{parts}']} {parts.lower()}")
    if size > schema.get(f"max{parts}", size):
        yield too_many(path, size, schema[f"max{parts}"])
