"""Tables and progress lines fit the terminal."""

import os
import termios

import pytest

from kubeproof.conformance.report.tables import format_table
from kubeproof.conformance.run.text.terminal import rewrite_line

pytestmark = pytest.mark.fast

ROWS = [("raft", "an election with a crash", "holds"), ("", "", ""), ("store", "a watch")]


def test_a_row_is_one_line_if_it_fits():
    assert [*format_table(ROWS, 38)] == ["raft   an election with a crash  holds", "", "store  a watch"]


def test_the_widest_column_is_wrapped():
    assert [*format_table(ROWS, 26)] == ["raft   an election   holds", "       with a crash", "", "store  a watch"]


def test_nothing_is_lost_however_narrow_the_terminal_is():
    assert sorted("".join(format_table(ROWS, 1)).replace(" ", "")) == sorted("".join(map("".join, ROWS)).replace(" ", ""))


def test_a_progress_line_is_one_row_of_text():
    reader, writer = os.openpty()
    termios.tcsetwinsize(writer, (24, 21))
    with open(reader, "rb", buffering=0) as screen, open(writer, "w") as terminal:
        rewrite_line(terminal, "a\nb\x1b[2J" + "c" * 100)
        assert screen.read(100) == b"\r\x1b[Ka b\\u001b[2Jcccccccc"
