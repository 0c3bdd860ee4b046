"""Gives each run a Lease, and removes what the runs with an expired one have left.

A run that is killed or cut off cannot remove its objects, and its nodes would stay in the cluster forever. Runs may come from
machines with different clocks, so each writes and compares times by the clock of the API server.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from http import HTTPStatus

from kubeproof.conformance.conform.cluster.api import Api, describe_response
from kubeproof.conformance.conform.cluster.isolation import PREFIX, RUN
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items, labels, name, parse_epoch_seconds
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import LEASES, create, get, merge
from kubeproof.impl.client.times import micro_timestamp

NAMESPACE = "default"
DURATION_S = 40
RENEWAL_S = 8


class RunLease:
    """The Lease whose name is the prefix of a run. A thread renews it until `close`, and cleanup.py deletes it."""

    def __init__(self, api: Api, prefix: str) -> None:
        self._api = api
        self._prefix = prefix
        self._offset_s = 0.0
        self._closed = threading.Event()
        response = self._create()
        self.failure = describe_response(response) if response.code >= HTTPStatus.MULTIPLE_CHOICES else ""
        """Why the run has no Lease, if it has none."""
        if created := _read_time(response.body, "metadata", "creationTimestamp"):
            self._offset_s = created - time.time()
        self._thread = threading.Thread(target=self._renew, daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Stop renewing."""
        self._closed.set()
        self._thread.join(RENEWAL_S)

    def list_expired(self) -> Iterator[str]:
        """Yield the prefixes of the other runs that no longer renew their Leases."""
        for lease in items(self._api.send(get(LEASES.path(NAMESPACE))).body, "items"):
            is_of_run = PREFIX.fullmatch(name(lease)) and labels(lease).get(RUN) == name(lease)
            if is_of_run and name(lease) != self._prefix and self._has_expired(lease):
                yield name(lease)

    def _has_expired(self, lease: Object) -> bool:
        # The first renewTime is by the clock of the run, which may be behind.
        renewed = max(_read_time(lease, "spec", "renewTime"), _read_time(lease, "metadata", "creationTimestamp"))
        return bool(time.time() + self._offset_s > renewed + (at(lease, "spec", "leaseDurationSeconds") or DURATION_S))

    def _create(self) -> Response:
        metadata = {"name": self._prefix, "labels": {RUN: self._prefix}}
        lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": self._make_spec()}
        return self._api.send(create(LEASES.path(NAMESPACE), lease))

    def _renew(self) -> None:
        while not (self.failure or self._closed.wait(RENEWAL_S)):
            response = self._api.send(merge(LEASES.path(NAMESPACE, self._prefix), {"spec": self._make_spec()}))
            if response.code == HTTPStatus.NOT_FOUND:  # Another run has taken this one for ended.
                self._create()

    def _make_spec(self) -> Object:
        now = micro_timestamp(time.time() + self._offset_s)
        return {"holderIdentity": self._prefix, "leaseDurationSeconds": DURATION_S, "renewTime": now}


def _read_time(value: Object, *path: str) -> float:
    """Return the time in a field, or 0 if it has none."""
    with suppress(ValueError):
        return parse_epoch_seconds(str(at(value, *path)))
    return 0
