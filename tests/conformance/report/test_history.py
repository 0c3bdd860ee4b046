"""Messages and phases of Runs, and the formats in which they are shown."""

import json
import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.show import export
from kubeproof.conformance.report.exports import export_itf, export_shiviz
from kubeproof.conformance.report.history import EVENTS_MAX, Arrow, History, read_history
from kubeproof.conformance.report.text import format_trace
from kubeproof.conformance.run.run import Event, Header, write_run

PING = {"type": "MsgHeartbeat", "from": "1", "to": "2"}
LEADS, FOLLOWS = {"role": "StateLeader", "term": 2}, {"role": "StateFollower", "term": 2}


def run(path: Path, *events: Event, system: str = "raft", **options: object) -> History:
    with path.open("wb") as file:
        write_run(file, Header(system=system, source="a test", options=options), events)
    return read_history(str(path))


def test_messages_and_phases(tmp_path: Path) -> None:
    history = run(
        tmp_path / "run",
        Event(action="become_leader", actor="1", state=LEADS),
        Event(action="send", actor="1", message=PING),
        Event(action="duplicate", actor="network", message=PING),
        Event(action="receive", actor="2", message=PING),
        Event(action="partition", actor="network", args={"groups": [["1"], ["2"]]}),
        Event(action="drop", actor="network", message=PING),
        Event(action="crash", actor="1"),
        Event(action="heal", actor="network"),
        Event(action="start", actor="1", state=FOLLOWS),
    )
    assert history.actors == ["1", "2", "network"]
    assert history.arrows == [Arrow(1, 3, "2", False), Arrow(2, 5, "2", True)]
    assert [*map(tuple, history.phases)] == [
        ("1", "leader", 0, 6, "term 2"),
        ("", "partition", 4, 7, "1 | 2"),
        ("1", "down", 6, 8, ""),
    ]


def test_components_that_are_described_in_words(tmp_path: Path) -> None:
    history = run(
        tmp_path / "run",
        Event(action="ask", actor="a", state={"a": "leads, paused"}, args={"sends": ["b: hello"]}),
        Event(action="receive", actor="b", state={"b": "waits", "a": "waits"}, message={"body": "hello"}, args={"sends": []}),
        system="mine",
        way=[0, 0],
    )
    assert history.arrows == [Arrow(0, 1, "b", False)]
    assert {phase[:4] for phase in history.phases} == {("a", "leader", 0, 1), ("a", "paused", 0, 1)}
    assert next(format_trace(history)).endswith("by their line in the file:")
    assert [*format_trace(history)][2].endswith("a: -> waits  -> waits")


@pytest.mark.essential
def test_a_long_run_is_shown_around_the_violation(tmp_path: Path) -> None:
    events = [Event(action="apply", actor="1", args={"index": index}) for index in range(EVENTS_MAX + 500)]
    path = tmp_path / "run"
    assert (run(path, *events).first, len(read_history(str(path)).events)) == (0, EVENTS_MAX)
    assert [*format_trace(read_history(str(path)))][-1].startswith(f"(the Run continues after line {EVENTS_MAX + 1}")
    exported = CliRunner().invoke(export, [str(path), "--format", "itf"]).output
    assert len(json.loads(exported)["states"]) == len(events)
    around = read_history(str(path), EVENTS_MAX + 200)
    assert len(around.events) == EVENTS_MAX
    assert around.first == around.lines[0] - 2 == 299
    assert next(line for line in format_trace(around) if "before" in line) == "(299 events before)"


def test_vector_clocks_follow_messages(tmp_path: Path) -> None:
    history = run(
        tmp_path / "run",
        Event(action="apply", actor="2"),
        Event(action="send", actor="1", message=PING),
        Event(action="receive", actor="2", message=PING),
    )
    expression, separator, *log = export_shiviz(history)
    found = re.findall(re.sub(r"\?<", "?P<", expression), "\n".join(log))
    assert separator == ""
    assert [(host, json.loads(clock)) for host, clock, _ in found] == [("2", {"2": 1}), ("1", {"1": 1}), ("2", {"1": 1, "2": 2})]


def test_itf_has_integers_as_texts(tmp_path: Path) -> None:
    [text] = export_itf(
        run(tmp_path / "run", Event(action="commit", actor="1", state={"commit": 2**62, "voters": ["1"], "x": None}))
    )
    trace = json.loads(text)
    assert trace["vars"] == ["action", "actor", "states"]
    assert trace["states"][0]["states"] == {"#map": [["1", {"commit": {"#bigint": str(2**62)}, "voters": ["1"]}]]}


@pytest.mark.parametrize("name", ["good-crash-partition", "bad-vote-not-stored"])
def test_every_message_that_arrives_was_sent(name: str) -> None:
    history = read_history(str(Path(__file__).parents[3] / "traces" / f"{name}.ndjson"))
    messages = {number: event.message or {} for number, event in enumerate(history.events) if event.action in ("receive", "drop")}
    senders = {*history.actors}
    remote = {number for number, each in messages.items() if "to" in each and each.get("from") in senders - {each["to"]}}
    assert {arrow.end for arrow in history.arrows} >= remote != set()
