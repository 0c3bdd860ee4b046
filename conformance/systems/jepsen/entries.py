"""Turns the entries of a Jepsen history into operations for the linearizability checker.

Jepsen records an operation as two *entries*: an `:invoke`, and a completion by the same process. After `:ok` the operation has
happened, and after `:fail` it has not. After `:info`, or without a completion, it may still happen at any time.

Workloads differ in what `:value` holds: a plain value, or a pair `[key value]` (a *keyed* history). The file does not say
which, so that is inferred from the invocations.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.histories import mutex
from kubeproof.conformance.histories.history import NEVER, UNKNOWN, History, Operation
from kubeproof.conformance.histories.known import MODELS, infer_model
from kubeproof.conformance.histories.model import Model, format_edn
from kubeproof.conformance.histories.transactions import STEPS
from kubeproof.conformance.run.reading.log_lines import strip_colours
from kubeproof.conformance.run.reading.skipped_lines import UnreadLine, get_skipped_lines
from kubeproof.conformance.run.reading.unread import get_unread_keys
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.jepsen.edn import Keyword, Map, NotEdn, read
from kubeproof.conformance.systems.jepsen.unread import EntryKeys
from kubeproof.conformance.systems.jepsen.values import make_exact

TYPES = ("invoke", "ok", "fail", "info")
READS = ("read", "get")
WRITES = ("write", "put", "append", "cas")
"""The functions whose completion repeats their arguments."""


class Entry(NamedTuple):
    """An invocation or a completion. `value` has the arguments or the result. Only a versioned register has a `version`."""

    line: int
    process: int
    type: str
    function: str
    value: Any
    version: int | None = None

    def __str__(self) -> str:
        return shortened(f":{self.function} {format_edn(self.value)}")


# ---- Jepsen's own log: process, type, function and value, separated by tabs

_ENTRY_START = re.compile(r"(?:jepsen\.util\W+\d+\s+:|^\d+\s+:(?:invoke|ok|fail|info)\b)")
_LOGGED = re.compile(r"(?:jepsen\.util\W+|^)(\d+)\s+:(\w+)\s+:(\S+)\s+(.+)")
_LOOKS_LOGGED = re.compile(
    r"(?:^\W*|\d(?:\s|\\+t)+):(?:invoke|ok|fail|info)(?:\s|\\+t)+:\w|^\w*\t:\w+\t|^\d+\t:"
    r"|(?:^|jepsen\.util\W+)(?!\S*nemesis)\S+\s+:(?:invoke|ok|fail)\s+:\w"
)
"""Finds an entry of a client behind an unknown prefix, in a quoted message, without its start or its end, or with a name."""
_AS_JEPSEN_LOGS = (
    "write each entry as Jepsen logs it, with the number of its process at the start of the line or after `jepsen.util -`"
)


def read_log_entries(path: str, text: str) -> Iterator[Entry]:
    """Yield the entries in Jepsen's text log, or in history.txt, which has them without a prefix. Other lines are skipped."""
    skipped = get_skipped_lines()
    for number, line in enumerate(strip_colours(text.encode()).decode().split("\n"), 1):
        found = _LOGGED.search(line)
        if found is None:
            if _ENTRY_START.search(line):
                raise InvalidInput(path, number, f"expected process, type, function and value, got {shortened(line)!r}")
            if _LOOKS_LOGGED.search(line):
                skipped.note_unread(UnreadLine(path, number, _AS_JEPSEN_LOGS))
            elif line.strip():
                skipped.note_text(path, number)
            continue
        process, type_, function, value = found.groups()
        if type_ not in TYPES:
            raise InvalidInput(path, number, f"expected :invoke, :ok, :fail or :info, got :{type_}")
        try:
            values = [parsed for _, parsed in read(f"({value})")]
        except NotEdn as error:
            raise InvalidInput(path, number, str(error)) from error
        yield Entry(number, int(process), type_, function, values[0])


# ---- histories in EDN: a map for each entry


def read_edn_entries(path: str, text: str) -> Iterator[Entry]:
    """Yield the entries of a history in EDN. Those of the nemesis, which injects faults, are skipped."""
    return convert_entries(path, text, read(text))


def convert_entries(path: str, text: str, values: Iterable[tuple[int, Any]]) -> Iterator[Entry]:
    """Convert the parsed values of a text, given with their positions, into entries with line numbers."""
    line = 1
    passed = 0
    keys = EntryKeys(path)
    try:
        for at, value in values:
            line += text.count("\n", passed, at)
            passed = at
            if not isinstance(value, Map):
                raise InvalidInput(path, line, f"expected a map with :process, :type and :f, got {shortened(format_edn(value))}")
            process = value.get(Keyword("process"))
            if isinstance(process, Keyword) and ("nemesis" in process or value.get(Keyword("type")) == "info"):
                continue  # It injects faults, or only notes something. Any other process is a client, and needs a number.
            keys.note(line, value)
            yield _convert_entry(path, line, value)
    except NotEdn as error:
        raise InvalidInput(path, 1 + text.count("\n", 0, error.at), str(error)) from error


