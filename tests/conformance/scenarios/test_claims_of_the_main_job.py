"""claims.tsv has each proven safety property, and the check of each row reports its mistake with a violation."""

import re
import subprocess
import sys
from itertools import groupby
from random import Random

import pytest

from benchmarks.mutants.coverage import Covered, load_checks
from benchmarks.mutants.main_job import Scope, _choose_checks, list_job, order_checks, run_check, run_in_fork
from benchmarks.mutants.mutations import Mutation, apply
from benchmarks.mutants.statements import ROOT
from kubeproof.conformance.commands.prove.text import FOR_PROOFS
from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.claims import Row, get_subject, read_claims, report_properties
from kubeproof.conformance.commands.verify.components import DESIGNS
from kubeproof.conformance.commands.verify.designs import load_design
from kubeproof.conformance.commands.verify.selection import read_selection
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models.catalogue import NAMES, load

ROWS = read_claims()
PLANTED = [row for row in ROWS if row.check]
OF_DESIGNS = [row for row in PLANTED if row.check.startswith("design/")]
SEEDED = [
    *Random(1).sample([row for row in PLANTED if row not in OF_DESIGNS], 14),
    *[row for row in OF_DESIGNS if row.check == "design/role_aggregation"],
]
"""CI plants these. The search of a large design takes longer than all of them together."""

pytestmark = pytest.mark.filterwarnings("ignore:.*multi-threaded.*:DeprecationWarning")


def test_the_table_has_each_proven_safety_property():
    """Lemmas only serve other proofs, no finite run violates liveness, and a link relates specifications instead of code."""
    published = [(name, claim) for name in NAMES for claim in load(name).properties.values() if claim.source]
    proven = {f"{name}.{claim.name}" for name, claim in published if not claim.source.startswith(FOR_PROOFS)}
    for design in map(load_design, DESIGNS):
        proven |= {f"{design.name}.{name}" for name in design.properties.keys() - design.hazards.keys()}
    assert {row.property for row in ROWS} == proven


def test_a_property_has_either_checks_or_one_reason():
    for _, rows in groupby(sorted(ROWS), lambda row: row.property):
        named = [row.check for row in rows]
        assert all(named) or len(named) == 1


def test_each_mistake_has_one_place_in_the_reference():
    for row in PLANTED:
        assert row.file.startswith("impl/"), row
        assert row.check.startswith(("explore/", "design/", "simulate/")), row
        assert (ROOT / row.file).read_text().count(row.old) == 1, row


def try_mistake(name, mutation):
    check = load_checks()[name]

    def plant():
        apply(mutation)
        return run_check(name, check)

    return run_in_fork(plant)


def make_case(row):
    marks = [pytest.mark.long] if row in SEEDED else [pytest.mark.slow]
    return pytest.param(row, id=f"{row.property}-{row.check.rpartition('/')[2]}", marks=marks)


@pytest.mark.parametrize("row", [*map(make_case, PLANTED)])
def test_the_check_of_a_row_reports_its_mistake(row):
    report = try_mistake(row.check, Mutation.of(row.file, row.old, row.new))
    assert report.check, report


def test_neither_a_crash_nor_another_count_is_a_violation():
    name = "explore/register/register"
    check = load_checks()[name]

    def pin_wrongly():
        scenario = checks.load_smallest("register")
        for pinned in scenario.distinct:
            pinned.states += 1
        checks.load_in_default_release = lambda _: scenario
        return run_check(name, check)

    assert str(run_in_fork(lambda: run_check(name, check))) == "missed (all checks pass)"
    assert str(run_in_fork(pin_wrongly)) == f"missed ({name}: not the expected outcome)"
    assert str(run_in_fork(lambda: run_check(name, lambda: 1 / 0))) == f"missed ({name}: ZeroDivisionError)"


def test_a_trial_runs_each_check_of_the_main_job_and_those_of_its_file_first():
    path = PLANTED[0].file
    order = [name for name, _ in order_checks(path, list_job())]
    own = {row.check for row in PLANTED if row.file == path}
    assert {*order[: len(own)]} == own
    assert {*order} == read_selection() <= load_checks().keys()
    assert list_job(is_full=True) == checks.list_all().keys() - checks.list_faultless_runs().keys() - read_selection()


