"""A small control plane that writes the logs of a short story, in which everything is right."""

from __future__ import annotations

import copy
import json
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

BEGIN = datetime(2026, 1, 1, tzinfo=UTC)
STEP_S = 10
"""The time between two requests: more than clocks may differ."""
RESOURCES = ("leases", "nodes", "pods", "resourcequotas", "services")
SERVERS = ("a1", "a2")


def time(seconds: float) -> str:
    return (BEGIN + timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


class Logs:
    """The audit log of a server, and recorded watches of two. Each is a list of lines."""

    def __init__(self) -> None:
        self.now, self.revision = 0, 100
        self.objects: dict[tuple[str, str], dict[str, Any]] = {}
        self.audit: list[Any] = []
        self.watches: list[Any] = []
        for stream in self.streams():
            self.watches.append(
                {"kind": "LIST", "stream": stream, "t0": time(0), "t": time(0), "resourceVersion": "100", "items": []}
            )
            self.watches.append({"kind": "WATCH", "stream": stream, "t": time(0), "watch": 1, "resourceVersion": "100"})

    @staticmethod
    def streams() -> list[str]:
        return [f"{server}/{resource}" for server in SERVERS for resource in RESOURCES]

    def write(self, user: str, resource: str, name: str, **parts: Any) -> None:
        """Create or update an object."""
        self.now, self.revision = self.now + STEP_S, self.revision + 1
        namespace, _, short = name.partition("/")
        before = self.objects.get((resource, name))
        uid = before["metadata"]["uid"] if before else f"uid-{resource}-{name}-{self.revision}"
        metadata = {"name": short, "namespace": namespace, "uid": uid, "resourceVersion": str(self.revision)}
        now = {"metadata": metadata, **parts}
        sent = {"resourceVersion": before["metadata"]["resourceVersion"]} if before else {}
        self._answer(user, "update" if before else "create", resource, name, 200, now, sent)
        self._show("MODIFIED" if before else "ADDED", resource, now)
        self.objects[resource, name] = now

    def touch(self, user: str, resource: str, name: str) -> None:
        """Patch an object with what it has already: the answer has the version of the last change."""
        self.now += STEP_S
        self._answer(user, "patch", resource, name, 200, self.objects[resource, name], {})

    def bind(self, user: str, name: str, node: str) -> None:
        """Bind a pod."""
        pod = self.objects["pods", name]
        self.now, self.revision = self.now + STEP_S, self.revision + 1
        request = {"target": {"name": node}}
        self._answer(user, "create", "pods", name, 201, {"status": "Success"}, {"subresource": "binding"}, request)
        metadata = {**pod["metadata"], "resourceVersion": str(self.revision)}
        self.objects["pods", name] = {"metadata": metadata, "spec": {"nodeName": node}}
        self._show("MODIFIED", "pods", self.objects["pods", name])

    def delete(self, user: str, resource: str, name: str) -> None:
        """Delete an object at once, and only if it has the expected uid."""
        gone = self.objects.pop((resource, name))
        self.now, self.revision = self.now + STEP_S, self.revision + 1
        gone = {**gone, "metadata": {**gone["metadata"], "resourceVersion": str(self.revision)}}
        self._answer(user, "delete", resource, name, 200, gone, {}, {"preconditions": {"uid": gone["metadata"]["uid"]}})
        self._show("DELETED", resource, gone)

    def read(self, user: str, resource: str, name: str = "") -> None:
        """Get an object, or list all."""
        self.now += STEP_S
        listed = {"metadata": {"resourceVersion": str(self.revision)}}
        self._answer(user, "get" if name else "list", resource, name, 200, self.objects[resource, name] if name else listed, {})

    def bookmarks(self) -> None:
        """All watches have shown everything."""
        for stream in self.streams():
            object_ = {"metadata": {"resourceVersion": str(self.revision)}}
            self.watches.append({"kind": "EVENT", "stream": stream, "watch": 1, "type": "BOOKMARK", "object": object_})

    def reconnect(self, server: str) -> None:
        """The watches of a server end, and continue from the last version."""
        for stream in [stream for stream in self.streams() if stream.startswith(server)]:
            seen = [line for line in self.watches if line["stream"] == stream and line["kind"] == "EVENT"]
            version = seen[-1]["object"]["metadata"]["resourceVersion"] if seen else "100"
            self.watches.append({"kind": "WATCH", "stream": stream, "t": time(self.now), "watch": 2, "resourceVersion": version})

    def lease(self, user: str, name: str, holder: str, seconds: int = 15) -> None:
        spec = {"holderIdentity": holder, "leaseDurationSeconds": seconds, "renewTime": time(self.now + STEP_S)}
        elected = {} if name.startswith("kube-node-lease/") else {"leaseTransitions": 0}
        self.write(user, "leases", name, spec=spec | elected)

    def save(self, folder: Path) -> Path:
        """Write a folder that can be checked."""
        for name, lines in (("audit.log", self.audit), ("watches.ndjson", self.watches)):
            (folder / name).write_text("".join(json.dumps(line) + "\n" for line in lines))
        return folder

    def _answer(
        self, user: str, verb: str, resource: str, name: str, code: int, answer: Any, reference: Any, request: Any = None
    ) -> None:
        namespace, _, short = name.partition("/")
        uid = self.objects[resource, name]["metadata"]["uid"] if (resource, name) in self.objects else ""
        self.audit.append(
            {
                "auditID": str(len(self.audit)),
                "stage": "ResponseComplete",
                "requestURI": "/",
                "verb": verb,
                "user": {"username": user},
                "objectRef": {"resource": resource, "namespace": namespace, "name": short, "uid": uid, **reference},
                "responseStatus": {"code": code},
                "requestObject": request or {},
                "responseObject": copy.deepcopy(answer),
                "requestReceivedTimestamp": time(self.now),
                "stageTimestamp": time(self.now + 1),
            }
        )

    def _show(self, type_: str, resource: str, object_: Any) -> None:
        for server in SERVERS:
            line = {"kind": "EVENT", "stream": f"{server}/{resource}", "watch": 1, "type": type_, "object": object_}
            self.watches.append(line)


LEASE = "kube-system/kube-scheduler"


def story() -> Logs:
    """Nodes, a quota, Services, pods that are bound and deleted, and schedulers that follow each other."""
    logs = Logs()
    for node in ("node-1", "node-2"):
        logs.write("kubelet", "nodes", f"/{node}", spec={})
        logs.lease("kubelet", f"kube-node-lease/{node}", node, 40)
    logs.write("admin", "resourcequotas", "team/q", status={"hard": {"pods": "2"}, "used": {"pods": "0"}})
    logs.write("admin", "services", "team/web", spec={"clusterIP": "10.0.0.1"})
    logs.write("admin", "services", "team/db", spec={"clusterIP": "10.0.0.2"})
    logs.lease("scheduler-1", LEASE, "one")
    for number, pod in enumerate(("team/a", "team/b"), 1):
        logs.write("apiserver", "resourcequotas", "team/q", status={"hard": {"pods": "2"}, "used": {"pods": str(number)}})
        logs.write("admin", "pods", pod, spec={})
        logs.bind("scheduler-1", pod, "node-1")
    logs.read("admin", "pods")
    logs.lease("scheduler-1", LEASE, "one")
    logs.lease("scheduler-1", LEASE, "")
    logs.lease("scheduler-2", LEASE, "two")
    logs.read("admin", "pods", "team/a")
    logs.lease("scheduler-3", LEASE, "three")  # after 20 s
    logs.delete("admin", "pods", "team/a")
    logs.write("admin", "pods", "team/c", spec={})
    logs.bind("scheduler-3", "team/c", "node-2")
    logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    logs.bookmarks()
    logs.write("admin", "services", "team/web", spec={"clusterIP": "10.0.0.1"})
    logs.read("admin", "services")
    return logs
