"""Finds out whether the members of a running etcd catch up from a snapshot during a fault.

A member that only replays the leader's log has skipped the riskiest way to recover, so a result must say which it was. etcd's API
does not tell, but by default etcd also serves Prometheus metrics on its client port. Of other stores, it stays unknown.
"""

import re
from collections.abc import Sequence
from contextlib import closing
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from typing import NamedTuple
from urllib.parse import urlsplit

from kubeproof.conformance.record.etcd.client import Client
from kubeproof.conformance.record.etcd.endpoint import Endpoint

TIMEOUT_S = 2.0
GRPC_PORT = 443
"""gRPC uses it for an address without a port, also without TLS."""
BYTES_MAX = 16 << 20
ALWAYS_PRESENT = "etcd_server_snapshot_apply_in_progress_total"
RECEIVED = "etcd_network_snapshot_receive_success"
"""It has a line for each sender, and none before the first snapshot."""
STARTED = "process_start_time_seconds"


class Reading(NamedTuple):
    """When the process of a member has started, and how many snapshots it has received since."""

    started: float
    received: float


class Snapshots:
    """Follows the metrics of some members. A restart resets them, so `look` must be called now and then."""

    def __init__(self, members: Sequence[Endpoint]) -> None:
        self._members = members
        self._readings = {member: reading for member in members if (reading := parse_metrics(fetch_metrics(member.client)))}
        self._receivers: set[Endpoint] = set()

    def look(self, member: Endpoint) -> bool:
        """Note whether a member has received a snapshot since the last look. Returns whether it has told."""
        before = self._readings.get(member)
        now = before and parse_metrics(fetch_metrics(member.client))
        if before is None or now is None:
            return False
        has_restarted = now.started != before.started or now.received < before.received
        if now.received > (0 if has_restarted else before.received):
            self._receivers.add(member)
        self._readings[member] = now
        return True

    @property
    def has_receivers(self) -> bool:
        """Whether a snapshot was noted since the last `take_receivers`."""
        return bool(self._receivers)

    def take_receivers(self) -> list[str] | None:
        """Return the URLs of the members that have received a snapshot since the last call, or None if that is unknown."""
        have_told = [self.look(member) for member in self._members]
        receivers = [member.url for member in self._members if member in self._receivers]
        self._receivers.clear()
        return receivers if receivers or (have_told and all(have_told)) else None


def fetch_metrics(client: Client) -> str:
    """Return the metrics at the address of a client, or "" if it serves none. It uses no proxy, redirect or password."""
    address = client.address if urlsplit(f"//{client.address}").port else f"{client.address.rstrip(':')}:{GRPC_PORT}"
    if client.tls is None:
        connection = HTTPConnection(address, timeout=TIMEOUT_S)
    else:
        connection = HTTPSConnection(address, timeout=TIMEOUT_S, context=client.tls.context)
    try:
        with closing(connection):
            connection.request("GET", "/metrics")
            return connection.getresponse().read(BYTES_MAX).decode(errors="replace")
    except OSError, HTTPException:
        return ""


def parse_metrics(text: str) -> Reading | None:
    """Return None unless these are the metrics of an etcd."""

    def add_up(name: str) -> float:
        return sum(map(float, re.findall(rf"\n{name}(?:{{.*}})? (\d+(?:\.\d+)?(?:e[+-]\d+)?)(?=\n)", text)))

    return Reading(add_up(STARTED), add_up(RECEIVED)) if ALWAYS_PRESENT in text else None
