"""Ways to disturb a command from inside. Each is called in the command's process before it starts, and its workers inherit it."""

import gc
import os
import signal
import sys
from itertools import count
from pathlib import Path
from sys import monitoring
from types import FunctionType
from typing import NamedTuple

from kubeproof.conformance.explore import known_steps
from kubeproof.conformance.run.disk.unfinished import hash_program
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.gaps import Limit
from tests.internal_errors import PLANTED

OUTPUT = tuple(f"kubeproof.conformance.{name}" for name in ("cli", "report", "run.text.terminal", "run.text.progress"))
"""These have no part in a verdict."""


class Function(NamedTuple):
    module: str
    name: str

    def find(self):
        """Return the function, also behind a decorator. Return None for a closure, whose code cannot be replaced."""
        value = sys.modules.get(self.module)
        for part in self.name.split("."):
            value = getattr(value, "__dict__", {}).get(part)
        for candidate in (value, getattr(value, "__wrapped__", None), *gc.get_referents(value)):
            if isinstance(candidate, FunctionType) and candidate.__code__.co_qualname == self.name and not candidate.__closure__:
                return candidate
        return None


class Census(NamedTuple):
    """The functions that an undisturbed command calls, those of its workers, and how often a process looks at its limits."""

    functions: list[Function]
    in_workers: list[Function]
    limit_checks: int


def take_census(file):
    """Write a line for the first call of each function, and for each look at the limits."""
    descriptor = os.open(file, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    main = os.getpid()
    os.register_at_fork(after_in_child=monitoring.restart_events)

    def note(code, _offset):
        function = Function(sys._getframe(1).f_globals.get("__name__", ""), code.co_qualname)
        if function.module.startswith("kubeproof.") and not function.module.startswith(OUTPUT) and function.find():
            os.write(descriptor, f"{os.getpid() - main} {function.module} {function.name}\n".encode())
        return None if code is Limits.check_time.__code__ else monitoring.DISABLE

    monitoring.use_tool_id(monitoring.DEBUGGER_ID, "census")
    monitoring.register_callback(monitoring.DEBUGGER_ID, monitoring.events.PY_START, note)
    monitoring.set_events(monitoring.DEBUGGER_ID, monitoring.events.PY_START)


def read_census(file):
    rows = [line.split() for line in Path(file).read_text().splitlines()]
    checks = [process for process, _, name in rows if name == Limits.check_time.__qualname__]
    return Census(
        sorted({Function(module, name) for _, module, name in rows}),
        sorted({Function(module, name) for process, module, name in rows if process != "0"}),
        max(map(checks.count, set(checks)), default=0),
    )


def forget_earlier_work():
    """Cached steps and digests would spare this command the attacked function."""
    hash_program.cache_clear()
    known_steps.recall = lambda *_: 0
    known_steps.keep = lambda *_: None


def intercept(function, act):
    """Call `act` with the number of earlier calls before each call of a function, by whatever name that was imported."""
    original = FunctionType(function.__code__, function.__globals__, argdefs=function.__defaults__)
    original.__kwdefaults__ = function.__kwdefaults__
    calls = count()

    def call(*arguments, **keywords):
        act(next(calls))
        return original(*arguments, **keywords)

    def forward(*arguments, _call, **keywords):
        return _call(*arguments, **keywords)

    function.__code__ = forward.__code__
    function.__defaults__ = None
    function.__kwdefaults__ = {"_call": call}


def raise_in(function, error, calls, mark):
    """Raise an exception in these calls of a function. The file `mark` shows that it has happened."""

    def act(number):
        if number in calls:
            mark.touch()
            raise error(PLANTED)

    intercept(function.find(), act)


def kill_worker_in(function, mark):
    """Kill the first worker that calls a function."""
    main = os.getpid()

    def act(_number):
        if os.getpid() != main and not mark.exists():
            mark.touch()
            os.kill(os.getpid(), signal.SIGKILL)

    intercept(function.find(), act)


def expire_limit(checks, mark):
    """Let the time limit of the command line expire when a process has looked at it so often."""
    looks = count()
    check_time = Limits.check_time

    def check(limits):
        if next(looks) >= checks and limits.has_time_limit:
            mark.touch()
            raise LimitReached("time limit reached", Limit.TIME)
        return check_time(limits)

    Limits.check_time = check
