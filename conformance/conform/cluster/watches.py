"""Watches each served kind once for all sandboxes, and delivers each event to the sandbox that has its object."""

import re
import secrets
from collections.abc import Iterable, Mapping
from functools import partial
from itertools import count
from queue import SimpleQueue
from threading import Thread
from typing import Any, NamedTuple

from kubeproof.conformance.conform.cluster.api import KINDS, Api, add_type, get_resource
from kubeproof.conformance.conform.cluster.foreign import KEPT, find_host, is_stranded, make_ownership
from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.conformance.record.kubernetes.stream import Stream, format_now
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, name, namespace, node_of

CHANGES = ("ADDED", "MODIFIED", "DELETED")
RELIST = "RELIST"
"""The type of the event by which a sandbox learns that it may have missed changes."""


class Event(NamedTuple):
    """A watch event, with the time of its arrival."""

    kind: str
    type: str
    value: Object
    time: str


class Watches:
    """The name or the namespace of each object of the test starts with `prefix` and the number of its sandbox."""

    def __init__(self, api: Api, kinds: Iterable[str]) -> None:
        self.prefix = f"kubeproof-{secrets.token_hex(3)}"
        self.ownership = make_ownership(self.prefix)
        self.polled = set(kinds)
        """The kinds that have no open watch now."""
        self.stranded: set[str] = set()
        """The pods of others that were bound to the nodes of this run, each with its namespace."""
        self.has_removed_namespace = False
        """Whether the cluster has removed a namespace of the test."""
        self.closings = 0
        """How often a watch has ended."""
        self._pattern = re.compile(rf"{self.prefix}-\d+")
        self._numbers = count(1)
        self._queues: dict[str, SimpleQueue[Event]] = {}
        self._streams = [
            Stream(
                Client(api.access, follows_redirects=True),
                get_resource(kind).everywhere,
                partial(self._deliver, kind),
                all_fields=True,
                needs_numbers=False,
            )
            for kind in self.polled
        ]
        self._threads = [Thread(target=stream.run, args=(None,), daemon=True) for stream in self._streams]
        for thread in self._threads:
            thread.start()

    def close(self) -> None:
        """End all watches."""
        for stream in self._streams:
            stream.stop()
        for thread in self._threads:
            thread.join(1)

    def subscribe(self) -> tuple[str, SimpleQueue[Event]]:
        """Return the name of a new sandbox, and the queue of its events."""
        sandbox = f"{self.prefix}-{next(self._numbers)}"
        self._queues[sandbox] = SimpleQueue()
        return sandbox, self._queues[sandbox]

    def unsubscribe(self, sandbox: str) -> None:
        """Drop the further events of a sandbox."""
        del self._queues[sandbox]

    def find_sandbox(self, value: Object) -> str:
        """Return the name of the sandbox that has an object, or "" if it is in none."""
        found = self._pattern.match(namespace(value) or name(value))
        return found[0] if found else ""

    def is_foreign(self, value: Object) -> bool:
        """Whether others have made an object, be it in a sandbox."""
        return not (self.find_sandbox(value) and self.ownership.claims(KINDS[value["kind"]].plural, value))

    def is_visible(self, value: Object, sandbox: str) -> bool:
        """Whether an object matters to a sandbox.

        The cluster's own nodes do, since its pods may be bound to them. So do the pods of others that take its capacity.
        """
        owner = self.find_sandbox(value)
        if value["kind"] == "Pod" and find_host(value).startswith(f"{sandbox}-"):
            return True
        if owner == sandbox:
            return value["kind"] in ("Pod", *KEPT) or not self.is_foreign(value)
        return not owner and value["kind"] == "Node"

    def _deliver(self, kind: str, line: str, fields: Mapping[str, Any]) -> None:
        if line == "WATCH":
            self.polled.discard(kind)
        elif line == "CLOSE":
            self.polled.add(kind)
            self.closings += 1
        elif line == "LIST":
            for queue in self._queues.copy().values():
                queue.put(Event(kind, RELIST, {}, format_now()))
        elif fields["type"] in CHANGES and at(fields["object"], "metadata", "name"):
            event = Event(kind, fields["type"], add_type(kind, fields["object"]), format_now())
            if kind == "Pod" and self._pattern.match(node_of(event.value)) and is_stranded(event.value):
                self.stranded.add(f"{namespace(event.value)}/{name(event.value)}")
            if (kind, event.type) == ("Namespace", "DELETED") and self.find_sandbox(event.value):
                self.has_removed_namespace = True
            for sandbox, queue in self._queues.copy().items():
                if self.is_visible(event.value, sandbox):
                    queue.put(event)
