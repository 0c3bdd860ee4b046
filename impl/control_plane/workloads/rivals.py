"""Rivals: clients that race for one object, each at another API server.

They use the ports of the servers instead of the load balancer, so that they also reach a server that is cut off.
"""

from collections.abc import Callable, Generator
from functools import partial
from itertools import count

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.informer import NEWEST_STATE
from kubeproof.impl.client.process import named
from kubeproof.impl.client.requests import NODES, PODS, Object, create, delete_by_name, get, replace
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.manifests import pod_spec
from kubeproof.impl.control_plane.people import OK_CODES
from kubeproof.impl.sim.streams import Stream

RETRY_MS = 500
ROUND_MS = 1000, 3000
"""The time between two pods of the workload."""
BEGIN_MS, END_MS = 5000, 60_000
CONFLICT = 409

Script = Generator[Request, Response]


def is_final(response: Response) -> bool:
    """Whether a response tells the outcome. After 429 or 5xx a client tries again."""
    return response.code != 429 and response.code < 500


class Clients:
    """Runs scripts, which get only final responses. `responses` has who was told which code for which method of writing."""

    def __init__(self, cluster: Cluster) -> None:
        self.responses: list[tuple[str, str, int]] = []
        self._cluster = cluster
        self._running = 0

    @property
    def is_done(self) -> bool:
        """Whether all scripts have ended."""
        return not self._running

    def run(self, who: str, server: int, script: Script) -> None:
        """Start a script at the API server with an index. It repeats a failed read there, and a write at the next one."""
        self._running += 1
        self._resume(who, server, script, None)

    def read_everywhere(self, path: str) -> None:
        """Read an object or a collection at each API server."""
        for server in range(len(self._cluster.ports)):
            self.run("reader", server, send(get(path)))

    def bind_pods(self, server: int, application: str, node: str, then: Callable[[], object]) -> None:
        """Race the scheduler for the pods of an application, for as long as one watch lasts. Call `then` after each attempt."""

        def bind(pod: Object) -> Script:
            metadata = {key: pod["metadata"][key] for key in ("name", "uid")}
            target = {"kind": "Node", "name": node}
            yield create(f"{PODS.path('default', metadata['name'])}/binding", {"metadata": metadata, "target": target})
            then()

        def take_events(response: Response) -> None:
            for event in response.body.take(""):
                if event.type == "ADDED":
                    self.run("rival-scheduler", server, bind(event.object))

        def follow(response: Response) -> None:
            if response.code in OK_CODES:
                response.body.notify = partial(take_events, response)

        unbound = f"labelSelector=app={application}&fieldSelector=spec.nodeName="
        self._ask(
            "rival-scheduler", server, Request.to("GET", f"{PODS.path('default')}?watch=1&{unbound}&{NEWEST_STATE}"), follow
        )

    def _ask(self, who: str, server: int, request: Request, then: Callable[[Response], object]) -> None:
        ports = self._cluster.ports
        ports[server % len(ports)].ask(named(request, who), then)

    def _resume(self, who: str, server: int, script: Script, response: Response | None) -> None:
        try:
            request = next(script) if response is None else script.send(response)
        except StopIteration:
            self._running -= 1
        else:
            self._send(who, server, script, request)

    def _send(self, who: str, server: int, script: Script, request: Request) -> None:
        is_write = request.method != "GET"

        def take(response: Response) -> None:
            if is_write:
                self.responses.append((who, request.method, response.code))
            if is_final(response):
                self._resume(who, server, script, response)
            else:
                is_lost = self._cluster.ports[server % len(self._cluster.ports)].machine.is_lost
                self._cluster.world.after(RETRY_MS, self._send, who, server + (is_write or is_lost), script, request)

        self._ask(who, server, request, take)


def send(request: Request, then: Callable[[], object] = lambda: None) -> Script:
    """Send one request, and call `then` when its outcome is known."""
    yield request
    then()


def annotate(path: str, key: str) -> Script:
    """Add an annotation by reading and replacing an object, until that meets no conflict."""
    while (found := (yield get(path))).code in OK_CODES:
        metadata = found.body["metadata"]
        annotations = (metadata.get("annotations") or {}) | {key: "yes"}
        if (yield replace(path, found.body | {"metadata": metadata | {"annotations": annotations}})).code != CONFLICT:
            return


def make_pod(name: str, application: str) -> Object:
    """Return a pod that needs no CPU, so that a rival's binding takes no room from other pods."""
    return {"metadata": {"name": name, "labels": {"app": application}}, "spec": pod_spec("0")}


def compete(cluster: Cluster, stream: Stream) -> None:
    """Create one pod after the other. Two schedulers bind it, two writers annotate it, and each API server is read meanwhile."""
    clients = Clients(cluster)
    numbers = count(1)

    def live(name: str, server: int) -> Script:
        path = PODS.path("default", name)
        node = cluster.nodes[0].name
        # Nothing validates a binding, and the node may not have registered yet, or have been deleted by another workload.
        if (yield get(NODES.path("", node))).code in OK_CODES:
            clients.bind_pods(server + 1, name, node, partial(clients.read_everywhere, path))
        yield create(PODS.path("default"), make_pod(name, name))
        clients.read_everywhere(PODS.path("default"))
        clients.run("second-writer", server + 2, annotate(path, "second"))
        yield from annotate(path, "first")
        yield delete_by_name(path)

    def begin_round() -> None:
        clients.run("first-writer", server := stream.below(len(cluster.ports)), live(f"raced-{next(numbers)}", server))
        if cluster.world.now_ms < END_MS:
            cluster.world.after(stream.between(*ROUND_MS), begin_round)

    cluster.world.after(BEGIN_MS, begin_round)
