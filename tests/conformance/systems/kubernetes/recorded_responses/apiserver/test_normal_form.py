"""Users name their kinds and fields as they like, also like those that the normal form changes."""

from typing import Any

import pytest

from kubeproof.conformance.record.kubernetes.numbering import Numbering
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.normal_form import normalize_response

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
