"""Deletes the objects that a recording has created on a Kubernetes API server, and nothing else.

The server may be the user's own cluster. So each object is remembered with its UID and deleted with a UID precondition, which
spares another object of the same name. The server may also run no controllers, so the cleanup removes finalizers and finalizes
namespaces itself if necessary.
"""

from __future__ import annotations

import json
import time
from collections.abc import Collection, Sequence
from contextlib import closing, suppress
from typing import Any, NamedTuple

from kubeproof.conformance.record.kubernetes.client import Client, HttpResponse
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects.fields import at

JSON = {"Accept": "application/json", "Content-Type": "application/json"}
MERGE = JSON | {"Content-Type": "application/merge-patch+json"}
NAMESPACES = "/api/v1/namespaces"
NAMESPACE_DELETION_TIMEOUT_S = 60.0
"""How long the server's controllers may take to delete a namespace."""
CONTROLLER_S = 3.0
"""If no namespace controller has reacted within this time, the server is assumed to have none."""
BUSY_CONTROLLER_S = 30.0
"""That time if other controllers are known to run. The namespace controller starts 5 s after a deletion."""
DEFINITION_S = 20.0
"""How long the server may take to delete the objects of a CustomResourceDefinition."""
EVENTS = f"{NAMESPACES}/default/events"
POLL_S = 0.2
UNAVAILABLE = (401, 429, 502, 503, 504)
"""The statuses that do not tell whether an object exists."""
_UNREADABLE: dict[str, Any] = {"metadata": {}}


class Created(NamedTuple):
    """The API path and the UID of an object that the recording has created."""

    path: str
    uid: str | None


def _is_namespace(created: Created) -> bool:
    return created.path.rpartition("/")[0] == NAMESPACES


class Cleanup:
    """Deletes the latest objects first, and namespaces at the end."""

    def __init__(self, client: Client) -> None:
        """The client must not translate the names of objects."""
        self._client = client
        self._created: list[Created] = []

    def note(self, path: str, uid: str | None) -> None:
        """Note an object that a request has created."""
        self._created.append(Created(path, uid))

    def run(self) -> list[str]:
        """Delete all noted objects, and return the paths of those that still exist."""
        return finish_cleanup(self._client, self.start())

    def start(self) -> list[Created]:
        """Delete all noted objects without waiting for the namespaces. Return those, and any object that still exists."""
        waiting = sorted(self._created, key=lambda entry: not _is_namespace(entry))  # the last one is the first to go
        remaining: list[Created] = []
        with suppress(InvalidInput), closing(self._client):  # the server no longer responds
            while waiting:
                if _is_namespace(waiting[-1]):
                    _send(self._client, "DELETE", waiting[-1].path, {"preconditions": {"uid": waiting[-1].uid}})
                    remaining.append(waiting[-1])
                elif not self._delete(waiting[-1]):
                    remaining.append(waiting[-1])
                waiting.pop()
        return remaining + waiting

    def _delete(self, created: Created) -> bool:
        """Delete an object, removing its finalizers if necessary. Return whether that succeeded."""
        options = {"preconditions": {"uid": created.uid}, "gracePeriodSeconds": 0, "propagationPolicy": "Background"}
        _send(self._client, "DELETE", created.path, options)
        # The finalizer of a definition deletes its objects, also those that were created in a version which is no longer served.
        deadline = time.monotonic() + (DEFINITION_S if "/customresourcedefinitions/" in created.path else 0)
        while (found := _find(self._client, created)) and _is_terminating(found) and time.monotonic() < deadline:
            time.sleep(POLL_S)
        if not found:
            return True
        if found is _UNREADABLE:
            return False
        _send(self._client, "PATCH", created.path, {"metadata": {"uid": created.uid, "finalizers": None}})
        return not _find(self._client, created)


def finish_cleanup(client: Client, remaining: Sequence[Created], *, has_controllers: bool = False) -> list[str]:
    """Wait for the namespaces that `Cleanup.start` has deleted, and return the paths of all objects that still exist.

    A controller takes namespaces in turn, so each gets the whole time. Once one has not been taken, the others get none.
    """
    patience_s = BUSY_CONTROLLER_S if has_controllers else CONTROLLER_S
    timeout_s = NAMESPACE_DELETION_TIMEOUT_S
    left: list[str] = []
    waiting = [*reversed(remaining)]
    with suppress(InvalidInput), closing(client):  # the server no longer responds
        while waiting:
            created = waiting[-1]
            started = time.monotonic()
            while (found := _find(client, created)) and _is_namespace(created) and _is_terminating(found):
                waited_s = time.monotonic() - started
                if waited_s >= patience_s and not at(found, "status", "conditions"):
                    patience_s = 0
                    _send(client, "PUT", f"{created.path}/finalize", found | {"spec": {"finalizers": []}})
                    if not (found := _find(client, created)):
                        break
                if waited_s > timeout_s:
                    timeout_s = 0
                    break
                time.sleep(POLL_S)
            if found:
                left.append(created.path)
            elif has_controllers and _is_namespace(created):
                left += _delete_byproducts(client, created.path)
            waiting.pop()
    return left + [entry.path for entry in waiting]


def delete_events(client: Client, names: Collection[str]) -> None:
    """Delete the Events about cluster-scoped objects that mention one of some random names. Raises InvalidInput."""
    with closing(client):
        for event in at(_send(client, "GET", EVENTS).body, "items") or ():
            if any(name in f"{at(event, 'involvedObject', 'name')} {at(event, 'message')}" for name in names):
                _send(client, "DELETE", f"{EVENTS}/{at(event, 'metadata', 'name')}")


def _delete_byproducts(client: Client, namespace: str) -> list[str]:
    """Delete what controllers have put into a namespace. It outlives one that a script or the cleanup has finalized."""
    if _send(client, "GET", namespace).code != 404:  # Another namespace may have the name, and its contents are the user's.
        return []
    left = []
    bindings = namespace.replace("/api/v1", "/apis/rbac.authorization.k8s.io/v1", 1) + "/rolebindings"
    for collection in (*(f"{namespace}/{plural}" for plural in ("serviceaccounts", "configmaps", "secrets", "events")), bindings):
        for value in at(_send(client, "GET", collection).body, "items") or ():
            path = f"{collection}/{at(value, 'metadata', 'name')}"
            if _send(client, "DELETE", path).code not in (200, 202, 204, 404):
                left.append(path)
    return left


def _is_terminating(value: dict[str, Any]) -> bool:
    return bool(at(value, "metadata", "deletionTimestamp")) or at(value, "status", "phase") == "Terminating"


def _find(client: Client, created: Created) -> dict[str, Any] | None:
    """Return an object, unless it is deleted or replaced by another. One that cannot be read may still exist."""
    code, body, _ = _send(client, "GET", created.path)
    if code in UNAVAILABLE:
        return _UNREADABLE
    return body if code == 200 and isinstance(body, dict) and created.uid in (None, at(body, "metadata", "uid")) else None


def _send(client: Client, method: str, path: str, body: Any = None) -> HttpResponse:
    headers = MERGE if method == "PATCH" else JSON
    return client.send(method, path, headers, None if body is None else json.dumps(body).encode())
