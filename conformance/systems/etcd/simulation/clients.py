"""The clients that generate the load in a simulated etcd cluster.

A `Client` sends random requests (requests.py), and a `LeaseHolder` keeps one lease close to its expiry. Both fail over to the
next member when theirs does not respond, and stop in the final, *calm* phase of the simulation.

Most responses are checked later, in the recorded history. Two properties are checked here: no put succeeds during the alarm
NOSPACE (`quota_kept`), and a lease that is never renewed runs down (`lease_runs_down`).
"""

from functools import partial

from kubeproof.conformance.systems.etcd.recording import UNKNOWN_OUTCOMES
from kubeproof.conformance.systems.etcd.simulation.members import Members
from kubeproof.conformance.systems.etcd.simulation.requests import Requests
from kubeproof.impl.etcd.requests import Request, Response
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import (
    LeaseGrantRequest,
    LeaseKeepAliveRequest,
    LeaseTimeToLiveRequest,
    LeaseTimeToLiveResponse,
    PutResponse,
    TxnResponse,
)

REQUEST_MS = 10, 300
"""The range of times between a response and the next request."""
RETRY_MS = 200
"""The time after which a client retries if no member is running."""
POLL_MS = 1000
"""The interval at which a lease that is never renewed is polled."""
LONG_TTL_S = 90
"""The time to live of a lease that is never renewed."""
LATE_TTL_S = 12
"""The time to live of a lease that is renewed late."""
LATE_MS = 5000, 10_500
"""The time after which a lease is renewed late."""
REGAINED_TTL_MAX_S = 20
"""A new leader may add less than this to a lease: the time since its last checkpoint, and an election timeout."""


class Client:
    """Sends one request at a time, always to the same member until an outcome is unknown."""

    def __init__(self, members: Members, number: int) -> None:
        self.is_calm = False
        self._members = members
        self._place = number
        self._stream = members.world.stream(f"client-{number}")
        self._requests = Requests(self._stream, number)
        members.world.after(self._stream.between(*REQUEST_MS), self._send_request)

    def _send_request(self) -> None:
        members = self._members
        index = members.find_running(self._place)
        if self.is_calm or index is None:
            members.world.after(RETRY_MS, self._send_request)
            return
        self._place = index
        request = self._requests.draw()
        members.send(index, request, partial(self._handle_response, request, members.is_full))

    def _handle_response(self, request: Request, was_full: bool, response: Response | StoreError) -> None:
        members = self._members
        if was_full and members.is_full:
            members.checked.add("quota_kept")
        if not isinstance(response, StoreError):
            self._requests.learn(response)
            if was_full and members.is_full and _has_put(response):
                members.broken.append(("quota_kept", f"{type(request).__name__} has written a key in spite of the alarm NOSPACE"))
        elif response.code in UNKNOWN_OUTCOMES:
            self._place += 1
        members.world.after(self._stream.between(*REQUEST_MS), self._send_request)


def _has_put(response: object) -> bool:
    return isinstance(response, PutResponse) or (isinstance(response, TxnResponse) and any(map(_has_put, response.responses)))


class LeaseHolder:
    """Holds a lease without keys. It either `renews` it as late as it can, or only polls its time to live."""

    def __init__(self, members: Members, number: int, *, renews: bool) -> None:
        self.is_calm = False
        self._members = members
        self._place = number
        self._renews = renews
        self._stream = members.world.stream(f"holder-{number}")
        self._id = 1_000_000_000 * (number + 1)
        self._left_s = 0
        """The time to live in the latest response."""
        self._wait()

    def _wait(self) -> None:
        wait_ms = self._stream.between(*LATE_MS) if self._renews and self._left_s else POLL_MS
        self._members.world.after(wait_ms, self._send_request)

    def _send_request(self) -> None:
        index = self._members.find_running(self._place)
        if self.is_calm:
            return
        if index is None:
            self._wait()
            return
        self._place = index
        if not self._left_s:
            self._id += 1
            self._members.send(
                index, LeaseGrantRequest(LATE_TTL_S if self._renews else LONG_TTL_S, self._id), self._handle_response
            )
        elif self._renews:
            self._members.send(index, LeaseKeepAliveRequest(self._id), self._handle_response)
        else:
            self._members.send(index, LeaseTimeToLiveRequest(self._id), self._handle_response)

    def _handle_response(self, response: Response | StoreError) -> None:
        if isinstance(response, StoreError):
            self._place += 1
        else:
            left_s = max(0, getattr(response, "ttl", 0))
            if isinstance(response, LeaseTimeToLiveResponse):
                self._members.checked.add("lease_runs_down")
                if left_s > self._left_s + REGAINED_TTL_MAX_S:
                    reason = f"lease {self._id} had {self._left_s} s to live, then {left_s} s, although no client had renewed it"
                    self._members.broken.append(("lease_runs_down", reason))
            self._left_s = left_s
        self._wait()
