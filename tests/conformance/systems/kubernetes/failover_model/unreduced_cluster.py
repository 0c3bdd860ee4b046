"""An oracle for what invariants see in the failover search: the components of `impl/` on the user's own objects.

Nothing is normalized or forgotten. Objects have their real names, versions, times and statuses, and each process has its queues,
expectations and watches. A run takes random steps, records the objects after each write, and counts delays as the search does.
"""

import json
from collections import deque
from random import Random

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import OWNERS
from kubeproof.conformance.systems.kubernetes.model.api import START
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT, DEFAULT
from kubeproof.conformance.systems.kubernetes.model.users import send
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.client import requests
from kubeproof.impl.client.informer import News
from kubeproof.impl.client.requests import NODES, PODS, collection_of
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.workers import Workers
from kubeproof.impl.controllers import options
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.fixes import NO_FIXES
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from kubeproof.impl.node import Machine
from kubeproof.impl.node.bugs import NO_BUGS
from kubeproof.impl.node.heartbeats import make_node
from kubeproof.impl.node.images import Behaviour
from kubeproof.impl.node.kubelet import heartbeats, pods_controller
from kubeproof.impl.scheduler import bugs as scheduler_bugs
from kubeproof.impl.scheduler.configuration import Configuration
from kubeproof.impl.scheduler.plugins.claims import BIND_COMPLETED
from kubeproof.impl.scheduler.scheduler import Scheduler

RESOURCES = {
    "Deployment": requests.DEPLOYMENTS,
    "ReplicaSet": requests.REPLICA_SETS,
    "StatefulSet": requests.STATEFUL_SETS,
    "DaemonSet": requests.DAEMON_SETS,
    "Job": requests.JOBS,
    "PodDisruptionBudget": requests.POD_DISRUPTION_BUDGETS,
    "ControllerRevision": requests.CONTROLLER_REVISIONS,
    "PersistentVolumeClaim": requests.PERSISTENT_VOLUME_CLAIMS,
    "Service": requests.SERVICES,
    "Pod": PODS,
    "Node": NODES,
}
CONTROLLED = ("deployments", "replicasets", "statefulsets", "daemonsets", "jobs", "poddisruptionbudgets", "services")
TIMEOUT = Response(504, {"kind": "Status", "message": "timeout"})
STEPS_MAX = 400
WAIT_MAX_S = 100
"""A run ends when nothing is due within this time, long before a deadline of a rollout or a resync."""


class Process:
    """Controllers with their informers. A kubelet gets only the pods of its `node`."""

    def __init__(self, cluster, controllers, node=""):
        self.workers = Workers(controllers, release=cluster.release)
        self.pending = {watch.resource: deque() for controller in controllers for watch in controller.watches}
        self.node = node
        self.lagging = None
        self.suspended = None
        """A sync that is about to send a request: its key, its generator, and that request."""
        self._cluster = cluster
        for resource in self.pending:
            self.notify(resource, [Event("ADDED", value) for value in cluster.list_objects(resource).values()])

    def notify(self, resource, events):
        if resource == PODS and self.node:
            events = [event for event in events if event.object["spec"].get("nodeName") == self.node]
        if resource in self.pending:
            self.pending[resource].append(News(events, version=self._cluster.version))

    def list_due(self):
        """Catch up, except in the watch that lags, and return the keys that can be synced."""
        now = self._cluster.time
        for resource, queue in self.pending.items():
            while queue and resource != self.lagging:
                self.workers.observe(resource, queue.popleft(), now)
        due = [(number, key) for number, key, time in self.workers.tasks() if time is None or time <= now]
        return [task for task in due if not self.suspended or task != self.suspended[0]]


