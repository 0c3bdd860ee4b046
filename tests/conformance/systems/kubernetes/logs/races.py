"""Random clients of the reference API server, whose requests overtake each other between two calls to the store.

They write the Run of a test. The store itself tells which removals have hit something else than their request had read, so
`hazards` is an oracle that shares nothing with the checker.
"""

import json
from itertools import count
from random import Random
from urllib.parse import urlencode

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.store.records import EventType
from kubeproof.impl.store.requests import TxnRequest
from tests.conformance.systems.kubernetes.logs.cluster_logs import METHODS, time
from tests.conformance.systems.kubernetes.logs.decided import decide_recordings

MAPS = "/api/v1/namespaces/default/configmaps"
FINALIZERS = ["example.com/cleanup"]
STREAMING = {"sendInitialEvents": "true", "resourceVersionMatch": "NotOlderThan"}


class Races(Alone):
    def __init__(self, seed, bugs, overtaking=0.4):
        self.random = Random(seed)
        self.lines = []
        self.hazards = set()
        self.rivals = []
        """The requests that overtake the next write."""
        self._overtaking = overtaking
        self._ticks = count()
        self._stored = {}
        self._in_flight = []
        self._removed = []
        self._last_versions = {}
        self._watches = {}
        super().__init__(lambda: "2026-01-01T00:00:00Z", Random(seed), bugs=bugs)
        self.watch({"resourceVersion": self.revision})

    @property
    def revision(self):
        return str(self.store.store.revision)

    def play(self, steps):
        for _ in range(steps):
            self.random.choice([self.write] * 4 + [self.read, self.start_watch])()
        self.send("create", "last", {"metadata": {"name": "last"}})
        self.close_watches()
        return self

    def close_watches(self):
        for stream in [*self._watches]:
            self._close(stream)

    def write(self, name=None):
        choose = self.random.choice
        name = name or choose("ab")
        mark = {"labels": {"color": choose(["red", "blue"])}, "annotations": {f"w{next(self._ticks)}": "x"}}
        old = self._stored.get(name)
        if old is None:
            self.send("create", name, {"metadata": {"name": name, "finalizers": choose([[], FINALIZERS])} | mark})
            return
        preconditions = {key: old[key] for key in choose([(), ("uid",), ("uid", "resourceVersion")])}
        change = mark | choose([{}, {"finalizers": [] if "deletionTimestamp" in old else FINALIZERS}])
        requests = [
            ("patch", name, {"metadata": preconditions | change}),
            ("patch", name, {"metadata": preconditions | change}),
            ("update", name, {"metadata": old | change}),
            ("delete", name, {"preconditions": preconditions}),
        ]
        self.send(*choose([*requests * 4, ("deletecollection", "", {})]))

    def read(self):
        query = self.random.choice([{}, {"resourceVersion": self.revision}, {"resourceVersion": "99999"}])
        self.send(*self.random.choice([("get", "a"), ("list", "")]), query=query)

    def start_watch(self):
        choose = self.random.choice
        version = choose([{}, {"resourceVersion": "0"}, {"resourceVersion": self.revision}])
        selector = choose([{}, {"labelSelector": "color=red"}, {"fieldSelector": "metadata.name=a"}])
        self.watch(version | selector | choose([{}, STREAMING]))
        if len(self._watches) > 3:
            self._close([*self._watches][1])

    def watch(self, query):
        stream = f"a/configmaps/{len(self.lines)}"
        self._note("watch", {"kind": "WATCH", "stream": stream, "t": self._tick(), "namespace": "default"} | query)
        self._watches[stream] = self.handle(Request.to("GET", f"{MAPS}?watch=1&allowWatchBookmarks=true&{urlencode(query)}")).body

    def send(self, verb, name, body=None, query=()):
        path = f"{MAPS}/{name}" if name and verb != "create" else MAPS
        url = f"{path}?{urlencode(query)}"
        headers = {"Content-Type": "application/merge-patch+json"} if verb == "patch" else {}
        began = self._tick()
        self._in_flight.append((verb, name, body))
        content = b"" if body is None else json.dumps(body).encode()
        response = self.handle(Request.to(METHODS.get(verb, "DELETE"), url, headers, content))
        self._in_flight.pop()
        event = {
            "stage": "ResponseComplete",
            "verb": verb,
            "requestURI": url,
            "user": {"username": "tester"},
            "objectRef": {"resource": "configmaps", "namespace": "default", "name": name},
            "responseStatus": response.body if response.code >= 400 else {"code": response.code},
            "requestObject": body,
            "responseObject": response.body,
            "requestReceivedTimestamp": began,
            "stageTimestamp": self._tick(),
        }
        self._note("audit", event)
        self._note_hazard(verb, body, response)
        for stream in self._watches:
            self._deliver(stream)

    def before_access(self, request):
        if not isinstance(request, TxnRequest) or len(self._in_flight) != 1:
            return
        while self.rivals:
            self.send(*self.rivals.pop(0))
        if self.random.random() < self._overtaking:
            [(_, name, _)] = self._in_flight
            for _ in range(self.random.randint(1, 4)):
                self.write(name)

    def after_write(self, events):
        super().after_write(events)
        for event in events:
            if not self._in_flight:
                return
            name = event.kv.key.decode().rpartition("/")[2]
            if event.type is EventType.DELETE:
                self._removed.append((len(self._in_flight), self._stored.pop(name)))
            else:
                self._stored[name] = json.loads(event.kv.value)["metadata"] | {"resourceVersion": str(event.kv.mod_revision)}
                self._last_versions[self._stored[name]["uid"]] = self._stored[name]["resourceVersion"]

    def _note_hazard(self, verb, body, response):
        metadata = response.body["metadata"]
        while self._removed and self._removed[-1][0] > len(self._in_flight):
            _, removed = self._removed.pop()
            if verb.startswith("delete") and removed.get("finalizers"):
                self.hazards.add("deletion_ignores_new_finalizer")
            elif verb == "patch" and removed["uid"] != metadata["uid"]:
                self.hazards.add("last_finalizer_removes_successor")
        is_released = verb in ("patch", "update") and "deletionTimestamp" in metadata and not metadata.get("finalizers")
        if is_released and body["metadata"].get("resourceVersion") not in (None, self._last_versions[metadata["uid"]]):
            self.hazards.add("last_finalizer_ignores_version")

    def _deliver(self, stream):
        for type_, value in self._watches[stream].take(""):
            self._note("watch", {"kind": "EVENT", "stream": stream, "t": self._tick(), "type": type_, "object": value})

    def _close(self, stream):
        self._deliver(stream)
        self._watches.pop(stream).close()
        self._note("watch", {"kind": "CLOSE", "stream": stream, "t": self._tick(), "awaited": self.revision})

    def _note(self, action, args):
        self.lines.append({"action": action, "actor": "client", "args": json.loads(json.dumps(args))})

    def _tick(self):
        return time(next(self._ticks) / 1000)


def check(lines, source="kubeproof conform apiserver", **options):
    header = {"kubeproof": "run", "version": 1, "system": "kubernetes", "source": source}
    text = "".join(f"{json.dumps(line)}\n" for line in (header, *lines)).encode()
    return decide_recordings([Recording("run.ndjson", iter([text]))], Limits(), rules=(), **options)
