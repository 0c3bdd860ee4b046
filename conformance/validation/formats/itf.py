"""Reads and writes the Informal Trace Format of Quint and Apalache (https://apalache-mc.org/docs/adr/015adr-trace.html).

ITF has nested values, and a specification has flat relations and functions. So the symbol decides how a value is read: maps and
sequences supply its arguments, and sets its tuples. A variable that is no symbol is split into the fields of its records, or
into the tags of its variants. This is what each value of ITF becomes:

- a set: All tuples of a relation. The set's items are elements, tuples or records. Where an element is expected, a set is a
  majority.
- a map: The values of a symbol, by its next argument. A tuple as a key stands for several arguments. For a relation, a map to
  elements is the set of its pairs, and an absent key has no tuples. For a function, a key that disappears makes the trace
  `INVALID`.
- a sequence: A map from its positions, which start at 0 in Quint's files, and at 1 otherwise.
- `Some(x)`, `None`: For a relation, a set with one tuple or with none. Where an element is expected, the elements `x` and
  `None`.
- a record in a set or a key: A tuple. Its fields are matched with the names of the sorts, or else taken in alphabetical order.
- a variable that is not a symbol, and holds a record or a map to records: One symbol for each field. For example, `nodes.term`
  is the symbol `nodes_term` or `term`.
- a variable that is not a symbol, and holds a set of variants: One relation for each tag. For example, `Grant(("a", 1))` is the
  tuple `["a", 1]` of `grant`.
- a variant without a payload: The element that has the name of its tag.
- any other structure, where an element is expected: Its text, such as `(a, 1)`.
- `#bigint`: An integer.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

from kubeproof.conformance.run.reading.duplicate_keys import may_have_lost_keys, require_single_keys
from kubeproof.conformance.run.reading.unread import Shape, get_unread_keys
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.validation.evaluation.trace import is_constant
from kubeproof.conformance.validation.events import Event, Header, Named, Step
from kubeproof.models.logic.definitions import Majority
from kubeproof.models.logic.formulas import Function, Relation, Sort, Symbol, name_of
from kubeproof.models.logic.specification import Specification

ACTION = "mbt::actionTaken"
PICKS = "mbt::nondetPicks"
UNNAMED_ACTIONS = ("", "step", "next", "init")
"""What Quint records for a step that is in no action of its own."""
_STEP = Shape("a state", {ACTION: str, PICKS: dict})
_ITF_START = re.compile(rb'\s*\[?\s*\{\s*"(#meta|vars|params|states|loop)"\s*:')


class _Set(NamedTuple):
    items: list[Any]


class _Map(NamedTuple):
    pairs: list[tuple[Any, Any]]


class _Variant(NamedTuple):
    tag: str
    payload: Any


class _Tuple(NamedTuple):
    items: list[Any]


def is_itf(start: bytes) -> bool:
    """Return whether a file that starts so is ITF. No line of the other format starts with one of its keys."""
    return _ITF_START.match(start) is not None


def read_itf(spec: Specification, path: str, text: bytes) -> list[Header | Event]:
    """Return the first state as a header, and each further one as an event. Raises InvalidInput."""
    try:
        document = json.loads(text)
        if may_have_lost_keys(text, json.dumps(document).encode()):
            require_single_keys(path, 1, text)
    except (ValueError, RecursionError) as error:
        raise InvalidInput(
            path, getattr(error, "lineno", None), f"expected ITF, which is JSON: {getattr(error, 'msg', error)}"
        ) from None
    if isinstance(document, list):
        if len(document) != 1:
            raise InvalidInput(path, None, f"expected one trace, got a list of {len(document)}: write each to a file of its own")
        [document] = document
    states = document.get("states") if isinstance(document, dict) else None
    if not isinstance(states, list) or not all(isinstance(state, dict) for state in states):
        raise InvalidInput(path, None, "states: expected a list of objects")
    if len(states) < 2:
        raise InvalidInput(path, None, f"states: expected at least two, since the trace has no event with {len(states)}")
    meta = document.get("#meta") if isinstance(document.get("#meta"), dict) else {}
    reader = _Reader(spec, first_index=0 if str(meta.get("source", "")).endswith(".qnt") else 1)
    sorts = meta["sorts"] if isinstance(meta.get("sorts"), dict) else {}
    records = [*_read_states(reader, path, states, sorts)]
    if reader.parts:  # Only now is it known which tags and fields the earlier states lack.
        records = [*_read_states(reader, path, states, sorts)]
    return [*records, Header(path, None, {name: [*keys] for name, keys in reader.keys.items()})]


def _read_states(reader: _Reader, path: str, states: Sequence[Named], sorts: Named) -> Iterator[Header | Event]:
    values: Named = {}
    for index, state in enumerate(states):
        label = f"state {index}"
        try:
            earlier = values
            values = reader.read_state(state)
            _require_keys(earlier, values)
            if index == 0:
                yield Header(path, None, sorts, values, label=label)
            else:
                get_unread_keys().note(path, None, {key: state[key] for key in state if key.startswith("mbt::")}, _STEP)
                yield Event(path, None, *reader.read_step(path, state), values, label=label)
        except ValueError as error:
            raise InvalidInput(path, None, f"{label}: {shortened(str(error))}") from None
        except RecursionError:
            raise InvalidInput(path, None, f"{label}: expected values that are nested less deeply") from None


def _require_keys(earlier: Named, later: Named, path: Sequence[object] = ()) -> None:
    """A state of ITF is whole, so a key that has vanished is a change. Only a relation can express that."""
    for key, value in earlier.items():
        if path and key not in later:
            name, *place = (*path, key)
            hint = "declare a relation for a map that loses keys"
            raise ValueError(f"{name}: expected a value for {', '.join(map(str, place))}, as in the state before; {hint}")
        if isinstance(value, dict) and key in later:
            _require_keys(value, later[key], (*path, key))


class _Reader:
    """Its methods raise ValueError."""

    def __init__(self, spec: Specification, first_index: int) -> None:
        self._spec = spec
        self._first_index = first_index
        self._symbols = {symbol.name: symbol for symbol in spec.symbols}
        self._constants = [symbol.name for symbol in spec.symbols if is_constant(symbol)]
        self.parts: dict[str, dict[str, None]] = {}
        """For each variable that is no symbol, the symbols into which it was split in any state."""
        self.keys: dict[str, dict[Any, None]] = {}
        """For each sort, the keys of the maps that are relations. They exist even if they are in no tuple."""

    def read_step(self, path: str, state: Mapping[str, Any]) -> tuple[str | None, Named]:
        """Return the action and its arguments. Quint lists the picks of all actions in each state."""
        taken = state.get(ACTION, "")
        if not isinstance(taken, str):
            raise ValueError(f"{ACTION}: expected a string")
        name = _match_name(taken, self._spec.actions)
        if name is None:
            if taken.rpartition("::")[2].lower() in UNNAMED_ACTIONS:
                return None, {}
            raise ValueError(f"{ACTION}: {explain_unknown_value(taken, self._spec.actions)}")
        picks = _decode(state.get(PICKS, {}), self._constants)
        if not isinstance(picks, dict):
            raise ValueError(f"{PICKS}: expected a record")
        parameters = [parameter.name for parameter in self._spec.actions[name].parameters]
        arguments = {}
        unread = {}
        for pick, value in picks.items():
            if not (chosen := _unwrap_option(value)):
                continue
            if parameter := _match_name(pick, parameters):
                arguments[parameter] = _name_element(chosen[0])
            else:
                unread[pick] = chosen[0]
        get_unread_keys().note(path, None, arguments | unread, Shape(f"the picks of {name}", dict.fromkeys(parameters, Any)))
        return name, arguments

    def read_state(self, state: Mapping[str, Any]) -> dict[str, Any]:
        values: dict[str, Any] = {}
        for name, value in state.items():
            if not name.startswith(("#", "mbt::")):
                values |= self._read_whole_variable(name, _decode(value, self._constants))
        return values

    def _read_whole_variable(self, name: str, value: Any) -> dict[str, Any]:
        """A relation whose tag or field is absent has no tuples."""
        values: dict[str, Any] = {}
        self._read_variable([name], value, values)
        if self._find_symbol([name]) is None:
            parts = self.parts.setdefault(name, {})
            parts.update(dict.fromkeys(values))
            for symbol in map(self._symbols.__getitem__, parts):
                if isinstance(symbol, Relation):
                    values.setdefault(symbol.name, [] if symbol.sorts else False)
                elif symbol.sorts:
                    values.setdefault(symbol.name, {})
        return values

    def _read_variable(self, path: list[str], value: Any, values: dict[str, Any]) -> None:
        """`path` is the variable and the fields that lead to the value."""
        symbol = self._find_symbol(path)
        if symbol is not None:
            values[symbol.name] = self._read_values(symbol, symbol.sorts, value)
        elif (fields := _split_records(value)) is not None:
            for name, inner in fields.items():
                self._read_variable([*path, name], inner, values)
        elif isinstance(value, _Set) and all(isinstance(item, _Variant) for item in value.items):
            self._read_variants(path, value.items, values)
        elif value != _Map([]):
            raise ValueError(f"{'.'.join(path)}: {explain_unknown_value(path[-1].rpartition('::')[2], self._symbols)}")

    def _find_symbol(self, path: list[str]) -> Symbol | None:
        for start in range(len(path)):
            if name := _match_name("_".join(path[start:]), self._symbols):
                return self._symbols[name]
        return None

    def _read_variants(self, path: list[str], variants: Sequence[_Variant], values: dict[str, Any]) -> None:
        """Read a set of messages as a relation for each tag."""
        symbols: dict[str, Symbol] = {}
        for variant in variants:
            symbol = self._find_symbol([*path, variant.tag])
            if not isinstance(symbol, Relation):
                raise ValueError(f"{'.'.join(path)}: {explain_unknown_value(variant.tag, self._symbols)}")
            symbols[variant.tag] = symbol
        for tag, symbol in symbols.items():
            payloads = [variant.payload for variant in variants if variant.tag == tag]
            values[symbol.name] = self._read_values(symbol, symbol.sorts, _Set(payloads)) if symbol.sorts else bool(payloads)

    def _read_values(self, symbol: Symbol, sorts: Sequence[Sort], value: Any) -> Any:
        """Return what the other format has for a symbol with these remaining arguments."""
        if not sorts:
            return _name_element(value) if isinstance(symbol, Function) else value
        if isinstance(value, list):
            value = _Map([*enumerate(value, self._first_index)])
        elif isinstance(value, dict) and len(value) != len(sorts):
            value = _Map([*value.items()])
        if isinstance(symbol, Relation):
            return [*self._list_rows(symbol, sorts, value)]
        if not isinstance(value, _Map):
            raise ValueError(f"{symbol.name}: expected a map from {name_of(sorts[0])}, got {_name_element(value)}")
        result: dict[Any, Any] = {}
        for key, inner in value.pairs:
            *outer, last = place = _split_key(key, sorts)
            target = result
            for element in outer:
                target = target.setdefault(element, {})
            target[last] = self._read_values(symbol, sorts[len(place) :], inner)
        return result

    def _list_rows(self, symbol: Symbol, sorts: Sequence[Sort], value: Any) -> Iterator[list[Any]]:
        """Yield the tuples of a relation. A map is the set of its pairs, and an option is a set of at most one."""
        if isinstance(value, list):
            value = _Map([*enumerate(value, self._first_index)])
        if isinstance(value, _Map):
            for key, inner in value.pairs:
                prefix = _split_key(key, sorts if isinstance(inner, bool) else sorts[:-1])
                for sort, element in zip(sorts, prefix, strict=False):
                    self.keys.setdefault(name_of(sort), {})[element] = None
                if len(prefix) < len(sorts):
                    yield from (prefix + rest for rest in self._list_rows(symbol, sorts[len(prefix) :], inner))
                elif not isinstance(inner, bool):
                    raise ValueError(f"{symbol.name}: expected a map to true or false, got {_name_element(inner)}")
                elif inner:
                    yield prefix
            return
        for item in value.items if isinstance(value, _Set) else _unwrap_option(value):
            row = _split_key(item, sorts)
            if len(row) != len(sorts):
                raise ValueError(f"{symbol.name}: expected tuples of {', '.join(map(name_of, sorts))}, got {_name_element(item)}")
            yield row


def _decode(value: Any, constants: Sequence[str]) -> Any:
    """Return sequences as lists, records as dicts, and the other kinds as their classes. A tag may name a constant."""
    decode = partial(_decode, constants=constants)
    match value:
        case {"#bigint": str(digits)}:
            return int(digits)
        case {"#set": list(items)}:
            return _Set([*map(decode, items)])
        case {"#tup": list(items)}:
            return _Tuple([*map(decode, items)])
        case {"#map": list(pairs)} if all(isinstance(pair, list) and len(pair) == 2 for pair in pairs):
            return _make_map([(decode(key), decode(inner)) for key, inner in pairs])
        case {"tag": str(tag), "value": payload} if len(value) == 2:
            return _Variant(_match_name(tag, constants) or tag, decode(payload))
        case dict() if not any(key.startswith("#") for key in value):
            return {key: decode(inner) for key, inner in value.items()}
        case list():
            return [*map(decode, value)]
        case str() | int() | float():
            return value
    raise ValueError(f"expected a value of ITF, got {json.dumps(value)}")


def _make_map(pairs: list[tuple[Any, Any]]) -> _Map:
    keys = set()
    for key, _ in pairs:
        if (name := _name_element(key)) in keys:
            raise ValueError(f"#map: expected each key once, got {name} twice")
        keys.add(name)
    return _Map(pairs)


def _match_name(name: str, known: Iterable[str]) -> str | None:
    """Return the known name that differs at most by a module, by case and by underscores, as decideCommit from decide_commit."""
    name = name.rpartition("::")[2]
    if name in known:
        return name
    folded = name.replace("_", "").lower()
    return next((other for other in known if other.replace("_", "").lower() == folded), None)


def _split_records(value: Any) -> dict[str, Any] | None:
    """Return the fields of a record. A map to records becomes a map for each field."""
    if isinstance(value, dict):
        return value
    if not isinstance(value, _Map) or not value.pairs:
        return None
    fields: dict[str, Any] = {}
    for key, inner in value.pairs:
        if (record := _split_records(inner)) is None:
            return None
        for name, field in record.items():
            fields.setdefault(name, _Map([])).pairs.append((key, field))
    return fields


def _unwrap_option(value: Any) -> list[Any]:
    if isinstance(value, _Variant) and value.tag.lower() in ("some", "none"):
        return [value.payload] if value.tag.lower() == "some" else []
    return [value]


def _split_key(key: Any, sorts: Sequence[Sort]) -> list[Any]:
    """Return a tuple or a record as several arguments if the symbol has enough of them, and else as one element."""
    if isinstance(key, _Tuple) and 1 < len(key.items) <= len(sorts):
        return [*map(_name_element, key.items)]
    if isinstance(key, dict) and 0 < len(key) <= len(sorts):
        names = [_match_name(name_of(sort), key) for sort in sorts[: len(key)]]
        order = names if {*names} == key.keys() else sorted(key)
        return [_name_element(key[name]) for name in order]
    return [_name_element(key)]


def _name_element(value: Any) -> Any:
    """Return a value as an element: a variant without a payload is its tag, and a structure is its text."""

    def join(items: Iterable[Any]) -> str:
        return ", ".join(json.dumps(item) if isinstance(item, bool) else str(_name_element(item)) for item in items)

    match value:
        case _Variant(tag, _Tuple([]) | {"tag": "UNIT"} | "U_OF_UNIT"):
            return tag
        case _Variant("Some", payload):
            return _name_element(payload)
        case _Variant(tag, payload):
            return f"{tag}({join(payload.items if isinstance(payload, _Tuple) else [payload])})"
        case _Tuple(items):
            return f"({join(items)})"
        case _Set(items):
            return f"{{{join(sorted(join([item]) for item in items))}}}"
        case _Map(pairs):
            return f"{{{join(sorted(f'{join([key])}: {join([inner])}' for key, inner in pairs))}}}"
        case dict():
            return _name_element(_Map([*value.items()]))
        case list():
            return f"[{join(value)}]"
    return value


# ---- writing


def format_itf(spec: Specification, header: Header, steps: Sequence[Step], states: Sequence[Named]) -> str:
    """Return a run as ITF. `states` has one more item than `steps`, each with whole values as in the `state` of an event."""
    symbols = {symbol.name: symbol for symbol in spec.symbols}
    constants = {name: value for name, value in header.initial.items() if symbols[name].rigid}
    parameters = dict.fromkeys(parameter.name for action in spec.actions.values() for parameter in action.parameters)
    written = []
    for index, (step, state) in enumerate(zip([Step("init", {}), *steps], states, strict=True)):
        values = {name: _encode_values(symbols[name].sorts, value) for name, value in {**constants, **state}.items()}
        picks = {name: _encode_pick(step.args, name) for name in parameters}
        written.append({"#meta": {"index": index}, **values, ACTION: step.action, PICKS: picks})
    meta = {"format": "ITF", "source": spec.name, "sorts": dict(header.sorts)}
    variables = [name for name in states[0] if name not in constants]
    return json.dumps({"#meta": meta, "params": [*constants], "vars": [*variables, ACTION, PICKS], "states": written})


def _encode_values(sorts: Sequence[Sort], value: Any) -> Any:
    if isinstance(value, Mapping):
        keys = [int(key) if sorts[0].ordered else key for key in value]
        return {
            "#map": [
                [_encode_element(key), _encode_values(sorts[1:], inner)] for key, inner in zip(keys, value.values(), strict=True)
            ]
        }
    if isinstance(value, list):
        return {"#set": [{"#tup": [*map(_encode_element, row)]} if len(sorts) > 1 else _encode_element(row) for row in value]}
    return _encode_element(value)


def _encode_pick(arguments: Named, name: str) -> dict[str, Any]:
    if name in arguments:
        return {"tag": "Some", "value": _encode_element(arguments[name])}
    return {"tag": "None", "value": {"#tup": []}}


def _encode_element(element: Any) -> Any:
    """ITF has no fractions, so they are written as text, such as "1/3"."""
    if isinstance(element, bool):
        return element
    if isinstance(element, Majority):
        return {"#set": [*map(_encode_element, element)]}
    return {"#bigint": str(element)} if isinstance(element, int) else str(element)
