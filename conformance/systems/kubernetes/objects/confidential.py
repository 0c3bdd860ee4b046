"""Hides the values that may be passwords, in whatever a command prints or draws of a user's object.

Results get shared, for example as CI artifacts. So an object, a part of one, or a message that may quote one passes through
`Concealer.conceal` before it is shortened or formatted. That replaces each confidential value with a placeholder such as
`<hidden 1>`. `conceal` does so for a single value. docs/command-line.md says what is hidden, and which files are exempt.
"""

import json
import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Collection, Hashable, Iterable, Sequence
from contextlib import suppress
from functools import lru_cache
from itertools import pairwise
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects import credentials

NAMED_VALUES = frozenset({"env", "envs", "envVars", "extraEnv", "extraEnvs", "extraEnvVars", "httpHeaders"})
"""The lists whose items have a name and a value. In custom resources they may also be maps, or lists of NAME=VALUE."""
COMMAND_LINES = frozenset({"args", "command", "extraArgs"})
FIELDS = NAMED_VALUES | COMMAND_LINES
DATA = frozenset({"data", "binaryData", "stringData"})
COPY = re.compile(r"last-applied|last-handled|/original$|/applied$|/change-cause$|/token-secret\.value$")
"""The annotations in which kubectl, kopf, kapp and Rancher keep a copy of the whole object, kubectl its command line, and
OpenShift a token."""
KNOWN_ANNOTATION = re.compile(r"(?:^|\.)(?:(?:kubernetes|k8s|kubeproof|argoproj|fluxcd)\.io|helm\.sh)/")
"""These have a documented meaning. Any other annotation may have a copy of a confidential value."""
DIGEST = re.compile(r"(?:sha\d+[:-])?[0-9a-f]{32,}", re.IGNORECASE)
"""Charts annotate pods with the checksum of a Secret, from which a short password can be guessed."""
DIGEST_NAME = re.compile(r"checksum", re.IGNORECASE)
"""Only its name tells a truncated checksum from other texts."""
PROSE = frozenset({"message", "note", "warnings"})
"""The fields with free text."""
BODIES = frozenset({"requestObject", "responseObject", "object", "oldObject", "items"})
"""The fields in which an audit event, a review or a list has an object or a patch, which need not name its kind."""
COPY_MIN = 6
"""The length from which a value is searched for in free text. Shorter ones, such as `true`, occur there by chance."""
FLAG = re.compile(r"--?[a-z][a-z-]*")
LABELS = re.compile(r"(?i:labels|selector)$")
"""The maps whose keys users choose, so that one may be called `command` or `env`."""
QUOTATION = re.compile(r"(?<![\w.\[\]-])([\w.\[\]-]+): (?:Invalid|Unsupported|Duplicate) value(?=: )")
"""The API server names a field, and then quotes its value as JSON."""
WRONG_TYPE = re.compile(r"(?<![\w.\[\]-])([\w.\[\]-]+): expected [^,]{1,80}(?=, found )")
"""The API server names a field that it cannot decode, and ends with its value."""
PLACEHOLDER = re.compile(r"(?:<|\\u003c)hidden[ >]|PGhpZGRlbi|eyJoaWRkZW4i")
"""Finds a placeholder in a text: as it is, as Go escapes it, or in the base64 of a Secret."""
WHOLE_PLACEHOLDER = re.compile(r"<hidden(?: \d+)?>")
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
    # A placeholder in `binaryData` would be no base64.
    return (last,) if last in FIELDS or (credentials.NAME.search(last) and parent != "binaryData") else None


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
    """Gives equal values equal placeholders. It also finds the `known` values of `collect_values` in free text.

    The fields for which `is_needed` returns true are kept. ConfigMaps and annotations are hidden, since they may have a copy of
    any value. A caller that has whole objects may show them: then only credentials, copies and checksums are hidden.
    """

    def __init__(
        self,
        is_needed: Callable[[Field], bool] = lambda _: False,
        *,
        known: Collection[str] = (),
        shows_config_maps: bool = False,
        shows_annotations: bool = False,
    ) -> None:
        self._is_needed = is_needed
        self._kinds_with_data = {"", "Secret"} if shows_config_maps else {"", "Secret", "ConfigMap"}
        self._shows_annotations = shows_annotations
        self.placeholders = Placeholders()
        self._known = known

    def conceal(self, value: Any, path: Iterable[str | int] = (), kind: str = "") -> Any:
        """Return a copy of a JSON value without what is confidential. A string without a path is a message.

        `path` leads to the value in its object, with positions in lists as numbers or in brackets. An object whose `kind`
        is unknown may be a Secret.
        """
        steps = [f"[{step}]" if isinstance(step, int) else step for step in path]
        keys = tuple(step for step in steps if not step.startswith("["))
        if keys[-1:] == ("value",) and {"taints", "tolerations", *DATA}.isdisjoint(keys):
            keys = ("env", "value")  # The name that belongs to it is unknown, and may be that of a password.
        try:
            return self._conceal(value, keys, kind, is_item=bool(steps) and steps[-1].startswith("["))
        except RecursionError:
            return OMITTED

    def _conceal(self, value: Any, keys: Field, kind: str, *, is_item: bool = False) -> Any:
        if isinstance(value, dict):
            return self._conceal_members(value, keys, kind)
        if isinstance(value, (list, tuple)):
            return [self._conceal(item, keys, kind, is_item=True) for item in value]
        if value is None or value == "" or isinstance(value, bool):
            return value
        if field := keys and _find_field(keys, hides_data=kind in self._kinds_with_data, is_item=is_item):
            return value if self._is_needed(field) else self.hide(value)
        return self._conceal_text(value, keys) if isinstance(value, str) else value

    def _conceal_members(self, value: dict[Any, Any], keys: Field, kind: str) -> dict[Any, Any]:
        if isinstance(value.get("kind"), str) and DATA.isdisjoint(keys):
            kind = value["kind"]
        paths = {key: (*keys, str(key).removeprefix("$deleteFromPrimitiveList/")) for key in value}
        match value:
            case {"op": str(), "path": str(pointer), "value": _}:  # an operation of a JSON Patch
                steps = (step.replace("~1", "/") for step in pointer.split("/"))
                paths["value"] = tuple(step for step in steps if not step.isdecimal() and step != "-")
            case {"name": str(name), "value": _} if credentials.NAME.search(name) and FIELDS.isdisjoint(keys):
                paths["value"] = (*keys, name)
        inner = kind.removesuffix("List") if kind.endswith("List") else ""
        return {key: self._conceal(child, paths[key], inner if key in BODIES else kind) for key, child in value.items()}

    def _conceal_text(self, text: str, keys: Field) -> str:
        """Hide the confidential parts of a string whose field is not confidential as such."""
        parent, last = ("", "", *keys)[-2:]
        is_custom_annotation = parent == "annotations" and not KNOWN_ANNOTATION.search(last)
        if len(text) < COPY_MIN:
            return text
        if is_custom_annotation and not self._shows_annotations:
            return self.hide(text)
        if is_custom_annotation and (DIGEST.fullmatch(text) or DIGEST_NAME.search(last)) and not self._is_needed(keys[-2:]):
            return self.hide(text)
        is_message = not keys or last in PROSE
        concealed = conceal_rejection(text) if is_message else text
        if is_message or is_custom_annotation or parent in DATA or "status" in keys:
            concealed = self.hide_copies(concealed)
        concealed = credentials.replace_credentials(concealed, self.hide)
        return text if concealed == text or (keys and self._is_needed(keys[-2:])) else concealed

    def hide_copies(self, text: str) -> str:
        """Return a sentence of ours without the known values."""
        copies = sorted((copy for copy in self._known if copy in text), key=len, reverse=True)
        return re.sub("|".join(map(re.escape, copies)), lambda copy: self.hide(copy[0]), text) if copies else text

    def hide(self, value: Hashable) -> str:
        """Return the placeholder of a value, unless it is one."""
        return value if isinstance(value, str) and WHOLE_PLACEHOLDER.fullmatch(value) else self.placeholders.replace(value)


