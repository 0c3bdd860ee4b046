"""Every diagnosis is drawn in one shape, and no front end lacks a fact of it."""

import json
from io import BytesIO
from itertools import count

import pytest
import yaml

from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.requirements import Requirements
from kubeproof.conformance.report import write_report
from kubeproof.conformance.report.diagnosis import Diagnosis, Fix, Note, Problem, make_table, merge
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import fit
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.screen import format_screen
from kubeproof.conformance.report.together import describe_as_json, format_plain_text
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict

BLOCKED = Problem(
    Heading.VIOLATED,
    "a drain never ends",
    ids=("drain_ends",),
    places=(Place("", "app.yaml", 32, quote="minAvailable: 2"),),
    why=("no pod may be evicted",),
    fixes=(Fix("run 3 replicas", Place("", "app.yaml", 8), ("+ replicas: 3",), is_tested=True), Fix("weaken the budget")),
)
PAUSED = Problem(Heading.HAZARD, "two leaders act", steps=("a is paused", "b becomes leader"))


def test_the_worst_comes_first_and_each_fact_once():
    first = Diagnosis((PAUSED, BLOCKED), passed=("rollout",), scope=("6 nodes",), counts=("9 states",))
    second = Diagnosis((BLOCKED,), scope=("6 nodes",), notes=(Note("assumptions", ("images exist",)), Note("nothing")))
    assert format_screen(merge([first, second]), has_failed=True, time="1.0 s") == [
        "VIOLATED  a drain never ends [drain_ends]",
        "  --> app.yaml:32 | minAvailable: 2",
        "  why:  no pod may be evicted",
        "  fix:  run 3 replicas (tested), at app.yaml:8",
        "        + replicas: 3",
        "        or weaken the budget",
        "",
        "HAZARD  two leaders act",
        "  why:  1. a is paused",
        "        2. b becomes leader",
        "",
        "ok:     rollout",
        "scope:  6 nodes",
        "FAILED: 1 problem, 1 hazard (9 states, 1.0 s). -v: assumptions",
    ]


@pytest.mark.parametrize(("has_failed", "last"), [(False, "passed with 1 hazard"), (True, "FAILED: 1 hazard")])
def test_the_last_line_tells_whether_a_hazard_fails(has_failed, last):
    assert format_screen(Diagnosis((PAUSED,)), has_failed=has_failed)[-1] == last


def test_only_a_command_that_passes_starts_with_holds():
    diagnosis = Diagnosis(passed=("rollout",))
    assert format_screen(diagnosis, has_failed=False) == ["HOLDS  rollout", "", "passed"]
    assert format_screen(diagnosis, has_failed=True) == ["ok:     rollout", "FAILED"]


@pytest.mark.parametrize("width", [20, 200])
def test_all_from_the_start_of_a_patch_is_that_patch(width):
    diagnosis = Diagnosis((BLOCKED,), counts=("219 states", "Kubernetes 1.36"), patch=("---", "kind: PodDisruptionBudget"))
    rows = [*fit(format_screen(diagnosis, has_failed=True), width)]
    assert yaml.safe_load("\n".join(rows[rows.index("---") :])) == {"kind": "PodDisruptionBudget"}
    assert rows[rows.index("---") + 3].startswith("# FAILED")


def fill_every_text(text):
    """Return a diagnosis that has a `text()` wherever it can, and more of each than the default output prints."""

    def several():
        return tuple(text() for _ in range(12))

    def note():
        return Note(text(), several(), make_table([several(), several()], text()), several())

    steps = several()
    places = tuple(Place(text(), text(), 1, text(), text()) for _ in range(7))
    fixes = (Fix(text(), Place("", text(), 1), several()),)
    problem = Problem(Heading.VIOLATED, text(), several(), places, several(), steps[:2], steps, fixes, text(), (note(),))
    similar = Problem(Heading.VIOLATED, text(), is_similar=True)
    table = make_table([several(), several()], text())
    return Diagnosis((problem, similar), (table,), several(), several(), (note(),), several(), several())


def draw_page(presenter):
    file = BytesIO()
    write_report(file, [presenter])
    return file.getvalue().decode()


