"""Records which lines of impl/ the steps of a path execute, and which line sends each request.

It takes the steps again under `sys.settrace`, so a search costs nothing for it, and impl/ needs no instrumentation.
"""

import sys
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from inspect import CO_GENERATOR, CO_OPTIMIZED
from pathlib import Path
from types import CodeType, FrameType
from typing import Any, NamedTuple

from kubeproof import impl
from kubeproof.conformance.explore.system import Message, Model, Retaking, Transition
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.cloud import calls

ROOT = Path(impl.__file__).parent
_PREFIX = f"{ROOT}/"
_PASSING_ON = f"{ROOT}/client/", f"{ROOT}/cloud/steps.py"
"""The code that sends requests on behalf of its callers."""

Steps = Sequence[Sequence[Transition]]
"""A path, with the local steps of each action."""


class Line(NamedTuple):
    """A line of impl/, and the function that has it. A comprehension or a closure counts as a part of its function."""

    file: str
    number: int
    function: str

    @classmethod
    def of(cls, code: CodeType, number: int) -> Line:
        """Return a line of some code."""
        function = code.co_qualname.partition(".<")[0]
        return cls(f"impl/{code.co_filename.removeprefix(_PREFIX)}", number, function)


class Executed(NamedTuple):
    """The lines of each step of a path, in the order of their last execution. The first steps build the initial state.

    `sender` has sent the last request of the last step. `names` has the name of each Kubernetes object by its UID.
    """

    steps: list[list[Line]]
    sender: Line | None
    names: dict[str, str]


def record_path(model: Model, path: Steps, rebuild: Callable[[], Model]) -> Executed:
    """Take a path again. `rebuild` returns the same model with nothing memoized, for a system that is not `Retaking`."""
    _forget_memoized_calls()
    tracer = _Tracer()
    # The collector would close the generators that earlier work has left, whose lines belong to no step of this path.
    with pause_collector(), tracer.activate():
        if isinstance(model.system, Retaking):
            model.system.retake([step for action in path for step in action], tracer.end_step)
        else:
            _retake(rebuild(), path, tracer)
    return Executed(tracer.steps, tracer.sender, _tell_namesakes_apart(tracer.names))


def _retake(model: Model, path: Steps, tracer: _Tracer) -> None:
    model.system.initial()
    tracer.end_step(False)
    for action in path:
        tracer.latest_sender = None
        for component, before, cause, _ in action:
            if isinstance(cause, Message):
                model.system.receive(component, before, cause)
            else:
                model.system.step(component, before, cause)
        tracer.end_step(True)


def _forget_memoized_calls() -> None:
    """Empty the bounded caches of impl/, which would hide lines. The others have tables, which no step has decided."""
    for name, module in [*sys.modules.items()]:
        if name.startswith(f"{impl.__name__}."):
            for value in vars(module).values():
                if hasattr(type(value), "cache_clear") and value.cache_info().maxsize is not None:
                    value.cache_clear()


def _tell_namesakes_apart(names: dict[str, str]) -> dict[str, str]:
    seen = Counter[str]()
    distinct = {}
    for uid, name in names.items():
        seen[name] += 1
        distinct[uid] = name if seen[name] == 1 else f"{name} (number {seen[name]} of this name)"
    return distinct


class _Tracer:
    def __init__(self) -> None:
        self.steps: list[list[Line]] = []
        self.names: dict[str, str] = {}
        self.sender: Line | None = None
        self.latest_sender: Line | None = None
        self._lines: dict[tuple[CodeType, int], None] = {}
        self._sent: object = None
        self._callers: list[FrameType] = []
        """The frames through which the latest request passes on its way out."""

    @contextmanager
    def activate(self) -> Iterator[None]:
        former = sys.gettrace()
        sys.settrace(self._enter)
        try:
            yield
        finally:
            sys.settrace(former)

    def end_step(self, is_sent: bool) -> None:
        """End a step, which `is_sent` if it is due to the latest request of a component."""
        self.steps.append([Line.of(*line) for line in self._lines])
        self.sender = self.latest_sender if is_sent else None
        self._lines = {}

    def _enter(self, frame: FrameType, _event: str, _argument: Any) -> Any:
        # The body of a module or a class runs at an import, which is no part of a step.
        is_traced = frame.f_code.co_filename.startswith(_PREFIX) and frame.f_code.co_flags & CO_OPTIMIZED
        return self._follow if is_traced else None

    def _follow(self, frame: FrameType, event: str, value: Any) -> Any:
        if event == "line":
            line = frame.f_code, frame.f_lineno
            self._lines.pop(line, None)
            self._lines[line] = None
        elif event == "return" and type(value) is dict:
            self._note_object(value)
        elif event == "return" and frame.f_code.co_flags & CO_GENERATOR:
            self._note_yield(frame, value)
        return self._follow

    def _note_object(self, value: dict[Any, Any]) -> None:
        match value:
            case {"kind": str(kind), "metadata": {"uid": str(uid), "name": str(name)}} if uid and name:
                self.names.setdefault(uid, f"{kind} {name}")

    def _note_yield(self, frame: FrameType, value: Any) -> None:
        """Components are generators that yield their requests. The innermost one that yields a write has sent it."""
        sent: object
        if isinstance(value, Request) and value.method != "GET" and "/events" not in value.path:
            sent = value.method, value.path
        elif isinstance(value, calls.Change):
            sent = value
        else:
            return
        if frame.f_code.co_filename.startswith(_PASSING_ON) or (sent == self._sent and frame in self._callers):
            return
        self.latest_sender = Line.of(frame.f_code, frame.f_lineno)
        self._sent = sent
        self._callers = []
        caller = frame.f_back
        while caller is not None:
            self._callers.append(caller)
            caller = caller.f_back
