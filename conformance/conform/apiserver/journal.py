"""Records what all clients send and receive, on one clock, and writes it as a Run that `kubeproof check` reads.

A request becomes an audit event, and a watch the lines of a watch recording (docs/kubernetes-logs.md). Each resource
gets a Run of its own: the resourceVersions of two resources may come from different stores, and cannot be compared.
"""

import time
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property
from itertools import count
from threading import Lock

import msgspec

from kubeproof.conformance.run.process.fault_commands import STALL_S
from kubeproof.conformance.run.run import Event, Header
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.trials import Required, StoreTraffic
from kubeproof.conformance.systems.kubernetes.logs.readers.runs import SYSTEM, TEST_SOURCE
from kubeproof.conformance.systems.kubernetes.logs.readers.trials import STORE
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.client.requests import Object

REQUEST = "audit"
WATCH = "watch"
FAULT = "fault"
FIRST_LINE = 2
"""The line of a Run's first entry, after the header."""


@dataclass(frozen=True, eq=False)
class Entry:
    """A line of the Run. Its times are seconds since the start of the test."""

    action: str
    client: str
    server: str
    started: float
    ended: float
    args: Object
    resource: str = ""
    """Empty for a fault that concerns all resources."""
    key: str = ""
    """NAMESPACE/NAME, if it is about one object."""
    opening: Entry | None = None
    """For a line of a watch, the earlier line that says what is watched."""
    verb: str = ""
    """For a request, its verb or its kind of patch."""

    @property
    def has_succeeded(self) -> bool:
        return self.action == REQUEST and 200 <= self.args["responseStatus"]["code"] < 300

    @property
    def shows_fault(self) -> bool:
        """Whether a request has stalled, or a request or a watch has failed for a reason that lies with the server."""
        is_answered = self.action == REQUEST and self.ended > self.started
        code = at(self.args, "responseStatus" if is_answered else "object", "code")
        has_failed = isinstance(code, int) and (code >= 500 or code == 429)
        return has_failed or (is_answered and self.ended - self.started >= STALL_S)

    def require(self, form: str, version: int = 0) -> None:
        """Mark this as the end of a request that had to succeed, before the Run is written."""
        self.args["required"] = Required(form, version)

    @cached_property
    def line(self) -> bytes:
        args = self.args | {"server": self.server}
        event = Event(action=self.action, actor=self.client or self.server, time_ms=int(self.started * 1000), args=args)
        return msgspec.json.encode(event) + b"\n"


class Journal:
    """The entries of all threads. `numbers` makes values and names unique."""

    def __init__(self) -> None:
        self.entries: list[Entry] = []
        self.numbers = count(1)
        self.written: set[tuple[str, str, str]] = set()
        """The plural, the namespace and the name of each object for which a client has sent a write."""
        self._lock = Lock()
        self._epoch = time.time()
        self._start = time.monotonic()

    def read_clock(self) -> float:
        """Return the seconds since the start."""
        return time.monotonic() - self._start

    def format_time(self, seconds: float) -> str:
        """Return a reading of the clock as a timestamp."""
        return format_timestamp(self._epoch + seconds)

    def add(self, entry: Entry) -> int:
        """Append an entry, and return its index."""
        with self._lock:
            self.entries.append(entry)
            return len(self.entries) - 1

    def add_fault(self, server: str, started: float, sentence: str, resource: str = "", key: str = "") -> None:
        """Record a fault that ends now."""
        ended = self.read_clock()
        args = {"sentence": sentence, "until_ms": int(ended * 1000)}
        self.add(Entry(FAULT, "", server, started, ended, args, resource, key))

    def add_traffic(self, traffic: StoreTraffic) -> None:
        """Record what a server has sent to its store. That concerns no resource, and gets a Run of its own."""
        now = self.read_clock()
        self.add(Entry(STORE, "", traffic.server, now, now, msgspec.to_builtins(traffic), STORE))

    def split_by_resource(self) -> dict[str, list[Entry]]:
        """Return the entries of each resource's Run."""
        entries = self.entries.copy()
        resources = dict.fromkeys(entry.resource for entry in entries if entry.resource)
        return {resource: [entry for entry in entries if entry.resource in (resource, "")] for resource in resources}


def encode_run(entries: Iterable[Entry]) -> bytes:
    """Return the Run that has these entries."""
    header = msgspec.json.encode(Header(system=SYSTEM, source=TEST_SOURCE))
    return b"".join([header, b"\n", *(entry.line for entry in entries)])
