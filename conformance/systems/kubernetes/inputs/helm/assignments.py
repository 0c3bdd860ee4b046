"""The values that a user gives to a chart with `--set` and `--set-string`.

Helm parses each value itself, so lists, escapes and types are its own. Values may be secrets, so no name of a result has them.
Helm's errors may contain them in any form, so `rendering` quotes only a run that has got their `mask`.
"""

import json
import re
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput

Assignments = list[str] | dict[str, Any]
"""Texts as for Helm, or a table of kubeproof.toml."""
SET = "--set"
SET_STRING = "--set-string"
SET_JSON = "--set-json"
EXPECTED = "expected KEY=VALUE here and in --set-string, with a backslash before each comma of a value"
ASSIGNMENT = re.compile(r"((?:\\.|[^\\=,])+)=(\{(?:\\.|[^\\}])*\}|(?:\\.|[^\\,])*)(?:,|\Z)", re.DOTALL)
FIELD = re.compile(r"(?:\\.|[^\\.\[])+", re.DOTALL)
ITEM = re.compile(r"(?:\\.|[^\\,])+", re.DOTALL)
PUBLIC = re.compile(r"true|false|null|\d{0,2}", re.IGNORECASE)
"""The values that keep no secret, and that often decide which templates are rendered."""
HIDDEN = "***"
MASKED_TEXT = "kubeproofmask"
MASKED_NUMBER = 987
MASKS = re.compile(rf"{MASKED_TEXT}|\b{MASKED_NUMBER}\b")


class Assignment(NamedTuple):
    """One key with its value, both as Helm reads them."""

    flag: str
    key: str
    value: str
    name: str
    """How a result names it."""

    @property
    def option(self) -> str:
        """The option for Helm. It is one word, so that no value can become another option."""
        return f"{self.flag}={self.key}={self.value}"

    @property
    def path(self) -> tuple[str, ...]:
        """The fields of its key, up to the first index of a list."""
        fields = re.split(r"(?<!\\)\[", self.key)[0]
        return tuple(re.sub(r"\\(.)", r"\1", field) for field in FIELD.findall(fields))

    def mask(self) -> Assignment:
        """Return it with a value of the same shape that is no secret."""
        if self.flag == SET_JSON:
            return self._replace(value=json.dumps(_mask_json(json.loads(self.value))))
        if self.value.startswith("{"):
            return self._replace(value=f"{{{MASKED_TEXT}}}")
        if PUBLIC.fullmatch(self.value):
            return self
        return self._replace(value=str(MASKED_NUMBER) if self.value.isdigit() else MASKED_TEXT)

    def list_secrets(self) -> list[str]:
        """Return the scalars of its value as a chart gets them, apart from those that keep no secret."""
        if self.flag == SET_JSON:
            texts = [*_list_scalars(json.loads(self.value))]
        else:
            items = ITEM.findall(self.value[1:-1]) if self.value.startswith("{") else [self.value]
            texts = [re.sub(r"(?s)\\(.)", r"\1", item) for item in items]
        return [text.strip() for text in texts if not PUBLIC.fullmatch(text.strip())]

    def replaces(self, option: str) -> bool:
        """Return whether a deployer's option sets the same key. Helm would prefer its `--set-string` to the user's `--set`."""
        flag, _, rest = option.partition("=")
        return flag.startswith(SET) and rest.startswith((f"{self.key}=", f"{self.key}.", f"{self.key}["))


def read_assignments(typed: Assignments, strings: Assignments) -> tuple[Assignment, ...]:
    """Return the assignments of `--set` and `--set-string`. Raises InvalidInput."""
    found: list[Assignment] = []
    for flag, given in (SET, typed), (SET_STRING, strings):
        found += _split_texts(flag, given) if isinstance(given, list) else _flatten_table(flag, given)
    return tuple(found)


def _split_texts(flag: str, texts: Sequence[str]) -> Iterator[Assignment]:
    for text in texts:
        found = [*ASSIGNMENT.finditer(text)]
        if not found or "".join(each[0] for each in found) != text:
            raise InvalidInput(SET, None, EXPECTED)
        first = found[0][1]
        for number, each in enumerate(found, 1):
            # What follows a comma may be the rest of a password.
            name = f"{flag} {first}" if number == 1 else f"key {number} of {flag} {first}=..."
            yield Assignment(flag, each[1], each[2], name)


def _flatten_table(flag: str, table: dict[str, Any], prefix: str = "") -> Iterator[Assignment]:
    """Yield the values of a table with their types. Only a key of the outermost table is a path, such as "image.tag"."""
    for field, value in table.items():
        key = prefix + re.sub(r"[\\.,=\[]", r"\\\g<0>", field) if prefix else field
        name = f"{flag} {key}"
        if isinstance(value, dict) and value:
            yield from _flatten_table(flag, value, f"{key}.")
        elif isinstance(value, dict | list) or (isinstance(value, float) and flag == SET):
            yield Assignment(SET_JSON, key, json.dumps(value if flag == SET else _spell(value), default=str), name)
        else:
            # TOML has no null, with which a default is removed.
            is_typed = flag == SET and (value is None or isinstance(value, int) or value == "null")
            yield Assignment(SET if is_typed else SET_STRING, key, re.sub(r"[\\,{}]", r"\\\g<0>", _spell(value)), name)


def _spell(value: Any) -> Any:
    """Return a value with a text in place of each scalar."""
    if isinstance(value, list):
        return [*map(_spell, value)]
    if isinstance(value, dict):
        return {field: _spell(member) for field, member in value.items()}
    return json.dumps(value) if value is None or isinstance(value, bool) else str(value)


def _list_scalars(value: Any) -> Iterator[str]:
    if isinstance(value, list | dict):
        for member in value.values() if isinstance(value, dict) else value:
            yield from _list_scalars(member)
    else:
        yield _spell(value)


def _mask_json(value: Any) -> Any:
    if isinstance(value, list):
        return [*map(_mask_json, value)]
    if isinstance(value, dict):
        return {field: _mask_json(member) for field, member in value.items()}
    if PUBLIC.fullmatch(_spell(value)):
        return value
    return MASKED_TEXT if isinstance(value, str) else MASKED_NUMBER
