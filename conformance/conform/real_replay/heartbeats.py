"""Renews the Leases of nodes in a background thread, since no kubelets run in `kubeproof replay --real`.

Without heartbeats, the real node lifecycle controller would declare every node unreachable. To disconnect a node, attempt.py
removes it from `connected`, and the controller notices after its grace period.
"""

import time
from contextlib import suppress
from threading import Event, Thread

from kubeproof.conformance.conform.real_replay.client import Client
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.impl.client.requests import LEASES
from kubeproof.impl.client.times import micro_timestamp

NAMESPACE = "kube-node-lease"
PERIOD_S = 2
GRACE_S = 15
APPLY_PATCH = "application/apply-patch+yaml"


class Heartbeats:
    """A thread that renews the Leases of the `connected` nodes until it is closed."""

    def __init__(self, client: Client) -> None:
        self.connected: set[str] = set()
        self._client = client
        self._is_closed = Event()
        Thread(target=self._run, daemon=True).start()

    def close(self) -> None:
        """End the thread."""
        self._is_closed.set()

    def _run(self) -> None:
        while not self._is_closed.wait(PERIOD_S):
            for node in self.connected.copy():
                with suppress(Inconclusive):  # The API server may be restarting.
                    self.renew(node)

    def renew(self, node: str) -> None:
        """Send one heartbeat. Raises Inconclusive."""
        lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": node}}
        renewed = lease | {"spec": {"renewTime": micro_timestamp(time.time())}}
        self._client.send("PATCH", f"{LEASES.path(NAMESPACE, node)}?fieldManager=kubeproof", renewed, APPLY_PATCH)
