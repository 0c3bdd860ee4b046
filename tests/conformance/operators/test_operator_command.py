"""Whole campaigns with a real process: each planted bug is found, and the operator without it holds."""

import json
import os
import pickle
import signal
import subprocess
import sys
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.operators import campaign, tester
from kubeproof.conformance.operators.harness.inputs import OperatorTest, Step
from kubeproof.conformance.operators.reference import Reference
from kubeproof.conformance.run.disk.unfinished import hash_program
from kubeproof.conformance.workers import cluster
from kubeproof.conformance.workers.processes import Processes
from tests.timing import wait_until

psutil = pytest.importorskip("psutil")
widgets = pytest.importorskip("tests.conformance.operators.harness.widgets", exc_type=ImportError)


@pytest.fixture
def plan(tmp_path: Path) -> Path:
    steps = [{step.verb: step.value} for step in (widgets.CREATE, widgets.DELETE)]
    (tmp_path / "plan.yaml").write_text(json.dumps({"setup": [widgets.DEFINITION], "nodes": 1, "steps": steps}))
    return tmp_path / "plan.yaml"


@pytest.mark.parametrize(
    ("bug", "only", "effect"),
    [
        ("first-only", "^kill-after 1.*1$", "after step 1, ConfigMap a-2 is missing"),
        pytest.param("none", "^kill-after 1.*1$", None, marks=pytest.mark.long),
        pytest.param("invents", "^lag 1", "after step 1, there are 3 of ConfigMap *, not 2", marks=pytest.mark.slow),
        pytest.param("edges", "^down 2", "after step 2, ConfigMap a-1 exists, but should not", marks=pytest.mark.slow),
        pytest.param("panics", "^reject 1.*a-1 #1$", "exit", marks=pytest.mark.long),
        pytest.param("elect", None, None, marks=pytest.mark.slow),
    ],
)
@pytest.mark.usefixtures("one_order")
def test_planted_bugs(plan: Path, bug: str, only: str | None, effect: str | None) -> None:
    result = kubeproof.operator(plan, [*widgets.COMMAND, bug], only=only, patience_s=0.5)
    assert result.verdict == ("violated" if effect else "holds"), result
    assert [effect in each.effect for each in result.groups if effect] == [True] * bool(effect), result


@pytest.mark.parametrize(("bug", "verdict"), [("first-only", "violated"), pytest.param("none", "holds", marks=pytest.mark.slow)])
@pytest.mark.usefixtures("one_order")
def test_an_operator_must_finish_what_its_older_version_has_begun(plan: Path, bug: str, verdict: str) -> None:
    older = [*widgets.COMMAND, "none"]
    result = kubeproof.operator(plan, [*widgets.COMMAND, bug], upgrade_from=older, only="^upgrade 1 create.*a-1", patience_s=0.5)
    assert result.verdict == verdict, result
    assert all("--upgrade-from" in group.replay for group in result.groups)


@pytest.mark.long
@pytest.mark.parametrize(("bug", "verdict"), [("counts", "violated"), pytest.param("none", "holds", marks=pytest.mark.slow)])
@pytest.mark.usefixtures("one_order")
def test_a_requeue_falls_into_a_stalled_watch(plan, bug, verdict):
    result = kubeproof.operator(plan, [*widgets.COMMAND, bug, "requeues=0.8"], only="^hold 1 configmaps$", patience_s=1)
    assert result.verdict == verdict, result
    assert "in 1 test, `hold` ended after the patience" in result.text


@pytest.mark.parametrize(("switch", "verdict"), [("gives-up", "unknown"), ("stumbles", "holds")])
@pytest.mark.usefixtures("one_order")
def test_a_reconcile_must_not_fail_until_its_step_ends(plan: Path, switch: str, verdict: str) -> None:
    result = kubeproof.operator(plan, [*widgets.COMMAND, switch], only="^down 1$", patience_s=0.3)
    assert result.verdict == verdict, result
    assert ("at the end of step 1: terminal error: no such size" in result.message) == (not result.coverage) == (not result.holds)


def command_lines(text: str) -> list[list[str]]:
    """Return the command lines that contain a text. A process that has ended has none, whether it was reaped or not."""
    lines = [each.info["cmdline"] or [] for each in psutil.process_iter(["cmdline"])]
    return [line for line in lines if any(text in word for word in line)]


@pytest.mark.parametrize("number", [pytest.param(signal.SIGINT, marks=pytest.mark.slow), signal.SIGKILL])
def test_no_process_outlives_the_command(plan: Path, number: int) -> None:
    """The command, its workers, their guards and the operators all have the folder in their command lines."""
    folder, operator = str(plan.parent), [*widgets.COMMAND, str(plan)]
    options = ["--replay", "no fault", "--patience", "600", "--jobs", "2"]  # Only in a replay does the first run have company.
    command = [sys.executable, "-m", "kubeproof", "operator", plan, *options, "--", *operator]
    with subprocess.Popen(command, cwd=folder, env=os.environ | {"TMPDIR": folder}, stderr=subprocess.DEVNULL) as process:
        try:
            wait_until(lambda: [line[1:] for line in command_lines(folder)].count(operator[1:]) == 2)
        finally:
            process.send_signal(number)
    wait_until(lambda: not command_lines(folder))
    assert [*plan.parent.glob("kubeproof-*")] == []


def test_a_typo_in_a_patch_is_named() -> None:
    typo = Step("patch", {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "default", "lables": {"a": 'b"'}}})
    ending = widgets.run(widgets.operator(steps=[typo], nodes=1), judge=widgets.Counts([0])).ending
    assert ending.message.endswith('was rejected: strict decoding error: unknown field "metadata.lables"')


def test_an_actor_of_a_cluster_runs_several_tests_and_returns_no_private_file(tmp_path: Path) -> None:
    work = pickle.loads(pickle.dumps(tester.Tester(widgets.operator(nodes=1), (), frozenset(), has_pairs=False)))
    actor = cluster._TaskActor(work, cluster.WorkerEnvironment(str(tmp_path), str(tmp_path), hash_program(cluster.SOURCES)))
    task = tester.Task(OperatorTest(patience_s=0.1), Reference(""), last=0)
    results = [*Processes(1).map_unordered(actor.do, [task, task], lambda: None)]
    assert [(outcome.record.ending.step, files) for outcome, files in results] == [(0, {})] * 2


@pytest.mark.parametrize(("bug", "violated"), [("first-only", "same_state"), pytest.param("none", None, marks=pytest.mark.slow)])
@pytest.mark.usefixtures("one_order")
def test_an_accepted_exit_hides_nothing_that_follows_the_restart(
    plan: Path, monkeypatch: pytest.MonkeyPatch, bug: str, violated: str | None
) -> None:
    monkeypatch.setattr(campaign, "RETRY_S", 0)
    plan.write_text(json.dumps(json.loads(plan.read_text()) | {"accept": [f"{campaign.EXIT_ID}@reject"]}))
    result = kubeproof.operator(plan, [*widgets.COMMAND, "panics", bug], only="^reject 1.*a-2 #1$", patience_s=0.3)
    assert (result.property, result.holds) == (violated, not violated), result
