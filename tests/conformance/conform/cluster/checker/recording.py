"""Records a reference cluster as a test would see it: without senders, which the cluster keeps as an oracle."""

import json
from copy import deepcopy
from datetime import UTC, datetime
from functools import partial
from random import Random

from kubeproof.conformance.conform.cluster.checker.checking import check_trace
from kubeproof.conformance.conform.cluster.trace import SYSTEM
from kubeproof.conformance.conform.cluster.trace.trace import Trace
from kubeproof.conformance.systems.kubernetes.in_process.cluster import Cluster
from kubeproof.conformance.systems.kubernetes.write_validation.journal import STRATEGIES
from kubeproof.impl.client.requests import get
from kubeproof.impl.control_plane.bugs import AS_RELEASED
from kubeproof.impl.control_plane.components import cloud_of, machines, master
from kubeproof.impl.controllers.kinds import STORED
from kubeproof.impl.node import Kubelet
from kubeproof.impl.release import DEFAULT_RELEASE

UNWATCHED = ("leases", "events", "ipaddresses", "clusterroles", "clusterrolebindings", "roles", "rolebindings", "flowschemas")
TICK_S = 1e-4


def start_cluster(**options):
    nodes = machines(2)
    cluster = Cluster()
    for component in master(cloud_of(nodes), Random(1).choice, bugs=AS_RELEASED, **options):
        cluster.start(component.lease, component.start)
    for machine in nodes:
        cluster.start(machine.name, partial(Kubelet, machine))
    cluster.run_for(6)
    return cluster


class Recording:
    """`lines` has the actions of a Run with their arguments, and `actors` the true sender of each event."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.lines = []
        self.actors = []
        self._time = 0
        self._send = cluster.send
        for kind in STORED:
            response = self._send(get(kind.resource.everywhere))
            if kind.resource.plural not in UNWATCHED and response.code == 200:
                self.note("watch", kind="LIST", stream=f"a/{kind.resource.plural}", items=deepcopy(response.body["items"]))
        cluster.writes = self

    def read_clock(self):
        self._time = max(self._time + TICK_S, self.cluster.now)
        return datetime.fromtimestamp(self._time, UTC).isoformat(timespec="microseconds")

    def note(self, action, **args):
        self.lines.append((action, {"t": self.read_clock(), **args}))

    def append(self, write):
        if write.kind not in UNWATCHED:
            value = deepcopy(write.value)
            if strategy := STRATEGIES.get((value["apiVersion"], value["kind"])):
                value = strategy.served(value)
            value["metadata"]["resourceVersion"] = str(write.revision)
            type_ = "MODIFIED" if write.new else "DELETED"
            self.note("watch", kind="EVENT", stream=f"a/{write.kind}", type="ADDED" if write.creates else type_, object=value)
            self.actors.append(write.actor)

    def send(self, request):
        began = self.read_clock()
        response = self._send(request)
        metadata = response.body.get("metadata", {})
        args = {"t0": began, "t1": self.read_clock(), "method": request.method, "path": request.path, "code": response.code}
        self.lines.append(("request", args | {key: metadata.get(key) for key in ("name", "uid", "resourceVersion")}))
        return response

    def step(self, *requests):
        for request in requests:
            assert self.send(request).code < 300
        self.cluster.run_until_quiet(0, 120, quiet_s=6)
        self.note("rest")
        return self


def list_objects(lines):
    """Return the objects of all lists and events, for editing."""
    return [value for _, args in lines for value in args.get("items", [args.get("object")]) if value]


def make_trace(lines):
    trace = Trace()
    for number, (action, args) in enumerate(lines, 2):
        trace.add(action, args, ("run", number))
    return trace


def check_lines(lines):
    return check_trace(make_trace(lines), DEFAULT_RELEASE)


def save_run(path, **plans):
    events = [{"action": action, "actor": plan, "args": args} for plan, lines in plans.items() for action, args in lines]
    path.write_text("".join(json.dumps(line) + "\n" for line in ({"kubeproof": "run", "version": 1, "system": SYSTEM}, *events)))
    return path
