"""The reference cluster of one operator test: API server, built-in controllers, scheduler and kubelets.

These are the components of `kubeproof serve`, with three changes for testing:

- The cluster starts from a snapshot of the store, so the plan's setup is applied only once for all tests.
- Every write is recorded with its author, and checked against the rules of Kubernetes (rules.py).
- The built-in components run on a virtual clock that jumps to their next timer, so a grace period costs no real time. The API
  server's timestamps follow real time, because the operator compares them with its own clock.
"""

import asyncio
import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from math import inf
from random import Random
from typing import NamedTuple

from kubeproof.conformance.operators.harness.control_plane.locks import read_election_record, read_lock_for_life
from kubeproof.conformance.operators.harness.control_plane.replacement import NODE_RANGES, Replacement
from kubeproof.conformance.operators.harness.control_plane.rules import Rules
from kubeproof.conformance.operators.harness.control_plane.scripts import assemble_others
from kubeproof.conformance.operators.harness.control_plane.server import (
    LEADER,
    LEASES,
    ORIGIN,
    UNRECORDED,
    Origin,
    Server,
    derive_object_key,
    is_lock,
    only_updates_times,
    strip_bookkeeping,
)
from kubeproof.conformance.operators.harness.control_plane.wall_clock import WallClock
from kubeproof.conformance.operators.harness.inputs import Operator, Order
from kubeproof.conformance.operators.harness.record import USER, Key, RecordedWrite, State
from kubeproof.conformance.serve.components import Components, assemble_control_plane, configure_machine
from kubeproof.conformance.serve.handler import Clock, Handler
from kubeproof.conformance.serve.pausing import Pausing
from kubeproof.conformance.serve.recording import Recording
from kubeproof.conformance.systems.kubernetes.objects.fields import has
from kubeproof.conformance.systems.kubernetes.objects.writes import Served, Write, identify_actor
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver import run_events
from kubeproof.impl import store
from kubeproof.impl.apiserver.access import Access
from kubeproof.impl.apiserver.authorization.request_info import attributes_of
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.users import ADMIN
from kubeproof.impl.client import requests
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Handle, Running, Start
from kubeproof.impl.client.requests import Resource, merge
from kubeproof.impl.client.times import micro_timestamp, timestamp
from kubeproof.impl.cloud import USER_AGENT as CLOUD_MANAGER
from kubeproof.impl.control_plane.components import cloud_of, instance
from kubeproof.impl.control_plane.names import ACCOUNTS, SCHEDULER
from kubeproof.impl.node import Kubelet
from kubeproof.impl.node.heartbeats import LEASE_NAMESPACE
from kubeproof.impl.node.machine import Machine
from kubeproof.impl.node.pods import NodePod
from kubeproof.impl.store.backend import Backend, Committed
from kubeproof.impl.store.requests import PutRequest

PERIODIC = frozenset(
    {
        "node",
        "node-controller",
        "pod-garbage-collector",
        "cloud-node-controller",
        "route-controller",
        "resourcequota-controller",
        "cronjob-controller",
        "horizontal-pod-autoscaler",
    }
)
"""The controllers whose timers never end. The clock does not jump for their sake."""
HORIZON_S = 360
"""Timers up to this long after the start of a step fire within it: grace periods, probes and the default tolerations."""
FOLLOW_UP_S = 15
"""So do timers up to this long after the last external write. That covers the scheduler's longest backoff of 10 s."""

REVISIONS_SKIPPED_MAX = 31
"""The seed shifts all resourceVersions, so that copies of them differ between tests without faults, too."""
SETUP_AGE_S = HORIZON_S + 60
"""The setup for a replaced component starts so far in the past, so that its jumps leave no time in the future."""
CONTAINER_AGE_S = 3600
"""A kubelet keeps its clock's offset for the life of a pod. With this one, no jump lets a container end in the future."""
EVENT_PATH = re.compile(r"/apis?/(v1|events\.k8s\.io/v1)/namespaces/[^/]+/events\b")


