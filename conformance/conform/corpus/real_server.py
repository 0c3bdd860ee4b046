"""A real etcd and kube-apiserver for one batch, behind a proxy through which the components reach them."""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import partial
from threading import Condition, Thread

import msgspec
from urllib3 import Timeout
from urllib3.exceptions import HTTPError

from kubeproof.conformance.conform.corpus.traffic import Traffic
from kubeproof.conformance.conform.real_replay.client import JSON
from kubeproof.conformance.conform.real_replay.control_plane import REQUEST_S, ControlPlane, start_control_plane
from kubeproof.conformance.conform.real_replay.gate import get_version
from kubeproof.conformance.conform.real_replay.proxy import Handler, Proxy
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.conformance.record.kubernetes.client import stream_lines
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.corpus.case import SPAN_MAX_S
from kubeproof.conformance.systems.kubernetes.corpus.families import DISABLED_PLUGINS, get_path
from kubeproof.impl.apiserver.messages import Request, Response

FLAGS = {
    "disable-admission-plugins": ",".join(sorted(DISABLED_PLUGINS)),
    "default-unreachable-toleration-seconds": "300",
    "allow-privileged": "true",
}
STORE_FLAGS = ("--unsafe-no-fsync",)
ONLY_METADATA = f"{JSON};as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"


class RealServer:
    """The `Server` of a control plane that runs. It watches the kinds that are compared."""

    def __init__(self, plane: ControlPlane, traffic: Traffic, kinds: Sequence[str], stack: ExitStack) -> None:
        self.token = plane.client.token
        self.identity = plane.identity
        self.guard = plane.guard
        self._plane = plane
        self.url = stack.enter_context(closing(_Front(self, plane, traffic))).url
        self._watches = [stack.enter_context(closing(_Watch(plane, traffic, kind))) for kind in kinds]

    def send(self, request: Request) -> Response:
        """Send a request as the user. Raises Inconclusive."""
        return self._plane.client.send(
            request.method, request.url, request.body or None, request.headers.get("content-type", JSON)
        )

    def list_pids(self) -> list[int]:
        """Return the processes of etcd and the API server."""
        return self._plane.list_pids()

    def catch_up(self) -> None:
        """Wait for each watch. Raises Inconclusive."""
        for watch in self._watches:
            watch.catch_up()

    def start_components(self) -> None:
        """All components are programs."""

    def stop_components(self) -> None:
        """All components are programs."""


@contextmanager
def start_real_server(traffic: Traffic, kinds: Sequence[str], limits: Limits) -> Iterator[RealServer]:
    """Run the programs of the PATH during a block. Raises Inconclusive."""
    with start_control_plane(1, limits, FLAGS, STORE_FLAGS) as plane, ExitStack() as stack:
        yield RealServer(plane, traffic, kinds, stack)


class _Front(Proxy):
    def __init__(self, server: RealServer, plane: ControlPlane, traffic: Traffic) -> None:
        self.intercept = partial(traffic.intercept, read=server.send)
        self.traffic = traffic
        super().__init__(plane.client.pool, plane.make_tls_context(), _Handler)


class _Handler(Handler):
    server: _Front

    def _serve(self, body: bytes) -> None:
        request = Request.to(self.command, self.path, dict(self.headers), body)
        if response := self.server.intercept(request):
            self._respond(response.code, response.body)
        elif request.is_set("watch"):
            with self._forward(body) as stream:
                self._copy(stream)
        else:
            self._pass_on(request)

    def _pass_on(self, request: Request) -> None:
        """Unlike `_forward`, this keeps the connection to the server for the next request."""
        response = self.server.upstream.urlopen(
            self.command, self.path, request.body or None, self._select_headers(), redirect=False
        )
        self.server.traffic.changes += 1
        self.send_response(response.status)
        self.send_header("Content-Type", response.headers.get("Content-Type", JSON))
        self.send_header("Content-Length", str(len(response.data)))
        self.end_headers()
        self.wfile.write(response.data)


class _Metadata(msgspec.Struct, rename="camel"):
    uid: str = ""
    resource_version: str = ""


class _Listed(msgspec.Struct):
    metadata: _Metadata
    items: list[_Listed] | None = None


class _Watch:
    """Reports the writes to one kind in all namespaces."""

    def __init__(self, plane: ControlPlane, traffic: Traffic, kind: str) -> None:
        self._pool = plane.client.pool
        self._headers = {"Authorization": f"Bearer {plane.client.token}"}
        self._traffic = traffic
        self._kind = kind
        self._changed = Condition()
        self._versions: dict[str, int] = {}
        """The latest version of each object that exists, by its uid."""
        self._latest = 0
        path = f"{get_path(kind, '')}?watch=1&resourceVersion=0&timeoutSeconds={SPAN_MAX_S}"
        self._stream = self._pool.urlopen("GET", path, headers=self._headers, preload_content=False, timeout=Timeout(read=None))
        Thread(target=self._read, daemon=True).start()

    def catch_up(self) -> None:
        """Wait until the watch has delivered each write and each deletion that a consistent list shows. Raises Inconclusive."""
        try:
            response = self._pool.urlopen("GET", get_path(self._kind, ""), headers=self._headers | {"Accept": ONLY_METADATA})
            listed = msgspec.json.decode(response.data, type=_Listed)
            revision = int(listed.metadata.resource_version)
        except HTTPError, ValueError, msgspec.DecodeError:
            raise Inconclusive(f"the objects of the kind {self._kind} cannot be listed") from None
        versions = {item.metadata.uid: int(item.metadata.resource_version) for item in listed.items or ()}

        def has_caught_up() -> bool:
            deleted = [uid for uid, version in self._versions.items() if version <= revision and uid not in versions]
            return self._latest >= max(versions.values(), default=0) and not deleted

        with self._changed:
            if not self._changed.wait_for(has_caught_up, REQUEST_S):
                raise Inconclusive(f"the watch of the kind {self._kind} has fallen behind")

    def close(self) -> None:
        """End the watch."""
        with suppress(OSError, ValueError, RuntimeError):  # The server has ended it.
            self._stream.shutdown()

    def _read(self) -> None:
        with suppress(OSError, HTTPError), closing(self._stream):
            for line in stream_lines(self._stream):
                event = msgspec.json.decode(line)
                value = event["object"]
                if event["type"] == "ERROR":
                    return
                value["metadata"].pop("managedFields", None)
                self._traffic.note(self._kind, value, is_gone=event["type"] == "DELETED")
                with self._changed:
                    self._latest = max(self._latest, get_version(value))
                    self._versions[value["metadata"]["uid"]] = get_version(value)
                    if event["type"] == "DELETED":
                        del self._versions[value["metadata"]["uid"]]
                    self._changed.notify_all()
