"""Scripts that test the API server's extension points: webhooks, mutating policies and custom resources.

No call leaves the process: `_respond` plays all webhooks, chosen by the path of their URL. The webhook `guard` fails in a
different way for each object name in FAULTS. A last script checks for many kinds that spec and status can be written only
separately. Each function in SCRIPTS builds one test case (../script.py) for the rules of rules/extensions.py and rules/api.py.
"""

import json
from base64 import b64encode
from typing import Any
from urllib.parse import urlsplit

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, labels
from kubeproof.conformance.systems.kubernetes.rules import api, extensions
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.rules.extensions import FAULTS, GROUP, SIZE_FIELDS, shorten_size
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    HOLD,
    claim,
    namespace,
    node,
    pod,
    template,
    volume,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import Script, Send, create, delete, forbidden, patch, send
from kubeproof.conformance.systems.kubernetes.scripted.scripts.restrictions import ADMISSION
from kubeproof.impl.apiserver.webhook_calls import Call, Result
from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import CONFIG_MAPS, DEFINITIONS, SECRETS, SERVICE_ACCOUNTS, Resource

V1, V2 = (Resource(f"/apis/{version}", "widgets") for version in SIZE_FIELDS)
DEFINITION = f"widgets.{GROUP}"


def _respond(call: Call) -> Result:
    """Return the result of a call of the webhook that the path of its URL names."""
    request = call.review["request"]
    hook = urlsplit(call.url).path.strip("/")
    if hook == "convert":
        values = [_convert_widget(value, request["desiredAPIVersion"]) for value in request["objects"]]
        return _make_review(call, {"result": {"status": "Success"}, "convertedObjects": values})
    if hook == "guard":
        return _guard(call, request["name"])
    value = request["object"]
    patches = {
        "mirror": ("/metadata/annotations", {"tier": labels(value).get("tier", "none")}),
        "tier": ("/metadata/labels", labels(value) | {"tier": "gold"}),
        "shorten": ("/spec", {"length": shorten_size(at(value, "spec", "length") or 0)}),
    }
    return _make_review(call, _allow_with_patch({"op": "add", "path": patches[hook][0], "value": patches[hook][1]}))


def _convert_widget(value: Object, version: str) -> Object:
    return value | {"apiVersion": version, "spec": {SIZE_FIELDS[version]: at(value, "spec", SIZE_FIELDS[value["apiVersion"]])}}


def _allow_with_patch(operation: Object) -> Object:
    return {"allowed": True, "patchType": "JSONPatch", "patch": b64encode(json.dumps([operation]).encode()).decode()}


def _make_review(call: Call, response: Object, **fields: object) -> Result:
    review = call.review | {"response": {"uid": call.review["request"]["uid"]} | response} | fields
    return Result("responded", json.dumps(review), 200)


def _guard(call: Call, object_name: str) -> Result:
    allowed = _make_review(call, {"allowed": True})
    results = {
        "denied": _make_review(call, {"allowed": False, "status": {"code": 200}}),
        "unreachable": Result("failed", "connection refused"),
        "status-500": allowed._replace(code=500),
        "no-json": allowed._replace(text="yes"),
        "no-response": allowed._replace(text=json.dumps(call.review)),
        "other-uid": _make_review(call, {"allowed": True, "uid": "other"}),
        "other-kind": _make_review(call, {"allowed": True}, kind="Other"),
        "bad-patch": _make_review(call, _allow_with_patch({"op": "remove", "path": "/absent"})),
    }
    return results.get(object_name, allowed)


def _make_client_config(hook: str) -> Object:
    return {"url": f"https://webhooks.invalid/{hook}"}


def _make_match_rule(resource: str, *operations: str, version: str = "*") -> Object:
    return {"apiGroups": ["*"], "apiVersions": [version], "resources": [resource], "operations": operations or ["*"]}


def _create_webhook(sort: str, name: str, hook: str, rule: Object, **fields: Any) -> Send:
    webhook = {"name": f"{hook}.{GROUP}", "clientConfig": _make_client_config(hook), "rules": [rule]} | fields
    webhook |= {"sideEffects": "None", "admissionReviewVersions": ["v1"]}
    return create(Resource(ADMISSION, f"{sort}webhookconfigurations"), name, webhooks=[webhook])


def _create_definition(**spec: Any) -> Send:
    def version(name: str, field: str) -> Object:
        sized = {"type": "object", "properties": {field: {"type": "integer", "maximum": 9}}}
        schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": sized, "status": sized}}}
        return {"name": name, "served": True, "storage": name == "v1", "schema": schema, "subresources": {"status": {}}}

    versions = [version(name.partition("/")[2], field) for name, field in SIZE_FIELDS.items()]
    spec |= {"group": GROUP, "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"}, "versions": versions}
    return create(DEFINITIONS, DEFINITION, spec=spec)


def _create_widget(resource: Resource, name: str, metadata: Object | None = None, **spec: int) -> Send:
    version = resource.group_version.removeprefix("/apis/")
    return create(resource, name, apiVersion=version, kind="Widget", metadata=metadata or {}, spec=spec)


