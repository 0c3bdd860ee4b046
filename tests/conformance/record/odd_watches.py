"""Generates random requests for an etcd watch stream, for differential testing (differential.py).

It creates watches with every option (past and future start revisions, filters, explicit ids), cancels them, and requests
progress notifications. These requests are interleaved with the key-value workload of traffic.py, and share its seeded random
generator.
"""

from kubeproof.conformance.record.etcd.client import JSON
from kubeproof.conformance.record.etcd.traffic import END, MethodAndRequest, OddTraffic
from kubeproof.impl.store.requests import WatchResponse
from tests.conformance.record.differential import CANCEL, CREATE, PROGRESS

WATCHES_MAX = 8
"""The greatest number of watches at a time."""
EVERYTHING: JSON = {"key": "\0", "range_end": END, "start_revision": 1, "prev_kv": True}


class OddWatches:
    """Generates the requests on one stream. The first watch covers all keys and is kept. Pass each response to `learn`."""

    def __init__(self, traffic: OddTraffic) -> None:
        self._traffic = traffic
        self._ids: list[int] = []
        self._has_begun = False

    def generate_request(self) -> MethodAndRequest | None:
        """Return the kind and body of the next request. Most calls return None, for no request."""
        if not self._has_begun:
            self._has_begun = True
            return CREATE, EVERYTHING
        if not self._traffic.draw_chance(6):
            return None
        if self._traffic.draw_chance(20):
            return PROGRESS, {}
        if len(self._ids) >= WATCHES_MAX or self._traffic.draw_chance(25):
            return CANCEL, self._draw_cancel()
        return CREATE, self._draw_create()

    def learn(self, response: WatchResponse) -> None:
        """Keep the ids of the watches. One that a compaction has canceled counts until the client cancels it, too."""
        if response.watch_id <= 0:  # the first watch, or none
            return
        if response.created:
            self._ids.append(response.watch_id)
        elif response.canceled and not response.compact_revision and response.watch_id in self._ids:
            self._ids.remove(response.watch_id)

    def _draw_cancel(self) -> JSON:
        """Return a request to cancel a watch, occasionally one that does not exist."""
        chance = self._traffic.draw_chance
        choice = self._traffic.random.choice
        return {"watch_id": choice(self._ids) if self._ids and not chance(5) else 999}

    def _draw_create(self) -> JSON:
        chance = self._traffic.draw_chance
        choice = self._traffic.random.choice
        req = self._traffic.draw_key_range()
        if chance(50):
            req["start_revision"] = self._draw_start_revision()
        if chance(30):
            req["filters"] = choice((["NOPUT"], ["NODELETE"], ["NOPUT", "NODELETE"], [7]))
        for flag in ("prev_kv", "progress_notify", "fragment"):
            if chance(40):
                req[flag] = True
        if chance(20):
            req["watch_id"] = choice((*self._ids, 100, 101))
        return req

    def _draw_start_revision(self) -> int:
        revision = self._traffic.revision
        random = self._traffic.random
        return random.choice(
            (
                1,
                revision,
                revision + 1,
                revision + random.randrange(2, 9),
                self._traffic.draw_past_revision(),
                self._traffic.draw_past_revision(),
            )
        )
