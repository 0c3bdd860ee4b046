"""Forces a race on a real controller or scheduler, and collects the evidence that it took place."""

import time
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, contextmanager

from benchmarks.real_guarantees.cluster import Cluster, Json, eventually, pod_spec, require, wait
from benchmarks.real_guarantees.promises.link import TIMEOUT, Held, Link
from benchmarks.real_guarantees.promises.races import Race, Step
from kubeproof.conformance.operators.harness.sandbox.activity import get_probe

SCHEDULER = "scheduler"
QUIET_S = 1
PERIODS = ("--horizontal-pod-autoscaler-sync-period=1s", "--pvclaimbinder-sync-period=2s")
"""These only shorten the waiting."""


class Leader:
    """A process that runs the scheduler or some controllers, behind a link of its own."""

    def __init__(self, cluster: Cluster, controllers: str, subject: str = "") -> None:
        self.cluster, self.controllers, self.link = cluster, controllers, Link(cluster)
        self.link.subject = subject
        self.name = f"leader-{self.link.server_port}"

    def start(self) -> None:
        """Starts the process, in place of any earlier one, and waits until it watches."""
        plugins = f"--flex-volume-plugin-dir={self.cluster.folder}/plugins"
        manager = ("kube-controller-manager", f"--controllers={self.controllers}", plugins, *PERIODS)
        program = ("kube-scheduler",) if self.controllers == SCHEDULER else manager
        options = ("--leader-elect=false", "--kube-api-content-type=application/json")
        self.link.watched.clear()
        self.cluster.component(self.name, *program, *options, server=f"http://127.0.0.1:{self.link.server_port}")
        wait(lambda: "pods" in self.link.watched, 180)
        self.link.active_at = time.monotonic()
        self.settle()

    def settle(self) -> None:
        """Gives it time to finish. That is bounded, since two leaders can overwrite each other's status without end."""
        since, process = time.monotonic(), self.cluster.processes[self.name]
        eventually(
            lambda: time.monotonic() - max(since, self.link.active_at) > QUIET_S and get_probe().are_asleep([process.pid]), 8
        )

    def close(self) -> None:
        self.cluster.stop(self.name)
        self.link.reset("")
        self.link.shutdown()
        self.link.server_close()


