"""An excuse hides no other mistake, and healthy input hides no other input. This goes through all commands and excuses."""

from contextlib import ExitStack

import pytest

from kubeproof.conformance.run.results import decision
from tests.demands.declarations import list_commands
from tests.demands.table import SameAs, collect_rows
from tests.laws.declarations import list_excusing_options, list_excusing_sites, list_sites
from tests.laws.laws import LawBroken, check_addition, check_excuse
from tests.laws.table import Adding, Excusing

EXCUSES = collect_rows("laws", "EXCUSES")
ADDITIONS = collect_rows("laws", "ADDITIONS")
FURTHER_DRAWS = 40


def collect_declared(rows):
    return {name.partition(":")[0] for name in rows}


def make_parameters(rows):
    for name, row in rows.items():
        if isinstance(row, Adding | Excusing):
            id_ = "-".join(name.replace(":", "").split())
            if row.draws:
                yield pytest.param(row, row.draws, id=id_)
            yield pytest.param(row, FURTHER_DRAWS, id=f"{id_}-further", marks=pytest.mark.slow)


@pytest.fixture
def servers(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))  # A failed command keeps its evidence there.
    with ExitStack() as stack:
        yield stack


def test_each_excusing_option_and_key_has_a_row():
    assert collect_declared(EXCUSES) - {*list_commands()} == {*list_excusing_options()}


def test_each_site_that_makes_an_excuse_has_a_row():
    declared = [sites.split() for row in EXCUSES.values() if not isinstance(row, SameAs) for sites in row.sites]
    in_rows = {f"{module} {name}" for module, *names in declared for name in names}
    in_source = {*list_excusing_sites()}
    assert in_rows == in_source, (
        f"The source makes excuses at {sorted(in_source - in_rows)}, which no row names. "
        f"The rows name {sorted(in_rows - in_source)}, which the source no longer has. "
        "A name ends in *2 if two lines of that function or constant make an excuse. "
        "For a new excuse, add a failure that it excuses to a row of EXCUSES in tests/laws/rows, or add a row. "
        "Then correct the `sites` of that row. If you have only moved, renamed or removed an excuse, that last step is enough."
    )


@pytest.mark.parametrize(
    ("source", "sites"),
    [
        ("FLAW = Excuse()\nOTHERS = [\nExcuse(),\nExcuse(),\n]", ["FLAW", "OTHERS*2"]),
        ("class Judge:\n def add(self): account.excused.add(subject)", ["add"]),
        ("def add(): (account.excused if is_known else account.used).add(subject)", ["add"]),
        ("def add(): finding._replace(excuse=hazard)", ["add"]),
        ("def add(): finding._replace(excuse=None)", []),
        ("from kubeproof.conformance.run.results.findings import accept\ndef add(): accept(finding, name)", ["add"]),
        ("from kubeproof.conformance.run.results.findings import Finding\nlistener.accept()", []),
    ],
)
def test_a_new_excuse_is_found_in_its_source(source, sites):
    assert list_sites(source) == sites


def test_another_spelling_leads_to_a_row():
    checked = collect_declared(name for name, row in EXCUSES.items() if isinstance(row, Excusing))
    assert {row.name for row in EXCUSES.values() if isinstance(row, SameAs)} <= checked


def test_each_command_has_an_addition_that_runs_in_ci():
    assert collect_declared(name for name, row in ADDITIONS.items() if row.draws) == {*list_commands()}


@pytest.mark.parametrize(("row", "draws"), [*make_parameters(EXCUSES)])
def test_an_excuse_hides_no_other_mistake(row, draws, tmp_path, servers):
    check_excuse(row, draws, tmp_path, servers)


@pytest.mark.parametrize(("row", "draws"), [*make_parameters(ADDITIONS)])
def test_healthy_input_hides_no_other_input(row, draws, tmp_path, servers):
    check_addition(row, draws, tmp_path, servers)


def test_the_first_law_notices_a_key_for_a_whole_property(tmp_path, servers, monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.check.check.make_key", lambda finding: finding.property)
    row = EXCUSES["check --accepted: audit logs"]
    with pytest.raises(LawBroken):
        check_excuse(row, row.draws, tmp_path, servers)


def test_the_second_law_notices_a_pass_without_a_denominator(tmp_path, servers, monkeypatch):
    monkeypatch.setattr(decision, "make_gaps", lambda _: ())
    row = ADDITIONS["check: groups of Raft"]
    with pytest.raises(LawBroken):
        check_addition(row, row.draws, tmp_path, servers)
