"""The administrator's client of the real kube-apiserver in `kubeproof replay --real`.

The replay uses it to send writes, to inspect the resulting objects, to probe for outages, and to empty the cluster between
attempts. It talks to the server directly, without a gate. An unexpected failure says nothing about the hazard, so it ends the
attempt as `Inconclusive`.
"""

import json
from contextlib import suppress
from typing import Any

from urllib3 import HTTPConnectionPool
from urllib3.exceptions import HTTPError

from kubeproof.conformance.conform.real_replay.requests import RESOURCES, get_path
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.systems.kubernetes.model.objects import DEFAULT
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import CONFIG_MAPS, LEASES, Object
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

API_SERVER = "kube-apiserver"
JSON = "application/json"
MERGE_PATCH = "application/merge-patch+json"
SYSTEM_NAMESPACE = "kube-system"
OUTAGE_S = 5


class Client:
    """Sends requests with a `token` through a `pool` of connections. Its methods raise Inconclusive if no response comes."""

    def __init__(self, pool: HTTPConnectionPool, token: str) -> None:
        self.pool = pool
        self.token = token

    def send(self, method: str, path: str, body: Any = None, content_type: str = JSON) -> Response:
        """Send a request as the administrator. The body is a JSON value, or bytes."""
        if body is not None and not isinstance(body, bytes):
            # The StatefulSet controller compares revisions byte by byte, so they need the encoding that it uses.
            body = json.dumps(body, separators=(",", ":"), sort_keys=True).encode()
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": content_type, "Accept": JSON}
        try:
            response = self.pool.urlopen(method, path, body, headers, redirect=False)
        except HTTPError as error:
            raise Inconclusive(f"{API_SERVER} does not respond to {method} {path}: {error}") from None
        return Response(response.status, response.json() if JSON in response.headers.get("Content-Type", "") else None)

    def require(self, method: str, path: str, body: Any = None, content_type: str = JSON) -> Object:
        """Send a request that has to succeed, and return the body of its response."""
        response = self.send(method, path, body, content_type)
        if response.code >= 400:
            problem = conceal_output(str(fields.at(response.body, "message") or response.code))
            raise Inconclusive(f"{API_SERVER} rejects {method} {path}: {problem}")
        value: Object = response.body
        return value

    def find(self, path: str) -> Object | None:
        """Return an object, or None if it does not exist."""
        response = self.send("GET", path)
        if response.code not in (200, 404):
            raise Inconclusive(f"{API_SERVER} responds to GET {path} with {response.code}")
        return response.body if response.code == 200 else None

    def list_objects(self) -> list[Object]:
        """Return all objects of the kinds that a Run may have."""
        lists = {kind: self.require("GET", resource.everywhere)["items"] for kind, resource in RESOURCES.items()}
        return [value | {"kind": kind} for kind, values in lists.items() for value in values]

    def clear(self) -> None:
        """Delete what an attempt has left. No component runs, so finalizers are removed here."""
        for value in self.list_objects():
            path = get_path(value)
            self.send("PATCH", path, {"metadata": {"finalizers": None}}, MERGE_PATCH)
            self.send("DELETE", path, {"gracePeriodSeconds": 0, "propagationPolicy": "Background"})
        for lease in (CONTROLLER_MANAGER, SCHEDULER):
            self.send("DELETE", LEASES.path(SYSTEM_NAMESPACE, lease))
        if left := self.list_objects():
            raise Inconclusive(f"{get_path(left[0])} of an earlier attempt cannot be deleted")

    def accepts_writes(self) -> bool:
        """Whether the API server acknowledges a write within some seconds."""
        with suppress(Inconclusive):
            probe = {"metadata": {"generateName": "probe-"}}
            return self.send("POST", f"{CONFIG_MAPS.path(DEFAULT)}?timeout={OUTAGE_S}s", probe).code < 400
        return False
