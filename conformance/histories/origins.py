"""Finds a value that an operation has read although no operation wrote it, or only a failed one (Adya's G1a).

That explains a violation better than a conflict of times does, and has other remedies. It decides no verdict.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator
from typing import Any, NamedTuple

from kubeproof.conformance.histories.history import History, Operation
from kubeproof.conformance.histories.model import CasRegister, KeyValue, Model, Register, format_edn
from kubeproof.conformance.histories.transactions import Transactions
from kubeproof.conformance.histories.versioned_register import VersionedRegister

_TRACED = (Register, CasRegister, KeyValue, VersionedRegister, Transactions)
"""These models store values unchanged. A subclass may compute new ones."""


class Item(NamedTuple):
    """A value of a key, or an element of its list."""

    key: Hashable
    value: Any


def find_unwritten(model: Model, history: History, reader: Operation) -> Item | None:
    """Return what the reader has observed and no operation of the history can have written."""
    if type(model) not in _TRACED:
        return None
    written: dict[Hashable, list[Any]] = defaultdict(lambda: [None, _get_initial(model)])
    for operation in history:
        for key, value in _list_written(model, operation):
            written[key].append(value)
    return next((item for item in list_observed(model, reader) if item.value not in written[item.key]), None)


def _get_initial(model: Model) -> Any:
    if isinstance(model, Transactions):
        return model.unwritten
    return None if isinstance(model, VersionedRegister) else model.initial


def find_writer(model: Model, candidates: History, item: Item, reader: Operation) -> Operation | None:
    """Return the last candidate that had asked to write the item when the reader returned."""
    if type(model) is Register:  # That model is inferred if every cas has failed.
        model = CasRegister()
    earlier = [each for each in candidates if each.call < reader.end and model.takes(each.request, each.answer)]
    writers = [each for each in earlier if item in _list_written(model, each)]
    return max(writers, key=lambda writer: writer.call, default=None)


def find_lookalike(model: Model, history: History, item: Item) -> tuple[Operation, Any] | None:
    """Return the first operation that writes the item in another type, such as 1 for "1", with the value that it writes."""
    text = _erase_type(item.value)
    for operation in history:
        for key, value in _list_written(model, operation):
            if key == item.key and _erase_type(value) == text:
                return operation, value
    return None


def is_ever_sent(model: Model, history: History, value: Any) -> bool:
    """Return whether an operation writes a value to any key, in any type."""
    return any(_erase_type(item.value) == _erase_type(value) for each in history for item in _list_written(model, each))


def _erase_type(value: Any) -> str:
    """Return a value without the marks of a string, a keyword or a floating-point number."""
    return format_edn(value).strip('"').removeprefix(":").removesuffix(".0")


def _list_written(model: Model, operation: Operation) -> Iterator[Item]:
    match operation.request:
        case ("write" | "cas", *_, value):
            yield Item(model.partition(operation.request), value)
        case ("txn", *steps):
            for function, key, value in steps:
                if function == "append":
                    yield Item(key, value)
                elif function == "w":
                    yield from _list_elements(key, value)


def list_observed(model: Model, operation: Operation) -> Iterator[Item]:
    """Yield the values that a completed operation has found."""
    match operation.request:
        case ("read", *_):
            value = operation.answer[1] if isinstance(model, VersionedRegister) else operation.answer
            yield Item(model.partition(operation.request), value)
        case ("cas", *_, old, _) if operation.answer:
            yield Item(model.partition(operation.request), old)
        case ("txn", *_):
            for function, key, value in operation.answer:
                if function == "r":
                    yield from _list_elements(key, value)


def _list_elements(key: Hashable, value: Any) -> list[Item]:
    elements = value if isinstance(value, tuple) else (value,)
    return [Item(key, element) for element in elements]
