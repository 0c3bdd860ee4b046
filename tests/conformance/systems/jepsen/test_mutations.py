"""Every edit of a history is detected, or an oracle finds a legal order. It has its own reading of entries, and its own model."""

import json
from functools import cache
from pathlib import Path
from random import Random
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.histories import NEVER, REJECTED, UNKNOWN, Model, Operation
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.jepsen.edn import Keyword, read
from kubeproof.conformance.systems.jepsen.entries import read_log_entries
from tests.conformance.histories.mutation import Edit, Legal, Lines, edits, outcomes, sample
from tests.conformance.histories.wing_gong import is_linearizable
from tests.recorded import EXTERNAL, skip_without

GIVEN = EXTERNAL / "histories"
TYPES = "invoke", "ok", "fail", "info"
FUNCTIONS = {"register": ("read", "write", "cas"), "log": ("get", "put", "append"), "transactions": ("txn",)}


def apply(state: dict[str, Any], entry: dict[str, Any]) -> Any:
    """Run an invocation on the state. Returns the value of its completion, or REJECTED if a compare fails."""
    key, value = repr(entry.get("key")), entry.get("value")
    match entry.get("f", "txn"):
        case "read" | "get":
            return state.get(key, "" if entry["f"] == "get" else None)
        case "write" | "put":
            state[key] = value
        case "append":
            state[key] = state.get(key, "") + value
        case "cas":
            if repr(state.get(key)) != repr(value[0]):  # in Python, True equals 1
                return REJECTED
            state[key] = value[1]
        case "txn":
            return [_step(state, *each) for each in value or ()]
    return value


def _step(state: dict[str, Any], function: str, key: Any, value: Any) -> list[Any]:
    if function == "append":
        state[repr(key)] = [*state.get(repr(key), ()), value]
    return [function, key, state.get(repr(key), []) if function == "r" else value]


class Entries(Model):
    """A state is the JSON of `apply`'s. A request is an invocation, and its answer the completion."""

    initial = "{}"

    def step(self, state: Any, request: Any, answer: Any) -> Any:
        now = json.loads(state)
        value = apply(now, request)
        if answer is not UNKNOWN:
            if request.get("f") in ("read", "get"):
                is_omitted = "value" not in answer  # `nil` is a value that a read can return.
            else:
                is_omitted = answer.get("value") is None and value is not REJECTED
            if not is_omitted and repr(value) != repr(answer.get("value")):
                return REJECTED
        return json.dumps(now, sort_keys=True)


def has_order(edit: Edit) -> bool:
    operations, pending = [], dict[int, int]()
    for at, entry in enumerate(edit.lines):
        call = pending.pop(entry["process"], None)
        if call is not None and entry["type"] == "ok":
            operations.append(Operation(0, edit.lines[call], entry, call, at))
        elif call is not None and entry["type"] != "fail":
            operations.append(Operation(0, edit.lines[call], UNKNOWN, call, NEVER))
        if entry["type"] == "invoke":
            pending[entry["process"]] = at
    return is_linearizable(Entries(), [*operations, *(Operation(0, edit.lines[at], UNKNOWN, at) for at in pending.values())])


def history_of(kind: str, random: Random, length: int) -> Lines:
    """Three processes overlap. An operation takes effect when it is completed; some time out, with or without effect."""
    lines, state, pending = [], dict[str, Any](), dict[int, dict[str, Any]]()
    for number in range(1, 2 * length):
        process = random.randrange(3)
        if invocation := pending.pop(process, None):
            is_lost = random.random() < 0.1
            value = None if is_lost and random.random() < 0.5 else apply(state, invocation)
            outcome = "info" if is_lost else "fail" if value is REJECTED else "ok"
            lines.append(invocation | {"type": Keyword(outcome)} | ({"value": value} if outcome == "ok" else {}))
            continue
        function, key = random.choice(FUNCTIONS[kind]), random.randrange(2)
        value = {
            "write": random.randrange(3),
            "cas": [state.get("None") or 0, random.randrange(3)],
            "txn": [[Keyword("append"), key, number], [Keyword("r"), random.randrange(2), None]],
        }.get(function, None if function in ("read", "get") else f"<{number}>")
        pending[process] = {"process": process, "type": Keyword("invoke"), "f": Keyword(function), "value": value}
        pending[process] |= {"key": f"k{key}"} if kind == "log" else {}
        lines.append(pending[process])
    return lines


def edn(value: Any) -> str:
    if isinstance(value, dict):
        return f"{{{' '.join(f':{key} {edn(each)}' for key, each in value.items())}}}"
    if isinstance(value, list):
        return f"[{' '.join(map(edn, value))}]"
    return "nil" if value is None else repr(value) if isinstance(value, Keyword) else json.dumps(value)


def mutate(path: Path, lines: Lines, each: int, initial_value: str | None) -> None:
    @cache
    def checked(text: str) -> str:
        path.write_text(text)
        return check_file(str(path), "jepsen-edn", Limits(), initial_value=initial_value).verdict

    def verdict_of(edited: Lines) -> str:
        return checked("\n".join(map(edn, edited)))

    def kind_of(at: int) -> str:
        return f"{lines[at]['type']} {lines[at]['f']}"

    assert verdict_of(lines) == "holds"
    other_outcomes = [
        Edit(f"{kind_of(at)} as {other}", at, [*lines[:at], line | {"type": Keyword(other)}, *lines[at + 1 :]])
        for at, line in enumerate(lines)
        for other in TYPES
        if other != line["type"]
    ]
    chosen = sample([*edits(lines, kind_of), *other_outcomes], each)
    legal = [Legal(r"\w+ txn \.f altered", "its steps show a transaction"), Legal(".*", "the oracle finds an order", has_order)]
    counts = outcomes(chosen, verdict_of, legal)
    assert counts["violated"]
    assert not [edit.name for edit in chosen if verdict_of(edit.lines) == "violated" and has_order(edit)]


@pytest.mark.parametrize("kind", FUNCTIONS)
@pytest.mark.parametrize(("seeds", "each"), [([1], 2), pytest.param(range(2, 5), 1_000, marks=pytest.mark.slow)])
def test_edits(tmp_path: Path, kind: str, seeds: list[int], each: int) -> None:
    for seed in seeds:
        history = history_of(kind, Random(seed), 8 if kind == "transactions" else 15)
        mutate(tmp_path / "history", history, each, "nil" if kind == "register" else None)


@skip_without("histories")
@pytest.mark.parametrize("each", [1, pytest.param(5, marks=pytest.mark.slow)])
def test_edits_of_recorded_histories(tmp_path: Path, each: int) -> None:
    appends = [{str(key): each for key, each in entry.items()} for _, entry in read((GIVEN / "kv" / "c01-ok.txt").read_text())]
    mutate(tmp_path / "history", appends, each, None)
    registers = [
        {"process": process, "type": Keyword(type_), "f": Keyword(function), "value": [*value] if type(value) is tuple else value}
        for _, process, type_, function, value, _ in read_log_entries("", (GIVEN / "jepsen-etcd" / "etcd_002.log").read_text())
    ]
    mutate(tmp_path / "history", registers[:60], each, "nil")  # the oracle is exponential in the operations that time out
