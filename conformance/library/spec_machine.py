"""Derives a Hypothesis state machine from a specification, which drives a user's implementation: model-based testing.

Hypothesis chooses among the steps that the specification allows, and the implementation has to follow. A driver that only gets
allowed steps never shows a missing check. So the machine also tries steps that exactly one guard forbids, if the user says that
the implementation has to check that guard itself.
"""

import os
import warnings
from collections import Counter
from collections.abc import Callable, Collection, Iterator
from typing import Any, cast

import hypothesis
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule, run_state_machine_as_test

from kubeproof.conformance.check.specification import open_specification
from kubeproof.conformance.library.arguments import Names, Path, list_names
from kubeproof.conformance.library.lockstep import Attempt, Lockstep
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.validation.events import NOTHING, Header, Named
from kubeproof.conformance.validation.instances import make_header
from kubeproof.conformance.validation.interpreter import Interpreter
from kubeproof.models.logic.specification import Specification

CHOICE = st.sampled_from(range(2**16))
PHASES = (hypothesis.Phase.explicit, hypothesis.Phase.reuse, hypothesis.Phase.generate)
"""The machine shrinks a failed run itself, by its steps."""


class SpecificationMachine(RuleBasedStateMachine):
    """Lets Hypothesis choose the steps of a `Lockstep`. `spec_machine` makes a subclass with these attributes."""

    spec: Specification
    header: Header
    attempts: list[Attempt]
    make_driver: Callable[..., Any]
    tried: Counter[Attempt]
    """How often each attempt was made, in all runs."""

    def __init__(self) -> None:
        super().__init__()
        self._run: Lockstep | None = None

    @initialize(data=st.data())
    def start(self, data: st.DataObject) -> None:
        """Choose an initial state, and create a driver for it."""
        interpreter = Interpreter(self.spec, self.header, lambda values: data.draw(st.sampled_from(values)))
        self._run = Lockstep(interpreter, type(self).make_driver)
        self._run.require_methods(attempt.action for attempt in self.attempts)
        self._run.compare_states()

    # A rule for each action would strand most runs, since Hypothesis disables rules at random.
    @rule(first=CHOICE, second=CHOICE)
    def step(self, first: int, second: int) -> None:
        """Choose one of the attempts that are possible now, and then one of its steps."""
        assert self._run is not None
        possible = [(attempt, steps) for attempt in self.attempts if (steps := self._run.interpreter.list_steps(*attempt))]
        if not possible:
            return
        attempt, steps = possible[first % len(possible)]
        self.tried[attempt] += 1
        try:
            self._run.take(attempt, steps, second % len(steps))
        except InvalidInput:
            raise
        except Exception as error:
            raise self._run.shrink(error) from None

    def teardown(self) -> None:
        """Close the driver."""
        if self._run is not None:
            self._run.close()


def spec_machine(
    spec: Specification | Path, driver: Callable[..., Any], *, settings: Named = NOTHING, refuses: Names = (), omit: Names = ()
) -> type[SpecificationMachine]:
    """A state machine that drives an implementation by the steps of a specification, which may be FILE.py[:NAME] or a name.

    `driver` makes an object with a method for each action. It gets the arguments in their order, and returns False if the
    implementation refuses the step. An optional method `read_state` returns parts of the state, like `state` in a trace.
    `settings` has the size or the elements of sorts, and initial values. `refuses` names the guards that the implementation must
    check itself, as `guard` or `action.guard`. The actions in `omit` are never taken.
    """
    if not isinstance(spec, Specification):
        with open_specification(os.fspath(spec)) as loaded:
            spec = loaded
    attributes = {
        "spec": spec,
        "header": make_header(spec, settings, "settings"),
        "attempts": list(_generate_attempts(spec, list_names(refuses), list_names(omit))),
        "make_driver": driver,
        "tried": Counter(),
    }
    machine = cast("type[SpecificationMachine]", type("SpecificationMachine", (SpecificationMachine,), attributes))
    machine.TestCase.settings = hypothesis.settings(machine.TestCase.settings, phases=PHASES, report_multiple_bugs=False)
    return machine


def _generate_attempts(spec: Specification, refuses: Collection[str], omit: Collection[str]) -> Iterator[Attempt]:
    require_known("omit", omit, spec.actions)
    if set(spec.actions) <= set(omit):
        raise InvalidInput("omit", None, f"expected some action of {spec.name} to remain")
    guarded = [Attempt(name, guard) for name, action in spec.actions.items() for guard in action.guards]
    require_known("refuses", refuses, [*map(str, guarded), *dict.fromkeys(str(attempt.guard) for attempt in guarded)])
    yield from (Attempt(name) for name in spec.actions if name not in omit)
    for attempt in guarded:
        if attempt.action not in omit and (attempt.guard in refuses or str(attempt) in refuses):
            yield attempt


def run_machine(machine: type[SpecificationMachine]) -> None:
    """Run a machine with the current settings of Hypothesis, and warn of what no run has tried.

    Raises Deviation, what the driver raises, and InvalidInput if no step was possible.
    """
    run_state_machine_as_test(machine)
    if not machine.tried:
        raise InvalidInput(machine.spec.name, None, "no step is enabled in any initial state: check `settings` and `omit`")
    if untried := [str(attempt) for attempt in machine.attempts if attempt not in machine.tried]:
        advice = "change `settings`, or raise Hypothesis' max_examples and stateful_step_count"
        warnings.warn(f"no run of {machine.spec.name} has tried {', '.join(untried)}: {advice}", stacklevel=3)
