"""An oracle for the failover search: the controllers of `impl/` with their whole memory, on an API server with real versions.

Any number of managers act at once, and each of their watches lags on its own. No pod is scheduled.
"""

import json
from collections import deque
from random import Random

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import OWNERS
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.server import rebuild_request
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item
from kubeproof.conformance.systems.kubernetes.model.api import START
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT, create_node
from kubeproof.conformance.systems.kubernetes.model.users import send
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.client.informer import News
from kubeproof.impl.client.process import answered
from kubeproof.impl.client.requests import NODES, PODS, collection_of
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.workers import Workers
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.fixes import NO_FIXES
from kubeproof.impl.controllers.pods import is_active

BACKOFF_S = 1000


class Manager:
    def __init__(self, server, kinds, release):
        controllers = [OWNERS[kind].controller(AS_RELEASED, NO_FIXES) for kind in kinds]
        self.pending = {watch.resource: deque() for controller in controllers for watch in controller.watches}
        self._server = server
        self._workers = Workers(controllers, release=release)

    def observe(self, resource):
        self._workers.observe(resource, self.pending[resource].popleft(), self._server.time)

    def catch_up(self, lagging=None):
        for resource, events in self.pending.items():
            while events and resource != lagging:
                self.observe(resource)

    def sync(self):
        """Work once on each key in the queues."""
        for number, key, _ in [*self._workers.tasks()]:
            for _ in answered(self._workers.work_on(number, key, self._server.time, "manager"), self._server.serve):
                pass


class Server:
    """Has one node, a new workload, and two managers."""

    def __init__(self, workload, replicas, release):
        self.time = START
        self._api = Alone(lambda: timestamp(self.time), Random(0), settings=Settings(release=release))
        self._workload = workload
        self._replicas = replicas
        self._stored = {}
        kind = workload.resource.plural
        kinds = [kind, "replicasets"] if kind == "deployments" else [kind]
        self.managers = [Manager(self, kinds, release) for _ in range(2)]
        untaint = send("PATCH", NODES.path("", "node"), {"spec": {"taints": None}})
        for request in (ACCOUNT, create_node("node"), untaint, *workload.create(replicas)):
            assert self.serve(request.to_request()).code < 300
        for manager in self.managers:
            manager.catch_up()

    @property
    def items(self):
        return tuple(Item.intern(value) for values in self._stored.values() for value in values.values())

    def list_operations(self, budget):
        operations = self._workload.operate(self.items, self._replicas)
        return [rebuild_request(operation.request) for operation in operations if operation.costs == budget]

    def serve(self, request):
        response = self._api.handle(request)
        resource, _ = collection_of(request.path)
        if resource in self.managers[0].pending:
            self._publish(resource)
        return response

    def _publish(self, resource):
        listed = json.loads(json.dumps(self._api.handle(send("GET", resource.everywhere).to_request()).body))
        kind = {"apiVersion": listed["apiVersion"], "kind": listed["kind"].removesuffix("List")}
        old = self._stored.get(resource, {})
        new = self._stored[resource] = {value["metadata"]["uid"]: kind | value for value in listed["items"]}
        events = [Event("DELETED", value) for uid, value in old.items() if uid not in new]
        events += [Event("MODIFIED" if uid in old else "ADDED", value) for uid, value in new.items() if value != old.get(uid)]
        for manager in self.managers if events else ():
            manager.pending[resource].append(News(events, version=int(listed["metadata"]["resourceVersion"])))


def count_pods(items):
    return sum(item.collection == "pods" and is_active(item.value) for item in items)


def resume_former_leader(server, deletions):
    """Delete pods of the successor, let the former leader sync before it observes each, and return the most active pods."""
    former, successor = server.managers
    for number in range(deletions + 1):
        if number:
            server.serve(server.list_operations("deletions")[0])
        for _ in range(3):
            successor.catch_up()
            successor.sync()
            server.time += BACKOFF_S
    counts = []
    while former.pending[PODS]:
        former.catch_up(lagging=PODS)
        if former.pending[PODS][0].events[0].type == "ADDED":
            former.sync()
        counts.append(count_pods(server.items))
        former.observe(PODS)
    return max(counts)
