"""Results say which properties they have checked, and `holds` needs some, and all that are required."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

import kubeproof
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import format_property_counts, require_properties
from tests import commands

ROOT = Path(__file__).parents[3]
TRACE = str(ROOT / "traces/good-plain.ndjson")
POD = {"kind": "Pod", "apiVersion": "v1", "metadata": {"name": "web", "namespace": "a", "uid": "1"}, "spec": {}}
WATCH = "".join(
    json.dumps({"type": type_, "object": POD | {"metadata": {**POD["metadata"], "resourceVersion": version}}}) + "\n"
    for type_, version in (("ADDED", "7"), ("MODIFIED", "9"))
)


def results(*arguments: str, folder: Path | None = None) -> tuple[int, list[dict[str, Any]]]:
    variables = {**os.environ, **({"XDG_CACHE_HOME": str(folder / "cache")} if folder else {})}
    done = commands.run([*arguments, "--json"], folder, variables)
    return done.returncode, [json.loads(line) for line in done.stdout.splitlines()]


@pytest.fixture
def lacking(tmp_path: Path) -> str:
    """A property of Kubernetes that watch.ndjson in tmp_path has no data for."""
    (tmp_path / "watch.ndjson").write_text(WATCH)
    outcome = kubeproof.check(tmp_path / "watch.ndjson").require()
    return next(iter(outcome.not_judged))


def test_holds_without_a_checked_property_is_unknown() -> None:
    result = decide(Account(outside={"one_leader": "no Lease"})).make_result("log", "check")
    assert (result.verdict, result.message) == ("unknown", "no property was checked: no Lease")


def test_a_property_that_reached_a_limit_is_not_checked() -> None:
    result = Result("log", "check", Verdict.HOLDS, details={"properties": {"a": "holds", "b": "unknown"}})
    assert format_property_counts(result) == "1 property checked, 1 not checked"
    assert [require_properties(result, [name]).verdict for name in "abc"] == ["holds", "unknown", "unknown"]


@pytest.mark.parametrize(
    ("command", "name"),
    [
        (["check", TRACE], "election_safety"),
        (["replay", TRACE], "replay"),
        (["simulate", "raft", "--events", "500"], "election_safety"),
        (["simulate", "etcd", "--nodes", "1"], "members_agree"),
        (["simulate", "cluster", "--masters", "1", "--nodes", "2"], "cas_no_lost_update"),
        (["prove", "control_plane", "--property", "bound_once", "--jobs", "1"], "bound_once"),
        (["interaction", str(min(ROOT.glob("conformance/systems/raft/interaction/testdata/*.txt")))], "ExpectedOutput"),
    ],
    ids=lambda value: value if isinstance(value, str) else value[0],
)
def test_every_engine_counts_and_requires(command: list[str], name: str) -> None:
    done = commands.run([*command, "-v", "--require", name, "--require", f"{name}x"])
    assert done.returncode == 2
    assert re.search(r"\d (propert(y|ies) checked|checks passed)", done.stdout.splitlines()[-1])
    missing = f"the required property '{name}x' does not exist in this check"
    if command[0] == "prove":  # It has a result for each property, and one more for the requirement.
        missing = f"no input has the required property {name}x"
    assert f"{missing}, did you mean {name}" in done.stdout
    assert f"{name} is required" not in done.stdout


def test_a_simulation_without_a_leader_has_not_checked_elections() -> None:
    outcome = kubeproof.simulate(events=1).require("monotone_term")
    with pytest.raises(AssertionError, match="election_safety is required, but was not checked: no leader was elected"):
        outcome.require("monotone_term", "election_safety")


def test_rewritten_output_is_not_checked(tmp_path: Path) -> None:
    (tmp_path / "a.txt").write_text("add-nodes 1\n----\n")
    assert results("interaction", "--rewrite", "a.txt", "--require", "ExpectedOutput", folder=tmp_path)[0] == 2


def test_a_requirement_applies_to_the_subjects_that_have_the_property(tmp_path: Path, lacking: str) -> None:
    def verdicts(name: str) -> tuple[int, list[str]]:
        code, found = results("check", TRACE, "watch.ndjson", "--require", name, folder=tmp_path)
        return code, [each["verdict"] for each in found]

    assert verdicts("election_safety") == (0, ["holds", "holds"])
    assert verdicts(lacking) == (2, ["holds", "unknown"])
    assert verdicts("election_safty") == (2, ["holds", "holds", "unknown"])


def test_a_violation_stays_one() -> None:
    assert results("check", str(ROOT / "traces/bad-vote-not-stored.ndjson"), "--require", "other")[0] == 1


def test_verify_applies_requirements_to_resumed_results(tmp_path: Path, lacking: str) -> None:
    (tmp_path / "pyproject.toml").write_text(f'[tool.kubeproof]\ncheck = ["watch.ndjson"]\nrequire = ["{lacking}"]\n')
    first, again = (results("verify", folder=tmp_path) for _ in range(2))
    assert (first[0], first[1][0]["verdict"]) == (2, "unknown")
    assert any((tmp_path / "cache/kubeproof/unfinished").iterdir())
    assert again == first
    (tmp_path / "pyproject.toml").write_text('[tool.kubeproof]\ncheck = ["watch.ndjson"]\n')
    assert results("verify", folder=tmp_path)[0] == 0


@pytest.mark.parametrize(
    "table",
    [
        "",
        'require = ["a"]',
        'check = ["*.log"]',
        'check = ["/missing/*.log"]',
        'check = ["**.log"]',
        'nodes = [{command = "a", scenarios = []}]',
    ],
    ids=range(6),
)
def test_verify_of_nothing_is_invalid(tmp_path: Path, table: str) -> None:
    (tmp_path / "pyproject.toml").write_text(f"[tool.kubeproof]\n{table}\n")
    assert results("verify", folder=tmp_path)[0] == 3


def test_verify_names_a_node_without_scenarios(tmp_path: Path) -> None:
    (tmp_path / "pyproject.toml").write_text(
        f'[tool.kubeproof]\ncheck = ["{TRACE}"]\nnodes = [{{command = "a", scenarios = []}}]'
    )
    done = commands.run(["verify"], tmp_path)
    assert done.returncode == 3
    assert "pyproject.toml:3: `scenarios` in entry 1 of `nodes`: expected a scenario" in done.stderr


def test_files_for_ci_have_the_counts(tmp_path: Path, lacking: str) -> None:
    files = "--junit", "a.xml", "--sarif", "a.sarif", "--report", "a.html"
    _, found = results("check", TRACE, "watch.ndjson", "--require", lacking, *files, folder=tmp_path)
    counts = [
        format_property_counts(Result("", "", Verdict.HOLDS, details={name: each[name] for name in ("properties", "not_judged")}))
        for each in found
    ]
    cases = ElementTree.parse(tmp_path / "a.xml").findall("testcase")
    assert [count in (case[0].text or "") for count, case in zip(counts, cases, strict=True)] == [True, True]
    assert all(count in (tmp_path / "a.html").read_text() for count in counts)
    (run,) = json.loads((tmp_path / "a.sarif").read_text())["runs"]
    watch = run["properties"]["subjects"][1]
    assert counts[1] == f"{len(watch['checked'])} properties checked, {len(watch['notChecked'])} not checked"
    assert "election_safety" in run["properties"]["subjects"][0]["checked"]


def test_sarif_has_uris_and_described_rules(tmp_path: Path) -> None:
    results("check", "a:b #1%.log", "/missing/a b", "--sarif", "a.sarif", folder=tmp_path)
    (run,) = json.loads((tmp_path / "a.sarif").read_text())["runs"]
    uris = [each["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] for each in run["results"]]
    assert uris == ["a%3Ab%20%231%25.log", "file:///missing/a%20b"]
    (rule,) = run["tool"]["driver"]["rules"]
    assert all(rule[name]["text"] for name in ("shortDescription", "fullDescription", "help"))


@pytest.mark.parametrize(("name", "code", "said"), [("election_safety", 0, "2 passed"), ("", 1, "1 failed"), ("typo", 1, "typo")])
def test_the_plugin_requires(tmp_path: Path, lacking: str, name: str, code: int, said: str) -> None:
    (tmp_path / "pyproject.toml").write_text(f'[tool.kubeproof]\nrequire = ["{name or lacking}"]\n')
    tests = [f"@pytest.mark.kubeproof({path!r})\ndef test_{n}(): ..." for n, path in enumerate((TRACE, "watch.ndjson"))]
    (tmp_path / "test_mine.py").write_text("\n".join(["import pytest", *tests]))
    done = subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (done.returncode, said in done.stdout) == (code, True), done.stdout


def test_the_plugin_finds_the_configuration_above_a_test(tmp_path: Path) -> None:
    (tmp_path / "pytest.ini").touch()
    (tmp_path / "shop/tests").mkdir(parents=True)
    (tmp_path / "shop/kubeproof.toml").write_text('require = ["typo"]')
    (tmp_path / "shop/tests/test_mine.py").write_text(f"import pytest\n@pytest.mark.kubeproof({TRACE!r})\ndef test_it(): ...")
    done = subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (done.returncode, "1 passed" in done.stdout, "typo" in done.stdout) == (1, True, True), done.stdout
