"""The progress line appears by itself, and never mixes with other output."""

import sys
import threading
from queue import SimpleQueue

import pytest

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.cli.progress import ACTIVITIES, SERVERS, open_command_progress
from kubeproof.conformance.run.text import progress
from kubeproof.conformance.run.text.terminal import escape_standard_streams
from tests.timing import TIMEOUT_S


@pytest.fixture
def drawn(monkeypatch):
    monkeypatch.setattr(progress, "DELAY_S", 0.0)
    monkeypatch.setattr(progress, "PERIOD_S", 0.001)
    return SimpleQueue()


def drain(drawn):
    return [drawn.get() for _ in range(drawn.qsize())]


def test_work_that_counts_nothing_is_shown_and_the_line_is_cleared(drawn):
    with progress.open_progress("proving properties", drawn.put):
        assert drawn.get(timeout=TIMEOUT_S).startswith("proving properties (")
    assert drain(drawn)[-1] == ""


def test_a_log_gets_the_text_now_and_then_unless_the_line_is_open(drawn, monkeypatch):
    monkeypatch.setattr(progress, "LOG_PERIOD_S", 0.001)
    with progress.open_progress("running checks", lambda _: None), progress.log_progress("hidden", drawn.put):
        assert sum(thread.name == "progress" for thread in threading.enumerate()) == 1
    with progress.log_progress("running checks", drawn.put):
        progress.show_position("5 of 9 are done")
        while not drawn.get(timeout=TIMEOUT_S).startswith("running checks: 5 of 9 are done ("):
            pass
    assert "" not in drain(drawn)


def test_the_line_gives_way_until_a_row_is_complete(drawn):
    with escape_standard_streams(["trusted"]), progress.open_progress("proving", drawn.put):
        drawn.get(timeout=TIMEOUT_S)
        sys.stdout.write("Password: ")
        progress.show_progress("5 of 9 obligations")
        assert drain(drawn)[-1] == ""
        sys.stdout.write("\n")
        assert drawn.get(timeout=TIMEOUT_S).startswith("proving: 5 of 9 obligations (")


@pytest.mark.usefixtures("capsys")
@pytest.mark.parametrize("is_terminal", [True, False])
def test_all_commands_but_servers_have_it_and_only_on_a_terminal(monkeypatch, is_terminal):
    monkeypatch.setattr(sys.stderr, "isatty", lambda: is_terminal)
    monkeypatch.setenv("TERM", "xterm")
    assert {*ACTIVITIES} <= {*cli.commands}
    for name in cli.commands:
        with open_command_progress(name):
            assert progress.is_progress_shown() == (is_terminal and name not in SERVERS)
