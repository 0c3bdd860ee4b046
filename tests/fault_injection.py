"""Lets the n-th operation of a kind fail in a command, once or from then on, as SQLite tests its I/O.

The faults are injected below kubeproof, in Popen and in Python's audit events, so new code is covered without being listed.
The same goes for each look at the clock or at the used memory, and for each task of a worker. Loops repeat those looks, so
they are told apart by their call stacks, and not by their numbers.
"""

import errno
import os
import subprocess
import sys
import tempfile
import time
import traceback
from math import inf
from pathlib import Path
from time import monotonic
from typing import NamedTuple
from zlib import crc32

from kubeproof.conformance.run import limits
from kubeproof.conformance.run.reading import ndjson
from kubeproof.conformance.systems.kubernetes.inputs import remote
from kubeproof.conformance.systems.kubernetes.inputs.rendering import kept_renderings
from kubeproof.conformance.workers.processes import Process

CUT = 'out=$(mktemp); "$@" > "$out" || exit; head {0} $(($(wc {1} < "$out") / 2)) "$out"'
WRAPPERS = {
    "error": "echo 'Error: it is out of order' >&2; exit 1",
    "killed": "kill -KILL $$",
    "empty": "exit 0",
    "cut": CUT.format("-c", "-c"),
    "cut after a line": CUT.format("-n", "-l"),
}
WAYS = {
    "worker": ["killed"],
    "clock": ["late"],
    "timer": ["late"],
    "memory": ["limit", "error"],
    "request": ["error", "empty", "cut"],
    "program": ["no start", *WRAPPERS],
    "watchdog": ["no start"],
    "file": ["error"],
}
"""The `clock` is that of the time limit, and a `timer` is any other. A watchdog has no output, and would outlive a wrapper."""
OPTIONS = {"clock": ["--time-limit=1h"], "memory": ["--memory-limit=100Gi"], "worker": ["--jobs=2"]}
"""What a command needs to have the operations of a kind."""
DELAY_S = 7200
FILE_EVENTS = {"open": 0, "os.mkdir": 0, "os.scandir": 0, "os.listdir": 0, "os.rename": 1, "os.symlink": 1, "os.utime": 0}
"""The position of the path among the arguments of each event."""


class Fault(NamedTuple):
    kind: str = ""
    way: str = ""
    point: str = ""
    is_lasting: bool = False


class Injector:
    """Injects a fault, and writes each operation of its kind to a log. `folder` has the cache and the temporary files."""

    def __init__(self, fault, folder, log):
        self.fault = fault
        self.folder = folder
        self.log = log
        self.count = 0
        self.has_begun = False

    def is_due(self, kind, point=""):
        if kind != self.fault.kind:
            return False
        self.count += 1
        point = point or str(self.count)
        with self.log.open("a") as file:
            print(point, file=file)
        if self.has_begun:
            return self.fault.is_lasting
        self.has_begun = point == self.fault.point
        return self.has_begun

    def install(self):
        """Patch the process of the command."""
        tempfile.tempdir = None
        kept_renderings.SALT_BYTES = 0  # Equal renderings then leave equal caches, of which only one needs a test.
        match self.fault.kind:
            case "program" | "watchdog":
                self._break_programs()
            case "file":
                sys.addaudithook(self._audit)
            case "clock":
                limits.Limits.__init__.__kwdefaults__["clock"] = self._read_clock
            case "timer":
                time.monotonic = self._read_clock
            case "memory":
                limits.resident_mb = self._measure_memory
            case "worker":
                self._lose_workers()

    def _break_programs(self):
        start = subprocess.Popen.__init__

        def start_faulty(process, arguments, **options):
            if self.is_due("watchdog" if "watchdog" in arguments else "program"):
                if self.fault.way == "no start":
                    raise OSError(errno.EAGAIN, os.strerror(errno.EAGAIN))
                arguments = ["sh", "-c", WRAPPERS[self.fault.way], "sh", *arguments]
            start(process, arguments, **options)

        subprocess.Popen.__init__ = start_faulty

    def _read_clock(self):
        """The waits of Python's library keep the real time."""
        caller = sys._getframe(1).f_globals["__name__"]
        if not caller.startswith("kubeproof."):
            return monotonic()
        # These timers only space the looks at a container's memory, or wait for a named pipe, which no pull request has.
        if self.fault.kind == "timer" and caller in (limits.__name__, ndjson.__name__):
            return monotonic()
        point = identify_stack()
        if self.fault.kind == "timer":  # A download looks at its few timers from many places, always with the same effect.
            point = f"{caller}:{sys._getframe(1).f_lineno}:{identify_stack(without=remote.__name__)}"
        self.is_due(self.fault.kind, point)
        return monotonic() + DELAY_S * self.has_begun

    def _measure_memory(self):
        if not self.is_due("memory", identify_stack()):
            return 0
        if self.fault.way == "error":
            raise MemoryError
        return inf

    def _lose_workers(self):
        send = Process.send

        def send_in_vain(worker, task):
            if self.is_due("worker"):
                worker._process.kill()
            send(worker, task)

        Process.send = send_in_vain

    def _audit(self, event, arguments):
        if event in FILE_EVENTS and isinstance(path := arguments[FILE_EVENTS[event]], str | Path):
            is_ours = os.path.abspath(path).startswith(str(self.folder))
            if is_ours and self.is_due("file"):
                raise OSError(errno.EIO, os.strerror(errno.EIO), str(path))

    def spoil_response(self, status, headers, body):
        """Return what a server sends instead of a response."""
        if not self.is_due("request"):
            return status, headers, body
        return {
            "error": (403, {}, b""),
            "empty": (200, {}, b""),
            "cut": (status, headers | {"Content-Length": len(body)}, body[: len(body) // 2]),
        }[self.fault.way]


def identify_stack(without=()):
    calls = [(frame.f_globals.get("__name__", ""), line) for frame, line in traceback.walk_stack(sys._getframe())]
    calls = [(module, line) for module, line in calls if not module.startswith(without)]
    return f"{crc32(repr(calls).encode()):08x}"


def list_faults(kind, points):
    """Return every single fault of a run whose log has these lines."""
    return [Fault(kind, way, point) for way in WAYS[kind] for point in dict.fromkeys(points)]


def may_last(fault, points):
    """Whether a lasting fault would differ from the single one whose log has these lines. Lost time never comes back."""
    return fault.way != "late" and fault.point in points[:-1]
