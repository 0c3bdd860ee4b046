"""`kubeproof check` on recorded work of controllers: what is the same, what is not, and where."""

import json
from collections import Counter
from collections.abc import Callable
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.writes import Change, find_misordered_change

Line = dict[str, Any]
HEAD = {"format": "kubernetes-answers", "version": 1, "of": "controllers", "scenario": "x", "controller": "replicaset"}
LABELS = {"app": "web"}
TEMPLATE = {"metadata": {"labels": LABELS}, "spec": {"containers": [{"name": "main", "image": "app:1"}]}}
SPEC = {"replicas": 2, "selector": {"matchLabels": LABELS}, "template": TEMPLATE}
OWNER = {"kind": "ReplicaSet", "name": "web", "uid": "ReplicaSet/web", "controller": True, "blockOwnerDeletion": True}


def pod(step: int, number: int, since: int) -> Line:
    value = {
        "metadata": {"labels": LABELS, "ownerReferences": [OWNER]},
        "spec": {"nodeName": "node-1", "images": ["app:1"]},
        "status": {"phase": "Running", "conditions": {"Ready": "True"}},
        "since": since,
    }
    return {"step": step, "at_rest": f"Pod/demo/web-~{number}", "object": value}


def replica_set(step: int) -> Line:
    counts = dict.fromkeys(("replicas", "fullyLabeledReplicas", "readyReplicas", "availableReplicas"), 2)
    value = {
        "metadata": {"generation": 1},
        "spec": SPEC | {"template": {"labels": LABELS, "images": ["app:1"]}},
        "status": counts | {"terminatingReplicas": 0, "observedGeneration": 1},
        "since": 1,
    }
    return {"step": step, "at_rest": "ReplicaSet/demo/web", "object": value}


def written(step: int, verb: str, name: str, times: int) -> Line:
    return {"step": step, "by": "replicaset-controller", "write": {"verb": verb, "kind": "Pod", "name": name, "times": times}}


LINES: list[Line] = [
    HEAD | {"kinds": ["Pod", "ReplicaSet"], "steps": 2},
    {"step": 1, "do": [{"do": "create", "object": {"kind": "ReplicaSet", "metadata": {"name": "web"}, "spec": SPEC}}]},
    written(1, "create", "web-~", 2),
    pod(1, 1, since=1),
    pod(1, 2, since=1),
    replica_set(1),
    {"step": 2, "do": [{"do": "delete", "kind": "Pod", "name": "web-~2"}, {"do": "delete", "kind": "Pod", "name": "gone"}]},
    {"step": 2, "answer": {"code": 404, "reason": "NotFound"}},
    written(2, "create", "web-~", 1),
    pod(2, 1, since=1),
    pod(2, 2, since=2),
    replica_set(2),
]


def check(folder: Path, lines: list[Line]) -> Result:
    path = folder / "recording.jsonl"
    path.write_text("".join(f"{json.dumps(each)}\n" for each in lines))
    return check_file(str(path), None, Limits())


def contrast(expected: object, seen: object) -> str:
    return f"the recording has {seen}, but kubeproof's model of Kubernetes has {expected}"


def changed(number: int, change: Callable[[Line], object]) -> list[Line]:
    """The lines with one of them changed. They are counted from 1."""
    lines = deepcopy(LINES)
    change(lines[number - 1])
    return lines


def test_the_same_work_holds(tmp_path: Path) -> None:
    assert check(tmp_path, LINES).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        (
            changed(6, lambda line: line["object"]["status"].update(readyReplicas=1)),
            f"line 6: after step 1: ReplicaSet/demo/web: status.readyReplicas: {contrast(2, 1)}",
        ),
        (
            changed(11, lambda line: line["object"].update(since=1)),
            f"line 11: after step 2: Pod/demo/web-~2: since: {contrast(2, 1)}",
        ),
        (LINES[:4] + LINES[5:], f"line 2: after step 1: Pod/demo/web-~2: {contrast('this object', 'nothing')}"),
        (
            changed(9, lambda line: line["write"].update(times=2)),
            "line 7: after step 2: replicaset-controller: create Pod web-~: " + contrast("1 such write", "2 such writes"),
        ),
        (
            changed(8, lambda line: line["answer"].update(code=403)),
            "line 7: after step 2: answer: the recording has the rejection 403 NotFound, but ",
        ),
    ],
)
def test_each_difference_is_found(tmp_path: Path, lines: list[Line], message: str) -> None:
    result = check(tmp_path, lines)
    assert result.verdict is Verdict.VIOLATED
    assert message in result.message


@pytest.mark.parametrize(
    ("names", "wrong"), [("abc", None), ("bac", None), ("acb", ("c", "b")), ("abca", ("a", "a")), ("ab", None)]
)
def test_order(names: str, wrong: tuple[str, str] | None) -> None:
    """Changes with the same order come in any; how many there are is counted elsewhere."""

    def change(name: str) -> Change:
        return Change("statefulset-controller", "create", "Pod", name)

    orders = {1: Counter([change("a"), change("b")]), 2: Counter([change("c")])}
    assert find_misordered_change(map(change, names), orders) == (wrong and (change(wrong[0]), change(wrong[1])))
    assert not find_misordered_change([Change("replicaset-controller", "create", "Pod", "c")], orders), "it promises no order"