class Snapshot(NamedTuple):
    """The content of the store after the setup, its recorded objects, and the time of the components then.

    `creations` has all objects, also the locks, for the history of the rules.
    """

    content: Committed | None = None
    objects: Mapping[Key, Object] = {}
    now: float = 0.0
    creations: Sequence[Write] = ()


class _PunctualMachine(Machine):
    """A machine whose clock is never ahead of real time. The cluster sets it back after each jump."""

    def create_sandbox(self, pod: Object, now: float) -> NodePod:
        return super().create_sandbox(pod, now)._replace(clock_s=self.clock_s - CONTAINER_AGE_S)


class _Handler(Handler):
    """Attributes the requests of built-in components to them."""

    drops_events = False

    def begin(self, request: Request) -> tuple[int, Response | asyncio.Task[Response]]:
        if self.drops_events and request.method in ("POST", "PATCH") and (found := EVENT_PATH.match(request.path)):
            return 0, Response(201, {"apiVersion": found[1], "kind": "Event", "metadata": {"name": "dropped"}})
        origin = ORIGIN.get() or Origin(request.headers.get("user-agent", ""), attributes_of(request, ADMIN).verb)
        token = ORIGIN.set(origin._replace(request=request))
        try:
            return super().begin(request)
        finally:
            ORIGIN.reset(token)

    def handle_crash(self, where: str, error: Exception) -> None:
        """Abort the test. If it continued, a bug of the reference would be blamed on the component under test."""
        error.add_note(f"The reference crashed in: {where}")
        self.first_crash = self.first_crash or error
        raise error


