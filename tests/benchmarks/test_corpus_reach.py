"""The two measures of how much of the reference the real answers and the main job reach."""

import subprocess
import sys
from collections import Counter

import pytest

from benchmarks.mutants.conditions import describe_missed, describe_shares
from benchmarks.mutants.coverage import Covered
from benchmarks.mutants.mutations import Mutation
from benchmarks.mutants.real_answers import CORPUS, describe_score, load_cases
from benchmarks.mutants.statements import ROOT
from benchmarks.mutants.trial import Effort, Fate, trial

AGGREGATION = "impl/controllers/role_aggregation.py"
NAMES = [
    *(f"{AGGREGATION}:1:4 {outcome}" for outcome in ("false", "true", "equal")),
    *(f"impl/scheduler/heap.py:1:0 {outcome}" for outcome in ("false", "true")),
]


def test_each_package_has_its_own_shares():
    assert [*describe_shares(NAMES, {"corpus": {0}, "job": {0, 1, 4}})] == [
        "impl/controllers, 3 outcomes: corpus 33.3%, job 66.7%",
        "impl/scheduler, 2 outcomes: corpus 0.0%, job 50.0%",
    ]


def test_missed_outcomes_are_listed_with_their_lines():
    first_line = (ROOT / AGGREGATION).read_text().splitlines()[0]
    assert [*describe_missed(NAMES, {0, 3, 4})] == [f"{AGGREGATION}: 2 missed", f"  1: {first_line}  [4 true, 4 equal]"]


def test_a_module_counts_even_if_no_check_imports_it():
    """It needs a new process, since it must be the first to import the reference."""
    program = "from benchmarks.mutants.conditions import import_packages; print(*import_packages().names)"
    names = subprocess.run([sys.executable, "-c", program], cwd=ROOT, check=True, capture_output=True, text=True).stdout
    paths = [path.relative_to(ROOT) for package in ("controllers", "scheduler") for path in ROOT.glob(f"impl/{package}/**/*.py")]
    assert [path for path in paths if "\n    if " in (ROOT / path).read_text() and f"{path}:" not in names] == []


@pytest.mark.filterwarnings("ignore:.*multi-threaded.*:DeprecationWarning")
def test_a_crash_does_not_hide_a_later_difference(tmp_path):
    (tmp_path / "roles.jsonl.gz").symlink_to(CORPUS / "roles.jsonl.gz")
    cases = load_cases(tmp_path)
    assert not any(check() for check in cases.values())
    mutation = Mutation.of(AGGREGATION, "if rules:", "if False:")
    checks = {"a/crash": lambda: str(1 / 0), **cases}
    measured = {name: Covered(0.1, {AGGREGATION: [mutation.statement]}) for name in checks}
    assert trial(mutation, checks.copy, measured, Effort(10)).fate is Fate.CRASHED
    assert trial(mutation, checks.copy, measured, Effort(10, last_fates=(Fate.FOUND,))).fate is Fate.FOUND


def test_the_score_is_also_given_without_crashes():
    *_, score = describe_score(Counter({Fate.FOUND: 5, Fate.CRASHED: 2, Fate.UNDECIDED: 1, Fate.NOT_EXECUTED: 2}))
    assert score == "real answers kill 7 of 10 mutants (70%), and 5 (50%) without those that only crash"
