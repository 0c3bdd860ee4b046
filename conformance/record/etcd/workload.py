"""What the clients and watchers of a recording request.

An etcd that we have started gets all of etcd's API (traffic.py). A store that we are given gets only the kinds of request that
kube-apiserver sends: get, list, and compare-and-swap on a key's revision. Any store that can back Kubernetes supports these, and
they stay below a prefix, so they disturb no other user.
"""

import re
from collections.abc import Callable, Sequence
from enum import IntEnum
from functools import partial
from math import inf
from random import Random
from typing import NamedTuple, Protocol

from kubeproof.conformance.record.etcd.client import JSON
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.traffic import END, MethodAndRequest, TimedTraffic, Traffic

PREFIX = "/kubeproof/"
KEYS = 5
COLD_SHARE = 0.05
STAY_S = 1.0
WRITES = frozenset(("Put", "DeleteRange", "Txn", "Compact", "LeaseGrant", "LeaseRevoke"))
"""The methods that may change the store."""
SPARE_KEY = "spare"
ALL_KEYS = {"key": "\0", "range_end": END}


class Requests(Protocol):
    """The requests of one client."""

    def generate_request(self) -> MethodAndRequest:
        """Return the next request with its method."""

    def learn(self, resp: JSON) -> None:
        """Take the response to the last request."""


class Progress(IntEnum):
    """When watchers request a progress notification."""

    NEVER = 0
    WHEN_IDLE = 1
    OFTEN = 2
    """Also while events are on their way, which the notification must not overtake."""


class Workload(NamedTuple):
    """The requests of each client by its number, the range of all their keys, and the revision before their first write."""

    make_requests: Callable[[int], Requests]
    keys: JSON
    revision: int
    progress: Progress
    seed: int
    hot_keys: tuple[str, ...]
    """Some keys that the clients change often."""
    claim_spare_key: Callable[[], str]
    """Returns a key in the range that no client puts, when it is about to be written."""
    stay_s: float = inf
    """The time after which a watcher of several members moves on, although nothing has failed."""


def make_etcd_workload(server: str, seed: int) -> Workload:
    """Return the workload of a new etcd that nobody else uses. `server` is its version."""
    return Workload(partial(TimedTraffic, server, seed), ALL_KEYS, 0, Progress.WHEN_IDLE, seed, Traffic.keys, lambda: SPARE_KEY)


def make_kubernetes_workload(
    prefix: str, claim: Callable[[str], None], revision: int, members: Sequence[Endpoint], seed: int, *, has_faults: bool
) -> Workload:
    """Return a workload below a prefix, which calls `claim` with the name of each key before it writes it."""
    are_requested = all(is_progress_requested(member.fetch_version() or "") for member in members)
    progress = Progress.OFTEN if are_requested else Progress.NEVER
    make_requests = partial(KubernetesTraffic, prefix, claim, COLD_SHARE if has_faults else 0, seed)
    hot_keys = tuple(f"{prefix}hot/{number}" for number in range(KEYS))

    def claim_spare_key() -> str:
        claim(SPARE_KEY)
        return prefix + SPARE_KEY

    return Workload(make_requests, make_prefix_range(prefix), revision, progress, seed, hot_keys, claim_spare_key, STAY_S)


def is_progress_requested(version: str) -> bool:
    """Whether Kubernetes requests progress of a store with this version (storage/feature/feature_support_checker.go)."""
    found = re.fullmatch(r"v?(\d+)\.(\d+)\.(\d+)(-[\w.-]+)?(\+[\w.-]+)?", version.strip())
    if found is None:
        return False
    is_release = found[4] is None
    number = int(found[1]), int(found[2]), int(found[3]), is_release
    return (3, 4, 31, True) <= number < (3, 5, 0, True) or number >= (3, 5, 13, True)


def make_prefix_range(prefix: str) -> JSON:
    """Return the range of all keys under a prefix that ends with "/". In ASCII, "0" follows "/"."""
    return {"key": prefix, "range_end": f"{prefix[:-1]}0"}


def make_conditional_write(key: str, expected: int, value: str | None) -> JSON:
    """Return kube-apiserver's transaction for a key that it expects at a revision, or absent (0). It deletes without a value."""
    compare = {"target": "MOD", "key": key, "mod_revision": expected}
    change = {"request_delete_range": {"key": key}} if value is None else {"request_put": {"key": key, "value": value}}
    if value is not None and not expected:
        return {"compare": [compare], "success": [change]}
    return {"compare": [compare], "success": [change], "failure": [{"request_range": {"key": key}}]}


class KubernetesTraffic:
    """Reads, and writes that are conditional on the last revision that this client has seen of the key.

    All clients compete for a few hot keys, in which the next write soon covers a lost one. So a share of the requests is for
    cold keys, which are written a few times and then left alone.
    """

    def __init__(self, prefix: str, claim: Callable[[str], None], cold_share: float, seed: int, client: int) -> None:
        self._prefix = prefix
        self._claim = claim
        self._cold_share = cold_share
        self._client = client
        self._random = Random(f"{seed}/{client}")
        self._known: dict[str, int] = {}
        self._revisions: list[int] = []
        """Those of all responses."""
        self._count = 0
        self._cold = 0
        self._last: JSON = {}

    def generate_request(self) -> MethodAndRequest:
        """Return the next request with its method."""
        kind = self._random.choices(("get", "list", "write", "delete"), (3, 2, 6, 2))[0]
        if kind == "list":
            self._last = self._draw_list()
            return "Range", self._last
        name = self._draw_name()
        if kind == "get":
            self._last = {"key": self._prefix + name}
            return "Range", self._last
        self._claim(name)
        self._last = self._make_write(self._prefix + name, deletes=kind == "delete")
        return "Txn", self._last

    def learn(self, resp: JSON) -> None:
        """Remember the revisions in the response to the last request."""
        revision = resp.get("header", {}).get("revision", 0)
        self._revisions.append(revision)
        if "compare" in self._last:
            key = self._last["compare"][0]["key"]
            has_put = resp.get("succeeded") and "request_put" in self._last["success"][0]
            found = [kv for part in resp.get("responses", ()) for kv in part.get("response_range", {}).get("kvs", ())]
            self._known[key] = revision if has_put else found[0].get("mod_revision", 0) if found else 0
        else:
            self._known |= {kv["key"]: kv.get("mod_revision", 0) for kv in resp.get("kvs", ())}

    def _draw_name(self) -> str:
        if self._random.random() >= self._cold_share:
            return f"hot/{self._random.randrange(KEYS)}"
        self._cold += self._random.randrange(2)
        return f"cold/{self._client}-{self._cold}"

    def _draw_list(self) -> JSON:
        req = make_prefix_range(f"{self._prefix}hot/")
        if self._random.random() < 0.3:
            req["limit"] = self._random.randrange(1, KEYS)
        if self._revisions and self._random.random() < 0.3:
            # The latest revision may come from a member that is ahead. An old one may lie in an outage of this member.
            req["revision"] = self._random.choice((self._revisions[-1], self._random.choice(self._revisions)))
        return req

    def _make_write(self, key: str, *, deletes: bool) -> JSON:
        expected = self._known.get(key, 0)
        self._count += 1
        return make_conditional_write(key, expected, None if deletes and expected else f"{self._client}-{self._count}")
