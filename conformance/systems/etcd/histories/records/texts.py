"""Scanning and interning of strings for the compiled JSON parser (decoding.py).

Equal strings get the same number, and the empty string has 0. So the compiled checks of etcd's histories compare keys and
values as integers. Strings are scanned, hashed and compared eight bytes at a time, and found by a hash table with linear
probing. Those with escapes take a slower path (`unescape`).
"""

from typing import Any, NamedTuple

import numpy as np

from kubeproof.conformance.systems.etcd.histories.records.words import compiled, count_trailing_zero_bytes, load_word, subroutine

_ONES = np.uint64(0x0101010101010101)
_HIGH = np.uint64(0x8080808080808080)
_QUOTES, _BACKSLASHES, _SPACES = (np.uint64(byte * 0x0101010101010101) for byte in b'"\\ ')
_FACTOR = np.uint64(0x9E3779B97F4A7C15)
_HALF = np.uint64(32)
_EMPTY = np.uint64(0)
_LOWER_HALF = np.uint64(0xFFFFFFFF)
_QUOTE, _BACKSLASH, _UNICODE = b'"\\u'
_ESCAPES = np.frombuffer(b'"\\/bfnrt', np.uint8)
_MEANINGS = np.frombuffer(b'"\\/\b\f\n\r\t', np.uint8)
_FIRST_BYTES = np.array([(1 << 8 * count) - 1 for count in range(9)], np.uint64)
"""For each count from 0 to 8, the mask of that many first bytes of a word."""


