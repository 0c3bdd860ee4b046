"""The test fixture of `kubeproof conform store`: a client that acts like kube-apiserver, and a model of what it has written.

Each check gets a `Probe` with its own key prefix. The probe remembers every acknowledged write, so it can compute what a read
or a watch must return, and which keys to delete afterwards. A check reports its outcome by `require` and `expect`, or by an
exception if it cannot go on. `require` and `expect` return in spite of a difference if the user may accept it. So what a check
does next must follow from the model and not from the response, or else the check must raise Undecided.

A probe reads and watches at one member of the store, and writes through the others. So every check also tests that a member has
what another one has acknowledged.

The requests have exactly the form of etcd's client/v3/kubernetes/client.go, since stores such as kine accept no other. Of a
response, only the fields that Kubernetes reads are kept.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import count, zip_longest
from queue import SimpleQueue
from typing import Any, NamedTuple

from kubeproof.conformance.conform.store.differences import ADDED, DELETED, MODIFIED, Change, Entry, generalize, list_differences
from kubeproof.conformance.record.etcd.client import DEADLINE_EXCEEDED, UNAVAILABLE, Client, Failed
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.impl.etcd.requests import StatusRequest
from kubeproof.impl.store import requests as etcd
from kubeproof.impl.store.records import KeyValue

Verification = Callable[[], object]
"""The second half of a check, which tests after a fault what the first half has written before it."""

COMPACTED = "etcdserver: mvcc: required revision has been compacted"
FUTURE = "etcdserver: mvcc: required revision is a future revision"
"""etcd's client recognises errors by their text (api/v3rpc/rpctypes/error.go)."""
COLLECTION = "pods/"
CLIENTS = 4
OVERLOADED = "etcdserver: too many requests", "etcdserver: mvcc: database space exceeded", "raft proposal dropped"
"""However long these errors last, they are about the state of the store."""
REPETITIONS = 3
REPETITION_PAUSE_S = 0.3


class Violated(Exception):
    """The store has not done what is expected. A `code` names the comparison that has failed."""

    def __init__(self, message: str, code: str = "") -> None:
        super().__init__(message)
        self.code = code


class Undecided(Exception):
    """The check has not reached the situation that it is about."""


class Stopped(Exception):
    """The check has ended at a violation that is among the findings of its probe."""


class Ignored(Exception):
    """The store lacks a feature, and every release of Kubernetes works without it, or never uses it on this store."""


class FailedAt(Failed):
    """The failure of a request at a member. It `is_refused` if it has failed again and again, while others were served."""

    def __init__(self, member: Endpoint, failure: Failed, *, is_refused: bool) -> None:
        super().__init__(failure.code, str(failure))
        self.url = member.url
        self._is_refused = is_refused

    @property
    def is_transient(self) -> bool:
        return super().is_transient and not self._is_refused


class Page(NamedTuple):
    """The response to a read. `total` also counts the keys beyond the limit."""

    entries: list[Entry]
    revision: int
    total: int
    has_more: bool


