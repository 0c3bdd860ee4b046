"""Every edit of a report is detected, or is legal for a reason in the table. Compiled code and `judge` agree on each."""

from collections.abc import Iterator
from itertools import groupby
from pathlib import Path
from random import Random
from typing import Any

import msgspec
import pytest
from msgspec.structs import replace

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.etcd.histories.judge import judge
from kubeproof.conformance.systems.etcd.histories.long import check_long_report
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Answer, Operation, Range, Request
from kubeproof.conformance.systems.etcd.histories.report import find_client_files, read_objects, read_report
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch, WatchRequest
from tests.conformance.histories.mutation import Edit, Legal, Lines, edits, outcomes, sample
from tests.conformance.histories.wing_gong import is_linearizable
from tests.conformance.systems.etcd.histories.etcd_model import EtcdModel, called
from tests.conformance.systems.etcd.histories.random_etcd import Clients, Etcd
from tests.recorded import TESTDATA

# The checker of long reports takes half a minute to compile, which one worker should do.
pytestmark = [pytest.mark.long, pytest.mark.xdist_group("long-reports")]


GIVEN = TESTDATA / "etcd" / "runs" / "s01-kill-leader-36"
STEP = 10
"""The time from one call to the next."""
TIMES = "Call", "Return", "Time"


@pytest.fixture(autouse=True)
def _trust_headers(monkeypatch: pytest.MonkeyPatch) -> None:
    """The compiled code does so. That changes which property a wrong header violates, but no verdict."""
    monkeypatch.setattr(f"{judge.__module__}.find_moves", lambda *_: [])


def report_of(seed: int, length: int) -> Lines:
    """Operations one after the other, some without an answer, then stale reads, and last a watch of all keys."""
    random, etcd = Random(seed), Etcd()
    clients, operations, stale, responses = Clients(random, etcd), [], [], []
    for call in range(STEP, STEP * (length + 1), STEP):
        is_last, before = call == STEP * length, len(etcd.events)
        request = Request("range", range=Range("a", "d")) if is_last else clients.request()
        operations.append(Operation(request, call, etcd.answer(request), call + 2))
        if request.txn and random.random() < 0.2:
            operations[-1].answer = Answer(error="timeout")
        responses += [
            Response([*events], False, at, call + 4) for at, events in groupby(etcd.events[before:], lambda each: each.revision)
        ]
        if is_last or random.random() < 0.2:
            read = Request("range", range=Range("a", "d", serializable=True))
            stale.append(Operation(read, call + 5, etcd.answer(read), call + 6))
            responses.append(Response(None, True, etcd.revision, call + 7))
    watch = Watch(WatchRequest("", 1, with_prefix=True, with_prev_kv=True), responses)
    return [_recorded(each) for each in msgspec.to_builtins([*operations, *stale, watch])]


def _recorded(value: Any) -> Any:
    """Without empty fields, which reports may omit, and so without those that only Runs have."""
    if isinstance(value, dict):
        return {key: _recorded(each) for key, each in value.items() if each}
    return [*map(_recorded, value)] if isinstance(value, list) else value


def kind_of(line: dict[str, Any]) -> str:
    if "Input" not in line:
        return "watch"
    if (line["Input"].get("Range") or {}).get("Serializable"):
        return "stale"
    return f"lost {line['Input'].get('Type')}" if line.get("Output", {}).get("Error") else str(line["Input"].get("Type"))


def all_edits(lines: Lines) -> Iterator[Edit]:
    """Times have slack, so they are not altered by one: each operation and response is moved to the start, and to the end."""
    yield from edits(lines, lambda at: kind_of(lines[at]), (*TIMES, "ClientId"))
    for name, time in (("early", 1), ("late", 10**15)):
        for at, line in enumerate(lines):
            moved = [line | {"Call": time, "Return": time + 1}] if "Input" in line else []
            for number, response in enumerate(responses := line.get("Responses") or ()):
                moved.append(line | {"Responses": [*responses[:number], response | {"Time": time}, *responses[number + 1 :]]})
            yield from (Edit(f"{kind_of(line)} {name}", at, [*lines[:at], each, *lines[at + 1 :]]) for each in moved)


def verdict_of(folder: Path, lines: Lines) -> str:
    (folder / "client-1").mkdir(exist_ok=True)
    files: dict[str, Lines] = {"operations": [], "serializable": [], "watch": []}
    for line in lines:
        is_watch = "Request" in line or "Responses" in line
        files["watch" if is_watch else "serializable" if kind_of(line) == "stale" else "operations"].append(line)
    for name, objects in files.items():
        (folder / "client-1" / f"{name}.json").write_bytes(msgspec.json.Encoder().encode_lines(objects))
    compiled = check_long_report(folder, Limits(), 0)
    try:
        judged = judge(read_report(folder, Limits()), Limits())
    except InvalidInput:
        assert compiled is None
        return "invalid"
    assert compiled is None or compiled._asdict() == judged._asdict()
    return "violated" if judged.violations else "holds"


