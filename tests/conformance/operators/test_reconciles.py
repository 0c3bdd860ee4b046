"""A reconcile that still fails when its step ends is told from one that has recovered, in each format of the log."""

import json
from math import inf

import pytest

from kubeproof.conformance.operators.effects import identify
from kubeproof.conformance.operators.harness.inputs import Fault, OperatorTest, Point
from kubeproof.conformance.operators.harness.record import (
    OPERATOR,
    USER,
    Ending,
    Entry,
    FailedRequest,
    Key,
    ReconcileError,
    Record,
    RecordedWrite,
    RequestName,
)
from kubeproof.conformance.operators.harness.timeline.reconcile_errors import ErrorReader
from kubeproof.conformance.operators.harness.timing.retries import awaits_retry
from kubeproof.conformance.operators.reconciles import find_failing_reconciles, find_unstarted_controllers

MISSING = 'Shelf "maps" not found'
QUOTED = r'"Shelf \"maps\" not found"'
JSON = f'"controller":"book","Book":{{"name":"a","namespace":"b"}},"namespace":"b","name":"a","reconcileID":"1","error":{QUOTED}'
PAIRS = 'controller="book" Book="b/a" namespace="b" name="a" reconcileID="1"'
LINES = {
    "zap console": "2026-01-01T00:00:00Z\tERROR\tReconciler error\t{" + JSON.replace('":', '": ') + "}",
    "zap json": '{"level":"error","msg":"Reconciler error",' + JSON + ',"stacktrace":"sigs.k8s.io/controller-runtime\\n\\t/go/p',
    "klog": f'E0101 00:00:00.000000       1 controller.go:353] "Reconciler error" err={QUOTED} {PAIRS}',
    "klogr": f'E0101 "msg"="Reconciler error" "error"={QUOTED} "controller"="book" "name"="a" "namespace"="b"',
    "slog": f'time=2026-01-01T00:00:00Z level=ERROR msg="Reconciler error" controller=book namespace=b name=a err={QUOTED}',
    "zerolog": f"1:00AM \x1b[31mERR\x1b[0m Reconciler error \x1b[36merror=\x1b[0m{QUOTED} controller=book name=a namespace=b",
}
# These lines are from the Java Operator SDK 5.1 and kube-rs 2, with other names.
JAVA_SCOPE = "ExecutionScope{ resource id: ResourceID{name='a', namespace='b'}, version: 101}"
JAVA_RETRIED = (
    "[ReconcilerExecutor-book-25] WARN io.javaoperatorsdk.operator.processing.event.EventProcessor - Uncaught error during event "
    f"processing {JAVA_SCOPE} - but another reconciliation will be attempted because a superseding event has been received or "
    "another retry attempt is pending."
)
JAVA_EXCEPTION = "java.lang.IllegalStateException: the book has no size"
JAVA_FINAL = [
    f"Uncaught error during event processing {JAVA_SCOPE} - no superseding event is present and this is the retry last attempt",
    f"Exhausted retries for scope {JAVA_SCOPE}.",
    f"Error during event processing {JAVA_SCOPE}",
]
RUST_OBJECT = (
    'ObjectRef { dyntype: ApiResource { group: "shop.example", version: "v1", api_version: "shop.example/v1", kind: "Book", '
    'plural: "books" }, name: "a", namespace: Some("b"), extra: Extra { resource_version: Some("101"), uid: Some("87ad") } }'
)
RUST_SPAN = "reconciling object{object.ref=Book.v1.shop.example/a.b object.reason=object updated}"
RUST_LINES = {
    "display": "2026-01-01T00:00:00Z  WARN op: reconcile failed: reconciler for object Book.v1.shop.example/a.b failed",
    "debug": f'2026-01-01T00:00:00Z  WARN op: reconcile failed: ReconcilerFailed(Error("no size"), {RUST_OBJECT})',
    "policy": f'\x1b[2m2026-01-01T00:00:00Z\x1b[0m \x1b[33m WARN\x1b[0m {RUST_SPAN}: op: reconcile failed: Error("no size")',
    "policy as json": r'{"level":"WARN","fields":{"message":"reconcile failed: Error(\"no size\")"},"target":"op",'
    '"span":{"object.reason":"object updated","object.ref":"Book.v1.shop.example/a.b","name":"reconciling object"}}',
}
SLOW = [0, 1, 3]
"""The times of the errors with a rate limiter that starts at one second."""


