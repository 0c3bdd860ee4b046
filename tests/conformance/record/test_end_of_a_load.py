"""A recording ends when all lasting watches have the same changes, although a lease may expire at any moment."""

from contextlib import nullcontext
from itertools import permutations
from queue import Empty, SimpleQueue
from threading import Event
from types import SimpleNamespace

import pytest

from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.load import POLL_S, Load
from kubeproof.conformance.record.etcd.log import Log
from kubeproof.conformance.record.etcd.watcher import Watcher
from kubeproof.conformance.record.etcd.workload import make_etcd_workload
from tests.timing import TIMEOUT_S, wait_until

REVOKED = 2
"""The revision of a deletion that is acknowledged, but that no read of all keys reveals."""
EXPIRED = 3
"""The revision of a deletion that no client has requested."""


class Store:
    """A client and its only watch stream. A watcher that waits for a response goes on waiting until the test `is_over`."""

    def __init__(self):
        self.responses = SimpleQueue()
        self.is_awaited = Event()
        self.is_over = False

    def ask(self, _op, _req):
        return {"resp": {"header": {"revision": REVOKED}}}

    def watch(self):
        return nullcontext(self)

    def send(self, _req):
        pass

    def receive(self, _limit_s):
        self.is_awaited.set()
        try:
            return self.responses.get(timeout=0 if self.is_over else TIMEOUT_S)
        except Empty:
            return None

    def deliver(self, revision):
        self.responses.put({"events": [{"type": "DELETE", "kv": {"key": "a", "mod_revision": revision}}]})

    def end(self):
        self.is_over = True
        self.responses.put(None)


class Trace:
    """Keeps the revisions that are written for each watcher."""

    def __init__(self):
        self.revisions = {"0": [], "1": []}

    def write(self, event):
        if event.action == "watch_response":
            self.revisions[event.actor] += [change["kv"]["mod_revision"] for change in event.args["resp"]["events"]]


@pytest.mark.parametrize("order", sorted(set(permutations("0011"))), ids="".join)
def test_all_watches_end_with_the_same_changes(order):
    """`order` says which of two watchers gets its next change. One is delivered whenever the recorder has waited in vain."""
    stores = {name: Store() for name in "01"}
    trace = Trace()
    pending = [(name, REVOKED + order[:number].count(name)) for number, name in enumerate(order)]

    def deliver_next():
        name, revision = pending.pop(0)
        stores[name].is_awaited.clear()
        stores[name].deliver(revision)
        return stores[name]

    def wait(is_done, _seconds=None):
        wait_until(lambda: not load._unread)
        while not is_done():
            assert deliver_next().is_awaited.wait(TIMEOUT_S)
        return True

    endpoints = [Endpoint(name, name, store) for name, store in stores.items()]
    with Load(endpoints, make_etcd_workload("3.6.17", 0), Log(trace)) as load:
        load.wait = wait
        try:
            for endpoint in endpoints:
                load._start_watcher(Watcher(endpoint.name, [endpoint], load.members, load.workload, load.log))
                assert endpoint.client.is_awaited.wait(TIMEOUT_S)
            load.start_clients(clients=0, operations=0)
            assert load.finish(TIMEOUT_S).explain() == ""
            if pending:  # This change is in flight while the recording ends.
                deliver_next()
        finally:
            for store in stores.values():
                store.end()
    assert trace.revisions["0"] == trace.revisions["1"]
    assert trace.revisions["0"] in ([REVOKED], [REVOKED, EXPIRED])


def make_idle_load(monkeypatch):
    """Return a load with two watchers that only the test advances. Its time passes without a delay."""
    monkeypatch.setattr("kubeproof.conformance.record.etcd.load.time", SimpleNamespace(sleep=lambda _seconds: None))
    endpoints = [Endpoint(name, name, Store()) for name in "01"]
    load = Load(endpoints, make_etcd_workload("3.6.17", 0), Log(Trace()))
    load._watchers = [Watcher(endpoint.name, [endpoint], load.members, load.workload, load.log) for endpoint in endpoints]
    load._supervise = load._unread.clear
    return load


def advance(watcher, revision):
    watcher.reached = revision
    watcher.next_revision = revision + 1


def test_a_stuck_watcher_is_reported(monkeypatch):
    with make_idle_load(monkeypatch) as load:
        advance(load._watchers[0], REVOKED)
        assert load.finish(1.0).explain() == "a watch at 1 has fallen silent"


def test_a_recording_ends_although_a_watcher_always_lags(monkeypatch):
    with make_idle_load(monkeypatch) as load:
        revisions = iter(range(REVOKED, 10_000))

        def change():
            load._unread.clear()
            load.members.waited_s += POLL_S
            revision = next(revisions)  # An endless recording exhausts them.
            advance(load._watchers[0], revision + 5)
            advance(load._watchers[1], revision)

        load._supervise = change
        assert load.finish(1.0).explain() == ""
