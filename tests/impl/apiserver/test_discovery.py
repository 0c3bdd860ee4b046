"""Documents about kinds: discovery and OpenAPI."""

import json
import re
from typing import Any

import pytest

from kubeproof.impl.apiserver.discovery import Discovery
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.strategy import Kind
from kubeproof.impl.protobuf import as_data, read_fields
from tests.impl.apiserver.client import Client
from tests.impl.apiserver.test_custom_validation import TEXT, fields, serving, version

AGGREGATED = {"Accept": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json"}
DEFINITION = {
    "metadata": {"name": "backups.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "backups", "kind": "Backup"},
        "versions": [
            {
                "name": "v1beta1",
                "served": True,
                "storage": True,
                "schema": {"openAPIV3Schema": {"type": "object", "properties": {"size": {"type": "integer"}}}},
            }
        ],
    },
}


@pytest.mark.parametrize(("path", "headers"), [("/api", AGGREGATED), ("/apis", AGGREGATED), ("/openapi/v3/apis/apps/v1", {})])
def test_a_client_does_not_read_again_what_it_has(path: str, headers: dict[str, str]) -> None:
    server = Client().server
    first = server.handle(Request.to("GET", path, headers))
    again = server.handle(Request.to("GET", path, headers | {"If-None-Match": first.headers["ETag"]}))
    assert (first.code, again.code, again.body) == (200, 304, None)


def test_versions_of_a_group_begin_with_the_preferred_one() -> None:
    names = ("v1", "v1alpha1", "v10", "v2beta1", "v2", "v2beta2", "next")
    discovery = Discovery(Kind("example.com", name, "Backup", "backups") for name in names)
    response = discovery.answer(Request("GET", "/apis/example.com"))
    assert response
    versions = [each["version"] for each in response.body["versions"]]
    assert versions == ["v10", "v2", "v1", "v2beta2", "v2beta1", "v1alpha1", "next"]


def test_openapi_documents_are_complete() -> None:
    """Each reference leads to a schema, and each kind has one of its own."""
    client = Client()
    paths = client.get("/openapi/v3")["paths"]
    assert {"api/v1", "apis/apps/v1"} <= paths.keys()
    for each in paths.values():
        document = client.get(each["serverRelativeURL"])
        schemas = document["components"]["schemas"]
        assert {*re.findall(r'"#/components/schemas/([^"]+)"', json.dumps(document))} <= schemas.keys()
        described = [each for schema in schemas.values() for each in schema.get("x-kubernetes-group-version-kind", ())]
        operations = [
            operation for path in document["paths"].values() for name, operation in path.items() if name != "parameters"
        ]
        assert all(operation["x-kubernetes-group-version-kind"] in described for operation in operations)


def test_openapi_says_how_lists_are_merged_and_what_is_required() -> None:
    schemas: dict[str, Any] = Client().get("/openapi/v3/api/v1")["components"]["schemas"]
    containers = schemas["io.k8s.api.core.v1.PodSpec"]["properties"]["containers"]
    assert containers["x-kubernetes-patch-merge-key"] == "name"
    assert schemas["io.k8s.api.core.v1.Container"]["required"] == ["name"]


def test_openapi_describes_types_fields_and_values() -> None:
    schemas: dict[str, Any] = Client().get("/openapi/v3/api/v1")["components"]["schemas"]
    claim = schemas["io.k8s.api.core.v1.PersistentVolumeClaimSpec"]["properties"]
    assert schemas["io.k8s.api.core.v1.ConfigMap"]["description"] == "ConfigMap holds configuration data for pods to consume."
    assert claim["volumeName"]["description"].startswith("volumeName is the binding reference")
    assert claim["volumeMode"]["enum"] == ["Block", "Filesystem"]
    assert "ReadWriteOnce" in claim["accessModes"]["items"]["enum"]
    assert claim["resources"].keys() == {"description", "allOf"}, "nothing may stand beside $ref"


def test_openapi_follows_custom_kinds() -> None:
    client = Client()
    before = client.get("/openapi/v3")["paths"]
    client.create(
        **DEFINITION["metadata"], path="/apis/apiextensions.k8s.io/v1/customresourcedefinitions", spec=DEFINITION["spec"]
    )
    after = client.get("/openapi/v3")["paths"]
    assert before.items() < after.items()
    schema = client.get(after["apis/example.com/v1beta1"]["serverRelativeURL"])["components"]["schemas"][
        "com.example.v1beta1.Backup"
    ]
    assert schema["properties"].keys() == {"apiVersion", "kind", "metadata", "size"}


def test_openapi_v2_omits_what_would_make_kubectl_refuse_valid_objects() -> None:
    spec = fields(a=TEXT | {"nullable": True}, b=TEXT | {"default": "b", "anyOf": [{"maxLength": 1}]}) | {"required": ["a", "b"]}
    document = serving(version(spec)).get("/openapi/v2")
    definitions = json.loads(document)["definitions"]
    assert definitions["com.example.v1.Clock"]["properties"]["spec"] == fields(a={}, b=TEXT) | {"required": ["b"]}
    assert definitions["io.k8s.apimachinery.pkg.api.resource.Quantity"]["type"] == "string"
    assert {each.decode() for each in re.findall(rb'"\$ref":"#/definitions/([^"]+)"', document)} <= definitions.keys()


def test_openapi_v2_has_the_same_definitions_in_protobuf() -> None:
    client = Client()
    _, data = client.send("GET", "/openapi/v2", None, {"Accept": "application/com.github.proto-openapi.spec.v2@v1.0+protobuf"})
    named = [dict(read_fields(as_data(each))) for _, each in read_fields(as_data(dict(read_fields(data))[9]))]
    assert [as_data(each[1]).decode() for each in named] == [*json.loads(client.get("/openapi/v2"))["definitions"]]


def test_the_version_has_the_fields_that_generated_clients_require() -> None:
    assert Client().get("/version").keys() >= {"buildDate", "compiler", "gitCommit", "gitTreeState", "goVersion", "platform"}


def test_documents_refuse_an_invalid_timeout() -> None:
    assert [Client().send("GET", f"/version?timeout={each}")[0] for each in ("32s", "soon")] == [200, 400]


def test_discovery_follows_a_definition_until_its_deletion() -> None:
    client = Client()
    definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"

    def send(method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> Any:
        return client.server.handle(Request.to(method, path, headers or {}, json.dumps(body).encode() if body else b"")).body

    def describe() -> Any:
        return send("GET", "/apis", headers=AGGREGATED)["items"][-1]["versions"][0]["resources"][0]

    names = {"plural": "backups", "kind": "Backup", "shortNames": ["bk"], "categories": ["data"]}
    send("POST", definitions, DEFINITION | {"spec": DEFINITION["spec"] | {"names": names}}, {"Content-Type": "application/json"})
    assert describe()["responseKind"] == {"group": "example.com", "version": "v1beta1", "kind": "Backup"}
    assert describe().keys() >= {"shortNames", "categories"}
    path = f"{definitions}/backups.example.com"
    patch = {"spec": {"names": {"shortNames": None, "categories": None}}}
    changed = send("PATCH", path, patch, {"Content-Type": "application/merge-patch+json"})
    assert not describe().keys() & {"shortNames", "categories"}
    assert send("DELETE", path)["metadata"]["generation"] == changed["metadata"]["generation"]