def read(*lines):
    reader = ErrorReader()
    for line in lines:
        reader.read(line, 1, 2, 3.0)
    return reader.errors


@pytest.mark.parametrize("line", LINES.values(), ids=LINES)
def test_an_error_is_read_in_each_format(line):
    assert read(line) == [ReconcileError(1, 2, 3.0, "book", "b", "a", MISSING)]


def test_an_error_of_several_lines_is_read_from_klog():
    errors = read('E0101 1 c.go:3] "Reconciler error" err=<', "\tno Shelf", "\tterminal error: no room", f" > {PAIRS}")
    assert errors == [ReconcileError(1, 2, 3.0, "book", "b", "a", "no Shelf; terminal error: no room", delay_s=inf)]


def test_the_causes_of_zap_do_not_replace_the_error():
    line = '{"msg":"Reconciler error","error":"terminal error: a; b","errorCauses":[{"error":"a"},{"error":"b"}]}'
    assert [(error.text, error.delay_s) for error in read(line)] == [("terminal error: a; b", inf)]


def judge(*lines, end_s=8.0, later=()):
    """Return the messages for one step, whose lines are all printed after three seconds."""
    errors = [error._replace(position=0) for error in read(*lines)]
    record = Record(OperatorTest(), Ending("completed", 1), writes=later, converged=((1, len(later)),), converged_s=(end_s,))
    return [finding.message for _, finding in find_failing_reconciles(record._replace(reconcile_errors=errors))]


def test_the_java_sdk_has_recovered_if_its_retry_is_overdue():
    [message] = judge(JAVA_RETRIED, JAVA_EXCEPTION, "\tat Op$R.reconcile(Op.java:14)", end_s=4)
    assert message == f"the reconcile of b/a by the controller book still fails at the end of step 1: {JAVA_EXCEPTION}"
    assert not judge(JAVA_RETRIED, JAVA_EXCEPTION)
    assert not judge(JAVA_RETRIED, JAVA_EXCEPTION, end_s=4, later=(write("a"),))


@pytest.mark.parametrize("message", JAVA_FINAL)
def test_the_java_sdk_does_not_recover_after_its_last_attempt(message):
    assert judge(message, end_s=100)
    assert judge(json.dumps({"message": message, "level": "ERROR"}), end_s=100)


@pytest.mark.parametrize("line", RUST_LINES.values(), ids=RUST_LINES)
def test_kube_rs_fails_until_it_shows_a_success(line):
    [message] = judge(line)
    assert message.startswith("the reconcile of b/a still fails")
    assert not judge(line, f"2026-01-01T00:00:00Z  INFO op: reconciled ({RUST_OBJECT}, Action {{ requeue_after: None }})")
    assert not judge(line, later=(write("a"),))
    assert not judge(line, later=(write("a", "garbage-collector")._replace(new=None),))


@pytest.mark.parametrize("level_and_text", ["INFO {}: op: no error", "WARN {}: op: the preferred zone is deprecated"])
def test_other_lines_of_a_reconcile_in_kube_rs_are_no_errors(level_and_text):
    assert not read("2026-01-01T00:00:00Z  " + level_and_text.format(RUST_SPAN))


@pytest.mark.parametrize(("level", "count"), [("ERROR", 1), ("INFO", 0)])
def test_what_a_reconcile_logs_itself_counts_at_the_level_of_errors(level, count):
    assert [error.is_returned for error in read(f"2026-01-01T00:00:00Z\t{level}\twaiting\t{{{JSON}}}")] == [False] * count


def back_off(count):
    return [0.005 * (2**number - 1) for number in range(count)]


def write(name, actor=OPERATOR, owner="", step=1):
    value = {"kind": "Book", "metadata": {"name": name, "ownerReferences": [{"name": owner}]}}
    return RecordedWrite(step, actor, "patch", Key("books", "b", name), value, value, 1, Point(step, "patch", "books", name, 1))


