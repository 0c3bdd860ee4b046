"""Runs a third-party Raft program as a child process, and exchanges lines with it over standard input and output.

This is the transport of the node protocol, below `conversation`. The program may hang, crash or flood its output. So all pipes
are non-blocking, each response has a time and a size limit, and an error quotes the end of the program's standard error. A
watchdog kills the program when kubeproof exits for any reason, since a program that hangs would not notice.
"""

import os
import select
import signal
import subprocess
import time
import weakref
from collections.abc import Sequence
from contextlib import suppress
from typing import IO

from kubeproof.conformance.run.process.children import Watchdog
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.process.orphans import signal_group
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.systems.raft.trace.violation import shortened

LINE_BYTES_MAX = 1 << 20
READ_BYTES = 1 << 16
STDERR_BYTES_MAX = 1 << 14
STOP_S = 1.0
EXPECTED_NODE = "expected a command, a checkout, or a name that `kubeproof adapters` lists"


class ProgramFailed(InvalidInput):
    """The program cannot be started, has ended, or has not responded as it must."""


class Process:
    """A started program. Every error is InvalidInput with the end of its standard error; only `stop` may follow.

    `where` is the program as the user has named it, `called` is the name that it reports.
    """

    def __init__(self, command: Sequence[str], where: str, answer_s: float) -> None:
        self.called = "the node"
        self._where = where
        self._answer_s = answer_s
        self._unread = bytearray()
        self._surplus: list[bytes] = []
        self._words = b""
        with defer_signals():  # An interruption within Popen would lose a node that already runs.
            try:
                self._child = subprocess.Popen(
                    command,
                    bufsize=0,
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=subprocess.PIPE,
                    start_new_session=True,
                )
            except OSError as problem:
                raise ProgramFailed(where, None, f"the node cannot be started: {problem.strerror}; {EXPECTED_NODE}") from problem
            self._stopping = weakref.finalize(self, _stop, self._child, Watchdog(self._child.pid), os.getpid())
        self._stdin, self._stdout, self._stderr = [pipe.fileno() for pipe in _get_pipes(self._child)]
        self._poll = select.poll()
        for pipe in (self._stdin, self._stdout, self._stderr):
            os.set_blocking(pipe, False)
        self._poll.register(self._stdout, select.POLLIN)
        self._poll.register(self._stderr, select.POLLIN)

    def exchange(self, lines: Sequence[bytes]) -> list[bytes]:
        """Send these lines without waiting in between, and return the response to each."""
        if self._poll.poll(0):
            self._surplus += self._read_lines()
        if self._surplus or self._unread:
            unexpected = b"".join([*self._surplus, self._unread])
            raise self.build_error(f"sent unexpected output: {format_line(unexpected)}")
        responses: list[bytes] = []
        unsent = memoryview(b"\n".join([*lines, b""]))
        deadline = time.monotonic() + self._answer_s
        # The first write usually takes all, which saves a poll.
        if unsent := self._send(unsent):
            self._poll.register(self._stdin, select.POLLOUT)
        # Write and read together, since the program may block on a full pipe before it has read all calls.
        while len(responses) < len(lines) or (unsent and len(responses) == len(lines)):
            left_s = deadline - time.monotonic()
            ready = self._poll.poll(max(0, left_s * 1000))
            if left_s <= 0 or not ready:
                raise self.build_error(f"did not respond within {self._answer_s:g} s")
            for pipe, _ in ready:
                if pipe == self._stdin:
                    if not (unsent := self._send(unsent)):
                        self._poll.unregister(self._stdin)
                elif pipe == self._stderr:
                    self._read_stderr()
                elif arrived := self._read_lines():
                    responses += arrived
                    deadline = time.monotonic() + self._answer_s
        self._surplus = responses[len(lines) :]
        return responses[: len(lines)]

    def stop(self) -> None:
        """Close the program's input, and kill the program if it does not exit by itself."""
        self._stopping()

    def build_error(self, problem: str) -> InvalidInput:
        """Make the error: the problem and the end of standard error."""
        deadline = time.monotonic() + 0.1
        while self._read_stderr() and time.monotonic() < deadline:
            pass
        last_error = _pick_error_line(self._words)
        return ProgramFailed(
            self._where, None, f"{self.called} {problem}" + (f"; standard error: {last_error}" if last_error else "")
        )

    def _send(self, unsent: memoryview) -> memoryview:
        try:
            return unsent[os.write(self._stdin, unsent) :]
        except BlockingIOError:  # A program that responds without reading leaves the pipe full.
            return unsent
        except BrokenPipeError:  # the end of the program is detected at its output
            return unsent[len(unsent) :]

    def _read_lines(self) -> list[bytes]:
        """Return the complete lines that have arrived."""
        try:
            arrived = os.read(self._stdout, READ_BYTES)
        except BlockingIOError:
            return []
        if not arrived:
            raise self.build_error(self._describe_exit())
        *whole, rest = arrived.split(b"\n")
        self._unread += whole[0] if whole else rest
        if len(self._unread) > LINE_BYTES_MAX:
            raise self.build_error(f"sent a line of more than {LINE_BYTES_MAX:,} bytes")
        if not whole:
            return []
        lines = [bytes(self._unread), *whole[1:]]
        self._unread = bytearray(rest)
        return lines

    def _read_stderr(self) -> bool:
        """Read standard error, and keep its end. Returns whether there may be more."""
        try:
            chunk = os.read(self._stderr, READ_BYTES)
        except BlockingIOError:
            return False
        if not chunk:
            with suppress(KeyError):
                self._poll.unregister(self._stderr)
        self._words = (self._words + chunk)[-STDERR_BYTES_MAX:]
        return bool(chunk)

    def _describe_exit(self) -> str:
        try:
            code = self._child.wait(STOP_S)
        except subprocess.TimeoutExpired:
            return "closed its output"
        return f"exited with code {code}" if code >= 0 else f"was killed by {signal.Signals(-code).name}"


def _stop(child: subprocess.Popen[bytes], watchdog: Watchdog, starter: int) -> None:
    """End the program and its watchdog. Does nothing in a process that was forked from the one that has started them."""
    if os.getpid() != starter:
        return
    stdin, stdout, stderr = _get_pipes(child)
    stdin.close()
    with suppress(subprocess.TimeoutExpired):
        child.wait(STOP_S)
    signal_group(child.pid, signal.SIGKILL)
    child.wait()
    stdout.close()
    stderr.close()
    watchdog.close()


def _get_pipes(child: subprocess.Popen[bytes]) -> tuple[IO[bytes], IO[bytes], IO[bytes]]:
    assert child.stdin is not None
    assert child.stdout is not None
    assert child.stderr is not None
    return child.stdin, child.stdout, child.stderr


def _pick_error_line(stderr: bytes) -> str:
    """Return the message of a panic, or else the last line."""
    lines = [line for line in stderr.splitlines() if line.strip()]
    panics = [line for line in lines if line.startswith(b"panic: ")]
    return format_line((panics or lines or [b""])[-1])


def format_line(line: bytes | bytearray) -> str:
    """Format a line for people, shortened if it is long."""
    return shortened(conceal_output(bytes(line[:READ_BYTES]).decode(errors="replace")).strip())
