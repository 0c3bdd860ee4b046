"""Starts the operator's command, and manages it together with all its descendants.

The command may be a wrapper such as `go run` or a shell script, so the real operator can be a grandchild or a daemon. A crash
or a pause must hit all of them, and none may outlive the test. `ProcessTree` finds them by session, by parent, and by a marker
in their environment. It also collects their output and processor time. A `Guard` kills them if the harness itself dies.
"""

from __future__ import annotations  # The method `signal` hides that module from annotations.

import asyncio
import os
import shutil
import signal
import tempfile
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import psutil

from kubeproof.conformance.operators.harness.sandbox.activity import filter_processes, read_latest_pid
from kubeproof.conformance.operators.harness.sandbox.environment import Launch
from kubeproof.conformance.operators.harness.sandbox.last_error import GO_CRASH, find_last_error
from kubeproof.conformance.operators.harness.sandbox.pod import Host
from kubeproof.conformance.run.disk.outputs import find_scratch_parent
from kubeproof.conformance.run.process.children import Watchdog
from kubeproof.conformance.run.process.orphans import MARKER
from kubeproof.conformance.run.results.result import InvalidInput

LINE_MAX = 4000
"""Characters of a line of output that are kept."""
PROBED_MAX = 200
"""Up to so many new ids are probed one by one, which is faster than listing all processes."""
DEATH_S = 10
"""How long a killed process may take to close its ports."""


class Guard(Watchdog):
    """A watchdog with a private `folder`."""

    def __init__(self) -> None:
        # The folder for evidence is sent to the user after each remote task, and deleted. This one has keys, and must last.
        self.folder = Path(tempfile.mkdtemp(prefix="kubeproof-", dir=find_scratch_parent()))
        super().__init__(folder=self.folder)

    def close(self) -> None:
        """Remove the folder, and end the watchdog."""
        shutil.rmtree(self.folder, ignore_errors=True)
        super().close()


class ProcessTree:
    """A command in a session of its own. `on_line` gets each line of its output. Raises InvalidInput if it cannot run."""

    def __init__(
        self, started: Launch, directory: str | None, host: Host, guarded: Guard, on_line: Callable[[str], None]
    ) -> None:
        self.host = host
        self._guard = guarded
        self._marker = started.environment[MARKER]
        self._on_line = on_line
        self._others = set(psutil.pids())
        self._newest_pids = deque[int](maxlen=4)
        self._partial = b""
        self._last = deque[str](maxlen=200)
        self._crash: list[str] = []
        """The first line of a crash in Go. The stacks of all goroutines may follow it, which are more than is kept."""
        readable, writable = os.pipe()
        try:
            self._process = host.start(started.command, started.environment, directory, writable)
        except (OSError, ValueError) as error:
            os.close(readable)
            raise InvalidInput(started.command[0], None, f"cannot run the command: {getattr(error, 'strerror', error)}") from None
        finally:
            os.close(writable)
        self.pids = {self._process.pid}
        guarded.watch(self._process.pid)
        self._output = os.fdopen(readable, "rb", buffering=0)
        self._loop = asyncio.get_running_loop()
        os.set_blocking(self._output.fileno(), False)
        self._loop.add_reader(self._output, self.read_output)

    @property
    def exit_code(self) -> int | None:
        """The command's exit code, negative for a signal; None while it runs."""
        return self._process.poll()

    def has_exited(self) -> bool:
        """Return whether the command has exited, and so has all that it started."""
        if self.exit_code is None:
            return False
        self.find_children()
        return not any(map(_is_alive, self.pids - {self._process.pid}))

    def find_children(self) -> bool:
        """Update `pids`. Returns whether there are new ones. Only processes that were not there at the last look are read."""
        if self._output.closed:
            return False
        # A process gets its id a moment before it is listed, so each id is looked for three times.
        self._newest_pids.append(latest := read_latest_pid())
        recent = range(self._newest_pids[0] + 1, latest + 1)
        if latest and len(self._newest_pids) == 4 and 0 <= latest - self._newest_pids[0] <= PROBED_MAX:
            if not recent:
                return False
            present = filter_processes([*recent, *self.pids]) | self._others
        else:
            present = set(psutil.pids())
        for pid in self.pids - present:
            self._guard.release(pid)
        self.pids &= present
        count = len(self.pids)
        for pid in sorted(present - self._others - self.pids):
            if self._is_descendant(pid):
                self.pids.add(pid)
                self._guard.watch(pid)
        self._others = present - self.pids
        return len(self.pids) > count

    def find_listeners(self) -> set[tuple[str, int]]:
        """Return the addresses and TCP ports on which the processes listen."""
        return self.host.find_listeners(self.pids)

    def measure_processor_s(self) -> float:
        """Return the processor time that the processes have used."""
        seconds = 0.0
        for pid in self.pids:
            with suppress(psutil.Error):
                seconds += sum(psutil.Process(pid).cpu_times()[:4])
        return seconds

    def read_output(self) -> None:
        """Take the output that is there: a pipe holds no more than this reads."""
        if self._output.closed:
            return
        try:
            data = os.read(self._output.fileno(), 1 << 16)
        except BlockingIOError:
            return
        if not data:
            self._loop.remove_reader(self._output)
        *lines, rest = (self._partial + data).split(b"\n")
        self._partial = rest[:LINE_MAX]
        for line in lines:
            self._take_line(line)

    def read_last_output(self) -> str:
        """Return the last error in the output, or else its last line."""
        self.read_output()
        return find_last_error(self._crash or [*self._last, *filter(None, [self._partial.decode(errors="replace").strip()])])

    def signal(self, number: signal.Signals) -> None:
        """Send a signal to all processes."""
        self._newest_pids.clear()  # a full look also forgets the processes that have ended, whose ids others may get
        self.find_children()
        for pid in self.pids:
            with suppress(ProcessLookupError, PermissionError):
                os.kill(pid, number)

    def kill(self) -> None:
        """Kill all processes immediately, without a chance to clean up, and wait until they have exited."""
        if self._output.closed:
            return
        self.signal(signal.SIGSTOP)  # else a wrapper could react to the death of its child
        while self.find_children():
            self.signal(signal.SIGSTOP)
        self.signal(signal.SIGKILL)
        self._process.wait()
        end = time.monotonic() + DEATH_S
        while any(map(_is_alive, self.pids - {self._process.pid})) and time.monotonic() < end:
            time.sleep(0.002)
        for pid in self.pids:
            self._guard.release(pid)
        self.pids = set()
        self.read_output()
        self._take_line(self._partial)
        self._partial = b""
        self._loop.remove_reader(self._output)
        self._output.close()

    def _is_descendant(self, pid: int) -> bool:
        """Whether a process descends from the command. A daemon leaves its session and its parent, but keeps its environment."""
        try:
            session = os.getsid(pid)
            if session in self.pids | {self._process.pid}:
                return True
            if session in self._others:
                return False  # No process can join another's session.
            process = psutil.Process(pid)
            return process.ppid() in self.pids or process.environ().get(MARKER) == self._marker
        except OSError, psutil.Error:
            return False

    def _take_line(self, line: bytes) -> None:
        if text := line[:LINE_MAX].decode(errors="replace").rstrip():
            self._last.append(text)
            if text.startswith(GO_CRASH) and not self._crash:
                self._crash = [text]
            self._on_line(text)


def _is_alive(pid: int) -> bool:
    """Whether a process may still hold ports. A zombie has closed them once it has no other threads."""
    try:
        process = psutil.Process(pid)
        return process.status() != psutil.STATUS_ZOMBIE or process.num_threads() > 1
    except psutil.Error:
        return False
