"""Replaces custom resources by the built-in objects that their operators would create.

`kubeproof manifests` cannot run arbitrary operators. But an Argo Rollout, for example, behaves much like a Deployment. For each
kind that has a description (`descriptions`, `kinds.toml`), `expand` builds such *stand-ins*, which the search explores instead.

A custom object that has pods but no description, or that uses a feature which its description cannot express, is recorded as
`LeftOut`. The verdict is then `unknown` instead of `holds`.
"""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple, TypedDict

import msgspec

from kubeproof.conformance.run.settings.failures import MANIFESTS, find_id
from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import ORDERING, read_annotations
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.descriptions import Description, read_shipped
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.expressions import NotEvaluable, evaluate, fill, is_true
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder, Found
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import RENDERS, explain_ownership, is_built_in_group
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import get_api_group
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.objects.fields import owners
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.release import Behaviour

ROLLING = ("Deployment", "StatefulSet", "DaemonSet")
AUTOSCALER = "HorizontalPodAutoscaler"
VERSIONS = {"PodDisruptionBudget": "policy/v1", AUTOSCALER: "autoscaling/v2", "Service": "v1"} | dict.fromkeys(ROLLING, "apps/v1")


class StandIn(NamedTuple):
    """A built-in object that is explored in the place of its `owner`, a custom object."""

    ref: Ref
    owner: Ref
    manifest: Manifest
    """The manifest of the owner."""
    description: Description
    siblings: Sequence[Description]
    """All descriptions of the owner's kind."""


class LeftOut(NamedTuple):
    """An owner of pods that is not explored faithfully in the given `events`, or in any event if there are none."""

    ref: Ref
    origin: Origin | None
    reason: str
    events: tuple[str, ...] = ()


@dataclass(slots=True)
class Expansion:
    """The built-in objects of one version with the stand-ins, and what has become of its custom objects."""

    objects: list[Found]
    stand_ins: list[StandIn] = field(default_factory=list)
    left_out: list[LeftOut] = field(default_factory=list)


class _PodSpec(TypedDict, total=False):
    containers: list[dict[str, Any]] | None


class _PodTemplate(TypedDict, total=False):
    metadata: dict[str, Any] | None
    spec: _PodSpec


class _WorkloadSpec(TypedDict, total=False):
    """The parts of a stand-in that are completed before it is decoded."""

    template: _PodTemplate


def expand(objects: Sequence[Found], decoder: Decoder, own: Sequence[Description] = ()) -> Expansion:
    """Add the stand-ins of the custom objects that a decoder has met. A user's `own` descriptions replace the shipped ones.

    Raises InvalidInput.
    """
    expansion = Expansion([*objects])
    expansion.left_out += _find_foreign_owners(objects)
    parents = {parent for found in objects for parent in _list_parents(found)}
    has_saved_workloads = any(found.is_saved and found.kind.name in ROLLING for found in objects)
    for ref, manifest in decoder.custom:
        kind = f"{ref.kind}.{get_api_group(manifest)}"
        descriptions = [description for description in own if kind in description.kinds]
        if not descriptions:
            descriptions = [description for description in read_shipped() if kind in description.kinds]
        reason = explain_ownership(manifest.value)
        is_saved = "uid" in manifest.metadata or "resourceVersion" in manifest.metadata
        if ref in parents or (reason == RENDERS and is_saved and has_saved_workloads):
            continue  # A dump has what its controller has created.
        if descriptions and manifest.name:
            try:
                _add_stand_ins(expansion, ref, manifest, descriptions)
            except NotEvaluable as error:
                raise manifest.invalid(f"in the description of {kind}, {error}") from None
            decoder.ignored[kind] -= 1
        elif reason:
            expansion.left_out.append(LeftOut(ref, manifest.origin, reason))
    decoder.ignored = +decoder.ignored  # This drops the kinds whose count has reached zero.
    _connect_autoscalers(expansion)
    return expansion


def _list_parents(found: Found) -> list[Ref]:
    """Return the custom objects that control an object."""
    controllers = [owner for owner in owners(found.value) if owner.get("controller")]
    custom = [owner for owner in controllers if not is_built_in_group(owner.get("apiVersion", "").rpartition("/")[0])]
    return [Ref(owner.get("kind", ""), found.ref.namespace, owner.get("name", "")) for owner in custom]


def _find_foreign_owners(objects: Sequence[Found]) -> Iterator[LeftOut]:
    """Yield the owners of pods whose controllers the search does not run."""
    parents: dict[Ref, Origin | None] = {}
    for found in objects:
        if found.kind.name == "ReplicationController":
            yield LeftOut(found.ref, found.origin, "its controller is not run")
        elif found.kind.name in ("Pod", "ReplicaSet"):
            parents |= dict.fromkeys(_list_parents(found), found.origin)
    for ref, origin in parents.items():
        yield LeftOut(ref, origin, "the dump has its pods, which only its controller replaces")


