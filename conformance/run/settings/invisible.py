"""Finds the characters that break a file although no editor draws them: no-break spaces and control characters.

A text that is copied from a web page or a chat often has no-break spaces. Parsers then complain about something that looks right.
"""

import re

NO_BREAK_SPACE = "a no-break space (U+00A0), which only looks like a space"
REPLACE_IT = f"expected a plain space, got {NO_BREAK_SPACE}"
_AROUND_KEY = re.compile(r"""(?:^|[{,])[ \t-]{0,200}(?:[\w."'/-]{1,320} ?[:=]? ?)?\xa0""")
_CONTROL = re.compile(r"[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x84\x86-\x9f\ufffe\uffff]")
_UNDECODABLE = re.compile(r"[\ud800-\udfff]")
_COMMENT = re.compile(r"(?<!\S)#.*")
_LINES_BEFORE = 2
"""A parser of YAML notices that a key lacks its colon only when it has reached the next one."""


def has_no_break_space(text: str) -> bool:
    """Whether a line, a key or a value has a no-break space in its indentation, or after what looks like a key."""
    return "\xa0" in text and bool(_AROUND_KEY.search(text))


def find_no_break_space(text: bytes, error_line: int | None) -> int | None:
    """Return the line whose no-break space may have caused a syntax error."""
    lines = text.decode(errors="replace").split("\n")[: error_line or 0]
    near = range(len(lines), max(0, len(lines) - _LINES_BEFORE - 1), -1)
    return next((number for number in near if has_no_break_space(lines[number - 1])), None)


def find_undecodable(text: str) -> int | None:
    """Return the first line of a YAML text in which decoding has escaped a byte. A comment may have any encoding."""
    if text.isascii() or not _UNDECODABLE.search(text):
        return None
    text = _COMMENT.sub("", text)
    found = _UNDECODABLE.search(text)
    return text.count("\n", 0, found.start()) + 1 if found else None


def find_control_character(text: bytes) -> tuple[int, str] | None:
    """Return the first line of a text in UTF-8 with a character that YAML forbids, and what is wrong with it."""
    decoded = text.decode(errors="replace")
    found = None if text.startswith((b"\xff\xfe", b"\xfe\xff")) else _CONTROL.search(decoded)
    if found is None:
        return None
    name = "a NUL byte" if found[0] == "\0" else f"the control character U+{ord(found[0]):04X}"
    return decoded.count("\n", 0, found.start()) + 1, f"found {name}, which YAML forbids"
