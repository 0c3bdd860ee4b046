"""Runs an event on the whole reference cluster, with a random schedule, and records the objects after each write.

Nothing here uses the search. The controllers have their work queues and one shared cache, whose kinds lag at random. Their
requests interleave with those of the kubelets, of a user and of `kubectl drain`. The scheduler always has a current cache, since
a binding to a node that was just cordoned is a declared limit of the search (`CURRENT_CACHES`).
"""

from collections.abc import Iterator, Sequence
from random import Random

from kubeproof.conformance.manifests.model.cluster.api import find_resource
from kubeproof.conformance.systems.kubernetes.in_process.cluster import BEGIN
from kubeproof.conformance.systems.kubernetes.in_process.server import ReportingServer
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import answered
from kubeproof.impl.client.requests import NODES, PODS, create, merge
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers import controllers
from kubeproof.impl.node.kubelet import Kubelet
from kubeproof.impl.node.machine import Machine
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.configuration import Configuration
from kubeproof.impl.scheduler.process import SchedulerProcess

Snapshot = dict[str, list[Json]]
"""The objects of each resource."""
OBSERVED = ("pods", "nodes", "deployments", "replicasets", "statefulsets", "daemonsets", "jobs", "poddisruptionbudgets")
UNNEEDED = ("endpoint", "garbage", "namespace", "quota", "token", "root-ca", "ttl")
QUIET_S = 75
"""Longer than the node controller needs to notice a failure."""
JUMPS_MAX = 10
"""So often a second passes although components have work. More would let the lease of a live node expire."""
STEPS_MAX = 20_000


