"""The limits of a run, and the processors and the memory that a container leaves to it."""

import os
import pickle
from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import LimitReached, Limits, available_processors, explain_stop
from kubeproof.conformance.run.results.gaps import GapKind, Limit, name_reached_limits
from kubeproof.conformance.run.results.machine import find_memory_cap
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.conformance.workers.interruptions import make_gap
from kubeproof.conformance.workers.processes import make_local_executor

pytestmark = pytest.mark.fast


V1 = "5:memory:/a\n4:cpu,cpuacct:/a/b\n0::/"
GIB = 2**30


def write_groups(root: Path, groups: str | None, files: dict[str, object]) -> None:
    if groups is not None:
        files = {"../../../proc/self/cgroup": groups} | files
    for name, text in files.items():
        path = Path(os.path.normpath(root / "sys/fs/cgroup" / name))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"{text}\n")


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
    monkeypatch.setattr(os, "process_cpu_count", lambda: 8)
    write_groups(tmp_path, groups, files)
    assert available_processors(tmp_path) == processors


def test_this_machine_has_a_processor() -> None:
    assert 1 <= available_processors() <= (os.cpu_count() or 1)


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


@pytest.mark.parametrize(
    ("groups", "files", "workers"),
    [
        ("0::/", {"memory.max": "max"}, 8),
        ("0::/", {"memory.max": GIB}, 2),
        ("0::/", {"memory.max": GIB // 8}, 1),
        ("0::/", {"memory.max": 64 * GIB}, 8),
        ("0::/a/b", {"a/b/memory.max": 3 * GIB, "a/memory.max": 2 * GIB, "c/memory.max": GIB}, 4),
        (V1, {"memory/a/memory.limit_in_bytes": 9223372036854771712}, 8),
        (V1, {"memory/a/memory.limit_in_bytes": GIB}, 2),
        (V1, {"memory/memory.limit_in_bytes": GIB}, 2),
        (None, {"memory.max": GIB}, 8),
    ],
)
def test_a_cap_of_memory_limits_the_workers(groups, files, workers, tmp_path, monkeypatch) -> None:
    write_groups(tmp_path, groups, files)
    monkeypatch.setattr("kubeproof.conformance.run.results.machine.find_memory_cap", lambda: find_memory_cap(tmp_path))
    assert getattr(make_local_executor(8), "size", 1) == workers


@pytest.mark.parametrize(
    ("groups", "cap", "counters"),
    [("0::/", "memory.max", "anon {}\nfile {}"), (V1, "memory/memory.limit_in_bytes", "rss 0\ntotal_rss {}\ntotal_cache {}")],
    ids=["v2", "v1"],
)
def test_work_stops_before_the_cap_unless_cached_files_fill_it(groups, cap, counters, tmp_path, monkeypatch) -> None:
    def use(size):
        write_groups(tmp_path, groups, {cap: GIB, str(Path(cap).with_name("memory.stat")): counters.format(size, GIB - size)})

    monkeypatch.setattr("kubeproof.conformance.run.limits.find_memory_cap", lambda: find_memory_cap(tmp_path))
    monkeypatch.setattr("kubeproof.conformance.run.limits.CAP_INTERVAL_S", 0)
    use(GIB * 85 // 100)
    assert not Limits().is_reached()
    use(GIB * 95 // 100)
    with pytest.raises(LimitReached, match="the container's memory limit of 1024 MB reached") as reached:
        Limits(memory_limit_mb=10**6).check()
    assert reached.value.make_gap().depends_on_runner
    assert not name_reached_limits([reached.value.make_gap()], [Limit.MEMORY])


def test_only_a_budget_of_work_is_independent_of_the_runner() -> None:
    stops = [WorkerLost(), MemoryError(), *[LimitReached("", limit) for limit in (None, *Limit)]]
    assert [gap.limit for gap in map(make_gap, stops) if not gap.depends_on_runner] == [Limit.SIZE]
