"""An outcome that a scenario file does not expect is visible to people, to programs and in the exit code."""

import json
from pathlib import Path

import pytest

from kubeproof.conformance.cli.junit import write_junit
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.scenarios.explore import explore
from tests.commands import run

SOUND, BROKEN = "system: register\nsize: {servers: 1}\n", "system: register\nsize: {servers: 2}\n"


@pytest.mark.parametrize(
    ("text", "verdict", "as_expected", "line", "code"),
    [
        (SOUND + "expected: holds\n", "holds", True, None, 0),
        (SOUND + "expected: violated\n", "holds", False, "expected a violation of a property, found none", 1),
        (SOUND + "expected: violated\nproperty: p\n", "holds", False, "expected a violation of p, found none", 1),
        (BROKEN + "expected: violated\nproperty: reads_a_write\n", "violated", True, None, 1),
        (BROKEN + "expected: violated\n", "violated", True, None, 1),
        (
            BROKEN + "expected: violated\nproperty: p\n",
            "violated",
            False,
            "the scenario expects a violation of p, so this result is unexpected",
            1,
        ),
        (BROKEN + "expected: holds\n", "violated", False, "the scenario expects no violation, so this result is unexpected", 1),
    ],
)
def test_an_unexpected_outcome_is_visible(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    text: str,
    verdict: str,
    as_expected: bool,
    line: str | None,
    code: int,
) -> None:
    def judge(name: str, limits: Limits) -> Result:
        return explore(name, (), limits)

    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    path = tmp_path / "own.yaml"
    path.write_text(text)
    assert Report(as_json=False).run_all(Job("exploration", str(path), judge)) == code
    printed = [each.partition("  ")[2].strip() for each in capsys.readouterr().out.splitlines()]
    lines = [each for each in printed if each.startswith(("expected", "the scenario expects"))]
    assert lines == ([] if line is None else [line])
    junit = tmp_path / "junit.xml"
    with junit.open("wb") as file:
        assert Report(as_json=True, files=((write_junit, file),)).run_all(Job("exploration", str(path), judge)) == code
    answer = json.loads(capsys.readouterr().out)
    assert (answer["verdict"], answer["as_expected"]) == (verdict, as_expected)
    assert ("<failure" in junit.read_text()) is (code == 1)


def test_a_missed_violation_does_not_reassure(tmp_path: Path) -> None:
    (tmp_path / "missed.yaml").write_text(SOUND + "expected: violated\n")
    (tmp_path / "sound.yaml").write_text(SOUND)
    done = run(["explore", "missed.yaml", "sound.yaml", "--jobs", "1", "--report", "page.html"], tmp_path)
    assert done.returncode == 1
    assert done.stdout.startswith("MISSED  ")
    assert "--> missed.yaml:3 | expected: violated" in done.stdout
    assert "FAILED: 1 missed bug (1 of 2 checks passed, " in done.stdout
    assert "1 of 2 checks passed" in (tmp_path / "page.html").read_text()
