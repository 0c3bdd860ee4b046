"""The first line of `conform apiserver` says if hazards are the worst news."""

import pytest

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.results.details.apiserver import ApiServerDetails, LaneStep, ShrunkViolation
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict

HAZARD = ShrunkViolation("known", "kept", "a write is lost", "A write can be lost.", ["pods"], [], None)
VIOLATION = ShrunkViolation("kept", "kept", "a write is lost", None, ["pods"], [], None)


@pytest.mark.parametrize(
    ("verdict", "violations", "hazards", "word", "names_hazard"),
    [
        (Verdict.HOLDS, [], [], "HOLDS", False),
        (Verdict.HOLDS, [], [HAZARD], "HAZARD", True),
        (Verdict.UNKNOWN, [], [HAZARD], "UNKNOWN", False),
        (Verdict.VIOLATED, [HAZARD], [], "HAZARD", False),
        (Verdict.VIOLATED, [HAZARD, VIOLATION], [], "VIOLATED", False),
        (Verdict.VIOLATED, [VIOLATION], [HAZARD], "VIOLATED", False),
    ],
)
def test_a_hazard_hides_no_worse_news(verdict, violations, hazards, word, names_hazard):
    details = ApiServerDetails(None, None, 1, 2, 0, 0, 0, ["pods"], [], [], [], violations, hazards, [], [])
    first = format_plain_text([present(Result("server", "conform", verdict, details=details))]).splitlines()[0]
    assert first.split()[0] == word
    assert first.endswith("[known]") == names_hazard


def test_a_violation_cites_the_line_of_its_run():
    steps = [LaneStep(0, "request", "a", "s", "get web", 2), LaneStep(1, "response", "a", "s", "404", 2, "web is lost")]
    example = ShrunkViolation("kept", "kept", "a write is lost", None, ["pods"], steps, "kept.ndjson")
    details = ApiServerDetails(None, None, 1, 2, 0, 0, 0, ["pods"], [], [], [], [example], [], [], [])
    text = format_plain_text([present(Result("server", "conform", Verdict.VIOLATED, details=details))])
    assert text.startswith("VIOLATED  a write is lost [kept]\n  --> kept.ndjson:2: web is lost\n")
    assert "2. a <- s: 404\n" in text
