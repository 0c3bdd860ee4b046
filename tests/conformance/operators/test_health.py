"""An operator that does not work without a fault is told from one that only needs a moment."""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.operators.evidence import find_ignored_steps
from kubeproof.conformance.operators.harness.inputs import OperatorTest, Point, Step
from kubeproof.conformance.operators.harness.record import (
    OPERATOR,
    USER,
    Ending,
    Entry,
    FailedRequest,
    Key,
    Record,
    RecordedRequest,
    RecordedWrite,
    RequestName,
)
from kubeproof.conformance.operators.health import list_doubts
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.operators.reference import Reference

pytestmark = pytest.mark.fast

KEY = Key("shops.example.com", "default", "a")
PLAN = """
setup:
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: shops.example.com}
  spec:
    group: example.com
    names: {kind: Shop, plural: shops}
    versions: [{name: v1, additionalPrinterColumns: [{jsonPath: '.status.conditions[?(@.type=="COLUMN")].status'}]}]
steps:
- create: {apiVersion: example.com/v1, kind: Shop, metadata: {name: a}}
"""


def record_of(*statuses: Any, log: tuple[str, ...] = (), position: int = 1) -> Record:
    """A run with a step for each status. The operator logs after so many writes."""
    shop = {"apiVersion": "example.com/v1", "kind": "Shop", "metadata": {"name": "a"}}
    shops = [shop | {"status": status} for status in statuses]
    return Record(
        OperatorTest(),
        Ending("completed", len(shops)),
        states=({}, *({KEY: each} for each in shops)),
        writes=tuple(RecordedWrite(step, USER, "apply", KEY, None, each) for step, each in enumerate(shops, 1)),
        timeline=tuple(Entry(1, position, "log", line) for line in log),
        observed=frozenset({(1, KEY.resource)}),
    )


def doubts(folder: Path, *records: Record, column: str = "Synced") -> list[str]:
    (folder / "plan.yaml").write_text(PLAN.replace("COLUMN", column))
    return [each.message for each in list_doubts(read_plan(str(folder / "plan.yaml")), Reference(""), records)]


def ready(status: str) -> Any:
    return {"conditions": [{"type": "Ready", "status": status, "reason": "NoDatabase"}]}


def test_an_object_must_be_ready_after_some_step(tmp_path: Path) -> None:
    assert doubts(tmp_path, record_of({}, ready("False"))) == ["Shop a never becomes Ready: it is False: NoDatabase"]
    assert doubts(tmp_path, record_of(ready("True"), ready("False"))) == []
    assert doubts(tmp_path, record_of(ready("False")), record_of(ready("True"))) == []


def test_only_a_definition_tells_that_a_condition_is_missing(tmp_path: Path) -> None:
    assert doubts(tmp_path, record_of({})) == []
    [doubt] = doubts(tmp_path, record_of({}), column="Ready")
    assert doubt.startswith("Shop a never becomes Ready: it has no such condition")
    assert doubts(tmp_path, record_of({})._replace(observed=frozenset()), column="Ready") == []


@pytest.mark.parametrize(
    "failure",
    [
        "dial tcp 10.244.2.2:5432: connect: connection refused",
        "dial tcp: lookup db.default.svc on 10.0.0.1:53: no such host",
        "OSError: [Errno 101] Network is unreachable",
        "java.net.UnknownHostException: db",
        "failed to lookup address information",
    ],
)
def test_a_connection_must_not_keep_failing(tmp_path: Path, failure: str) -> None:
    log = tuple(f'{{"ts":"12:00:0{number}","id":"ab{number}f","error":"{failure}"}}' for number in range(3))
    [doubt] = doubts(tmp_path, record_of({}, log=log))
    assert doubt.startswith(f"a connection fails again and again: {failure[:12]}")
    assert doubts(tmp_path, record_of({}, log=log, position=0)) == []
    assert doubts(tmp_path, record_of({}, log=(log[0], f"caused by {failure}", f"raised {failure}"))) == []
    assert len(doubts(tmp_path, record_of({"error": failure}))) == 1


def test_a_slow_retry_fails_only_once_in_a_step(tmp_path):
    def run(*failing):
        record = record_of({}, {}, {})
        writes = tuple(write._replace(actor=OPERATOR) for write in record.writes)
        return record._replace(writes=writes, timeline=tuple(Entry(step, step, "log", "no such host") for step in failing))

    [doubt] = doubts(tmp_path, run(1, 2))
    assert "--stub" in doubt
    assert doubts(tmp_path, run(1)) == []