def find(times, end_s=5, text=MISSING, later=(), **fields):
    """Return the findings for one step, in which these writes follow the errors."""
    errors = [ReconcileError(1, 0, time_s, "book", "b", "a", text)._replace(**fields) for time_s in times]
    record = Record(OperatorTest(), Ending("completed", 1), writes=later, converged=((1, len(later)),), converged_s=(end_s,))
    return [finding for _, finding in find_failing_reconciles(record._replace(reconcile_errors=errors))]


def test_the_finding_quotes_the_error_but_its_id_has_no_random_part():
    [finding] = find(back_off(10))
    assert finding.message == f"the reconcile of b/a by the controller book still fails at the end of step 1: {MISSING}"
    assert identify(finding) == identify(*find(back_off(10), text="no Shelf xkqzt", name="a-bcdfg"))


@pytest.mark.parametrize(
    ("times", "end_s", "is_failing"),
    [
        (back_off(10), 5, True),
        (back_off(6), 0.3, True),
        (SLOW, 5, True),
        pytest.param([0.0] * 11, 5, True, id="events have raised the delay"),
        pytest.param(back_off(4), 0.3, False, id="recovers without a write"),
        (back_off(8), 5, False),
        (SLOW, 20, False),
        ([0], 5, False),
    ],
)
def test_a_reconcile_has_recovered_if_its_retry_is_overdue(times, end_s, is_failing):
    assert bool(find(times, end_s)) == is_failing


@pytest.mark.parametrize(
    ("later", "is_failing"),
    [(write("a"), False), (write("child", owner="a"), False), (write("a", USER), False), (write("other"), True)],
    ids=["status", "child", "user", "other object"],
)
def test_a_later_write_shows_a_recovery_only_for_its_object(later, is_failing):
    assert bool(find(back_off(10), later=(later,))) == is_failing


def test_one_terminal_error_is_enough_and_conflicts_are_normal():
    assert find([0], text="terminal error: no such size", delay_s=inf)
    assert not find(back_off(10), text='Operation cannot be fulfilled on books "a": the object has been modified')


def test_an_error_that_is_only_logged_must_recur_until_the_end():
    assert find([0, 1, 2, 3, 4], is_returned=False)
    assert not find([0.0] * 11, is_returned=False)


@pytest.mark.parametrize(("text", "steps", "count"), [("no licence", (1, 2), 1), ("no licence", (2,), 0), (MISSING, (1, 2), 0)])
def test_a_slow_retry_fails_once_in_most_steps(text, steps, count):
    record = Record(
        OperatorTest(),
        Ending("completed", 2),
        writes=(write("a"), write("a", step=2)),
        converged=((1, 1), (2, 2)),
        converged_s=(15, 25),
        reconcile_errors=[ReconcileError(step, step, 10 * step, "book", "b", "a", text) for step in steps],
    )
    assert len([*find_failing_reconciles(record)]) == count


@pytest.mark.parametrize(("defined", "count"), [("Book", 1), ("Shelf", 0)])
def test_a_controller_may_wait_only_for_a_kind_that_gets_defined(defined, count):
    line = r'if kind is a CRD, it should be installed before calling Start {"error": "no matches for kind \"Shelf\" in version"}'
    definition = {"kind": "CustomResourceDefinition", "metadata": {"name": "a"}, "spec": {"names": {"kind": defined}}}
    writes = (write("a")._replace(new=definition),)
    record = Record(OperatorTest(), Ending("completed", 1), writes=writes, timeline=(Entry(0, 0, "log", line),))
    assert len([*find_unstarted_controllers(record)]) == count


@pytest.mark.parametrize(
    ("code", "writer", "kind", "reached", "is_awaited"),
    [
        (409, OPERATOR, "delete-child", 1, False),
        (409, OPERATOR, "lag", 2, False),
        (409, OPERATOR, "lag", 1, True),
        (409, USER, "kill-after", 0, True),
        (500, OPERATOR, "delete-child", 2, True),
    ],
)
def test_a_replay_waits_only_for_a_conflict_that_its_fault_may_have_caused(code, writer, kind, reached, is_awaited):
    failed = FailedRequest(1, RequestName("update", "books/status", "b/a"), code, "", 1, 1)
    assert awaits_retry(failed, [write("a", writer)], [Fault(kind, 1)], [reached]) == is_awaited
