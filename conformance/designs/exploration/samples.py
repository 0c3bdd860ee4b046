"""Reads the sample objects with which the exploration of a design starts.

A design has only the fields that its properties need, but the API server accepts only whole objects, and a controller often acts
because of objects that the design omits. Samples supply both. They are ordinary manifests, with optional hints (`HINTS`).
"""

import json
from collections.abc import Iterator, Mapping
from copy import deepcopy
from pathlib import Path as FilePath
from typing import Any, NamedTuple

from kubeproof.conformance.designs.checker.mapping import find_real_kind
from kubeproof.conformance.designs.checker.paths import Path, find_schema, follow_path, parse_path
from kubeproof.conformance.designs.exploration.edits import format_path, put
from kubeproof.conformance.designs.exploration.stand_ins import StandIns
from kubeproof.conformance.proofs.custom_file import DesignFile
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import resolve_kind
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import (
    BY_RESOURCE,
    InvalidField,
    Manifest,
    quote_value,
    read_manifests,
)
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.impl.apiserver.patches.merge import merged
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Kind as RealKind
from kubeproof.models.typed_store import Design
from kubeproof.models.typed_store.terms import Field

HINTS = ABSENT, FIXED, VALUES, ONLY, WITH = "x-absent", "x-fixed", "x-values", "x-only", "x-with"
BINDER = "persistent-volume-binder"
MANAGED = "volumes.kubernetes.io/controller-managed-attach-detach"
SUFFIXES = (".yaml", ".yml")
_IDENTITY: tuple[Path, ...] = (("apiVersion",), ("kind",), ("metadata", "name"), ("metadata", "namespace"))
SET_BY_SERVER = (
    *("uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "selfLink"),
    *("deletionTimestamp", "deletionGracePeriodSeconds"),
)
JOB_LABELS = ("controller-uid", "job-name", "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name")
"""The API server derives these and the selector from a Job's UID and name, and refuses other values."""


class Sample(NamedTuple):
    """An object that users can create, with its hints."""

    kind: RealKind
    value: Object
    manifest: Manifest | None = None
    """Where it is written, unless kubeproof has made it up."""
    is_absent: bool = False
    """Whether it does not exist at the start."""
    is_fixed: bool = False
    """Whether users leave it alone."""
    values: Mapping[Path, list[Any]] = {}
    """Further values that users write at a path."""
    restricted: frozenset[Path] = frozenset()
    """The paths at which users write no values but those of the samples."""
    companions: Mapping[Path, Object] = {}
    """The merge patches that validation demands when users set the value at a path."""

    @property
    def key(self) -> tuple[str, str, str]:
        """Its kind, namespace and name."""
        return identify(self.value)


class Samples(NamedTuple):
    """The samples of a design, and the file that has them or should have them."""

    file: str
    objects: tuple[Sample, ...] = ()
    written: tuple[Object, ...] = ()
    """The objects as they are written, with their hints, and with placeholders for confidential values."""


def identify(value: Object) -> tuple[str, str, str]:
    """Return the kind, the namespace and the name of an object."""
    return value["kind"], value["metadata"].get("namespace", ""), value["metadata"]["name"]


def locate_samples(design: FilePath) -> FilePath:
    """Return the file of samples that belongs to the file of a design. It may not exist."""
    candidates = [design.with_suffix(suffix) for suffix in SUFFIXES]
    return next((each for each in candidates if each.exists()), candidates[0])


def read_samples(found: DesignFile, path: str | Printed | None, limits: Limits) -> Samples:
    """Read a file or a folder of samples, or else the file beside the design if there is one. Raises InvalidInput."""
    if path is None:
        beside = locate_samples(found.file.path)
        path = found.file.format_path(beside)
        if not beside.exists():
            return Samples(path)
    # A Run has the samples with sorted keys, and its steps are numbered, so their order must not depend on that of the keys.
    manifests = [
        each._replace(value=json.loads(json.dumps(each.value, sort_keys=True))) for each in read_manifests([path], limits)
    ]
    stand_ins = StandIns(found.design, [variant for each in manifests for variant in _vary(each.value, found.design)])
    manifests = [each._replace(value=_conceal(each.value, found.design, stand_ins)) for each in manifests]
    samples = tuple(_read_sample(manifest, found) for manifest in manifests)
    present = set()
    for sample in samples:
        if sample.is_absent:
            continue
        if sample.key in present:
            assert sample.manifest is not None
            problem = f"metadata.name: expected a name that no other sample has, or `{ABSENT}: true` for a namesake"
            raise sample.manifest.invalid(problem, "metadata", "name")
        present.add(sample.key)
    if not found.design.sender.endswith(BINDER):
        samples = _bind_volumes(samples)
    if not any(MANAGED in field.path for kind in found.design.kinds.values() for field in kind.fields.values()):
        samples = tuple(map(_register_node, samples))
    return Samples(str(path), samples, tuple(each.value for each in manifests))


def _vary(written: Object, design: Design) -> Iterator[Object]:
    """Yield a sample, and a part of an object of its kind for each value that its hints let users write."""
    yield written
    kind = written["kind"]
    fields = _find_fields(design, kind)
    for hint in VALUES, ONLY, WITH:
        for key, entry in written[hint].items() if isinstance(written.get(hint), dict) else ():
            if hint == WITH and isinstance(entry, dict):
                yield entry | {"kind": kind}
            elif isinstance(entry, list) and (path := _find_path(key, fields)) and None not in path:
                yield from ((put({}, path, value) or {}) | {"kind": kind} for value in entry)


def _conceal(written: Object, design: Design, stand_ins: StandIns) -> Object:
    """Return a sample without confidential values, also in its hints. Its mistakes remain, and are reported afterwards."""
    kind = written["kind"]
    fields = _find_fields(design, kind)

    def conceal_hint(hint: str, entries: Any) -> Any:
        if not isinstance(entries, dict):
            return entries
        # The entries of `x-with` are patches of the whole object.
        return {
            key: stand_ins.replace(each, kind, () if hint == WITH else _find_path(key, fields)) for key, each in entries.items()
        }

    hints = {key: value for key, value in written.items() if key in HINTS}
    concealed: Object = stand_ins.replace({key: value for key, value in written.items() if key not in hints}, kind)
    return concealed | {hint: conceal_hint(hint, entries) for hint, entries in hints.items()}


def _find_fields(design: Design, real_kind: str) -> dict[str, Field]:
    """Return the fields of the design that a hint can name in a sample of a kind."""
    kinds = [each for each in design.kinds.values() if (real := find_real_kind(each)) and real.name == real_kind]
    fields = {field.name: field for each in kinds for field in each.fields.values()}
    return {name: field for name, field in fields.items() if field.path and name not in ("name", "namespace", "uid")}


def _find_path(key: str, fields: Mapping[str, Field]) -> Path:
    """Return the path that the key of a hint stands for. It is empty if the key is neither a field nor a path."""
    try:
        return parse_path(fields[key].path if key in fields else key)
    except ValueError:
        return ()


def _register_node(sample: Sample) -> Sample:
    """Give a Node the annotation with which its kubelet leaves attachments to the controller, as it does by default."""
    if sample.kind.name != "Node":
        return sample
    return sample._replace(value=merged({"metadata": {"annotations": {MANAGED: "true"}}}, sample.value))


def _bind_volumes(samples: tuple[Sample, ...]) -> tuple[Sample, ...]:
    """Bind each claim to the volume that it names, as the binder would. Other controllers ignore a claim until then."""
    values = {sample.key: sample.value for sample in samples if not sample.is_absent}
    bound = {}
    for (kind, namespace, name), claim in values.items():
        key = "PersistentVolume", "", at(claim, "spec", "volumeName")
        if kind == "PersistentVolumeClaim" and key in values and not at(values[key], "spec", "claimRef"):
            reference = {"apiVersion": "v1", "kind": kind, "namespace": namespace, "name": name}
            bound[key] = merged({"status": {"phase": "Bound"}, "spec": {"claimRef": reference}}, values[key])
            bound[kind, namespace, name] = merged({"status": {"phase": "Bound"}}, claim)
    return tuple(each if each.is_absent else each._replace(value=bound.get(each.key, each.value)) for each in samples)


def _read_sample(written: Manifest, found: DesignFile) -> Sample:
    hints = {key: value for key, value in written.value.items() if str(key).startswith("x-")}
    manifest = written._replace(value={key: value for key, value in written.value.items() if key not in hints})
    for key in hints:
        if key not in HINTS:
            raise manifest.invalid(f"{key}: expected one of the hints {', '.join(HINTS)}{suggest_similar(key, HINTS)}", key)
    kind = resolve_kind(manifest, BY_RESOURCE)
    if kind is None:
        raise manifest.invalid("kind: expected a built-in kind, since the reference runs only Kubernetes' controllers", "kind")
    decoded = _decode(kind, manifest)
    # Defaults depend on other fields, as `rollingUpdate` does on the type of a strategy. So the server must add them.
    value = manifest.value if manifest.value["apiVersion"] == decoded["apiVersion"] else decoded
    sample = Sample(
        next(each for each in KINDS if (each.api_version, each.name) == (decoded["apiVersion"], decoded["kind"])),
        _strip_server_fields(value | {"metadata": decoded["metadata"]}),
        manifest,
        is_absent=_read_switch(manifest, hints, ABSENT),
        is_fixed=_read_switch(manifest, hints, FIXED),
    )
    if sample.is_absent and sample.is_fixed:
        raise manifest.invalid(f"{FIXED}: expected only one of {ABSENT} and {FIXED}, since the object would never exist", FIXED)
    fields = _find_fields(found.design, sample.kind.name)
    values = dict(_read_values(sample, hints, VALUES, fields))
    only = dict(_read_values(sample, hints, ONLY, fields))
    if both := [path for path in only if path in values]:
        raise manifest.invalid(f"{ONLY}: expected {format_path(both[0])} in only one of {VALUES} and {ONLY}", ONLY)
    companions = dict(_read_companions(sample, hints, fields))
    return sample._replace(values=values | only, restricted=frozenset(only), companions=companions)


def _decode(kind: RealKind, manifest: Manifest) -> Object:
    """Return an object with its defaults. Raises InvalidInput for an unknown field, or a value of a wrong type."""
    namespace = manifest.metadata.get("namespace") or "default"
    return Decoder().decode(kind, manifest._replace(value=deepcopy(manifest.value)), namespace, 0).value


def _strip_server_fields(value: Object) -> Object:
    """Return an object without what only the cluster from which it was saved would accept."""
    is_saved = any(value["metadata"].get(name) for name in SET_BY_SERVER)
    paths: list[Path] = [("metadata", name) for name in SET_BY_SERVER]
    if is_saved and value["kind"] == "Job" and not at(value, "spec", "manualSelector"):
        paths.append(("spec", "selector"))
        paths += [(*holder, "metadata", "labels", label) for holder in ((), ("spec", "template")) for label in JOB_LABELS]
    if is_saved and value["kind"] == "Service" and at(value, "spec", "clusterIP") != "None":
        paths += [("spec", "clusterIP"), ("spec", "clusterIPs")]
    if is_saved and value["kind"] == "Pod":
        paths.append(("spec", "priority"))
    for path in paths:
        value = put(value, path, None)
    return value


def _read_switch(manifest: Manifest, hints: Object, hint: str) -> bool:
    given = hints.get(hint, False)
    if not isinstance(given, bool):
        raise manifest.invalid(f"{hint}: expected true or false, got {quote_value(given)}", hint)
    return given


def _read_values(sample: Sample, hints: Object, hint: str, fields: Mapping[str, Field]) -> Iterator[tuple[Path, list[Any]]]:
    assert sample.manifest is not None
    for key, path, values in _list_hinted(sample, hints, hint, fields):
        if not isinstance(values, list) or not values:
            raise sample.manifest.invalid(f"{hint}.{key}: expected a list of values, got {quote_value(values)}", hint, key)
        for value in values:
            if None in path and not isinstance(value, list | None):
                problem = f"{hint}.{key}: expected a list for each value of a path with [*], got {quote_value(value)}"
                raise sample.manifest.invalid(problem, hint, key)
            _require_decodable(sample, put(sample.value, path, value), hint, key)
        yield path, values


def _read_companions(sample: Sample, hints: Object, fields: Mapping[str, Field]) -> Iterator[tuple[Path, Object]]:
    assert sample.manifest is not None
    for key, path, patch in _list_hinted(sample, hints, WITH, fields):
        if not isinstance(patch, dict):
            raise sample.manifest.invalid(f"{WITH}.{key}: expected a merge patch", WITH, key)
        changed = merged(sample.value, patch)
        if any(follow_path(changed, each) != follow_path(sample.value, each) for each in _IDENTITY):
            raise sample.manifest.invalid(f"{WITH}.{key}: expected a patch that keeps the kind and the name", WITH, key)
        _require_decodable(sample, changed, WITH, key)
        yield path, patch


def _list_hinted(sample: Sample, hints: Object, hint: str, fields: Mapping[str, Field]) -> Iterator[tuple[str, Path, Any]]:
    """Yield the entries of a hint whose keys are fields of the design or paths, each with its path."""
    assert sample.manifest is not None
    entries = hints.get(hint, {})
    if not isinstance(entries, dict):
        raise sample.manifest.invalid(f"{hint}: expected a map from fields or paths", hint)
    for key, entry in entries.items():
        path = _find_path(key, fields)
        if not path or path in _IDENTITY or path == ("metadata",) or find_schema(sample.kind, path) is None:
            known = f"a field of the design ({', '.join(fields)}), or " if fields else ""
            problem = f"{hint}.{key}: expected {known}a path in a {sample.kind.name}{suggest_similar(key, fields)}"
            raise sample.manifest.invalid(problem, hint, key)
        yield key, path, entry


def _require_decodable(sample: Sample, changed: Object, hint: str, key: str) -> None:
    assert sample.manifest is not None
    try:
        _decode(sample.kind, sample.manifest._replace(value=changed))
    except InvalidField as error:
        raise sample.manifest.invalid(f"{hint}.{key}: {error.complaint}", hint, key) from None
