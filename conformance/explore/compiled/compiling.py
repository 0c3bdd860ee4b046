"""Tiered execution for the loops of this folder: they are interpreted until compiling them with numba is worth the wait.

The interpreter is several hundred times slower, but starts immediately, so a small search never waits for the compiler. All
state is in the arrays that a loop is called with, so machine code can take over at any call. It does so once the interpreter
has used a fraction of the time that compiling would take.

`@compiled`, `@inlined` and `@allocating` mark a function as compilable, and `@loop` makes it an entry point for Python code.
Such functions call none outside this folder. No index of an array may be negative: machine code does not count it from the end
(indexing.py).
"""

import inspect
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field
from functools import cache, cached_property, partial
from pathlib import Path
from threading import Lock
from types import FunctionType
from typing import Any

import numpy as np

from kubeproof.conformance.run.disk.compiling import Compiler

compiler = Compiler(Path(__file__).parent, module=f"{__package__}.kernel", work="the search, which takes about 10 s")

LOAD_AFTER_S = 0.3
"""Cached machine code is loaded after so much time in all loops. Importing numba and loading take twice as long."""
LOOP_AFTER_S = 1.0
"""A small loop that is not cached is compiled after this much time in it."""
KERNEL_AFTER_S = 4.0
"""A kernel, which is a loop that expands rows, is compiled after this much time in it."""
ELEMENT_S = 1e-6
"""The interpreter's usual time for one element in a small loop."""
ROW_S = 1e-4
"""The interpreter's usual time for expanding one row."""

_OPTIONS: dict[Callable[..., Any], dict[str, Any]] = {}
_PRIMITIVES: set[Callable[..., Any]] = set()


def _mark(function: Callable[..., Any], **options: Any) -> Any:
    _OPTIONS[function] = options
    return function


# Loops are twice as fast without reference counts (`_nrt`), which are atomic and would be updated at every access to an array
# in a tuple. Only functions that allocate need them. A call would copy hundreds of words for those tuples, so none remains: LLVM
# inlines what is `compiled`. What is `inlined` is pasted in by numba, which compiles faster if arguments differ in type.
compiled = partial(_mark, _nrt=False, forceinline=True)
inlined = partial(_mark, _nrt=False, inline="always")
allocating = partial(_mark, _nrt=True)


def primitive(function: Callable[..., Any]) -> Any:
    """Mark a function that machine code replaces by the one of the same name in `intrinsics.py`."""
    _PRIMITIVES.add(function)
    return function


@cache
def translate(function: Any, *, is_loop: bool = True) -> Any:
    """Return the machine-code version of a marked function, its twin, which calls the twins of other functions.

    Only the twin of a loop may be called from Python. The others lack the wrapper for that, which takes time to compile.
    """
    from kubeproof.conformance.explore.compiled import indexing, intrinsics  # They import numba.

    if function in _PRIMITIVES:
        return getattr(intrinsics, function.__name__)
    used = inspect.getclosurevars(function).globals
    twins = {name: translate(value, is_loop=False) for name, value in used.items() if inspect.isfunction(value)}
    decorate = compiler(
        pipeline_class=indexing.Pipeline, no_cpython_wrapper=not is_loop, no_cfunc_wrapper=True, **_OPTIONS[function]
    )
    return decorate(FunctionType(function.__code__, function.__globals__ | twins))


@dataclass(slots=True)
class Interpreter:
    """The process-wide state that decides when loops switch to machine code."""

    patience: float = 1.0
    """A factor for all times after which machine code takes over: with 0 it always runs, with infinity never."""
    postponement: float = 1.0
    """A further factor for the times after which a loop is compiled."""
    spent_s: float = 0.0
    has_compiled_kernel: bool = False
    lock: Lock = field(default_factory=Lock)
    """Held while a loop is interpreted. So it is atomic, and no other thread switches to machine code meanwhile."""


interpreter = Interpreter()


