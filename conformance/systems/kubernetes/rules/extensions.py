"""Webhooks, as functions of the process, and the rules that the API server obeys them.

The custom kind Widget has its size in `spec.size` in version v1, which is stored, and in `spec.length` in version v2.
"""

from __future__ import annotations

import json
from base64 import b64encode
from urllib.parse import urlsplit

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, labels, name
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import RESPONSE, Finding, Outcome, on
from kubeproof.impl.apiserver.webhook_calls import Call, Result

GROUP = "example.com"
WIDGETS = "widgets"
"""The kind of widgets in a history."""
SIZE_FIELDS = {f"{GROUP}/v1": "size", f"{GROUP}/v2": "length"}
FAULTS = "denied", "unreachable", "status-500", "no-json", "no-response", "other-uid", "other-kind", "bad-patch"
"""The names of the objects for which the webhook `guard` does not respond with a valid permission."""


def respond(call: Call) -> Result:
    """Return the result of a call of the webhook that the path of its URL names."""
    request, hook = call.review["request"], urlsplit(call.url).path.strip("/")
    if hook == "convert":
        values = [_converted(value, request["desiredAPIVersion"]) for value in request["objects"]]
        return _review(call, {"result": {"status": "Success"}, "convertedObjects": values})
    if hook == "guard":
        return _guard(call, request["name"])
    value = request["object"]
    patches = {
        "mirror": ("/metadata/annotations", {"tier": labels(value).get("tier", "none")}),
        "tier": ("/metadata/labels", labels(value) | {"tier": "gold"}),
        "shorten": ("/spec", {"length": _shortened(at(value, "spec", "length") or 0)}),
    }
    return _review(call, _patching({"op": "add", "path": patches[hook][0], "value": patches[hook][1]}))


def _shortened(length: int) -> int:
    return length // 2 if length > 5 else length


def _converted(value: Object, version: str) -> Object:
    return value | {"apiVersion": version, "spec": {SIZE_FIELDS[version]: at(value, "spec", SIZE_FIELDS[value["apiVersion"]])}}


def _patching(operation: Object) -> Object:
    return {"allowed": True, "patchType": "JSONPatch", "patch": b64encode(json.dumps([operation]).encode()).decode()}


def _review(call: Call, response: Object, **fields: object) -> Result:
    review = call.review | {"response": {"uid": call.review["request"]["uid"]} | response} | fields
    return Result("responded", json.dumps(review), 200)


def _guard(call: Call, its_name: str) -> Result:
    allowed = _review(call, {"allowed": True})
    results = {
        "denied": _review(call, {"allowed": False, "status": {"code": 200}}),
        "unreachable": Result("failed", "connection refused"),
        "status-500": allowed._replace(code=500),
        "no-json": allowed._replace(text="yes"),
        "no-response": allowed._replace(text=json.dumps(call.review)),
        "other-uid": _review(call, {"allowed": True, "uid": "other"}),
        "other-kind": _review(call, {"allowed": True}, kind="Other"),
        "bad-patch": _review(call, _patching({"op": "remove", "path": "/absent"})),
    }
    return results.get(its_name, allowed)


@on("configmaps")
def mutations_are_applied(write: Write, _history: History) -> Finding:
    """A stored object has the changes of all mutating webhooks and policies. Those that ask to be invoked again have seen the
    changes of later ones."""
    if write.new is None or name(write.new) in FAULTS:
        return None
    shown = labels(write.new).get("tier"), at(write.new, "metadata", "annotations", "tier"), at(write.new, "data", "tier")
    return shown == ("gold",) * 3


@on(WIDGETS)
def objects_are_converted(write: Write, _history: History) -> Finding:
    """A custom object is stored in the storage version, with what its sender and a webhook have written in any version."""
    if write.new is None or "spec" not in write.body or write.request.path.endswith("/status"):
        return None
    [size] = write.body["spec"].values()
    return bool((write.new["apiVersion"], write.new["spec"]) == (f"{GROUP}/v1", {"size": _shortened(size)}))


@on(RESPONSE)
def objects_are_served_converted(outcome: Outcome, history: History) -> Finding:
    """A response has each custom object in the version of the request, with the values that are stored."""
    if outcome.code >= 400 or f"/{GROUP}/" not in outcome.request.path:
        return None
    version = f"{GROUP}/{outcome.request.path.split('/')[3]}"
    pairs = [(value, history.objects.get(WIDGETS, name(value))) for value in outcome.body.get("items", [outcome.body])]
    return all(value["spec"] == {SIZE_FIELDS[version]: at(stored, "spec", "size")} for value, stored in pairs)


@on("customresourcedefinitions", WIDGETS)
def definitions_outlive_their_objects(_write: Write, history: History) -> bool:
    """A definition is removed only after all its custom objects."""
    return bool(history.objects.all("customresourcedefinitions")) or not history.objects.all(WIDGETS)
