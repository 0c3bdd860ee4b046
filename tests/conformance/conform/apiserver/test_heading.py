"""The first line of `conform apiserver` says if hazards are the worst news."""

import pytest

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.run.details.apiserver import ApiServerDetails, ShrunkViolation
from kubeproof.conformance.run.verdict import Result, Verdict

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
    first = present(Result("server", "conform", verdict, details=details)).format_text()[0]
    assert first.split()[0] == word
    assert first.endswith("hazard: known") == names_hazard
