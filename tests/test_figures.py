"""Each headline figure has one command that repeats it, and names the commit and the release on which it was measured."""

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

ROOT = Path(__file__).parents[1]
README = (ROOT / "README.md").read_text("utf-8")
FIGURES = (ROOT / "benchmarks/README.md").read_text("utf-8")
SCORE = r"\d[\d,]* of \d+(?:,\d{3})*|\d[\d.]* %"


class Figure(NamedTuple):
    result: str
    release: str
    commit: str
    command: str


class Parsed(BaseException):
    """A program has accepted its arguments, and is stopped before it measures anything."""


def read_table(page, header):
    """Return the last four cells of each row. A result is returned without the remarks that follow it."""
    rows = page.partition(f"\n{header}\n")[2].partition("\n\n")[0].splitlines()[1:]
    figures = [Figure(*row.strip("| ").split(" | ")[-4:]) for row in rows]
    return [figure._replace(result=re.split("[,;] ", figure.result)[0]) for figure in figures]


HEADLINES = read_table(FIGURES, "| what | result | Kubernetes | commit | command |")
OF_README = read_table(README, "| result | Kubernetes | commit | command |")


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


def test_the_page_of_figures_starts_with_ten():
    assert FIGURES.startswith("# Figures\n\n| what |")
    assert len(HEADLINES) == 10


@pytest.mark.parametrize("figure", HEADLINES, ids=lambda figure: figure.result)
def test_a_figure_names_its_commit_and_release(figure):
    assert re.fullmatch(r"[0-9a-f]{9}", figure.commit)
    assert re.fullmatch(r"none|1\.\d+(\.\d+)?( and 1\.\d+(\.\d+)?)?", figure.release)


@pytest.mark.parametrize("figure", HEADLINES, ids=lambda figure: figure.result)
def test_the_program_of_a_figure_accepts_its_command(figure, tmp_path, monkeypatch):
    [command] = re.fullmatch(r"`([^`]+)`", figure.command).groups()
    parse_arguments(command, tmp_path, monkeypatch)
    assert [path for path in re.findall(r"benchmarks/\S+", command) if not (ROOT / path).exists()] == []


def test_an_unknown_option_is_noticed(tmp_path, monkeypatch):
    with pytest.raises(SystemExit):
        parse_arguments("python -m benchmarks.reverted_fixes CLONES --absent", tmp_path, monkeypatch)


def test_the_readme_has_the_same_figures():
    assert OF_README
    assert [figure for figure in OF_README if figure not in HEADLINES] == []


def test_each_score_in_the_text_of_the_readme_has_a_command():
    text = re.sub(r"^```.*?^```", "", README, flags=re.MULTILINE | re.DOTALL)
    assert set(re.findall(SCORE, text)) == {figure.result for figure in OF_README}


def test_the_summary_of_the_main_job_names_its_commit_and_release():
    assert re.search(r"at commit [0-9a-f]{9}, on Kubernetes 1\.\d+:\n\n```text\nHOLDS  Z3 has proven", README)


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