class Stage:
    """One attack. Its `name` is that of its namespace, and begins the names of its objects that have none."""

    def __init__(self, leader: Leader, race: Race, name: str) -> None:
        self.cluster, self.leader, self.race, self.name = leader.cluster, leader, race, name
        self.evidence = ""
        leader.link.reset(name)
        self.version = self.cluster.create("/api/v1/namespaces", name)["metadata"]["resourceVersion"]
        self.pods = self.path("pods")

    def path(self, resource: str, group: str = "") -> str:
        return f"{f'/apis/{group}' if group else '/api/v1'}/namespaces/{self.name}/{resource}"

    def play(self, stale: str, change: Step, trigger: Step, request: str = "") -> None:
        """Makes the leader write because of `trigger`, although it has missed `change`.

        - With a lagging watch or a changed setting, it gets no events of the resource `stale` until it has written.
        - A paused leader is in the same position when it resumes, and a successor has been active meanwhile.
        - A late request is the write that matches `request`. It times out after the change, and is applied after any retry.
        """
        self.leader.settle()
        if self.race == Race.LATE:
            self._delay(request, change, trigger)
        elif self.race == Race.PAUSED:
            self._fail_over(stale, change, trigger)
        else:
            with self.lagging(stale):
                change()
                trigger()

    @contextmanager
    def lagging(self, resource: str) -> Iterator[None]:
        """Holds the events of a resource until the leader has acted without them.

        A former leader that looks before it writes may find that its successor has done the work, so its reads count, too.
        """
        link = self.leader.link
        link.hold_events(resource)
        writes, reads = len(link.writes), len(link.reads)

        def list_requests() -> list[str]:
            return link.writes[writes:] or (link.reads[reads:] if self.race == Race.PAUSED else [])

        yield
        require(eventually(list_requests, 60), f"the leader has not acted while it lacked events of {resource}")
        self.leader.settle()
        requests, missed = list_requests(), link.release_events()
        require(missed, f"the leader has missed no event of {resource}")
        self.evidence += f"while its watch of {resource} was {missed} behind, the leader sent {_summarize(requests)}"
        self.leader.settle()

    def _fail_over(self, stale: str, change: Step, trigger: Step) -> None:
        with closing(Leader(self.cluster, self.leader.controllers, self.name)) as successor, self.lagging(stale):
            with self.cluster.paused(self.leader.name):
                successor.start()
                change()
                trigger()
                require(eventually(lambda: successor.link.writes, 60), "the successor has not written")
                successor.settle()
            self.evidence += f"during the pause, a successor sent {_summarize(successor.link.writes)}; then, "

    def _delay(self, request: str, change: Step, trigger: Step) -> None:
        held = self.leader.link.hold_request(request)
        trigger()
        wait(lambda: held.send)
        change()
        held.responses.put(TIMEOUT)
        self.leader.settle()
        self.evidence += f"a request timed out, and was applied after the change: {self.apply(held)}"
        self.leader.settle()

    def apply(self, held: Held) -> str:
        """Lets a held request reach the API server, and describes it."""
        wait(lambda: held.send)
        held.responses.put(held.send() if held.send else TIMEOUT)
        return held.description

    def states(self, path: str) -> Iterator[list[Json]]:
        """The objects of this attack in a collection, after each change."""
        objects: dict[str, Json] = {}
        listed = self.cluster.get(path)["items"]
        latest = {each["metadata"]["resourceVersion"] for each in listed if self._owns(each)}
        for event in self.cluster.events(path, self.version):
            require(event["type"] != "ERROR", f"the watch of {path} has failed")
            if self._owns(each := event["object"]):
                latest.discard(each["metadata"]["resourceVersion"])
                objects[each["metadata"]["uid"]] = each
                if event["type"] == "DELETED":
                    del objects[each["metadata"]["uid"]]
                yield [*objects.values()]
        require(not latest, f"the watch of {path} has not reached the stored objects")

    def versions(self, path: str) -> list[Json]:
        """Each version that an object of this attack has had in a collection."""
        return [*{each["metadata"]["resourceVersion"]: each for state in self.states(path) for each in state}.values()]

    def _owns(self, value: Json) -> bool:
        return self.name in str(value)

    def node(self, suffix: str, labels: Json | None = None, cpu: str = "1", **spec: object) -> str:
        """Creates a ready node, which by default has the label that `pool` selects, and returns its name."""
        name, resources = f"{self.name}-{suffix}", {"pods": "100", "cpu": cpu}
        attached_by_controller = {"volumes.kubernetes.io/controller-managed-attach-detach": "true"}
        metadata = {"labels": self.pool if labels is None else labels, "annotations": attached_by_controller}
        status = {"capacity": resources, "allocatable": resources, "conditions": [{"type": "Ready", "status": "True"}]}
        self.cluster.create("/api/v1/nodes", name, metadata, spec=spec, status=status)
        self.edit_node(name, taints=spec.get("taints"))  # Admission has tainted it as not ready.
        return name

    @property
    def pool(self) -> Json:
        return {"pool": self.name}

    def edit_node(self, name: str, **spec: object) -> None:
        self.cluster.patch(f"/api/v1/nodes/{name}", spec=spec)

    def pod(self, name: str, requests: Json | None = None, **spec: object) -> Json:
        return self.cluster.create(self.pods, name, {"labels": {"app": "a"}}, spec=pod_spec(requests, **spec))

    def remove_pod(self, name: str) -> None:
        self.cluster.call("DELETE", f"{self.pods}/{name}?gracePeriodSeconds=0")


def _summarize(requests: list[str]) -> str:
    return ", ".join(each if count == 1 else f"{each} ({count} times)" for each, count in Counter(requests).items())
