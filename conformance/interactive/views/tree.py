"""Shows the state of any model as a tree of fields, and gives the same state to CEL as data."""

import json
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Any

from msgspec import Struct, structs

from kubeproof.conformance.explore.interning import Memoized
from kubeproof.conformance.explore.plain import ANY_SENDER, GlobalState, UnderWay
from kubeproof.conformance.explore.system import Local, Model
from kubeproof.conformance.interactive.views.design import choose_outline
from kubeproof.conformance.interactive.views.parts import Branch, InFlight, TreeView
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer

VALUE_LENGTH_MAX = 200
LINE_LENGTH_MAX = 60
"""A value that is no longer in words needs no row for each of its parts."""
DEPTH_MAX = 12
"""Deeper values are given as text. This also ends the descent into a value that contains itself."""


class Trees:
    """Makes the views of a model's states. A step changes few components, so the tree of each local state is kept."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self._outline = outline = choose_outline(model)
        self.convert: Callable[[Local], Any] = Memoized[Local, Any](lambda local: convert_to_data(outline(local)))
        self._branches = Memoized[Local, list[Branch]](lambda local: _list_branches(outline(local)))

    def make_view(self, state: GlobalState) -> TreeView:
        """Return a tree for each component, and the messages in flight."""
        return TreeView(components=self.list_components(state, range(len(state.locals))), messages=self.list_messages(state))

    def list_components(self, state: GlobalState, numbers: Iterable[int]) -> list[Branch]:
        """Return the trees of these components, each under the model's own description."""
        branches = []
        for number in numbers:
            local = state.locals[number]
            children = self._branches(local)
            description = self._model.describe(local)
            # The default description would repeat the fields in Python's syntax.
            if children and self._outline(local) is local and description == repr(local):
                description = type(local).__name__ if _read_fields(local) else ""
            name = self._model.component_names[number]
            branches.append(Branch(name=name, value=shorten(description, VALUE_LENGTH_MAX), children=children))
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


def _list_branches(value: object, depth: int = 0) -> list[Branch]:
    parts = _name_parts(value) if depth < DEPTH_MAX else None
    return [_make_branch(name, part, depth + 1) for name, part in (parts or {}).items()]


def _make_branch(name: str, value: object, depth: int) -> Branch:
    """Return a value in one line, and with its parts if that line is long or omits some."""
    value = _decode_object(value)
    children = _list_branches(value, depth)
    if not children:
        return Branch(name=name, value=shorten(_format_leaf(value), VALUE_LENGTH_MAX))
    if title := _name_kubernetes_object(value):
        return Branch(name=name, value=shorten(title, VALUE_LENGTH_MAX), children=children)
    line = _join_branches(value, children)
    is_named_record = _read_fields(value) is not None and not name.isdigit()  # Its fields say more than its class.
    is_whole = not is_named_record and len(line) <= LINE_LENGTH_MAX and not any(child.children for child in children)
    return Branch(name=name, value=shorten(line, VALUE_LENGTH_MAX), children=[] if is_whole else children)


def _name_parts(value: object) -> Mapping[str, object] | None:
    """Return the fields of a record, the entries of a map, or the items of a list by their positions."""
    if (record := _read_fields(value)) is not None:
        return record
    if isinstance(value, Mapping):
        return {str(key): part for key, part in value.items()}
    if isinstance(value, Set):
        value = sorted(value, key=repr)
    if not isinstance(value, tuple | list):
        return None
    # States are immutable, so they keep a map as a tuple of pairs.
    entries = {_format_key(item[0]): item[1] for item in value if _is_entry(item)}
    if len(entries) == len(value):
        return entries
    return {str(position): item for position, item in enumerate(value)}


def _is_entry(item: object) -> bool:
    return type(item) is tuple and len(item) == 2 and not isinstance(item[0], int | float)


def _format_key(key: object) -> str:
    record = _read_fields(key)
    return " ".join(map(_format_leaf, record.values() if record else [key]))


def _decode_object(value: object) -> object:
    """Return the JSON object that a value is the text of, or else the value. A store keeps its objects so, also Secrets."""
    if _name_parts(value) is None and (text := _format_leaf(value)).startswith('{"'):
        with suppress(ValueError, RecursionError):
            decoded = json.loads(text)
            concealer = Concealer(shows_config_maps=True, shows_annotations=True)
            return concealer.conceal(decoded) if _name_kubernetes_object(decoded) else decoded
    return value


def _name_kubernetes_object(value: object) -> str:
    match value:
        case {"kind": str(kind), "metadata": {"name": str(name)}}:
            return f"{kind} {name}"
    return ""


def _join_branches(value: object, children: Sequence[Branch]) -> str:
    named = ", ".join(f"{child.name}: {child.value}" for child in children)
    if _read_fields(value):
        return f"{type(value).__name__}({named})"
    if all(child.name == str(position) for position, child in enumerate(children)) and not isinstance(value, Mapping):
        return f"[{', '.join(child.value for child in children)}]"
    return f"{{{named}}}"


def _format_leaf(value: object) -> str:
    if _read_fields(value) == {}:
        return type(value).__name__
    data = convert_to_data(value, DEPTH_MAX)
    if data is None:
        return "none"
    if isinstance(data, bool):
        return str(data).lower()
    return "empty" if data == "" or _name_parts(value) == {} else str(data)


def shorten(text: str, length: int) -> str:
    """Return a text in one line of at most this length."""
    line = " ".join(text.split())
    return line if len(line) <= length else f"{line[: length - 3]}..."
