"""One sync of a controller on a given cache, like a test with client-go's fake client. Without a server it takes no time.

Objects are called `web` and are in the namespace `default`, unless a test says otherwise. Nothing fills in their defaults.
"""

import json
import re
from contextlib import suppress

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Change, Failed, Next
from kubeproof.impl.client.reports import Report
from kubeproof.impl.client.requests import collection_of
from kubeproof.impl.client.times import seconds, timestamp
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.controllers.kinds import BY_NAME
from kubeproof.impl.controllers.pods import reference_to
from kubeproof.impl.release import DEFAULT_RELEASE

NOW = seconds("2026-01-01T00:00:00Z")
KEY = Key("default", "web")
KINDS = {kind: stored for (_, kind), stored in BY_NAME.items()}
DELETED = {"deletionTimestamp": timestamp(NOW)}
SELECTOR = {"matchLabels": {"app": "web"}}
TEMPLATE = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "main", "image": "app"}]}}
TERMINATING_NAMESPACE = Response(403, {"message": "terminating", "details": {"causes": [{"reason": "NamespaceTerminating"}]}})
REQUESTS_MAX = 1000

# ---- objects


def ago(duration_s):
    return timestamp(NOW - duration_s)


def edit(value, /, **changes):
    """Return an object after a merge patch: None removes a field."""
    edited = dict(value)
    for name, change in changes.items():
        if change is None:
            edited.pop(name, None)
        elif isinstance(change, dict):
            edited[name] = edit(value.get(name, {}), **change)
        else:
            edited[name] = change
    return edited


def make(kind, name="web", **fields):
    """Return an object that is an hour old, and whose uid is its name."""
    metadata = {"name": name, "uid": name, "resourceVersion": "1", "generation": 1, "creationTimestamp": ago(3600)}
    if KINDS[kind].is_namespaced:
        metadata["namespace"] = "default"
    version = KINDS[kind].resource.group_version.split("/", 2)[2]
    return edit({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": {}, "status": {}}, **fields)


def holds(type_, status="True", since_s=60, **fields):
    """Return a status with one condition."""
    return {"conditions": [{"type": type_, "status": status, "lastTransitionTime": ago(since_s), **fields}]}


def owned_by(*owners):
    return {"ownerReferences": [*map(reference_to, owners)]}


POD_STATES = {
    "ready": {},
    "unready": {"status": holds("Ready", "False")},
    "pending": {"status": {"phase": "Pending", "conditions": None}},
    "succeeded": {"status": {"phase": "Succeeded", "conditions": None}},
    "failed": {"status": {"phase": "Failed", "conditions": None}},
    "deleted": {"metadata": DELETED},
    "unbound": {"spec": {"nodeName": None}},
}


def make_pod(name="web", state="ready", owner=None, **fields):
    """Return a pod of TEMPLATE on the node `node`. Its state has words of POD_STATES."""
    pod = edit(make("Pod", name, **TEMPLATE), spec={"nodeName": "node"}, status={"phase": "Running"} | holds("Ready"))
    for word in state.split():
        pod = edit(pod, **POD_STATES[word])
    if owner:
        pod = edit(pod, metadata=owned_by(owner))
    return edit(pod, **fields)


def make_node(name="node", ready="True", **fields):
    return edit(make("Node", name, status=holds("Ready", ready)), **fields)


def make_view(*cached, release=DEFAULT_RELEASE):
    view = View(release)
    for value in cached:
        view.put(KINDS[value["kind"]].resource, key_of(value), value)
    return view


# ---- steps


class Sync:
    """Runs a step. `requests` are texts such as `PUT jobs/web/status`, and `reasons` are those of its Events.

    A read finds the stored objects, and a write succeeds without changing them. `fails` has other codes or responses, by the
    start of a request's text. Each item of a list there serves one request.
    """

    def __init__(self, step, stored, fails):
        self.requests, self.bodies, self.reports = [], [], []
        self._stored = make_view(*stored)
        self._fails = {start: [*codes] if isinstance(codes, list) else [codes] * REQUESTS_MAX for start, codes in fails.items()}
        self.memory, self.after_s, self.has_failed, _report = self._run(step)
        self.reasons = [report.reason for report in self.reports]
        self.writes = [text for text in self.requests if not text.startswith("GET")]

    def select(self, start):
        """Return the bodies of the requests whose text starts so."""
        return [body for text, body in zip(self.requests, self.bodies, strict=True) if text.startswith(start)]

    def list_names(self, start):
        """Return the rest of the texts that start so."""
        return [text.removeprefix(start) for text in self.requests if text.startswith(start)]

    @property
    def status(self):
        """The last status that it has written, or None."""
        statuses = [body["status"] for text, body in zip(self.requests, self.bodies, strict=True) if text.endswith("/status")]
        return statuses[-1] if statuses else None

    @property
    def conditions(self):
        """The reasons of the conditions in that status, by their type."""
        return {condition["type"]: condition.get("reason") for condition in (self.status or {}).get("conditions", ())}

    def _run(self, step):
        response = None
        with suppress(Failed):
            for _ in range(REQUESTS_MAX):
                try:
                    yielded = step.send(response)
                except StopIteration as end:
                    return end.value or Next()
                if isinstance(yielded, Request):
                    response = self._respond(yielded)
                elif isinstance(yielded, Report):
                    self.reports.append(yielded)
            raise AssertionError(f"the step does not end: {self.requests[-3:]}")
        return Next(has_failed=True)

    def _respond(self, request):
        rest = re.sub(r"^/(api|apis/[^/]+)/v\w+/(namespaces/default/)?", "", request.path)
        body = json.loads(request.body or "null")
        self.requests.append(f"{request.method} {rest}")
        self.bodies.append(body)
        for start, codes in self._fails.items():
            if codes and self.requests[-1].startswith(start):
                code = codes.pop(0)
                return code if isinstance(code, Response) else Response(code, {"message": "refused"})
        resource, namespace = collection_of(request.path)
        name = request.path.removeprefix(resource.path(namespace)).lstrip("/").partition("/")[0]
        if request.method == "POST":
            kind = next(kind for kind, stored in KINDS.items() if stored.resource == resource)
            return Response(201, edit(make(kind, "created"), **body))
        if request.method == "PUT":
            return Response(200, body)
        if not name:
            return Response(200, {"items": self._stored.all(resource)})
        found = self._stored.get(resource, (namespace, name))
        return Response(200, found) if found else Response(404, {"message": "not found"})


def sync(controller, *cached, key=KEY, memory=None, stored=None, fails=None, release=DEFAULT_RELEASE):
    """Reconcile one key now. The API server has the cached objects, unless others are `stored`.

    Of several objects with the same kind and name, the last one counts. So a case can replace an object of its test.
    """
    step = controller.reconcile(make_view(*cached, release=release), memory, key, NOW)
    return Sync(step, cached if stored is None else stored, fails or {})


def list_keys(controller, old, new, *cached):
    """Return the keys that the change of an object queues."""
    resource = KINDS[(old or new)["kind"]].resource
    [watched] = [watched for watched in controller.watches if watched.resource == resource]
    return [*watched.keys(make_view(*cached, *filter(None, [new])), Change(resource, old, new))]
