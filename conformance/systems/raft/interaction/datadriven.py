"""A parser for "datadriven" test files, which list directives: commands with arguments, input and expected output.

The format is that of github.com/cockroachdb/datadriven, which is used by etcd-io/raft's suites:

    # a comment
    command argument key=value key=(value, value)
    input, any number of lines
    ----
    expected output, up to a blank line

Expected output between two pairs of `----` lines may contain blank lines. A directive that ends in a backslash continues in the
next line. `subtest NAME` and `subtest end` enclose directives; they are checked here and otherwise have no effect.
"""

import re
from dataclasses import dataclass

SEPARATOR = "----"

_SPACES = re.compile(r"\s*")
_BLANKS = re.compile(r" *")
_COMMAND = re.compile(r"[^ ]+")
_KEY = re.compile(r"[^ =]+")
_VALUE = re.compile(r"[^ ]*")
_MARKS = re.compile(r"[(),]")

_TRUE = frozenset({"1", "t", "T", "TRUE", "true", "True"})
_FALSE = frozenset({"0", "f", "F", "FALSE", "false", "False"})


class MalformedFile(Exception):
    """The text is not in the datadriven format. `line` is 1-based."""

    def __init__(self, line: int, problem: str) -> None:
        super().__init__(problem)
        self.line = line


class BadDirective(Exception):
    """A command has invalid arguments or input."""


@dataclass(frozen=True, slots=True)
class Argument:
    """`key`, `key=value` or `key=(value, value)`. `key` alone has no values; `key=` and `key=()` have one empty value."""

    key: str
    values: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Directive:
    """A command. `line` is the 1-based line where it begins; `expected` is empty or ends with a newline.

    `input_end` and `end` are numbers of lines in the file: up to the separator, and up to where the next directive may begin.
    """

    line: int
    command: str
    arguments: tuple[Argument, ...]
    input: str
    expected: str
    input_end: int
    end: int

    def list_positional(self) -> list[str]:
        """Return the arguments that have no value."""
        return [argument.key for argument in self.arguments if not argument.values]

    def get_value(self, key: str) -> str:
        """Return the single value of the first argument called `key`."""
        for argument in self.arguments:
            if argument.key == key:
                if len(argument.values) != 1:
                    raise BadDirective(f"argument {_quote(key)} needs one value, has {len(argument.values)}")
                return argument.values[0]
        raise BadDirective(f"argument {_quote(key)} is missing")


def parse(text: str) -> list[Directive]:
    """Return all directives of a file. Raises MalformedFile if it is not in the format."""
    return _Reader(text).read_directives()


def split_lines(text: str) -> list[str]:
    """The lines without their ends (`\\n` or `\\r\\n`; no other character ends a line)."""
    lines = text.split("\n")
    if lines[-1] == "":
        lines.pop()
    return [line.removesuffix("\r") for line in lines]


def parse_line(line: str) -> tuple[str, tuple[Argument, ...]]:
    """Split a directive's line into its command and arguments. Raises ValueError with the column if it is malformed."""
    line = line.strip()
    command = _COMMAND.match(line)
    if command is None:
        return "", ()
    arguments = []
    at = _skip(_SPACES, line, command.end())
    while at < len(line):
        key = _KEY.match(line, at)
        if key is None:
            raise ValueError(f"column {at + 1}: expected an argument's name")
        values, at = _parse_values(line, key.end())
        arguments.append(Argument(key[0], values))
        at = _skip(_SPACES, line, at)
    return command[0], tuple(arguments)


def _parse_values(line: str, at: int) -> tuple[tuple[str, ...], int]:
    """Return the values after an argument's name that ends at `at`, and the position after them."""
    if not line.startswith("=", at):
        return (), at
    if line.startswith("(", at + 1):
        return _parse_list(line, at + 2)
    end = _skip(_VALUE, line, at + 1)
    return (line[at + 1 : end],), end


def _parse_list(line: str, at: int) -> tuple[tuple[str, ...], int]:
    """Parse the values up to the parenthesis that closes the one before `at`. Commas in nested parentheses do not count."""
    values = []
    depth = 1
    begin = at
    for mark in _MARKS.finditer(line, at):
        if mark[0] == "(":
            depth += 1
            continue
        if mark[0] == ")":
            depth -= 1
        if depth == 0:
            values.append(line[begin : mark.start()])
            return tuple(values), mark.end()
        if depth == 1 and mark[0] == ",":
            values.append(line[begin : mark.start()])
            begin = _skip(_BLANKS, line, mark.end())
    raise ValueError(f"column {at}: the parenthesis is not closed")


def _skip(pattern: re.Pattern[str], line: str, at: int) -> int:
    match = pattern.match(line, at)
    return at if match is None else match.end()