def webhooks() -> Script:
    """Webhooks and a policy change ConfigMaps one after the other. Others deny Secrets and accounts, or fail in each way."""
    writes = _make_match_rule("configmaps", "CREATE", "UPDATE")
    copy = 'Object{data: {"tier": object.metadata.?labels.?tier.orValue("none")}}'
    policy = {
        "matchConstraints": {"resourceRules": [writes]},
        "mutations": [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": copy}}],
        "reinvocationPolicy": "IfNeeded",
    }
    chosen = {"matchLabels": WEB}
    setup = [
        *(create(SECRETS, "denied"), namespace("guarded", **WEB), create(SERVICE_ACCOUNTS, "denied", metadata={"labels": WEB})),
        _create_webhook("mutating", "first", "mirror", writes, reinvocationPolicy="IfNeeded"),
        *(
            _create_webhook("mutating", "second", "tier", writes),
            _create_webhook("mutating", "third", "guard", _make_match_rule("secrets")),
        ),
        _create_webhook("validating", "first", "guard", _make_match_rule("serviceaccounts"), objectSelector=chosen),
        _create_webhook(
            "validating", "second", "guard", _make_match_rule("configmaps"), namespaceSelector=chosen, failurePolicy="Ignore"
        ),
        create(Resource(ADMISSION, "mutatingadmissionpolicies"), "copy", spec=policy),
        create(Resource(ADMISSION, "mutatingadmissionpolicybindings"), "copy", spec={"policyName": "copy"}),
    ]
    others = [fault for fault in FAULTS if fault != "denied"]
    refused = [
        *(create(resource, fault, metadata={"labels": WEB}) for resource in (SECRETS, SERVICE_ACCOUNTS) for fault in others),
        *(patch(resource, "denied", metadata={"labels": None, "annotations": WEB}) for resource in (SECRETS, SERVICE_ACCOUNTS)),
        *(delete(SECRETS, "denied"), delete(SERVICE_ACCOUNTS, "denied"), create(CONFIG_MAPS, "guarded/denied")),
    ]
    actions = (
        create(CONFIG_MAPS, "map"),
        patch(CONFIG_MAPS, "map", metadata={"labels": {"tier": "iron"}}, data=WEB),
        forbidden(*refused),
    )
    return Script([extensions.mutations_are_applied, api.forbidden_requests_fail], setup, actions, webhooks=_respond)


def conversions() -> Script:
    """Custom objects are written and read in two versions, which a webhook converts. Then their definition is deleted."""
    conversion = {
        "strategy": "Webhook",
        "webhook": {"clientConfig": _make_client_config("convert"), "conversionReviewVersions": ["v1"]},
    }
    shorten = _create_webhook("mutating", "shorten", "shorten", _make_match_rule("widgets", "CREATE", "UPDATE", version="v2"))
    reads = [send("GET", resource, name) for resource in (V1, V2) for name in ("", "old")]
    actions = [
        *(_create_widget(V1, "old", size=9), _create_widget(V2, "new", HOLD, length=3), *reads),
        *(patch(V2, "old", spec={"length": 2}), patch(V1, "new", spec={"size": 7}), patch(V2, "old", spec={"length": 8}), *reads),
        forbidden(
            patch(DEFINITIONS, DEFINITION, spec={"scope": "Cluster"}),
            patch(DEFINITIONS, DEFINITION, spec={"names": {"kind": "Other"}}),
        ),
        forbidden(_create_widget(V1, "huge", size=20), _create_widget(V2, "huge", length=20)),
        *(delete(DEFINITIONS, DEFINITION), forbidden(_create_widget(V1, "late", size=1))),
        forbidden(patch(DEFINITIONS, DEFINITION, status={"storedVersions": ["v3"]})),
    ]
    rules = extensions.objects_are_converted, extensions.objects_are_served_converted, api.forbidden_requests_fail
    return Script(
        [*rules, extensions.definitions_outlive_their_objects],
        [_create_definition(conversion=conversion), shorten],
        actions,
        webhooks=_respond,
    )


def statuses() -> Script:
    """Objects of many kinds get a patch of their status through the object, and one of their spec through the subresource."""
    once = template(restartPolicy="Never")
    ready = {"minReadySeconds": 5}, {"observedGeneration": 1}
    # Each row has a resource, the creation of its object, a patch of the spec, and one of the status.
    kinds: list[tuple[Resource, Send, Object, Object]] = [
        (DEFINITIONS, _create_definition(), {"names": {"shortNames": ["w"]}}, {"storedVersions": ["v1", "v2"]}),
        (V1, _create_widget(V1, "web", size=1), {"size": 2}, {"size": 2}),
        (requests.NODES, node("web"), {"unschedulable": True}, {"phase": "Running"}),
        (requests.PODS, pod("web"), {"activeDeadlineSeconds": 5}, {"phase": "Running"}),
        (requests.PERSISTENT_VOLUMES, volume("web"), {"persistentVolumeReclaimPolicy": "Delete"}, {"phase": "Available"}),
        (requests.PERSISTENT_VOLUME_CLAIMS, claim("web"), {"volumeName": "web"}, {"phase": "Bound"}),
        (
            requests.POD_DISRUPTION_BUDGETS,
            create(requests.POD_DISRUPTION_BUDGETS, "web"),
            {"minAvailable": 1},
            {"disruptionsAllowed": 9},
        ),
        *((kind, workload(kind), *ready) for kind in (requests.DEPLOYMENTS, requests.STATEFUL_SETS, requests.DAEMON_SETS)),
        (requests.JOBS, create(requests.JOBS, "web", spec={"template": once}), {"parallelism": 2}, {"active": 1}),
        (
            requests.RESOURCE_QUOTAS,
            create(requests.RESOURCE_QUOTAS, "web"),
            {"hard": {"secrets": "1"}},
            {"used": {"secrets": "1"}},
        ),
    ]
    actions = []
    for resource, _, spec, status in kinds:
        name = DEFINITION if resource is DEFINITIONS else "web"
        actions.append(
            send("PATCH", resource, name, {"metadata": {"labels": WEB}, "status": status}, "", "application/merge-patch+json")
        )
        actions.append(patch(resource, name, spec=spec, status=status))
    return Script([api.subresources_keep_to_their_part], [ACCOUNT, *(new for _, new, *_ in kinds)], actions)


SCRIPTS = webhooks, conversions, statuses
