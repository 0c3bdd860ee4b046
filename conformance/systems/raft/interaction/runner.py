"""The entry point of `kubeproof interaction`: runs one of etcd-io/raft's datadriven test files against impl/raft.

A file is a list of directives, each a command with its expected output. The first known command selects the suite. Outputs are
compared byte for byte, and the first mismatch is reported with a diff. With `--rewrite`, the expected outputs in the file are
replaced by the actual ones.
"""

import difflib
import re
import time
from codecs import BOM_UTF8
from collections.abc import Callable, Iterator
from types import TracebackType

from kubeproof.conformance.run.disk.files import read_small, write_atomically
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.raft import InteractionDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.systems.raft.interaction import confchange_suite, quorum_suite
from kubeproof.conformance.systems.raft.interaction.commands import COMMANDS, InteractionSuite
from kubeproof.conformance.systems.raft.interaction.confchange_suite import ConfChangeSuite
from kubeproof.conformance.systems.raft.interaction.datadriven import (
    SEPARATOR,
    BadDirective,
    Directive,
    MalformedFile,
    parse,
    split_lines,
)
from kubeproof.conformance.systems.raft.interaction.quorum_suite import QuorumSuite
from kubeproof.impl.raft.errors import RaftError, RaftPanic

KIND = "interaction"
EXPECTED_OUTPUT = "ExpectedOutput"
NO_PANIC = "NoPanic"
PROPERTIES = (EXPECTED_OUTPUT, NO_PANIC)

MAX_FILE_BYTES = 4 * 2**20
MAX_DIFF_LINES = 5000
"""Longer outputs are not diffed, as that could take minutes. The message names the first difference in any case."""

_BLANK_LINE = re.compile(r"^[\t ]*\n", re.MULTILINE)

Handler = Callable[[Directive], str]


class FailedDirective(Exception):
    """A directive with unexpected output, or in which the reference failed."""

    def __init__(self, property_id: str, directive: Directive, what: str, diff: str = "") -> None:
        super().__init__(f"{directive.command}: {what}")
        self.property = property_id
        self.line = directive.line
        self.diff = diff


def run_file(path: str, limits: Limits, rewrite: bool = False) -> Result:
    """Run the file's directives until one fails. With `rewrite`, first replace the expected output by the actual one."""
    started = time.perf_counter()
    account = Account(outside={EXPECTED_OUTPUT: "--rewrite has replaced the expected output"} if rewrite else {})
    details = InteractionDetails(0, 0, None, line=None)
    try:
        if rewrite:
            rewrite_file(path, limits)
        _run(path, limits, details)
    except FailedDirective as error:
        account.findings.append(Finding(error.property, f"{path}:{error.line}: {error}", step=error.line))
        details = InteractionDetails(details.directives, 1, error.diff or None, line=error.line)
    except InvalidInput as error:
        details.line = error.line
        details |= Details(properties={}, not_judged=dict.fromkeys(PROPERTIES, str(error)))
        return error.make_result(path, KIND, details, seconds=time.perf_counter() - started)
    except LimitReached as limit:
        account.gaps.append(limit.make_gap(PROPERTIES))
    if details.directives:
        account.checked += [name for name in PROPERTIES if name not in account.outside]
    return decide(account).make_result(path, KIND, details, seconds=time.perf_counter() - started)


def rewrite_file(path: str, limits: Limits) -> None:
    """Replace the expected output in the file by the reference's output. Review it before use.

    Raises InvalidInput, LimitReached, or FailedDirective if the reference fails.
    """
    text = _read(path)
    lines = split_lines(text)
    written: list[str] = []
    end = 0
    for directive, actual in _run_directives(path, text, limits, InteractionDetails(0, 0, None)):
        written += lines[end : directive.input_end] + _format_expectation(actual)
        end = directive.end
    written += lines[end:]
    while written and not written[-1]:
        written.pop()
    with write_atomically(path, path) as file:
        file.write("".join(f"{line}\n" for line in written).encode())


def _format_expectation(actual: str) -> list[str]:
    """Return the lines that state this output in a test file: the separator, the output and a blank line."""
    lines = split_lines(actual)
    if _BLANK_LINE.search(actual):
        return [SEPARATOR, SEPARATOR, *lines, SEPARATOR, SEPARATOR, ""]
    return [SEPARATOR, *lines, ""]


