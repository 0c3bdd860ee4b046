"""Records the lists and watch events of a running cluster, from each of its API servers. It only reads.

The result is a folder with one NDJSON file for each server, which `kubeproof check` verifies like the cluster's other logs. It
needs only a kubeconfig, with a context for each API server, and no access to audit logs.

This module checks that the contexts belong to one cluster, runs a thread for each resource and server (stream.py), and reports
missing permissions and incomplete streams.
"""

import os
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from functools import partial
from io import FileIO
from pathlib import Path
from queue import Empty, SimpleQueue
from threading import Lock, Thread
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.conformance.record.kubernetes.kubeconfig import Access, read_kubeconfig
from kubeproof.conformance.record.kubernetes.stream import ACCEPT, FORBIDDEN, Rejected, Stream, format_now, require_success
from kubeproof.conformance.record.output import CannotBeWritten, open_output_option
from kubeproof.conformance.run.disk.output_kinds import WATCHES
from kubeproof.conformance.run.disk.replacing import Output, require_replaceable
from kubeproof.conformance.run.process.interruption import interrupt_on_signals
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import decode_document

PATHS = {
    "pods": "/api/v1/pods",
    "nodes": "/api/v1/nodes",
    "services": "/api/v1/services",
    "namespaces": "/api/v1/namespaces",
    "resourcequotas": "/api/v1/resourcequotas",
    "events": "/api/v1/events",
    "leases": "/apis/coordination.k8s.io/v1/leases",
    "replicasets": "/apis/apps/v1/replicasets",
    "deployments": "/apis/apps/v1/deployments",
    "statefulsets": "/apis/apps/v1/statefulsets",
    "endpointslices": "/apis/discovery.k8s.io/v1/endpointslices",
}
"""The recorded resources. Secrets and ConfigMaps are deliberately not among them."""
OF_WHOLE_CLUSTER = {
    "endpoints": "/api/v1/endpoints",
    "persistentvolumeclaims": "/api/v1/persistentvolumeclaims",
    "persistentvolumes": "/api/v1/persistentvolumes",
    "replicationcontrollers": "/api/v1/replicationcontrollers",
    "controllerrevisions": "/apis/apps/v1/controllerrevisions",
    "daemonsets": "/apis/apps/v1/daemonsets",
    "cronjobs": "/apis/batch/v1/cronjobs",
    "jobs": "/apis/batch/v1/jobs",
    "poddisruptionbudgets": "/apis/policy/v1/poddisruptionbudgets",
    "storageclasses": "/apis/storage.k8s.io/v1/storageclasses",
}
"""The further resources that the rules about a whole cluster read."""
ENDING_S = 5.0
"""The streams get this time to end. One that still waits for a response is left behind."""
DENIALS_S = 1.0
"""After one resource was denied, the others get this time, so that one message names all."""
BUSY = (429, 503)
ATTEMPTS = 5


class RecordingSummary(NamedTuple):
    """The servers, by the names of their contexts, the number of lines, and a sentence for each server that lacks resources."""

    servers: tuple[str, ...]
    lines: int
    gaps: tuple[str, ...]


def record(
    kubeconfig: str | None,
    out: str,
    seconds: float | None,
    contexts: Sequence[str] = (),
    *,
    all_fields: bool = False,
    whole_cluster: bool = False,
) -> RecordingSummary:
    """Record until a signal, or for some seconds, into a folder with a file for each server. Raises InvalidInput."""
    servers = [read_kubeconfig(kubeconfig, context) for context in dict.fromkeys(contexts)] or [read_kubeconfig(kubeconfig)]
    _require_one_cluster(servers)
    try:
        Path(out).mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise InvalidInput("--out", None, f"{out}: cannot be written: {error.strerror}") from None
    paths = PATHS | OF_WHOLE_CLUSTER if whole_cluster else PATHS
    make_stream = partial(Stream, all_fields=all_fields or whole_cluster, needs_numbers=not whole_cluster)
    with ExitStack() as files, interrupt_on_signals():
        logs = [files.enter_context(closing(_Log(name, out))) for name in _generate_file_names(servers)]
        streams = {
            access: {
                resource: make_stream(Client(access), path, partial(log.write, resource)) for resource, path in paths.items()
            }
            for access, log in zip(servers, logs, strict=True)
        }
        _run([stream for by_resource in streams.values() for stream in by_resource.values()], seconds)
        if whole_cluster:  # A watch that is cut writes no line, and the last silence would have no end.
            logs[0].write("", "END", {})
    for access, by_resource in streams.items():
        _require_permissions(access, by_resource)
    gaps = tuple(gap for access, by_resource in streams.items() if (gap := _describe_gap(access, by_resource)))
    for access, by_resource in streams.items():
        if unwatched := ", ".join(resource for resource, stream in by_resource.items() if stream.lacks_watches):
            gaps += (f"{access.name}: each watch ends immediately, so no change is recorded of {unwatched}",)
    return RecordingSummary(tuple(access.name for access in servers), sum(log.lines for log in logs), gaps)


