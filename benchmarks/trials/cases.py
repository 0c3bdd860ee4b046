"""Reads the cases of a trial, and runs one."""

import csv
import re
import resource
import shlex
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Literal, NamedTuple

from kubeproof.conformance.run.results.verdict import EXIT_CODES, Verdict

TRIALS = {table.parent.name: table.parent for table in sorted(Path(__file__).parent.glob("*/cases.tsv"))}
LIMIT_S = 30
Score = Literal["right", "wrong", "undecided"]


class Case(NamedTuple):
    """A row of cases.tsv. The package's docstring explains the columns."""

    group: str
    case: str
    arguments: str
    exits: str
    required: str
    forbidden: str
    source: str


def read_cases(trial: Path) -> list[Case]:
    """Return the rows of a trial's table."""
    with (trial / "cases.tsv").open(encoding="utf-8") as table:
        return [Case(**row) for row in csv.DictReader(table, delimiter="\t", quoting=csv.QUOTE_NONE)]


def score_result(case: Case, code: int, output: str) -> Score:
    """Compare an exit code and an output with the label of a case."""
    if str(code) not in case.exits.split():
        return "undecided" if code in (EXIT_CODES[Verdict.UNKNOWN], -signal.SIGXCPU) else "wrong"
    if case.forbidden and re.search(case.forbidden, output, re.MULTILINE):
        return "wrong"
    return "right" if re.search(case.required, output, re.MULTILINE) else "wrong"


def run_case(trial: Path, case: Case) -> subprocess.CompletedProcess[str]:
    """Run the command of a case in a copy of its files."""
    with TemporaryDirectory() as folder:
        if (trial / case.case).is_dir():
            copy_files(trial / case.case, Path(folder))
        return subprocess.run(
            [sys.executable, "-m", "kubeproof", *shlex.split(case.arguments)],
            cwd=folder,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_CPU, (LIMIT_S, 2 * LIMIT_S)),
        )


def copy_files(source: Path, folder: Path) -> None:
    """Copy the files of a case, after committing those of its `base`."""
    if (source / "base").is_dir():
        shutil.copytree(source / "base", folder, dirs_exist_ok=True)
        for command in "init -q", "add .", "-c user.name=Test -c user.email=test@example.invalid commit --no-gpg-sign -qm Base":
            subprocess.run(["git", *command.split()], cwd=folder, check=True, capture_output=True)
    # A deeper folder of that name is an ordinary one, such as the base of a kustomization.
    shutil.copytree(source, folder, dirs_exist_ok=True, ignore=lambda parent, _names: ["base"] if Path(parent) == source else [])
