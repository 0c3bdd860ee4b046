"""What a user names can change the result, or the exit code is not 0. This goes through all declared options and keys."""

import shlex
import shutil

import pytest

from tests.commands import run
from tests.demands.declarations import list_declared
from tests.demands.table import Case, Demand, SameAs, collect_rows

ROWS = collect_rows()
DEMANDS = {name: row for name, row in ROWS.items() if isinstance(row, Demand)}


def generalize(name):
    return f"* {name.rpartition(' ')[2]}"


def list_missing(declared):
    return [name for name in declared if name not in ROWS and generalize(name) not in ROWS]


def make_parameter(name, *, is_slow=False):
    needs = DEMANDS[name].needs
    marks = [pytest.mark.skipif(not shutil.which(program), reason=f"{program} is missing") for program in needs]
    if is_slow:
        marks.append(pytest.mark.slow)
    elif needs:
        marks.append(pytest.mark.long)
    return pytest.param(DEMANDS[name], id=name.replace(" ", ":"), marks=marks)


def run_case(case, folder):
    """Return the output, after checking the exit code and the text that the case expects."""
    done = case.run(folder, run)
    output = " ".join(f"{done.stdout} {done.stderr}".split())
    assert done.returncode == case.exit, f"kubeproof {shlex.join(done.args)}\n{done.stdout}{done.stderr}"
    assert case.says in output
    return output


def test_each_option_and_key_has_a_row():
    missing = list_missing(list_declared())
    assert not missing, "add a row to tests/demands/rows for:\n" + "\n".join(missing)


def test_a_new_option_has_no_row():
    assert list_missing(["check --json", "check --brand-new"]) == ["check --brand-new"]


def test_each_row_has_an_option_or_key():
    declared = list_declared()
    assert not ROWS.keys() - {*declared, *map(generalize, declared)}


def test_another_spelling_leads_to_a_demand():
    assert not [name for name, row in ROWS.items() if isinstance(row, SameAs) and row.name not in DEMANDS]


@pytest.mark.parametrize("row", [make_parameter(name, is_slow=row.is_slow) for name, row in DEMANDS.items()])
def test_the_demand_alone_changes_the_result(row, tmp_path):
    before = run_case(row.without, tmp_path / "without")
    run_case(row.changed, tmp_path / "changed")
    assert row.changed.exit != row.without.exit or row.changed.says not in before


@pytest.mark.parametrize("row", [make_parameter(name) for name, row in DEMANDS.items() if isinstance(row.idle, Case)])
def test_a_demand_that_applies_to_nothing_is_named_and_fails(row, tmp_path):
    assert row.idle.exit != 0
    assert row.idle.says
    run_case(row.idle, tmp_path / "idle")
