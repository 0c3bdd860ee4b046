"""Reads Kubernetes objects from files: the output of `kubectl get -o json` and `-o yaml`, and manifests."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.ndjson import depth_of, read_text
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.answers.apiserver.yaml_bodies import NotYaml, documents
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.schema import NotDecodable, decode
from kubeproof.impl.apiserver.strategy import Kind, Object

PROMPT = rb"(?:[^\s{\"'].{0,99})?[$#%>] ?"
COMMAND = re.compile(rb"^(?:%b)?(?:kubectl|oc|k) \S.*$|^%b\s*\Z|^```.*$" % (PROMPT, PROMPT), re.MULTILINE)
"""Lines between the objects in a text that was copied: commands, the prompt behind the last one, and the fences of Markdown."""
EXPECTED = "objects as `kubectl get -o json` prints them"
SHOWN = 60
"""Characters of a text that a message shows."""
_BY_NAME = {(kind.group, kind.name): kind for kind in KINDS}
_BY_RESOURCE = {kind.plural: kind for kind in KINDS}
_BY_NAME_ALONE = {kind.name: kind for kind in KINDS}
DEPTH_MAX = 200
TOO_DEEP = "expected objects, got too deeply nested values"
NOT_RUN = "admissionregistration.k8s.io"
"""The group of webhooks and admission policies. They may change or reject a pod, and are not run here."""

Lists = Mapping[str, list[Object]]
"""The objects of a cluster by resource."""


class Found(NamedTuple):
    """An object of a known kind, with its defaults."""

    kind: Kind
    value: Object


def kind_of(resource: str) -> Kind:
    """The built-in kind of a resource, such as `pods`."""
    return _BY_RESOURCE[resource]


def read_objects(path: str, limits: Limits, ignored: Counter[str] | None = None) -> Iterator[Found]:
    """The objects in a file, also those in lists. Raises InvalidInput.

    Custom resources, webhooks and admission policies are omitted, and counted by kind in `ignored`.
    """
    for value in read_values(path, EXPECTED, limits):
        for place, each in _objects(path, "", value):
            limits.check()
            found = _decoded(path, place, each)
            if found and found.kind.group != NOT_RUN:
                yield found
            elif ignored is not None:
                ignored[f"{each['kind']}.{_group(each)}".rstrip(".")] += 1


def read_values(path: str, expected: str, limits: Limits) -> Iterator[Any]:
    """The values in a file in JSON or YAML, at least one. Empty documents do not count. Raises InvalidInput."""
    values = (_shallow(path, each) for each in _values(path, read_text(path, limits)) if each is not None)
    for first in values:
        yield first
        yield from values
        return
    raise InvalidInput(path, None, f"expected {expected}, got an empty file")


def _shallow(path: str, value: Any) -> Any:
    """Since Python 3.14 the JSON decoder accepts values that are too deep for the recursion of later steps."""
    if depth_of(value) > DEPTH_MAX:
        raise InvalidInput(path, None, TOO_DEEP)
    return value


# ---- texts


def _values(path: str, text: bytes) -> Iterator[Any]:
    """The JSON values and YAML documents between the commands of a terminal."""
    begin, line = 0, 1
    for command in [*COMMAND.finditer(text), None]:
        end = command.start() if command else len(text)
        part = text[begin:end]
        yield from _json_values(path, line, part) if part.lstrip()[:1] in (b"{", b"[") else _yaml_values(path, line, part)
        following = command.end() if command else end
        line += text.count(b"\n", begin, following)
        begin = following


def _json_values(path: str, first_line: int, part: bytes) -> Iterator[Any]:
    """One value after the other, as several commands print them."""
    try:
        text = part.decode()
        at, decoder = 0, json.JSONDecoder()
        while (at := _SPACE.match(text, at).end()) < len(text):  # type: ignore[union-attr] # it matches everywhere
            value, at = decoder.raw_decode(text, at)
            yield value
    except json.JSONDecodeError as error:
        raise InvalidInput(path, first_line + error.lineno - 1, f"expected JSON: {error.msg}") from None
    except UnicodeDecodeError as error:
        raise InvalidInput(path, None, f"expected text in UTF-8 or UTF-16: {error}") from None
    except RecursionError:
        raise InvalidInput(path, None, TOO_DEEP) from None


_SPACE = re.compile(r"\s*")


def _yaml_values(path: str, first_line: int, part: bytes) -> Iterator[Any]:
    try:
        yield from map(json.loads, documents(b"\n" * (first_line - 1) + part))
    except NotYaml as error:
        raise InvalidInput(path, None, f"expected JSON or YAML: {error}") from None


# ---- objects


def _objects(path: str, place: str, value: Any, kind: str = "", api_version: str = "") -> Iterator[tuple[str, Object]]:
    """The objects in a value, each with its place in it. Those in lists may lack their kind."""
    if isinstance(value, list):
        for number, each in enumerate(value):
            yield from _objects(path, f"{place}[{number}]", each, kind, api_version)
    elif not isinstance(value, dict):
        raise InvalidInput(path, None, f"{f'{place}: ' if place else ''}expected {EXPECTED}, got {_shown(value)}")
    elif "items" in value:
        if isinstance(metadata := value.get("metadata"), dict) and metadata.get("continue"):
            raise InvalidInput(
                path, None, f"{f'{place}.' if place else ''}metadata.continue: expected a whole list, got one page"
            )
        of_items = str(value.get("kind", kind)).removesuffix("List"), str(value.get("apiVersion", api_version))
        yield from _objects(path, f"{place}.items".lstrip("."), value["items"] or [], *of_items)
    elif not value.get("kind", kind) and _BY_RESOURCE.keys() & value.keys():
        for resource, each in value.items():
            if of_resource := _BY_RESOURCE.get(resource):
                yield from _objects(path, resource, each or [], of_resource.name, of_resource.api_version)
            elif isinstance(each, list) or (isinstance(each, dict) and "items" in each):
                yield from _objects(path, resource, each, resource)
    else:
        yield place, {"kind": kind, "apiVersion": api_version, **value}


def _shown(value: Any) -> str:
    text = "nothing" if value is None else repr(value)
    return text if len(text) <= SHOWN else f"{text[:SHOWN]}..."


def _group(value: Object) -> str:
    return str(value["apiVersion"]).rpartition("/")[0]


def _decoded(path: str, place: str, value: Object) -> Found | None:
    """The object in the form in which the API server has it. None if its kind is unknown."""
    if not value["kind"] or not isinstance(value["kind"], str):
        seen = f"got {_shown(value['kind'])}" if value["kind"] else "there is none"
        raise InvalidInput(path, None, f"{f'{place}: ' if place else ''}kind: expected the kind of an object, {seen}")
    kind = _BY_NAME.get((_group(value), value["kind"]))
    if kind is None:
        # The group of a custom resource has a dot. In any other, this is a mistake, or a version that is served no more.
        if (meant := _BY_NAME_ALONE.get(value["kind"])) and "." not in _group(value):
            problem = f"apiVersion: expected {meant.api_version}, got {_shown(value['apiVersion'] or None)}"
            raise InvalidInput(path, None, f"{f'{place}: ' if place else ''}{meant.name}: {problem}")
        return None
    metadata = value.get("metadata")
    name = metadata.get("name") if isinstance(metadata, dict) else None
    label = f"{kind.name} {name}" if name else place or kind.name
    try:
        decoded, _ = decode(value, kind.api_version, kind.name)
    except NotDecodable as error:
        raise InvalidInput(path, None, f"{label}: {error}") from None
    if not (name or decoded["metadata"].get("generateName")):
        raise InvalidInput(path, None, f"{label}: metadata.name: expected a name, there is none")
    if kind.namespaced:
        decoded["metadata"].setdefault("namespace", "default")
    else:
        decoded["metadata"].pop("namespace", None)  # as the API server does; charts often have one
    kind.strategy.default(decoded)
    return Found(kind, kind.strategy.stored(decoded))


# ---- clusters


def by_resource(objects: Iterable[Found]) -> Lists:
    """Lists of objects by resource. Of several with the same name the last one counts; those without a name get one each."""
    found: dict[str, dict[tuple[str, str], Object]] = {}
    for number, (kind, value) in enumerate(objects):
        metadata = value["metadata"]
        name = metadata.get("name") or f"{metadata['generateName']}{number:05}"
        named = value | {"metadata": metadata | {"name": name}}
        found.setdefault(kind.plural, {})[metadata.get("namespace", ""), name] = named
    return {resource: [*values.values()] for resource, values in found.items()}
