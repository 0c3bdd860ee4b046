"""Byte strings as Go's `%q` prints them: the format of payloads in etcd's log lines and descriptions of entries."""

_ESCAPES = {"\a": r"\a", "\b": r"\b", "\f": r"\f", "\n": r"\n", "\r": r"\r", "\t": r"\t", "\v": r"\v", "\\": r"\\", '"': r"\""}


def go_quote(data: bytes) -> str:
    """`data` in double quotes: printable UTF-8 as it is, everything else escaped."""
    return '"' + "".join(map(_escape, data.decode("utf-8", "surrogateescape"))) + '"'


def _escape(char: str) -> str:
    if char in _ESCAPES:
        return _ESCAPES[char]
    if char.isprintable():
        return char
    code = ord(char)
    if 0xDC80 <= code <= 0xDCFF:  # a byte that is not UTF-8
        return f"\\x{code - 0xDC00:02x}"
    if code < 0x80:
        return f"\\x{code:02x}"
    return f"\\u{code:04x}" if code < 0x10000 else f"\\U{code:08x}"
