"""A Run of an earlier kubeproof keeps its verdict, although the reference has been corrected since."""

import json
from pathlib import Path

import pytest

import kubeproof
from tests.recorded import TESTDATA

RUN = TESTDATA / "stored/4ecd2f05/serve-definitions.ndjson"
"""It deletes one definition, drops the short name of another, gives that to a third, and reads the discovery documents."""


def test_earlier_responses_about_definitions_hold() -> None:
    assert kubeproof.check(RUN).verdict == "holds"


@pytest.mark.parametrize(
    ("numbers", "field"), [((0, 1, 2), "metadata.generation"), ((0, 1, 2, 3, 5), "acceptedNames"), ((0, 1, 2, 7), "responseKind")]
)
def test_each_of_them_is_wrong_in_a_current_run(tmp_path: Path, numbers: tuple[int, ...], field: str) -> None:
    header, *events = map(json.loads, RUN.read_text().splitlines())
    header["options"]["exact_definitions"] = True
    events = [event for event in events if event["args"]["number"] in numbers]
    for event in events[:-1]:
        if event["action"] == "response":
            del event["args"]["body"]
    (tmp_path / "run").write_text("".join(f"{json.dumps(line)}\n" for line in (header, *events)))
    result = kubeproof.check(tmp_path / "run")
    assert result.verdict == "violated"
    assert field in result.message
