"""Long reports: what compiled code and excerpts show is what `judge` finds in the whole report."""

from collections.abc import Iterable
from pathlib import Path
from random import Random
from typing import Any

import msgspec
import pytest

from kubeproof.conformance.run.disk.compiling import Compiler
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.etcd.histories.judge import judge
from kubeproof.conformance.systems.etcd.histories.long import UNCACHED_FACTOR, check_long_report
from kubeproof.conformance.systems.etcd.histories.report import read_report
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch, WatchRequest
from tests.conformance.systems.etcd.histories.long_reports import MISTAKES, write_report
from tests.conformance.systems.etcd.histories.random_etcd import changed, changed_watch, watch, watched_history

# The checker of long reports takes half a minute to compile, which one worker should do.
pytestmark = [pytest.mark.long, pytest.mark.xdist_group("long-reports")]


def write(folder: Path, **files: list[Any]) -> Path:
    """A report of one client."""
    for name, objects in files.items():
        path = folder / "client-1" / f"{name}.json"
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(msgspec.json.Encoder().encode_lines(objects))
    return folder


@pytest.mark.parametrize(
    "seeds", [(*range(150), 10_513, 20_723, 21_783, 22_564), pytest.param(range(150, 20_000), marks=pytest.mark.slow)]
)
def test_random_reports(tmp_path: Path, seeds: Iterable[int], monkeypatch: pytest.MonkeyPatch) -> None:
    """Some are changed. What an excerpt shows, with its explanation, is what the whole report shows if headers are trusted."""
    monkeypatch.setattr(f"{judge.__module__}.find_moves", lambda *_: [])
    judged = {True: 0, False: 0}
    for seed in seeds:
        random = Random(seed)
        operations, events = watched_history(
            random, random.randrange(1, 30), random.randrange(1, 4), random.choice((0, 0.1, 0.3))
        )
        watches = [watch(random, events) for _ in range(random.randrange(3))]
        for _ in range(random.randrange(3)):
            if watches and random.random() < 0.5:
                watches[0] = changed_watch(watches[0], random)
            elif operations:
                operations = changed(operations, random)
        folder = write(tmp_path, operations=operations, watch=watches)
        found = check_long_report(folder, Limits(), 0)
        try:
            expected = judge(read_report(folder, Limits()), Limits())
        except InvalidInput:  # the first answer is that of a store with a past
            assert found is None
            continue
        assert found in (None, expected), seed
        if expected.violations:
            judged[found is not None] += 1
    assert judged[True] > 2 * judged[False]


def test_ordinary_reports_are_confirmed(tmp_path: Path) -> None:
    """With a watch on all keys, nothing is left to `judge`."""
    for seed in range(50):
        operations, events = watched_history(Random(seed), 30, 3, 0.1)
        everything = Watch(
            WatchRequest(revision=2, with_prefix=True), [Response([each], revision=each.revision) for each in events]
        )
        is_simple = len({each.revision for each in events}) == len(events)
        found = check_long_report(write(tmp_path, operations=operations, watch=[everything]), Limits(), 0)
        assert not is_simple or (found is not None and set(decide(found.account).properties.values()) == {Verdict.HOLDS}), seed


@pytest.mark.parametrize("mistake", MISTAKES)
def test_each_mistake_in_a_long_report_is_found(tmp_path: Path, mistake: str) -> None:
    write_report(tmp_path, 3_000, mistake=mistake, at=1_000)
    found = check_long_report(tmp_path, Limits(), 0)
    assert found is not None
    assert found.violations


def test_an_excerpt_does_not_decide_what_is_accepted(tmp_path: Path) -> None:
    write_report(tmp_path, 3_000, mistake="wrong revision", at=1_000)
    excerpt = check_long_report(tmp_path, Limits(), 0)
    assert excerpt is not None
    assert excerpt.violations
    with accept_keys(()):
        assert check_long_report(tmp_path, Limits(), 0) is None


def test_only_the_longest_reports_wait_for_the_compiler(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_report(tmp_path, 100)
    length = sum(path.stat().st_size for path in tmp_path.glob("*/*.json"))
    compiled = check_long_report(tmp_path, Limits(), 0)
    assert compiled is not None
    assert check_long_report(tmp_path, Limits(), length // 2) == compiled
    monkeypatch.setattr(Compiler, "has_cached", lambda *_: False)
    assert check_long_report(tmp_path, Limits(), length // 2) is None
    assert check_long_report(tmp_path, Limits(), length // (2 * UNCACHED_FACTOR)) == compiled
