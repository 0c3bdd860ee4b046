"""Checkpoints and kept local steps: what was saved is used, what is damaged or foreign is refused, nothing in it is executed."""

import os
import pickle
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest

from kubeproof.conformance.explore import asking, known_steps, saving
from kubeproof.conformance.explore.asking import Query, QueryResult, StepPool
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.system import Event, Message, Model, Step
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios import explore as scenarios
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.systems.examples.two_phase_commit import ABORT, PREPARE, TwoPhaseCommit
from tests.sampling import sample_pairs
from tests.timing import expire_after, wait_until

BIG = ("managers=7",)
STATES = 296_448


def stopped(folder: Path) -> Result:
    return explore("two-phase-commit", BIG, expire_after(checks=12), How(checkpoint=folder, checkpoint_every_s=0))


def test_a_search_that_a_limit_ended_goes_on(tmp_path: Path) -> None:
    first = stopped(tmp_path)
    assert first.verdict is Verdict.UNKNOWN
    second = explore("two-phase-commit", BIG, Limits(), How(checkpoint=tmp_path))
    whole = explore("two-phase-commit", BIG, Limits())
    assert (second.verdict, second.details["resumed"]) == (Verdict.HOLDS, True)
    for figure in ("distinct", "generated", "depth", "ends", "witnessed", "events"):
        assert second.details[figure] == whole.details[figure], figure
    assert not list(tmp_path.iterdir())


KILLED = """
import sys
from pathlib import Path
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.run.limits import Limits
explore("two-phase-commit", ("managers=9",), Limits(), How(threads=2, checkpoint=Path(sys.argv[1]), checkpoint_every_s=0))
"""


def test_a_search_that_was_killed_goes_on(tmp_path: Path) -> None:
    child = subprocess.Popen([sys.executable, "-c", KILLED, str(tmp_path)])
    try:
        wait_until(lambda: child.poll() is not None or (tmp_path / "exploration").exists(), every_s=0.001)
    finally:
        child.send_signal(signal.SIGKILL)
        child.wait()
    depths = []

    def stop_after_a_level(exploration: Exploration) -> None:
        depths.append(exploration.statistics.depth)
        if len(depths) == 2:
            raise LimitReached("one level is enough")

    how = How(checkpoint=tmp_path, checkpoint_every_s=0, progress=stop_after_a_level)
    result = explore("two-phase-commit", ("managers=9",), Limits(), how)
    assert (result.verdict, result.details["resumed"]) == (Verdict.UNKNOWN, True)
    assert result.details["depth"] == depths[0] + 1
    assert result.details["levels"][:2] == [1, 19]


def test_what_a_kill_leaves_while_saving_is_removed(tmp_path: Path) -> None:
    """Between the two renames of a save, no state is in its place. Before them, the new one is half written."""
    stopped(tmp_path)
    (tmp_path / "exploration").rename(tmp_path / ".exploration-1-old")
    (tmp_path / ".exploration-1-new").mkdir()
    (tmp_path / ".exploration-2-new").mkdir()
    assert stopped(tmp_path).details["resumed"] is True
    assert [path.name for path in tmp_path.iterdir()] == ["exploration"]


@pytest.mark.parametrize("name", ["register", "register-two-servers"])
def test_numbered_searches_go_on_too(tmp_path: Path, name: str) -> None:
    """From each level in turn."""
    whole = explore(name, (), Limits(), How(exact=True))
    count = 0

    def stop(_: object) -> None:
        nonlocal count
        count += 1
        if count == 2:
            raise KeyboardInterrupt

    how = How(exact=True, checkpoint=tmp_path, checkpoint_every_s=0, progress=stop)
    for _ in range(100):
        count = 0
        try:
            result = explore(name, (), Limits(), how)
        except KeyboardInterrupt:
            continue
        break
    assert result.details["resumed"]
    assert (result.verdict, result.property) == (whole.verdict, whole.property)
    for figure in ("distinct", "generated", "depth", "ends", "witnessed", "events", "steps"):
        assert result.details[figure] == whole.details[figure], figure


def test_the_state_of_another_search_is_refused(tmp_path: Path) -> None:
    stopped(tmp_path)
    with pytest.raises(InvalidInput, match="not that of another one"):
        explore("two-phase-commit", (), Limits(), How(checkpoint=tmp_path))


@pytest.mark.parametrize("version", [None, "another"])
def test_the_state_of_another_version_is_refused_before_it_is_read(tmp_path: Path, version: str | None) -> None:
    folder = tmp_path / "exploration"
    folder.mkdir()
    (folder / "values").write_bytes(pickle.dumps(("in", "another", "format")))
    if version:
        np.save(folder / "version.npy", np.array([version]))
    with pytest.raises(InvalidInput, match="expected a checkpoint of this version of kubeproof, got one of another version"):
        explore("two-phase-commit", (), Limits(), How(checkpoint=tmp_path))


