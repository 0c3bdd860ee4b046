"""The fixture `screen`, in runs of pytest on a small file of tests."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.screens import REWRITE, SUFFIX, format_screen, read_screens
from tests.timing import TIMEOUT_S

ROOT = Path(__file__).parents[1]
TESTS = """
import pytest

@pytest.mark.parametrize("name", ["a", "b"])
def test_greeting(screen, name):
    screen(f"hello {name}")

def test_result(screen, tmp_path):
    screen(f"{tmp_path}/log, {__file__}", "the pause lasts (4.0 s)\\n")
    screen("another line\\npassed (2 events, 0.3 s)", match="^passed")

def test_plain():
    pass
"""
RECORDED = """\
test_greeting[a]
    hello a

test_greeting[b]
    hello b

test_result
    <tmp>/log, <checkout>/test_small.py
    the pause lasts (4.0 s)
    passed (2 events, <time>)
"""


@pytest.fixture
def recording(tmp_path):
    return tmp_path / f"test_small{SUFFIX}"


@pytest.fixture
def run_tests(tmp_path):
    def run(source, *options):
        (tmp_path / "test_small.py").write_text(source)
        plugins = ["--disable-plugin-autoload", "-p", "tests.screens", "-o", f"pythonpath={ROOT}", "--assert=plain"]
        command = [sys.executable, "-m", "pytest", "-q", f"--basetemp={tmp_path / 'temporary'}", *plugins, *options]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=TIMEOUT_S)

    return run


def test_screens_are_recorded_without_what_varies_and_then_pass(run_tests, recording):
    assert "3 passed, 1 deselected" in run_tests(TESTS, "-m", "screen", REWRITE).stdout
    assert recording.read_text() == RECORDED
    assert run_tests(TESTS).returncode == 0


def test_a_different_or_missing_screen_fails_with_a_diff_and_the_command(run_tests, recording):
    text = RECORDED.replace("hello a", "hi a").replace("test_greeting[b]\n    hello b\n", "")
    recording.write_text(text)
    output = run_tests(TESTS).stdout
    assert "2 failed, 2 passed" in output
    assert "\n-    hi a\n+    hello a\n" in output
    assert "\n+    hello b\n" in output
    assert "`make screens`, or `pytest -m screen --rewrite-screens test_small.py`" in output
    assert recording.read_text() == text


def test_the_screen_of_a_removed_case_fails_the_others(run_tests, recording):
    recording.write_text(RECORDED)
    done = run_tests(TESTS.replace('"a", "b"', '"a"'), "-k", "test_result")
    assert done.returncode == 1
    assert "has a screen for test_greeting[b]," in done.stdout
    assert "test_greeting[a]" not in done.stdout


def test_rewriting_one_case_keeps_the_screens_of_the_others_that_exist(run_tests, recording):
    recording.write_text(f"test_removed\n    bye\n\n{RECORDED}")
    assert run_tests(TESTS.replace("hello", "hi"), REWRITE, "test_small.py::test_greeting[b]").returncode == 0
    assert recording.read_text() == RECORDED.replace("hello b", "hi b")


def test_a_case_that_fails_or_has_no_matching_line_is_not_recorded(run_tests, recording):
    recording.write_text(RECORDED)
    source = TESTS.replace('screen(f"hello {name}")', 'screen("hi a", match=name); assert name == "b"')
    assert "2 failed, 2 passed" in run_tests(source, REWRITE).stdout
    assert recording.read_text() == RECORDED


def test_workers_that_share_a_file_lose_no_screen(run_tests, recording):
    source = TESTS.replace('["a", "b"]', "range(100)")
    assert run_tests(source, REWRITE, "-p", "xdist", "-n", "2").returncode == 0
    assert [*read_screens(recording)] == [*(f"test_greeting[{number}]" for number in range(100)), "test_result"]


def test_any_text_is_read_as_it_was_recorded(recording):
    shown = format_screen(["", "test_other", "", "  a\r\x1b[2J\u2028é  ", ""])
    recording.write_text(f"test_one\n{shown}\n\ntest_two\n    b\n", "utf-8")
    assert shown == "\n    test_other\n\n      a\\r\\x1b[2J\\u2028é"
    assert read_screens(recording) == {"test_one": shown, "test_two": "    b"}


def test_each_file_of_screens_has_its_tests():
    """The plugin cannot notice a file of which no case is left."""
    sources = [file.with_suffix(".py") for file in (ROOT / "tests").rglob(f"*{SUFFIX}")]
    assert [source for source in sources if not source.exists() or " screen(" not in source.read_text()] == []
