"""Signals end a command, but not while it starts a process or cleans up."""

import signal
import subprocess
from contextlib import ExitStack

import pytest

from kubeproof.conformance.run.process.children import start_command
from kubeproof.conformance.run.process.fault_commands import run_fault_command
from kubeproof.conformance.run.process.interruption import defer_signals, interrupt_on_signals

SIGNALS = pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])


@SIGNALS
def test_a_signal_ends_a_block(number: signal.Signals) -> None:
    before = signal.getsignal(number)
    with pytest.raises(KeyboardInterrupt), interrupt_on_signals():
        signal.raise_signal(number)
    assert signal.getsignal(number) is before


@SIGNALS
def test_an_uninterrupted_block_comes_to_its_end(number: signal.Signals) -> None:
    done = []

    def clean_up() -> None:
        with defer_signals():
            signal.raise_signal(number)
            signal.raise_signal(number)
            done.append("the block")
        done.append("what follows")

    with pytest.raises(KeyboardInterrupt), interrupt_on_signals():
        clean_up()
    assert done == ["the block"]


def test_a_signal_that_the_caller_ignores_stays_ignored() -> None:
    """Whoever starts a recording with nohup closes the terminal."""
    before = signal.signal(signal.SIGHUP, signal.SIG_IGN)
    try:
        with interrupt_on_signals(), defer_signals():
            signal.raise_signal(signal.SIGHUP)
    finally:
        signal.signal(signal.SIGHUP, before)


@pytest.fixture(params=[1, 2], ids=["command", "watchdog"])
def started(request, monkeypatch):
    """Raise SIGINT when a command or its watchdog runs, but Popen has not returned. Return all processes."""
    processes = []
    start = subprocess.Popen.__init__

    def start_and_interrupt(process, *arguments, **options):
        start(process, *arguments, **options)
        processes.append(process)
        if len(processes) == request.param:
            signal.raise_signal(signal.SIGINT)

    monkeypatch.setattr(subprocess.Popen, "__init__", start_and_interrupt)
    return processes


def test_a_command_that_is_interrupted_as_it_starts_is_killed(started):
    with pytest.raises(KeyboardInterrupt), start_command(["sleep", "60"]):
        pytest.fail("the block has begun")
    assert [process.wait(30) for process in started] == [-signal.SIGKILL] * 2


def test_a_fault_that_is_interrupted_as_it_starts_ends_after_the_load_has_stopped(started, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    fault = run_fault_command("outage", "until [ -e stopped ]; do sleep 0.01; done", 30, stop_load=(tmp_path / "stopped").touch)
    with pytest.raises(KeyboardInterrupt), fault:
        pytest.fail("the block has begun")
    assert [process.returncode for process in started] == [0, -signal.SIGKILL]


def test_a_second_signal_does_not_stop_a_fault_halfway(monkeypatch):
    def interrupt_and_wait(timeout=None):
        monkeypatch.undo()
        signal.raise_signal(signal.SIGINT)
        shell.send_signal(signal.SIGTERM)  # It stands for the regular end, as opposed to SIGKILL.
        return shell.wait(timeout)

    with ExitStack() as stack:
        stack.enter_context(pytest.raises(KeyboardInterrupt))
        shell = stack.enter_context(run_fault_command("outage", "exec sleep 60", 30))
        monkeypatch.setattr(shell, "wait", interrupt_and_wait)
        signal.raise_signal(signal.SIGINT)
    assert shell.returncode == -signal.SIGTERM
