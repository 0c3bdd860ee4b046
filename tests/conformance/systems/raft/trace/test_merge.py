"""Traces that are not whole, or not in one file: joined they are judged as one, and alone they break no property."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from functools import cache
from pathlib import Path
from random import Random
from typing import Any

import pytest

from kubeproof.conformance.check import check_file, check_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import RunReader
from kubeproof.conformance.systems.raft.trace import raft_events
from tests import commands
from tests.blocks import read_block
from tests.conformance.systems.raft.trace.samples import ROOT
from tests.conformance.systems.raft.trace.with_tla import Record, with_tla, write_trace

GOOD = ("good-crash-partition", "good-joint-membership", "good-lossy-network", "good-snapshots")
BAD = ("bad-learner-counted-as-voter", "bad-vote-not-stored", "bad-truncate-without-conflict", "bad-vote-for-shorter-log")
BEGIN = 1_760_000_000.0
STEP = 0.0005


@cache
def trace(name: str) -> tuple[Record, ...]:
    """A shipped Run as etcd-io/raft traces it, an event each half millisecond."""
    run = RunReader[raft_events.Event](str(ROOT / "traces" / f"{name}.ndjson"), raft_events.Event)
    return tuple({**record, "ts": BEGIN + number * STEP} for number, record in enumerate(with_tla(run)))


def by_node(records: Sequence[Record]) -> list[list[Record]]:
    nodes: dict[str, list[Record]] = defaultdict(list)
    for record in records:
        nodes[record["event"]["nid"]].append(record)
    return [*nodes.values()]


def retimed(records: Sequence[Record], change: Callable[[float], Any]) -> list[Record]:
    return [{**record, "ts": change(record["ts"])} for record in records]


def merged(folder: Path, files: Sequence[Sequence[Record]]) -> Result:
    paths = [write_trace(folder / f"{number}.ndjson", records) for number, records in enumerate(files)]
    return check_merged(paths, None, Limits())


def alone(folder: Path, records: Sequence[Record]) -> Result:
    return check_file(write_trace(folder / "trace.ndjson", records), None, Limits())


# ---- several files


def skewed(number: int) -> Callable[[float], float]:
    """The clock of a machine that is up to a second off."""
    off = Random(number).uniform(-1, 1)
    return lambda time: time + off


CLOCKS: dict[str, Callable[[int], Callable[[float], Any]]] = {
    "one clock": lambda _: float,
    "skewed": skewed,
    "milliseconds": lambda _: lambda time: round(time * 1000),
    "ISO 8601": lambda _: lambda time: datetime.fromtimestamp(time, UTC).strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "+0000",
    "each in another format": lambda number: (float, lambda time: int(time * 1e9), lambda time: time * 1000)[number % 3],
    "none": lambda _: lambda _: None,
}


@pytest.mark.parametrize("clock", CLOCKS.values(), ids=CLOCKS)
@pytest.mark.parametrize("name", [*GOOD, *BAD])
def test_the_files_of_all_nodes_are_judged_as_their_common_trace(tmp_path: Path, name: str, clock: Any) -> None:
    expected = alone(tmp_path, trace(name))
    assert expected.verdict is (Verdict.HOLDS if name in GOOD else Verdict.VIOLATED)
    files = [retimed(records, clock(number)) for number, records in enumerate(by_node(trace(name)))]
    result = merged(tmp_path, files[::-1])
    assert (result.verdict, result.property) == (expected.verdict, expected.property), result.message


def test_evidence_names_file_and_line(tmp_path: Path) -> None:
    name = "bad-learner-counted-as-voter"
    expected = alone(tmp_path, trace(name))
    files = by_node(trace(name))
    result = merged(tmp_path, files)

    def events(result: Result, read: Callable[[str, int], Record]) -> list[Record]:
        evidence: Any = result.details["evidence"]
        return [read(item["file"], item["line"])["event"] for item in evidence]

    assert events(result, lambda file, line: files[int(Path(file).stem)][line - 1]) == events(
        expected, lambda _, line: trace(name)[line - 1]
    )
    assert result.details["line"] is None


def test_files_that_follow_each_other(tmp_path: Path) -> None:
    """Those of nodes, concatenated or given in any order, and those of one node after a rotation of its log."""
    for name, verdict in ((GOOD[0], Verdict.HOLDS), (BAD[0], Verdict.VIOLATED)):
        files = by_node(trace(name))
        joined = [record for records in files[::-1] for record in records]
        assert alone(tmp_path, joined).verdict is Verdict.INVALID
        assert merged(tmp_path, [joined]).verdict is verdict
        rotated = [part for records in files for part in (records[len(records) // 2 :], records[: len(records) // 2])]
        assert merged(tmp_path, rotated).verdict is verdict


@pytest.mark.parametrize("name", GOOD)
def test_a_file_that_was_copied_earlier_than_the_others(tmp_path: Path, name: str) -> None:
    files = by_node(trace(name))
    for number, records in enumerate(files):
        early = [*files[:number], records[: len(records) // 4], *files[number + 1 :]]
        result = merged(tmp_path, early)
        assert result.verdict is not Verdict.VIOLATED, result.message
        if number == 0:
            assert "whose events end before" in result.message


def test_a_message_that_nobody_sends_is_found(tmp_path: Path) -> None:
    files = by_node(trace(GOOD[0]))
    for records in files:
        for number, record in enumerate(records):
            if record["event"]["name"] == "ReceiveAppendEntriesRequest" and record["event"]["msg"]["entries"]:
                message = {**record["event"]["msg"], "commit": record["event"]["msg"]["commit"] + 1}
                records[number] = {**record, "event": {**record["event"], "msg": message}}
                result = merged(tmp_path, files)
                assert (result.verdict, result.property) == (Verdict.VIOLATED, "message_origin")
                return
    raise AssertionError("no append in the trace")


def test_only_traces_can_be_merged(tmp_path: Path) -> None:
    paths = [write_trace(tmp_path / "trace.ndjson", trace(GOOD[0])), str(ROOT / "traces" / f"{GOOD[0]}.ndjson")]
    result = check_merged(paths, None, Limits())
    assert result.verdict is Verdict.INVALID
    assert "expected a trace of the format etcd-raft with --merge, got run" in result.message


def test_the_command_of_the_guide(tmp_path: Path) -> None:
    for number, records in enumerate(by_node(trace("good-plain")), 1):
        write_trace(tmp_path / f"server-{number}.log", records)
    done = commands.run(read_block("docs/checking-traces.md", "server-1.log").split()[1:], tmp_path)
    assert done.stdout.startswith("HOLDS"), done.stdout


def test_a_file_that_is_cut_off_is_named(tmp_path: Path) -> None:
    paths = [write_trace(tmp_path / f"{number}.ndjson", records) for number, records in enumerate(by_node(trace(GOOD[0])))]
    Path(paths[1]).write_bytes(Path(paths[1]).read_bytes()[:-20])
    result = check_merged(paths, None, Limits())
    assert (result.verdict, result.message) == (Verdict.HOLDS, f"{paths[1]}: the last line is truncated and was skipped")


# ---- what is missing


@pytest.mark.parametrize("name", [*GOOD, *BAD])
def test_without_the_events_of_a_node_nothing_else_is_violated(tmp_path: Path, name: str) -> None:
    expected = alone(tmp_path, trace(name))
    files = by_node(trace(name))
    messages = []
    for records in files:
        for result in (alone(tmp_path, records), merged(tmp_path, [other for other in files if other is not records])):
            assert result.verdict is not Verdict.VIOLATED or result.property == expected.property, result.message
            messages.append(result.message)
    for records in files[:2] if name in GOOD else ():
        assert any(f"from node {records[0]['event']['nid']}, which has no event before" in message for message in messages)


def test_events_that_are_not_in_the_order_of_time(tmp_path: Path) -> None:
    records = [*trace(GOOD[0])]
    at = next(at for at, record in enumerate(records) if record["event"]["name"] == "ReceiveAppendEntriesRequest")
    records.insert(at - 40, records.pop(at))
    result = alone(tmp_path, records)
    assert result.verdict is Verdict.INVALID
    assert f"line {at - 38} is older than the event before it" in result.message
    assert alone(tmp_path, retimed(records, lambda _: BEGIN)).verdict is Verdict.VIOLATED
    assert merged(tmp_path, [records]).verdict is Verdict.HOLDS


def sampled(records: Sequence[Record]) -> list[Record]:
    """What zap leaves by default: of each second the first hundred lines, then every hundredth."""
    kept, count, end = [], 0, 0.0
    for record in records:
        if record["ts"] >= end:
            count, end = 0, record["ts"] + 1
        count += 1
        if count <= 100 or count % 100 == 0:
            kept.append(record)
    return kept


@pytest.mark.parametrize("name", [*GOOD, *BAD])
@pytest.mark.parametrize("pace", [1, 5], ids=["2000 a second", "400 a second"])
def test_a_logger_that_samples(tmp_path: Path, name: str, pace: float) -> None:
    records = retimed(trace(name), lambda time: BEGIN + (time - BEGIN) * pace)
    result = alone(tmp_path, sampled(records))
    if len(records) > 100 and result.verdict is not Verdict.HOLDS:
        assert result.verdict is Verdict.INVALID or "does not sample" in result.message
    assert alone(tmp_path, records).verdict is (Verdict.HOLDS if name in GOOD else Verdict.VIOLATED)


def test_what_sampling_leaves_is_recognised(tmp_path: Path) -> None:
    result = alone(tmp_path, sampled(trace(GOOD[0])))
    assert result.verdict is Verdict.INVALID
    assert "the logger has dropped some after line 100" in result.message
