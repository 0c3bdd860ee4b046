"""Users name their kinds and fields as they like, also like those that the normal form changes."""

import json
from typing import Any

import pytest

from kubeproof.conformance.record.kubernetes.numbering import Numbering
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.api import ApiChecker
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import Comparison
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.normal_form import normalize_response
from kubeproof.impl.apiserver.messages import Request

NAMES = ("kind", "causes", "columnDefinitions", "nodePort", "clusterIP", "clusterIPs", "name", "generateName", "items", "object")


@pytest.mark.parametrize("value", [{"type": "string"}, ["a"], 40_000, "a"])
def test_fields_of_users_stay_as_they_are(value: Any) -> None:
    fields = dict.fromkeys(NAMES, value)
    given = {"spec": [fields | {"type": "BOOKMARK", "metadata": fields}]}
    assert Numbering([given], "").substitute(normalize_response(given)) == given


@pytest.mark.parametrize("kind", ["Table", "Status", "APIGroupList"])
def test_kinds_of_users_are_objects(kind: str) -> None:
    given = {"apiVersion": "example.com/v1", "kind": kind, "message": "a", "rows": [1]}
    answer = given | {"metadata": {"name": "a", "resourceVersion": "7"}}
    assert Numbering([answer], "").substitute(normalize_response(answer)) == given | {
        "metadata": {"name": "a", "resourceVersion": "v1"}
    }


def make_service(number: int, version: int, choice: int | None) -> dict[str, Any]:
    spec = {"clusterIP": f"10.96.1.{choice}", "ports": [{"nodePort": 31000 + choice}]} if choice else {"externalName": "a"}
    return {"metadata": {"uid": f"00000000-{number}", "resourceVersion": str(version)}, "spec": spec}


@pytest.mark.parametrize(("freeing", "differs"), [("deletion", False), ("update", False), ("none", True)])
def test_a_server_may_draw_again_only_what_it_has_freed(freeing: str, differs: bool) -> None:
    def list_responses(second_choice: int) -> list[dict[str, Any]]:
        first = make_service(1, 1, 7)
        between = make_service(1, 2, None) if freeing == "update" else first
        return [first, between, make_service(2, 3, second_choice), first]  # A watch shows the first one once more.

    responses = list_responses(7)
    numbering = Numbering(responses, "")
    comparison = Comparison()
    differences = []
    for index, (response, expected) in enumerate(zip(responses, list_responses(8), strict=True)):
        differences.append(comparison.find_difference(expected, numbering.substitute(response)))
        if index == 1 and freeing == "deletion":
            numbering.note_deletion(response)
    assert any(differences) == differs


def test_the_reference_draws_no_freed_port_again() -> None:
    """The recording would have a new placeholder for it, which cannot stand for the same value."""
    checker = ApiChecker()
    ports = set()
    path = "/api/v1/namespaces/default/services"
    service = {"metadata": {"name": "a"}, "spec": {"type": "NodePort", "ports": [{"port": 80}]}}
    for _ in range(150):
        created = checker._server.handle(Request("POST", path, body=json.dumps(service).encode()))
        ports.add(created.body["spec"]["ports"][0]["nodePort"])
        checker._server.handle(Request("DELETE", f"{path}/a"))
    assert len(ports) == 150
