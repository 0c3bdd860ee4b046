"""A client whose API server calls webhooks, which are functions of the test."""

import json
from base64 import b64encode
from collections.abc import Callable
from typing import Any

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.webhook_calls import Call, Calls, Result, Webhooks, until_calls
from tests.impl.apiserver.client import Client

REGISTRATION = "/apis/admissionregistration.k8s.io/v1"
ALLOWED = {"allowed": True}


def rule(resource: str = "configmaps", operation: str = "*", group: str = "*", version: str = "*") -> dict[str, Any]:
    return {"apiGroups": [group], "apiVersions": [version], "operations": [operation], "resources": [resource]}


def webhook(name: str, **fields: Any) -> dict[str, Any]:
    config = {"clientConfig": {"url": f"https://localhost/{name}"}, "sideEffects": "None", "admissionReviewVersions": ["v1"]}
    return {"name": f"{name}.example.com", "rules": [rule()], **config, **fields}


def patch(*operations: Any) -> dict[str, Any]:
    return ALLOWED | {"patchType": "JSONPatch", "patch": b64encode(json.dumps(operations).encode()).decode()}


def add(path: str, value: Any) -> dict[str, Any]:
    return patch({"op": "add", "path": path, "value": value})


class Hooked(Client):
    """`responses` has, by the path of a URL, a response, a Result, or a function of the request that returns one."""

    def __init__(self, **responses: Any) -> None:
        super().__init__()
        self.responses: dict[str, Any | Callable[[Any], Any]] = responses
        self.calls: list[tuple[str, Any]] = []

    def configure(self, sort: str, *webhooks: Any, name: str = "a") -> None:
        self.create(name, f"{REGISTRATION}/{sort}webhookconfigurations", webhooks=webhooks)

    def send(self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> tuple[int, Any]:
        request = Request.to(method, path, headers, b"" if body is None else json.dumps(body).encode())
        response = self.run(self.server.api.handle(request, self.server.context(Webhooks.CALLED)))
        self.warnings = [*response.warnings]
        return response.code, response.body

    def run(self, operation: Operation[Any]) -> Any:
        results = None
        while isinstance(found := self.server.run(until_calls(operation, results)), Calls):
            results = [self._result(each) for each in found]
        return found

    @property
    def called(self) -> str:
        """The names of the webhooks that were called, in order."""
        return " ".join(name for name, _ in self.calls)

    def _result(self, call: Call) -> Result:
        name, review = call.url.rpartition("/")[2].partition("?")[0], json.loads(json.dumps(call.review))
        self.calls.append((name, request := review.pop("request")))
        found = self.responses.get(name, ALLOWED)
        found = found(json.loads(json.dumps(request))) if callable(found) else found
        if isinstance(found, Result):
            return found
        return Result("responded", json.dumps(review | {"response": {"uid": request["uid"]} | found}), 200)


def timers(config: Any) -> dict[str, Any]:
    """A definition whose objects have seconds in v1, where they are stored, and milliseconds in v2."""
    versions = []
    for name, field in (("v1", "s"), ("v2", "ms")):
        spec = {"type": "object", "properties": {field: {"type": "integer"}}}
        schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
        selectable = [{"jsonPath": f".spec.{field}"}]
        versions.append({"name": name, "served": True, "storage": name == "v1", "schema": schema, "selectableFields": selectable})
    conversion = {"strategy": "Webhook", "webhook": {"clientConfig": config, "conversionReviewVersions": ["v1"]}}
    names = {"group": "example.com", "scope": "Cluster", "names": {"kind": "Timer", "plural": "timers"}}
    return {"metadata": {"name": "timers.example.com"}, "spec": names | {"versions": versions, "conversion": conversion}}


def timer(version: str, name: str, **spec: int) -> dict[str, Any]:
    return {"apiVersion": f"example.com/{version}", "kind": "Timer", "metadata": {"name": name}, "spec": spec}


def convert(request: Any) -> dict[str, Any]:
    """The conversion webhook of timers."""
    wanted = request["desiredAPIVersion"]
    for each in request["objects"]:
        spec = each["spec"]
        each |= {"apiVersion": wanted, "spec": {"ms": spec["s"] * 1000} if wanted.endswith("2") else {"s": spec["ms"] // 1000}}
    return {"result": {"status": "Success"}, "convertedObjects": request["objects"]}
