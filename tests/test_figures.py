"""Each question has one score, each command of a figure works or names what it needs, and the README quotes only those scores."""

import argparse
import re
import runpy
import shlex
import subprocess
import sys
import warnings
from pathlib import Path
from typing import NamedTuple

import click
import pytest

from benchmarks.provenance import describe_commit
from tests.sampling import sample

ROOT = Path(__file__).parents[1]
README = (ROOT / "README.md").read_text("utf-8")
FIGURES = (ROOT / "benchmarks/README.md").read_text("utf-8")
SCORE = r"\d[\d,]* of \d+(?:,\d{3})*|\d[\d.]* %"


class Figure(NamedTuple):
    question: str
    score: str
    scope: str
    blind: str
    command: str


class Parsed(BaseException):
    """A program has accepted its arguments, and is stopped before it measures anything."""


def read_figures(page):
    tables = page.split("\n| question | score | scope | blind | command |\n")[1:]
    rows = [row for table in tables for row in table.partition("\n\n")[0].splitlines()[1:]]
    return [Figure(*row.strip("| ").split(" | ")) for row in rows]


SCORED = read_figures(FIGURES)
COMMANDS = {command: row for row, command in re.findall(r"^(\|.*)\| `(python -m [^`]+)` \|$", FIGURES, re.MULTILINE)}
"""The command of each row, with the earlier cells of that row."""
SELF_CONTAINED = re.findall(r"\| nothing \| `(python -m [^`]+)` \|$", FIGURES, re.MULTILINE)
"""The commands of the table of speed that need nothing."""


def parse_arguments(command, folder, monkeypatch):
    """Run a command until it has parsed its arguments. Raises SystemExit if it rejects them."""
    python, option, module, *arguments = shlex.split(command)
    assert (python, option) == ("python", "-m")

    def stop_argparse(parser, *given, parse=argparse.ArgumentParser.parse_args):
        parse(parser, *given)
        raise Parsed

    def stop_click(command, context, words, parse=click.Command.parse_args):
        rest = parse(command, context, words)
        if isinstance(command, click.Group):
            return rest
        raise Parsed

    for placeholder in filter(str.isupper, arguments):
        (folder / placeholder).mkdir()
    monkeypatch.setattr(sys, "argv", [module, *(str(folder / word) if word.isupper() else word for word in arguments)])
    monkeypatch.setattr(argparse.ArgumentParser, "parse_args", stop_argparse)
    monkeypatch.setattr(click.Command, "parse_args", stop_click)
    with warnings.catch_warnings(), pytest.raises(Parsed):  # noqa: PT012
        warnings.filterwarnings("ignore", ".*found in sys.modules", RuntimeWarning)  # Another test has imported the module.
        runpy.run_module(module, run_name="__main__")


def test_each_question_has_one_score_and_says_whether_it_is_blind():
    assert len({figure.question for figure in SCORED}) == len(SCORED) > 0
    assert {figure.blind for figure in SCORED} == {"yes", "partly", "no"}
    assert [figure.question for figure in SCORED if re.search(SCORE, figure.scope)] == []


def test_no_row_has_a_second_score():
    assert [figure.question for figure in SCORED if not re.fullmatch(r"none|`[^`]+`", figure.command)] == []


def test_each_row_of_a_figure_has_a_command_or_says_that_it_has_none():
    tables = re.findall(r"\| command \|\n\|[-|]+\n((?:\|.*\n)+)", FIGURES)
    cells = [row.split(" | ")[-1].strip("`| ").partition("`")[0] for table in tables for row in table.splitlines()]
    assert len(cells) > len(SCORED)
    assert set(cells) - {"none"} == COMMANDS.keys()


@pytest.mark.parametrize("command", COMMANDS)
def test_the_program_of_a_figure_accepts_its_command(command, tmp_path, monkeypatch):
    parse_arguments(command, tmp_path, monkeypatch)
    assert [word for word in command.split() if "/" in word and not (ROOT / word).exists()] == []


