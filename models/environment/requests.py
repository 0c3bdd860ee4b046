"""Requests in flight, to an API server or to the cloud. Each is applied at any later time, in any order, or never.

A request outlives its sender. It counts as in flight from the moment at which a sync has decided on it, so a process that is
paused between its decision and the sending needs no state of its own.
"""

from dataclasses import dataclass, field
from typing import Any

from kubeproof.models.environment.events import Handler, declare_event
from kubeproof.models.logic import Action, Formula, Relation, Specification
from kubeproof.models.logic.formulas import conjunction
from kubeproof.models.logic.rewriting import Update, closed, make_arguments


@dataclass(eq=False)
class Requests:
    """The requests of one kind. The arguments of `in_flight` are their contents, and the first parameters of their actions."""

    spec: Specification
    in_flight: Relation
    repeated: Relation | None
    """Says that several equal requests are in flight. It is omitted if only the first of them can have an effect."""
    arrivals: list[Action] = field(default_factory=list)
    rejections: list[Action] = field(default_factory=list)

    def send(self, do: Action, *contents: Any) -> None:
        """Let an action send a request."""
        do.add(self.in_flight, *contents)
        if self.repeated is not None:
            place = make_arguments(self.repeated)
            is_equal = conjunction(*(own == given for own, given in zip(place, contents, strict=True)))
            do.updates[self.repeated] = Update(place, self.repeated(*place) | (is_equal & self.in_flight(*place)))

    def arrival(self, handler: Handler) -> Action:
        """Declare that a request is applied (decorator). The guards of the handler are the preconditions that a server checks.

        If requests can be repeated, a further action NAME_again applies one and leaves an equal one in flight.
        """
        action = self._end(self.spec.action(handler))
        self.arrivals.append(action)
        if self.repeated is not None:
            again = Action.declared_by(handler)
            again.name += "_again"
            again.says += " An equal request is still in flight."
            again.require(self.in_flight(*self._get_contents(again)), "requested")
            again.require(self.repeated(*self._get_contents(again)), "was_repeated")
            self.spec.actions[again.name] = again
            self.arrivals.append(again)
        return action

    def rejection(self, handler: Handler) -> Action:
        """Declare that a request ends without an effect, for any reason (decorator)."""
        action = self._end(declare_event(self.spec, handler))
        self.rejections.append(action)
        return action

    def have_ended(self) -> Formula:
        """Return the formula that none is in flight."""
        contents = make_arguments(self.in_flight)
        return closed(contents, ~self.in_flight(*contents))

    def _end(self, action: Action) -> Action:
        contents = self._get_contents(action)
        action.require(self.in_flight(*contents), "requested")
        action.remove(self.in_flight, *contents)
        if self.repeated is not None:
            action.remove(self.repeated, *contents)
        return action

    def _get_contents(self, action: Action) -> tuple[Any, ...]:
        return action.parameters[: len(self.in_flight.sorts)]