class Probe:
    """The keys of one check. Threads may share it, if each writes its own keys or uses `try_put`."""

    def __init__(
        self,
        members: Sequence[Endpoint],
        prefix: str,
        timeout_s: float,
        limits: Limits,
        race_s: float = 0,
        version: str | None = None,
    ) -> None:
        self.members = members
        """The first one gets the reads and the watches."""
        self.prefix = prefix
        self.timeout_s = timeout_s
        self.limits = limits
        self.version = version
        """What the store has reported at the start, unless its Status has failed."""
        self.attempts = 0
        """How often the check has tried to provoke a race."""
        self.is_racing = False
        """Whether chance now decides which watch and which event a mistake hits, so that no key may name them."""
        self.findings: list[AnyFinding] = []
        """The violations in its histories, which may be those of other needs."""
        self.goes_on = False
        """Whether the check goes on after a comparison has failed, since the user may accept that difference."""
        self.differences: list[Violated] = []
        """The comparisons that have failed meanwhile."""
        self.compared: set[str] = set()
        """The codes of all comparisons that it has made meanwhile."""
        self.chores: list[Callable[[Endpoint], object]] = []
        """What a check that spans a fault does again and again while that lasts, at any member."""
        self.last_fault = ""
        """The name of the fault that has come last before the check."""
        self._race_s = race_s
        self.names: set[str] = set()
        """All names that may exist, also by a write that was not acknowledged."""
        self._changes: list[Change] = []
        self._revisions: dict[str, int] = {}
        self._watched_from = 0
        self._is_interrupted = False
        self._is_concurrent = False
        self._writes = count()

    @property
    def client(self) -> Client:
        """The connection for reads and watches."""
        return self.members[0].client

    def interrupt(self) -> None:
        """Make all threads stop before their next request."""
        self._is_interrupted = True

    def require_running(self) -> None:
        """Raise unless another request may be sent. Only the main thread gets signals, so the others learn of them here."""
        if self._is_interrupted:
            raise KeyboardInterrupt
        self.limits.check()

    def call(self, request: Any) -> Any:
        """Send a request, and return its response. Raises Failed."""
        self.require_running()
        if isinstance(request, etcd.RangeRequest | StatusRequest):
            return self._call_at(self.members[0], request)
        # Concurrent writes must meet at different members, even if there are only two.
        writers = self.members if self._is_concurrent else self.members[1:] or self.members
        return self._call_at(writers[next(self._writes) % len(writers)], request)

    def repeat_race(self, attempts: int) -> Iterator[int]:
        """Yield the numbers of rounds with so many attempts each: one, and more until the time for a race is used up."""
        self.is_racing = True
        deadline = time.monotonic() + self._race_s
        for round_ in count():
            self.attempts += attempts
            yield round_
            if time.monotonic() >= deadline:
                return

    def encode_key(self, name: str) -> bytes:
        """Return the key of a name."""
        return (self.prefix + name).encode()

    def encode_range(self, name: str) -> tuple[bytes, bytes]:
        """Return `key` and `range_end` for a collection, whose name ends with a slash, or for a single key."""
        key = self.encode_key(name)
        return key, key[:-1] + b"0" if key.endswith(b"/") else b""

    def decode_entry(self, pair: KeyValue) -> Entry:
        """Return what Kubernetes reads of a pair."""
        return Entry(pair.key.decode(errors="replace").removeprefix(self.prefix), pair.value, pair.mod_revision)

    def read(self, name: str = COLLECTION, *, after: str = "", **options: Any) -> Page:
        """Get a key, or list a collection from its start or after a name. The options are those of RangeRequest."""
        key, end = self.encode_range(name)
        if after:
            key = self.encode_key(after) + b"\x00"
        if not end:
            options["limit"] = 1
        response = self.call(etcd.RangeRequest(key, end, **options))
        return Page([*map(self.decode_entry, response.kvs)], get_revision(response), response.count, response.more)

    def read_start(self, name: str = COLLECTION) -> int:
        """Return the revision from which an informer would watch after a list. No write may be in flight."""
        self._watched_from = self.read(name).revision + 1
        return self._watched_from

    def try_put(self, name: str, value: bytes, expected: int | None, lease: int = 0) -> etcd.TxnResponse:
        """Update a key if it has the expected revision, and read it otherwise. With None, create it and read nothing."""
        self.names.add(name)
        return self._send_if(expected, etcd.PutRequest(self.encode_key(name), value, lease))

    def try_delete(self, name: str, expected: int) -> etcd.TxnResponse:
        """Delete a key if it has the expected revision, and read it otherwise."""
        return self._send_if(expected, etcd.DeleteRangeRequest(self.encode_key(name)))

    def put(self, name: str, value: bytes | None = None, lease: int = 0) -> int:
        """Create or update a key, by default with a new value. Returns the revision."""
        if value is None:
            value = f"v{len(self._changes) + 1}".encode()
        expected = self._revisions.get(name)
        response = self.try_put(name, value, expected, lease)
        if not response.succeeded:
            raise Violated(f"the write of {name} failed, although nothing else has changed that key")
        revision = self._revisions[name] = get_revision(response)
        self._remember(Change(ADDED if expected is None else MODIFIED, name, value, revision))
        return revision

    def delete(self, name: str) -> int:
        """Delete a key that `put` has written. Returns the revision."""
        response = self.try_delete(name, self._revisions.pop(name))
        if not response.succeeded:
            raise Violated(f"the deletion of {name} failed, although nothing else has changed that key")
        revision = get_revision(response)
        self._remember(Change(DELETED, name, b"", revision))
        return revision

    def list_changes(self, name: str = COLLECTION, start: int = 0) -> list[Change]:
        """Return the acknowledged writes to a collection or a key from a revision on, in their order."""
        changes = (change for change in self._changes if _contains(name, change.name) and change.revision >= start)
        return sorted(changes, key=lambda change: change.revision)

    def compute_state(self, name: str = COLLECTION, revision: int = 0) -> list[Entry]:
        """Return what the acknowledged writes leave in a collection or a key at a revision; 0 is the latest."""
        last = {change.name: change for change in self.list_changes(name) if not revision or change.revision <= revision}
        return sorted(Entry(change.name, change.value, change.revision) for change in last.values() if change.type != DELETED)

    def require(self, is_met: object, problem: str, code: str = "", *, detail: str = "") -> None:
        """Raise Violated unless a condition is met, or the check `goes_on`.

        The `code` names the comparison, and is the `problem` by default. The `detail` tells its ways to fail apart.
        """
        if self.goes_on:
            code = generalize(code or problem)
            self.compared.add(code)
            if not is_met:
                self.differences.append(Violated(problem, f"{code} [{detail}]" if detail else code))
        elif not is_met:
            raise Violated(problem, code)

    def expect(self, what: str, expected: object, got: object, *, detail: str = "") -> None:
        """Require that two values are equal."""
        if type(expected) is int and type(got) is int:
            detail = f"{'too high' if got > expected else 'too low'} {detail}".strip()
        self.require(expected == got, f"{what}: expected {expected}, got {got}", what, detail=detail)

    def expect_same(
        self, what: str, expected: Sequence[object], got: Sequence[object], *, when: str = "", case: str = ""
    ) -> None:
        """Require that two sequences are equal. A message says `when` they were not, and a key in which `case`."""
        if self.goes_on and expected != got:
            for name, description in list_differences(expected, got, self.names, is_race=self.is_racing):
                self.require(False, f"{what}{when}: {description}", what, detail=f"{case}: {name}" if case else name)
            return
        for one, other in zip_longest(expected, got, fillvalue="nothing"):
            if one != other:
                raise Violated(f"{what}{when}: expected {one}, got {other}", what)
        self.require(True, what)

    def expect_state(self, when: str, name: str = COLLECTION, revision: int = 0) -> None:
        """Read a collection or a key, and compare it with the acknowledged writes."""
        self.expect_same(f"read of {name} {when}", self.compute_state(name, revision), self.read(name, revision=revision).entries)

    def run_clients[T](self, client: Callable[[int], T]) -> list[T]:
        """Call a function concurrently with the number of each client, and return the results. A signal stops all of them."""
        self._is_concurrent = True
        try:
            return run_together([partial(client, number) for number in range(CLIENTS)], [self])
        finally:
            self._is_concurrent = False

    def _remember(self, change: Change) -> None:
        if change.revision < self._watched_from:
            raise Undecided(f"a list has reported a revision that is not below that of a later write, so a watch skips {change}")
        self._changes.append(change)

    def _call_at(self, member: Endpoint, request: Any) -> Any:
        try:
            return member.client.call(request)
        except Failed as failure:
            raise FailedAt(member, failure, is_refused=self._is_refused(member.client, request, failure)) from None

    def _is_refused(self, client: Client, request: Any, failure: Failed) -> bool:
        """Whether the request is the cause of an error that could also be transient.

        gRPC gives the code `Unknown` to any plain error of a server, and `ResourceExhausted` to a message that is too large. So
        only a repetition tells a store that cannot serve a request from one that had a bad moment.
        """
        if not failure.is_transient or failure.code in (DEADLINE_EXCEEDED, UNAVAILABLE) or str(failure) in OVERLOADED:
            return False
        for _ in range(REPETITIONS):
            time.sleep(REPETITION_PAUSE_S)
            self.require_running()
            if _find_error(client, etcd.RangeRequest(self.encode_key("health"))) is not None:
                return False
            if _find_error(client, request) != failure.code:
                return False
        return True

    def _send_if(self, expected: int | None, write: etcd.PutRequest | etcd.DeleteRangeRequest) -> etcd.TxnResponse:
        response: etcd.TxnResponse = self.call(_make_transaction(write, expected))
        return response


