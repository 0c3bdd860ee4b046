"""Captures what a foreign program prints, in a bounded amount of memory and with no file.

A program in a hot loop prints hundreds of megabytes in a few seconds. Of a server, only the end is of use, since it says why
the server has exited. Of an answer such as that to `--version`, only the start is.
"""

import os
import select
import signal
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from threading import Lock, Thread

from kubeproof.conformance.run.process.children import Watchdog
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.process.orphans import signal_group

BYTES_MAX = 8 << 20
_PIPE_BYTES_MAX = 1 << 20
_FILLER = b"\0"
_DISCARD = "/bin/sh", "-c", "exec 3<&0; cat <&3 &"
"""A shell would give a background job an empty input, unless it comes from another descriptor."""


def read_answer(command: Sequence[str], environment: Mapping[str, str], limit_s: float) -> bytes:
    """Return the start of a command's standard output, and end the command. Raises OSError and TimeoutExpired."""
    null = subprocess.DEVNULL
    with ExitStack() as stack:
        with defer_signals():  # An interruption within Popen would lose a program that already runs.
            run = subprocess.Popen(
                command, env=environment, stdin=null, stdout=subprocess.PIPE, stderr=null, start_new_session=True
            )
            stack.enter_context(run)
            stack.callback(signal_group, run.pid, signal.SIGKILL)
            stack.callback(Watchdog(run.pid).close)
        assert run.stdout
        poll = select.poll()
        poll.register(run.stdout, select.POLLIN)
        deadline = time.monotonic() + limit_s
        answer = bytearray()
        while len(answer) < BYTES_MAX:
            left_s = deadline - time.monotonic()
            if left_s <= 0 or not poll.poll(left_s * 1000):
                raise subprocess.TimeoutExpired(command, limit_s)
            block = os.read(run.stdout.fileno(), BYTES_MAX - len(answer))
            if not block:
                break
            answer += block
        return bytes(answer)


class ProgramLog:
    """The last BYTES_MAX bytes that the processes of one program have printed, one process after the other."""

    def __init__(self) -> None:
        self._content = bytearray()
        self._dropped = 0
        self._latest_start = 0
        self._pipe: int | None = None
        self._is_abandoned = False
        self._lock = Lock()

    @contextmanager
    def open_pipe(self) -> Iterator[int]:
        """Return the descriptor for the output of a process, which must be started in the block."""
        self._latest_start = self.tell()
        self._pipe, writer = os.pipe()
        os.set_blocking(self._pipe, False)
        Thread(target=self._copy, args=(self._pipe,), daemon=True).start()
        try:
            yield writer
        finally:
            os.close(writer)

    def tell(self) -> int:
        """Return the offset of what is logged next."""
        with self._lock:
            self._catch_up()
            return self._dropped + len(self._content)

    def read(self, start: int = 0) -> bytes:
        """Return what is kept of the log, from an offset on."""
        with self._lock:
            self._catch_up()
            return bytes(self._content[max(0, start - self._dropped) :])

    def read_latest(self) -> str:
        """Return what is kept of the output of the latest process."""
        return self.read(self._latest_start).decode(errors="replace")

    @contextmanager
    def block(self) -> Iterator[None]:
        """Keep the pipe full, so that each thread of the process stops when it logs. This needs Linux.

        Readers wait for the end of the block, so it must neither read the log nor wait for a thread that does.
        """
        with self._lock:
            if self._pipe is not None:
                # Our own opening of the pipe can be nonblocking, while that of the process blocks.
                with open(os.open(f"/proc/self/fd/{self._pipe}", os.O_WRONLY | os.O_NONBLOCK), "wb", buffering=0) as pipe:
                    while pipe.write(_FILLER * select.PIPE_BUF) or pipe.write(_FILLER):
                        pass
            yield

    def abandon(self) -> None:
        """Let the processes that still have the pipe outlive us. `cat` discards their output, or else SIGPIPE would end them."""
        with defer_signals(), self._lock:
            self._catch_up()
            if self._pipe is not None and not self._drain(self._pipe):
                os.set_blocking(self._pipe, True)
                null = subprocess.DEVNULL
                subprocess.call(_DISCARD, stdin=self._pipe, stdout=null, stderr=null, cwd="/", start_new_session=True)
            self._pipe = None
            self._is_abandoned = True

    def _catch_up(self) -> None:
        if self._pipe is not None:
            self._drain(self._pipe)

    def _copy(self, pipe: int) -> None:
        poll = select.poll()
        poll.register(pipe, select.POLLIN)
        while poll.poll():
            with self._lock:
                if self._is_abandoned or self._drain(pipe):
                    if self._pipe == pipe:
                        self._pipe = None
                    os.close(pipe)
                    return

    def _drain(self, pipe: int) -> bool:
        """Take what is in a pipe, and return whether it has ended. It reads once, since a flood would never leave it empty."""
        with suppress(BlockingIOError):
            block = os.read(pipe, _PIPE_BYTES_MAX)
            self._content += block.replace(_FILLER, b"")
            surplus = max(0, len(self._content) - BYTES_MAX)
            del self._content[:surplus]
            self._dropped += surplus
            return not block
        return False