class Texts(NamedTuple):
    """The interned strings. `words` has the length of each, followed by its bytes, padded with zeros to whole words.

    The number of a string is the index of its length. An entry of the hash `table` has the high half of the digest, and the
    number. `used` counts the strings and the words.
    """

    table: Any
    words: Any
    used: Any

    def sort_numbers(self, numbers: Any) -> Any:
        """Sort the numbers of strings by the strings that they stand for."""
        return sorted(numbers.tolist(), key=self.get_bytes)

    def get_bytes(self, number: int) -> bytes:
        """Return a string in UTF-8."""
        length = int(self.words[number])
        return bytes(self.words[number + 1 : number + 2 + length // 8].tobytes()[:length])


def allocate_texts(count: int, words: int) -> Texts:
    """Return a table that has only the empty string, with capacity for `count` others in this many `words`."""
    return Texts(np.zeros(1 << (2 * count).bit_length(), np.uint64), np.zeros(words, np.uint64), np.array([1, 1]))


def grow_texts(texts: Texts, words: int) -> Texts:
    """Return a copy with at least twice the capacity, plus that for one string of this many `words`."""
    more = allocate_texts(len(texts.table), 2 * len(texts.words) + words)
    more.words[: len(texts.words)] = texts.words
    more.used[:] = texts.used
    rehash(more)
    return more


@compiled
def rehash(texts: Texts) -> None:
    """Insert all stored strings into the hash table, which must be empty."""
    number = 1
    mask = len(texts.table) - 1
    while number < texts.used[1]:
        length: Any = np.int64(texts.words[number])
        digest = _EMPTY
        for at in range(number + 1, number + 1 + length // 8):
            digest = _mix(digest ^ texts.words[at])
        digest = _mix(digest ^ (texts.words[number + 1 + length // 8] if length % 8 else _EMPTY))
        slot = np.int64(digest & _LOWER_HALF) & mask
        while texts.table[slot]:
            slot = (slot + 1) & mask
        texts.table[slot] = digest & ~_LOWER_HALF | np.uint64(number)
        number += 1 + (length + 7) // 8


@compiled
def intern_bytes(texts: Texts, text: Any, length: int) -> int:
    """Intern the first `length` bytes of `text`, and return their number."""
    digest = _EMPTY
    for at in range(0, length - 7, 8):
        digest = _mix(digest ^ load_word(text, at))
    digest = _mix(digest ^ (load_word(text, length // 8 * 8) & _FIRST_BYTES[length % 8]))
    return intern_hashed(texts, text, 0, length, digest)


@subroutine
def _mix(digest: Any) -> Any:
    digest *= _FACTOR
    return digest ^ (digest >> _HALF)


@subroutine
def scan_string(text: Any, at: int) -> tuple[int, Any]:
    """Scan a string up to the first quotation mark, backslash or control character. Returns that offset, and the digest."""
    digest = _EMPTY
    while True:
        part = load_word(text, at)
        quotes = part ^ _QUOTES
        backslashes = part ^ _BACKSLASHES
        # `(x - _ONES) & ~x & _HIGH` marks the first zero byte of x. With `_SPACES`, it marks the first byte below a space.
        ends = ((quotes - _ONES) & ~quotes | (backslashes - _ONES) & ~backslashes | (part - _SPACES) & ~part) & _HIGH
        if ends:
            count = count_trailing_zero_bytes(ends)
            return at + count, _mix(digest ^ (part & _FIRST_BYTES[count]))
        digest = _mix(digest ^ part)
        at += 8


@subroutine
def intern_hashed(texts: Texts, text: Any, at: int, length: int, digest: Any) -> int:
    """Intern a string whose digest is known. Returns its number, or -1 if it is new and the table is full."""
    if length == 0:
        return 0
    mask = len(texts.table) - 1
    slot = np.int64(digest & _LOWER_HALF) & mask
    entry = texts.table[slot]
    while entry:
        if (entry ^ digest) <= _LOWER_HALF:  # The high halves of the digests are equal.
            number: Any = np.int64(entry & _LOWER_HALF)
            if _is_text(texts.words, number, text, at, length):
                return number
        slot = (slot + 1) & mask
        entry = texts.table[slot]
    count, number = texts.used
    if 2 * count > mask or number + 2 + length // 8 > len(texts.words):
        return -1
    texts.table[slot] = digest & ~_LOWER_HALF | np.uint64(number)
    texts.words[number] = length
    texts.used[0] = count + 1
    texts.used[1] = number + 1 + (length + 7) // 8
    slot = number + 1
    while length > 0:
        texts.words[slot] = load_word(text, at) & _FIRST_BYTES[min(8, length)]
        slot = slot + 1
        at = at + 8
        length = length - 8
    return number


@subroutine
def _is_text(words: Any, number: int, text: Any, at: int, length: int) -> bool:
    if words[number] != np.uint64(length):
        return False
    while length > 0:
        number += 1
        if words[number] != load_word(text, at) & _FIRST_BYTES[min(8, length)]:
            return False
        at = at + 8
        length = length - 8
    return True


@subroutine
def unescape(text: Any, at: int, plain: Any) -> tuple[int, int]:
    """Copy a string to `plain` with its escapes resolved. Returns the offset at which it has stopped, and the length.

    If there is no quotation mark at that offset, the string is incomplete or unsupported.
    """
    length = 0
    while text[at] >= 32 and text[at] != _QUOTE:
        byte = text[at]
        if byte != _BACKSLASH:
            plain[length] = byte
            at = at + 1
            length = length + 1
            continue
        byte = text[at + 1]
        if byte == _UNICODE:
            code = _parse_hex(text, at + 2)
            if code < 0 or 0xD800 <= code < 0xE000:  # Surrogate pairs are left to msgspec.
                return at, length
            length = _encode(code, plain, length)
            at += 6
            continue
        for number in range(len(_ESCAPES)):
            if byte == _ESCAPES[number]:
                plain[length] = _MEANINGS[number]
                length += 1
                break
        else:
            return at, length
        at += 2
    return at, length


@subroutine
def _parse_hex(text: Any, at: int) -> int:
    """Return the value of four hexadecimal digits, or -1 if they are invalid."""
    code = 0
    for index in range(at, at + 4):
        byte: Any = np.int64(text[index])
        digit = byte - 48 if byte < 58 else (byte | 32) - 87
        if not 0 <= digit < 16 or (byte > 57 and digit < 10):
            return -1
        code = 16 * code + digit
    return code


@subroutine
def _encode(code: int, plain: Any, length: int) -> int:
    """Append a character in UTF-8, and return the new length."""
    if code < 0x80:
        plain[length] = code
        return length + 1
    if code < 0x800:
        plain[length] = 0xC0 | code >> 6
    else:
        plain[length] = 0xE0 | code >> 12
        length += 1
        plain[length] = 0x80 | code >> 6 & 0x3F
    plain[length + 1] = 0x80 | code & 0x3F
    return length + 2
