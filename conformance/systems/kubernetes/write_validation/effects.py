"""Computes what a call has made of an object, where the recording lacks the resulting object.

objects/effects.py has the effects that the rules need, too. This module reads them from a call, and applies patches as the
reference does. versions.py uses it to continue the history of an object, and comparison.py to compare patches by their effect.
"""

import json
from collections.abc import Collection
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.effects import UnknownEffect, bind, scale, start_deletion
from kubeproof.conformance.systems.kubernetes.objects.fields import at, finalizers, node_of
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, read_revision
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.patches.json_patch import json_patched
from kubeproof.impl.apiserver.patches.merge import merge_patched
from kubeproof.impl.apiserver.patches.strategic_merge import strategic_merge_patched
from kubeproof.impl.apiserver.schema import type_of
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    ENDPOINT_SLICES,
    JOBS,
    NAMESPACES,
    NODES,
    REPLICA_SETS,
    REPLICATION_CONTROLLERS,
    SECRETS,
    SERVICES,
    Object,
)
from kubeproof.impl.client.times import seconds, timestamp

PARTS = ("Scale", "PartialObjectMetadata")
"""The kinds of the responses that have a part of their object."""
KEPT_METADATA = ("namespace", "uid", "creationTimestamp", "generation")
REMOVED_FINALIZERS = "$deleteFromPrimitiveList/finalizers"
FINALIZERS = {"Foreground": "foregroundDeletion", "Orphan": "orphan"}


def apply_call(old: Object, call: Call) -> Object:
    """Return an object after an accepted write. A deletion only marks it. Raises UnknownEffect if the call does not tell."""
    response = call.response or {}
    if response.get("kind") == "PartialObjectMetadata":
        return old | {"metadata": response["metadata"]}
    if response.get("kind") == "Scale":
        return scale(old, response["spec"].get("replicas", 0))
    if call.subresource == "binding":
        return _bind(old, call)
    if is_deletion(call):
        if call.body is None and not response and call.key.name and call.resource not in (NAMESPACES, CONFIG_MAPS, SECRETS):
            raise UnknownEffect("the options are not recorded, such as the grace period and the propagation policy")
        return _delete(old, call)
    if call.body is None:
        raise UnknownEffect("the body is not recorded")
    new = apply_patch(old, call.body) if call.method == "PATCH" else call.body
    if call.subresource == "status" and call.resource == SERVICES and call.method == "PATCH":
        return old | {"metadata": new["metadata"], "status": _default_ip_modes(new.get("status") or {})}
    if call.subresource == "status" and "status" in new:
        return old | {"status": new["status"]}
    if call.subresource or new.get("spec") != old.get("spec"):
        raise UnknownEffect("defaults and admission may have changed the spec")
    # An update may omit what the API server has set.
    metadata = {name: old["metadata"][name] for name in KEPT_METADATA if name in old["metadata"]}
    new = new | {"metadata": new["metadata"] | metadata}
    return new | {name: old[name] for name in ("apiVersion", "kind", "status") if name in old}


def apply_patch(old: Object, patch: Any) -> Object:
    """Return a patched object. Audit events do not name the type of a patch, so it is inferred. Raises UnknownEffect."""
    new: Object
    type_ = type_of(old.get("apiVersion", ""), old.get("kind", ""))
    try:
        if isinstance(patch, list):
            new = json_patched(old, json.dumps(patch))
        elif type_ is None or _replaces_finalizers(patch):
            new = merge_patched(old, patch)
        else:
            new = strategic_merge_patched(old, patch, type_)
    except ApiError as error:
        raise UnknownEffect("the patch does not apply") from error
    return new