def test_a_status_without_conditions_may_tell_readiness(tmp_path):
    assert doubts(tmp_path, record_of({"ready": False})) == ["Shop a never becomes Ready: status.ready is false"]
    assert doubts(tmp_path, record_of({}, {"phase": "Pending"})) == ["Shop a never becomes Ready: status.phase is Pending"]
    assert doubts(tmp_path, record_of({"state": "Waiting"})) == ["Shop a never becomes Ready: status.state is Waiting"]
    assert doubts(tmp_path, record_of({"state": "Waiting"}, {"state": "Finished"})) == []
    assert doubts(tmp_path, record_of({"ready": True}, {"ready": False})) == []
    assert doubts(tmp_path, record_of({"phase": "Pending"}, {"phase": "Running"})) == []


@pytest.mark.parametrize(
    ("words", "is_failed"),
    [
        ("Synced False Waiting", True),
        ("Provisioned Unknown Pending", True),
        ("Degraded True NoQuorum", True),
        ("Progressing False DeadlineExceeded", True),
        ("NoErrors False Some", True),
        ("NoErrors True None", False),
        ("Degraded False NoError", False),
        ("Progressing False Done", False),
        ("Suspended False Resumed", False),
        ("BackupReady False Disabled", False),
    ],
)
def test_no_condition_may_stay_failed(tmp_path: Path, words: str, is_failed: bool) -> None:
    status = {"conditions": [dict(zip(("type", "status", "reason"), words.split(), strict=True))]}
    assert bool(doubts(tmp_path, record_of({}, status))) == is_failed
    assert doubts(tmp_path, record_of(status, {})) == []


@pytest.mark.parametrize(
    ("code", "attempts", "position", "count"), [(422, 1, 0, 1), (403, 3, 1, 1), (403, 1, 1, 0), (409, 3, 0, 0)]
)
def test_no_request_may_keep_failing(tmp_path: Path, code: int, attempts: int, position: int, count: int) -> None:
    failed = FailedRequest(1, RequestName("update", "secrets", "default/a"), code, "no", attempts, position)
    found = doubts(tmp_path, record_of({})._replace(failed_requests=(failed,)))
    assert found == [f"`update secrets default/a` keeps failing in step 1: {code} no"] * count


@pytest.mark.parametrize(("request_", "count"), [("create secrets missing", 1), ("list optionals.example.com", 0)])
def test_a_creation_must_find_its_namespace(tmp_path: Path, request_: str, count: int) -> None:
    failed = FailedRequest(1, RequestName(*request_.split()), 404, "not found", 1, 1)
    assert len(doubts(tmp_path, record_of({})._replace(failed_requests=(failed,)))) == count


def test_deletions_must_finish(tmp_path: Path) -> None:
    record = record_of({})
    record.states[1][KEY]["metadata"] |= {"deletionTimestamp": "2030-01-01T00:00:00Z", "finalizers": ["stock"]}
    assert doubts(tmp_path, record) == ["the deletion of Shop a does not finish: it keeps the finalizer stock"]


@pytest.mark.parametrize(("active", "ignored"), [((0,), [1, 2]), ((1,), [2]), ((2,), []), ((1, 2), [])])
def test_the_operator_must_act_on_the_steps_that_are_meant_for_it(active: tuple[int, ...], ignored: list[int]) -> None:
    shop = {"apiVersion": "example.com/v1", "kind": "Shop", "metadata": {"name": "a"}}
    steps = [Step("create", shop), Step("patch", shop | {"spec": {}}), Step("patch", shop), Step("delete", shop)]
    writes = [RecordedWrite(1, USER, "create", KEY, None, shop)]
    writes += [RecordedWrite(step, OPERATOR, "patch", KEY, shop, shop, 1, Point(step, "patch", "", "", 1)) for step in active]
    assert [finding.step for finding in find_ignored_steps(steps, record_of()._replace(writes=writes))] == ignored


