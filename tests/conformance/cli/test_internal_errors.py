"""An internal error names the version, the file and the line, wherever it happens."""

import json
import os
import re
import subprocess
import sys
from importlib.metadata import version

import pytest

import kubeproof
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.internal_errors import DEBUG, ROOT, report_internal_error
from kubeproof.conformance.run.results.verdict import exit_code
from kubeproof.conformance.scenarios.ahead import Ahead
from kubeproof.conformance.workers.processes import Processes
from kubeproof.impl.node import Kubelet
from tests.internal_errors import PLANTED

CRASH_ON_OPEN = """
import runpy, sys
def crash(event, arguments):
    if event == "open" and str(arguments[0]).endswith("input.ndjson"):
        raise KeyError({text!r})
sys.addaudithook(crash)
runpy.run_module("kubeproof", run_name="__main__")
"""


def run_crashing(folder, *words, debug, text=PLANTED):
    (folder / "input.ndjson").write_text("{}\n")
    command = [sys.executable, "-c", CRASH_ON_OPEN.format(text=text), *words, "input.ndjson"]
    return subprocess.run(command, cwd=folder, env=os.environ | {DEBUG: debug}, capture_output=True, text=True)


def read_named_line(message):
    file, line = re.search(rf"kubeproof {version('kubeproof')}, ([\w/]+\.py):(\d+)", message).groups()
    return (ROOT / file).read_text().splitlines()[int(line) - 1]


def test_an_internal_error_is_one_line_with_its_location(tmp_path):
    done = run_crashing(tmp_path, "show", debug="0")
    assert done.returncode == 4
    [line] = done.stderr.splitlines()
    assert "open(" in read_named_line(line)
    assert f"{DEBUG}=1" in line


def test_the_traceback_does_not_disturb_json(tmp_path):
    done = run_crashing(tmp_path, "check", "--json", debug="1")
    assert done.returncode == 4
    assert "open(" in read_named_line(json.loads(done.stdout)["message"])
    assert done.stderr.startswith("Traceback")


def test_an_unexpected_internal_error_fails_a_test_with_its_traceback(tmp_path):
    with pytest.raises(pytest.fail.Exception, match="in crash"):
        run_crashing(tmp_path, "show", debug="1", text="unexpected")
    with pytest.raises(pytest.fail.Exception, match="in exit_code"):
        Job("check", "input", lambda *_: exit_code(None)).run(Limits())


class NotPicklable(Exception):
    def __init__(self, *, text):
        super().__init__(text)


@pytest.mark.parametrize("make_error", [lambda: KeyError(PLANTED), lambda: NotPicklable(text=PLANTED)], ids=["plain", "odd"])
@pytest.mark.parametrize(
    "run",
    [
        lambda work: [*Processes(2).map_unordered(work, [1], lambda: None)],
        lambda work: Ahead("check", work, "a", Limits, Processes(2))("a"),
    ],
    ids=["pool", "ahead"],
)
def test_an_error_in_a_worker_keeps_its_location_and_traceback(run, make_error):
    def crash_in_worker(_):
        raise make_error()

    with pytest.raises((KeyError, RuntimeError), match="in crash_in_worker") as raised:
        run(lambda *_: exit_code(map(crash_in_worker, [1])))
    assert "max(verdicts" in read_named_line(report_internal_error(raised.value))


def test_a_served_cluster_fails_in_the_end_if_a_component_has_crashed(monkeypatch):
    def crash(*_):
        monkeypatch.undo()
        raise KeyError(PLANTED)

    monkeypatch.setattr(Kubelet, "work", crash)
    with pytest.raises(KeyError, match=PLANTED), kubeproof.serve(nodes=1):
        pass