def collect_values(objects: Iterable[Any]) -> frozenset[str]:
    """Return the confidential values of objects, in each form in which a text may have a copy."""
    names = set()
    concealer = Concealer(shows_config_maps=True, shows_annotations=True)
    for value in objects:
        concealer.conceal(value)
        match value:
            case {"metadata": dict(metadata)}:
                names |= {str(metadata.get("name")), str(metadata.get("namespace"))}
    forms = {form for value in concealer.placeholders for form in _list_forms(str(value))}
    return frozenset(form for form in forms - names if len(form) >= COPY_MIN and not FLAG.fullmatch(form))


def conceal(value: Any, path: Iterable[str | int] = (), kind: str = "") -> Any:
    """Conceal a value that is compared with no other."""
    return Concealer().conceal(value, path, kind)


def conceal_both(one: Any, other: Any, path: Sequence[str | int] = (), kind: str = "") -> tuple[Any, Any]:
    """Conceal two values of a field, so that they still differ where they did."""
    concealer = Concealer()
    return concealer.conceal(one, path, kind), concealer.conceal(other, path, kind)


@lru_cache(maxsize=4096)
def _find_field(keys: Field, *, hides_data: bool, is_item: bool) -> Field | None:
    """Return the confidential field that holds the scalar at a path, if any."""
    for parent, key in pairwise(("", *keys)):
        if key in DATA and not LABELS.search(parent) and (hides_data or key == "stringData"):
            return (key,)
    if field := find_confidential_value(keys, is_item=is_item):
        return field
    return find_confidential(keys[:-1]) if keys[-1] == "value" else None  # as in `password: {value: ...}`


