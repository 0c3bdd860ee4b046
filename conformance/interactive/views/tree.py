"""Shows the state of any model as a tree, and gives the same tree to CEL as data."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Set
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Any

from msgspec import Struct, structs

from kubeproof.conformance.explore.interning import Memoized
from kubeproof.conformance.explore.plain import ANY_SENDER, GlobalState, UnderWay
from kubeproof.conformance.explore.system import Local, Model
from kubeproof.conformance.interactive.views.parts import Branch, InFlight, TreeView

VALUE_LENGTH_MAX = 200
DEPTH_MAX = 12
"""Deeper values are given as text. This also ends the descent into a value that contains itself."""


class Trees:
    """Makes the views of a model's states. A step changes few components, so the tree of each local state is kept."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self.convert: Callable[[Local], Any] = Memoized(convert_to_data)
        self._branches = Memoized[Local, list[Branch]](lambda local: _list_branches(self.convert(local)))

    def make_view(self, state: GlobalState) -> TreeView:
        """Return a tree for each component, and the messages in flight."""
        return TreeView(components=self.list_components(state, range(len(state.locals))), messages=self.list_messages(state))

    def list_components(self, state: GlobalState, numbers: Iterable[int]) -> list[Branch]:
        """Return the trees of these components, each under the model's own description."""
        branches = []
        for number in numbers:
            local = state.locals[number]
            value = shorten(self._model.describe(local), VALUE_LENGTH_MAX)
            branches.append(Branch(name=self._model.component_names[number], value=value, children=self._branches(local)))
        return branches

    def list_messages(self, state: GlobalState, describe: Callable[[UnderWay], tuple[str, str]] | None = None) -> list[InFlight]:
        """Return the messages in flight. `describe` returns the sender and the summary of one."""
        copies = Counter[str]()
        messages = []
        for in_flight in state.messages:
            sender, summary = (describe or self.describe_message)(in_flight)
            receiver = self._model.component_names[in_flight.message.to]
            name = f"{sender} to {receiver}: {summary}"
            copies[name] += 1
            messages.append(InFlight(name=f"{name} ({copies[name]})", sender=sender, receiver=receiver, summary=summary))
        return messages

    def describe_message(self, in_flight: UnderWay) -> tuple[str, str]:
        """Return the sender of a message, if the network knows it, and its contents."""
        sender = "" if in_flight.sender == ANY_SENDER else self._model.component_names[in_flight.sender]
        return sender, shorten(self._model.describe(in_flight.message.body), VALUE_LENGTH_MAX)


def convert_to_data(value: object, depth: int = 0) -> Any:
    """Return a value as maps, lists and scalars. A record has its fields, and its class as `type` unless a field is so named."""
    if isinstance(value, Enum):
        return value.name
    if value is None or isinstance(value, bool):
        return value
    for scalar in (int, float, str):
        if isinstance(value, scalar):
            return scalar(value)
    if isinstance(value, bytes):
        return value.decode(errors="backslashreplace")
    if depth == DEPTH_MAX:
        return str(value)
    if (record := _read_fields(value)) is not None:
        return {"type": type(value).__name__} | {name: convert_to_data(part, depth + 1) for name, part in record.items()}
    if isinstance(value, Mapping):
        return {str(key): convert_to_data(part, depth + 1) for key, part in value.items()}
    if isinstance(value, Set):
        return sorted([convert_to_data(part, depth + 1) for part in value], key=repr)
    if isinstance(value, tuple | list):
        return [convert_to_data(part, depth + 1) for part in value]
    return str(value)


def _read_fields(value: Any) -> Mapping[str, object] | None:
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        return dict(zip(value._fields, value, strict=True))
    if isinstance(value, Struct):
        return structs.asdict(value)
    if is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in fields(value) if field.compare}
    return None


def _list_branches(data: Any) -> list[Branch]:
    if isinstance(data, dict):
        return [_make_branch(name, part) for name, part in data.items()]
    if isinstance(data, list):
        return [_make_branch(str(position), part) for position, part in enumerate(data)]
    return []


def _make_branch(name: str, data: Any) -> Branch:
    """Return a value with its parts. A list of scalars fits in one line, and so is a leaf."""
    if isinstance(data, list) and not any(isinstance(part, dict | list) for part in data):
        return Branch(name=name, value=shorten(f"[{', '.join(map(_format_scalar, data))}]", VALUE_LENGTH_MAX))
    if isinstance(data, dict | list):
        return Branch(name=name, value="", children=_list_branches(data))
    return Branch(name=name, value=shorten(_format_scalar(data), VALUE_LENGTH_MAX))


def _format_scalar(value: object) -> str:
    """Write a value as a condition would have to."""
    if value is None:
        return "null"
    return str(value).lower() if isinstance(value, bool) else str(value)


def shorten(text: str, length: int) -> str:
    """Return a text in one line of at most this length."""
    line = " ".join(text.split())
    return line if len(line) <= length else f"{line[: length - 3]}..."
