"""A streaming JSON parser, compiled by numba, that stores each object as a record of integers in one array.

It reads the very long histories of etcd for ../compiled; the package's docstring describes the records. `Records` feeds blocks
of text to `decode`, which keeps its stack in an array, so that it can stop whenever it needs more text or memory, and resume.

It accepts only the common case. Anything else, such as a float, a surrogate escape or a syntax error, raises `Unusual`. The
file is then read by msgspec, which also words the errors.
"""

from codecs import IncrementalDecoder, getincrementaldecoder
from collections.abc import Iterable
from typing import Any

import numpy as np
from msgspec import Struct

from kubeproof.conformance.systems.etcd.histories.records.fields import (
    ANYTHING,
    INTEGER,
    LIST,
    NEXT,
    RECORD,
    TEXT,
    TRUTH,
    Fields,
    build_field_tables,
)
from kubeproof.conformance.systems.etcd.histories.records.texts import (
    Texts,
    allocate_texts,
    grow_texts,
    intern_bytes,
    intern_hashed,
    scan_string,
    unescape,
)
from kubeproof.conformance.systems.etcd.histories.records.words import MARGIN, compiled, load_word, subroutine

QUOTE, COMMA, COLON, OPEN, CLOSE, BEGIN, END, MINUS, ZERO, NINE = b'",:{}[]-09'
BACKSLASH = 92
SPACE, NEW_LINE, RETURN, TAB = b" \n\r\t"
TRUE, FALSE, NULL = (int.from_bytes(literal, "little") for literal in (b"true", b"fals", b"null"))
"""The first four bytes of each literal."""
DOT, UPPER_E, LOWER_E = b".Ee"

MORE_TEXT, MORE_ROOM, UNUSUAL = range(3)
"""Why the decoder has stopped."""
AT, DEPTH, USED = range(3)
"""The entries of the decoder's state: the offset of the next byte, the depth of nesting, and the number of used slots."""
DEPTH_MAX = 64
SHAPE, IS_FIRST, PLACE, SEEN, EXPECTED, CONTENT, INNER, LINK, STRUCT = range(9)
"""The columns of a stack frame, which stands for an open object or array.

For an object, they hold its record, a bit for each field so far, and the field that probably follows. For an array, they hold
the type of its items, and the slot that will link to the next one.
"""
STREAM, OBJECT, ARRAY = range(3)
RECORD_SLOTS_MAX = 64
"""The maximum number of slots in a record."""


class Unusual(Exception):
    """The JSON, valid or not, is beyond this parser, and must be left to msgspec."""


