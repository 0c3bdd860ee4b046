"""Histories of Kubernetes' storage layer: the recorded cases in their order, and requests that overlap."""

from __future__ import annotations

import json
from typing import Any

import msgspec

from kubeproof.conformance.histories import REJECTED, UNKNOWN, Operation, judge
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.answers.apiserver.storage_history import StorageModel
from tests.recorded import EXTERNAL, skip_without

CASES = EXTERNAL / "kubernetes-answers" / "storage" / "storage.ndjson"
KEY = "/pods/ns1/a"


def encode_storage_request(fields):
    """Encode a recorded request as canonical JSON text, which is how the model takes it."""
    return msgspec.json.encode(fields, order="sorted").decode()


def pod(uid: str, version: int | None = None) -> dict[str, Any]:
    return {"name": "a", "namespace": "ns1", "uid": uid} | ({"resourceVersion": str(version)} if version else {})


def created(uid: str, answer: Any, call: int, end: int) -> Operation:
    return Operation(uid, encode_storage_request({"op": "Create", "key": KEY, "object": pod(uid)}), answer, call, end)


def test_two_creations_at_the_same_time() -> None:
    one, other = created("u", {"object": pod("u", 2)}, 0, 5), created("v", {"error": "AlreadyExists"}, 1, 4)
    assert judge(StorageModel(), [one, other], Limits()).verdict == "holds"
    both = [one, other._replace(answer={"object": pod("v", 3)})]
    assert judge(StorageModel(), both, Limits()).verdict == "violated"
    late = Operation(
        "w", encode_storage_request({"op": "Get", "key": KEY}), {"error": "NotFound", "errorResourceVersion": 1}, 6, 7
    )
    assert judge(StorageModel(), [one, late], Limits()).verdict == "violated"


def test_an_explanation_has_only_what_excludes_the_answer() -> None:
    """A creation is lost. What happened to other objects has nothing to do with it."""
    b, c = ({"name": name, "namespace": "ns1", "uid": name} for name in "bc")
    creations = [encode_storage_request({"op": "Create", "key": f"/pods/ns1/{each['name']}", "object": each}) for each in (b, c)]
    history = [
        Operation("b", creations[0], {"object": b | {"resourceVersion": "2"}}, 0, 1),
        Operation("c", creations[1], UNKNOWN, 0),
        created("u", {"object": pod("u", 3)}, 2, 3),
        Operation(
            "w", encode_storage_request({"op": "Get", "key": "/pods/ns1/b"}), {"object": b | {"resourceVersion": "2"}}, 4, 5
        ),
        Operation("x", encode_storage_request({"op": "Get", "key": KEY}), {"error": "NotFound", "errorResourceVersion": 3}, 6, 7),
    ]
    explanation = judge(StorageModel(), history, Limits()).explanation
    assert explanation is not None
    assert [each.process for each in explanation.core] == ["u", "x"]


@skip_without("kubernetes-answers/storage")
def test_the_recorded_cases() -> None:
    """Every right answer is accepted, and every wrong one is rejected."""
    model, state = StorageModel(), StorageModel.initial
    for line in CASES.read_text().splitlines()[1:]:
        case = json.loads(line)
        request = encode_storage_request(case["request"])
        for wrong in case.get("wrong", ()):
            assert wrong == case["answer"] or model.step(state, request, wrong) is REJECTED, case["step"]
        assert model.step(state, request, UNKNOWN) is not REJECTED
        state = model.step(state, request, case["answer"])
        assert state is not REJECTED, case["step"]
