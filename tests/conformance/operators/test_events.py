"""Everyday events are derived from a plan, each reveals a planted bug, and a design that differs is only noted."""

import json
from pathlib import Path
from typing import Any

import pytest

import kubeproof
from kubeproof.conformance.operators.churn import find_churn
from kubeproof.conformance.operators.effects import identify
from kubeproof.conformance.operators.harness.faults.children import find_blocked_owner, generate_edits
from kubeproof.conformance.operators.harness.faults.events import compose_object, list_events
from kubeproof.conformance.operators.harness.inputs import Fault, Operator, Point, Step
from kubeproof.conformance.operators.harness.record import OTHER_PARTY, USER
from tests.conformance.operators.test_oracles import History, oracles_of
from tests.conformance.operators.violated_rules import find_violated_rules

widgets = pytest.importorskip("tests.conformance.operators.harness.widgets", exc_type=ImportError)
STEPS = widgets.CREATE, widgets.GROW, widgets.DELETE


@pytest.mark.parametrize("namespace", ["default", "shop"])
def test_events_follow_from_the_steps_and_the_children(namespace: str) -> None:
    history = History(0)
    for size in "23":
        widget = history.put("Widget", "a", actor=USER)
        history.put("ConfigMap", "a", data={"size": size})
        history.end_step()
    history.delete(widget)
    deletion = history.writes.pop()
    history.writes.append(deletion._replace(actor=USER, key=deletion.key._replace(namespace=namespace)))
    distinct, repetitions = list_events(Operator((), (), STEPS), [history.record()])
    expected = {"foreground 3", "delete-child 2 configmaps", "edit-child 2 configmaps", "reuse-name 2", "resync 2"}
    if namespace == "shop":
        expected.add("delete-namespace 3")
    assert {*map(str, distinct)} == expected
    assert {*map(str, repetitions)} == {"delete-child 1 configmaps", "edit-child 1 configmaps", "resync 1"}


def test_a_name_is_reused_with_all_changes_since_its_creation() -> None:
    paint = Step("patch", widgets.WIDGET | {"spec": {"colour": "red"}})
    assert compose_object([*STEPS[:2], paint])["spec"] == {"size": 3, "colour": "red"}
    assert compose_object([*STEPS, widgets.CREATE, paint])["spec"] == {"size": 2, "colour": "red"}
    assert compose_object([paint]) is None


def test_an_edit_prefers_what_the_operator_maintains() -> None:
    child = {"kind": "Shop", "metadata": {"name": "a", "labels": {"a/b": "c"}}, "spec": {"open": True, "replicas": 1, "x": ["y"]}}
    edits = [(edit["path"], edit["value"]) for [edit] in map(json.loads, generate_edits(child, {("spec", "x", "0")}))]
    assert edits == [("/spec/x/0", "edited"), ("/spec/replicas", 2), ("/spec/open", False), ("/metadata/labels/a~1b", "edited")]


@pytest.mark.parametrize(
    ("first", "restarted", "watched_since", "finding", "note"),
    [
        ("new", "new", {"configmaps": 0}, "a restart of the operator repairs that", ""),
        ("old", "edited", {"configmaps": 0}, "not even a restart repairs that", ""),
        ("new", "edited", {"configmaps": 0}, "", "alone, also when it restarts"),
        ("old", "new", {"configmaps": 1, "shops": 0}, "a restart of the operator repairs that", ""),
        ("old", "edited", {"configmaps": 1, "shops": 0}, "", "alone, also when it restarts"),
        ("old", "new", {"roles": 0}, "a restart of the operator repairs that", ""),
    ],
)
def test_an_edit_must_be_repaired_if_the_operator_wants_the_field(
    first: str, restarted: str, watched_since: dict[str, int], finding: str, note: str
) -> None:
    def write(history: History, _: bool = False) -> None:
        history.put("Role", "a")
        history.put("ConfigMap", "a", data={"k": first})
        history.end_step()
        history.put("ConfigMap", "a", data={"k": "new"})

    history = History(9)
    write(history)
    history.put("ConfigMap", "a", actor=OTHER_PARTY, data={"k": "edited"})
    record = history.record(Fault("edit-child", 2, resource="configmaps"))
    history.put("ConfigMap", "a", data={"k": restarted})
    record = record._replace(restarted=history.objects, watched_since=watched_since)
    findings, notes = oracles_of(write).check(record, {})
    assert [finding in found.message for found in findings] == ([True] if finding else [])
    assert [note in text for text in notes] == ([True] if note else [])


