"""A real cloud-controller-manager in the surroundings that a trace of controllers assumes: three nodes and their instances."""

import time
from collections.abc import Mapping
from contextlib import ExitStack
from threading import Thread

from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK, Process, start_control_plane
from kubeproof.conformance.conform.real_replay.waiting import wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.serve.credentials import write_kubeconfig
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers import checker
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.cloud import create_cloud, set_cloud
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.names import ClusterObject
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.nodes import HEALTHY, make_ready_condition
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.steps import CONTENT_TYPES, MERGE
from kubeproof.impl.client.conditions import with_conditions
from kubeproof.impl.client.requests import NAMESPACES, NODES, SERVICES, Object
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.cloud import USER_AGENT
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER
from tools.real_cluster.cloud_server import MANAGER_FLAGS, CloudServer

NAMESPACE = "demo"
PATHS = {"Node": NODES.path(""), "Service": SERVICES.path(NAMESPACE)}
QUIET_S = 3
"""This is longer than each period of the manager."""
LIFECYCLE_FLAGS = {
    "controllers": "node-lifecycle-controller",
    "node-monitor-period": "500ms",
    "node-monitor-grace-period": "1h",  # No kubelet sends heartbeats.
    "node-eviction-rate": 2,
}


class CloudCluster:
    """Starts the components, which end with the `stack`. The manager has further `flags`."""

    def __init__(self, stack: ExitStack, flags: Mapping[str, object]) -> None:
        self._stack = stack
        self._plane = stack.enter_context(start_control_plane(1, Limits()))
        self.client = self._plane.client
        self.server = stack.enter_context(CloudServer(create_cloud(checker.NODES)))
        Thread(target=self.server.serve_forever, daemon=True).start()
        stack.callback(self.server.shutdown)
        self.client.require("POST", NAMESPACES.path(""), {"metadata": {"name": NAMESPACE}})
        for number in range(1, checker.NODES + 1):
            spec = {"podCIDR": f"10.244.{number}.0/24", "providerID": f"demo://node-{number}"}
            self._register({"name": f"node-{number}", "labels": {"topology.kubernetes.io/zone": "zone-a"}, "spec": spec})
        self._start(CONTROLLER_MANAGER, LIFECYCLE_FLAGS)
        self._manager = self._start(USER_AGENT, {**MANAGER_FLAGS, "provider-port": self.server.server_port, **flags})
        wait_for(self._has_routes, "the first routes", Limits())

    def perform(self, action: Object) -> None:
        """Perform an action of a trace. Raises Inconclusive if its request is rejected."""
        match action:
            case {"do": "cloud", "set": given}:
                with self.server.lock:
                    set_cloud(self.server.cloud, 0, given)
            case {"do": "wait", "seconds": seconds}:
                time.sleep(seconds)
            case {"do": "create", "object": value}:
                self.client.require("POST", PATHS[value["kind"]], value | {"apiVersion": "v1"})
            case {"do": "patch", "kind": kind, "name": name, "patch": patch}:
                path = f"{PATHS[kind]}/{name}/{action.get('subresource', '')}".rstrip("/")
                self.client.require("PATCH", path, patch, CONTENT_TYPES.get(action.get("type", ""), MERGE))
            case {"do": "delete", "kind": kind, "name": name}:
                self.client.require("DELETE", f"{PATHS[kind]}/{name}")
            case {"do": "node", "registers": True}:
                self._register(action)
            case {"do": "node", "name": name, "kubelet": "returns" | "not ready" as state}:
                report = _make_report(is_ready=state == "returns")
                self.client.require("PATCH", f"{NODES.path('', name)}/status", report, CONTENT_TYPES["strategic"])
            case _:
                raise ValueError(f"unsupported action: {action}")

    def converge(self) -> list[ClusterObject]:
        """Return the objects once neither they nor the cloud change any more."""
        previous = None
        since = time.monotonic()
        while True:
            self._manager.require_running()
            lists = {kind: self.client.require("GET", path)["items"] for kind, path in PATHS.items()}
            if (current := (lists, self.server.cloud.state)) != previous:
                previous, since = current, time.monotonic()
            if time.monotonic() - since >= QUIET_S:
                return [ClusterObject(kind, value) for kind, values in lists.items() for value in values]
            time.sleep(0.5)

    def _has_routes(self) -> bool:
        self._manager.require_running()
        return bool(self.server.cloud.state.resources.routes)

    def _register(self, action: Object) -> None:
        metadata = {"name": action["name"], "labels": {"kubernetes.io/hostname": action["name"]} | action.get("labels", {})}
        spec = {"taints": action.get("taints", [])} | action.get("spec", {})
        self.client.require("POST", NODES.path(""), {"metadata": metadata, "spec": spec} | _make_report(is_ready=True))

    def _start(self, executable: str, flags: Mapping[str, object]) -> Process:
        kubeconfig = self._plane.guard.folder / f"{executable}.kubeconfig"
        servers = {"real": f"https://{LOOPBACK}:{self.client.pool.port}"}
        write_kubeconfig(kubeconfig, servers, self._plane.identity.certificate, self.client.token)
        common = {"kubeconfig": kubeconfig, "secure-port": 0, "leader-elect": "false"}
        with defer_signals():
            process = Process(self._plane.guard, executable, {**common, **flags})
            self._stack.callback(process.kill)
        return process


def _make_report(*, is_ready: bool) -> Object:
    return with_conditions({"status": {}}, (make_ready_condition(is_ready=is_ready), *HEALTHY), timestamp(time.time()))
