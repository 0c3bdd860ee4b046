"""The warnings about what is stored but not acted on."""

import json
from dataclasses import replace

import pytest

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.schema import type_of
from kubeproof.impl.apiserver.unimplemented import GAPS, Gap
from tests.impl.apiserver.client import Client, in_default

BY_RESOURCE = {kind.resource: kind for kind in KINDS}
CONTAINERS = {"containers": [{"name": "a", "image": "a"}]}


@pytest.mark.parametrize("gap", GAPS, ids=lambda gap: f"{gap.resources[0]}:{gap.field or gap.subresource}")
def test_each_gap_names_what_exists(gap: Gap) -> None:
    for kind in map(BY_RESOURCE.__getitem__, gap.resources):
        assert gap.subresource in ("", *kind.strategy.subresources, *kind.strategy.actions)
        type_ = type_of(kind.api_version, kind.name)
        if gap.subresource == "token":
            type_ = type_of("authentication.k8s.io/v1", "TokenRequest")
        for name in gap.field.split(".") if gap.field and type_ else ():
            assert type_
            type_ = (type_.element or type_).fields[name].type


def test_a_kind_gets_one_warning_unless_it_is_rejected() -> None:
    client, path = Client(), "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies"
    client.create("a", path, spec={"podSelector": {}})
    assert client.warnings == ["kubeproof does not implement NetworkPolicy: pods have no traffic that it could restrict"]
    assert client.send("POST", path, {"metadata": {"name": "A"}})[0] == 422
    assert client.warnings == []


def test_a_field_of_pods_gets_a_warning_in_templates_too() -> None:
    client = Client()
    client.create("plain", in_default("podtemplates"), template={"spec": CONTAINERS})
    assert client.warnings == []
    claims = [{"name": "gpu", "resourceClaimName": "gpu"}]
    client.create("gpu", in_default("podtemplates"), template={"spec": CONTAINERS | {"resourceClaims": claims}})
    assert client.warnings == ["kubeproof does not implement spec.resourceClaims of Pod: the pod is not scheduled"]


@pytest.mark.parametrize("is_simulated", [False, True])
def test_simulated_clusters_have_more_gaps(is_simulated: bool) -> None:
    server, template = Client().server, {"metadata": {"labels": {"a": "b"}}, "spec": CONTAINERS}
    body = json.dumps({"metadata": {"name": "a"}, "spec": {"template": template}}).encode()
    request = Request("POST", in_default("replicationcontrollers"), body=body)
    response = server.run(server.api.handle(request, replace(server.context(), is_simulated=is_simulated)))
    assert (response.code, len(response.warnings)) == (201, is_simulated)


@pytest.mark.parametrize("name", ["typo", "../x"])
def test_a_pod_that_a_real_kubelet_would_not_start(name):
    client = Client()
    client.create("default", in_default("serviceaccounts"))
    client.create("there", in_default("secrets"))
    references = [{"secretRef": {"name": "there"}}, {"secretRef": {"name": "gone", "optional": True}}]
    container = {"name": "a", "image": "a", "envFrom": references}
    client.create(
        "a", in_default("pods"), spec={"containers": [container], "volumes": [{"name": "v", "configMap": {"name": name}}]}
    )
    assert client.warnings == [f"kubeproof starts pods without their ConfigMap {name}, for which a real kubelet would wait"]