class Cluster:
    """The API server's timestamps follow real time, as the operator's do. The time of the components passes only by `jump`.

    A replaced component compares the kubelets' timestamps with its own clock, so they then follow real time, too.
    """

    def __init__(self, operator: Operator, snapshot: Snapshot, root_ca: str, order: Order = "forward", seed: int = 0) -> None:
        self.step = 0
        self.wall = WallClock()
        self.writes: list[RecordedWrite] = []
        self.on_write: Callable[[Key], None] = lambda _: None
        """A callback for each recorded write, before any client can observe it."""
        self.locks: dict[Key, Object] = {}
        self.pod_names: set[str] = set()
        """The names of the replicas' pods."""
        self.own_pods: set[Key] = set()
        """The Pod objects that the test has made for replicas. Like locks, they are neither in states nor in writes."""
        self.versions: list[int] = []
        """The revision of the store after each write."""
        is_setup = snapshot.content is None
        self.replacement = Replacement(operator._replace(replaces=()) if is_setup else operator)
        self.journal: list[Write | Served] = []
        """If a component is replaced, its write requests and all changes, from the creations of the setup on."""
        if self.replacement.names:
            creations = sorted(snapshot.creations, key=lambda write: write.revision)
            self.journal += [write for write in creations if not is_lock(write)]
        if is_setup and operator.replaces:
            self.now = self.wall.read() - SETUP_AGE_S
        else:
            self.now = max(self.wall.read(), snapshot.now)
        self._horizon = self._awake_until = self._follow_up = self.now
        self._rollout_at = 0.0
        self._store = store.Server.alone(backend=Backend(committed=snapshot.content))
        for _ in range(seed % REVISIONS_SKIPPED_MAX):
            self._store.do(PutRequest(b"skipped"), 0)
        self.objects = dict(snapshot.objects)
        self._base = dict(self.objects)
        self._operator = operator
        script = self.replacement.script
        nodes = script.kubelets if script else [f"node-{number}" for number in range(1, operator.nodes + 1)]
        self.machines = [self._make_machine(name, number) for number, name in enumerate(nodes, 1)]
        self._kubelets: dict[str, Kubelet] = {}
        cloud = cloud_of(self.machines)
        self.rules = Rules(self.replacement, cloud, self.machines, snapshot.creations, self.wall)
        clock = Clock(lambda: timestamp(self.wall.read()))
        access = Access("RBAC")
        start = run_events.Options(seed=seed, time=clock.time, revision=self.revision)
        # A snapshot has the uids of one generator, which no test may draw again.
        self.server = Server(
            clock,
            Random(f"{seed} {self.revision}"),
            self._observe,
            store=self._store,
            access=access,
            bootstraps=is_setup,
            settings=Settings(release=operator.release, minor=operator.minor),
        )
        self.handler = _Handler(self.server, clock, lambda: None, Recording(None, start))
        self.handler.drops_events = operator.needs is not None or script is not None
        self._timers: list[Callable[[], Iterator[tuple[str, float]]]] = []
        starts = [partial(self._start_component, start) for start in self._assemble(root_ca, order)]
        self.components = Components(starts, self.handler, self._read_clock)

    def _assemble(self, root_ca: str, order: Order) -> tuple[Start, ...]:
        """Return the starters of the built-in components."""
        operator = self._operator
        if script := self.replacement.script:
            return assemble_others(script, operator.replaces, self.rules.history)
        without = self.replacement.names
        if operator.needs is not None:
            without |= {*ACCOUNTS, CLOUD_MANAGER}.difference(operator.needs)
        # Ties of the scheduler do not depend on the seed, so that a step that names a node means the same in each test.
        starts = assemble_control_plane(
            self.machines,
            Random(0),
            without=without,
            root_ca=root_ca,
            rules=operator.images,
            is_reversed=order == "reverse",
            cloud=self.rules.history.cloud,
            release=operator.release,
        )
        for machine in self.machines:
            self._limit_version(machine)
        return starts

    @property
    def revision(self) -> int:
        """The latest resourceVersion."""
        return self._store.store.revision

    def read(self, request: Request) -> Response:
        """Send a request as the administrator, without webhooks, and return the response."""
        return self.handler.handle(request)[1]

    def start_request(self, request: Request, origin: Origin) -> tuple[int, Response | asyncio.Task[Response]]:
        """Start to handle an external request. If it waits for a webhook, the response is a task."""
        token = ORIGIN.set(origin)
        try:
            return self.handler.begin(request)
        finally:
            ORIGIN.reset(token)

    def converge(self) -> None:
        """Run the components until they are done, and take the result as the state from which the test begins."""
        self.start_step(0)
        self.components.converge(self.jump, syncs=True)
        self.note_settled()
        self._base = dict(self.objects)
        self.writes = []
        self.rules.position = 0
        self.versions = []
        self.start_step(0)

    def take_snapshot(self) -> Snapshot:
        """Return a snapshot from which other clusters can start."""
        return Snapshot(self._store.backend.written(), dict(self.objects), self.now, self.rules.list_creations())

    def collect_state(self) -> State:
        """Return the objects that differ from those at the start, with None for deleted ones."""
        pairs = ((key, self._base.get(key), self.objects.get(key)) for key in sorted({write.key for write in self.writes}))
        return {key: new for key, old, new in pairs if (old and strip_bookkeeping(old)) != (new and strip_bookkeeping(new))}

    def is_lock(self, write: Write) -> bool:
        """Whether the written object serves heartbeats or an election, also one for life."""
        return is_lock(write) or read_lock_for_life(derive_object_key(write), write.value, self.pod_names) is not None

    def add_own_pod(self, pod: Object) -> None:
        """Create the Pod of a replica, unless the plan has one with that name."""
        key = Key("pods", pod["metadata"]["namespace"], pod["metadata"]["name"])
        if key not in self.objects and key not in self.own_pods:
            self.own_pods.add(key)
            self.read(requests.create(requests.PODS.path(key.namespace), pod))

    def _delete_own_pod(self, key: Key) -> None:
        if key in self.own_pods:
            self.read(requests.delete_by_name(requests.PODS.path(key.namespace, key.name)))
            self.own_pods.remove(key)

    def evict_own_pod(self, namespace: str, name: str) -> None:
        """Leave the Pod of a replica as a kubelet does after an eviction (pkg/kubelet/eviction, evictPod)."""
        self.read(merge(f"{requests.PODS.path(namespace, name)}/status", {"status": {"phase": "Failed", "reason": "Evicted"}}))

    def release_locks(self, keys: set[Key]) -> None:
        """Let locks expire, so that the next candidate takes them at its first attempt instead of 15 s later.

        A lock for life goes with its Pod. If that is one of the plan, it stays, since it is part of the compared states.
        """
        long_ago = self.wall.read() - 3600
        for key in sorted(keys & self.locks.keys()):
            resource = requests.LEASES if key.resource == LEASES else Resource("/api/v1", key.resource)
            if lock := read_lock_for_life(key, self.locks[key], self.pod_names):
                self._delete_own_pod(Key("pods", key.namespace, lock.holder))
                self.read(requests.delete_by_name(resource.path(key.namespace, key.name)))
                continue
            if key.resource == LEASES:
                change: Object = {"spec": {"holderIdentity": "", "renewTime": micro_timestamp(long_ago)}}
            else:
                record = read_election_record(self.locks[key]) | {"holderIdentity": "", "renewTime": timestamp(long_ago)}
                change = {"metadata": {"annotations": {LEADER: json.dumps(record)}}}
            self.read(merge(resource.path(key.namespace, key.name), change))

    # ---- nodes

    def add_machine(self, name: str, labels: Mapping[str, str]) -> None:
        """Start a further machine in the cloud. Its kubelet registers the node."""
        machine = self._make_machine(name, len(self.machines) + 1)
        machine.labels = dict(labels)
        configure_machine(machine, self._operator.images, self._operator.release)
        self._limit_version(machine)
        self.machines.append(machine)
        history = self.rules.history
        history.machines = {**history.machines, name: machine}
        history.cloud.set(self.now, instances=tuple(sorted(map(instance, self.machines))))
        self.components.start(f"kubelet/{name}", partial(self._start_component, partial(Kubelet, machine)))

    def revive_machine(self, machine: Machine) -> None:
        """Reconnect a lost machine, and restart its kubelet."""
        machine.is_cut_off = False
        self._kubelets[f"kubelet/{machine.name}"].restart()

    def _limit_version(self, machine: Machine) -> None:
        """Keep a kubelet as old as the real component. The rules take its version for that of the scheduler."""
        if self._operator.minor:
            machine.kubelet_version = f"v1.{self._operator.minor}.0"

    def _make_machine(self, name: str, number: int) -> Machine:
        machine = _PunctualMachine(name, number) if self.replacement.names else Machine(name, number)
        machine.may_end_containers = False  # No step does that, and each poll would be a jump of the clock.
        machine.is_given_addresses = NODE_RANGES in self.replacement.names
        return machine

    # ---- time

    def start_step(self, number: int) -> None:
        """Attribute the following writes to this step."""
        self.step = number
        self._horizon = self.now + HORIZON_S
        self._follow_up = self.now + FOLLOW_UP_S
        self.rules.step = number

    def stay_awake(self, seconds: float) -> None:
        """Keep the clock jumping for this long, even if only periodic controllers have timers."""
        self._awake_until = max(self._awake_until, self.now + seconds)

    def compute_rollout_wait_s(self) -> float:
        """Return what remains of the second in which the operator has last changed a pod template.

        A template may have a timestamp in whole seconds. A step within the same second could not restart the pods by changing
        it.
        """
        return int(self._rollout_at) + 1 - self.wall.read()

    def jump(self) -> bool:
        """Set the components' clock to their next timer, if they still have something to do. Returns whether they have."""
        limit = max(self._horizon, self._follow_up)
        timers = (time for list_timers in self._timers for name, time in list_timers() if name not in PERIODIC)
        may_back_off = self.now < self._follow_up and SCHEDULER not in self.replacement.names
        is_scheduling = may_back_off and any(map(_is_unscheduled, self.objects.values()))
        if not (is_scheduling or self.now < self._awake_until or any(time <= limit for time in timers)):
            return False
        due = self.components.next_time()
        if due == inf:
            due = self.now + 1  # The cluster of a script has no heartbeats, and its scheduler no timer.
        self.now = max(due, self.now) + 0.001
        return True

    def renew_node_leases(self) -> None:
        """Send a heartbeat for each node that is not lost. Those of the kubelets come only when their clock jumps."""
        renewal = {"spec": {"renewTime": micro_timestamp(self.wall.read())}}
        for machine in self.machines:
            if machine.is_cut_off:
                continue
            request = merge(requests.LEASES.path(LEASE_NAMESPACE, machine.name), renewal)
            self.start_request(request, Origin(f"kubelet/{machine.name}", "patch"))
            node = self.objects.get(Key("nodes", "", machine.name))
            if node and not has(node, "Ready"):
                self.stay_awake(machine.lease_s / 4)  # At its next own heartbeat, the kubelet corrects the status.

    def has_unnoticed_loss(self) -> bool:
        """Whether a lost node is still shown as ready."""
        nodes = (self.objects.get(Key("nodes", "", machine.name)) for machine in self.machines if machine.is_cut_off)
        return any(has(node, "Ready") for node in nodes)

    def _read_clock(self) -> float:
        """Return the time of the built-in components, before one takes a turn."""
        if self.replacement.names:
            for machine in self.machines:
                machine.clock_s = self.wall.read() - self.now
        return self.now

    def _start_component(self, start: Start, handle: Handle, notify: Callable[[], None]) -> Running:
        process = start(handle, notify)
        if isinstance(process, Kubelet):
            self._kubelets[process.user_agent] = process
            self._timers.append(process.timers)
        elif isinstance(process, ControllerManager):
            self._timers.append(process.workers.timers)
        return Pausing(lambda _handle, _notify: process, self.handler, handle, notify, lambda _: None)

    # ---- writes

    def note_settled(self, *, is_any_cache_stale: bool = False) -> None:
        """Note that no component has work. Unless one waits for a webhook, all their caches have the present state."""
        self.rules.check_cloud(self.now)
        if not self.handler.is_waiting:
            self.rules.note_settled(is_any_cache_stale=is_any_cache_stale)

    def _observe(self, change: Write) -> None:
        """Record and check a write to the store."""
        origin = ORIGIN.get() or Origin(USER, "apply")
        key = derive_object_key(change)
        if key.resource in UNRECORDED:
            return
        # An operator is an actor of its own, whichever user agent it sends.
        actor = origin.controller or identify_actor(origin.actor)
        recorded = self._record(change, key, origin)
        self.rules.check_write(change._replace(actor=actor, request=origin.request), self.now, recorded)
        self.rules.position = len(self.writes)
        if recorded:
            self.on_write(key)

    def _record(self, change: Write, key: Key, origin: Origin) -> RecordedWrite | None:
        """Apply a write to the objects, and record it unless it only concerns a lock, a heartbeat or a replica's Pod."""
        if key in self.own_pods:
            return None
        is_of_lock = self.is_lock(change)
        if self.replacement.names and not is_of_lock:
            self.journal.append(change._replace(time=self.wall.read()))
        table = self.locks if is_of_lock else self.objects
        old = table.pop(key, None)
        if change.new:
            table[key] = change.new
        is_node_update = origin.actor.startswith("kubelet/") and change.kind == "nodes"
        if is_of_lock or (is_node_update and only_updates_times(change.old, change.new)):
            return None
        plain = RecordedWrite(self.step, origin.actor, origin.verb, key, old, change.new)
        write = origin.completes(plain) if origin.completes else plain
        if write is None:
            return None
        if origin.completes or origin.actor == USER:
            self._follow_up = self.now + FOLLOW_UP_S
        if origin.completes and write.starts_rollout:
            self._rollout_at = self.wall.read()
        self.writes.append(write)
        self.versions.append(change.revision)
        return write


def _is_unscheduled(value: Object) -> bool:
    return value["kind"] == "Pod" and value["apiVersion"] == "v1" and not value["spec"].get("nodeName")
