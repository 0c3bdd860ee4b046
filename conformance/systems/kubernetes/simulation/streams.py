"""Logs the watch events that a simulated component receives, in the format of recorded watches.

That format (docs/kubernetes-logs.md) has LIST, WATCH and EVENT lines, and is the one that `kubeproof record` writes
for a real cluster. recording.py adds these lines to a simulation's trace, so that the same checker can verify what each
informer observed.
"""

from collections.abc import Callable, Hashable
from typing import Any

from kubeproof.impl.apiserver.watch import INITIAL_EVENTS_END, Event
from kubeproof.impl.client.times import micro_timestamp
from kubeproof.impl.control_plane.messages import Events
from kubeproof.impl.control_plane.program import Component

RESOURCES = "pods", "nodes", "services", "leases", "deployments", "replicasets", "endpointslices"
"""The collections that are recorded, if a component sees all of their objects."""
SELECTORS = "fieldSelector", "labelSelector"


class Streams:
    """Converts the watch events of one component to lines for `write`. The initial events of a watch become a LIST."""

    def __init__(self, component: Component, write: Callable[[dict[str, Any]], object]) -> None:
        self._component = component
        self._write = write
        self._watches: dict[Hashable, int] = {}
        """The watches that have begun, by connection, server and number of the request."""
        self._initial: dict[Hashable, list[Event]] = {}
        self._streams: dict[Hashable, str] = {}
        """The name of the stream of each watch."""
        self._servers: dict[str, list[str]] = {}
        """For each resource, the servers from which its informer has received events, one after the other."""

    def take(self, request: Any, message: Events) -> None:
        """Take the next events of a watch."""
        resource = request.path.rpartition("/")[2]
        if resource not in RESOURCES or any(selector in request.query for selector in SELECTORS):
            return
        if request.query.keys().isdisjoint(("resourceVersion", "sendInitialEvents")):
            return  # Such a watch begins with the present objects, and nothing marks their end.
        component = self._component
        key = component.connection, message.sender, message.number
        if key not in self._streams:
            self._streams[key] = self._choose_stream(message.sender, resource)
        base = {"stream": self._streams[key], "t": micro_timestamp(component.machine.wall)}
        if key not in self._watches and "sendInitialEvents" not in request.query:
            self._start_watch(key, base, request.query["resourceVersion"])
        for event in message.events:
            if key in self._watches:
                self._write({"kind": "EVENT", **base, "watch": self._watches[key], "type": event.type, "object": event.object})
                continue
            metadata = event.object["metadata"]
            if event.type == "BOOKMARK" and INITIAL_EVENTS_END.keys() <= metadata.get("annotations", {}).keys():
                items = [initial.object for initial in self._initial.pop(key, [])]
                version = metadata["resourceVersion"]
                self._write({"kind": "LIST", **base, "param_resourceVersion": "", "resourceVersion": version, "items": items})
                self._start_watch(key, base, version)
            else:
                self._initial.setdefault(key, []).append(event)

    def _choose_stream(self, server: str, resource: str) -> str:
        """Return the name of the stream that a new watch belongs to.

        A stream has all changes since its start. An informer that returns to a server has received some of them from another
        one, so it starts a new stream.
        """
        servers = self._servers.setdefault(resource, [])
        if servers[-1:] != [server]:
            servers.append(server)
        name = f"{server}/{resource}/{self._component.name}"
        visit = servers.count(server)
        return name if visit == 1 else f"{name}/{visit}"

    def _start_watch(self, key: Hashable, base: dict[str, Any], version: str) -> None:
        self._watches[key] = len(self._watches) + 1
        self._write({"kind": "WATCH", **base, "watch": self._watches[key], "resourceVersion": version})