@contextmanager
def force_machine_code() -> Iterator[None]:
    """Run all loops as machine code, however small: to measure it, or to fill the cache."""
    with _set_patience(0):
        yield


@contextmanager
def postpone_machine_code() -> Iterator[None]:
    """Wait longer before compiling: for many searches that are known to be small, whose times would add up.

    Machine code that is cached is loaded as early as ever.
    """
    before = interpreter.postponement
    interpreter.postponement = 100
    try:
        yield
    finally:
        interpreter.postponement = before


def expect_states(count: int) -> AbstractContextManager[None]:
    """Run a search of known size: a large one would only lose time in the interpreter, whatever is postponed."""
    return force_machine_code() if is_large(count) else nullcontext()


def is_large(count: int) -> bool:
    """Return whether a search of so many states is worth compiling."""
    return count * ROW_S >= KERNEL_AFTER_S


@contextmanager
def _set_patience(patience: float) -> Iterator[None]:
    before = interpreter.patience
    interpreter.patience = patience
    try:
        yield
    finally:
        interpreter.patience = before


class Loop:
    """A marked function that Python code calls. Its time grows with the length of the parameter `over`, if there is one."""

    def __init__(self, function: Any, over: str | None = None, *, is_kernel: bool = False) -> None:
        self.function = function
        self._over = None if over is None else function.__code__.co_varnames.index(over)
        self._is_kernel = is_kernel
        self._spent_s = 0.0

    def __call__(self, *arguments: Any) -> Any:
        with interpreter.lock:
            if not self._switch_if_due(self._estimate(arguments)):
                return self._interpret(arguments)
            twin = translate(self.function)
        return twin(*arguments)

    def _estimate(self, arguments: tuple[Any, ...]) -> float:
        """Estimate the interpreter's time for a call. A single one can take minutes, so measuring is not enough."""
        if self._over is None:
            return 0.0
        return len(arguments[self._over]) * (ROW_S if self._is_kernel else ELEMENT_S)

    def _switch_if_due(self, expected_s: float) -> bool:
        """Return whether machine code takes the next call. If so, it takes all later ones, too."""
        load_after_s = LOAD_AFTER_S * interpreter.patience
        if interpreter.spent_s + expected_s < load_after_s:
            return False
        compile_after_s = (KERNEL_AFTER_S if self._is_kernel else LOOP_AFTER_S) * interpreter.patience * interpreter.postponement
        if self._spent_s + expected_s >= compile_after_s:
            self._spent_s = max(self._spent_s, compile_after_s)
            interpreter.has_compiled_kernel |= self._is_kernel and not self._is_cached
            self._is_cached = True  # So later searches use the machine code, even if they postpone compiling.
        elif not self._is_cached and (self._is_kernel or not interpreter.has_compiled_kernel):
            return False  # After a kernel, the small loops add little to the wait.
        interpreter.spent_s = max(interpreter.spent_s, load_after_s)
        return True

    @cached_property
    def _is_cached(self) -> bool:
        return compiler.has_cached(self.function.__module__, self.function.__name__)

    def _interpret(self, arguments: tuple[Any, ...]) -> Any:
        started = time.thread_time()
        with np.errstate(over="ignore"):  # Words are added and multiplied modulo 2**64.
            result = self.function(*arguments)
        spent_s = time.thread_time() - started
        self._spent_s += spent_s
        interpreter.spent_s += spent_s
        return _to_python(result)


def _to_python(result: Any) -> Any:
    """Replace numpy's numbers by Python's, as machine code does. numpy's fit neither JSON nor a checkpoint."""
    if isinstance(result, tuple):
        return tuple(map(_to_python, result))
    return result.item() if isinstance(result, np.generic) else result


def loop(over: str | None = None, *, is_kernel: bool = False) -> Callable[[Any], Loop]:
    """Make a Loop of a marked function."""
    return partial(Loop, over=over, is_kernel=is_kernel)
