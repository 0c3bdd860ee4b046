"""A small control plane that writes the logs of a short history, in which everything is right."""

import copy
import json
from datetime import UTC, datetime, timedelta

BEGIN = datetime(2026, 1, 1, tzinfo=UTC)
STEP_S = 10
"""The time between two requests: more than clocks may differ."""
RESOURCES = ("leases", "nodes", "pods", "resourcequotas", "services")
SERVERS = ("a1", "a2")
METHODS = {"create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE", "get": "GET", "list": "GET"}
LEASE = "kube-system/kube-scheduler"
MESSAGES = {
    "NotFound": '{} "{}" not found',
    "AlreadyExists": '{} "{}" already exists',
    "Conflict": 'Operation cannot be fulfilled on {} "{}": the object has been modified',
    "Forbidden": '{} "{}" is forbidden',
}


def time(seconds):
    return (BEGIN + timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def pod_spec(cpu="400m", **more):
    return {"containers": [{"name": "main", "resources": {"requests": {"cpu": cpu}}}], **more}


class Logs:
    """The audit log of a server, recorded watches of two, etcd's events, and the log of the client `admin`: lists of lines."""

    def __init__(self):
        self.now, self.revision = 0, 100
        self.objects = {}
        self.audit, self.watches, self.client = [], [], []
        self.etcd = [{"kind": "WATCH", "from_revision": 101}]
        self._created = {}
        for stream in self.streams():
            self.watches.append(
                {"kind": "LIST", "stream": stream, "t0": time(0), "t": time(0), "resourceVersion": "100", "items": []}
            )
            self.watches.append({"kind": "WATCH", "stream": stream, "t": time(0), "watch": 1, "resourceVersion": "100"})

    @staticmethod
    def streams():
        return [f"{server}/{resource}" for server in SERVERS for resource in RESOURCES]

    def write(self, user, resource, name, *, verb="update", metadata=None, **parts):
        """Create, update or patch an object. `metadata` is added to what it has."""
        before = self.objects.get((resource, name))
        self.now, self.revision = self.now + STEP_S, self.revision + 1
        namespace, _, short = name.partition("/")
        new = {
            "name": short,
            "namespace": namespace,
            "uid": f"uid-{resource}-{name}-{self.revision}",
            "creationTimestamp": time(self.now),
        }
        kept = before["metadata"] if before else new
        generation = kept.get("generation", 0) + (not before or before.get("spec") != parts.get("spec"))
        now = {"metadata": {**kept, "generation": generation, "resourceVersion": str(self.revision), **(metadata or {})}, **parts}
        sent = {"resourceVersion": kept["resourceVersion"]} if before else {}
        body = {"metadata": {**sent, **(metadata or {})}, **parts}
        reference = (sent if verb == "update" else {}) | (
            {"subresource": "status"} if before and list(parts) == ["status"] else {}
        )
        self._respond(user, verb if before else "create", resource, name, 200 if before else 201, now, body, reference)
        self._store("MODIFIED" if before else "ADDED", resource, name, now)

    def touch(self, user, resource, name):
        """Patch an object with what it has already: the response has the version of the last change."""
        self.now += STEP_S
        self._respond(user, "patch", resource, name, 200, self.objects[resource, name])

    def bind(self, user, name, node):
        pod = self.objects["pods", name]
        self.now, self.revision = self.now + STEP_S, self.revision + 1
        self._respond(
            user, "create", "pods", name, 201, {"status": "Success"}, {"target": {"name": node}}, {"subresource": "binding"}
        )
        metadata = {**pod["metadata"], "resourceVersion": str(self.revision)}
        self._store("MODIFIED", "pods", name, {**pod, "metadata": metadata, "spec": {**pod.get("spec", {}), "nodeName": node}})

    def delete(self, user, resource, name, *, with_status=False):
        """Delete an object immediately, if it has the expected uid and version. Most resources respond with a Status."""
        gone = self.objects[resource, name]
        wanted = {key: gone["metadata"][key] for key in ("uid", "resourceVersion")}
        self.now, self.revision = self.now + STEP_S, self.revision + 1
        gone = {**gone, "metadata": {**gone["metadata"], "resourceVersion": str(self.revision)}}
        response = {"kind": "Status", "status": "Success", "details": {"uid": wanted["uid"]}} if with_status else gone
        self._respond(user, "delete", resource, name, 200, response, {"preconditions": wanted})
        self._store("DELETED", resource, name, gone)

    def read(self, user, resource, name="", query="", items=None):
        """Get an object, or list all, or those with the names in `items`."""
        self.now += STEP_S
        if name and (resource, name) not in self.objects:
            self.now -= STEP_S
            self.reject(user, "get", resource, name, 404, "NotFound")
            return
        found = [each for (of, its), each in sorted(self.objects.items()) if of == resource and (items is None or its in items)]
        response = self.objects[resource, name] if name else {"metadata": {"resourceVersion": str(self.revision)}, "items": found}
        self._respond(user, "get" if name else "list", resource, name, 200, response, query=query)

    def reject(self, user, verb, resource, name, code, reason, body=None):
        """A request that fails."""
        self.now += STEP_S
        sent = {key: value for key, value in (body or {}).get("metadata", {}).items() if key == "resourceVersion"}
        status = {"reason": reason, "message": MESSAGES[reason].format(resource, name.partition("/")[2])}
        self._respond(user, verb, resource, name, code, {"kind": "Status"}, body, sent, status=status)

    def bookmarks(self):
        """All watches have delivered everything."""
        for stream in self.streams():
            object_ = {"metadata": {"resourceVersion": str(self.revision)}}
            self._deliver(stream, "BOOKMARK", object_)

    def close(self):
        """The recording ends."""
        self.watches += [{"kind": "CLOSE", "stream": stream, "t": time(self.now + 1)} for stream in self.streams()]

    def reconnect(self, server):
        """The watches of a server end, and continue from the last version."""
        for stream in [stream for stream in self.streams() if stream.startswith(server)]:
            lines = [line for line in self.watches if line["stream"] == stream]
            version = lines[-1].get("object", {}).get("metadata", lines[-1])["resourceVersion"]
            self.watches.append({"kind": "WATCH", "stream": stream, "t": time(self.now), "watch": 2, "resourceVersion": version})

    def relist(self, stream):
        """A watch begins again with a list."""
        self.now += STEP_S
        items = [each for (resource, _), each in sorted(self.objects.items()) if stream.endswith(f"/{resource}")]
        times = {"t0": time(self.now), "t": time(self.now + 1)}
        self.watches.append({"kind": "LIST", "stream": stream, **times, "resourceVersion": str(self.revision), "items": items})

    def lease(self, user, name, holder, seconds=15):
        spec = {"holderIdentity": holder, "leaseDurationSeconds": seconds, "renewTime": time(self.now + STEP_S)}
        if not name.startswith("kube-node-lease/"):
            before = self.objects.get(("leases", name), {"spec": spec | {"leaseTransitions": 0}})["spec"]
            spec["leaseTransitions"] = before["leaseTransitions"] + (holder not in ("", before["holderIdentity"]))
        self.write(user, "leases", name, spec=spec)

    def files(self, *names):
        """The lines of the named files, or of all."""
        files = {"audit.log": self.audit, "watches.ndjson": self.watches, "etcd.ndjson": self.etcd, "client.ndjson": self.client}
        return {name: lines for name, lines in files.items() if name in names or not names}

    def save(self, folder, names=("audit.log", "watches.ndjson")):
        """Write a folder that can be checked."""
        for name, lines in self.files(*names).items():
            (folder / name).write_text("".join(json.dumps(line) + "\n" for line in lines))
        return folder

    def _respond(self, user, verb, resource, name, code, response, body=None, reference=None, *, query="", status=None):
        namespace, _, short = name.partition("/")
        uid = self.objects[resource, name]["metadata"]["uid"] if (resource, name) in self.objects else ""
        reference = {"resource": resource, "namespace": namespace, "name": short, "uid": uid, **(reference or {})}
        path = (
            "/api/v1"
            + f"/namespaces/{namespace}" * bool(namespace)
            + f"/{resource}"
            + f"/{short}" * (bool(short) and verb != "create")
        )
        self.audit.append(
            {
                "auditID": str(len(self.audit)),
                "stage": "ResponseComplete",
                "requestURI": path + query,
                "verb": verb,
                "user": {"username": user, "uid": f"uid-{user}"},
                "objectRef": reference,
                "responseStatus": {"code": code, **(status or {})},
                "requestObject": copy.deepcopy(body or {}),
                "responseObject": copy.deepcopy(response),
                "requestReceivedTimestamp": time(self.now),
                "stageTimestamp": time(self.now + 1),
            }
        )
        if user == "admin" and "subresource" not in reference:
            line = {
                "t0": time(self.now - 1),
                "t1": time(self.now + 2),
                "method": METHODS[verb],
                "path": path + query,
                "code": code,
            }
            line |= {key: value for key, value in response.get("metadata", {}).items() if key in ("uid", "resourceVersion")}
            line |= {"name": short} if verb == "create" else {"items": len(response["items"])} if verb == "list" else {}
            line |= {"expect_resourceVersion": reference["resourceVersion"]} if "resourceVersion" in reference else {}
            self.client.append(line | ({"preconditions": dict(body["preconditions"])} if verb == "delete" and body else {}))

    def _deliver(self, stream, type_, object_):
        self.watches.append({"kind": "EVENT", "stream": stream, "t": time(self.now), "type": type_, "object": object_})

    def _store(self, type_, resource, name, object_):
        self.objects[resource, name] = object_
        for server in SERVERS:
            self._deliver(f"{server}/{resource}", type_, copy.deepcopy(object_))
        event = {"type": "DELETE", "key": f"/registry/{resource}/{name.strip('/')}", "mod_revision": self.revision}
        if type_ == "DELETED":
            del self.objects[resource, name], self._created[resource, name]
        else:
            event |= {"type": "PUT", "create_revision": self._created.setdefault((resource, name), self.revision)}
        self.etcd.append({"kind": "EVENTS", "member": "e1", "events": [event]})


def quota_status(used):
    return {"hard": {"pods": "2"}, "used": {"pods": str(used)}}


def story():
    """Nodes, a quota, Services, pods that are bound and deleted, schedulers that follow each other, and requests that fail."""
    logs = Logs()
    for node in ("node-1", "node-2"):
        logs.write("kubelet", "nodes", f"/{node}", spec={}, status={"allocatable": {"cpu": "1"}})
        logs.lease("kubelet", f"kube-node-lease/{node}", node, 40)
    logs.write("admin", "resourcequotas", "team/q", status=quota_status(0))
    logs.write("admin", "services", "team/web", spec={"clusterIP": "10.0.0.1"}, metadata={"labels": {"app": "web"}})
    logs.write("admin", "services", "team/db", spec={"clusterIP": "10.0.0.2"})
    logs.write("admin", "services", "team/old", spec={"clusterIP": "10.0.0.3"})
    logs.lease("scheduler-1", LEASE, "one")
    for number, pod in enumerate(("team/a", "team/b"), 1):
        logs.write("system:apiserver", "resourcequotas", "team/q", status=quota_status(number))
        logs.write("admin", "pods", pod, spec=pod_spec())
        logs.bind("scheduler-1", pod, "node-1")
    logs.reject("admin", "create", "pods", "team/c", 403, "Forbidden", {"spec": pod_spec()})
    logs.reject("admin", "create", "services", "team/db", 409, "AlreadyExists", {"spec": {}})
    logs.read("admin", "pods")
    logs.lease("scheduler-1", LEASE, "one")
    logs.lease("scheduler-1", LEASE, "")
    logs.lease("scheduler-2", LEASE, "two")
    logs.read("admin", "pods", "team/a")
    logs.lease("scheduler-3", LEASE, "three")  # after 20 s
    logs.delete("admin", "pods", "team/a")
    logs.read("admin", "pods", "team/a")
    logs.delete("admin", "services", "team/old", with_status=True)
    logs.reconnect("a1")
    logs.write("admin", "pods", "team/c", spec=pod_spec())
    logs.bind("scheduler-3", "team/c", "node-2")
    logs.relist("a2/pods")
    logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    logs.bookmarks()
    stale = {"metadata": {"resourceVersion": logs.objects["services", "team/web"]["metadata"]["resourceVersion"]}}
    logs.write("admin", "services", "team/web", spec={"clusterIP": "10.0.0.1", "ports": [80]})
    logs.reject("admin", "update", "services", "team/web", 409, "Conflict", stale | {"spec": {"ports": [81]}})
    logs.write("admin", "services", "team/web", verb="patch", spec={"clusterIP": "10.0.0.1", "ports": [82]})
    logs.read("admin", "services", query="?labelSelector=app%3Dweb", items=["team/web"])
    logs.read("admin", "services")
    logs.write("admin", "services", "team/db", spec={"clusterIP": "10.0.0.2", "ports": [5432]})
    logs.bookmarks()
    logs.close()
    return logs