class Cluster:
    """Has some nodes and objects. A run may have one `fault` and some `delays`.

    The fault `apiserver` costs the scheduler the response to a binding. All others hit the controller manager.
    `lose_node` is an operation instead.
    """

    def __init__(self, release, nodes, random):
        self.release = release
        self.time = START
        self.version = 0
        self.states = []
        self.fault = None
        self.delays = 0
        self._random = random
        self._api = Alone(lambda: timestamp(self.time), Random(0), settings=Settings(release=release))
        self._stored = {}
        self._processes = []
        self._late = []
        self._scheduler = Scheduler(Configuration().with_release(release), scheduler_bugs.AS_RELEASED)
        self.send(ACCOUNT.to_request())
        self._machines = [Machine(f"worker-{number}", number) for number in range(1, nodes + 1)]
        for machine in self._machines:
            self._add_node(machine)
        self._leader = self._start_manager()

    def create(self, value):
        assert self.send(send("POST", RESOURCES[value["kind"]].path(DEFAULT), value).to_request()).code == 201

    def list_objects(self, resource):
        """Return the stored objects by their uids."""
        if resource not in self._stored:
            self._stored[resource] = self._read(resource)
        return self._stored[resource]

    def take_snapshot(self):
        return [value for resource in RESOURCES.values() for value in self.list_objects(resource).values()]

    def send(self, request):
        response = self._api.handle(request)
        if request.method != "GET":
            resource, _ = collection_of(request.path)
            if request.path.endswith("/eviction"):
                self._publish(requests.POD_DISRUPTION_BUDGETS)
            self._publish(resource)
            self.states.append(self.take_snapshot())
        return response

    def run(self, operations=()):
        """Take random steps until none is left. An operation of a user returns whether it was possible."""
        operations = deque(operations)
        for _ in range(STEPS_MAX):
            steps = [lambda each=each, task=task: self._sync(each, task) for each in self._processes for task in each.list_due()]
            if any(not pod["spec"].get("nodeName") for pod in self.list_objects(PODS).values()) and self._random.random() < 0.7:
                steps.append(self._schedule)
            if operations and (not steps or self._random.random() < 0.3):
                if operations[0]():
                    operations.popleft()
                    continue
            if steps and self._random.random() < 0.85:
                self._random.choice(steps)()
            elif not self._end_a_delay(is_idle=not steps) and not self._wait() and not steps:
                return
            self._begin_a_lag()

    def lose_node(self):
        """Stop the kubelet of a node with pods. Only from now on are nodes monitored, since that never ends by itself."""
        used = sorted({pod["spec"].get("nodeName", "") for pod in self.list_objects(PODS).values()} - {""})
        if not used:
            return False
        lost = self._random.choice(used)
        self._processes = [process for process in self._processes if process.node != lost]
        self._processes += [
            Process(self, [heartbeats(machine)], machine.name) for machine in self._machines if machine.name != lost
        ]
        self._processes.append(Process(self, [node_lifecycle(options.DEFAULT, AS_RELEASED), taint_eviction(AS_RELEASED)]))
        return True

    def _add_node(self, machine):
        self.send(send("POST", NODES.path(""), make_node(machine, self.time)).to_request())
        self.send(send("PATCH", NODES.path("", machine.name), {"spec": {"taints": None}}).to_request())
        ready_s = self._random.choice((0, 2))
        machine.behaviours = lambda pod, _: (
            Behaviour(5) if pod["spec"]["restartPolicy"] == "Never" else Behaviour(ready_s=ready_s)
        )
        self._processes.append(Process(self, [pods_controller(machine, NO_BUGS)], machine.name))

    def _start_manager(self):
        self._processes.append(Process(self, [OWNERS[kind].controller(AS_RELEASED, NO_FIXES) for kind in CONTROLLED]))
        return self._processes[-1]

    def _read(self, resource):
        listed = json.loads(json.dumps(self._api.handle(send("GET", resource.everywhere).to_request()).body))
        self.version = int(listed["metadata"]["resourceVersion"])
        kind = {"apiVersion": listed["apiVersion"], "kind": listed["kind"].removesuffix("List")}
        return {value["metadata"]["uid"]: kind | value for value in listed["items"]}

    def _publish(self, resource):
        old = self._stored.get(resource, {})
        new = self._stored[resource] = self._read(resource)
        events = [Event("DELETED", value) for uid, value in old.items() if uid not in new]
        events += [Event("MODIFIED" if uid in old else "ADDED", value) for uid, value in new.items() if value != old.get(uid)]
        for process in self._processes if events else ():
            process.notify(resource, events)
        for event in events:
            self._tell_scheduler(resource, event)

    def _tell_scheduler(self, resource, event):
        """No controller provisions volumes here, so the scheduler learns that each claim has one."""
        value = event.object
        if resource == requests.PERSISTENT_VOLUME_CLAIMS:
            name = value["metadata"]["name"]
            self._scheduler.observe("persistentvolumes", {"metadata": {"name": name}, "spec": {}}, self.time)
            metadata = value["metadata"] | {"annotations": {BIND_COMPLETED: "yes"}}
            value = value | {"metadata": metadata, "spec": value["spec"] | {"volumeName": name}}
        if resource in (PODS, NODES, requests.PERSISTENT_VOLUME_CLAIMS):
            self._scheduler.observe(resource.plural, value, self.time, is_deleted=event.type == "DELETED")

    def _schedule(self):
        calls = [*self._scheduler.tick(self.time), *(self._scheduler.schedule(self.time, self._random.choice) or ())]
        for number, request in calls:
            if self.fault == "apiserver" and request.path.endswith("/binding"):
                self.fault = None
                response = self._withhold_response(request, is_delayed=self.delays > 0 and self._random.random() < 0.5)
            else:
                response = self.send(request)
            calls += self._scheduler.receive(number, response, self.time)

    def _withhold_response(self, request, *, is_delayed):
        """Apply a request later, now or never, and let it time out."""
        if is_delayed:
            self.delays -= 1
            self._late.append(request)
        elif self._random.random() < 0.5:
            self.send(request)
        return TIMEOUT

    def _wait(self):
        times = [time for process in self._processes if (time := process.workers.next_time()) is not None and time > self.time]
        has_timer = bool(times) and min(times) < self.time + WAIT_MAX_S
        self.time = min(times) if has_timer else self.time + 1
        return has_timer or any(not pod["spec"].get("nodeName") for pod in self.list_objects(PODS).values())

    def _begin_a_lag(self):
        managers = [process for process in self._processes if not process.node and not process.lagging]
        if managers and self.delays and self._random.random() < 0.1:
            manager = self._random.choice(managers)
            manager.list_due()
            manager.lagging = self._random.choice([resource for resource in manager.pending if self.list_objects(resource)])
            self.delays -= 1

    def _end_a_delay(self, *, is_idle):
        if not is_idle and self._random.random() < 0.8:
            return False
        if self._late:
            self.send(self._late.pop())
            return True
        for process in self._processes:
            if process.suspended:
                task, work, request = process.suspended
                process.suspended = None
                self._continue(process, task, work, request)
                return True
            if process.lagging:
                process.lagging = None
                return True
        return False

    def _sync(self, process, task):
        work = process.workers.work_on(*task, self.time, process.node or "manager")
        self._continue(process, task, work, next(work, None))

    def _continue(self, process, task, work, request):
        """Send the requests of a sync until it ends, or a fault or a delay interrupts it."""
        is_stale = bool(process.lagging and process.pending[process.lagging])
        while request is not None:
            is_write = request.method != "GET" and not request.path.endswith("/events")
            if is_write and is_stale:
                process.lagging = None  # A delay is good for one sync.
            may_interrupt = is_write and process is self._leader and not is_stale and self._random.random() < 0.2
            response = self._interrupt(task, work, request) if may_interrupt else self.send(request)
            if response is None:
                return
            try:
                request = work.send(response)
            except StopIteration:
                return

    def _interrupt(self, task, work, request):
        """Return the response to a write of the leader after a fault or a delay, or None if its sync does not go on now."""
        leader = self._leader
        fault = None
        if self.fault != "apiserver":
            fault, self.fault = self.fault, None
        is_delayed = self.delays > 0 and not leader.suspended and self._random.random() < 0.5
        if fault == "etcd-leader":
            return self._withhold_response(request, is_delayed=is_delayed)
        if fault:
            self._leader = self._start_manager()
            if fault != "pause":
                self._processes.remove(leader)
        if is_delayed:
            self.delays -= 1
            leader.suspended = task, work, request
            self._late += [request] * (fault == "partition")
        return None if is_delayed or fault in ("crash", "partition") else self.send(request)