def draw_text(presenter):
    return format_plain_text([presenter], is_verbose=True)


def draw_json(presenter):
    return json.dumps(describe_as_json(presenter))


@pytest.mark.parametrize(("draw", "markup"), [(draw_text, "\x1b"), (draw_json, "\x1b"), (draw_page, "<hostile>")])
def test_a_front_end_has_every_text_as_text(draw, markup):
    numbers = count()
    diagnosis = fill_every_text(lambda: f"fact{next(numbers)}x{markup}")

    class Filled(Presenter):
        def diagnose(self):
            return diagnosis

    drawn = draw(Filled(Result("a", "check", Verdict.VIOLATED)))
    assert [number for number in range(next(numbers)) if f"fact{number}x" not in drawn] == []
    assert markup not in drawn


def test_the_last_line_names_what_the_default_output_lacks():
    last = format_screen(fill_every_text(lambda: "notes"), has_failed=True)[-1]
    assert last.endswith("-v: all steps, all cited lines, notes, similar problems")


def test_several_inputs_are_told_apart():
    results = Result("a", "check", Verdict.HOLDS, message="3 votes"), Result("b", "check", Verdict.VIOLATED, "kept", "a loss")
    assert format_plain_text([*map(Presenter, results)]).splitlines() == [
        "VIOLATED  a loss [kept]",
        "  --> b",
        "",
        "ok:     a: 3 votes",
        "FAILED: 1 problem (1 of 2 checks passed, 0.0 s)",
    ]


def test_a_required_name_is_not_cited_as_a_file(capsys):
    report = Report(as_json=False, required=Requirements(["kept"]))
    assert report.end(report.take(Result(name, "check", Verdict.HOLDS)) for name in "ab") == 2
    assert capsys.readouterr().out.startswith("UNKNOWN  no input has the required property kept; correct it, or remove it\n\n")


def test_an_input_without_a_sentence_is_named_once():
    text = format_plain_text([Presenter(Result(name, "check", Verdict.HOLDS)) for name in "ab"])
    assert text.startswith("HOLDS  a\n       b\n")


@pytest.mark.parametrize("error", [KeyboardInterrupt, OSError])
def test_an_interrupted_command_prints_what_it_has_found(capsys, error):
    report = Report(as_json=False)

    def take():
        yield report.take(Result("b", "check", Verdict.VIOLATED, "kept", "a loss"))
        raise error

    with pytest.raises(error):
        report.end(take())
    first, *_, last = capsys.readouterr().out.splitlines()
    assert first == "VIOLATED  a loss [kept]"
    assert last.startswith("FAILED: 1 problem, 1 incomplete check")


@pytest.mark.parametrize("problems", [(), (PAUSED,)])
def test_the_first_block_of_a_pass_says_how_much_was_checked(problems):
    diagnosis = Diagnosis(problems, passed=("no violation",), scope=("6 nodes",), counts=("2 of 26 writes checked",))
    lines = format_screen(diagnosis, has_failed=False)
    assert "extent: 2 of 26 writes checked" in lines
    assert "" not in lines
    with_table = format_screen(merge([diagnosis, Diagnosis(tables=(make_table([["a"], ["b"]]),))]), has_failed=False)
    assert with_table[with_table.index("") - 1] == "extent: 2 of 26 writes checked"
    assert "extent:" not in "".join(format_screen(diagnosis, has_failed=True))


def test_a_pass_of_several_inputs_names_those_that_were_checked_in_part():
    whole = Details(properties={"a": Verdict.HOLDS})
    part = Details(properties={"a": Verdict.HOLDS}, not_judged={"b": "no data"})
    presenters = [Presenter(Result(name, "check", Verdict.HOLDS, details=each)) for name, each in (("x", whole), ("y", part))]
    extent = ["2 of 2 checks passed", "y: 1 property checked, 1 not checked"]
    assert f"\nextent: {extent[0]}\n        {extent[1]}\n" in format_plain_text(presenters)
    page = BytesIO()
    write_report(page, presenters)
    assert all(f">{line}</p>" in page.getvalue().decode() for line in extent)