class Records:
    """The records of several structs, and of those inside them, with their texts."""

    def __init__(self, *structs: type[Struct], length: int) -> None:
        """`length` is about that of the text; memory is only taken as it is used."""
        self.slots = np.zeros(max(1 << 20, length // 3), np.int64)
        self._text, self._plain = np.zeros((2, 1 << 20), np.uint8)
        self.texts = allocate_texts(1 << 16, 1 << 18)
        self._fields = build_field_tables(*structs)
        self._structs = structs
        self._state = np.array([0, 0, RECORD_SLOTS_MAX])
        self.begins: list[int] = []
        """For each file, the index after which its records start."""

    def read(self, struct: type[Struct], files: Iterable[Iterable[bytes]]) -> int:
        """Decode all objects of some files into a linked list, and return the index of its first record. Raises Unusual."""
        frames = np.zeros((DEPTH_MAX, 9), np.int64)
        first = self._state[USED]
        self._state[USED] += 1
        frames[0, [CONTENT, INNER, LINK]] = RECORD, self._structs.index(struct) + 1, first
        for blocks in files:
            self.begins.append(int(self._state[USED]) - 1)
            left = 0
            characters = getincrementaldecoder("utf-8")()
            for block in blocks:
                if not block.isascii() or characters.getstate()[0]:
                    _require_utf8(characters, block)
                left = self._decode(block, left, frames)
            if self._state[DEPTH] or self._text[:left].tobytes().strip():
                raise Unusual
        return int(self.slots[first])

    def _decode(self, block: bytes, left: int, frames: Any) -> int:
        """Decode a block after the `left` bytes that remain of the last one. Returns how many bytes remain now."""
        end = left + len(block)
        if end + MARGIN > len(self._text):
            self._text = np.resize(self._text, 2 * end + MARGIN)
            self._plain = np.zeros_like(self._text)
        self._text[left:end] = np.frombuffer(block, np.uint8)
        self._text[end : end + MARGIN] = 0
        self._state[AT] = 0
        while (reason := self._decode_text(end, frames)) == MORE_ROOM:
            self._grow(end)
        if reason == UNUSUAL:
            raise Unusual
        at = self._state[AT]
        self._text[: end - at] = self._text[at:end]
        return int(end - at)

    def _decode_text(self, end: int, frames: Any) -> int:
        return int(decode(self._text, end, self._plain, self._fields, self.slots, self.texts, frames, self._state))

    def intern(self, text: str) -> int:
        """Return the number of a string, which need not occur in the input."""
        encoded = text.encode()
        return int(intern_bytes(self.texts, np.frombuffer(encoded + bytes(MARGIN), np.uint8), len(encoded)))

    def _grow(self, words: int) -> None:
        if self._state[USED] + RECORD_SLOTS_MAX > len(self.slots):
            self.slots.resize(len(self.slots) * 5 // 4, refcheck=False)  # new slots are 0
        else:
            self.texts = grow_texts(self.texts, words)


def _require_utf8(characters: IncrementalDecoder, block: bytes) -> None:
    try:
        characters.decode(block)
    except UnicodeDecodeError as error:
        raise Unusual from error


@compiled
def decode(text: Any, end: int, plain: Any, fields: Fields, slots: Any, texts: Texts, frames: Any, state: Any) -> int:
    """Decode one value after the other, each with its name, until the text ends. Returns why it has stopped."""
    at = state[AT]
    depth = state[DEPTH]
    used = state[USED]
    while True:
        # If the next value is incomplete, decoding resumes from here.
        state[AT] = at
        state[DEPTH] = depth
        state[USED] = used
        if used + RECORD_SLOTS_MAX > len(slots):
            return MORE_ROOM
        at = skip_space(text, at)
        shape = frames[depth, SHAPE]
        content = frames[depth, CONTENT]
        inner = frames[depth, INNER]
        link = frames[depth, LINK]
        is_nullable = 0
        # Close the current object or array, or skip the comma before its next member.
        if shape != STREAM:
            if text[at] == (CLOSE if shape == OBJECT else END):
                required = fields.required[frames[depth, STRUCT]]
                if required & ~frames[depth, SEEN]:
                    return UNUSUAL
                at = at + 1
                depth = depth - 1
                continue
            if not frames[depth, IS_FIRST]:
                if text[at] != COMMA:
                    return _classify_failure(at, end)
                at = skip_space(text, at + 1)
        # In an object, the name of the field determines the expected type and the slot of the value.
        if shape == OBJECT:
            struct = frames[depth, STRUCT]
            field, at = _parse_field_name(text, at, fields, struct, frames[depth, EXPECTED])
            if text[at] != COLON:
                return _classify_failure(at, end)
            at = skip_space(text, at + 1)
            content = ANYTHING
            if field >= 0:
                slot = field - fields.begins[struct] + 1
                content = fields.contents[field]
                inner = fields.inner[field]
                link = frames[depth, PLACE] + slot
                is_nullable = fields.nullable[field]
                frames[depth, SEEN] |= 1 << slot
                frames[depth, EXPECTED] = field + 1
        # The value is a string, an object or array, an integer, or a literal.
        byte = text[at]
        outer = depth
        if byte == QUOTE:
            start = at + 1
            at, digest = scan_string(text, start)
            length = 0
            if text[at] == BACKSLASH:
                at, length = unescape(text, start, plain)
            if text[at] != QUOTE or (content != TEXT and content != ANYTHING):
                return _classify_failure(at, end)
            if content == TEXT:
                number = intern_bytes(texts, plain, length) if length else intern_hashed(texts, text, start, at - start, digest)
                if number < 0:
                    return MORE_ROOM
                slots[link] = number
            at += 1
        elif byte in (OPEN, BEGIN):
            if (content != (RECORD if byte == OPEN else LIST) and content != ANYTHING) or depth + 1 == DEPTH_MAX:
                return UNUSUAL
            depth += 1
            frames[depth, SHAPE] = OBJECT if byte == OPEN else ARRAY
            frames[depth, IS_FIRST] = 1
            frames[depth, SEEN] = 0
            frames[depth, STRUCT] = 0
            if content == RECORD:
                slots[link] = used
                if shape != OBJECT:
                    frames[depth - 1, LINK] = used + NEXT
                frames[depth, PLACE] = used
                frames[depth, STRUCT] = inner
                frames[depth, EXPECTED] = fields.begins[inner]
                used += fields.sizes[inner]
            elif content == LIST:
                slots[link] = 0
                frames[depth, CONTENT] = RECORD
                frames[depth, INNER] = inner
                frames[depth, LINK] = link
            else:
                frames[depth, CONTENT] = ANYTHING
            at += 1
        elif byte == MINUS or ZERO <= byte <= NINE:
            at, value, is_integer = _parse_integer(text, at)
            if at >= end or not is_integer or (content != INTEGER and content != ANYTHING):
                return _classify_failure(at, end)
            if content == INTEGER:
                slots[link] = value
        else:
            name = np.int64(load_word(text, at) & np.uint64(0xFFFFFFFF))
            is_truth = content in (TRUTH, ANYTHING)
            if name == NULL and (is_nullable or content == ANYTHING):
                value = 0
            elif name == TRUE and is_truth:
                value = 1
            elif name == FALSE and text[at + 4] == LOWER_E and is_truth:
                value = 0
                at = at + 1
            else:
                return _classify_failure(at, end)
            at += 4
            if content != ANYTHING:
                slots[link] = value
        frames[outer, IS_FIRST] = 0


@subroutine
def _classify_failure(at: int, end: int) -> int:
    """Return why decoding stops at unexpected input. Near the end of the block, a token may merely be cut off."""
    return MORE_TEXT if at + 8 > end else UNUSUAL


@subroutine
def skip_space(text: Any, at: int) -> int:
    """Return the offset of the next byte that is not white space. The zeros after the text end the loop."""
    byte = text[at]
    while byte in (SPACE, NEW_LINE, TAB, RETURN):
        at += 1
        byte = text[at]
    return at


@subroutine
def _parse_field_name(text: Any, at: int, fields: Fields, struct: int, expected: int) -> tuple[int, int]:
    """Return the field whose name starts here (-1 if the struct has none), and the offset of the colon after it.

    Fields usually come in the order of their declaration, so the search starts with the `expected` one.
    """
    if text[at] != QUOTE:
        return -1, at
    at += 1
    first = fields.begins[struct]
    last = fields.begins[struct + 1]
    words = load_word(text, at), load_word(text, at + 8), load_word(text, at + 16)
    for number in range(last - first):
        field = expected + number
        if field >= last:
            field -= last - first
        names = fields.names[field]
        # This compares 24 bytes at once. `names` has three words, each followed by the mask of its significant bits.
        if not ((words[0] ^ names[0]) & names[1] | (words[1] ^ names[2]) & names[3] | (words[2] ^ names[4]) & names[5]):
            return field, skip_space(text, at + fields.lengths[field])
    at, _ = scan_string(text, at)
    return -1, skip_space(text, at + 1) if text[at] == QUOTE else at


@subroutine
def _parse_integer(text: Any, at: int) -> tuple[int, int, bool]:
    """Return the offset after a number, its value, and whether it is an integer that fits into a slot."""
    is_negative = text[at] == MINUS
    if is_negative:
        at += 1
    first = at
    value = 0
    while ZERO <= text[at] <= NINE:
        value = 10 * value + text[at] - ZERO
        at += 1
    length = at - first
    is_integer = 0 < length < 20 and value >= 0 and not (length > 1 and text[first] == ZERO)
    byte = text[at]
    is_float = byte in (DOT, UPPER_E, LOWER_E)
    return at, -value if is_negative else value, is_integer and not is_float
