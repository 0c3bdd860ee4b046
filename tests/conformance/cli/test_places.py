"""Results are shown at a file of the repository, by its path from the root."""

import pytest

from kubeproof.conformance.cli.repository import locate_finding, relate_to_root
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    (tmp_path / "checkout/.git").mkdir(parents=True)
    (tmp_path / "checkout/shop").mkdir()
    (tmp_path / "checkout/shop/kubeproof.toml").write_text("")
    monkeypatch.chdir(tmp_path / "checkout/shop")
    monkeypatch.setenv("GITHUB_WORKSPACE", str(tmp_path))


def test_paths_start_at_the_nearest_root(tmp_path):
    paths = ["./web.yaml", "../base/web.yaml", str(tmp_path / "checkout/web.yaml"), str(tmp_path / "web.yaml")]
    assert [*map(relate_to_root, paths)] == ["shop/web.yaml", "base/web.yaml", "web.yaml", paths[-1]]


@pytest.mark.parametrize(("kind", "subject"), [("check", "traces/*.ndjson"), ("exploration", "raft-crash"), ("proof", "raft")])
def test_a_subject_that_is_no_file_is_shown_at_the_configuration(kind, subject):
    assert locate_finding(present(Result(subject, kind, Verdict.UNKNOWN))) == ("kubeproof.toml", 1)


def test_a_counterexample_outside_of_the_repository_is_shown_at_the_configuration(tmp_path):
    (tmp_path / "run.ndjson").write_text("")
    details = {"counterexample": str(tmp_path / "run.ndjson"), "at": {"actor": "a", "step": 6, "line": 7}}
    assert locate_finding(present(Result("raft-crash", "exploration", Verdict.VIOLATED, details=details))) == (
        "kubeproof.toml",
        1,
    )
