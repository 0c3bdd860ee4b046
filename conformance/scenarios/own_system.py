"""A wrapper around a user's system (`--model`) that enforces the explorer's contract on every call.

The explorer computes each step only once, and compares states by value. A step that is random or changes its state in place, or
a state that compares by identity, would therefore give a wrong verdict without any error. The wrapper detects these mistakes,
and reports them with the component and the event. own_fields.py checks the rest of the model.
"""

import pickle
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import wraps
from numbers import Integral
from typing import Any

from kubeproof.conformance.explore.own_file import File, shorten_value
from kubeproof.conformance.explore.plain import is_same_value
from kubeproof.conformance.explore.system import Event, Eventually, Local, Message, Model, Property, Recoverable, Step, System
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.own_fields import find_first_problem


def add_model_checks(file: File, name: str, build: Callable[..., Model]) -> Callable[..., Model]:
    """Wrap a user's function so that its models are validated. The wrapper raises InvalidInput for a wrong one."""

    @wraps(build)
    def build_checked(**arguments: Any) -> Model:
        model = build(**arguments)
        if not isinstance(model, Model):
            raise file.make_error(f"{name}: expected a Model, got {shorten_value(repr(model))}")
        if problem := find_first_problem(model):
            raise file.make_error(f"{name}: {problem}")
        model = _fill_sentences(model)
        if type(model.system).__module__.startswith("kubeproof."):
            return model
        system = CheckedSystem(model.system, tuple(model.component_names), file)
        return replace(model, system=system, record=None)  # no trace checker supports the system's own events

    return build_checked


def _fill_sentences(model: Model) -> Model:
    """Let the id of a property stand for its empty sentence."""

    def fill[Claim: (Property, Recoverable, Eventually)](claims: Iterable[Claim]) -> tuple[Claim, ...]:
        return tuple(
            claim if claim.sentence and claim.sentence.strip() else replace(claim, sentence=claim.id) for claim in claims
        )

    return replace(
        model,
        always=fill(model.always),
        sometimes=fill(model.sometimes),
        observable=fill(model.observable),
        recoverable=fill(model.recoverable),
        eventually=fill(model.eventually),
    )


@dataclass(frozen=True, slots=True)
class CheckedSystem:
    """The user's system. A wrong return value or an exception becomes InvalidInput, which names the component and the event.

    Each step is taken twice, and each state and message is copied once. This detects systems that are random, change a state in
    place, or have states that do not compare by value.
    """

    system: System
    names: tuple[str, ...]
    file: File

    def initial(self) -> Sequence[Local]:
        """Return the first state of each component."""
        with self._explain_errors("initial"):
            states = tuple(self.system.initial())
            again = tuple(self.system.initial())
        if len(states) != len(self.names):
            raise self._make_error("initial", f"expected a state for each of the {len(self.names)} names, got {len(states)}")
        for name, state in zip(self.names, states, strict=True):
            self._require_value(f"initial: {name}", "a state", state)
        self._require_same("initial", "states", states, again)
        return states

    def events(self, component: int, state: Local) -> Iterable[Event]:
        """Return the events that the component offers."""
        where = f"{self.names[component]}, events"
        with self._explain_errors(where):
            events = tuple(self.system.events(component, state))
            again = tuple(self.system.events(component, state))
        for event in events:
            if not isinstance(event, Event):
                raise self._make_error(where, f"expected an Event, got {shorten_value(repr(event))}")
            self._require_value(where, "an event", event)
        self._require_same(where, "events", events, again)
        return events

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        """Return the step of an event."""
        where = f"{self.names[component]}, event {event.name}"
        return self._step(where, state, lambda: self.system.step(component, state, event))

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        """Return the step of a message."""
        where = f"{self.names[component]}, receive {shorten_value(message.body)}"
        return self._step(where, state, lambda: self.system.receive(component, state, message))

    def _step(self, where: str, state: Local, take: Callable[[], Step | None]) -> Step | None:
        before = hash(state)
        with self._explain_errors(where):
            step = take()
            again = take()
        if hash(state) != before:
            raise self._make_error(where, "expected a new state, the given one was changed")
        if step is None and again is None:
            return None
        if not isinstance(step, Step):
            raise self._make_error(where, f"expected a Step or None, got {shorten_value(repr(step))}")
        if not isinstance(step.sends, tuple) or not all(isinstance(message, Message) for message in step.sends):
            raise self._make_error(
                where, f"expected a tuple of Message in sends, as in (Message(...),), got {shorten_value(step.sends)}"
            )
        for message in step.sends:
            if not isinstance(message.to, Integral) or message.to not in range(len(self.names)):
                raise self._make_error(
                    where, f"expected a message to a component from 0 to {len(self.names) - 1}, got {message.to}"
                )
            self._require_value(where, "a message", message)
        self._require_value(where, "a state", step.state)
        if isinstance(step.labels, str):
            raise self._make_error(where, f"expected a tuple in labels, as in ({step.labels!r},), got a string")
        if not all(other in range(len(self.names)) for other in step.cuts):
            raise self._make_error(where, f"expected components from 0 to {len(self.names) - 1} in cuts, got {step.cuts}")
        self._require_same(where, "step", step, again)
        return step

    def _require_same(self, where: str, what: str, first: Hashable, again: Hashable) -> None:
        if not is_same_value(first, again):
            raise self._make_error(
                where, f"expected the same {what} each time, got {shorten_value(first)}, then {shorten_value(again)}"
            )

    def _require_value(self, where: str, what: str, value: object) -> None:
        """Check a value: it is sent between processes and looked up, so it must be hashable, and equal to its copy."""
        try:
            hash(value)
            is_value = pickle.loads(pickle.dumps(value)) == value
        except (TypeError, AttributeError, pickle.PicklingError) as error:
            raise self._make_error(
                where, f"expected {what} that is hashable and can be pickled: {shorten_value(error)}"
            ) from error
        if not is_value:
            raise self._make_error(
                where, f"expected {what} that is equal to its copy, as a NamedTuple is, got {shorten_value(value)}"
            )

    @contextmanager
    def _explain_errors(self, where: str) -> Iterator[None]:
        """Explain exceptions in the process that raises them: sending them to another process loses their line numbers."""
        try:
            yield
        except (Exception, SystemExit) as error:
            raise self.file.explain_error(error, where) from error

    def _make_error(self, where: str, problem: str) -> InvalidInput:
        return self.file.make_error(f"{where}: {problem}")