@pytest.fixture(scope="module")
def checkpoint(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("checkpoint")
    stopped(folder)
    return folder


@pytest.mark.parametrize(
    ("name", "harm"),
    sample_pairs(["version.npy", "values", "rows.npy", "words.npy", "stepskeys.npy"], ["short", "other", "empty", "gone"]),
)
def test_a_damaged_state_is_refused(checkpoint: Path, tmp_path: Path, name: str, harm: str) -> None:
    shutil.copytree(checkpoint, tmp_path, dirs_exist_ok=True)
    path = tmp_path / "exploration" / name
    contents = path.read_bytes()
    harmed = {"empty": b"", "short": contents[: len(contents) // 2], "other": b"\x80\x05N.", "gone": b""}[harm]
    path.write_bytes(harmed)
    if harm == "gone":
        path.unlink()
    with pytest.raises(InvalidInput, match="delete it"):
        explore("two-phase-commit", BIG, Limits(), How(checkpoint=tmp_path))


class Harmful:
    def __reduce__(self) -> tuple[object, ...]:
        return os.system, ("touch harmed",)


def test_nothing_in_a_file_is_executed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    saving.write(tmp_path / "folder", saving.Saved({"array": np.arange(3)}, {"state": Event("tick")}))
    assert saving.read(tmp_path / "folder").values == {"state": Event("tick")}
    (tmp_path / "folder" / saving.VALUES).write_bytes(pickle.dumps(([], {"state": Harmful()})))
    with pytest.raises(InvalidInput, match="not allowed here"):
        saving.read(tmp_path / "folder")
    assert not (tmp_path / "harmed").exists()


def test_a_second_exploration_asks_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    first, second = (explore("two-phase-commit", BIG, Limits(), How(keeps_steps=True)) for _ in range(2))
    assert int(str(first.details["local_steps"])) > known_steps.WORTH_KEEPING
    assert second.details["local_steps"] == 0
    assert first.details["distinct"] == second.details["distinct"] == STATES
    other = explore("two-phase-commit", ("managers=6",), Limits(), How(keeps_steps=True))
    assert int(str(other.details["local_steps"])) > 0


def test_kept_steps_do_not_change_the_counterexample(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr(known_steps, "WORTH_KEEPING", 1)
    first, second = (explore("watch-snapshot-missed", (), Limits(), How(keeps_steps=True)) for _ in range(2))
    assert [step["what"] for step in first.details["evidence"]] == [step["what"] for step in second.details["evidence"]]
    assert second.details["local_steps"] == 0


def test_a_violation_is_kept_though_a_second_search_finds_none(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As with a model whose steps are not pure."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr(known_steps, "WORTH_KEEPING", 1)
    explore("watch-snapshot-missed", (), Limits(), How(keeps_steps=True))
    search, searches = scenarios._explore, iter((True, False))
    monkeypatch.setattr(scenarios, "_explore", lambda *arguments: search(*arguments) if next(searches) else None)
    assert explore("watch-snapshot-missed", (), Limits(), How(keeps_steps=True)).verdict is Verdict.VIOLATED
    assert not [*searches]


@pytest.mark.slow
def test_damaged_steps_are_computed_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    computed = explore("two-phase-commit", BIG, Limits(), How(keeps_steps=True)).details["local_steps"]
    [kept] = known_steps.get_cache_folder().iterdir()
    names = sorted(path.name for path in kept.iterdir())
    assert len(names) > 5
    for number, name in enumerate(names):
        (kept / name).write_bytes(b"x")
        if number % 2:
            (kept / name).unlink()
        again = explore("two-phase-commit", BIG, Limits(), How(keeps_steps=True))
        assert (name, again.details["local_steps"], again.details["distinct"]) == (name, computed, STATES)


def test_where_nothing_can_be_written_nothing_is_kept(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "file").write_text("")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "file"))
    assert explore("two-phase-commit", BIG, Limits(), How(keeps_steps=True)).verdict is Verdict.HOLDS


# ---- children


MANY = 96
NAMES = ("coordinator", "1", "2", "3")


@pytest.fixture
def _sharing_pays(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(asking, "PARALLEL_FROM_S", 0)
    monkeypatch.setattr(asking, "FORK_AFTER_S", 0)


def queries() -> list[Query]:
    system = TwoPhaseCommit(3)
    messages = [Message(0, manager) for manager in (1, 2, 3)] * MANY
    return [Query(0, system.initial()[0], message) for message in messages] + [Query(1, "working", None)] * MANY


@pytest.mark.usefixtures("_sharing_pays")
def test_children_answer_as_this_process_does() -> None:
    parts = ((1, PREPARE), (2, ABORT))
    alone, shared = (StepPool(Model(TwoPhaseCommit(3), NAMES), parts, processes) for processes in (1, 3))
    with alone, shared:
        assert shared.compute_steps(queries()) == alone.compute_steps(queries())
        assert shared.compute_steps(queries()) == alone.compute_steps(queries())
        assert alone.compute_steps(queries())[-1].parts == (Step("prepared", (Message(0, 1),)),)


class Failing(TwoPhaseCommit):
    def receive(self, component: int, _state: object, _message: Message) -> Step | None:
        raise ValueError(f"{component} cannot")


@pytest.mark.usefixtures("_sharing_pays")
def test_what_a_system_raises_in_a_child_is_raised_here() -> None:
    with StepPool(Model(Failing(3), NAMES), (), 2) as askers, pytest.raises(ValueError, match="0 cannot") as raised:
        askers.compute_steps([Query(0, "x", None)] * MANY + [Query(0, "x", Message(0, 1))])
    assert raised.value.__notes__[0] == f"coordinator: {Message(0, 1)}"
    assert QueryResult().taken is None