def _convert_entry(path: str, line: int, value: Map) -> Entry:
    process: Any = value.get(Keyword("process"))
    type_: Any = value.get(Keyword("type"))
    function: Any = value.get(Keyword("f"))
    result = value.get(Keyword("value"))
    if function is None and (type_ in ("fail", "info") or _is_transaction(result)):  # Elle needs no :f
        function = Keyword("txn")
    for name, got, expected, is_valid in (
        ("process", process, "a number", type(process) is int),
        ("type", type_, "one of :invoke, :ok, :fail, :info", type_ in TYPES),
        ("f", function, "a keyword", isinstance(function, Keyword)),
    ):
        if not is_valid:
            raise InvalidInput(path, line, f":{name}: expected {expected}, got {shortened(format_edn(got))}")
    if type_ == "ok" and function in READS and Keyword("value") not in value:
        type_ = Keyword("info")  # What it has read is unknown, which is not the same as nil.
        get_unread_keys().note_omission(path, line, "value", "a completed read omits 'value', so its result was not checked")
    if Keyword("key") in value:
        result = (value[Keyword("key")], result)
    return Entry(line, process, type_, function, result)


def _is_transaction(value: Any) -> bool:
    return isinstance(value, tuple) and all(isinstance(step, tuple) and len(step) == 3 for step in value)


# ---- operations


def name_transactions(entries: Sequence[Entry]) -> list[Entry]:
    """Return the entries with the function `txn`, if each invocation has steps such as `[:r key nil]`.

    Some workloads call a transaction `:read` or `:write` if it has only such steps.
    """
    invoked = [entry.value for entry in entries if entry.type == "invoke"]
    if all(_is_transaction(steps) and all(step[0] in STEPS for step in steps) for steps in invoked) and any(invoked):
        return [entry._replace(function=Keyword("txn")) for entry in entries]
    return [*entries]


def pair_operations(
    path: str, entries: Iterable[Entry], *, is_custom: bool = False, has_versions: bool = False
) -> list[Operation]:
    """Pair invocations with their completions. Operations that have failed have not happened, and are omitted.

    `call` and `end` are positions in `entries`. A custom model gets Python's own values, and decides itself what the value of a
    completion means.
    """
    operations: list[Operation] = []
    pending: dict[int, tuple[Entry, int]] = {}
    all_entries = list(entries if is_custom else map(_make_value_exact, entries))
    is_keyed = has_versions or any(map(_is_keyed, all_entries)) or (not is_custom and _are_all_keyed(all_entries))
    # The value of an invoked read is a copy of its result and must go, unless the workload passes keys as arguments.
    if not is_custom and (is_keyed or not any(map(_has_key_as_argument, all_entries))):
        all_entries = [_strip_copied_result(path, entry, is_keyed) for entry in all_entries]
    for position, entry in enumerate(all_entries):
        invoked = pending.pop(entry.process, None)
        if invoked is not None:
            invocation, called = invoked
            if entry.type in ("ok", "fail") and invocation.function != entry.function:
                raise InvalidInput(path, entry.line, f"expected a completion of :{invocation.function}, got :{entry.function}")
            if entry.type == "ok":
                if not is_custom:
                    _require_same_arguments(path, invocation, entry, is_keyed)
                response = True if entry.function == "cas" else _split_key(path, entry, is_keyed)[1]
                if has_versions:
                    response = entry.version, response
                operations.append(_make_operation(path, invocation, is_keyed, called, response, position))
            elif entry.type != "fail":  # This is :info, or a new invocation by a process that has crashed.
                operations.append(_make_operation(path, invocation, is_keyed, called))
        elif entry.type in ("ok", "fail"):
            raise InvalidInput(path, entry.line, f"expected an invocation by process {entry.process} before its completion")
        if entry.type == "invoke":
            pending[entry.process] = entry, position
    return operations + [_make_operation(path, invocation, is_keyed, called) for invocation, called in pending.values()]


def list_failed(path: str, entries: Sequence[Entry], history: History, *, has_versions: bool) -> History:
    """Return the operations that the history of these entries omits, as if their outcomes were unknown."""
    undecided = [entry._replace(type="info") if entry.type == "fail" else entry for entry in entries]
    try:
        operations = pair_operations(path, undecided, has_versions=has_versions)
    except InvalidInput:  # The form of a failed request must not change the verdict.
        return []
    kept = {operation.call for operation in history}
    return [operation for operation in operations if operation.call not in kept]


def find_completion(entries: Sequence[Entry], operation: Operation) -> int | None:
    """Return the line that completes an operation, which is the next one of its process."""
    later = entries[int(operation.call) + 1 :]
    return next((entry.line for entry in later if entry.process == operation.process), None)


