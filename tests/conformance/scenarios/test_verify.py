"""`kubeproof verify --shipped` notices when the reference disagrees with a recording of a real component."""

import gzip
import shutil
from pathlib import Path

import pytest

from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.checks import REAL, list_replays
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.actions import check_action_coverage
from kubeproof.impl.raft.log import RaftLog
from kubeproof.impl.store import transactions
from kubeproof.models.catalogue import NAMES, load
from tests.conformance.scenarios.shipped_checks import run_selected


def replay(folder: Path) -> list[Result]:
    replays = list_replays(folder)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(checks, "list_replays", lambda: replays)
        return run_selected(*replays)


def verdicts(folder: Path) -> list[tuple[str, Verdict]]:
    return [(Path(result.subject).name, result.verdict) for result in replay(folder)]


def test_a_reference_that_disagrees_is_reported_with_the_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "etcd").mkdir()
    shutil.copy(REAL / "etcd/a04-txn.ndjson.gz", tmp_path / "etcd")
    assert verdicts(tmp_path) == [("etcd", Verdict.HOLDS)]
    monkeypatch.setattr(transactions, "_holds", lambda *_: True)
    assert verdicts(tmp_path) == [("a04-txn.ndjson.gz", Verdict.VIOLATED)]


def test_a_raft_that_votes_for_a_shorter_log_differs_from_the_library(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "raft").mkdir()
    shutil.copy(REAL / "raft/asynchronous.ndjson.gz", tmp_path / "raft")
    assert verdicts(tmp_path) == [("raft", Verdict.HOLDS)]
    monkeypatch.setattr(RaftLog, "is_up_to_date", lambda *_: True)
    [result] = replay(tmp_path)
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "same_steps")
    assert "MsgVote has another effect on member" in result.message


def test_a_recording_of_raft_without_steps_is_no_pass(tmp_path: Path) -> None:
    (tmp_path / "raft").mkdir()
    (tmp_path / "raft/empty.ndjson.gz").write_bytes(gzip.compress(b'{"library":"go.etcd.io/raft","setup":{}}\n'))
    assert verdicts(tmp_path) == [("empty.ndjson.gz", Verdict.INVALID)]


def test_missing_recordings_are_no_pass(tmp_path: Path) -> None:
    assert verdicts(tmp_path) == [("check", Verdict.INVALID)]


def test_each_component_has_recordings_and_they_stay_small() -> None:
    assert {path.parent.name for path in REAL.glob("*/*.gz")} == {
        "apiserver",
        "controllers",
        "corpus",
        "etcd",
        "raft",
        "scheduler",
    }
    assert sum(path.stat().st_size for path in REAL.glob("*/*.gz")) < 5_000_000


def explored(*untaken: str) -> list[Result]:
    """Return a result that has taken all actions but some."""
    refines = {
        name: {"actions": {action: int(f"{name}.{action}" not in untaken) for action in load(name).actions}} for name in NAMES
    }
    return [Result("all", "exploration", Verdict.HOLDS, details={"refines": refines})]


def test_every_action_must_be_taken() -> None:
    """`kubeproof verify --shipped` checks this with the results of all scenarios."""
    assert check_action_coverage(explored()).verdict is Verdict.HOLDS
    missing = check_action_coverage(explored("job.count"))
    assert (missing.verdict, missing.message) == (Verdict.VIOLATED, "no scenario takes job.count")
    assert check_action_coverage([*explored(), Result("late", "exploration", Verdict.UNKNOWN)]).verdict is Verdict.UNKNOWN
