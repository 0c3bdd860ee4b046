"""The congested watcher on a store that confirms watches in another order than that of their requests."""

from collections import defaultdict
from contextlib import nullcontext
from itertools import count
from threading import Event
from types import SimpleNamespace

from kubeproof.conformance.record.etcd import congestion
from kubeproof.conformance.record.etcd.edges import Revisions
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.impl.store.requests import WatchResponse


class Reversing:
    """Confirms the last request first, and sets `stop` when none is left. A watch's id is its start revision."""

    def __init__(self, stop):
        self.starts = []
        self.stop = stop

    def send(self, req):
        self.starts.append(req["create_request"]["start_revision"])

    def receive_message(self, _limit_s):
        return WatchResponse(watch_id=self.starts.pop(), created=True) if self.starts else self.stop.set()

    def pause(self):
        return nullcontext()


def test_each_watch_gets_its_own_confirmation(monkeypatch):
    for name in ("BALLAST", "BUSY_S"):
        monkeypatch.setattr(congestion, name, 0)
    monkeypatch.setattr(congestion, "REVISIONS", -1)
    monkeypatch.setattr(congestion, "STAGE_S", 60)
    stop = Event()
    client = SimpleNamespace(watch_with_small_window=lambda: nullcontext(Reversing(stop)))
    members = SimpleNamespace(choose=lambda: Endpoint("m1", "url", client))
    events = defaultdict(list)
    log = SimpleNamespace(write=lambda _action, actor, **args: events[actor].append(args))
    workload = SimpleNamespace(keys={"key": "a"}, progress=False)
    revisions = Revisions(first=1, latest=20, compacted=10)
    congestion.CongestedWatcher(map(str, count()), members, workload, log, revisions, is_etcd=False).run(stop)
    pairs = [(sent["req"]["create_request"]["start_revision"], got["resp"]["watch_id"]) for sent, got, _ in events.values()]
    assert pairs == [(21, 21), (9, 9)]