def _make_value_exact(entry: Entry) -> Entry:
    """Return the entry with a value that is compared as in EDN. The functions within a transaction stay names."""
    if entry.function == "txn" and isinstance(entry.value, tuple):
        steps = ((*step[:1], *make_exact(step[1:])) if isinstance(step, tuple) else step for step in entry.value)
        return entry._replace(value=tuple(steps))
    return entry._replace(value=make_exact(entry.value))


def _require_same_arguments(path: str, invocation: Entry, completion: Entry, is_keyed: bool) -> None:
    """Raise InvalidInput if a completion names other keys or written values than its invocation. It may omit a value."""
    key, sent = _split_key(path, invocation, is_keyed)
    other_key, repeated = _split_key(path, completion, is_keyed)
    if invocation.function == "txn":
        is_same = _strip_read_values(sent) == _strip_read_values(repeated)
    else:
        accepted = (sent, None, make_exact(True)) if invocation.function == "cas" else (sent, None)
        is_same = invocation.function not in WRITES or repeated in accepted
    if key != other_key or not is_same:
        expected = shortened(format_edn(invocation.value))
        got = shortened(format_edn(completion.value))
        problem = f":value: expected the completion of :{invocation.function} {expected} (line {invocation.line}), got {got}"
        raise InvalidInput(path, completion.line, problem)


def _strip_read_values(steps: Any) -> Any:
    """Return a transaction without the values that it has read."""
    if not isinstance(steps, tuple):
        return steps
    return [step[:2] if isinstance(step, tuple) and step[:1] == ("r",) else step for step in steps]


def is_pair(value: Any) -> bool:
    """Return whether the value is a vector of two."""
    return isinstance(value, tuple) and len(value) == 2


def _is_keyed(entry: Entry) -> bool:
    """Return whether this entry proves that the history is keyed: it invokes a read with `[key nil]`."""
    return entry.type == "invoke" and entry.function in READS and is_pair(entry.value) and entry.value[1] is None


def _are_all_keyed(entries: Sequence[Entry]) -> bool:
    """Return whether every invocation has the form `[key value]`. This decides if no read does."""
    for entry in entries:
        if entry.type != "invoke":
            continue
        if not is_pair(entry.value) or isinstance(entry.value[0], tuple):
            return False
        # A plain cas is a pair, too: `[old new]`. A keyed one is `[key [old new]]`.
        if entry.function == "cas" and (entry.value[0] is None or not is_pair(entry.value[1])):
            return False
    return True


def _has_key_as_argument(entry: Entry) -> bool:
    """Return whether an update has a key as an extra argument. The value of an invoked read is then a key, too."""
    count = len(entry.value) if isinstance(entry.value, tuple) else 1
    return entry.type == "invoke" and (entry.function, count) in (("write", 2), ("cas", 3), ("delete", 1))


def _strip_copied_result(path: str, entry: Entry, is_keyed: bool) -> Entry:
    """Return the entry without the result that Knossos copies into the invocation of a read."""
    if entry.type != "invoke" or (is_keyed and not is_pair(entry.value)):
        return entry
    key, value = _split_key(path, entry, is_keyed)
    if entry.function in mutex.FUNCTIONS and value is not None:  # it could name the lock as well as its holder
        raise InvalidInput(path, entry.line, f":value: expected nil or [lock nil], got {shortened(format_edn(entry.value))}")
    if entry.function == "read" or (entry.function == "get" and is_keyed):
        return entry._replace(value=(*key, None) if is_keyed else None)
    return entry


def _split_key(path: str, entry: Entry, is_keyed: bool) -> tuple[tuple[Any, ...], Any]:
    if not is_keyed:
        return (), entry.value
    if not is_pair(entry.value):
        raise InvalidInput(path, entry.line, f":value: expected a key and a value, got {shortened(format_edn(entry.value))}")
    return (entry.value[0],), entry.value[1]


def _make_operation(
    path: str, entry: Entry, is_keyed: bool, called: int, response: Any = UNKNOWN, end: float = NEVER
) -> Operation:
    key, value = _split_key(path, entry, is_keyed)
    arguments = value
    if value is None:
        arguments = ()
    elif not isinstance(value, tuple):
        arguments = (value,)
    return Operation(entry.process, (entry.function, *key, *arguments), response, called, end, entry.line)


def choose_model(path: str, history: History, entries: Sequence[Entry]) -> Model:
    """Return the built-in model that fits the history. Raises InvalidInput, with the first operation that fits none."""
    model = infer_model(history)
    if model is None:
        wrong = next((operation for operation in history if infer_model([operation]) is None), history[-1])
        known = ", ".join(MODELS)
        problem = f"expected operations of one of the models {known}, got {entries[int(wrong.call)]}; --model names another"
        raise InvalidInput(path, wrong.line, problem)
    return model


def decode_text(path: str, blocks: Iterable[bytes]) -> str:
    """Return the whole text of a file. Raises InvalidInput unless it is UTF-8."""
    data = b"".join(blocks)
    try:
        return data.decode()
    except UnicodeDecodeError as error:
        raise InvalidInput(path, 1 + data.count(b"\n", 0, error.start), "expected UTF-8") from error
