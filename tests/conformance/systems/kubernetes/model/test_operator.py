"""Operators of users: what a pause, a crash and an API server that is behind do to them."""

from __future__ import annotations

import json
from random import Random

import pytest

from kubeproof.conformance.library.functions import explore
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.model.operator import operator_model
from kubeproof.conformance.systems.kubernetes.model.users import send
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.client.requests import create

PODS, MAPS = "/api/v1/namespaces/default/pods", "/api/v1/namespaces/default/configmaps"
SPEC = {"containers": [{"name": "c", "image": "app"}]}


def with_random_name(request):
    if not request("GET", PODS)[1]["items"]:
        request("POST", PODS, {"metadata": {"generateName": "web-"}, "spec": SPEC})


def with_fixed_name(request):
    if not request("GET", PODS)[1]["items"]:
        request("POST", PODS, {"metadata": {"name": "web"}, "spec": SPEC})


def with_old_list(request):
    if not request("GET", f"{PODS}?resourceVersion=0")[1]["items"]:
        request("POST", PODS, {"metadata": {"generateName": "web-"}, "spec": SPEC})


def in_two_steps(request):
    """Once the ConfigMap is there, the pod is taken to be there as well."""
    if not request("GET", MAPS)[1]["items"]:
        request("POST", MAPS, {"metadata": {"name": "web"}})
        request("POST", PODS, {"metadata": {"name": "web"}, "spec": SPEC})


def one_pod(objects):
    """There is at most one pod."""
    return len(objects.all("pods")) <= 1


def has_pod(objects):
    return bool(objects.all("pods"))


def random_name(pauses=1):
    return operator_model(with_random_name, always=[one_pod], recoverable=[has_pod], pauses=pauses)


def fixed_name(pauses=1):
    return operator_model(with_fixed_name, always=[one_pod], recoverable=[has_pod], pauses=pauses)


def old_list(lagging=1):
    return operator_model(with_old_list, always=[one_pod], pauses=0, lagging=lagging)


def two_steps(pauses=1):
    return operator_model(in_two_steps, recoverable=[has_pod], pauses=pauses)


def deleted_pod():
    return operator_model(with_fixed_name, always=[one_pod], recoverable=[has_pod], changes=[("DELETE", f"{PODS}/web")])


def wrong_setup():
    return operator_model(with_fixed_name, setup=[("POST", "/api/v1/pots", {})])


@pytest.mark.parametrize(
    ("model", "settings", "property_"),
    [
        (random_name, {}, "one_pod"),
        (random_name, {"pauses": 0}, None),
        (fixed_name, {"pauses": 2}, None),
        (old_list, {}, "one_pod"),
        (old_list, {"lagging": 0}, None),
        (two_steps, {}, "has_pod"),
        (two_steps, {"pauses": 0}, None),
        (deleted_pod, {}, None),
    ],
)
def test_operators(model, settings, property_):
    found = explore(model, **settings)
    assert (found.verdict.value, found.property) == ("violated" if property_ else "holds", property_), found.text


def test_errors_name_the_request():
    with pytest.raises(InvalidInput, match="POST /api/v1/pots: expected success in the setup, got 404"):
        explore(wrong_setup)


@pytest.mark.parametrize(("reconcile", "pods"), [(with_random_name, 2), (with_fixed_name, 1)])
def test_the_reference_alone_agrees(reconcile, pods):
    """Another pass runs between the list and the write of the first one."""
    server = Alone(lambda: "2026-01-01T00:00:00Z", Random(1))
    server.handle(create("/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "default"}}))

    def request(method, path, value=None):
        answer = server.handle(send(method, path, value).request())
        return answer.code, json.loads(json.dumps(answer.body))

    def interrupted(method, path, value=None):
        if method == "POST":
            reconcile(request)
        return request(method, path, value)

    reconcile(interrupted)
    assert len(request("GET", PODS)[1]["items"]) == pods