def undo_call(new: Object, call: Call, *, was_deleted: bool = False) -> Object:
    """Return the likeliest state of an object before a write. Most of what the write has overwritten keeps its new value."""
    metadata = dict(new["metadata"])
    if is_deletion(call) and not was_deleted and "deletionTimestamp" in metadata:
        marked = seconds(metadata["deletionTimestamp"]) - metadata.get("deletionGracePeriodSeconds", 0)
        if marked >= int(call.began):
            del metadata["deletionTimestamp"]
            metadata.pop("deletionGracePeriodSeconds", None)
    if removed := at(call.body, "metadata", REMOVED_FINALIZERS):
        metadata["finalizers"] = [*metadata.get("finalizers", ()), *removed]
    if call.subresource == "binding":
        new = _unset_spec(new, ["nodeName"])
    elif call.resource == NODES and call.method == "PATCH":
        new = _unset_spec(new, at(call.body, "spec") or ())  # A cordon or a taint.
    elif call.sender and call.method == "PUT" and call.base != read_revision(call.response):
        new = new | _outdate(new, call)
    return new | {"metadata": metadata}


def _unset_spec(value: Object, names: Collection[str]) -> Object:
    return value | {"spec": {name: field for name, field in value["spec"].items() if name not in names}}


def _outdate(new: Object, update: Call) -> Object:
    """Return earlier values for what a controller computes anew in each sync. With the new ones, it would not have written."""
    if update.subresource == "status" and (observed := at(new, "status", "observedGeneration")):
        return {"status": new["status"] | {"observedGeneration": observed - 1}}
    if update.resource == REPLICA_SETS and not update.subresource:
        return {"spec": new["spec"] | {"replicas": new["status"]["replicas"]}}
    if update.resource == ENDPOINT_SLICES and not update.base:
        # A new slice takes the name of one that is no longer needed (k8s.io/endpointslice, reconciler.go, finalize).
        return {"endpoints": [], "ports": [{"name": "outdated", "port": 1, "protocol": "TCP"}]}
    return {name: [] for name in ("subsets", "endpoints") if name in new}


def is_deletion(call: Call) -> bool:
    """Whether a call deletes or evicts."""
    return call.method == "DELETE" or call.subresource == "eviction"


def _default_ip_modes(status: Object) -> Object:
    ingress = [{"ipMode": "VIP"} | point if "ip" in point else point for point in at(status, "loadBalancer", "ingress") or ()]
    return status | {"loadBalancer": {"ingress": ingress}} if ingress else status


def _replaces_finalizers(patch: Object) -> bool:
    metadata = patch.get("metadata") or {}
    return "finalizers" in metadata and "resourceVersion" in metadata and "$setElementOrder/finalizers" not in metadata


def _bind(pod: Object, call: Call) -> Object:
    if node_of(pod):
        return pod
    if "spec" not in pod or not at(call.body, "target", "name"):
        raise UnknownEffect("the pod or its node is not recorded")
    return _set_condition(bind(pod, call.body["target"]["name"]), {"type": "PodScheduled"}, call)


def mark_evicted(pod: Object, call: Call) -> Object:
    """Return a pod with the condition that an eviction writes before it deletes. Failure policies of Jobs read it."""
    return _set_condition(pod, {"type": "DisruptionTarget", "reason": "EvictionByEvictionAPI"}, call)


def _set_condition(pod: Object, condition: Object, call: Call) -> Object:
    others = [other for other in pod["status"].get("conditions") or () if other["type"] != condition["type"]]
    fulfilled = condition | {"status": "True", "lastTransitionTime": timestamp(call.began)}
    return pod | {"status": pod["status"] | {"conditions": [*others, fulfilled]}}


def _delete(old: Object, call: Call) -> Object:
    options = at(call.body, "deleteOptions") or call.body or {}
    new = start_deletion(old, call.resource.plural, call.began, options.get("gracePeriodSeconds"))
    default_policy = "Orphan" if call.resource in (JOBS, REPLICATION_CONTROLLERS) else ""
    finalizer = FINALIZERS.get(options.get("propagationPolicy", default_policy))
    if finalizer is None or finalizer in finalizers(new):
        return new
    return new | {"metadata": new["metadata"] | {"finalizers": [*finalizers(new), finalizer]}}
