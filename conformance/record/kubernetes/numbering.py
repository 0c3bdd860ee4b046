"""Replaces what a server chooses freely by numbers: `<uid 2>`, `<suffix 1>`, `<ip 1>`, `<port 1>`, and versions such as v5.

Each sort is numbered in the order in which a recording shows it, and objects in the order of their fields' names. Versions of
objects are numbered by size. A list, a table and a bookmark show the version of a state: `v5+` has version 5, and not yet 6.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from kubeproof.impl.apiserver.metadata import GENERATED

Object = dict[str, Any]

UID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
ASKED_UID = "00000000-"
"""Uids that begin so are those of requests."""
ADDRESS = re.compile(r"\d+\.\d+\.[1-9]\d*\.\d+")
"""An address that a server may choose. It keeps the lower ones for those that are asked for."""
NODE_PORT = re.compile(r"(?<=:)3\d{4}(?=/)")
NODE_PORT_MAX = 32767
"""Dry runs show ports above, always the same ones."""
VOLUME = re.compile(rf"(kube-api-access-)([{GENERATED}]{{5}})")
PREFIX_MAX = 58
"""The server shortens `generateName` to as many characters, and adds five of its own."""


class Numbering:
    """`answers` are all of the recording, in normal form. `asked` is the text of all requests: what it has stays."""

    def __init__(self, answers: Sequence[Any], asked: str) -> None:
        self._asked = asked
        self._versions = sorted({version for answer in answers for version in _versions(answer)})
        self._numbers: dict[str, dict[str, str]] = {}
        self._names: dict[str, str] = {}
        self._addresses = {each for answer in answers for each in _addresses(answer) if each not in asked}

    def of(self, value: Any, *, is_state: bool = False) -> Any:
        """An answer, or a part of it, with numbers. `is_state` says whether its version is that of a state."""
        if isinstance(value, dict):
            return self._object(value, is_state=is_state or _is_collection(value))
        if isinstance(value, list):
            return [self.of(each) for each in value]
        return self._text(value) if isinstance(value, str) else value

    def _object(self, value: Object, *, is_state: bool) -> Object:
        if isinstance(metadata := value.get("metadata"), dict):
            self._note_name(metadata)
        shown: Object = {}
        for name in sorted(value):
            each = value[name]
            if name == "metadata" and isinstance(each, dict):
                shown[name] = self.of(each, is_state=is_state)
            elif name == "resourceVersion" and isinstance(each, str):
                shown[name] = self._version(each, is_state=is_state)
            elif name == "object" and value.get("type") == "BOOKMARK":
                shown[name] = self.of(each, is_state=True)
            elif name in ("nodePort", "healthCheckNodePort") and self._is_chosen_port(each):
                shown[name] = self._number("port", str(each))
            else:
                shown[name] = self.of(each)
        return shown

    def _is_chosen_port(self, value: Any) -> bool:
        return isinstance(value, int) and value <= NODE_PORT_MAX and str(value) not in self._asked

    def _number(self, sort: str, choice: str) -> str:
        known = self._numbers.setdefault(sort, {})
        return known.setdefault(choice, f"<{sort} {len(known) + 1}>")

    def _version(self, text: str, *, is_state: bool) -> str:
        if not text.isdigit():
            return text
        count = bisect_right(self._versions, int(text))
        if is_state:
            return f"v{count}+"
        return f"v{count}" if count and self._versions[count - 1] == int(text) else text

    def _text(self, text: str) -> str:
        if text in self._names:
            return self._names[text]
        if text in self._addresses:
            return self._number("ip", text)
        text = NODE_PORT.sub(lambda found: found[0] if found[0] in self._asked else self._number("port", found[0]), text)
        text = VOLUME.sub(lambda found: found[1] + self._number("suffix", found[2]), text)
        return UID.sub(lambda found: found[0] if found[0].startswith(ASKED_UID) else self._number("uid", found[0]), text)

    def _note_name(self, metadata: Object) -> None:
        """Note a name that the server has made of `generateName`."""
        prefix = str(metadata.get("generateName") or "")[:PREFIX_MAX]
        name = str(metadata.get("name") or "")
        if prefix and name not in self._names and re.fullmatch(f"{re.escape(prefix)}[{GENERATED}]{{5}}", name):
            self._names[name] = prefix + self._number("suffix", name.removeprefix(prefix))


def _is_collection(value: Object) -> bool:
    """Whether it is a list or a table. A custom object may look like one, but it has a name."""
    if isinstance(metadata := value.get("metadata"), dict) and "name" in metadata:
        return False
    return "items" in value or value.get("kind") == "Table" or str(value.get("kind", "")).endswith("List")


def _parts(value: Any) -> Iterator[Object]:
    """All objects in a value, the outer ones first. Those that show a state are left out."""
    if isinstance(value, dict):
        if not _is_collection(value):
            yield value
        inner: Iterable[Any] = () if value.get("type") == "BOOKMARK" and "object" in value else value.values()
    else:
        inner = value if isinstance(value, list) else ()
    for each in inner:
        yield from _parts(each)


def _versions(value: Any) -> Iterator[int]:
    """The versions of all objects."""
    for each in _parts(value):
        metadata = each.get("metadata")
        if isinstance(metadata, dict) and str(metadata.get("resourceVersion", "")).isdigit():
            yield int(metadata["resourceVersion"])


def _addresses(value: Any) -> Iterator[str]:
    """The addresses of all services that the server may have chosen."""
    for each in _parts(value):
        several = each["clusterIPs"] if isinstance(each.get("clusterIPs"), list) else ()
        yield from (text for text in (each.get("clusterIP"), *several) if isinstance(text, str) and ADDRESS.fullmatch(text))
