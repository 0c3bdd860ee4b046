"""Splits an expression into tokens, and reads the values of literals (cel-spec, doc/langdef.md, "Syntax")."""

import re
from typing import NamedTuple

from kubeproof.impl.apiserver.cel.syntax import CompileError
from kubeproof.impl.apiserver.cel.values import Uint

CONSTANTS = {"true": True, "false": False, "null": None}
END = "end"

_TOKEN = re.compile(
    r"""
    (?P<space> [ \t\r\n\f]+ | //[^\n]* )
  | (?P<string>
        (?: [bB]?[rR] | [rR][bB] ) (?: \"{3}.*?\"{3} | '{3}.*?'{3} | "[^"\r\n]*" | '[^'\r\n]*' )
      | [bB]? (?: \"{3}(?:\\.|[^\\])*?\"{3} | '{3}(?:\\.|[^\\])*?'{3} | "(?:\\.|[^\\"\r\n])*" | '(?:\\.|[^\\'\r\n])*' ) )
  | (?P<double> \d*\.\d+ (?:[eE][+-]?\d+)? | \d+[eE][+-]?\d+ )
  | (?P<uint> (?: 0[xX][\da-fA-F]+ | \d+ ) [uU] )
  | (?P<int> 0[xX][\da-fA-F]+ | \d+ )
  | (?P<symbol> (?:in|true|false|null)\b | [=!<>]= | && | \|\| | [-+*/%!<>?:.,()\[\]{}] )
  | (?P<name> \w+ )
  | (?P<quoted_name> `[\w./ -]+` )
    """,
    re.VERBOSE | re.DOTALL | re.ASCII,
)
_ESCAPE = re.compile(r"(\\(?:[0-3][0-7]{2}|[xX][\da-fA-F]{2}|u[\da-fA-F]{4}|U[\da-fA-F]{8}|.))", re.DOTALL | re.ASCII)
_ESCAPED = dict(zip("abfnrtv\\\"'`?", "\a\b\f\n\r\t\v\\\"'`?", strict=True))
_SURROGATES = range(0xD800, 0xE000)


class Token(NamedTuple):
    """The kind of an operator, a bracket or a keyword is its text."""

    kind: str
    text: str
    offset: int


def locate(source: str, offset: int, problem: str) -> CompileError:
    """Return an error that shows its place, in the form of cel-go."""
    start = source.rfind("\n", 0, offset) + 1
    line = source[start:].partition("\n")[0]
    number = source.count("\n", 0, start) + 1
    column = offset - start
    return CompileError(f"ERROR: <input>:{number}:{column + 1}: {problem}\n | {line}\n | {'.' * column}^")


def tokenize(source: str) -> list[Token]:
    """Return the tokens without spaces and comments. The last one is of the kind END. Raises CompileError."""
    tokens = []
    offset = 0
    while offset < len(source):
        match = _TOKEN.match(source, offset)
        if match is None:
            problem = "unterminated string literal" if source[offset] in "\"'" else f"unexpected character {source[offset]!r}"
            raise locate(source, offset, f"Syntax error: {problem}")
        if match.lastgroup != "space":
            tokens.append(Token(match[0] if match["symbol"] else str(match.lastgroup), match[0], offset))
        offset = match.end()
    return [*tokens, Token(END, "", offset)]


def read_number(token: Token, *, is_negative: bool) -> int | float:
    """Return the value of an int, a uint or a double. Raises ValueError."""
    sign = -1 if is_negative else 1
    if token.kind == "double":
        return sign * float(token.text)
    text = token.text.lower().removesuffix("u")
    digits = text.lstrip("0x")[:21] or "0"  # So many are too many, and Python refuses to convert thousands.
    number = sign * int(digits, 16 if "x" in text else 10)
    if token.kind == "uint" and number < 1 << 64:
        return Uint(number)
    if token.kind == "int" and -(1 << 63) <= number < 1 << 63:
        return number
    raise ValueError(f"invalid {token.kind} literal")


def read_string(token: Token) -> str | bytes:
    """Return the value of a string, or of bytes. Raises ValueError."""
    quoted = token.text.lstrip("bBrR")
    prefix = token.text.removesuffix(quoted).lower()
    quotes = 3 if quoted.startswith(('"""', "'''")) else 1
    text = re.sub(r"\r\n?", "\n", quoted[quotes:-quotes])
    pieces = [text] if "r" in prefix else _ESCAPE.split(text)  # Every second piece is an escape.
    is_bytes = "b" in prefix
    value = b"".join(_unescape(piece, is_bytes) if number % 2 else piece.encode() for number, piece in enumerate(pieces))
    return value if is_bytes else value.decode()


def _unescape(escape: str, is_bytes: bool) -> bytes:
    """A number stands for a byte in bytes, and for a code point in a string."""
    letter = escape[1]
    if letter in _ESCAPED:
        return _ESCAPED[letter].encode()
    if len(escape) == 2 or (is_bytes and letter in "uU"):
        raise ValueError(f"illegal escape sequence {escape}")
    code = int(escape[1:], 8) if letter.isdigit() else int(escape[2:], 16)
    if code in _SURROGATES or code > 0x10FFFF:
        raise ValueError(f"invalid code point {escape}")
    return bytes([code]) if is_bytes else chr(code).encode()
