"""The log of an etcd process that we run: what it shows of a moment, and why the process has exited.

The log goes through a pipe, and not to a file. So it still works when the member's files cannot be written, and a member can be
stopped at its next line (`Member.fail_writes`).
"""

import json
import os
import re
import select
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from threading import Lock, Thread

from kubeproof.conformance.run.text.credentials import conceal_output

MESSAGE_LENGTH_MAX = 500
_FILLER = b"\0"
_FATAL = re.compile(r'fatal error: |SIG[A-Z]+: |\{"level":"(fatal|panic)"|\S+ \S+ C \| ')
"""The starts of the lines with which Go's runtime, zap and the logger of etcd 3.4 end a process."""


class MemberLog:
    """The output of all processes of one member, one after the other."""

    def __init__(self) -> None:
        self._content = bytearray()
        self._latest_start = 0
        self._pipe: int | None = None
        self._lock = Lock()

    @contextmanager
    def open_pipe(self) -> Iterator[int]:
        """Return the descriptor for the output of a process, which must be started in the block."""
        self._latest_start = len(self.read())
        self._pipe, writer = os.pipe()
        os.set_blocking(self._pipe, False)
        Thread(target=self._copy, args=(self._pipe,), daemon=True).start()
        try:
            yield writer
        finally:
            os.close(writer)

    def read(self, start: int = 0) -> bytes:
        """Return what was logged so far, from an offset on."""
        with self._lock:
            if self._pipe is not None:
                self._drain(self._pipe)
            return bytes(self._content[start:])

    @contextmanager
    def block(self) -> Iterator[None]:
        """Keep the pipe full, so that each thread of the process stops when it logs. This needs Linux."""
        with self._lock:
            if self._pipe is not None:
                # Our own opening of the pipe can be nonblocking, while that of the process blocks.
                with open(os.open(f"/proc/self/fd/{self._pipe}", os.O_WRONLY | os.O_NONBLOCK), "wb", buffering=0) as pipe:
                    while pipe.write(_FILLER * select.PIPE_BUF) or pipe.write(_FILLER):
                        pass
            yield

    def explain_exit(self) -> str:
        """Return the panic or the fatal error of the latest process, or else its last line."""
        return find_last_words(self.read(self._latest_start).decode(errors="replace"))

    def _copy(self, pipe: int) -> None:
        poll = select.poll()
        poll.register(pipe, select.POLLIN)
        while poll.poll():
            with self._lock:
                if self._drain(pipe):
                    if self._pipe == pipe:
                        self._pipe = None
                    os.close(pipe)
                    return

    def _drain(self, pipe: int) -> bool:
        """Take what is in a pipe, and return whether it has ended."""
        with suppress(BlockingIOError):
            while block := os.read(pipe, 1 << 16):
                self._content += block.replace(_FILLER, b"")
            return True
        return False


def find_last_words(log: str) -> str:
    """Return the line that says why a process has exited. Go prints its stacks and registers after that line."""
    lines = [line for line in log.splitlines() if line.strip()]
    causes = [line for line in lines if line.startswith("panic: ")] or [line for line in lines if _FATAL.match(line)]
    return conceal_output(_extract_message((causes or lines[-1:] or ["its log is empty"])[0]))[:MESSAGE_LENGTH_MAX]


def _extract_message(line: str) -> str:
    """Return the message of a line with its error. Lines are JSON, except those of Go's runtime and of etcd 3.4."""
    try:
        entry = json.loads(line)
        return f"{entry['msg']}: {entry['error']}" if "error" in entry else str(entry["msg"])
    except ValueError, TypeError, KeyError:
        return line
