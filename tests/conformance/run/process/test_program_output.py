"""What a foreign program prints takes a bounded amount of memory, and no disk."""

import os
import subprocess
from contextlib import closing

import pytest

from kubeproof.conformance.conform.versions import read_minor
from kubeproof.conformance.run.process import program_output
from kubeproof.conformance.run.process.fault_commands import run_fault_command
from kubeproof.conformance.run.process.program_output import ProgramLog, read_answer
from kubeproof.conformance.run.results.result import InvalidInput
from tests.timing import TIMEOUT_S, wait_until

control_plane = pytest.importorskip("kubeproof.conformance.conform.real_replay.control_plane", exc_type=ImportError)

BOUND = 1000


@pytest.fixture(autouse=True)
def low_bound(monkeypatch):
    monkeypatch.setattr(program_output, "BYTES_MAX", BOUND)


def test_an_endless_answer_is_cut():
    assert read_answer(["yes"], os.environ, TIMEOUT_S) == b"y\n" * (BOUND // 2)


def test_a_command_that_does_not_answer_is_ended():
    with pytest.raises(subprocess.TimeoutExpired):
        read_answer(["sleep", "600"], os.environ, 0.01)


@pytest.mark.parametrize(("script", "minor"), [("echo Kubernetes v1.35.0", 35), ("yes retrying", None)])
def test_the_version_is_read_unless_the_program_floods(script, minor):
    assert read_minor(("sh", "-c", script)) == minor


def test_offsets_stay_valid_when_the_start_of_a_log_is_dropped():
    log = ProgramLog()
    with log.open_pipe() as pipe:
        os.write(pipe, b"a" * 2 * BOUND)
        offset = log.tell()
        os.write(pipe, b"end")
    assert log.read(offset) == b"end"
    assert len(log.read()) == BOUND


def test_a_fault_that_floods_fills_no_file_and_keeps_its_last_words():
    command = "yes | head -c 500000; [ -p /dev/stdout ] && echo giving up; exit 3"
    with pytest.raises(InvalidInput, match="got 3: giving up"), run_fault_command("flood", command, TIMEOUT_S) as shell:
        shell.wait(TIMEOUT_S)


def test_a_server_that_a_fault_has_restarted_can_go_on_printing(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    os.mkfifo("go")
    with run_fault_command("restart", "{ cat go; yes | head -c 500000 && touch printed; } &", TIMEOUT_S) as shell:
        shell.wait(TIMEOUT_S)
    (tmp_path / "go").write_text("")
    wait_until((tmp_path / "printed").exists)


def test_a_component_that_floods_fills_no_file_and_keeps_its_last_words():
    with closing(control_plane.Guard()) as guard:
        process = control_plane.Process(guard, "sh", {}, ["-c", "yes | head -c 500000; echo giving up; exit 3"])
        wait_until(lambda: process.popen.poll() is not None)
        with pytest.raises(control_plane.Inconclusive, match="code 3: giving up"):
            process.require_running()
        assert not [*guard.folder.iterdir()]