def test_a_deleted_child_that_only_a_restart_brings_back_is_a_finding() -> None:
    history = History(9)
    history.delete(history.put("ConfigMap", "a"))
    record = history.record(Fault("delete-child", 1, resource="configmaps"))
    history.put("ConfigMap", "a")
    oracles = oracles_of(lambda plain, _: plain.put("ConfigMap", "a"))
    [finding], notes = oracles.check(record._replace(restarted=history.objects), {})
    assert finding.message == "after step 1, ConfigMap a is missing (a restart of the operator repairs that)"
    assert ([key.name for key in finding.objects], notes) == (["a"], [])


@pytest.mark.parametrize(("left", "effects"), [((), []), (("a",), ["after step 1, Shop a exists, but should not"])])
def test_a_namespace_takes_other_objects_along_but_must_leave_nothing(left: tuple[str, ...], effects: list[str]) -> None:
    history = History(9)
    for name in left:
        history.put("Shop", name)
    findings, _ = oracles_of(lambda plain, _: plain.put("Shop", "b")).check(history.record(Fault("delete-namespace", 1)), {})
    assert [finding.message for finding in findings] == effects


@pytest.mark.parametrize(
    ("part", "source", "counts"),
    [("data", "word", (1, 0)), ("data", "time", (1, 0)), ("status", "time", (0, 1)), ("data", "version", (0, 0))],
)
def test_a_value_must_not_change_at_each_reconcile(part: str, source: str, counts: tuple[int, int]) -> None:
    history = History(0)
    for _ in range(3):
        version = history.put("Shop", "a", actor=OTHER_PARTY)["metadata"]["resourceVersion"]
        value = {"word": history.word(), "time": history.now(), "version": version}[source]
        history.put("ConfigMap", "a", {"creationTimestamp": ""}, **{part: {"k": value}})
    assert tuple(map(len, find_churn(history.writes))) == counts


@pytest.mark.parametrize(("older", "effects"), [("b", []), ("a", ["the new version restarts the pods of Deployment default/a"])])
def test_an_upgrade_must_not_restart_workloads(older: str, effects: list[str]) -> None:
    history = History(9)
    for template in (older, "b"):
        history.put("Deployment", "a", spec={"template": template})
    record = history.record(Fault("upgrade", 1))
    writes = [write._replace(key=write.key._replace(resource="deployments.apps")) for write in record.writes]
    oracles = oracles_of(lambda plain, _: plain.put("Deployment", "a", spec={"template": "b"}))
    findings, _ = oracles.check(record._replace(writes=writes, reached=(1,)), {})
    assert [finding.message for finding in findings] == effects


@pytest.mark.parametrize(
    ("finalizer", "blocks", "replacements", "is_loop"),
    [
        ("foregroundDeletion", True, 2, True),
        ("foregroundDeletion", True, 1, False),
        ("foregroundDeletion", False, 2, False),
        ("example.com/cleanup", True, 2, False),
    ],
)
def test_a_second_replacement_is_a_loop_with_the_garbage_collector(finalizer, blocks, replacements, is_loop) -> None:
    history = History(0)
    metadata = {"ownerReferences": [{"uid": history.put("Shop", "a")["metadata"]["uid"], "blockOwnerDeletion": blocks}]}
    child = history.put("ConfigMap", "a", metadata)
    owner = history.put("Shop", "a", {"finalizers": [finalizer]}, actor=USER)
    for number in range(replacements):
        history.delete(child)
        history.writes[-1] = history.writes[-1]._replace(actor="generic-garbage-collector")
        child = history.put("ConfigMap", "a", metadata)
        history.writes[-1] = history.writes[-1]._replace(point=Point(1, "patch", "configmaps", "default/a", number + 1))
    assert find_blocked_owner(history.writes) == (owner if is_loop else None)


def run_campaign(folder: Path, only: str, *bugs: str) -> Any:
    steps = [{step.verb: step.value} for step in STEPS]
    (folder / "plan.yaml").write_text(json.dumps({"setup": [widgets.DEFINITION], "nodes": 1, "steps": steps}))
    return kubeproof.operator(folder / "plan.yaml", [*widgets.COMMAND, "mirrors", *bugs], only=only, patience_s=0.3)