def table(lines: Lines) -> tuple[Legal, ...]:
    def is_reproduced(edit: Edit) -> bool:
        """Whether a correct server gives the same answers and events if it serves the edited requests in their order."""
        etcd, operations = Etcd(), msgspec.convert([each for each in edit.lines if "Input" in each], list[Operation])
        for each in sorted(operations, key=lambda each: each.call):
            answer = etcd.answer(each.request)
            if not each.answer.error and _recorded(msgspec.to_builtins(answer)) != _recorded(msgspec.to_builtins(each.answer)):
                return False
        events = [event for each in lines[-1]["Responses"] for event in each.get("Events", ())]
        return bool(_recorded(msgspec.to_builtins(etcd.events)) == events)

    def has_other_order(edit: Edit) -> bool:
        operations = msgspec.convert([each for each in edit.lines[:-1] if kind_of(each) != "stale"], list[Operation])
        operations = [replace(each, end=NEVER) if each.answer.error else each for each in operations]
        return is_linearizable(EtcdModel(operations), called(operations))

    return (
        Legal(r"(?!watch).*", "a correct server gives the same answers and events", is_reproduced),
        Legal(r"lost txn .*|leaseRevoke \.Input.*|txn (dropped|.*Deleted .*)", "a lost write may have done it", has_other_order),
        Legal(r"watch( dropped| duplicated| \.Responses removed| \.Request\..*)", "the watch promises less, or the same"),
        *of_responses(lines),
    )


def of_responses(lines: Lines) -> tuple[Legal, ...]:
    """The rows that need no knowledge of the server's order."""

    def changes(watch: dict[str, Any]) -> list[tuple[int, str]]:
        return sorted((event["Revision"], event["Key"]) for each in watch["Responses"] for event in each.get("Events", ()))

    def misses_no_change(edit: Edit) -> bool:
        """Whether all changes are there, or lack only behind the last that is claimed, or before the start of the watch."""
        before, edited = changes(lines[edit.at]), edit.lines[edit.at]
        after = changes(edited)
        progress = [each.get("Revision", 0) for each in edited["Responses"] if each.get("IsProgressNotify")]
        claimed = [*progress, *(revision for revision, _ in after)]
        first = edited["Request"].get("Revision") or min(claimed, default=0)
        return after == [each for each in before if first <= each[0] <= max(claimed, default=0)]

    return (
        Legal(
            r"watch \.Responses\[\]( \w+|\.Events( removed|\[\] \w+)|\.IsProgressNotify \w+)",
            "no change is missing",
            misses_no_change,
        ),
        Legal(
            r"watch .*(PrevValue|Type|\[\]\.Error) (removed|altered)",
            "the server may have compacted; put is the default; errors vary",
        ),
        Legal(
            r"watch \.Responses\[\]\.Revision (removed|.1)", "a header may be missing, or anywhere from its events to the store"
        ),
        Legal(r"stale \.Output\.Revision .1", "the keys may be the same at that revision"),
        Legal(r"(stale|watch) late", "a response may be delayed"),
        Legal(r"compact \.Output\.Revision .*", "the response to a compaction has no revision"),
    )


@pytest.mark.slow
@pytest.mark.parametrize(("seeds", "each"), [([1], 2), (range(2, 4), 10)])
def test_edits(tmp_path: Path, seeds: list[int], each: int) -> None:
    for seed in seeds:
        lines = report_of(seed, 30)
        assert verdict_of(tmp_path, lines) == "holds"
        outcomes(sample(all_edits(lines), each), lambda edited: verdict_of(tmp_path, edited), table(lines))


@pytest.mark.slow
def test_edits_of_a_recorded_report(tmp_path: Path) -> None:
    """Only responses are edited: no oracle can order these operations, to tell which other requests would fit."""
    paths = [path for name in ("operations", "serializable", "watch") for path in find_client_files(GIVEN, f"{name}.json")]
    lines = [_recorded(each) for path in paths for each in read_objects(str(path), dict, Limits())]
    assert verdict_of(tmp_path, lines) == "holds"
    ignored = *TIMES, "ClientId", "Input", "Request", "Metadata", "member-id"
    of_fields = (
        each for each in edits(lines, lambda at: kind_of(lines[at]), ignored) if "." in each.name and "lost" not in each.name
    )
    table = (
        Legal(r"(range|txn|lease\w+) \.Output\.Revision .1", "it changes nothing, and overlaps with the write of that revision"),
        Legal(r"watch \.Responses removed", "the watch promises less"),
        *of_responses(lines),
    )
    outcomes(sample(of_fields, 2), lambda edited: verdict_of(tmp_path, edited), table)
