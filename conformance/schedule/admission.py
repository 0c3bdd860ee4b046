"""Admits new pods and claims as the API server of a saved cluster would."""

from __future__ import annotations

import json
from collections.abc import Iterable
from contextlib import suppress
from random import Random

from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.schedule.objects import Found, Lists, kind_of
from kubeproof.conformance.systems.kubernetes.libraries import LIBRARIES
from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.strategy import Object

READ_BY_PLUGINS = (
    "namespaces",
    "serviceaccounts",
    "limitranges",
    "resourcequotas",
    "priorityclasses",
    "runtimeclasses",
    "storageclasses",
)
"""The resources on which the admission of pods and claims depends."""
NOW = "2026-01-01T00:00:00Z"
HEADERS = {"accept": "application/json", "content-type": "application/json", "user-agent": "kubeproof"}


def admitted(path: str, new: Found, cluster: Lists) -> Object:
    """The object of the file at `path` after defaulting and admission. Raises InvalidInput if the API server rejects it."""
    kind, value = new
    namespace = value["metadata"]["namespace"]
    server = Alone(lambda: NOW, Random(0), libraries=LIBRARIES)
    account = value["spec"].get("serviceAccountName") or "default"
    # Few dumps have these two, and a manifest's namespace may be created with it. Those of the cluster replace them.
    _store(server, "namespaces", [{"metadata": {"name": namespace}}])
    _store(server, "serviceaccounts", [{"metadata": {"name": account, "namespace": namespace}}])
    for resource in READ_BY_PLUGINS:
        found = cluster.get(resource, [])
        _store(server, resource, [each for each in found if each["metadata"].get("namespace", namespace) == namespace])
    url = f"/api/v1/namespaces/{namespace}/{kind.plural}"
    response = server.handle(Request.to("POST", url, HEADERS, json.dumps(value).encode()))
    stored: Object = response.body
    if response.code >= 300:
        raise InvalidInput(path, None, f"the API server rejects the {kind.singular}: {stored['message']}")
    return stored


def _store(server: Alone, resource: str, values: Iterable[Object]) -> None:
    """Write objects to the store as they are. A request would reject their resourceVersion, and reset their status."""
    kind = kind_of(resource)
    for value in values:
        given = {name: each for name, each in value["metadata"].items() if each and name != "resourceVersion"}
        metadata = {"uid": given["name"], "creationTimestamp": NOW} | given
        key = Target(kind, metadata.get("namespace", ""), metadata["name"]).key
        try:
            with suppress(storage.NotFound):
                server.run(storage.delete(key))
            server.run(storage.create(key, value | {"kind": kind.name, "apiVersion": kind.api_version, "metadata": metadata}))
        except storage.InvalidKey:
            raise InvalidInput(kind.name, None, f"metadata: expected a valid name and namespace, got {key}") from None