def _require_one_cluster(servers: Sequence[Access]) -> None:
    """Raise InvalidInput unless all servers respond and belong to one cluster.

    Different clusters may share a CA and an address, so this compares the UID of the namespace kube-system.
    """
    first, *others = servers
    if not others:
        _fetch_uid(first, "/version")
        return
    uids = {access: _fetch_uid(access, "/api/v1/namespaces/kube-system") for access in servers}
    for other in others:
        if not uids[first] or uids[other] != uids[first]:
            shown = f"kube-system has the uids {uids[first] or 'none'} and {uids[other] or 'none'}"
            raise InvalidInput("--context", None, f"{first.name} and {other.name} are different clusters: {shown}")


def _fetch_uid(access: Access, path: str) -> str:
    """Get an object before the recording begins, and return its uid if it has one."""
    with closing(Client(access)) as client:
        for attempts_left in reversed(range(ATTEMPTS)):
            try:
                with client.request("GET", path, ACCEPT) as response:
                    require_success(response)
                    return decode_document(response.read()).metadata.uid
            except Rejected as rejected:
                problem = rejected
            if problem.code not in BUSY or not attempts_left:
                break
            time.sleep(min(max(problem.wait_s, 1), 60))
    raise InvalidInput(access.url, None, f"expected an API server that responds to GET {path}, got {problem}")


def _generate_file_names(servers: Sequence[Access]) -> Iterator[str]:
    """Yield a unique name for each server that is safe in a file name. The contexts of EKS have colons and slashes."""
    taken: set[str] = set()
    for access in servers:
        name = "".join(character if character.isalnum() or character in "-." else "_" for character in access.name)[-100:]
        while name.lower() in taken:
            name += "_"
        taken.add(name.lower())
        yield name


def _run(streams: Sequence[Stream], seconds: float | None) -> None:
    """Run the streams until the time is up, a signal arrives, or a resource is denied. Raises what a stream has raised."""
    end = None if seconds is None else time.monotonic() + seconds
    ended: SimpleQueue[Stream | Exception] = SimpleQueue()

    def run(stream: Stream) -> None:
        try:
            stream.run(end)
            ended.put(stream)
        except Exception as error:
            ended.put(error)

    threads = [Thread(target=run, args=(stream,), daemon=True) for stream in streams]
    try:
        with suppress(KeyboardInterrupt, Empty):
            for thread in threads:
                thread.start()
            deadline = end
            for _ in streams:
                result = ended.get(timeout=None if deadline is None else max(0.0, deadline - time.monotonic()))
                if isinstance(result, CannotBeWritten):
                    raise InvalidInput("--out", None, str(result))
                if isinstance(result, Exception):
                    raise result
                if result.is_denied:
                    deadline = time.monotonic() + DENIALS_S
    finally:
        for stream in streams:
            stream.stop()
        deadline = time.monotonic() + ENDING_S
        for thread in filter(Thread.is_alive, threads):
            thread.join(max(0.0, deadline - time.monotonic()))


def _require_permissions(access: Access, streams: Mapping[str, Stream]) -> None:
    denied = {resource: stream for resource, stream in streams.items() if stream.is_denied}
    if not denied:
        return
    problem = next(iter(denied.values())).problem
    if isinstance(problem, Rejected) and problem.code == FORBIDDEN:
        advice = "bind the user to a ClusterRole with the verbs list and watch for them"
    else:
        advice = "the credentials are not accepted; log in again"
    raise InvalidInput(access.url, None, f"may not read {', '.join(denied)} ({problem}): {advice}")


def _describe_gap(access: Access, streams: Mapping[str, Stream]) -> str | None:
    """Name the resources that were never listed, or whose watch was broken at the end."""
    lacking = {resource: stream.problem for resource, stream in streams.items() if stream.problem or not stream.has_listed}
    if not lacking:
        return None
    reason = next(filter(None, lacking.values()), "the time was up before the end of the list")
    return f"{access.name}: not recorded to the end: {', '.join(lacking)} ({reason})"


class _Log:
    """The file of one server, to which all of its streams write."""

    def __init__(self, server: str, folder: str) -> None:
        self.lines = 0
        self._server = server
        path = str(Path(folder) / f"watch-{server}.ndjson")
        require_replaceable([Output("--out", path, WATCHES)])
        self._file: FileIO = open_output_option("--out", path)
        self._lock = Lock()
        with suppress(OSError):  # not all file systems have modes
            os.fchmod(self._file.fileno(), 0o600)

    def write(self, resource: str, kind: str, fields: Mapping[str, Any]) -> None:
        """Write a line with the present time. Raises CannotBeWritten."""
        line = msgspec.json.encode({"kind": kind, "stream": f"{self._server}/{resource}", "t": format_now(), **fields})
        with self._lock:
            if self._file.closed:  # the stream was left behind
                return
            self.lines += 1
            try:
                self._file.write(line + b"\n")
            except OSError as error:
                raise CannotBeWritten(f"{self._file.name}: cannot be written: {error.strerror}") from None

    def close(self) -> None:
        """Close the file after the line that is being written."""
        with self._lock:
            self._file.close()
