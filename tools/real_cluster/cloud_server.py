"""Serves the simulated cloud to the provider of cloud_manager/, on loopback."""

import json
from collections.abc import Callable
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Lock
from typing import Any, get_args

from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers import checker
from kubeproof.impl.cloud import Cloud, calls
from kubeproof.impl.cloud.cloud import Refusal
from kubeproof.impl.cloud.resources import Balancer, Instance

MANAGER_FLAGS = {
    "cloud-provider": "demo",
    "allocate-node-cidrs": "true",
    "cluster-cidr": checker.RECORDED_WITH.cluster_cidr,
    "route-reconciliation-period": "2s",
    "node-status-update-frequency": "2s",
    "node-monitor-period": "1s",
}
Call = calls.Read | calls.Change
CALLS = {f"/{kind.__name__}": kind for kind in (*get_args(Call), calls.InstanceExists, calls.InstanceShutdown)}


class CloudServer(ThreadingHTTPServer):
    """Each call is atomic. Replace `receive` to delay one."""

    def __init__(self, cloud: Cloud) -> None:
        super().__init__((LOOPBACK, 0), _Handler)
        self.cloud = cloud
        self.lock = Lock()
        self.receive: Callable[[Call], Any] = self.apply

    def apply(self, call: Call) -> Any:
        """Return the result of a call, or a Refusal."""
        with self.lock:
            result = self.cloud.answer(call, 0)
            resources = self.cloud.state.resources
        if isinstance(call, calls.UpdateLoadBalancer) and not calls.GetLoadBalancer(call.service).read(resources):
            return Refusal("no such load balancer")
        return result


class _Handler(BaseHTTPRequestHandler):
    server: CloudServer

    def do_POST(self) -> None:
        given = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        fields: dict[str, Any] = {name: tuple(value) if isinstance(value, list) else value for name, value in given.items()}
        call = CALLS[self.path](**fields)
        result = self.server.receive(call)
        if isinstance(result, Refusal):
            self.send_response_only(HTTPStatus.SERVICE_UNAVAILABLE, result.message)
            self.end_headers()
            return
        self.send_response_only(HTTPStatus.OK)
        self.end_headers()
        self.wfile.write(json.dumps(_encode_result(call, result)).encode())


def _encode_result(call: Call, result: Any) -> object:
    """Return a result in the types of k8s.io/cloud-provider."""
    match call, result:
        case calls.ListRoutes(), routes:
            return [
                {"TargetNode": route.node, "DestinationCIDR": route.cidr, "Blackhole": route.is_blackhole} for route in routes
            ]
        case calls.EnsureLoadBalancer(), ingress:
            return {"ingress": ingress}
        case _, Balancer():
            return {"ingress": [{"ip": result.address}]}
        case _, Instance():
            return {
                "ProviderID": result.provider_id,
                "InstanceType": result.type,
                "Zone": result.zone,
                "Region": result.region,
                "NodeAddresses": [address._asdict() for address in result.list_addresses()],
                "AdditionalLabels": dict(result.labels),
                "Shutdown": result.is_shut_down,
            }
    return None
