"""Gives each run a Lease, and tells which other runs have ended without removing their objects.

A run that is killed or cut off cannot remove its objects, and its nodes would stay in the cluster forever. Runs may come from
machines with different clocks, so each writes and compares times by the clock of the API server. A Lease also expires while that
server is down, and its clock may be unknown. So a run counts as ended only if it also fails to renew while it is watched.

A run that is cut off for longer than it is watched may lose its objects to another, which ends its present plans early.
"""

import threading
import time
from contextlib import suppress
from http import HTTPStatus

from kubeproof.conformance.conform.cluster.api import Api, describe_response
from kubeproof.conformance.conform.cluster.isolation import PREFIX, RUN
from kubeproof.conformance.record.kubernetes.retries import TRANSIENT
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items, labels, name, parse_epoch_seconds
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import LEASES, create, delete_by_name, get, merge
from kubeproof.impl.client.times import micro_timestamp

NAMESPACE = "default"
DURATION_S = 40
RENEWAL_S = 8
WATCHED_SHARE = 2 * RENEWAL_S / DURATION_S
"""An expired Lease is watched for this share of its duration, in which a live run renews it twice."""


class RunLease:
    """The Lease whose name is the prefix of a run. A thread renews it until `close`, and inventory.py deletes it."""

    def __init__(self, api: Api, prefix: str) -> None:
        self._api = api
        self._prefix = prefix
        self._offset_s = 0.0
        self._expired: dict[str, Object] = {}
        self._closed = threading.Event()
        self.may_exist = True
        """False if the server has refused to create the Lease."""
        response = self._acquire()
        self.failure = describe_response(response) if response.code >= HTTPStatus.MULTIPLE_CHOICES else ""
        """Why the run has no Lease, if it has none."""
        self._thread = threading.Thread(target=self._keep_renewing, daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Stop renewing."""
        self._closed.set()
        self._thread.join(RENEWAL_S)

    def list_expired(self) -> list[str]:
        """Return the prefixes of the other runs whose Leases have expired, after those have had the time to renew them."""
        leases = items(self._api.send(get(LEASES.path(NAMESPACE))).body, "items")
        self._expired = {name(lease): lease for lease in leases if self._is_of_other_run(lease) and self._has_expired(lease)}
        if self._expired:
            show_progress("waiting to see whether an earlier run has ended")
            time.sleep(WATCHED_SHARE * max(map(_read_duration, self._expired.values())))
        return [*self._expired]

    def has_ended(self, prefix: str) -> bool:
        """Whether the Lease of one of those runs is certainly still not renewed."""
        response = self._api.send(get(LEASES.path(NAMESPACE, prefix)))
        return response.code == HTTPStatus.OK and response.body.get("spec") == self._expired[prefix].get("spec")

    def _is_of_other_run(self, lease: Object) -> bool:
        prefix = name(lease)
        return bool(PREFIX.fullmatch(prefix)) and labels(lease).get(RUN) == prefix and prefix != self._prefix

    def _has_expired(self, lease: Object) -> bool:
        # The first renewTime is by the clock of the run, which may be behind.
        renewed = max(_read_time(lease, "spec", "renewTime"), _read_time(lease, "metadata", "creationTimestamp"))
        return time.time() + self._offset_s > renewed + _read_duration(lease)

    def _acquire(self) -> Response:
        """Create the Lease, and renew it once. One that the user may not renew would expire while the run is alive."""
        response = self._create()
        if response.code >= HTTPStatus.MULTIPLE_CHOICES:
            self.may_exist = response.code in TRANSIENT
            return response
        if created := _read_time(response.body, "metadata", "creationTimestamp"):
            self._offset_s = created - time.time()
        response = self._renew()
        if response.code >= HTTPStatus.MULTIPLE_CHOICES:
            self._api.send(delete_by_name(LEASES.path(NAMESPACE, self._prefix)))
        return response

    def _create(self) -> Response:
        metadata = {"name": self._prefix, "labels": {RUN: self._prefix}}
        lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": self._make_spec()}
        return self._api.send(create(LEASES.path(NAMESPACE), lease))

    def _renew(self) -> Response:
        return self._api.send(merge(LEASES.path(NAMESPACE, self._prefix), {"spec": self._make_spec()}))

    def _keep_renewing(self) -> None:
        while not (self.failure or self._closed.wait(RENEWAL_S)):
            if self._renew().code == HTTPStatus.NOT_FOUND and not self._closed.is_set():
                self._create()  # Another run has taken this one for ended.

    def _make_spec(self) -> Object:
        now = micro_timestamp(time.time() + self._offset_s)
        return {"holderIdentity": self._prefix, "leaseDurationSeconds": DURATION_S, "renewTime": now}


def _read_duration(lease: Object) -> int:
    seconds = at(lease, "spec", "leaseDurationSeconds")
    return seconds if isinstance(seconds, int) and seconds > 0 else DURATION_S


def _read_time(value: Object, *path: str) -> float:
    """Return the time in a field, or 0 if it has none."""
    with suppress(ValueError):
        return parse_epoch_seconds(str(at(value, *path)))
    return 0
