"""Runs scripts in which several leaders of a real component act at the same time.

    former = cluster.elect("replicaset")
    former.hold_events(PODS)
    former.pause()
    successor = cluster.elect("replicaset")
    former.resume()

A leader that has lost its Lease works until its renew deadline. Here that is very long, so that the speed of the machine does
not matter, and a takeover frees the Lease at once. With another `lease_s`, the successor waits for its expiry.

Two leaders whose caches of pods differ overwrite each other's status of a workload without end, and never settle. So hold the
events of the workload, too, for all but one of them.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager
from itertools import count

from kubeproof.conformance.conform.real_replay.client import JSON, MERGE_PATCH, SYSTEM_NAMESPACE
from kubeproof.conformance.conform.real_replay.control_plane import ETCD, ETCD_FLAGS, ControlPlane
from kubeproof.conformance.operators.harness.sandbox.process import Guard
from kubeproof.conformance.record.etcd.server import run_etcd_cluster
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.objects.fields import at, name
from kubeproof.impl.client.requests import LEASES, NAMESPACES, SERVICE_ACCOUNTS, Object, Resource
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from tests.models.unfenced.leader import Leader, make_token
from tests.models.unfenced.link import RESOURCES
from tests.models.unfenced.user import User
from tests.models.unfenced.watches import Gauge
from tests.timing import wait_until

EXECUTABLES = (CONTROLLER_MANAGER, SCHEDULER)
LONG_LEASE_S = 3600
CACHE_SYNC_S = 0.5
"""Controllers poll whether their caches have synced."""


@contextmanager
def start_plane(flags: Mapping[str, str] = {}) -> Iterator[ControlPlane]:
    """Run etcd and an API server that has a user for each component."""
    with closing(Guard()) as guard, run_etcd_cluster(ETCD, 1, ETCD_FLAGS) as store, ExitStack() as stack:
        users = guard.folder / "users"
        plugins = "TaintNodesByCondition,DefaultTolerationSeconds"
        plane = ControlPlane(guard, store, {"token-auth-file": str(users), "disable-admission-plugins": plugins, **flags})
        lines = [f"{make_token(plane, executable)},system:{executable},{executable}\n" for executable in EXECUTABLES]
        users.write_text("".join(lines) + f"{plane.client.token},admin,admin,system:masters\n")
        stack.callback(plane.client.pool.close)
        stack.callback(plane.stop_server)
        plane.start_server(Limits())
        yield plane


class Cluster(User):
    """A new namespace for one script. Its processes end with the `stack`, and then its objects and all nodes are removed."""

    def __init__(self, stack: ExitStack, plane: ControlPlane, namespace: str, lease_s: int = LONG_LEASE_S) -> None:
        super().__init__(plane.client, namespace)
        self._stack = stack
        self._plane = plane
        self._lease_s = lease_s
        self._addresses = (f"127.0.0.{number}" for number in count(2))
        self.client.require("POST", NAMESPACES.everywhere, {"metadata": {"name": namespace}})
        self.create(SERVICE_ACCOUNTS, "default")
        stack.callback(self._clear)

    def elect(self, controllers: str, flags: Mapping[str, object] = {}) -> Leader:
        """Start a process, and wait until it has taken the Lease and is at rest. Earlier leaders must be paused or killed.

        It runs the `scheduler`, or these `--controllers` of kube-controller-manager.
        """
        executable, own_flags = self._choose_program(controllers)
        common = {
            "kube-api-content-type": JSON,
            "leader-elect-lease-duration": f"{self._lease_s}s",
            "leader-elect-renew-deadline": f"{self._lease_s - 1}s",
        }
        lease = LEASES.path(SYSTEM_NAMESPACE, executable)
        predecessor = self._find_holder(lease)
        if predecessor and self._lease_s == LONG_LEASE_S:
            self.client.require("PATCH", lease, {"spec": {"holderIdentity": ""}}, MERGE_PATCH)
        leader = Leader(self._stack, self._plane, next(self._addresses), executable, {**common, **own_flags, **flags})
        wait_until(lambda: leader.is_watching() and self._find_holder(lease) not in ("", predecessor), every_s=0.3)
        leader.settle(CACHE_SYNC_S)
        return leader

    def elect_many(self, controllers: str, number: int) -> list[Leader]:
        """Pause each leader until the last has taken over. Return them in this order, all at work."""
        leaders = [self.elect(controllers)]
        while len(leaders) < number:
            leaders[-1].pause()
            leaders.append(self.elect(controllers))
        for leader in leaders:
            leader.resume()
        return leaders

    def track(self, resource: Resource, measure: Callable[[list[Object]], int]) -> Gauge:
        """Measure the objects of a resource from now on."""
        return self._stack.enter_context(closing(Gauge(self.client, self.locate(resource), measure)))

    def _find_holder(self, lease: str) -> str:
        return str(at(self.client.find(lease), "spec", "holderIdentity") or "")

    def _choose_program(self, controllers: str) -> tuple[str, dict[str, object]]:
        if controllers == "scheduler":
            return SCHEDULER, {}
        flags: dict[str, object] = {"controllers": controllers, "use-service-account-credentials": "true"}
        return CONTROLLER_MANAGER, flags | {"flex-volume-plugin-dir": self._plane.guard.folder / "plugins"}

    def _clear(self) -> None:
        for resource in RESOURCES:
            for value in self.list_objects(resource):
                self.remove(resource, name(value))
        for executable in EXECUTABLES:
            self.client.send("DELETE", LEASES.path(SYSTEM_NAMESPACE, executable))