class _Reader:
    """Reads a file from top to bottom."""

    def __init__(self, text: str) -> None:
        self._lines = split_lines(text)
        self._next = 0
        self._subtests: list[tuple[str, int]] = []

    def read_directives(self) -> list[Directive]:
        found = []
        while self._next < len(self._lines):
            directive = self._read_directive()
            if directive is not None:
                found.append(directive)
        if self._subtests:
            name, line = self._subtests[-1]
            raise MalformedFile(line, f"subtest {_quote(name)} has no end")
        return found

    def _read_directive(self) -> Directive | None:
        """Read the next directive. Return None for a blank line, a comment, or the start or end of a subtest."""
        begin = self._next + 1
        parts = [self._take().strip()]
        if parts[0].startswith("#"):
            return None
        while parts[-1].endswith("\\") and self._next < len(self._lines):
            parts[-1] = parts[-1][:-1]
            parts.append(self._take().strip())
        try:
            command, arguments = parse_line(" ".join(parts))
        except ValueError as error:
            raise MalformedFile(begin, f"cannot parse the directive, {error}") from None
        if not command:
            return None
        if command == "subtest":
            self._track_subtest(begin, arguments)
            return None
        given = self._read_input()
        input_end = self._next
        return Directive(begin, command, arguments, given, self._read_expected(), input_end, self._next)

    def _track_subtest(self, line: int, arguments: tuple[Argument, ...]) -> None:
        names = [argument.key for argument in arguments]
        if names[:1] == ["end"]:
            if not self._subtests:
                raise MalformedFile(line, "subtest end without a beginning")
            name, _ = self._subtests.pop()
            if len(names) > 2 or names[1:] not in ([], [name]):
                raise MalformedFile(line, f"expected the end of subtest {_quote(name)}")
            return
        parent = f"{self._subtests[-1][0]}/" if self._subtests else ""
        if len(names) != 1 or not names[0].startswith(parent):
            raise MalformedFile(line, f"expected one name of a subtest, beginning with {_quote(parent)}")
        self._subtests.append((names[0], line))

    def _read_input(self) -> str:
        """Read everything before the separator, which is not consumed."""
        begin = self._next
        while self._next < len(self._lines) and self._lines[self._next] != SEPARATOR:
            self._next += 1
        return "\n".join(self._lines[begin : self._next]).strip()

    def _read_expected(self) -> str:
        """Read the expected output after the separator, through the next blank line. It is empty at the end of the file."""
        if self._next == len(self._lines):
            return ""
        self._next += 1
        if self._lines[self._next : self._next + 1] == [SEPARATOR]:
            self._next += 1
            return self._read_expected_with_blank_lines()
        begin = self._next
        while self._next < len(self._lines) and self._lines[self._next].strip():
            self._next += 1
        expected = self._lines[begin : self._next]
        self._next = min(self._next + 1, len(self._lines))
        return _join_lines(expected)

    def _read_expected_with_blank_lines(self) -> str:
        begin = self._next
        while self._next < len(self._lines) and self._lines[self._next : self._next + 2] != [SEPARATOR, SEPARATOR]:
            self._next += 1
        expected = self._lines[begin : self._next]
        self._next = min(self._next + 2, len(self._lines))
        if self._next < len(self._lines) and self._take() != "":
            raise MalformedFile(self._next, f"expected a blank line after the second pair of {SEPARATOR}")
        return _join_lines(expected)

    def _take(self) -> str:
        self._next += 1
        return self._lines[self._next - 1]


def _join_lines(lines: list[str]) -> str:
    return "".join(f"{line}\n" for line in lines)


def scan_unsigned(text: str) -> int:
    """Parse an integer from 0 to 2**64-1, like Go's ParseUint. Raises BadDirective for anything else."""
    if text.isascii() and text.isdigit() and len(text) <= 40 and int(text) < 2**64:
        return int(text)
    raise BadDirective(f"expected an integer from 0 to 2**64-1, got {_quote(text)}")


def scan_signed(text: str) -> int:
    """Parse an integer from -2**63 to 2**63-1, like Go's ParseInt. Raises BadDirective for anything else."""
    digits = text[1:] if text[:1] in ("+", "-") else text
    if digits.isascii() and digits.isdigit() and len(digits) <= 40 and -(2**63) <= int(text) < 2**63:
        return int(text)
    raise BadDirective(f"expected an integer from -2**63 to 2**63-1, got {_quote(text)}")


def parse_bool(text: str) -> bool | None:
    """Parse a boolean like Go's ParseBool. Return None for anything else."""
    if text in _TRUE:
        return True
    if text in _FALSE:
        return False
    return None


def scan_bool(text: str) -> bool:
    """Like parse_bool, but raises BadDirective for anything else."""
    value = parse_bool(text)
    if value is None:
        raise BadDirective(f"expected true or false, got {_quote(text)}")
    return value


def _quote(text: str) -> str:
    """Quote text from the file for an error message, shortened to one line."""
    return ascii(text if len(text) <= 60 else text[:57] + "...")