def _add_stand_ins(expansion: Expansion, owner: Ref, manifest: Manifest, descriptions: Sequence[Description]) -> None:
    known = [stand_in.manifest.value for stand_in in expansion.stand_ins if stand_in.owner == owner]
    if manifest.value in known:
        return
    limitations = [
        limitation
        for description in descriptions
        for limitation in description.unknown
        if is_true(limitation.when, manifest.value)
    ]
    expansion.left_out += [
        LeftOut(owner, manifest.origin, limitation.reason, tuple(find_id(MANIFESTS, event) for event in limitation.events))
        for limitation in limitations
    ]
    applicable = [description for description in descriptions if is_true(description.when, manifest.value)]
    if not applicable and all(limitation.events for limitation in limitations):
        expansion.left_out.append(LeftOut(owner, manifest.origin, "no description of its kind applies to it"))
    for description in applicable:
        found = _build(owner, manifest, description)
        is_taken = any(stand_in.ref == found.ref for stand_in in expansion.stand_ins)
        if not is_taken and is_true(description.takes_over, manifest.value):
            expansion.objects = [present for present in expansion.objects if present.ref != found.ref]
        if any(present.ref == found.ref for present in expansion.objects):
            expansion.left_out.append(LeftOut(owner, manifest.origin, f"the input has a {found.ref} already"))
        else:
            expansion.objects.append(found)
            expansion.stand_ins.append(StandIn(found.ref, owner, manifest, description, descriptions))


def _build(owner: Ref, manifest: Manifest, description: Description) -> Found:
    spec = json.loads(json.dumps(fill(description.spec, manifest.value) or {}))
    if description.like in ROLLING:
        try:
            msgspec.convert(spec, _WorkloadSpec)
        except msgspec.ValidationError:
            raise manifest.invalid("expected a pod template with metadata, spec and a list of containers", "spec") from None
        _complete(spec, owner)
    metadata = {"name": evaluate(description.name, manifest.value), "namespace": owner.namespace}
    if order := {name: text for name, text in read_annotations(manifest.value).items() if name in ORDERING}:
        metadata["annotations"] = order
    if description.like == "PodDisruptionBudget":
        reference = {"apiVersion": manifest.value["apiVersion"], "kind": owner.kind, "name": owner.name, "uid": owner.name}
        metadata["ownerReferences"] = [reference | {"controller": True}]
    value = {"apiVersion": VERSIONS[description.like], "kind": description.like, "metadata": metadata, "spec": spec}
    origin = replace(manifest.origin, first_line=manifest.origin.line, text=json.dumps(value), is_rendered=True, owner=str(owner))
    # The schema of a custom kind may have more fields than the built-in one. This release keeps a `maxUnavailable`.
    [found] = Decoder(is_strict=False, choice=ReleaseChoice(Behaviour.STATEFUL_SET_MAX_UNAVAILABLE.value.since)).decode_all(
        [Manifest(value, origin)]
    )
    return found


def _complete(spec: Object, owner: Ref) -> None:
    """Add what the API server requires of a workload, and what has no bearing on where its pods run."""
    template = spec.setdefault("template", {})
    template["metadata"] = template.get("metadata") or {}
    labels = template["metadata"].get("labels") or {"kubeproof.io/owner": f"{owner.kind}-{owner.name}"[:63].rstrip("-.")}
    template["metadata"]["labels"] = labels
    spec.setdefault("selector", {"matchLabels": labels})
    pod = template.setdefault("spec", {})
    pod["containers"] = pod.get("containers") or [{}]
    for container in pod["containers"]:
        container.setdefault("name", "main")
        container.setdefault("image", "unknown")


def _connect_autoscalers(expansion: Expansion) -> None:
    """Point autoscalers at the stand-ins of their targets. A custom autoscaler also starts a workload without replicas."""
    workloads = {stand_in.owner: stand_in.ref for stand_in in expansion.stand_ins if stand_in.ref.kind in ROLLING}
    custom = {stand_in.ref for stand_in in expansion.stand_ins}
    specs: dict[Ref, Any] = {found.ref: found.value.get("spec") for found in expansion.objects}
    for ref, spec in specs.items():
        if ref.kind != AUTOSCALER or not spec:
            continue
        written = spec.get("scaleTargetRef", {})
        target = Ref(written.get("kind", ""), ref.namespace, written.get("name", ""))
        if target in workloads:
            target = workloads[target]
            spec["scaleTargetRef"] = {"apiVersion": "apps/v1", "kind": target.kind, "name": target.name}
        if ref in custom and (specs.get(target) or {}).get("replicas") == 0:
            specs[target]["replicas"] = spec.get("minReplicas", 1)