def test_a_measurement_spares_only_the_checks_that_do_not_execute_the_line():
    mutation = Mutation.of("impl/apiserver/storage/reads.py", "size = min(2 * size, PAGE_MAX)", "pass")
    executing, other, *unmeasured = sorted(read_selection())
    measured = {executing: Covered(1, {mutation.path: [mutation.statement]}), other: Covered(1, {mutation.path: [1]})}
    first, *rest = [name for name, _ in _choose_checks(mutation, Scope(1, measured, None))]
    assert (first, sorted(rest)) == (executing, unmeasured)


@pytest.mark.parametrize("table", ["upstream.tsv", "upstream_drawn.tsv"])
def test_each_upstream_bug_has_a_public_reference(table):
    rows = (ROOT / "benchmarks/mutants" / table).read_text().splitlines()[1:]
    for row in rows:
        assert re.fullmatch(r"https://github\.com/[\w-]+/[\w-]+/(commit|issues|pull)/\w+", row.split("\t")[1]), row


def test_a_difference_from_a_real_trace_counts():
    name = "check/apiserver/paging-1.ndjson.gz"
    assert name in list_job("apiserver")
    mistake = Mutation.of("impl/apiserver/storage/reads.py", "size = min(2 * size, PAGE_MAX)", "found = []")
    assert try_mistake(name, mistake).check == name


@pytest.mark.long
def test_the_command_counts_the_reported_mistakes_of_a_table(tmp_path):
    mistake = "impl/scheduler/plugins/node_ports.py\t0\tself[:2] == other[:2]\tFalse"
    (tmp_path / "table.tsv").write_text(f"file\tline\told\tnew\n{mistake}\n")
    command = [sys.executable, "-m", "benchmarks.mutants.main_job", tmp_path / "table.tsv", "--part", "scheduler"]
    assert "reports 1 of 1 mistakes with a violation" in subprocess.check_output(command, cwd=ROOT, text=True)


@pytest.mark.parametrize(
    ("row", "problem"),
    [
        ("raft.log_matching\texplore/raft/raft-renamed\timpl/raft/log.py\ta\tb", "got explore/raft/raft-renamed"),
        ("raft.log_matching\t\t\tit is hard", "a reason that starts with"),
        ("raft.log_matching\tsimulate/raft/1", "a file, an old and a new text"),
    ],
)
def test_a_wrong_row_is_not_dropped(tmp_path, row, problem):
    (tmp_path / "claims.tsv").write_text(f"header\nraft.no_disruption\t\t\tno code: none\n{row}\n")
    with pytest.raises(InvalidInput, match=rf"claims\.tsv.*3.*{problem}"):
        read_selection(tmp_path / "claims.tsv")


def test_a_property_is_checked_only_if_all_its_checks_have_passed():
    named = {"a.passes": ["good"], "a.fails": ["good", "bad"], "a.crashes": ["crash"], "a.is_skipped": ["good", "absent"]}
    rows = [Row(name, f"explore/x/{check}", "f", "old", "new", 0) for name, its in named.items() for check in its]
    rows += [Row("a.is_seeded", "simulate/raft/7", "f", "old", "new", 0), Row("a.lacks", "", "", "no check: why", "", 0)]
    results = [
        Result("good", "exploration", Verdict.HOLDS),
        Result("bad", "exploration", Verdict.VIOLATED),
        Result("explore/x/crash", "exploration", Verdict.UNKNOWN),
        Result(get_subject("simulate/raft/1"), "simulation", Verdict.HOLDS),
    ]
    result = report_properties(rows, results)
    assert result.message == "the reference was checked for 2 of 6"
    assert [*result.details.properties] == ["a.passes", "a.is_seeded"]
    assert result.details.not_judged == {
        "a.fails": "bad has not passed",
        "a.crashes": "crash has not passed",
        "a.is_skipped": "absent has not run",
        "a.lacks": "no check: why",
    }
