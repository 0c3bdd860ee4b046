"""Tells whether an API server can have stored a recorded object, by the types, defaults and validation of the reference.

Rules and controllers rely on what an API server guarantees, but recordings get edited and damaged. Validating each object would
cost more than checking it. So checkers validate their inputs after one of `fields.READ_ERRORS`: an invalid object is a gap or
invalid input, and with valid ones the exception is a bug of kubeproof, which they raise again.
"""

from collections.abc import Collection, Iterator
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.impl.apiserver import metadata
from kubeproof.impl.apiserver.errors import Cause
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.schema import NotDecodable, decode, encode, type_of
from kubeproof.impl.apiserver.strategy import Kind

_BY_TYPE = {(kind.api_version, kind.name): kind for kind in KINDS}
_BY_PLURAL = {kind.plural: kind for kind in reversed(KINDS)}
_SENT_TO = {
    "binding": ("v1", "Binding"),
    "eviction": ("policy/v1", "Eviction"),
    "scale": ("autoscaling/v1", "Scale"),
    "token": ("authentication.k8s.io/v1", "TokenRequest"),
}
"""The subresources that have types of their own."""
DEEPEST = 100
"""No built-in type is nested so deeply, and much deeper values exhaust the stack."""


def find_type(plural: str, value: Any) -> tuple[str, str]:
    """Return the apiVersion and the kind of an object of a collection. The items of a list do not name them."""
    own = value if isinstance(value, dict) else {}
    kind = _BY_PLURAL.get(plural)
    if kind is None:
        return str(own.get("apiVersion")), str(own.get("kind"))
    if (str(own.get("apiVersion")), kind.name) in _BY_TYPE:
        return own["apiVersion"], kind.name
    return kind.api_version, kind.name


def find_type_problem(value: Any, api_version: str, kind: str) -> str:
    """Return a field whose value has the wrong type, with what is expected, or "". Any field may be absent, as in a patch."""
    if not isinstance(value, dict):
        return "expected an object"
    if is_too_deep(value):
        return f"expected at most {DEEPEST} levels of nesting"
    try:
        decode(value, api_version, kind)
    except NotDecodable as problem:
        return str(problem)
    return ""


def find_form_problem(value: Any, api_version: str, kind: str, optional: Collection[str] = ()) -> str:
    """Return why no API server has encoded a value, or "". Its `optional` top-level fields need only their types."""
    if problem := find_type_problem(value, api_version, kind):
        return problem
    normal = encode(_add_defaults(value, api_version, kind))
    completed = {"apiVersion": api_version, "kind": kind} | value | {name: normal[name] for name in optional if name in normal}
    return next(_list_omissions("", completed, normal), "")


def find_body_problem(method: str, plural: str, subresource: str, body: Any) -> str:
    """Return why the body of a request is not as an API server would log it, or ""."""
    if method == "DELETE":
        return find_form_problem(body, "v1", "DeleteOptions")
    type_ = _SENT_TO.get(subresource) or find_type(plural, body)
    if method == "POST":
        return find_form_problem(body, *type_, optional=["status"])
    if method == "PUT":
        return find_form_problem(body, *type_)
    if not isinstance(body, list):
        return find_type_problem(body, *type_) or ("expected no null in a list" if _has_null_item(body) else "")
    are_operations = all(isinstance(at(step, field), str) for step in body for field in ("op", "path"))
    return "" if are_operations and not is_too_deep(body) else "expected the operations of a JSON patch"


def list_rejections(value: Object, api_version: str, kind: str) -> list[Cause]:
    """Return why an API server would reject an object. It must have the right types, but need not have its defaults."""
    known = _get_kind(api_version, kind)
    stored = known.strategy.stored(_add_defaults(value, api_version, kind))
    causes = [*metadata.validated(stored, None, known.strategy), *known.strategy.validate(stored, None, "")]
    if not causes and "status" in known.strategy.subresources:
        causes += known.strategy.validate(stored, stored, "status")
    return causes


def find_stored_problem(value: Any, api_version: str, kind: str, fields: Collection[str] | None = None) -> str:
    """Return why no API server has stored an object, or "". The caller may have kept only some of its top-level `fields`."""
    type_ = type_of(api_version, kind)
    if fields is not None and type_ and not type_.fields.keys() <= {*fields}:
        return find_type_problem(value, api_version, kind) or next(_list_omissions_of_owners(value), "")
    if problem := find_form_problem(value, api_version, kind):
        return problem
    if value.get("kind") != kind or value.get("apiVersion") != api_version:
        return f"expected the kind {kind} of {api_version}"
    known = _get_kind(api_version, kind)
    required = ["uid", "resourceVersion", "creationTimestamp"]
    if known.namespaced:
        required.append("namespace")
    # Older releases count no generations of pods.
    if known.strategy.keeps_generation and kind != "Pod":
        required.append("generation")
    for field in required:
        if not value["metadata"].get(field):
            return f"metadata.{field}: expected a value"
    if not value["metadata"]["resourceVersion"].isdecimal():
        return "metadata.resourceVersion: expected a number"
    return next((f"{cause.field}: {cause.message}" for cause in list_rejections(value, api_version, kind)), "")


def _list_omissions_of_owners(value: Object) -> Iterator[str]:
    for index, reference in enumerate(at(value, "metadata", "ownerReferences") or ()):
        for field in ("kind", "name", "uid"):
            if not at(reference, field):
                yield f"metadata.ownerReferences[{index}].{field}: expected a value"


def _get_kind(api_version: str, kind: str) -> Kind:
    """Return a built-in kind, or else one that has only the rules about metadata."""
    return _BY_TYPE.get((api_version, kind)) or Kind("", "", kind, "", namespaced=False)


def complete_defaults(plural: str, value: Object) -> Object:
    """Return an object of a collection as an API server would encode it. It must have the right types."""
    completed: Object = encode(_add_defaults(value, *find_type(plural, value)))
    return completed


def _add_defaults(value: Object, api_version: str, kind: str) -> Object:
    decoded, _ = decode(value | {"apiVersion": api_version, "kind": kind}, api_version, kind)
    _get_kind(api_version, kind).strategy.default(decoded)
    return decoded


def _list_omissions(path: str, value: Any, normal: Any) -> Iterator[str]:
    """Yield the fields that are absent or null, unlike in the normal form."""
    if value is None and normal is not None:
        yield f"{path}: expected a value"
    elif isinstance(value, list) and isinstance(normal, list):
        for index, pair in enumerate(zip(value, normal, strict=False)):
            yield from _list_omissions(f"{path}[{index}]", *pair)
    elif isinstance(value, dict) and isinstance(normal, dict):
        # Older releases show a null for the creation of a template.
        for field in sorted((value.keys() | normal.keys()) - {"creationTimestamp"}):
            yield from _list_omissions(f"{path}.{field}".removeprefix("."), value.get(field), normal.get(field, ""))


def is_too_deep(value: Any) -> bool:
    """Whether a value is nested more deeply than any built-in type."""
    return _is_deeper(value, DEEPEST)


def _is_deeper(value: Any, levels: int) -> bool:
    if not isinstance(value, dict | list):
        return False
    parts = value.values() if isinstance(value, dict) else value
    return levels == 0 or any(_is_deeper(part, levels - 1) for part in parts)


def _has_null_item(value: Any) -> bool:
    if isinstance(value, list):
        return None in value or any(map(_has_null_item, value))
    return isinstance(value, dict) and any(map(_has_null_item, value.values()))
