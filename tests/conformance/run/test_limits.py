"""The processors that a container leaves to the program."""

from __future__ import annotations

import os
import pickle
from pathlib import Path

import pytest

from kubeproof.conformance.run.gaps import GapKind, name_reached_limits
from kubeproof.conformance.run.limits import LimitReached, Limits, available_processors, explain_stop

pytestmark = pytest.mark.fast


V1 = "5:memory:/a\n4:cpu,cpuacct:/a/b\n0::/"


@pytest.mark.parametrize(
    ("groups", "files", "processors"),
    [
        ("0::/", {}, 8),
        ("0::/", {"cpu.max": "max 100000"}, 8),
        ("0::/", {"cpu.max": "200000 100000"}, 2),
        ("0::/", {"cpu.max": "150000 100000"}, 2),
        ("0::/", {"cpu.max": "1000 100000"}, 1),
        ("0::/", {"cpu.max": "6400000 100000"}, 8),
        ("0::/a/b", {"a/b/cpu.max": "max 100000", "a/cpu.max": "300000 100000"}, 3),
        ("0::/a/b", {"cpu.max": "300000 100000"}, 3),
        ("0::/a", {"c/cpu.max": "300000 100000"}, 8),
        (V1, {"cpu/a/b/cpu.cfs_quota_us": "-1", "cpu/a/b/cpu.cfs_period_us": "100000"}, 8),
        (V1, {"cpu/a/b/cpu.cfs_quota_us": "50000", "cpu/a/b/cpu.cfs_period_us": "10000"}, 5),
        (V1, {"cpu/cpu.cfs_quota_us": "50000", "cpu/cpu.cfs_period_us": "10000"}, 5),
        (None, {"cpu.max": "200000 100000"}, 8),
    ],
)
def test_a_quota_limits_the_processors(
    groups: str | None, files: dict[str, str], processors: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: set(range(8)), raising=False)
    if groups is not None:
        files = {"../../../proc/self/cgroup": groups} | files
    for name, text in files.items():
        path = Path(os.path.normpath(tmp_path / "sys/fs/cgroup" / name))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"{text}\n")
    assert available_processors(tmp_path) == processors


def test_this_machine_has_a_processor() -> None:
    assert 1 <= available_processors() <= (os.cpu_count() or 1)


def test_a_share_of_the_time_names_the_limit_of_the_user() -> None:
    now = [0.0]
    whole = Limits(100, clock=lambda: now[0])
    part = whole.share(0.5).share(0.5)
    now[0] = 26
    assert whole.check_time() == 74
    with pytest.raises(LimitReached, match=r"^time limit of 25 s \(its share of 100 s\) reached$"):
        part.check()


def test_a_limit_for_all_inputs_is_not_renewed() -> None:
    now = [0.0]
    limits = Limits(100, is_for_all=True, clock=lambda: now[0])
    now[0] = 101
    for later in (limits.restart(), pickle.loads(pickle.dumps(limits)).restart()):
        with pytest.raises(LimitReached, match=r"^time limit of 100 s reached$"):
            later.check()


def test_stopped_work_knows_its_limit() -> None:
    with pytest.raises(LimitReached) as reached:
        Limits(None, 1).check()
    assert name_reached_limits([explain_stop(reached.value, "stopped", GapKind.FAILED_WORK)]) == "--memory-limit"
    assert explain_stop(OSError(), "stopped", GapKind.FAILED_WORK).kind is GapKind.FAILED_WORK
