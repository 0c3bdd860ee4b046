"""Replaces the confidential values in a JSON object or merge patch by placeholders, for the trace of `kubeproof serve`.

objects/confidential.py says which fields are confidential, such as the data of Secrets and the arguments of containers. This
module also finds their copies: in kubectl's last-applied annotation, in managedFields, and in the defaults and enums of a CRD's
schema. Free text (*prose*), such as an Event's message, is replaced if it shares a word with a hidden value.

A placeholder keeps the type and the validity of its value, so that the redacted trace can be replayed.
"""

import json
import re
from base64 import b64decode, b64encode
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache, partial
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects import credentials
from kubeproof.conformance.systems.kubernetes.objects.confidential import (
    DATA,
    FIELDS,
    KNOWN_ANNOTATION,
    LABELS,
    OMITTED,
    PROSE,
    Concealer,
    Placeholders,
    collect_values,
    find_confidential_value,
)
from kubeproof.impl.apiserver.patches.go_json import go_json
from kubeproof.impl.apiserver.patches.server_side_apply import LAST_APPLIED
from kubeproof.impl.apiserver.patches.strategic_merge import PATCH, RETAIN_KEYS
from kubeproof.impl.apiserver.registry.secret import JSON_KEYS, is_json_object
from kubeproof.impl.apiserver.schema import NotDecodable, parse, scalars
from kubeproof.impl.apiserver.schema.parsing import Repeated

Keys = tuple[str, str]
"""The last two names on the way to a value, without the positions in lists."""
ROOT = ("", "")
TOKEN_KINDS = ("TokenRequest", "TokenReview")
"""A replay issues and verifies their tokens again. Only this cluster accepts them."""
WORD = re.compile(r"[^\W_]+")
WORD_MIN = 4
"""The shortest word that counts as a quotation. Values share shorter ones with most messages."""
NAMES = frozenset(name.lower() for name in FIELDS | DATA)
"""A message that shows a part of an object has the name of the field, also if the value is short."""

compact_json = partial(json.dumps, separators=(",", ":"), ensure_ascii=False)
_find_confidential_value = lru_cache(maxsize=4096)(find_confidential_value)


