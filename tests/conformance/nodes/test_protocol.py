"""Node protocol v1: its schema, the conversation in its documentation, and what is really said."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator
from msgspec import json

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.nodes.child import Child
from kubeproof.conformance.nodes.options import collect_all_options
from kubeproof.conformance.nodes.process import Process
from kubeproof.conformance.nodes.protocol import STANDARD_EVENTS, Greeting, Situation, Stepped, encode_canonically
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.raft.model.member import EFFECTS
from kubeproof.conformance.systems.raft.model.setup import Setup
from tests.blocks import read_block
from tests.conformance.nodes.programs import MENDED, MY_RAFT, cluster, edited
from tools.schemas import STORED_NODE, formatted, node_schema

pytestmark = pytest.mark.fast

PAGE = MY_RAFT.parents[1] / "exploring-nodes.md"
SCHEMA: dict[str, Any] = json.decode(STORED_NODE.read_bytes())
LINE = Draft202012Validator(SCHEMA)
CALL, ANSWER = [Draft202012Validator({"$ref": f"#/$defs/{name}", "$defs": SCHEMA["$defs"]}) for name in ("Call", "Answer")]


def documented() -> Iterator[tuple[bytes, bytes]]:
    """The calls of the page, with their answers."""
    block = read_block("docs/exploring-nodes.md", "hello")
    lines = block.encode().splitlines()
    for call, answer in zip(lines[::2], lines[1::2], strict=True):
        assert (call[:2], answer[:2]) == (b"> ", b"< ")
        yield call[2:], answer[2:]


def test_the_stored_schema_is_current() -> None:
    # Versions of msgspec write keys and alternatives in different orders.
    stored, current = (sorted(text.split()) for text in (STORED_NODE.read_bytes(), formatted(node_schema)))
    assert stored == current, "run python -m tools.schemas"


def test_the_manual_names_every_event_and_option() -> None:
    page = PAGE.read_text() + (PAGE.parent / "generated/settings.md").read_text()
    assert [name for name in (*STANDARD_EVENTS, *EFFECTS, *collect_all_options(Setup())) if f"`{name}`" not in page] == []


@pytest.mark.parametrize(
    ("type_", "required", "optional"),
    [
        (Greeting, {"version": 1, "name": "x"}, "options events"),
        (Stepped, {}, "sends between panic"),
        (
            Situation,
            {"role": "leader", "term": 1, "log": [{"index": 0, "term": 0}], "commit_index": 0},
            "voted_for leader progress events state",
        ),
    ],
)
def test_null_is_the_same_as_nothing(type_: type, required: dict[str, Any], optional: str) -> None:
    with_null = required | dict.fromkeys(optional.split())
    assert ANSWER.is_valid(with_null)
    one, other = [json.decode(encode_canonically(each), type=type_) for each in (with_null, required)]
    assert (one, encode_canonically(one)) == (other, encode_canonically(other))


def test_it_is_a_schema() -> None:
    Draft202012Validator.check_schema(node_schema())


@pytest.mark.long
def test_the_documented_conversation_is_had() -> None:
    calls, answers = zip(*documented(), strict=True)
    assert {json.decode(call)["call"] for call in calls} == {"hello", "init", "step", "observe"}
    process = Process(["python", str(MY_RAFT)], "my raft", 10)
    try:
        said = process.exchange(calls)
    finally:
        process.stop()
    assert [json.decode(line) for line in said] == [json.decode(line) for line in answers]


@pytest.mark.long
def test_real_conversations_are_as_the_schema_says(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    calls: list[bytes] = []
    answers: list[bytes] = []
    exchange = Process.exchange

    def overheard(process: Process, lines: Sequence[bytes]) -> list[bytes]:
        said = exchange(process, lines)
        calls.extend(lines)
        answers.extend(said)
        return said

    monkeypatch.setattr(Process, "exchange", overheard)
    with Child(edited(tmp_path, MENDED), 2) as child:
        Exploration(cluster(child, 2, restarts=1, messages=2), Limits()).run()
    assert not [call for call in calls if not CALL.is_valid(json.decode(call))]
    assert not [answer for answer in answers if not ANSWER.is_valid(json.decode(answer))]
    assert {json.decode(call)["call"] for call in calls} == {"hello", "init", "step", "observe", "restore"}
    assert len(answers) > 300


@pytest.mark.parametrize(
    "line",
    [
        b'{"call":"observe","odd":1}',
        b'{"call":"init","node":0,"members":3,"options":{}}',
        b'{"call":"step","event":{"name":1}}',
        b'{"call":"stop"}',
        b'{"sends":[{"type":"vote"}]}',
        b'{"sends":[{"to":2,"type":"vote","term":-1}]}',
        b'{"role":"king","term":1,"log":[{"index":0,"term":0}],"commit_index":0}',
        b'{"role":"leader","term":1,"log":[],"commit_index":0}',
        b'{"role":"leader","term":1,"log":[{"index":0,"term":0}],"commit_index":-1}',
        b"[]",
    ],
)
def test_what_is_no_line(line: bytes) -> None:
    assert not LINE.is_valid(json.decode(line))
