"""The planted bugs still fit the reference, and an alarm counts only for a bug that was reached."""

import builtins
import sys

import pytest

from benchmarks.foreign_bugs import __main__ as program
from benchmarks.foreign_bugs import planting, runs
from benchmarks.foreign_bugs.__main__ import score_bugs, score_outcome
from benchmarks.foreign_bugs.planting import NO_BUG, Bug, Edit, edit_sources, read_bugs
from benchmarks.foreign_bugs.runs import TESTS, DefaultTest, Outcome, run_test


def test_each_bug_fits_the_reference_and_has_a_switch():
    parts = read_bugs()
    bugs = [bug for part in parts.values() for bug in part]
    sources = edit_sources(bugs)
    assert parts.keys() == TESTS.keys()
    assert len({bug.name for bug in bugs}) == len(bugs)
    for module, source in sources.items():
        compile(source, module, "exec")
    assert [bug.name for bug in bugs if not any(f"planted({bug.name!r}, " in source for source in sources.values())] == []


def test_an_edit_that_no_longer_fits_is_named():
    stale = Bug("stale", "", "", (Edit("release.py", "no such text", ""),))
    with pytest.raises(ValueError, match=r"stale: expected 'no such text' once in impl/release\.py, found it 0 times"):
        edit_sources([stale])


@pytest.mark.parametrize(
    ("code", "reached", "score"),
    [(1, "bug", "found"), (1, "other", "not reached"), (0, "bug", "passed"), (2, "bug", "undecided"), (4, "bug", "undecided")],
)
def test_a_run_is_scored_by_its_verdict_and_by_what_it_has_reached(code, reached, score):
    assert score_outcome("bug", Outcome(code, "", frozenset({reached}))) == score


def test_only_the_chosen_bug_acts_but_each_is_noted_when_it_is_reached(monkeypatch, tmp_path):
    chosen, other, unreached = (bug.name for bug in read_bugs()["api_server"][:3])
    monkeypatch.setattr(planting, "replace_sources", lambda _: None)
    monkeypatch.setattr(builtins, "planted", None, raising=False)
    planting.plant(chosen, tmp_path / "reached")
    calls = [(chosen, False), (chosen, True), (other, True), (unreached, False)]
    assert [builtins.planted(*call) for call in calls] == [False, True, False, False]
    assert {*(tmp_path / "reached").read_text().split()} == {chosen, other}


def test_only_the_bugs_that_the_clean_run_reaches_are_switched_on(monkeypatch, capsys):
    outcomes = {NO_BUG: Outcome(0, "", frozenset({"near"})), "near": Outcome(1, "", frozenset({"near"}))}
    monkeypatch.setattr(program, "run_test", lambda _, bug: outcomes[bug])
    assert score_bugs(TESTS["controllers"], ["near", "far"], shows_output=False) == {"found": 1, "not reached": 1}
    assert capsys.readouterr().out == "found       near\nnot reached far\n"


def test_a_false_alarm_gives_no_score(monkeypatch):
    monkeypatch.setattr(program, "run_test", lambda *_: Outcome(1, "", frozenset({"bug"})))
    with pytest.raises(SystemExit, match="holds without a bug, got the exit code 1"):
        score_bugs(TESTS["controllers"], ["bug"], shows_output=False)


@pytest.fixture
def run_against(monkeypatch):
    """Runs a test against a script that warns and then takes the place of the server. `meanwhile` gets its process."""

    def run_against(script, meanwhile=lambda _: None):
        popen, started = runs.subprocess.Popen, []

        def start(command, **options):
            source = f"import signal, sys; open(sys.argv[1], 'w'); print('a warning', file=sys.stderr); {script}"
            started.append(popen([sys.executable, "-uc", source, command[4]], **options))
            return started[0]

        def run_kubeproof(*_):
            meanwhile(started[0])
            return runs.subprocess.CompletedProcess([], 1, "an alarm")

        monkeypatch.setattr(runs.subprocess, "Popen", start)
        monkeypatch.setattr(runs, "_run_kubeproof", run_kubeproof)
        return run_test(DefaultTest("", ("check",)), "bug")

    return run_against


def test_the_warnings_of_a_server_that_starts_are_hidden(run_against, capfd):
    assert run_against("print('URL is ready'); signal.pause()") == Outcome(1, "an alarm", frozenset())
    assert capfd.readouterr() == ("", "")


def test_the_warnings_of_a_server_that_does_not_start_are_shown(run_against):
    with pytest.raises(SystemExit, match="a warning\nbug: the server did not start"):
        run_against("sys.exit(3)")


def test_an_alarm_about_a_server_that_has_exited_gives_no_score(run_against):
    with pytest.raises(SystemExit, match="bug: the server exited with the code 4"):
        run_against("print('URL is ready'); sys.exit(4)", lambda server: server.wait())