@pytest.mark.parametrize(("working", "ignored"), [(None, [1]), (1, []), (2, [])])
def test_a_finalizer_alone_is_no_work(working, ignored):
    shop = {"apiVersion": "example.com/v1", "kind": "Shop", "metadata": {"name": "a"}}
    protected = shop | {"metadata": {"name": "a", "finalizers": ["stock"], "resourceVersion": "2"}}
    writes = [
        RecordedWrite(1, USER, "create", KEY, None, shop),
        RecordedWrite(1, OPERATOR, "patch", KEY, shop, protected, 1, Point(1, "patch", KEY.resource, "a", 1)),
        RecordedWrite(2, USER, "delete", KEY, protected, protected),
        RecordedWrite(2, OPERATOR, "patch", KEY, protected, None, 1, Point(2, "patch", KEY.resource, "a", 1)),
    ]
    requests = [RecordedRequest(Point(working, "delete", "secrets", "a", 1))] if working else []
    record = record_of()._replace(writes=writes, requests=requests)
    steps = [Step("create", shop), Step("delete", {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "a"}})]
    assert [finding.step for finding in find_ignored_steps(steps, record)] == ignored


def test_a_rejected_optional_step_is_not_ignored():
    step = Step("patch", {"apiVersion": "example.com/v1", "kind": "Shop", "metadata": {"name": "a"}, "spec": {}})
    assert len([*find_ignored_steps([step], record_of())]) == 1
    assert not [*find_ignored_steps([step], record_of()._replace(skipped_steps=(1,)))]


@pytest.mark.parametrize(("app", "effects"), [("own", []), ("other", ["the webhooks of other workloads are not called: a.b.c"])])
def test_a_webhook_that_is_not_called_is_a_doubt(tmp_path: Path, app: str, effects: list[str]) -> None:
    installation = """
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: a}
  spec: {template: {metadata: {labels: {app: own}}, spec: {containers: [{name: a}]}}}
- {apiVersion: v1, kind: Service, metadata: {name: a}, spec: {selector: {app: APP}}}
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingWebhookConfiguration
  metadata: {name: a}
  webhooks: [{name: a.b.c, clientConfig: {service: {name: a}}}]
"""
    (tmp_path / "install.yaml").write_text(installation.replace("APP", app))
    (tmp_path / "plan.yaml").write_text(f"{PLAN}deploy: install.yaml")
    found = list_doubts(read_plan(str(tmp_path / "plan.yaml")), Reference(""), [record_of({})])
    assert [each.message for each in found] == effects


def schedule(*steps: tuple[str, int, float], field: str = "nextRun") -> Record:
    """A run in which each step has an actor, the second that it writes into a status, and the second at which it ends."""
    start = datetime(2030, 1, 1, tzinfo=UTC)
    record = record_of(*({field: f"{start + timedelta(seconds=due_s):%FT%TZ}"} for _, due_s, _ in steps))
    verbs = {USER: "delete"}
    writes = [
        write._replace(actor=actor, verb=verbs.get(actor, "update"), point=Point(write.step, "update", KEY.resource, "a", 1))
        for write, (actor, _, _) in zip(record.writes, steps, strict=True)
    ]
    return record._replace(
        writes=tuple(writes),
        started_at=start.timestamp(),
        converged=tuple((step, step) for step in range(len(steps) + 1)),
        converged_s=tuple(start.timestamp() + ended_s for ended_s in (0, *(step[2] for step in steps))),
    )


@pytest.mark.parametrize(
    "record", [schedule((OPERATOR, 10, 5)), schedule((OPERATOR, 10, 5), (USER, 0, 11))], ids=["last", "deleted"]
)
def test_a_plan_must_wait_for_what_the_operator_has_announced(tmp_path, record):
    (tmp_path / "plan.yaml").write_text(PLAN)
    [doubt] = list_doubts(read_plan(str(tmp_path / "plan.yaml")), Reference(""), [record])
    assert doubt.message.startswith("no step waits for the time in status.nextRun of Shop a")
    assert (doubt.property, doubt.advice) == ("never_due", "add the step `- wait: 12` after step 1")


@pytest.mark.parametrize(
    "record",
    [
        pytest.param(schedule((OPERATOR, 1, 5)), id="past"),
        pytest.param(schedule((OPERATOR, 120, 5)), id="resync"),
        pytest.param(schedule((OPERATOR, 90 * 86400, 5)), id="certificate"),
        pytest.param(schedule((OPERATOR, 30, 5), field="readyDeadline"), id="deadline"),
        pytest.param(schedule(("kubelet", 30, 5), (OPERATOR, 30, 10)), id="copy"),
        pytest.param(schedule((OPERATOR, 10, 5), (OPERATOR, 20, 17)), id="awaited-once"),
    ],
)
def test_an_ordinary_time_is_no_doubt(tmp_path, record):
    assert doubts(tmp_path, record) == []
