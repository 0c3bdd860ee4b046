"""Redacts values that may be passwords from objects and from error messages of the API server.

Traces and reports get shared, for example as CI artifacts. So they must not contain environment variables, command lines, or
the data of Secrets and ConfigMaps. `find_confidential` recognizes such a field by its path, `Concealer` replaces its value with
a placeholder such as `<hidden 1>`, and `conceal_rejection` removes it from a validation error that quotes it.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Hashable, Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.references import Json

NAMED_VALUES = frozenset({"env", "envs", "envVars", "extraEnv", "extraEnvs", "extraEnvVars", "httpHeaders"})
"""The lists whose items have a name and a value. In custom resources they may also be maps, or lists of NAME=VALUE."""
COMMAND_LINES = frozenset({"args", "command", "extraArgs"})
FIELDS = NAMED_VALUES | COMMAND_LINES
DATA = frozenset({"data", "binaryData", "stringData"})
COPY = re.compile(r"last-applied|last-handled|/original$|/applied$")
"""The annotations in which kubectl, kopf, kapp and Rancher keep a copy of the whole object."""
LABELS = re.compile(r"(?i:labels|selector)$")
"""The maps whose keys users choose, so that one may be called `command` or `env`."""
QUOTATION = re.compile(r"(?<![\w.\[\]-])([\w.\[\]-]+): (?:Invalid|Unsupported|Duplicate) value(?=: )")
"""The API server names a field, and then quotes its value as JSON."""
WRONG_TYPE = re.compile(r"(?<![\w.\[\]-])([\w.\[\]-]+): expected [^,]{1,80}(?=, found )")
"""The API server names a field that it cannot decode, and ends with its value."""
PLACEHOLDER = re.compile(r"(?:<|\\u003c)hidden[ >]|PGhpZGRlbi|eyJoaWRkZW4i")
"""Finds a placeholder in a text: as it is, as Go escapes it, or in the base64 of a Secret."""
OMITTED = "<hidden>"
"""The placeholder for a string that is never compared, and so needs no number."""
HIDES_VALUES = "hides_values"
"""The option in the header of a server's Run file which says that the file contains placeholders."""
NEEDS_VALUES = "may depend on a hidden value; `kubeproof serve --keep-values` records it"

Field = tuple[str, ...]
"""The last keys of the path to a value, such as ("env", "value")."""


def find_confidential(keys: Sequence[str]) -> Field | None:
    """Return the confidential field at the end of a path, if there is one. The path omits the positions in lists."""
    parent, last = ("", "", *keys)[-2:]
    if LABELS.search(parent):
        return None
    if (parent in FIELDS and last != "name") or (parent == "annotations" and COPY.search(last)):
        return parent, last
    return (last,) if last in FIELDS else None


def find_confidential_value(keys: tuple[str, ...], *, is_item: bool) -> Field | None:
    """Return the confidential field that holds the string at a path, if any. `is_item` says that the string is in a list."""
    if keys[-1] in NAMED_VALUES and not is_item and FIELDS.isdisjoint(keys[-2:-1]):  # as in `env: production`
        return None
    return find_confidential(keys)


class Placeholders(dict[Hashable, int]):
    """The hidden values with their numbers. They are shown as `<hidden 1>`, `<hidden 2>` and so on.

    Equal values get equal numbers, so two pod templates differ afterwards exactly if they did before. A digest would do that,
    too, but a short password can be guessed from it.
    """

    def assign_number(self, value: Hashable) -> int:
        """Return the number of a value, and assign the next one if the value is new."""
        return self.setdefault(value, len(self) + 1)

    def replace(self, value: Hashable) -> str:
        """Return the placeholder of a value."""
        return f"<hidden {self.assign_number(value)}>"


class Concealer:
    """Replaces confidential strings with placeholders, except in the fields for which `is_needed` returns true."""

    def __init__(self, is_needed: Callable[[Field], bool]) -> None:
        self._is_needed = is_needed
        self._placeholders = Placeholders()

    def conceal(self, value: Json) -> Json:
        """Return a copy of an object without its confidential texts."""
        concealed: Json = self._conceal(value, ())
        if value.get("kind") in ("ConfigMap", "Secret"):
            for name in sorted(DATA & value.keys()):
                if self._is_needed((name,)):
                    concealed[name] = value[name]
                elif value[name]:
                    concealed[name] = {key: self._replace(text) for key, text in value[name].items()}
        return concealed

    def _conceal(self, value: Any, keys: tuple[str, ...], *, is_item: bool = False) -> Any:
        if isinstance(value, dict):
            return {key: self._conceal(child, (*keys[-1:], key)) for key, child in value.items()}
        if isinstance(value, list):
            return [self._conceal(item, keys, is_item=True) for item in value]
        field = find_confidential_value(keys, is_item=is_item)
        return self._replace(value) if field and not self._is_needed(field) else value

    def _replace(self, text: Any) -> Any:
        if not (text and isinstance(text, str)):
            return text
        return self._placeholders.replace(text)


def conceal_rejection(message: str) -> str:
    """Return a message of the API server without the quoted values that are confidential, or have a confidential part."""
    kept = []
    end = 0
    for quotation in QUOTATION.finditer(message):
        try:
            value, value_end = json.JSONDecoder().raw_decode(message, quotation.end() + len(": "))
        except ValueError:
            continue
        # Wrap the value in the last two keys of its path, so that it can be tested like an object.
        for name in reversed(_split_path(quotation[1])[-2:]):
            value = {name: value}
        is_patch = quotation[1] == "patch"  # The value is a text with the patch, or with the whole patched object.
        if quotation.start() >= end and (is_patch or Concealer(lambda _: False).conceal(value) != value):
            kept.append(message[end : quotation.end()])
            end = value_end
    return _omit_undecodable("".join(kept) + message[end:])


def _omit_undecodable(message: str) -> str:
    """Cut the offending value off a decoding error, if its field is confidential."""
    if type_error := WRONG_TYPE.search(message):
        keys = _split_path(type_error[1])
        if keys[0] in DATA or find_confidential(keys):
            return message[: type_error.end()]
    return message


def _split_path(path: str) -> list[str]:
    return re.sub(r"\[\d+\]", "", path).split(".")