def _list_forms(value: str) -> list[str]:
    """Return the forms in which a program may repeat a value, or the value of an argument such as `--password=...`."""
    texts = [value, value.partition("=")[2]]
    with suppress(ValueError):
        texts.append(b64decode(value, validate=True).decode())
    texts = [text for text in texts if len(text) >= COPY_MIN]
    lines = [line.strip() for text in texts for line in text.splitlines()]
    return [
        *lines,
        *(json.dumps(text)[1:-1] for text in texts),
        *(b64encode(text.encode(errors="replace")).decode() for text in texts),
    ]


def conceal_rejection(message: str) -> str:
    """Return a message of the API server without the quoted values that are confidential, or have a confidential part."""
    kept = []
    end = 0
    for quotation in QUOTATION.finditer(message):
        path = split_path(quotation[1])
        try:
            value, value_end = json.JSONDecoder().raw_decode(message, quotation.end() + len(": "))
        except ValueError:  # It is truncated, or in Go's notation.
            value = message[quotation.end() :]
            value_end = len(message)
        is_patch = quotation[1] == "patch"  # The value is a text with the patch, or with the whole patched object.
        is_key = quotation[1].endswith(f"[{value}]")
        if (
            quotation.start() >= end
            and not is_key
            and (is_patch or Concealer(shows_annotations=True).conceal(value, path) != value)
        ):
            kept.append(message[end : quotation.end()])
            end = value_end
    return _omit_undecodable("".join(kept) + message[end:])


def _omit_undecodable(message: str) -> str:
    """Cut the offending value off a decoding error, if its field is confidential."""
    if type_error := WRONG_TYPE.search(message):
        keys = split_path(type_error[1])
        if keys[0] in DATA or find_confidential(keys):
            return message[: type_error.end()]
    return message


def split_path(path: str) -> list[str]:
    """Return the keys of a path such as `spec.containers[0].args`. The name of an annotation may have dots."""
    start, annotations, name = path.partition("metadata.annotations")
    keys = re.split(r"[.\[]", re.sub(r"\[\d+\]|\]", "", start + annotations))
    return [*keys, name.strip(".[]")] if name else keys