@pytest.mark.parametrize(
    ("bugs", "kinds"),
    [
        pytest.param("remembers revives", "edit-child delete-child foreground", marks=pytest.mark.long),
        pytest.param("memoizes", "reuse-name", marks=pytest.mark.slow),
        pytest.param("salts", "resync", marks=pytest.mark.slow),
        pytest.param("tires", "unavailable forbidden", marks=pytest.mark.slow),
    ],
)
@pytest.mark.usefixtures("one_order")
def test_each_event_reveals_a_planted_bug(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, bugs: str, kinds: str) -> None:
    monkeypatch.setattr("kubeproof.conformance.operators.campaign.RETRY_S", 0)
    result = run_campaign(tmp_path, f"^({kinds.replace(' ', '|')}) [23]", *bugs.split())
    confirmed = [group for group in result.groups if group.verdict == "violated"]
    confirmed += [other for group in confirmed for other in group.related]
    assert {name.split()[0] for group in confirmed for name in group.faults} == {*kinds.split()}, result


@pytest.mark.usefixtures("one_order")
def test_a_correct_operator_withstands_the_events(tmp_path: Path) -> None:
    result = run_campaign(tmp_path, "^(.*-child|reuse-name|foreground|resync|unavailable|forbidden) [23]")
    assert (result.verdict, len(result.coverage)) == ("holds", 7), result


def test_requests_fail_for_seconds_and_then_succeed() -> None:
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
    operator = widgets.operator(steps=[Step("create", pod, rests=False), widgets.CREATE], nodes=1)
    record = widgets.run(operator, widgets.at("forbidden", "*", step=2), judge=widgets.Counts([0, 2]))
    assert (record.ending.reason, record.denied, record.failed_requests) == ("completed", (), ())
    positions = [entry.position for entry in record.timeline if "access is denied" in entry.text]
    assert positions
    assert {*positions[:-1]} <= {*record.reached}, "the pod is not bound meanwhile; the last line may be read later"


def test_controllers_retry_once_the_webhook_is_back() -> None:
    hook = {"name": "pods.demo.example", "admissionReviewVersions": ["v1"], "sideEffects": "None"}
    hook["clientConfig"] = {"service": {"namespace": "default", "name": "operator"}}
    hook["rules"] = [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]
    named = {"metadata": {"name": "a"}}
    hooks = named | {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration", "webhooks": [hook]}
    labels = {"namespace": "Active"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    step = Step("create", named | {"apiVersion": "apps/v1", "kind": "ReplicaSet", "spec": spec})
    operator = widgets.operator("webhook={webhook_port}", steps=[step], setup=[hooks], nodes=1)
    record = widgets.run(operator, Fault("down", 1), judge=widgets.Counts([0]))
    assert any("FailedCreate" in str(write.new) for write in record.writes)
    assert "pods" in {key.resource for key in record.states[-1]}


def test_a_flaw_of_the_namespace_controller_is_not_blamed_on_the_operator() -> None:
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a", "namespace": "shop"}}
    pod["spec"] = {"containers": [{"name": "a", "image": "a"}]}
    operator = widgets.operator(steps=[Step("create", namespace), Step("create", pod), Step("delete", namespace)], nodes=1)
    record = widgets.run(operator)
    assert (record.ending.reason, find_violated_rules(record)) == ("completed", {})


def test_what_a_restart_repairs_hides_nothing_that_it_does_not() -> None:
    def write(history: History, _: bool = False) -> None:
        history.put("ConfigMap", "a", data={"k": "old"})
        history.end_step()
        history.put("ConfigMap", "a", data={"k": "new"})
        history.put("Role", "b")

    history = History(9)
    write(history)
    history.delete(history.writes[-1].new)
    history.put("ConfigMap", "a", data={"k": "old"})
    record = history.record(Fault("delete-child", 2, resource="roles"))
    history.put("Role", "b")
    findings, _ = oracles_of(write).check(record._replace(restarted=history.objects, watched_since={"roles": 0}), {})
    assert [[key.name for key in finding.objects] for finding in findings] == [["b"], ["a"]]


def test_the_accepted_rollout_of_an_upgrade_hides_no_other() -> None:
    def find_ids(restarted: str) -> set[str]:
        history = History(9)
        for name in "ab":
            history.put("Deployment", name, spec={"template": "old" if name in restarted else "new"})
        for name in restarted:
            history.put("Deployment", name, spec={"template": "new"})
            history.delete(history.put("Pod", "web-", actor="replicaset-controller"))
        record = history.record(Fault("upgrade", 1))
        writes = [write._replace(key=write.key._replace(resource=f"{write.key.resource}.apps")) for write in record.writes]
        oracles = oracles_of(lambda plain, _: [plain.put("Deployment", name, spec={"template": "new"}) for name in "ab"])
        return {*map(identify, oracles.check(record._replace(writes=writes, reached=(2,)), {})[0])}

    assert find_ids("a") < find_ids("ab")