def test_what_varies_is_not_judged(tmp_path: Path) -> None:
    lines = changed(6, lambda line: line["object"]["status"].update(readyReplicas=1))
    varies = {"step": 1, "varies": ["ReplicaSet/demo/web: status.readyReplicas"]}
    assert check(tmp_path, [*lines[:6], varies, *lines[6:]]).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        (LINES[:6], "expected 2 steps"),
        (changed(7, lambda line: line.update(step=3)), "step: expected 2, got 3"),
        (changed(2, lambda line: line["do"][0].update(do="jump")), "do: expected create"),
        (changed(2, lambda line: line["do"][0]["object"].update(kind="Rocket")), "kind: expected"),
        (changed(2, lambda line: line["do"][0].pop("object")), "do: expected steps that can be taken"),
        (changed(1, lambda line: line.update(kinds=["Rocket"])), "kinds: expected"),
    ],
)
def test_other_recordings_are_invalid(tmp_path: Path, lines: list[Line], message: str) -> None:
    result = check(tmp_path, lines)
    assert result.verdict is Verdict.INVALID
    assert message in result.message


def created(kind: str, name: str, **fields: Any) -> Line:
    return {"do": "create", "object": {"kind": kind, **fields, "metadata": {"name": name, **fields.get("metadata", {})}}}


def one_step(kind: str, do: list[Line], at_rest: dict[str, Line], **header: Any) -> list[Line]:
    facts = [{"step": 1, "at_rest": f"{kind}/{name}", "object": each | {"since": 1}} for name, each in at_rest.items()]
    return [HEAD | {"kinds": [kind], "steps": 1, **header}, {"step": 1, "do": do}, *facts]


@pytest.mark.parametrize("do", [[], [{"do": "wait", "seconds": 1}], [created("Secret", "unlisted")]])
def test_a_recording_without_facts_is_unknown(tmp_path: Path, do: list[Line]) -> None:
    result = check(tmp_path, one_step("Pod", do, {}))
    assert (result.verdict, result.details["properties"]) == (Verdict.UNKNOWN, {})
    assert "no step has a converged object" in result.message


@pytest.mark.parametrize(("address", "verdict"), [("None", Verdict.HOLDS), ("set", Verdict.VIOLATED)])
def test_a_headless_service_has_no_address(tmp_path: Path, address: str, verdict: Verdict) -> None:
    do = [created("Service", "web", spec={"clusterIP": "None"})]
    lines = one_step("Service", do, {"demo/web": {"spec": {"clusterIP": address, "type": "ClusterIP"}}})
    assert check(tmp_path, lines).verdict is verdict


@pytest.mark.parametrize(
    ("further", "verdict"),
    [({}, Verdict.HOLDS), ({"restartPolicy": "Always"}, Verdict.HOLDS), ({"restartPolicy": "Never"}, Verdict.VIOLATED)],
)
def test_further_fields_are_compared_where_they_are_recorded(tmp_path: Path, further: Line, verdict: Verdict) -> None:
    failed = {"do": "pod", "name": "a", "phase": "Failed", "conditions": {"DisruptionTarget": "Evicted"}}
    do = [created("Pod", "a", spec=TEMPLATE["spec"]), {"do": "wait", "seconds": 1}, failed]
    pod = {
        "spec": {"nodeName": "node-1", "images": ["app:1"]} | further,
        "status": {"phase": "Failed", "conditions": {"Ready": "False", "DisruptionTarget": "True Evicted"}},
    }
    lines = one_step("Pod", [{"do": "wait", "seconds": 1}, *do], {"demo/a": pod})
    assert check(tmp_path, lines).verdict is verdict


def test_uids_of_other_namespaces_and_of_no_object(tmp_path: Path) -> None:
    owners = [
        {"apiVersion": "example.com/v1", "kind": "Thing", "name": "a", "uid": uid} for uid in ("{uid ConfigMap/other/a}", "123")
    ]
    do = [
        created("ConfigMap", "a", metadata={"namespace": "other"}),
        created("ConfigMap", "b", metadata={"ownerReferences": owners}),
    ]
    shown = [{"kind": "Thing", "name": "a", "uid": uid} for uid in ("ConfigMap/a", "unknown")]
    at_rest: dict[str, Line] = {"other/a": {}, "demo/b": {"metadata": {"ownerReferences": shown}}}
    result = check(tmp_path, one_step("ConfigMap", do, at_rest, namespaces=["demo", "other"]))
    assert result.verdict is Verdict.HOLDS, result.message


BOSS = {"kind": "Boss", "name": "b", "uid": "123"}


def with_owners(owners: list[Line]) -> list[Line]:
    """A recording in which an object that was created with an owner of an unknown kind converges with these owners."""
    do = [created("ConfigMap", "a", metadata={"ownerReferences": [BOSS | {"apiVersion": "example.com/v1"}]})]
    return one_step("ConfigMap", do, {"demo/a": {"metadata": {"ownerReferences": owners}}})


def test_a_uid_that_a_step_has_made_up_may_be_recorded_as_it_is(tmp_path):
    assert check(tmp_path, with_owners([BOSS])).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("owners", "message"),
    [
        ([BOSS | {"uid": "124"}], "[0].uid: " + contrast('"123"', '"124"')),
        ([BOSS | {"name": "c"}], "[0].name: " + contrast('"b"', '"c"')),
        ([BOSS, {"name": "c"}], "[1]: " + contrast("nothing", '{"name": "c"}')),
    ],
)
def test_the_element_that_differs_is_named(tmp_path, owners, message):
    lines = with_owners(owners)
    assert check(tmp_path, lines).message.endswith(f"ConfigMap/demo/a: metadata.ownerReferences{message}")
    varies = {"step": 1, "varies": ["ConfigMap/demo/a: metadata.ownerReferences"]}
    assert check(tmp_path, [*lines, varies]).verdict is Verdict.HOLDS