class ReferenceRun:
    """A cluster with some objects. `snapshots` has its states since the start of the event."""

    def __init__(self, objects: Sequence[Json], release: Release, random: Random) -> None:
        self._random = random
        self._release = release
        self._now = self._changed_at = BEGIN
        self._stored: dict[str, dict[str, Json]] = {resource: {} for resource in OBSERVED}
        self.snapshots: list[Snapshot] = []
        server = ReportingServer(lambda: timestamp(self._now), Random(0), self._record, settings=Settings(release=release))
        self._send = server.handle
        self._objects = objects
        self._machines = {}
        for number, node in enumerate([value for value in objects if value["kind"] == "Node"], 1):
            machine = self._machines[node["metadata"]["name"]] = Machine(node["metadata"]["name"], number)
            machine.labels = node["metadata"]["labels"]
        self._kubelets = {name: Kubelet(machine, self._send, lambda: None) for name, machine in self._machines.items()}
        configuration = Configuration().with_release(release)
        self._scheduler = SchedulerProcess(random.choice, self._send, lambda: None, configuration)
        self._running: dict[object, Iterator[None]] = {}
        self._speeds: dict[object, float] = {}
        self._start_manager()
        self._converge(quiet_s=1)
        self._create(lambda kind: kind not in ("Node", "Job", "HorizontalPodAutoscaler"))
        self._converge(quiet_s=20)

    def run(self, event: str) -> list[Snapshot]:
        """Let the parts of an event happen concurrently, and return all states until the cluster has converged."""
        self._create(lambda kind: kind == "Job")
        self.snapshots = [self._take_snapshot()]
        for name in event.split("+"):
            self._running["user", name] = getattr(self, f"_{name}")()
        self._converge(quiet_s=QUIET_S if "node_loss" in event else 25, is_random=True)
        return self.snapshots

    def _rollout(self) -> Iterator[None]:
        for value in self._objects:
            if value["kind"] in ("Deployment", "StatefulSet", "DaemonSet"):
                containers = [each | {"image": "example:2"} for each in value["spec"]["template"]["spec"]["containers"]]
                self._patch_spec(value, template={"spec": {"containers": containers}})
                yield

    def _scale(self) -> Iterator[None]:
        autoscaler = next(value["spec"] for value in self._objects if value["kind"] == "HorizontalPodAutoscaler")
        target = next(value for value in self._objects if value["kind"] == autoscaler["scaleTargetRef"]["kind"])
        self._patch_spec(target, replicas=autoscaler["maxReplicas"])
        yield from self._wait()
        self._patch_spec(target, replicas=self._random.randrange(autoscaler["minReplicas"], autoscaler["maxReplicas"]))

    def _node_loss(self) -> Iterator[None]:
        yield from self._wait()
        name = self._random.choice([*self._machines])
        del self._kubelets[name]
        self._running.pop(("kubelet", name), None)

    def _failover(self) -> Iterator[None]:
        yield from self._wait()
        self._running = {actor: steps for actor, steps in self._running.items() if actor[0] != "controller"}
        self._start_manager()

    def _drain(self) -> Iterator[None]:
        yield from self._wait()
        name = self._random.choice([*self._machines])
        self._send(merge(NODES.path("", name), {"spec": {"unschedulable": True}}))
        for uid, pod in self._stored["pods"].items():
            if pod["spec"].get("nodeName") == name and pod["metadata"]["ownerReferences"][0]["kind"] != "DaemonSet":
                self._running["eviction", uid] = self._evict(uid, pod["metadata"]["name"])

    def _evict(self, uid: str, name: str) -> Iterator[None]:
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        for _ in range(30):
            if (
                uid not in self._stored["pods"]
                or self._send(create(f"{PODS.path('default', name)}/eviction", eviction)).code < 400
            ):
                return
            yield

    def _wait(self) -> Iterator[None]:
        for _ in range(self._random.randrange(8)):
            yield

    def _patch_spec(self, value: Json, **spec: object) -> None:
        response = self._send(merge(find_resource(value).path("default", value["metadata"]["name"]), {"spec": spec}))
        assert response.code == 200, response.body

    def _create(self, is_chosen) -> None:
        for value in self._objects:
            if is_chosen(value["kind"]):
                response = self._send(create(find_resource(value).path(value["metadata"].get("namespace", "")), value))
                assert response.code == 201, response.body

    def _start_manager(self) -> None:
        needed = [each for each in controllers() if not any(word in each.name for word in UNNEEDED)]
        self._lagging = sorted(
            {watched.resource for each in needed for watched in each.watches if watched.resource.plural in OBSERVED}
        )
        self._manager = ControllerManager(needed, self._send, lambda: None, release=self._release)
        self._manager.update(self._now)

    def _record(self, write: Write) -> None:
        if write.kind in OBSERVED:
            uid = (write.new or write.old)["metadata"]["uid"]
            self._stored[write.kind][uid] = write.new
            if write.new is None:
                del self._stored[write.kind][uid]
            self._changed_at = self._now
            self.snapshots.append(self._take_snapshot())

    def _take_snapshot(self) -> Snapshot:
        return {resource: [*objects.values()] for resource, objects in self._stored.items()}

    def _converge(self, quiet_s: float, *, is_random: bool = False) -> None:
        self._changed_at = self._now
        jumps = JUMPS_MAX if is_random else 0
        for _ in range(STEPS_MAX):
            late = [each for each in self._lagging if is_random and not self._has_turn(("cache", each))]
            self._begin_work(late)
            if self._running:
                self._step(is_random=is_random)
                if jumps and self._random.random() < 0.02:
                    jumps -= 1
                    self._now += 1
                continue
            self._begin_work(late=())
            if self._running:
                continue
            timers = [process.next_time() for process in (self._manager, *self._kubelets.values())]
            is_waiting = any(not pod["spec"].get("nodeName") for pod in self._stored["pods"].values())
            self._now = max(self._now, min(filter(None, [*timers, is_waiting and self._now + 1])))
            if self._now > self._changed_at + quiet_s:
                return
            self._run_scheduler()
        raise AssertionError("the reference does not converge")

    def _begin_work(self, late: Sequence[object]) -> None:
        """Let the caches observe all but the late kinds, and start each reconcile that is due."""
        workers = self._manager.workers
        if self._manager.update(self._now, late):
            for number, key, time in [*workers.tasks()]:
                if (time or 0) <= self._now and ("controller", number, key) not in self._running:
                    self._running["controller", number, key] = self._reconcile(number, key)
        for name, kubelet in self._kubelets.items():
            if ("kubelet", name) not in self._running and kubelet.update(self._now):
                self._running["kubelet", name] = kubelet.sync(self._now)
        if self._scheduler.update(self._now):
            self._running.setdefault(("scheduler", ""), self._schedule())

    def _reconcile(self, number: int, key: object) -> Iterator[None]:
        yield from answered(self._manager.workers.work_on(number, key, self._now, "kube-controller-manager"), self._send)

    def _schedule(self) -> Iterator[None]:
        self._run_scheduler()
        yield

    def _run_scheduler(self) -> None:
        self._scheduler.update(self._now)
        for _ in self._scheduler.sync(self._now):
            pass

    def _step(self, *, is_random: bool) -> None:
        """Let one actor send one request. Each has its own speed, so that some are slow throughout a run."""
        actors = [*self._running]
        actor = self._random.choices(actors, [self._get_speed(each[:2]) for each in actors])[0] if is_random else actors[0]
        if next(self._running[actor], "ended"):
            self._running.pop(actor, None)

    def _has_turn(self, actor: object) -> bool:
        return self._random.random() < self._get_speed(actor)

    def _get_speed(self, actor: object) -> float:
        if actor not in self._speeds:
            self._speeds[actor] = self._random.choice((0.05, 0.3, 1))
        return self._speeds[actor]
