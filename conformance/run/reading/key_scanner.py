"""Finds the unread keys (unread.py) in JSON that a reader decodes into msgspec's structs.

Looking at every key in Python would take longer than the check. So the text is first decoded into a *strict* copy of the structs,
which skips all values and rejects new keys. Only text that fails there is examined, and its keys are admitted from then on.
Even that would add a quarter to the check of a trace with short lines, so those that differ only in digits are decoded once.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cached_property, lru_cache, reduce
from operator import or_
from types import GenericAlias
from typing import Any

from msgspec import Raw, defstruct, inspect, json, structs

from kubeproof.conformance.run.reading.log_lines import parse_leading_object
from kubeproof.conformance.run.reading.unread import MOST_KEYS, Shape, get_unread_keys

_MOST_RECURSIONS = 2
"""A struct that contains itself is examined to this depth."""
_DIGITS_AS_ONES = bytes.maketrans(b"023456789", b"1" * 9)
"""It turns a line into its pattern, which is still JSON."""

_StructKey = tuple[type, str]


class Schema:
    """The structs of a format, with what these do not say about its keys.

    The keys in `others` change no verdict unless a struct has them, and the fields in `harmless` never do. `types` narrows the
    types of fields, and `synonyms` is as in `Shape`.
    """

    def __init__(
        self,
        type_: Any,
        *,
        others: Collection[str] = (),
        harmless: Collection[str] = (),
        types: Mapping[str, Any] | None = None,
        synonyms: Mapping[str, str] | None = None,
    ) -> None:
        self._type = type_
        self.others = others
        self._harmless = harmless
        self._types = types or {}
        self._synonyms = synonyms or {}
        self._shapes: dict[tuple[type, str], Shape] = {}

    @cached_property
    def root(self) -> inspect.Type:
        """The type of a whole record."""
        return inspect.type_info(self._type)

    def find_shape(self, struct: inspect.StructType, name: str) -> Shape:
        """Return the shape of a struct that messages call `name`."""
        if (struct.cls, name) not in self._shapes:
            fields = {
                field.encode_name: self._types.get(field.encode_name, field.type)
                for field in structs.fields(struct.cls)
                if field.encode_name not in self._harmless
            }
            self._shapes[struct.cls, name] = Shape(
                name, fields, {*self.others, *self._harmless, struct.tag_field}, self._synonyms
            )
        return self._shapes[struct.cls, name]


class KeyScanner:
    """Notes the unread keys in the files of one format."""

    def __init__(self, schema: Schema) -> None:
        self._schema = schema
        self._unread = get_unread_keys()
        self._admitted: frozenset[_StructKey] = frozenset()
        self._patterns: set[bytes] = set()
        """The patterns of the previous block."""

    def scan_lines(self, path: str, first: int, block: bytes) -> None:
        """Scan a block with an object on each line. Lines without one are left to the reader."""
        patterns = block.translate(_DIGITS_AS_ONES).split(b"\n")
        known = self._patterns
        self._patterns = set(patterns)
        fresh = self._patterns - known
        if not self.has_news(b"\n".join(fresh)):
            return
        records = []
        for number, (pattern, line) in enumerate(zip(patterns, block.split(b"\n"), strict=True), first):
            if pattern in fresh:
                fresh.remove(pattern)
                if self.has_news(line):
                    records.append((number, parse_leading_object(line)[0]))
        self.scan_records(path, records)

    def has_news(self, text: bytes) -> bool:
        """Return whether a sequence of objects may have a key that has not been noted yet."""
        try:
            _build_strict_decoder(self._schema, self._admitted).decode_lines(text)
        except ValueError, RecursionError:
            return True
        return False

    def scan_records(self, path: str, records: Iterable[tuple[int, object]]) -> None:
        """Scan decoded objects, each with its line."""
        keys = set(self._admitted)
        for line, record in records:
            pending = [(record, self._schema.root, "the line")]
            while pending:
                value, type_, name = pending.pop()
                if isinstance(value, list) and (item_type := _find_item_type(type_)):
                    pending += [(item, item_type, name) for item in value]
                elif isinstance(value, dict) and (struct := self._choose_struct(path, line, value, type_)):
                    shape = self._schema.find_shape(struct, name if struct.tag is None else repr(struct.tag))
                    self._unread.note(path, line, value, shape)
                    keys.update((struct.cls, key) for key in value if key not in shape.fields)
                    for field in struct.fields:
                        if isinstance(inner := value.get(field.encode_name), dict | list):
                            pending.append((inner, field.type, repr(field.encode_name)))
        if len(keys) <= MOST_KEYS:
            self._admitted = frozenset(keys)

    def _choose_struct(self, path: str, line: int, value: dict[str, Any], type_: inspect.Type) -> inspect.StructType | None:
        """Return the struct of an object. One without its tag is noted if it would be whole with its tag under another key."""
        for struct in _list_structs(type_):
            if struct.tag_field is None or value.get(struct.tag_field) == struct.tag:
                return struct
            if struct.tag_field in value or struct.tag not in value.values():
                continue
            if all(field.encode_name in value for field in struct.fields if field.required):
                tags = {key: tag for key, tag in value.items() if tag == struct.tag}
                self._unread.note(path, line, tags, Shape("a skipped line", {struct.tag_field: str}))
        return None


def _list_alternatives(type_: inspect.Type) -> Sequence[inspect.Type]:
    return type_.types if isinstance(type_, inspect.UnionType) else (type_,)


def _list_structs(type_: inspect.Type) -> list[inspect.StructType]:
    return [each for each in _list_alternatives(type_) if isinstance(each, inspect.StructType)]


def _find_item_type(type_: inspect.Type) -> inspect.Type | None:
    """Return the type of the items if it is that of an array of structs."""
    for each in _list_alternatives(type_):
        if isinstance(each, inspect.CollectionType) and _list_structs(each.item_type):
            return each.item_type
    return None


@lru_cache(maxsize=64)
def _build_strict_decoder(schema: Schema, admitted: frozenset[_StructKey]) -> json.Decoder[Any]:
    return json.Decoder(_make_strict(schema.root, schema.others, admitted, ()))


def _make_strict(type_: inspect.Type, others: Collection[str], admitted: Collection[_StructKey], outer: tuple[type, ...]) -> Any:
    """Return the strict copy of a type that occurs within the structs `outer`."""
    if item_type := _find_item_type(type_):
        return GenericAlias(list, _make_strict(item_type, others, admitted, outer)) | None
    copies: list[Any] = []
    for struct in _list_structs(type_):
        if outer.count(struct.cls) == _MOST_RECURSIONS:
            return Raw
        types = {field.encode_name: _make_strict(field.type, others, admitted, (*outer, struct.cls)) for field in struct.fields}
        for key in (*others, *(key for cls, key in admitted if cls is struct.cls)):
            if _is_admissible(key, struct):
                types.setdefault(key, Raw)
        names = {f"field_{number}": key for number, key in enumerate(types)}
        fields = [(name, types[key], None) for name, key in names.items()]
        copies.append(
            defstruct(
                "Strict", fields, rename=names, tag=struct.tag, tag_field=struct.tag_field, forbid_unknown_fields=True, gc=False
            )
        )
    return reduce(or_, copies) | None if copies else Raw


def _is_admissible(key: str, struct: inspect.StructType) -> bool:
    """Return whether msgspec takes a key as the name of a further field."""
    return key != struct.tag_field and key.isprintable() and '"' not in key and "\\" not in key