@pytest.mark.parametrize("command", COMMANDS)
def test_a_row_explains_each_placeholder_of_its_command(command):
    assert [word for word in re.findall(r"\b[A-Z]\w+", command) if word not in COMMANDS[command]] == []


@pytest.mark.long
@pytest.mark.parametrize("command", sample(SELF_CONTAINED, SELF_CONTAINED[:1]))
def test_a_command_that_needs_nothing_measures_a_time(command):
    _, *words = shlex.split(command)
    if "benchmarks.against_baseline" in words:
        words += ["--rounds", "1"]
    done = subprocess.run([sys.executable, *words], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert re.search(r"\d s\b", done.stdout)


@pytest.mark.long
def test_a_comparison_with_a_commit_runs_that_commit_and_leaves_no_file(tmp_path, monkeypatch):
    def run_git(*arguments):
        subprocess.run(["git", "-c", "user.name=Me", "-c", "user.email=me@example.com", *arguments], cwd=earlier, check=True)

    earlier = tmp_path / "earlier"
    earlier.mkdir()
    (earlier / "__init__.py").touch()
    (earlier / "__main__.py").write_text("raise SystemExit(1)")
    run_git("init", "--quiet")
    run_git("add", ".")
    run_git("commit", "--quiet", "--no-gpg-sign", "--message=Start")
    monkeypatch.setenv("GIT_DIR", str(earlier / ".git"))
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    command = [sys.executable, "-m", "benchmarks.against_baseline", "HEAD", "help verify"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.stderr == "help verify: expected the same verdict, got the exit codes [0, 1]\n"
    assert [*tmp_path.iterdir()] == [earlier]
    done = subprocess.run([*command[:-1], "benchmarks.missing"], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.stderr.endswith("benchmarks.missing: expected that it succeeds, got the exit codes [1, 1]\n")


def test_an_unknown_option_is_noticed(tmp_path, monkeypatch):
    with pytest.raises(SystemExit):
        parse_arguments("python -m benchmarks.track_record RELEASES --absent", tmp_path, monkeypatch)


def test_the_readme_has_the_same_figures():
    text = re.sub(r"^```.*?^```", "", README, flags=re.MULTILINE | re.DOTALL)
    assert set() < set(re.findall(SCORE, text)) <= {figure.score for figure in SCORED}


def test_the_readme_has_the_ratios_to_the_peers():
    def divide(pattern):
        first, second = (float(number.replace(",", "")) for number in re.search(pattern, FIGURES).groups())
        return max(first, second) / min(first, second)

    assert f"{divide(r'([\d,]+) \| Stateright [\d.]+: ([\d,]+)'):.1f} times as many states" in README
    assert f"{divide(r'([\d.]+) s \| porcupine [\d.]+: ([\d.]+) s'):.0f} times as fast as porcupine" in README


def test_the_readme_counts_the_findings():
    tables = re.findall(r"\| known upstream\? \|\n\|[-|]+\n((?:\|.*\n)+)", (ROOT / "findings/README.md").read_text("utf-8"))
    answers = [row.split(" | ")[-1] for table in tables for row in table.splitlines()]
    assert f"[{len(answers)} bugs and hazards]" in README
    assert f"For {sum(answer.startswith('no report found') for answer in answers)} of them" in README


def test_neither_page_names_a_commit():
    assert re.findall(r"\b[0-9a-f]{7,40}\b", README + FIGURES) == []


def test_a_measurement_says_whether_the_checkout_is_edited(tmp_path):
    def run_git(*arguments):
        command = ["git", "-c", "user.name=Me", "-c", "user.email=me@example.com", *arguments]
        return subprocess.check_output(command, cwd=tmp_path, text=True)

    assert describe_commit(tmp_path) == "an unknown commit"
    run_git("init", "--quiet")
    run_git("commit", "--quiet", "--no-gpg-sign", "--allow-empty", "--message=Start")
    commit = run_git("rev-parse", "HEAD")[:9]
    assert describe_commit(tmp_path) == f"commit {commit}"
    (tmp_path / "new.py").touch()
    assert describe_commit(tmp_path) == f"commit {commit} with uncommitted changes"
