"""One table of troubles, against both commands that write to a user's store: they stop, and delete or name their keys."""

import re
import signal
import threading
import time
from io import BytesIO

import pytest

from kubeproof.conformance.conform.store import result
from kubeproof.conformance.conform.store.probe import CLIENTS
from kubeproof.conformance.record.etcd import cleanup, endpoint, shared
from kubeproof.conformance.record.etcd.client import PERMISSION_DENIED, UNAVAILABLE, Client, Failed
from kubeproof.conformance.record.etcd.endpoint import Security
from kubeproof.conformance.record.etcd.record import Plan
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import interrupt_on_signals
from kubeproof.impl.store import requests as etcd
from tests.conformance.conform.store_faults import Proxy, is_put
from tests.conformance.conform.test_store import EVERYTHING, serving

pytestmark = pytest.mark.xdist_group("processes")

FOREIGN = b"/registry/other"
WRITES = 8
"""The signal comes with this write."""


def record(url, tell):
    shared.record_endpoint(url, Plan(clients=CLIENTS, operations=1_000_000), BytesIO(), Security(), tell)


def conform(url, tell):
    result.check_store(url, result.Options(only=re.compile("^linearizable$"), race_s=1000), Limits(), tell=tell)


def send_to_main_thread(number):
    signal.pthread_kill(threading.main_thread().ident, number)


class Interrupted(Proxy):
    """Sends a signal in the middle of the writes. Only the cleanup sends requests from the main thread after that."""

    number = signal.SIGINT

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.writes = 0
        self.cleaning = 0
        self._lock = threading.Lock()

    def call(self, request):
        if self.writes >= WRITES and threading.current_thread() is threading.main_thread():
            self.cleaning += 1
            return self.clean(request)
        if isinstance(request, etcd.TxnRequest) and is_put(request):
            with self._lock:
                self.writes += 1
                assert not self.cleaning, "a client has written during the cleanup"
                if self.writes == WRITES:
                    send_to_main_thread(self.number)
            if self.writes > WRITES:
                time.sleep(0.05)  # The main thread would otherwise compete with the clients for the processor.
        return self.forward(request)

    def clean(self, request):
        return self.forward(request)


class Terminated(Interrupted):
    number = signal.SIGTERM


class HungUp(Interrupted):
    number = signal.SIGHUP


class InterruptedAgain(Interrupted):
    def clean(self, request):
        if self.cleaning == 1:
            signal.raise_signal(signal.SIGINT)
        return self.forward(request)


class BrieflyUnavailable(Interrupted):
    def clean(self, request):
        if self.cleaning in (1, 3):
            raise Failed(UNAVAILABLE, "etcdserver: leader changed")
        return self.forward(request)


class Unavailable(Interrupted):
    def clean(self, _request):
        raise Failed(UNAVAILABLE, "")


class Forbidden(Interrupted):
    def clean(self, _request):
        raise Failed(PERMISSION_DENIED, "etcdserver: permission denied")


class DeletionsIgnored(Interrupted):
    def clean(self, request):
        return etcd.TxnResponse(succeeded=True) if isinstance(request, etcd.TxnRequest) else self.forward(request)


@pytest.fixture(scope="module")
def url():
    with serving() as url:
        yield url


@pytest.fixture(params=[record, conform])
def interrupt(request, url, monkeypatch):
    """Runs a command through a trouble. Returns the keys that it has left, and what it has told the user."""

    def interrupt(trouble):
        told = []
        address = url.removeprefix("http://")
        proxy = trouble(address, 30)
        monkeypatch.setattr(endpoint, "connect", lambda *_: proxy)
        with Client(address, 30) as client:
            client.call(etcd.DeleteRangeRequest(EVERYTHING.key, EVERYTHING.range_end))
            client.call(etcd.PutRequest(FOREIGN, b"kept"))
            with pytest.raises(KeyboardInterrupt), interrupt_on_signals():
                request.param(url, told.append)
            *left, foreign = [pair.key for pair in client.call(EVERYTHING).kvs]
        assert foreign == FOREIGN
        assert proxy.writes < 100, "the clients have gone on writing"
        return [key.decode() for key in left], told

    monkeypatch.setattr(cleanup, "PAUSE_S", 0)
    return interrupt


@pytest.mark.parametrize("trouble", [Interrupted, Terminated, HungUp, InterruptedAgain, BrieflyUnavailable])
def test_a_signal_stops_the_writes_and_nothing_remains(interrupt, trouble):
    assert interrupt(trouble) == ([], [])


@pytest.mark.parametrize("trouble", [Unavailable, Forbidden, DeletionsIgnored])
def test_what_remains_is_named_with_the_command_that_deletes_it(interrupt, trouble, url, monkeypatch):
    monkeypatch.setattr(cleanup, "PATIENCE_S", 0)
    left, [line] = interrupt(trouble)
    prefix = re.search(rf"run: etcdctl --endpoints {url} del --prefix (/kubeproof/\w+/)$", line)[1]
    assert left
    assert all(key.startswith(prefix) for key in left)
