"""What the watches of a real API server have reported: the events for a leader's informer, and the history of a count."""

import json
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from threading import RLock, Thread

from urllib3.exceptions import HTTPError

from kubeproof.conformance.conform.real_replay.client import Client
from kubeproof.conformance.conform.real_replay.gate import get_version
from kubeproof.conformance.record.kubernetes.client import stream_lines
from kubeproof.conformance.systems.kubernetes.objects.fields import uid
from kubeproof.impl.client.requests import Object
from tests.timing import wait_until

CHANGES = ("ADDED", "MODIFIED", "DELETED")


class Mirror:
    """The objects of a list at `path`, with the events that have arrived since."""

    def __init__(self, path: str, items: list[Object]) -> None:
        self.path = path
        self.objects = {uid(item): item for item in items}

    def apply(self, event: Object) -> None:
        """Follow an event of a watch."""
        if event["type"] == "DELETED":
            self.objects.pop(uid(event["object"]), None)
        elif event["type"] in CHANGES:
            self.objects[uid(event["object"])] = event["object"]

    def is_current(self, client: Client) -> bool:
        """Whether it has the versions that the API server has."""
        items = client.require("GET", self.path)["items"]
        return {*map(get_version, items)} == {*map(get_version, self.objects.copy().values())}


class Feed:
    """The events of one resource for one process. They are `pending` while it is held, and `delivered` in their order."""

    def __init__(self) -> None:
        self.mirror: Mirror | None = None
        self.write: Callable[[bytes], None] | None = None
        self.is_held = False
        self.pending: deque[bytes] = deque()
        self.delivered: list[Object] = []
        self._lock = RLock()

    def receive(self, line: bytes) -> None:
        """Take an event from the API server."""
        assert self.mirror is not None
        with self._lock:
            self.pending.append(line)
            if not self.is_held:
                self.deliver()
            self.mirror.apply(json.loads(line))

    def deliver(self) -> Object | None:
        """Pass on the oldest pending change, and return its event."""
        with self._lock:
            while self.pending and self.write:
                line = self.pending.popleft()
                with suppress(OSError):  # The process has ended.
                    self.write(line + b"\n")
                event: Object = json.loads(line)
                if event["type"] in CHANGES:
                    self.delivered.append(event)
                    return event
        return None

    def release(self) -> None:
        """Pass on all pending events, and hold no more."""
        with self._lock:
            self.is_held = False
            while self.pending:
                self.deliver()

    def expire(self) -> None:
        """Drop the pending events as a compaction does, so that the informer lists again."""
        status = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Expired", "code": 410}
        with self._lock:
            self.pending = deque([json.dumps({"type": "ERROR", "object": status}).encode()])
            self.release()

    def disconnect(self, write: Callable[[bytes], None]) -> None:
        """End a watch. The informer resumes after the last event that it has got, so the pending ones will come again."""
        with self._lock:
            if self.write == write:
                self.pending.clear()
                self.write = None


class Gauge:
    """Measures the objects of a collection after each change, so it misses no short-lived extreme."""

    def __init__(self, client: Client, path: str, measure: Callable[[list[Object]], int]) -> None:
        listed = client.require("GET", path)
        self._client = client
        self._measure = measure
        self._mirror = Mirror(path, listed["items"])
        self._values = [measure(listed["items"])]
        self._lock = RLock()
        url = f"{path}?watch=true&resourceVersion={get_version(listed)}"
        headers = {"Authorization": f"Bearer {client.token}"}
        self._watch = client.pool.urlopen("GET", url, headers=headers, preload_content=False, timeout=None)
        self._thread = Thread(target=self._follow, daemon=True)
        self._thread.start()

    def read(self) -> list[int]:
        """Return all values until now."""
        wait_until(lambda: self._mirror.is_current(self._client))
        with self._lock:
            return [*self._values]

    def close(self) -> None:
        """End the watch."""
        self._watch.shutdown()
        self._thread.join()
        self._watch.close()

    def _follow(self) -> None:
        with suppress(OSError, HTTPError):
            for line in stream_lines(self._watch):
                with self._lock:
                    self._mirror.apply(json.loads(line))
                    self._values.append(self._measure([*self._mirror.objects.values()]))