def run_together[T](tasks: Sequence[Callable[[], T]], probes: Sequence[Probe]) -> list[T]:
    """Call functions concurrently, and return their results. A signal interrupts the probes that they use."""
    ended = SimpleQueue[object]()  # A signal in `futures.wait` could leave a lock held that a thread needs to end.
    with ThreadPoolExecutor(len(tasks)) as threads:
        try:
            with defer_signals():  # Clients that wait for each other must all start.
                running = [threads.submit(task) for task in tasks]
                for future in running:
                    future.add_done_callback(ended.put)
            for _ in running:
                ended.get()
        except KeyboardInterrupt:
            with defer_signals():  # No write may be in flight when the keys are deleted.
                for probe in probes:
                    probe.interrupt()
                threads.shutdown()
            raise
    return [each.result() for each in running]


def _find_error(client: Client, request: Any) -> int | None:
    """Send a request, and return the code with which it fails."""
    try:
        client.call(request)
    except Failed as failure:
        return failure.code
    return None


def _make_transaction(write: etcd.PutRequest | etcd.DeleteRangeRequest, expected: int | None) -> etcd.TxnRequest:
    compare = etcd.Compare(target=etcd.CompareTarget.MOD, key=write.key, mod_revision=expected or 0)
    return etcd.TxnRequest((compare,), (write,), () if expected is None else (etcd.RangeRequest(write.key),))


def _contains(collection_or_name: str, name: str) -> bool:
    return name.startswith(collection_or_name) if collection_or_name.endswith("/") else name == collection_or_name


def get_revision(response: Any) -> int:
    """Return the revision in the header of a response."""
    if response.header is None or response.header.revision < 1:
        raise Violated(f"a {type(response).__name__} has no revision in its header")
    return int(response.header.revision)