class Values:
    """Remembers the values of one Run, and their placeholders."""

    def __init__(self) -> None:
        self._placeholders = Placeholders()
        self._words: set[str] = set()
        self._prose: dict[str, str] = {}
        """What each free text has become. That must not change when a later value has one of its words."""
        self._annotations: dict[str, str] = {}
        self._is_sent = True
        self._whole: Any = None

    def conceal(self, value: Any, *, is_secret: bool = False, is_sent: bool = True) -> Any:
        """Return a redacted copy. `is_secret` marks a Secret or a patch of one, which need not name its kind.

        Unless the value `is_sent` to the server, free text that no client has sent is kept: a replay generates it again.
        """
        self._is_sent = is_sent
        self._whole = value
        try:
            return self._conceal(value, ROOT, is_secret=is_secret)
        except RecursionError:
            return OMITTED

    def conceal_prose(self, text: str) -> str:
        """Return a free text, or a placeholder if it may quote a hidden value."""
        if text not in self._prose:
            self._prose[text] = self._placeholders.replace(text) if self.may_quote(text) else text
        return self._prose[text]

    def may_quote(self, text: str, word_min: int = WORD_MIN) -> bool:
        """Whether a text has a word of a hidden value, or names a field with one. Words survive every kind of quoting."""
        if not self._placeholders:
            return False
        words = WORD.findall(text)
        if text in self._words or any(word.lower() in NAMES for word in words):
            return True
        return any(len(word) >= word_min and word in self._words for word in words)

    def hide(self, text: str) -> str:
        """Return the placeholder of a text."""
        if text not in self._words:
            self._words.update((text, *WORD.findall(text)))
        return self._placeholders.replace(text)

    def _conceal(self, value: Any, keys: Keys, *, is_item: bool = False, is_secret: bool = False) -> Any:
        if isinstance(value, dict):
            kind = "Secret" if is_secret else value.get("kind")
            if (
                value.keys() == {"name", "value"}
                and credentials.NAME.search(str(value.get("name")))
                and not LABELS.search(keys[1])
            ):
                keys = (keys[0], "env")  # a parameter such as {name: API_KEY, value: ...}
            return _map_members(value, partial(self._conceal_member, kind, keys))
        if isinstance(value, list):
            return [self._conceal(child, keys, is_item=True, is_secret=is_secret) for child in value]
        if isinstance(value, str):
            return self._conceal_text(value, keys, is_item=is_item)
        if type(value) is int and (is_item or keys[1] == "value") and _find_confidential_value(keys, is_item=is_item):
            return self._hide_number(value)  # YAML makes a number of a PIN without quotes.
        return value

    def _conceal_member(self, kind: object, keys: Keys, key: str, value: Any) -> Any:
        if key in DATA and kind == "Secret":
            return self._conceal_secret(value, is_base64=key != "stringData")
        if key == "items" and kind == "SecretList":
            return self._conceal(value, ROOT, is_secret=True)
        if key == "openAPIV3Schema":
            return self._conceal_schema(value, ROOT)
        if key == "fieldsV1":
            return self._conceal_field_set(value, ROOT)
        if key in (PATCH, RETAIN_KEYS) or (kind in TOKEN_KINDS and key in ("spec", "status")):
            return value
        if key.startswith("$"):  # as in $deleteFromPrimitiveList/args
            key = key.rpartition("/")[2]
        return self._conceal(value, (keys[1], key))

    def _conceal_text(self, text: str, keys: Keys, *, is_item: bool) -> str:
        parent, last = keys
        if not text:
            return text
        if _find_confidential_value(keys, is_item=is_item):
            return self._conceal_last_applied(text) if last == LAST_APPLIED else self.hide(text)
        if (last in PROSE and not LABELS.search(parent)) or parent == "auditAnnotations":
            return self.conceal_prose(text) if self._is_sent else self._prose.setdefault(text, text)
        if parent == "annotations" and not KNOWN_ANNOTATION.search(last):
            return self._conceal_annotation(text, keys)
        return credentials.replace_unmistakable(text, self.hide)

    def _conceal_annotation(self, text: str, keys: Keys) -> str:
        """Hide an annotation that has a credential, or a copy of a value of its object."""
        if text not in self._annotations:
            is_confidential = (
                self._is_sent
                and Concealer(known=collect_values([self._whole]), shows_annotations=True).conceal(text, keys) != text
            )
            self._annotations[text] = self._placeholders.replace(text) if is_confidential else text
        return self._annotations[text]

    def _conceal_last_applied(self, text: str) -> str:
        """Conceal kubectl's copy of the object like the object, since a server-side apply reads and rewrites it."""
        with suppress(ValueError):
            copy = parse(text.encode())
            if isinstance(copy, dict) and {"apiVersion", "kind"} <= copy.keys() and text == f"{go_json(copy)}\n":
                return f"{go_json(self._conceal(copy, ROOT))}\n"
        return self.hide(text)

    def _hide_number(self, number: float) -> int:
        self._words.add(str(number))
        return self._placeholders.assign_number(number)

    def _conceal_secret(self, data: Any, *, is_base64: bool) -> Any:
        if isinstance(data, dict):
            return _map_members(data, lambda key, entry: self._conceal_entry(key, entry, is_base64=is_base64))
        if isinstance(data, list):
            return [self._conceal_entry("", entry, is_base64=is_base64) for entry in data]
        return self._conceal_entry("", data, is_base64=is_base64)

    def _conceal_entry(self, key: str, value: Any, *, is_base64: bool) -> Any:
        """Hide an entry of a Secret. What replaces it is valid exactly if the entry is, apart from its size."""
        if not value or value is True or key == PATCH:
            return value
        if isinstance(value, int | float):
            return self._hide_number(value)
        if not is_base64 and isinstance(value, str):
            return self._hide_content(key, value.encode())
        if is_base64:
            with suppress(NotDecodable):
                content = b64decode(scalars.data(value))
                return b64encode(self._hide_content(key, content).encode()).decode()
        return self.hide(value) if isinstance(value, str) else [self.hide(go_json(value))]

    def _hide_content(self, key: str, content: bytes) -> str:
        """Hide the content of a Secret's entry. It gets another placeholder than an equal argument, which may be guessable."""
        if not content:
            return ""
        if content not in self._placeholders:
            self._words.update(WORD.findall(f"{content.decode(errors='replace')} {b64encode(content).decode()}"))
        placeholder = self._placeholders.replace(content)
        return compact_json({"hidden": placeholder}) if key in JSON_KEYS and is_json_object(content) else placeholder

    def _conceal_schema(self, schema: Any, keys: Keys, *, is_item: bool = False) -> Any:
        """Hide the defaults and the enums of confidential fields, so that they still equal the values of objects."""

        def conceal_keyword(keyword: str, value: Any) -> Any:
            match keyword, value:
                case "properties", dict():
                    return _map_members(value, lambda name, child: self._conceal_schema(child, (keys[1], name)))
                case "additionalProperties", _:
                    return self._conceal_schema(value, (keys[1], "*"))
                case "items", _:
                    return self._conceal_schema(value, keys, is_item=True)
                case (("allOf" | "anyOf" | "oneOf"), list()):
                    return [self._conceal_schema(child, keys, is_item=is_item) for child in value]
                case "not", _:
                    return self._conceal_schema(value, keys, is_item=is_item)
                case "enum", list():
                    return [self._conceal(child, keys, is_item=is_item) for child in value]
                case "default", _:
                    return self._conceal(value, keys, is_item=is_item)
            return value

        return _map_members(schema, conceal_keyword) if isinstance(schema, dict) else schema

    def _conceal_field_set(self, fields: Any, keys: Keys) -> Any:
        """Redact managedFields, which name the elements of a set by their values (v:), and those of a map by their keys (k:)."""
        if not fields or not isinstance(fields, dict):
            return fields
        concealed = {}
        for step, below in fields.items():
            if step.startswith("f:"):
                concealed[step] = below and self._conceal_field_set(below, (keys[1], step[2:]))
            else:
                concealed[self._conceal_element(step, keys)] = self._conceal_field_set(below, keys)
        return concealed

    def _conceal_element(self, step: str, keys: Keys) -> str:
        if step.startswith(("k:", "v:")) and not FIELDS.isdisjoint(keys):
            with suppress(ValueError):
                element = parse(step[2:].encode())
                concealed = self._conceal(element, keys, is_item=True)
                if concealed != element:
                    return f"k:{compact_json(concealed)}" if step.startswith("k:") else f"v:{json.dumps(concealed)}"
        return step


def _map_members(value: dict[str, Any], change: Callable[[str, Any], Any]) -> dict[str, Any]:
    """Change each member of an object. Repeated ones stay so, since the server may reject them."""
    if not isinstance(value, Repeated):
        return {key: change(key, child) for key, child in value.items()}
    pairs = [(key, change(key, child)) for key, child in value.pairs]
    repeated = Repeated(pairs)
    repeated.pairs = pairs
    return repeated
