"""Takes the same steps in a specification and in a user's implementation, and shortens a run in which the two differ."""

import inspect
from annotationlib import Format
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, closing
from typing import Any, NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.validation.events import Step
from kubeproof.conformance.validation.interpreter import Interpreter

READ_STATE = "read_state"
ALTERNATIVES_MAX = 8
"""The number of smaller arguments that are tried for each step of a failed run."""


class Deviation(AssertionError):
    """The implementation does not follow the specification. The message has the calls that lead there."""


class Attempt(NamedTuple):
    """An action, and the one guard that forbids its step. Without a guard, the specification allows the step."""

    action: str
    guard: str | None = None

    def __str__(self) -> str:
        return self.action if self.guard is None else f"{self.action}.{self.guard}"


class Call(NamedTuple):
    """A step that a driver was asked to take, and the steps with smaller arguments that were possible instead."""

    attempt: Attempt
    step: Step
    smaller: Sequence[Step] = ()


class Lockstep:
    """One run of a specification, and a new driver that has to follow it."""

    def __init__(self, interpreter: Interpreter, make_driver: Callable[..., Any]) -> None:
        self.interpreter = interpreter
        self.calls: list[Call] = []
        self._make_driver = make_driver
        self._resources = ExitStack()
        self._driver = make_driver(**self._select_driver_arguments())
        if isinstance(self._driver, AbstractContextManager):
            self._resources.enter_context(self._driver)

    def _select_driver_arguments(self) -> dict[str, Any]:
        """Return the elements of each sort, and the initial value of each symbol, that the driver has a parameter for."""
        wanted = inspect.signature(self._make_driver, annotation_format=Format.FORWARDREF).parameters
        sorts = {name: list(elements) for name, elements in self.interpreter.header().sorts.items() if name in wanted}
        symbols = [symbol.name for symbol in self.interpreter.spec.symbols if symbol.name in wanted]
        return sorts | {name: self.interpreter.read(name) for name in symbols}

    def close(self) -> None:
        """Exit a driver that is a context manager."""
        self._resources.close()

    def require_methods(self, actions: Iterable[str]) -> None:
        """Raise InvalidInput unless the driver can take these actions."""
        for action in actions:
            if not callable(getattr(self._driver, action, None)):
                raise InvalidInput(type(self._driver).__name__, None, f"expected a method {action}, or that action in `omit`")

    def take(self, attempt: Attempt, steps: Sequence[Step], index: int) -> None:
        """Take one of the steps of an attempt on both sides. Raises Deviation, InvalidInput, and what the driver raises."""
        step = steps[index]
        self.calls.append(Call(attempt, step, steps[: min(index, ALTERNATIVES_MAX)]))
        is_taken = self._call_driver(step)
        name = self.interpreter.spec.name
        if attempt.guard is None:
            if not is_taken:
                raise self._make_deviation(f"the implementation refuses a step that {name} allows")
            self.interpreter.apply(step)
        elif is_taken:
            raise self._make_deviation(f"the implementation takes a step that {name} forbids: {self.interpreter.explain(step)}")
        self.compare_states()

    def _call_driver(self, step: Step) -> bool:
        """Return whether the implementation has taken the step."""
        try:
            response = getattr(self._driver, step.action)(*step.args.values())
        except Exception as error:
            error.add_note(self._format_calls())
            raise
        if response is not None and not isinstance(response, bool):
            problem = f"expected True or None for a step that is taken, or False for a refusal, got {response!r}"
            raise InvalidInput(f"{type(self._driver).__name__}.{step.action}", None, problem)
        return response is not False

    def compare_states(self) -> None:
        """Raise Deviation if a property is false, or if the driver shows another state than the specification has."""
        name = self.interpreter.spec.name
        for reason in self.interpreter.violations.values():
            raise self._make_deviation(f"{name} itself is wrong: {reason}")
        if not hasattr(self._driver, READ_STATE):
            return
        state = self._driver.read_state()
        try:
            difference = self.interpreter.compare(state)
        except ValueError as error:
            raise InvalidInput(f"{type(self._driver).__name__}.{READ_STATE}", None, str(error)) from None
        if difference:
            raise self._make_deviation(f"the implementation's state differs from that of {name}: {difference}")

    def _make_deviation(self, message: str) -> Deviation:
        return Deviation(f"{message}\n{self._format_calls()}")

    def _format_calls(self) -> str:
        lines = []
        for attempt, step, _ in self.calls:
            comment = "" if attempt.guard is None else "  # must be refused"
            lines.append(f"    driver.{step.action}({', '.join(map(repr, step.args.values()))}){comment}")
        return "\n".join(lines) or "    in the initial state"

    def shrink(self, error: Exception) -> Exception:
        """Return an error of the same type from a run with no needless step, and with the smallest arguments.

        Hypothesis' shrinker changes numbers, whose meaning shifts with each deleted step. It took minutes for five steps.
        """
        self.close()
        calls = self.calls
        while True:
            failures = (self._replay(candidate, type(error)) for candidate in _generate_simpler_runs(calls))
            failure = next(filter(None, failures), None)
            if failure is None:
                return error
            calls, error = failure

    def _replay(self, calls: Sequence[Call], expected: type[Exception]) -> tuple[list[Call], Exception] | None:
        """Make those calls that are still possible with a new driver. If it fails as expected, return them and the error."""
        interpreter = Interpreter(self.interpreter.spec, self.interpreter.header())
        with closing(Lockstep(interpreter, self._make_driver)) as run:
            try:
                for attempt, step, _ in calls:
                    steps = interpreter.list_steps(*attempt)
                    if step in steps:
                        run.take(attempt, steps, steps.index(step))
            except Exception as error:
                if type(error) is expected:
                    return run.calls, error
        return None


def _generate_simpler_runs(calls: list[Call]) -> Iterator[list[Call]]:
    """Yield the run without one stretch of calls, the longest first, and then with smaller arguments in one call."""
    length = len(calls) // 2
    while length:
        for start in range(0, len(calls), length):
            yield calls[:start] + calls[start + length :]
        length //= 2
    for position, call in enumerate(calls):
        for step in call.smaller:
            yield [*calls[:position], Call(call.attempt, step), *calls[position + 1 :]]
