"""Lets a request overtake a deletion. An API server calls its webhooks after it has read the object, and before it removes it."""

from __future__ import annotations

import socket
import time
from concurrent.futures import ThreadPoolExecutor

from benchmarks.real_logs.plans import PlanNamespace
from kubeproof.conformance.conform.real.control_plane import LOOPBACK, REQUEST_S
from kubeproof.impl.client.requests import Object, create, delete_by_name
from tools.audit_logs.scenario import Race

WEBHOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
NAME = "silent"
OBSERVED_S = 2
"""The API server has observed a new webhook by then."""


def run_race(race: Race, namespace: PlanNamespace) -> None:
    """Hold the deletion at a webhook that never responds, until the other request has ended."""
    with socket.create_server((LOOPBACK, 0)) as webhook, ThreadPoolExecutor(1) as threads:
        webhook.settimeout(REQUEST_S)
        namespace.send(create(WEBHOOKS, _configure(webhook.getsockname()[1], namespace.name)))
        time.sleep(OBSERVED_S)
        deletion = threads.submit(namespace.send, race.deletion)
        call, _ = webhook.accept()
        with call:
            namespace.send(race.overtaking)
        deletion.result()
        namespace.send(delete_by_name(f"{WEBHOOKS}/{NAME}"))


def _configure(port: int, namespace: str) -> Object:
    webhook = {
        "name": f"{NAME}.example.com",
        "clientConfig": {"url": f"https://{LOOPBACK}:{port}"},
        "rules": [
            {"operations": ["DELETE"], "apiGroups": ["*"], "apiVersions": ["*"], "resources": ["*"], "scope": "Namespaced"}
        ],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
        "failurePolicy": "Ignore",
        "timeoutSeconds": 3,
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    return {"metadata": {"name": NAME}, "webhooks": [webhook]}
