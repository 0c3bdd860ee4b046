"""A handler of kopf that fails is told from one that has recovered. The lines and notes are those of kopf 1.45."""

import json
import sys
from importlib.util import find_spec

import pytest

from kubeproof.conformance.operators.effects import identify
from kubeproof.conformance.operators.evidence import find_ignored_steps
from kubeproof.conformance.operators.handlers import find_failing_handlers
from kubeproof.conformance.operators.harness.inputs import OperatorTest, Point
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Ending, Key, Record, RecordedWrite
from kubeproof.conformance.operators.harness.timeline.handler_runs import read_handler_run
from tests.attacks.inputs import run_once_without_faults
from tests.commands import run
from tests.conformance.operators.harness import widgets

KEY = Key(widgets.WIDGETS, "default", "a")
FORMATS = {
    "plain": lambda message: f"[default/a] {message}",
    "full": lambda message: f"[2026-01-01 00:00:00,000] kopf.objects         [ERROR   ] [default/a] {message}",
    "json": lambda message: json.dumps({"message": message, "object": {"kind": "Widget", "name": "a", "namespace": "default"}}),
}
STARTED = "Activity 'login_via_client' succeeded."
"""A log without this line is quiet."""
CRASHED = "'f' failed with an exception and will try again in 60 seconds: 'size'"
STUMBLED = "'f' failed with an exception and will try again in 0.2 seconds: 'size'"
WAITS = "'f' failed temporarily: no database"
IGNORED = "'f' failed with an exception and will ignore it: 'size'"
PROGRESS = {"started": "2026-01-01T00:00:00", "retries": 1, "success": False, "failure": False, "message": "'size'"}


def annotate(annotations, value=widgets.CREATE.value):
    return value | {"metadata": value["metadata"] | {"annotations": annotations}}


def write(new, old=widgets.CREATE.value, actor=OPERATOR):
    return RecordedWrite(1, actor, "patch", KEY, old, new, 1, Point(1, "patch", KEY.resource, "default/a", 1))


def find(*messages, form="full", later=(), state=None):
    """Return the findings of one step, which ends five seconds after these messages and with these writes."""
    runs = [read_handler_run(FORMATS[form](message), 1, 0, 0.0) for message in messages]
    record = Record(OperatorTest(), Ending("completed", 1), ({}, {KEY: state}), later, handler_runs=tuple(filter(None, runs)))
    return [found for _, found in find_failing_handlers(record._replace(converged=((1, len(later)),), converged_s=(5,)))]


@pytest.mark.parametrize("form", FORMATS)
def test_a_failure_is_read_in_each_format(form):
    [finding] = find(f"Timer {CRASHED}", form=form)
    assert finding.message.startswith("the timer f of default/a has not succeeded at the end of step 1: it failed with")
    assert finding.message.endswith("'size'")
    assert not find(f"Timer {CRASHED}", "Timer 'f' succeeded.", form=form)


@pytest.mark.parametrize(
    ("messages", "is_failing"),
    [
        ([STARTED, f"Handler {STUMBLED}"], True),
        ([STARTED, f"Handler {WAITS}"], True),
        ([STARTED, f"Handler {WAITS}", "Handler 'g' succeeded."], True),
        ([STARTED, f"Handler {WAITS}", "Handler 'f' succeeded."], False),
        ([STARTED, f"Handler {IGNORED}"], True),
        ([STARTED, f"Handler {IGNORED}", "Handler 'f' succeeded."], False),
        (["Handler 'f' failed permanently: no such size"], True),
        (["Handler 'f' failed temporarily but will exceed 3 retries: no database"], True),
        (["Handler 'f' has timed out after 0:00:03."], True),
        ([f"Handler {STUMBLED}"], False),
        ([f"Handler {WAITS}"], False),
        ([STARTED, f"Daemon {CRASHED}"], True),
        ([STARTED, f"Daemon {WAITS}"], True),
        ([STARTED, f"Daemon {STUMBLED}"], False),
        ([STARTED, f"Daemon {WAITS}", f"Daemon {WAITS}"], False),
        ([STARTED, f"Indexer {IGNORED}"], True),
        ([STARTED, "Webhook 'f' failed permanently: too large"], False),
    ],
)
def test_only_a_success_or_a_silent_retry_ends_a_failure(messages, is_failing):
    assert bool(find(*messages)) == is_failing


def test_work_ends_the_wait_of_a_daemon_but_notes_do_not():
    assert not find(f"Daemon {WAITS}", later=(write(widgets.GROW.value),))
    assert find(f"Daemon {WAITS}", later=(write(annotate({"kopf.zalando.org/touch-dummy": "2026"})),))


def test_a_deleted_object_needs_no_retry():
    assert not find(STARTED, f"Timer {CRASHED}", later=(write(None, actor=USER),))


def test_the_object_shows_a_failure_without_any_log():
    states = [
        annotate({"kopf.zalando.org/f": json.dumps(PROGRESS)}),
        annotate({"shop.example/f": json.dumps(PROGRESS)}),
        widgets.WIDGET | {"status": {"kopf": {"progress": {"f": PROGRESS}}}},
    ]
    assert [identify(*find(state=state)) for state in states] == [identify(*find(f"Handler {CRASHED}"))] * 3
    assert not find(state=annotate({"kopf.zalando.org/f": json.dumps(PROGRESS | {"success": True})}))


@pytest.mark.parametrize(("key", "count"), [("kopf.zalando.org/last-handled-configuration", 1), ("shop.example/size", 0)])
def test_the_notes_of_kopf_are_no_work(key, count):
    writes = (write(widgets.CREATE.value, None, USER), write(annotate({key: "{}"})))
    assert len([*find_ignored_steps([widgets.CREATE], Record(OperatorTest(), Ending("completed", 1), writes=writes))]) == count


OPERATOR_SOURCE = """
import kopf

@kopf.on.create("widgets")
def create(retry, **_):
    if retry == 0:
        raise kopf.TemporaryError("the first attempt fails", delay=0.1)
    return "done"

@kopf.timer("widgets", interval=60)
def measure(spec, **_):
    return spec["FIELD"]
"""


@pytest.mark.long
@pytest.mark.skipif(not find_spec("kopf"), reason="needs kopf")
@pytest.mark.parametrize(("field", "code", "text"), [("size", 0, "HOLDS"), ("colour", 2, "the timer measure of default/a")])
def test_the_real_kopf(field, code, text, tmp_path):
    (tmp_path / "handlers.py").write_text(OPERATOR_SOURCE.replace("FIELD", field))
    (tmp_path / "plan.yaml").write_text(json.dumps({"setup": [widgets.DEFINITION], "steps": [{"create": widgets.CREATE.value}]}))
    options = ["--replay", "no fault", "--patience", "1", "--jobs", "1"]
    command = [sys.executable, "-m", "kopf", "run", "--standalone", "-A", "handlers.py"]
    done = run(["operator", "plan.yaml", *options, "--", *command], tmp_path, patches=(run_once_without_faults,))
    assert done.returncode == code
    assert text in done.stdout
