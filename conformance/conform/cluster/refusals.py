"""Recognises the writes that the policies of a cluster refuse, for which no component is to blame."""

import re
from collections.abc import Iterable, Iterator
from http import HTTPStatus

from kubeproof.conformance.conform.cluster.api import Api, add_type, describe_response, get_resource
from kubeproof.conformance.conform.cluster.isolation import list_fields
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, condition, items, name, namespace
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import create, get

POLICIES = re.compile(
    r"admission webhook \"|failed calling webhook|(Validating|Mutating)AdmissionPolicy|violates PodSecurity|cannot \w+ resource"
)
"""A webhook or a policy may choose any status, so only the words that the API server adds to its message identify it."""
FORBIDDING_KINDS = ("Namespace", "ResourceQuota", "ServiceAccount")
FORBIDDING_FIELDS = ("priorityClassName", "runtimeClassName", "serviceAccountName")


def can_forbid(steps: Iterable[Step]) -> bool:
    """Whether a plan can make its own writes forbidden, as by a quota or by a reference to a missing object."""
    fields = list_fields([step.value for step in steps])
    return any(key in FORBIDDING_FIELDS or (key == "kind" and value in FORBIDDING_KINDS) for key, value in fields)


def is_refusal(response: Response, *, may_be_planned: bool = False) -> bool:
    """Whether a rejection comes from RBAC or from the cluster's own admission, and not from the objects of a plan."""
    if response.code == HTTPStatus.FORBIDDEN and not may_be_planned:
        return True
    return response.code >= HTTPStatus.BAD_REQUEST and bool(POLICIES.search(str(response.body.get("message"))))


def make_dry_run(value: Object) -> Request:
    """Return the request that passes a new object through admission, and stores nothing."""
    return create(get_resource(value["kind"]).path(namespace(value)), value)._replace(query={"dryRun": "All"})


def find_refused_dependent(api: Api, owner: Object, *, may_be_planned: bool) -> str:
    """Return why a controller cannot create what a workload needs, or "". No watch shows that, so the test tries it itself."""
    for kind, template in _list_templates(owner):
        metadata = (template.get("metadata") or {}) | {"namespace": namespace(owner), "name": f"{name(owner)}-dry-run"}
        response = api.send(make_dry_run(add_type(kind, {"metadata": metadata, "spec": template.get("spec")})))
        if is_refusal(response, may_be_planned=may_be_planned):
            return f"the cluster refuses a {kind} of the {owner['kind']} {name(owner)} with {describe_response(response)}"
    return ""


def find_refusal_in_status(owner: Object) -> str:
    """Return the refusal that the controller of a workload reports in its status, or ""."""
    return _quote_refusal(owner, condition(owner, "ReplicaFailure"))


def find_refusal_in_events(api: Api, its_namespace: str) -> str:
    """Return a refusal that a component reports in an Event, or "". A policy may treat it differently from the test."""
    for event in items(api.send(get(f"/api/v1/namespaces/{its_namespace}/events")).body, "items"):
        subject = {"kind": at(event, "involvedObject", "kind"), "metadata": {"name": at(event, "involvedObject", "name")}}
        if event.get("type") == "Warning" and (refusal := _quote_refusal(subject, event)):
            return refusal
    return ""


def _quote_refusal(subject: Object, report: Object) -> str:
    message = str(report.get("message"))
    if not POLICIES.search(message):
        return ""
    return f"the cluster refuses a write for the {subject['kind']} {name(subject)}: {conceal_output(message):.300}"


def _list_templates(owner: Object) -> Iterator[tuple[str, Object]]:
    spec = owner.get("spec") or {}
    if template := spec.get("jobTemplate"):
        yield "Job", template
    if owner["kind"] == "Deployment":
        copied = {field: spec.get(field) for field in ("replicas", "selector", "template")}
        yield "ReplicaSet", {"metadata": at(spec, "template", "metadata"), "spec": copied}
    for template in items(spec, "volumeClaimTemplates"):
        yield "PersistentVolumeClaim", template
    if template := spec.get("template"):
        yield "Pod", template
