"""Clients of simulated members that send requests: random ones, or those that keep a lease."""

from __future__ import annotations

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
"""The time between an answer and the next request."""
RETRY_MS = 200
"""The time after which a client asks again that no member could answer."""
LOOK_MS = 1000
"""The time between two looks at a lease that nobody renews."""
LONG_TTL_S, LATE_TTL_S = 90, 12
"""The times to live of a lease that nobody renews, and of those that are renewed late."""
LATE_MS = 5000, 10_500
"""The time after which a lease is renewed late."""
BACK_S = 20
"""A lease may get back less than this of its time from a new leader: that since its last checkpoint, and an election timeout."""


class Client:
    """Sends one request after the other, to one member until it does not answer. It ends when it is calm."""

    def __init__(self, members: Members, number: int) -> None:
        self.is_calm = False
        self._members = members
        self._place = number
        self._stream = members.world.stream(f"client-{number}")
        self._requests = Requests(self._stream, number)
        members.world.after(self._stream.between(*REQUEST_MS), self._ask)

    def _ask(self) -> None:
        members = self._members
        place = members.running(self._place)
        if self.is_calm or place is None:
            members.world.after(RETRY_MS, self._ask)
            return
        self._place, request = place, self._requests.next()
        members.ask(place, request, partial(self._answered, request, members.is_full))

    def _answered(self, request: Request, was_full: bool, answer: Response | StoreError) -> None:
        members = self._members
        if was_full and members.is_full:
            members.checked.add("quota_kept")
        if not isinstance(answer, StoreError):
            self._requests.learn(answer)
            if was_full and members.is_full and _has_put(answer):
                members.broken.append(("quota_kept", f"{type(request).__name__} has written a key in spite of the alarm NOSPACE"))
        elif answer.code in UNKNOWN_OUTCOMES:
            self._place += 1
        members.world.after(self._stream.between(*REQUEST_MS), self._ask)


def _has_put(answer: object) -> bool:
    return isinstance(answer, PutResponse) or (isinstance(answer, TxnResponse) and any(map(_has_put, answer.responses)))


class Holder:
    """Has a lease without keys. It renews it as late as it can, or never, and asks how long it lives."""

    def __init__(self, members: Members, number: int, *, renews: bool) -> None:
        self.is_calm = False
        self._members = members
        self._place = number
        self._renews = renews
        self._stream = members.world.stream(f"holder-{number}")
        self._id = 1_000_000_000 * (number + 1)
        self._left_s = 0
        """The time to live of the lease when it was last seen."""
        self._wait()

    def _wait(self) -> None:
        wait_ms = self._stream.between(*LATE_MS) if self._renews and self._left_s else LOOK_MS
        self._members.world.after(wait_ms, self._ask)

    def _ask(self) -> None:
        place = self._members.running(self._place)
        if self.is_calm:
            return
        if place is None:
            self._wait()
            return
        self._place = place
        if not self._left_s:
            self._id += 1
            self._members.ask(place, LeaseGrantRequest(LATE_TTL_S if self._renews else LONG_TTL_S, self._id), self._answered)
        elif self._renews:
            self._members.ask(place, LeaseKeepAliveRequest(self._id), self._answered)
        else:
            self._members.ask(place, LeaseTimeToLiveRequest(self._id), self._answered)

    def _answered(self, answer: Response | StoreError) -> None:
        if isinstance(answer, StoreError):
            self._place += 1
        else:
            left_s = max(0, getattr(answer, "ttl", 0))
            if isinstance(answer, LeaseTimeToLiveResponse):
                self._members.checked.add("lease_runs_down")
                if left_s > self._left_s + BACK_S:
                    reason = f"lease {self._id} had {self._left_s} s to live, then {left_s} s, although no client had renewed it"
                    self._members.broken.append(("lease_runs_down", reason))
            self._left_s = left_s
        self._wait()
