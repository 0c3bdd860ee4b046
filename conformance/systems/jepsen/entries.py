"""The entries of a Jepsen history, and the operations that they make: an invocation, and its completion if there is one.

`:ok` has happened, `:fail` has not. After `:info`, or without a completion, an operation may still happen at any time.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.histories import mutex
from kubeproof.conformance.histories.history import NEVER, UNKNOWN, History, Operation
from kubeproof.conformance.histories.known import MODELS, model_for
from kubeproof.conformance.histories.model import Model, shown
from kubeproof.conformance.run.verdict import InvalidInput, shortened
from kubeproof.conformance.systems.jepsen.edn import Keyword, Map, NotEdn, read
from kubeproof.conformance.systems.jepsen.values import exact

TYPES = ("invoke", "ok", "fail", "info")
READS = ("read", "get")
WRITES = ("write", "put", "append", "cas")
"""The functions whose completion repeats their arguments."""


class Entry(NamedTuple):
    """An entry. `value` are the arguments of an invocation, or the result. Only a versioned register has a `version`."""

    line: int
    process: int
    type: str
    function: str
    value: Any
    version: int | None = None

    def __str__(self) -> str:
        return shortened(f":{self.function} {shown(self.value)}")


# ---- Jepsen's own log: process, type, function and value, separated by tabs

_BEGUN = re.compile(r"jepsen\.util\W+\d+\s+:")
_LOGGED = re.compile(r"jepsen\.util\W+(\d+)\s+:(\w+)\s+:(\S+)\s+(.+)")


def logged_entries(path: str, text: str) -> Iterator[Entry]:
    """The entries of a log. Other lines are skipped."""
    for number, line in enumerate(text.split("\n"), 1):
        found = _LOGGED.search(line)
        if found is None:
            if _BEGUN.search(line):
                raise InvalidInput(path, number, f"expected process, type, function and value, got {shortened(line)!r}")
            continue
        process, type_, function, value = found.groups()
        if type_ not in TYPES:
            raise InvalidInput(path, number, f"expected :invoke, :ok, :fail or :info, got :{type_}")
        try:
            values = [each for _, each in read(f"({value})")]
        except NotEdn as error:
            raise InvalidInput(path, number, str(error)) from error
        yield Entry(number, int(process), type_, function, values[0])


# ---- histories in EDN: a map for each entry


def edn_entries(path: str, text: str) -> Iterator[Entry]:
    """The entries of a history in EDN. Those of the nemesis are skipped."""
    return entries_of(path, text, read(text))


def entries_of(path: str, text: str, values: Iterable[tuple[int, Any]]) -> Iterator[Entry]:
    """The entries that the values of a text are, which come with their positions."""
    line = 1
    passed = 0
    try:
        for at, value in values:
            line += text.count("\n", passed, at)
            passed = at
            if not isinstance(value, Map):
                raise InvalidInput(path, line, f"expected a map with :process, :type and :f, got {shortened(shown(value))}")
            entry = _entry(path, line, value)
            if entry is not None:
                yield entry
    except NotEdn as error:
        raise InvalidInput(path, 1 + text.count("\n", 0, error.at), str(error)) from error


def _entry(path: str, line: int, value: Map) -> Entry | None:
    process: Any = value.get(Keyword("process"))
    type_: Any = value.get(Keyword("type"))
    function: Any = value.get(Keyword("f"))
    if isinstance(process, Keyword):
        return None
    result = value.get(Keyword("value"))
    if function is None and (type_ in ("fail", "info") or _is_transaction(result)):  # Elle needs no :f
        function = Keyword("txn")
    for name, seen, is_right in (
        ("process", process, type(process) is int),
        ("type", type_, type_ in TYPES),
        ("f", function, isinstance(function, Keyword)),
    ):
        if not is_right:
            expected = {"process": "a number", "type": "one of :invoke, :ok, :fail, :info", "f": "a keyword"}[name]
            raise InvalidInput(path, line, f":{name}: expected {expected}, got {shortened(shown(seen))}")
    if Keyword("key") in value:
        result = (value[Keyword("key")], result)
    return Entry(line, process, type_, function, result)


def _is_transaction(value: Any) -> bool:
    return isinstance(value, tuple) and all(isinstance(each, tuple) and len(each) == 3 for each in value)


# ---- operations


def operations_of(path: str, entries: Iterable[Entry], *, is_custom: bool = False, has_versions: bool = False) -> list[Operation]:
    """The operations of all processes. Those that failed have not happened, and are omitted.

    `call` and `end` are positions in `entries`. A custom model gets Python's own values, and decides itself what the value of a
    completion means.
    """
    found: list[Operation] = []
    pending: dict[int, tuple[Entry, int]] = {}
    all_entries = list(entries if is_custom else map(_with_exact_value, entries))
    is_keyed = has_versions or any(map(_is_keyed, all_entries)) or (not is_custom and _are_all_keyed(all_entries))
    if not is_custom and (is_keyed or not any(map(_has_key_as_argument, all_entries))):
        all_entries = [_without_result(path, each, is_keyed) for each in all_entries]
    for position, entry in enumerate(all_entries):
        invoked = pending.pop(entry.process, None)
        if invoked is not None:
            invocation, called = invoked
            if entry.type in ("ok", "fail") and invocation.function != entry.function:
                raise InvalidInput(path, entry.line, f"expected a completion of :{invocation.function}, got :{entry.function}")
            if entry.type == "ok":
                if not is_custom:
                    _require_same_arguments(path, invocation, entry, is_keyed)
                answer = True if entry.function == "cas" else _key_and_value(path, entry, is_keyed)[1]
                answer = (entry.version, answer) if has_versions else answer
                found.append(_operation(path, invocation, is_keyed, called, answer, position))
            elif entry.type != "fail":  # an invocation means that the process has died without a word
                found.append(_operation(path, invocation, is_keyed, called))
        elif entry.type in ("ok", "fail"):
            raise InvalidInput(path, entry.line, f"expected an invocation by process {entry.process} before its completion")
        if entry.type == "invoke":
            pending[entry.process] = entry, position
    return found + [_operation(path, invocation, is_keyed, called) for invocation, called in pending.values()]


def _with_exact_value(entry: Entry) -> Entry:
    """The entry with a value that is compared as in EDN. The functions within a transaction stay names."""
    if entry.function == "txn" and isinstance(entry.value, tuple):
        steps = ((*each[:1], *exact(each[1:])) if isinstance(each, tuple) else each for each in entry.value)
        return entry._replace(value=tuple(steps))
    return entry._replace(value=exact(entry.value))


def _require_same_arguments(path: str, invocation: Entry, completion: Entry, is_keyed: bool) -> None:
    """Raise InvalidInput if a completion names other keys or written values than its invocation. It may omit a value."""
    (key, sent), (other_key, repeated) = (_key_and_value(path, each, is_keyed) for each in (invocation, completion))
    if invocation.function == "txn":
        is_same = _without_reads(sent) == _without_reads(repeated)
    else:
        accepted = (sent, None, exact(True)) if invocation.function == "cas" else (sent, None)
        is_same = invocation.function not in WRITES or repeated in accepted
    if key != other_key or not is_same:
        expected, got = (shortened(shown(each.value)) for each in (invocation, completion))
        problem = f":value: expected the completion of :{invocation.function} {expected} (line {invocation.line}), got {got}"
        raise InvalidInput(path, completion.line, problem)


def _without_reads(steps: Any) -> Any:
    """A transaction without the values that it has read."""
    if not isinstance(steps, tuple):
        return steps
    return [each[:2] if isinstance(each, tuple) and each[:1] == ("r",) else each for each in steps]


def is_pair(value: Any) -> bool:
    """Whether the value is a vector of two."""
    return isinstance(value, tuple) and len(value) == 2


def _is_keyed(entry: Entry) -> bool:
    """Whether values are pairs of a key and a value: an invoked read has no value yet."""
    return entry.type == "invoke" and entry.function in READS and is_pair(entry.value) and entry.value[1] is None


def _are_all_keyed(entries: Sequence[Entry]) -> bool:
    """Whether every invocation has the form `[key value]`, which decides where no read shows it."""
    return all(
        is_pair(each.value)
        and not isinstance(each.value[0], tuple)
        and (each.function != "cas" or (each.value[0] is not None and is_pair(each.value[1])))
        for each in entries
        if each.type == "invoke"
    )


def _has_key_as_argument(entry: Entry) -> bool:
    """Whether an update names a key. If values are no pairs otherwise, that of an invoked read is a key, too, and no result."""
    count = len(entry.value) if isinstance(entry.value, tuple) else 1
    return entry.type == "invoke" and (entry.function, count) in (("write", 2), ("cas", 3), ("delete", 1))


def _without_result(path: str, entry: Entry, is_keyed: bool) -> Entry:
    """The entry without the result that Knossos copies into the invocation of a read."""
    if entry.type != "invoke" or (is_keyed and not is_pair(entry.value)):
        return entry
    key, value = _key_and_value(path, entry, is_keyed)
    if entry.function in mutex.FUNCTIONS and value is not None:  # it could name the lock as well as its holder
        raise InvalidInput(path, entry.line, f":value: expected nil or [lock nil], got {shortened(shown(entry.value))}")
    if entry.function == "read" or (entry.function == "get" and is_keyed):
        return entry._replace(value=(*key, None) if is_keyed else None)
    return entry


def _key_and_value(path: str, entry: Entry, is_keyed: bool) -> tuple[tuple[Any, ...], Any]:
    if not is_keyed:
        return (), entry.value
    if not is_pair(entry.value):
        raise InvalidInput(path, entry.line, f":value: expected a key and a value, got {shortened(shown(entry.value))}")
    return (entry.value[0],), entry.value[1]


def _operation(path: str, entry: Entry, is_keyed: bool, called: int, answer: Any = UNKNOWN, end: float = NEVER) -> Operation:
    key, value = _key_and_value(path, entry, is_keyed)
    arguments = value if isinstance(value, tuple) else () if value is None else (value,)
    return Operation(entry.process, (entry.function, *key, *arguments), answer, called, end, entry.line)


def model_of(path: str, history: History, entries: Sequence[Entry]) -> Model:
    """The model that takes the history's operations. Raises InvalidInput, with the first that none takes, if there is none."""
    model = model_for(history)
    if model is None:
        wrong = next((each for each in history if model_for([each]) is None), history[-1])
        known = ", ".join(MODELS)
        problem = f"expected operations of one of the models {known}, got {entries[int(wrong.call)]}; --model names another"
        raise InvalidInput(path, wrong.line, problem)
    return model


def text_of(path: str, blocks: Iterable[bytes]) -> str:
    """The text of a file, which is read as a whole."""
    data = b"".join(blocks)
    try:
        return data.decode()
    except UnicodeDecodeError as error:
        raise InvalidInput(path, 1 + data.count(b"\n", 0, error.start), "expected UTF-8") from error
