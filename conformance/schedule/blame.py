"""Finds the field of a workload for which a filter of the scheduler rejects its pod."""

import json
from collections.abc import Iterator, Mapping
from typing import Any

from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.placement import NodeRejection
from kubeproof.conformance.run.settings.configuration import Keys
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.scheduler.plugins import inter_pod_affinity

TEMPLATES: dict[str, Keys] = {"Pod": (), "CronJob": ("spec", "jobTemplate", "spec", "template")}
OF_VOLUMES = ("NodeVolumeLimits", "VolumeBinding", "VolumeRestrictions", "VolumeZone")
FIELDS: dict[str, Keys] = {
    "NodeName": ("nodeName",),
    "PodTopologySpread": ("topologySpreadConstraints",),
    "TaintToleration": ("tolerations",),
    inter_pod_affinity.NOT_NEAR.reasons[0]: ("affinity", "podAffinity"),
    inter_pod_affinity.NOT_FAR.reasons[0]: ("affinity", "podAntiAffinity"),
}
"""The field of a pod's spec by the plugin, or by its message if it reads several."""


def locate_field(workload: Found, keys: Keys = ()) -> Place | None:
    """Return the line of a field, or of its closest ancestor. Without keys, that is the workload's name."""
    origin = workload.origin
    if origin is None:
        return None
    if keys[-2:-1] == ("requests",) and not origin.is_rendered and not _has_field(json.loads(origin.text), keys):
        keys = (*keys[:-2], "limits", keys[-1])  # The defaults of a Pod have copied it from there.
    return Place("", origin.file, origin.find_line(*(keys or ("metadata", "name"))), origin.foreign_source)


def _has_field(value: Any, keys: Keys) -> bool:
    try:
        for key in keys:
            value = value[key]
    except LookupError, TypeError:
        return False
    return True


def blame_fields(workload: Found, refused: Mapping[str, NodeRejection]) -> dict[str, list[Place]]:
    """Return the lines behind each reason of the scheduler. Some have none, such as a cordon."""
    spec = fields.at(find_pod_template(workload.value), "spec")
    template = TEMPLATES.get(workload.kind.name, ("spec", "template"))
    plugins = {reason: rejection.by or "" for rejection in refused.values() for reason in rejection.reasons}
    blamed = {}
    for reason, plugin in plugins.items():
        paths: list[Keys] = [(*template, "spec", *keys) for keys in _list_fields(spec, plugin, reason)]
        if plugin in OF_VOLUMES and workload.value["spec"].get("volumeClaimTemplates"):
            paths.append(("spec", "volumeClaimTemplates"))
        blamed[reason] = [place for keys in paths if (place := locate_field(workload, keys))]
    return blamed


def _list_fields(spec: Json, plugin: str, reason: str) -> Iterator[Keys]:
    if keys := FIELDS.get(plugin) or FIELDS.get(reason):
        yield keys
    elif plugin == "NodeAffinity":
        yield from (("nodeSelector", label) for label in spec.get("nodeSelector") or ())
        if fields.at(spec, "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution"):
            yield "affinity", "nodeAffinity"
    elif plugin == "NodeResourcesFit":
        yield from _list_largest_request(spec, reason.removeprefix("Insufficient "))  # This is kube-scheduler's message.
    elif plugin == "NodePorts":
        for keys, container in _list_containers(spec):
            for number, port in enumerate(fields.items(container, "ports")):
                if port.get("hostPort") or spec.get("hostNetwork"):
                    yield *keys, "ports", number, "hostPort"
    elif plugin in OF_VOLUMES:
        claims = [fields.at(volume, "persistentVolumeClaim", "claimName") for volume in fields.items(spec, "volumes")]
        named = [claim for claim in claims if f'"{claim}"' in reason]
        for claim in filter(None, named or claims):
            yield "volumes", claims.index(claim), "persistentVolumeClaim", "claimName"


def _list_containers(spec: Json) -> Iterator[tuple[Keys, Json]]:
    for key in ("containers", "initContainers"):
        for number, container in enumerate(fields.items(spec, key)):
            yield (key, number), container


def _list_largest_request(spec: Json, resource: str) -> list[Keys]:
    """Return the field that asks for most of a resource, if any does. A limit stands for a request that is absent."""
    owners: list[tuple[Keys, Json]] = [((), spec), *_list_containers(spec)]
    amounts = {}
    for keys, owner in owners:
        for kind in ("requests", "limits"):
            if amount := fields.at(owner, "resources", kind, resource):
                amounts[*keys, "resources", kind, resource] = fields.parse_amount(amount)
                break
    return [max(amounts, key=amounts.__getitem__)] if amounts else []
