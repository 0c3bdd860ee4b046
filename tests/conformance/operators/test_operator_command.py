"""Whole campaigns with a real process: each planted bug is found, and the operator without it holds."""

from __future__ import annotations

import json
import pickle
import signal
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.operators import tester
from kubeproof.conformance.operators.harness.inputs import OperatorTest
from kubeproof.conformance.operators.reference import Reference
from kubeproof.conformance.run.unfinished import program_digest
from kubeproof.conformance.workers import cluster
from kubeproof.conformance.workers.processes import Processes

psutil = pytest.importorskip("psutil")
widgets = pytest.importorskip("tests.conformance.operators.harness.widgets", exc_type=ImportError)
slow = pytest.mark.slow


@pytest.fixture
def plan(tmp_path: Path) -> Path:
    steps = [{step.verb: step.value} for step in (widgets.CREATE, widgets.DELETE)]
    (tmp_path / "plan.yaml").write_text(json.dumps({"setup": [widgets.DEFINITION], "nodes": 1, "steps": steps}))
    return tmp_path / "plan.yaml"


@pytest.mark.parametrize(
    ("bug", "only", "effect"),
    [
        ("first-only", "^kill-after 1.*1$", "after step 1, ConfigMap a-2 is missing"),
        ("none", "^kill-after 1.*1$", None),
        pytest.param("invents", "^lag 1", "after step 1, there are 3 of ConfigMap *, not 2", marks=slow),
        pytest.param("edges", "^down 2", "after step 2, ConfigMap a-1 exists, but should not", marks=slow),
        pytest.param("panics", "^reject 1", "exit", marks=slow),
        pytest.param("elect", None, None, marks=slow),
    ],
)
def test_planted_bugs(plan: Path, bug: str, only: str | None, effect: str | None) -> None:
    result = kubeproof.operator(plan, [*widgets.COMMAND, bug], only=only, patience_s=0.5)
    assert result.verdict == ("violated" if effect else "holds"), result
    assert [effect in each.effect for each in result.groups if effect] == [True] * bool(effect), result


def busy_workers(root: psutil.Process) -> list[int]:
    """Return the children of `root` that have a guard and an operator, from one list: a process may exit meanwhile."""
    parents = {each.pid: each.info["ppid"] for each in psutil.process_iter(["ppid"])}
    children = Counter(parents.values())
    return [pid for pid, parent in parents.items() if parent == root.pid and children[pid] >= 2]


@pytest.mark.parametrize("number", [pytest.param(signal.SIGINT, marks=slow), signal.SIGKILL])
def test_no_process_outlives_the_command(plan: Path, number: int) -> None:
    command = [sys.executable, "-m", "kubeproof", "operator", plan, "--patience", "600", "--jobs", "2", "--", *widgets.COMMAND]
    with subprocess.Popen(command, cwd=plan.parent, stderr=subprocess.DEVNULL) as process:
        root, end = psutil.Process(process.pid), time.monotonic() + 120
        try:
            while len(busy_workers(root)) < 2:
                assert time.monotonic() < end
                time.sleep(0.1)
            descendants = root.children(recursive=True)
        finally:
            process.send_signal(number)
    _, alive = psutil.wait_procs(descendants, timeout=30)
    assert [
        each for each in psutil.process_iter(["status"]) if each in alive and each.info["status"] != psutil.STATUS_ZOMBIE
    ] == []


def test_an_actor_of_a_cluster_runs_several_tests_and_returns_no_private_file(tmp_path: Path) -> None:
    work = pickle.loads(pickle.dumps(tester.Tester(widgets.operator(nodes=1), (), frozenset(), has_pairs=False)))
    actor = cluster._Serving(work, cluster.Place(str(tmp_path), str(tmp_path), program_digest(cluster.SOURCES)))
    task = tester.Task(OperatorTest(patience_s=0.1), Reference(""), last=0)
    results = [*Processes(1).over(actor.do, [task, task], lambda: None)]
    assert [(outcome.record.ending.step, files) for outcome, files in results] == [(0, {})] * 2
