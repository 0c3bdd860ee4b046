"""Recognizes the placeholders that log shippers put in the place of values. A masked value is missing input.

Controllers copy most such values without reading them, so a mask usually leaves only the comparison of its own field open.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.objects.confidential import COPY, DATA, FIELDS, KNOWN_ANNOTATION, PROSE
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    is_deleted,
    make_template_key,
    name,
    uid,
)

Keys = tuple[str, ...]
"""The path to a value, without the positions in lists."""

MASK = "[REDACTED]"
_WORDS = "redacted|masked|filtered|scrubbed|censored|obfuscated|sanitized|truncated|removed|sensitive"
_PLACEHOLDER = re.compile(rf"(?i:[\[<(*][\w -]{{0,20}}(?:{_WORDS})|[\[<]hidden[\]>])|REDACTED|MASKED|\*{{3}}|^[xX#]{{4,}}$")
_DIGEST = re.compile(r"(?:[\w-]+:)?[0-9a-f]{32,128}")
_COPIED = FIELDS | DATA | PROSE | {"image", "imageID", "containerID", "managedFields", "volumes", "imagePullSecrets", "envFrom"}
"""No controller's decision depends on a string in these that a shipper would take for confidential."""
_KEEPERS_OF_REVISIONS = ("deployment-controller", "statefulset-controller", "daemon-set-controller")
_OF_CONTROLLERS = ("deployment.kubernetes.io/", "deprecated.daemonset.")
_encode = msgspec.json.Encoder(order="sorted").encode


def is_masked(value: object) -> bool:
    """Whether a value is a string with a placeholder."""
    return isinstance(value, str) and _has_placeholder(value)


@lru_cache(maxsize=4096)
def _has_placeholder(text: str) -> bool:
    """The search is slow, and the objects that a controller has read share most of their strings."""
    return _PLACEHOLDER.search(text) is not None


def may_be_same(path: Iterable[object], one: object, other: object) -> bool:
    """Whether two different values of a field may have been equal before one was masked, or replaced by its digest."""
    if one is None or other is None:
        return False
    if is_masked(one) or is_masked(other):
        return True
    return not FIELDS.isdisjoint(path) and _is_digest(one) != _is_digest(other)


def may_be_omitted(path: Sequence[object]) -> bool:
    """Whether shippers remove a field as a whole."""
    return path[-1] in FIELDS or ("annotations" in path and bool(COPY.search(str(path[-1]))))


def find_masked_input(sender: str, written: Object | None, read: Sequence[Object]) -> str:
    """Return why masks in the objects that a controller has read may hide the reason for its write, or ""."""
    for value in (written, *read):
        for keys in _list_masked(value, ()):
            if not _is_copied(keys):
                return f"the logs mask {'.'.join(keys)}"
    if sender not in _KEEPERS_OF_REVISIONS:
        return ""
    is_masked_revision = at(written, "kind") == "ControllerRevision" and any(_list_masked(written, ()))
    if is_masked_revision or _has_twin_revisions(read) or _has_invisible_change(read):
        return "the logs mask or omit values in pod templates, so these cannot be told apart"
    return ""


def _has_twin_revisions(values: Iterable[Object]) -> bool:
    """Whether two revisions of a workload have different hashes in their names, and look equal."""
    names: dict[bytes, str] = {}
    for value in values:
        revision = value.get("data") or value
        is_revision = value.get("kind") in ("ReplicaSet", "ControllerRevision") and controller(value)
        if is_revision and at(revision, "spec", "template", "spec"):
            look = _encode((controller(value), make_template_key(revision)))
            if names.setdefault(look, name(value)) != name(value):
                return True
    return False


def _has_invisible_change(values: Iterable[Object]) -> bool:
    """Whether the generation of a workload has risen although its spec looks the same."""
    specs = {
        (uid(value), at(value, "metadata", "generation") or 0): (value["spec"], _select_users_annotations(value))
        for value in values
        if value.get("kind") in ("Deployment", "StatefulSet", "DaemonSet") and value.get("spec") and not is_deleted(value)
    }
    return any(specs.get((its_uid, generation + 1)) == spec for (its_uid, generation), spec in specs.items())


def _select_users_annotations(value: Object) -> Object:
    """Return the annotations that no controller sets. The generation of a Deployment counts their changes, too."""
    annotations = at(value, "metadata", "annotations") or {}
    return {key: text for key, text in annotations.items() if not key.startswith(_OF_CONTROLLERS) and not COPY.search(key)}


def _list_masked(value: Any, keys: Keys) -> Iterator[Keys]:
    if isinstance(value, dict):
        for key, field in value.items():
            yield from _list_masked(field, (*keys, key))
    elif isinstance(value, list):
        for item in value:
            yield from _list_masked(item, keys)
    elif is_masked(value) or (not FIELDS.isdisjoint(keys) and _is_digest(value)):
        yield keys


def _is_copied(keys: Keys) -> bool:
    if keys[-2:-1] == ("annotations",):
        return "template" in keys or bool(COPY.search(keys[-1])) or not KNOWN_ANNOTATION.search(keys[-1])
    return not _COPIED.isdisjoint(keys)


def _is_digest(value: object) -> bool:
    return isinstance(value, str) and _DIGEST.fullmatch(value) is not None
