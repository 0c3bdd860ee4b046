"""The simulated cloud with a real cloud-controller-manager, built from tools/real_cluster/cloud_manager/."""

from contextlib import ExitStack
from functools import cached_property
from threading import Thread

from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.cloud import create_cloud, set_cloud
from kubeproof.impl.client.requests import Object
from kubeproof.impl.cloud import USER_AGENT
from tools.real_cluster.cloud_server import MANAGER_FLAGS, CloudServer
from tools.real_cluster.cluster import RealCluster


class ManagedCloud:
    """Starts the manager from the PATH at the first change. It ends with the `stack`."""

    def __init__(self, stack: ExitStack, cluster: RealCluster) -> None:
        self._stack = stack
        self._cluster = cluster

    def change(self, given: Object) -> None:
        """Set the instances, or the calls that are refused."""
        with self._server.lock:
            set_cloud(self._server.cloud, 0, given)

    @cached_property
    def _server(self) -> CloudServer:
        server = self._stack.enter_context(CloudServer(create_cloud(0)))
        Thread(target=server.serve_forever, daemon=True).start()
        self._stack.callback(server.shutdown)
        self._cluster.start_client(USER_AGENT, {**MANAGER_FLAGS, "provider-port": server.server_port})
        return server
