"""How benchmarks/kubernetes_conformance.py counts. A script stands for Kubernetes' binary, and writes reports as Ginkgo does."""

import json
import sys
from contextlib import nullcontext
from pathlib import Path

import pytest

from benchmarks import kubernetes_conformance
from benchmarks.kubernetes_conformance import find_failure, measure

SUITE = """
import json, re, sys

STATES = {
    ("[sig-apps] Job", "passes (always). [Conformance]"): "passed",
    ("[sig-apps] Job", "passes (always). [Conformance] but not twice"): "failed",
    ("[sig-apps] Job", "skips itself [Conformance]"): "skipped",
    ("[sig-auth] Tokens", "take too long [Conformance]"): "timedout",
    ("[sig-apps] CronJob", "waits [Slow] [Conformance]"): "passed",
    ("[sig-apps] Job", "is not required"): "passed",
    ("[sig-node] Pods", "run [Conformance]"): "passed",
}
flags = dict(flag.partition("=")[::2] for flag in sys.argv[1:])
specs = [{"LeafNodeType": "SynchronizedBeforeSuite", "State": "passed"}]
for (container, leaf), state in STATES.items():
    if not re.search(flags["--ginkgo.focus"], f"Kubernetes e2e suite {container} {leaf}"):
        state = "skipped"
    elif "--ginkgo.dry-run" in flags:
        state = "passed"
    specs.append({"LeafNodeType": "It", "ContainerHierarchyTexts": [container], "LeafNodeText": leaf, "State": state})
with open(flags["--ginkgo.json-report"], "w") as report:
    json.dump([{"SpecReports": specs}], report)
sys.exit(any(spec["State"] not in ("passed", "skipped") for spec in specs))
"""


@pytest.fixture
def binary(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(kubernetes_conformance, "serve", nullcontext)
    path = tmp_path / "e2e.test"
    path.write_text(f"#!{sys.executable} -S{SUITE}")
    path.chmod(0o755)
    return path


def test_skipped_stopped_and_excluded_tests_do_not_count_as_passed(binary: Path, capsys: pytest.CaptureFixture[str]) -> None:
    measure(binary, [], jobs=2, logs=None)
    assert capsys.readouterr().out.splitlines() == [
        "excluded: 1, because Kubernetes marks the test as slow",
        "FAILED [sig-apps] Job passes (always). [Conformance] but not twice",
        "       failed: no reason is given",
        "FAILED [sig-apps] Job skips itself [Conformance]",
        "       skipped: no reason is given",
        "FAILED [sig-auth] Tokens take too long [Conformance]",
        "       timedout: no reason is given",
        "1 of 4 conformance tests pass; 1 more are excluded",
    ]


def test_the_figure_of_a_selection_says_that_it_is_partial(binary: Path, capsys: pytest.CaptureFixture[str]) -> None:
    measure(binary, ["Tokens"], jobs=1, logs=None)
    assert capsys.readouterr().out.endswith("0 of 1 conformance tests pass; 1 more are excluded, and 3 were not selected\n")


def test_a_name_that_selects_nothing_is_an_error(binary: Path) -> None:
    with pytest.raises(SystemExit, match="got 'CronJob'"):
        measure(binary, ["Tokens", "CronJob"], jobs=1, logs=None)


def test_a_pass_needs_a_report_of_that_test_and_a_clean_exit(tmp_path: Path) -> None:
    report = tmp_path / "report.json"
    assert find_failure("runs", report, 0) == "the binary exited with 0, and wrote no complete report"
    report.touch()
    assert find_failure("runs", report, -9) == "the binary exited with -9, and wrote no complete report"
    spec = {"LeafNodeType": "It", "ContainerHierarchyTexts": None, "LeafNodeText": "runs", "State": "passed"}
    report.write_text(json.dumps([{"SpecReports": [spec]}]))
    assert find_failure("runs", report, 0) is None
    assert find_failure("runs", report, 1) == "the binary exited with 1 after the test"
    assert find_failure("walks", report, 0) == "the report does not contain the test"