def _run(path: str, limits: Limits, progress: InteractionDetails) -> None:
    for directive, actual in _run_directives(path, _read(path), limits, progress):
        if actual != directive.expected:
            raise _explain_difference(path, directive, actual)


def _run_directives(path: str, text: str, limits: Limits, progress: InteractionDetails) -> Iterator[tuple[Directive, str]]:
    """Yield each directive with the reference's output, which ends with a newline unless it is empty."""
    try:
        directives = parse(text)
    except MalformedFile as error:
        raise InvalidInput(path, error.line, str(error)) from None
    handler = _choose_suite(path, directives, limits)
    for directive in directives:
        limits.check()
        progress.directives += 1
        actual = _run_directive(path, handler, directive)
        if actual and not actual.endswith("\n"):
            actual += "\n"
        yield directive, actual


def _run_directive(path: str, handler: Handler, directive: Directive) -> str:
    try:
        return handler(directive)
    except BadDirective as error:
        raise InvalidInput(path, directive.line, f"{directive.command[:60]}: {error}") from None
    except (RaftPanic, RaftError, ValueError) as error:  # The reference raises these where the original panics or fails.
        if not _is_raised_by_reference(error.__traceback__):
            raise
        message = " ".join(str(error).split())[:300]
        raise FailedDirective(NO_PANIC, directive, f"the reference failed: {type(error).__name__}: {message}") from error


def _is_raised_by_reference(traceback: TracebackType | None) -> bool:
    while traceback is not None:
        if str(traceback.tb_frame.f_globals.get("__name__")).startswith("kubeproof.impl."):
            return True
        traceback = traceback.tb_next
    return False


def _choose_suite(path: str, directives: list[Directive], limits: Limits) -> Handler:
    """Return the handler of the suite to which the first known command belongs."""
    for directive in directives:
        if directive.command in COMMANDS:
            return InteractionSuite(limits).handle
        if directive.command in confchange_suite.COMMANDS:
            return ConfChangeSuite().handle
        if directive.command in quorum_suite.COMMANDS:
            return QuorumSuite().handle
    if not directives:
        raise InvalidInput(path, None, "the file contains no directive")
    raise InvalidInput(path, directives[0].line, "expected a test file of etcd-io/raft, with commands such as add-nodes")


def _read(path: str) -> str:
    """Return the file's text. Raises InvalidInput if it cannot be read, is too large or is not text."""
    try:
        data = read_small(path, MAX_FILE_BYTES)
    except (OSError, ValueError) as error:
        raise InvalidInput(path, None, f"cannot be read: {getattr(error, 'strerror', None) or error}") from None
    data = data.removeprefix(BOM_UTF8)
    try:
        text = data.decode("utf-8")
    except UnicodeDecodeError as error:
        raise InvalidInput(path, _find_line_number(data, error.start), f"byte {data[error.start]:#04x} is not UTF-8") from None
    if (at := data.find(b"\0")) >= 0:
        raise InvalidInput(path, _find_line_number(data, at), "expected text, found a NUL byte")
    return text


def _find_line_number(data: bytes, at: int) -> int:
    return data.count(b"\n", 0, at) + 1


def _explain_difference(path: str, directive: Directive, actual: str) -> FailedDirective:
    expected_lines = split_lines(directive.expected)
    actual_lines = split_lines(actual)
    same = sum(1 for _ in _take_common_prefix(expected_lines, actual_lines))
    what = f"output line {same + 1}: expected {_quote_line(expected_lines, same)}, got {_quote_line(actual_lines, same)}"
    if max(len(expected_lines), len(actual_lines)) > MAX_DIFF_LINES:
        return FailedDirective(EXPECTED_OUTPUT, directive, what)
    names = f"{path}:{directive.line} expected", f"{path}:{directive.line} actual"
    diff = difflib.unified_diff(expected_lines, actual_lines, *names, n=5, lineterm="")
    return FailedDirective(EXPECTED_OUTPUT, directive, what, "\n".join(diff) + "\n")


def _take_common_prefix(one: list[str], other: list[str]) -> Iterator[str]:
    for left, right in zip(one, other, strict=False):
        if left != right:
            return
        yield left


def _quote_line(lines: list[str], index: int) -> str:
    return ascii(lines[index][:200]) if index < len(lines) else "no more output"
