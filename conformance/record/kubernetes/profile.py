"""Finds out how an API server is configured, so that the reference can be configured alike.

Kubernetes leaves some responses to the flags of kube-apiserver and to the user's credentials. None of them is a difference. If
a server lacks what a question needs, the reference keeps its default.
"""

import json
from collections.abc import Sequence
from contextlib import closing
from typing import Any, NamedTuple

from kubeproof.conformance.record.kubernetes.cleanup import JSON, NAMESPACES
from kubeproof.conformance.record.kubernetes.client import Client, HttpResponse
from kubeproof.conformance.record.kubernetes.kubeconfig import Access
from kubeproof.conformance.record.kubernetes.reach import requests_fixed_address
from kubeproof.conformance.record.kubernetes.runner import SERVICE_PREFIX
from kubeproof.conformance.record.kubernetes.story import Line, RequestScript, Step
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.api import Script

_NAMESPACE = "kubeproof-profile"
_OWN = f"{NAMESPACES}/{_NAMESPACE}"
_PRIVILEGED = {"name": "main", "image": "example.com/none", "securityContext": {"privileged": True}}
_TEMPLATE = {"metadata": {"name": "privileged"}, "template": {"spec": {"containers": [_PRIVILEGED]}}}
_SELF = {"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
_SELF_REVIEWS = "/apis/authentication.k8s.io/v1/selfsubjectreviews"
_READING = {"user": _NAMESPACE, "resourceAttributes": {"namespace": _NAMESPACE, "verb": "list", "resource": "secrets"}}
_DUAL_STACK = {"metadata": {"name": "both"}, "spec": {"ports": [{"port": 80}], "ipFamilyPolicy": "RequireDualStack"}}
_STEPS = (
    Step(0, "POST", f"{NAMESPACES}?dryRun=All", body={"metadata": {"name": _NAMESPACE}}),
    _AFTER_DRY_RUN := Step(1, "GET", _OWN),
    Step(2, "POST", NAMESPACES, body={"metadata": {"name": _NAMESPACE}}),
    _PRIVILEGES := Step(3, "POST", f"{_OWN}/podtemplates?dryRun=All", body=_TEMPLATE),
    _USER := Step(4, "POST", _SELF_REVIEWS, body=_SELF),
    _RIGHTS := Step(5, "GET", f"{_OWN}/secrets", {"Impersonate-User": _NAMESPACE}),
    Step(6, "POST", f"{_OWN}/serviceaccounts", body={"metadata": {"name": "robot"}}),
    _TOKEN := Step(7, "POST", f"{_OWN}/serviceaccounts/robot/token", body={"spec": {}}),
    _IMPERSONATED := Step(8, "POST", _SELF_REVIEWS, {"Impersonate-User": _NAMESPACE}, body=_SELF),
    _WITH_TOKEN := Step(9, "POST", _SELF_REVIEWS, {"Authorization": "Bearer {{7:status/token}}"}, body=_SELF),
    _REVIEW := Step(10, "POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", body={"spec": _READING}),
    _FAMILIES := Step(11, "POST", f"{_OWN}/services?dryRun=All", body=_DUAL_STACK),
)
_ABOUT_OTHERS = (_RIGHTS, _IMPERSONATED, _WITH_TOKEN, _REVIEW)
_NO_RESPONSE = HttpResponse(0)


class Server(NamedTuple):
    """What decides how scripts are sent to a server. Only the questions show the last three fields."""

    version: str
    has_controllers: bool
    service_prefix: str
    """The start of its lowest cluster IPs."""
    prefers_ipv6: bool = False
    taken_addresses: frozenset[str] = frozenset()
    """The node ports and cluster IPs of its Services, as scripts write them."""
    is_dual_stack: bool = False
    ignores_dry_runs: bool = False
    ignored_headers: frozenset[str] = frozenset()
    """The headers, in lower case, that fail to choose another user. A proxy that authenticates its clients may drop them."""


def inspect_server(access: Access, scripts: Sequence[RequestScript] = ()) -> Server:
    """Return what can be read from a server without writing to it, as far as some scripts need it. Raises InvalidInput."""
    with closing(Client(access)) as client:
        version = at(client.send("GET", "/version", JSON).body, "gitVersion")
        # Only the other components of a cluster create these objects.
        has_account = client.send("GET", f"{NAMESPACES}/default/serviceaccounts/default", JSON).code == 200
        has_controllers = has_account or bool(at(client.send("GET", "/api/v1/nodes?limit=1", JSON).body, "items"))
        address = str(at(client.send("GET", f"{NAMESPACES}/default/services/kubernetes", JSON).body, "spec", "clusterIP"))
        services = client.send("GET", "/api/v1/services", JSON).body if any(map(requests_fixed_address, scripts)) else None
    prefix = address.removesuffix("1") if address.endswith(".1") else SERVICE_PREFIX
    taken = {each for service in items(services, "items") for each in _list_addresses(service)}
    taken.discard(address)  # The reference has that Service, too.
    translated = frozenset(each.replace(prefix, SERVICE_PREFIX) for each in taken)
    return Server(str(version or ""), has_controllers, prefix, ":" in address, translated)


def _list_addresses(service: Any) -> list[str]:
    ports = [at(port, "nodePort") for port in items(service, "spec", "ports")]
    return [str(each) for each in (at(service, "spec", "clusterIP"), at(service, "spec", "healthCheckNodePort"), *ports) if each]


def make_questions(scripts: Sequence[RequestScript]) -> RequestScript:
    """Return the script whose responses `read_settings` takes. It impersonates a user only if the rights of others matter."""
    steps = [line.step for script in scripts for line in script.lines]
    headers = {name.lower() for step in steps for name in step.headers}
    needs_rights = headers & {"impersonate-user", "authorization"} or any("reviews" in step.path for step in steps)
    lines = [Line(0, step, {}) for step in _STEPS]
    lines = [line.omit("no script needs it") if line.step in _ABOUT_OTHERS and not needs_rights else line for line in lines]
    return RequestScript("", {}, Script("profile", "profile", _NAMESPACE), lines)


def add_answers(server: Server, answers: dict[int, HttpResponse]) -> Server:
    """Return a server with what the responses to the questions say about it."""
    return server._replace(
        is_dual_stack=len(items(answers.get(_FAMILIES.i, _NO_RESPONSE).body, "spec", "ipFamilies")) > 1,
        ignores_dry_runs=answers.get(_AFTER_DRY_RUN.i, _NO_RESPONSE).code == 200,
        ignored_headers=frozenset(
            name.lower() for step in (_IMPERSONATED, _WITH_TOKEN) for name in step.headers if _keeps_user(step, answers)
        ),
    )


def _keeps_user(step: Step, answers: dict[int, HttpResponse]) -> bool:
    """Return whether a review of oneself as another user has named the recorder's own user."""
    own, other = (at(answers.get(each.i, _NO_RESPONSE).body, "status", "userInfo", "username") for each in (_USER, step))
    return own is not None and own == other


def read_settings(answers: dict[int, HttpResponse]) -> dict[str, Any]:
    """Return the fields of a recording's header, from the responses to the questions."""
    template, review, secrets, token = (answers.get(step.i, _NO_RESPONSE) for step in (_PRIVILEGES, _USER, _RIGHTS, _TOKEN))
    is_denied = secrets.code == 403
    if _keeps_user(_IMPERSONATED, answers):
        is_denied = at(answers.get(_REVIEW.i, _NO_RESPONSE).body, "status", "allowed") is False
    settings: dict[str, Any] = {"authorization": "RBAC" if is_denied else "AlwaysAllow"}
    if template.code == 422 and "securityContext.privileged" in json.dumps(template.body):
        settings["privileged"] = False
    if isinstance(at(review.body, "status", "userInfo", "username"), str):
        settings["user"] = review.body["status"]["userInfo"]
    audiences = at(token.body, "spec", "audiences")
    if audiences and isinstance(audiences, list):
        settings["audiences"] = [*map(str, audiences)]
    return settings
