"""Lets other requests overtake one that the API server has received, by holding that at a webhook which never responds.

An API server calls its webhooks after it has read the object, and before it writes or removes it. If the object has changed by
then, it handles the request again for the new one. So a request without a precondition acts as if it had arrived that late.
"""

import socket
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import Object, create, delete_by_name
from tools.audit_logs.scenario import Delay, Held, Race
from tools.real_cluster.plans import PlanNamespace

WEBHOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
NAME = "silent"
OBSERVED_S = 2
"""The API server has observed a new webhook by then."""
ARRIVAL_MAX_S = 120
"""The pod garbage collector takes up to 80 seconds for a pod whose node is missing."""


def run_race(race: Race, namespace: PlanNamespace) -> None:
    """Hold the administrator's deletion until the other request has ended."""
    with ThreadPoolExecutor(1) as threads, _listen(Held("admin", "DELETE", "*"), namespace) as webhook:
        deletion = threads.submit(namespace.send, race.deletion)
        with _accept(webhook):
            namespace.send(race.overtaking)
        deletion.result()


def run_delay(delay: Delay, namespace: PlanNamespace, take: Callable[[Step | Request], None]) -> None:
    """Make a controller send a write, and hold that until some further steps are taken."""
    with _listen(delay.held, namespace) as webhook:
        for step in delay.after:
            take(step)
        with _accept(webhook):
            for step in delay.meanwhile:
                take(step)


@contextmanager
def _listen(held: Held, namespace: PlanNamespace) -> Iterator[socket.socket]:
    """Yield the socket of a webhook. A request goes on when its connection is closed, since the webhook may fail."""
    with socket.create_server((LOOPBACK, 0)) as webhook:
        webhook.settimeout(ARRIVAL_MAX_S)
        namespace.send(create(WEBHOOKS, _configure(webhook.getsockname()[1], held, namespace.name)))
        time.sleep(OBSERVED_S)
        yield webhook
    namespace.send(delete_by_name(f"{WEBHOOKS}/{NAME}"))


def _accept(webhook: socket.socket) -> socket.socket:
    """Return the connection of the first request. Later ones are refused a connection, and so they pass without a delay."""
    connection, _ = webhook.accept()
    webhook.close()
    return connection


def _configure(port: int, held: Held, namespace: str) -> Object:
    webhook = {
        "name": f"{NAME}.example.com",
        "clientConfig": {"url": f"https://{LOOPBACK}:{port}"},
        "rules": [{"operations": [held.operation], "apiGroups": ["*"], "apiVersions": ["*"], "resources": [held.resource]}],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
        "matchConditions": [{"name": "sender", "expression": f"request.userInfo.username.endsWith('{held.sender}')"}],
        "failurePolicy": "Ignore",
        "timeoutSeconds": 10,
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    return {"metadata": {"name": NAME}, "webhooks": [webhook]}
