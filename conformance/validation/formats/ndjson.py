"""Reads and writes logs as JSON Lines: a header or an event on each line (docs/checking-against-specifications.md)."""

import json
from collections.abc import Iterable, Iterator, Mapping
from fractions import Fraction
from typing import Annotated, Any

from msgspec import UNSET, Meta, Struct, UnsetType
from msgspec.json import encode

from kubeproof.conformance.run.reading.duplicate_keys import may_have_lost_keys, require_single_keys
from kubeproof.conformance.run.reading.ndjson import LineDecoder
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_key
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.validation.events import NOTHING, Event, Header

EVENT_FIELDS = ("action", "args", "state", "changed", "unchanged", "step")
HEADER_FIELDS = ("sorts", "initial", "hidden", "gap")


class _Line(Struct, forbid_unknown_fields=True, omit_defaults=True, gc=False):
    action: str | UnsetType | None = UNSET
    args: dict[str, Any] | None = None
    state: dict[str, Any] | None = None
    changed: dict[str, Any] | None = None
    unchanged: list[str] | bool | None = None
    step: bool | None = None
    sorts: dict[str, Any] | None = None
    initial: dict[str, Any] | None = None
    hidden: list[str] | None = None
    gap: Annotated[int, Meta(ge=0)] | None = None
    meta: Any = None


class _Decoder(LineDecoder[_Line]):
    """Also rejects a line that has a key twice."""

    def _decode_whole(self, block: bytes, count: int) -> list[_Line | None] | None:
        lines = super()._decode_whole(block, count)
        return None if lines is None or may_have_lost_keys(block, encode(lines)) else lines

    def decode_line(self, line: bytes, number: int) -> _Line | None:
        decoded = super().decode_line(line, number)
        if may_have_lost_keys(line, encode(decoded)):
            require_single_keys(self.name, number, line)
        return decoded


def read_ndjson(path: str, blocks: Iterable[bytes]) -> Iterator[Header | Event]:
    """Yield the headers and events in blocks of whole lines. Raises InvalidInput."""
    decoder = _Decoder(path, _Line)
    try:
        for block in blocks:
            for first, lines in decoder.decode(block):
                for number, line in enumerate(lines, first):
                    if line is None:
                        continue
                    if line.sorts or line.initial or line.hidden or line.gap is not None:
                        yield Header(path, number, line.sorts or NOTHING, line.initial or NOTHING, line.hidden or (), line.gap)
                    if (
                        line.action is not UNSET
                        or (line.args, line.state, line.changed, line.unchanged, line.step) != (None,) * 5
                    ):
                        action = None if line.action is UNSET else line.action
                        args, state, changed = line.args or NOTHING, line.state or NOTHING, line.changed or NOTHING
                        yield Event(path, number, action, args, state, changed, line.unchanged or (), "", line.step is not False)
    except InvalidInput as error:
        raise _suggest_field(error) from None


def _suggest_field(error: InvalidInput) -> InvalidInput:
    where, line, problem = error.args
    if (name := problem.removeprefix("object contains unknown field ")) == problem:
        return error
    name = shortened(name.strip("`"))
    return InvalidInput(where, line, f"unknown field {name}: {explain_unknown_key(name, _Line.__struct_fields__)}")


def format_line(record: Header | Event) -> str:
    """Return a header or an event as one line, without its newline."""
    names = HEADER_FIELDS if isinstance(record, Header) else EVENT_FIELDS
    defaults = record._field_defaults
    fields = {name: value for name in names if (value := getattr(record, name)) != defaults[name] and value not in ([], {})}
    if isinstance(record, Event) and not fields:
        fields = {"state": {}}
    return json.dumps(fields, default=_encode)


def _encode(value: object) -> object:
    if isinstance(value, Fraction):
        return float(value) if Fraction(str(float(value))) == value else str(value)
    if isinstance(value, Mapping):
        return dict(value)
    raise TypeError(value)
