"""Walks the objects of a version along their schema, and returns a risk for each use that `table` calls unmodelled."""

from collections.abc import Iterable, Iterator, Sequence
from fnmatch import fnmatchcase
from functools import cache
from typing import Any

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.fields.rows import Assumed, Irrelevant, Row, Unmodelled, Use
from kubeproof.conformance.manifests.review.fields.table import ANNOTATIONS, DEPLOYER_DOMAINS, FIELDS, KINDS, STATUS
from kubeproof.conformance.manifests.review.risks import Effect, Risk, locate
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.dumps import find_controller_ref
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import read_annotations
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import format_field_path, identify_field, list_types
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key, Origin
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name
from kubeproof.impl.apiserver.schema import Type, type_of

UNCLASSIFIED = Unmodelled("kubeproof does not know it")
UNKNOWN_ANNOTATION = Unmodelled("kubeproof does not know it", effect=Effect.REMARK)
Rows = tuple[Row, ...]


def find_risks(version: AppVersion, deployer: Deployer) -> Iterator[Risk]:
    """Yield the unmodelled uses of fields and annotations. The template of a controller stands for what it has created."""
    for found in version.objects:
        type_ = type_of(found.kind.api_version, found.kind.name)
        if type_ and type_.name in KINDS and found.origin and not (found.is_saved and find_controller_ref(found.value)):
            for keys, rows in _walk(found.value, type_, ()):
                yield from _check(
                    Use(found.ref, found.value, keys, version, deployer), rows, found.origin, is_saved=found.is_saved
                )
    for ref, manifest in version.given:
        annotations = read_annotations(manifest.value)
        value = manifest.value | {"metadata": manifest.metadata | {"annotations": annotations}}
        for name in annotations:
            use = Use(ref, value, ("metadata", "annotations", name), version, deployer)
            yield from _check(use, classify_annotation(name), manifest.origin, is_saved="uid" in manifest.metadata)


@cache
def classify_field(type_name: str, field: str) -> Rows:
    """Return the rows of a field: one that applies to every use, and any with a condition."""
    return tuple([row for row, names in FIELDS.get(type_name, {}).items() if field in names.split()]) or (UNCLASSIFIED,)


def classify_annotation(name: str) -> Rows:
    """Return the rows of an annotation. One that belongs to no deployer has none."""
    if not f".{name.partition('/')[0]}".endswith(DEPLOYER_DOMAINS):
        return ()
    rows = [row for row, patterns in ANNOTATIONS.items() if any(fnmatchcase(name, pattern) for pattern in patterns.split())]
    return tuple(rows) or (UNKNOWN_ANNOTATION,)


def covers_children(rows: Rows) -> bool:
    """Whether the rows of a field also decide all fields within it, present and future."""
    return any(row is STATUS or (isinstance(row, Unmodelled) and row.when is None) for row in rows)


def _walk(value: Any, type_: Type, keys: tuple[Key, ...]) -> Iterator[tuple[tuple[Key, ...], Rows]]:
    if type_.is_list and type_.element:
        for index, child in enumerate(value):
            yield from _walk(child, type_.element, (*keys, index))
    for name, field in type_.fields.items():
        child = value.get(name)
        if child is False or child in (None, "", [], {}):
            continue
        rows = classify_field(type_.name, name)
        yield (*keys, name), rows
        if not covers_children(rows):
            yield from _walk(child, field.type, (*keys, name))


def _check(use: Use, rows: Iterable[Row], origin: Origin, *, is_saved: bool) -> Iterator[Risk]:
    for row in rows:
        if not isinstance(row, Unmodelled) or (is_saved and not row.in_dumps):
            continue
        evidence = row.when(use) if row.when else True
        if not evidence:
            continue
        reason = row.reason
        if isinstance(evidence, Ref):
            reason += f" ({format_object_name(evidence.kind, evidence.name, evidence.namespace)})"
        path = format_field_path(use.keys).replace("].name", "]")  # The name of a container or a mount stands for all of it.
        text = f"{path}: {reason}" if row.effect is Effect.FACT else f"{path} is not modelled: {reason}"
        code = row.when, *identify_field(use.owner, use.keys)
        field = locate(origin, *(evidence.keys if isinstance(evidence, Use) else use.keys))
        yield Risk(use.ref, field, text, code, row.effect, row.properties, row.events, fix=row.fix, reason=reason)


def is_read_by_search(value: Json, keys: Sequence[Key]) -> bool:
    """Whether a field of an object may bear on a property."""
    path = [(type_, key) for type_, key in zip(list_types(value, keys), keys, strict=False) if type_ and type_.is_struct]
    return not any(isinstance(row, Assumed | Irrelevant) for type_, key in path for row in classify_field(type_.name, str(key)))
