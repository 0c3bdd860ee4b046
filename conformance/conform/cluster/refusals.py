"""Recognises the writes that the policies of a cluster refuse, for which no component is to blame."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from http import HTTPStatus

from kubeproof.conformance.conform.cluster.api import OWNERS, add_type, describe_response, get_resource
from kubeproof.conformance.conform.cluster.sandbox import Sandbox
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_deleted, items, name, namespace
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import create

POLICIES = re.compile(
    r"admission webhook \"|failed calling webhook|(Validating|Mutating)AdmissionPolicy|violates PodSecurity|cannot \w+ resource"
)
"""A webhook or a policy may choose any status, so only the words that the API server adds to its message identify it."""
FORBIDDING = frozenset({"Namespace", "PriorityClass", "ResourceQuota", "ServiceAccount"})
"""With objects of these kinds, a plan can make its own writes forbidden."""


def is_refusal(response: Response, planned_kinds: Collection[str] = ()) -> bool:
    """Whether a rejection comes from RBAC or from the cluster's own admission, and not from the objects of a plan."""
    if response.code == HTTPStatus.FORBIDDEN and FORBIDDING.isdisjoint(planned_kinds):
        return True
    return response.code >= HTTPStatus.BAD_REQUEST and bool(POLICIES.search(str(response.body.get("message"))))


def make_dry_run(value: Object) -> Request:
    """Return the request that passes a new object through admission, and stores nothing."""
    return create(get_resource(value["kind"]).path(namespace(value)), value)._replace(query={"dryRun": "All"})


def find_refused_dependent(sandbox: Sandbox, planned_kinds: Collection[str]) -> str:
    """Return why a controller cannot create what a workload needs, or "". No watch shows that, so the test tries it itself."""
    if not sandbox.bed.environment.has_dry_run:
        return ""
    for owner in [value for value in sandbox.objects.values() if value["kind"] in OWNERS and not is_deleted(value)]:
        for kind, template in _list_templates(owner):
            metadata = (template.get("metadata") or {}) | {"namespace": namespace(owner), "name": f"{name(owner)}-dry-run"}
            response = sandbox.bed.api.send(make_dry_run(add_type(kind, {"metadata": metadata, "spec": template.get("spec")})))
            if is_refusal(response, planned_kinds):
                return f"the cluster refuses a {kind} of the {owner['kind']} {name(owner)} with {describe_response(response)}"
    return ""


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
