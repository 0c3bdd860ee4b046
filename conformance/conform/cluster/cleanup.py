"""Removes the objects of the test. It relies on no controller, since those may be absent or wrong."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterable
from math import inf

from kubeproof.conformance.conform.cluster.api import KINDS, Api, get_path
from kubeproof.conformance.conform.cluster.foreign import is_stranded
from kubeproof.conformance.conform.cluster.lease import NAMESPACE
from kubeproof.conformance.conform.cluster.retries import NO_RESPONSE
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    is_deleted,
    items,
    name,
    namespace,
    node_of,
    uid,
)
from kubeproof.impl.client.requests import LEASES, PODS, delete, delete_by_name, get, merge, replace
from kubeproof.impl.node.heartbeats import LEASE_NAMESPACE

POLL_S = 0.5
EVENTS = "/api/v1/namespaces/default/events"
"""The Events about cluster-scoped objects."""
NAMESPACE_DELAY_S = 8
"""The namespace controller starts 5 s after a deletion."""


def remove_objects(api: Api, objects: Iterable[Object]) -> None:
    """Delete objects without a grace period, the owners first."""
    for value in sorted(objects, key=lambda value: [*KINDS].index(value["kind"])):
        if value["kind"] == "Node":
            api.send(delete_by_name(LEASES.path(LEASE_NAMESPACE, name(value))))
        if not (value["kind"] == "Namespace" and is_deleted(value)):
            response = api.send(delete_by_name(get_path(value), gracePeriodSeconds=0, propagationPolicy="Background"))
            if response.code == NO_RESPONSE:  # Each further request might take its whole timeout.
                return
        if finalizers(value):
            api.send(merge(get_path(value), {"metadata": {"finalizers": None}}))
        if value["kind"] == "Node":
            _free_stranded_pods(api, name(value))


def _free_stranded_pods(api: Api, node: str) -> None:
    """Delete the pods of others on a removed node, so that their controllers replace them.

    The pod garbage collector would do the same, but only after a minute (gcOrphaned).
    """
    request = get(PODS.everywhere)._replace(query={"fieldSelector": f"spec.nodeName={node}"})
    for pod in items(api.send(request).body, "items"):
        if node_of(pod) == node and is_stranded(pod):  # A server may ignore the selector.
            api.send(delete(PODS.path(namespace(pod), name(pod)), uid(pod), gracePeriodSeconds=0))


def remove_all(
    api: Api, prefix: str, kinds: Collection[str], patience_s: float, has_ended: Callable[[], bool] = lambda: True
) -> list[str]:
    """Remove all that a run has left, for as long as that makes progress. Return the paths of what remains.

    Another run may only have been cut off. Once it no longer `has_ended`, its objects are left to it, and none is returned.
    """
    fewest = inf
    progress_at = time.monotonic()
    while True:
        objects, unlisted = _list_own(api, prefix, kinds)
        if not has_ended():
            return []
        left = [*map(get_path, objects), *unlisted]
        if len(left) < fewest:
            fewest = len(left)
            progress_at = time.monotonic()
        waited_s = time.monotonic() - progress_at
        if not left or waited_s > NAMESPACE_DELAY_S + patience_s:
            left += _remove_byproducts(api, prefix)
            if not left:  # Otherwise its Lease expires, and a later run tries again.
                api.send(delete_by_name(LEASES.path(NAMESPACE, prefix)))
            return left
        remove_objects(api, objects)
        if waited_s > NAMESPACE_DELAY_S and all(value["kind"] == "Namespace" for value in objects):
            for value in objects:
                api.send(delete_by_name(f"{get_path(value)}/events"))
                api.send(replace(f"{get_path(value)}/finalize", value | {"spec": {"finalizers": []}}))
        time.sleep(POLL_S)


def _list_own(api: Api, prefix: str, kinds: Collection[str]) -> tuple[list[Object], list[str]]:
    """Return the objects of a run, and a pattern for the rest if a list fails."""
    own: list[Object] = []
    for kind in kinds:
        response, objects = api.list_objects(kind)
        if response.code != 200:
            return own, [f"{prefix}-*"]
        own += [value for value in objects if (namespace(value) or name(value)).startswith(f"{prefix}-")]
    return own, []


def _remove_byproducts(api: Api, prefix: str) -> list[str]:
    """Delete the Events, and the Leases of nodes that the cluster has removed. Return the paths of those that remain."""
    left = []
    for collection, field in ((EVENTS, "involvedObject"), (LEASES.path(LEASE_NAMESPACE), "metadata")):
        for value in items(api.send(get(collection)).body, "items"):
            path = f"{collection}/{name(value)}"
            is_own = str(at(value, field, "name")).startswith(f"{prefix}-")
            if is_own and api.send(delete_by_name(path)).code not in (200, 202, 204, 404):
                left.append(path)
    return left
