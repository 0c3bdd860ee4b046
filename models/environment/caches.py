"""An informer's cache. At any time, a process may get any state that an object has ever had.

That covers a watch that lags, a list that skips versions, and a list from an API server that lags. Each object lags by itself.
If the order among objects matters, cache the revision of their whole collection instead.

The specification says which states an object has had. The invariant `NAME_shows_the_past` proves that it has omitted none: a
process can start at any time with the stored state, and keep that for ever.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from kubeproof.models.environment.events import Handler, declare_event
from kubeproof.models.hypotheses import LISTS
from kubeproof.models.logic import Action, Formula, LanguageError, Relation, Specification, ite
from kubeproof.models.logic.booleans import read_parameter
from kubeproof.models.logic.formulas import Variable, conjunction
from kubeproof.models.logic.rewriting import Update, equate, make_arguments
from kubeproof.models.logic.specification import Kind, Property


@dataclass(eq=False)
class Cache:
    """Some fields of the objects of one kind. A `key` is what tells the objects apart, such as a pod. One object has none."""

    spec: Specification
    leads: Relation
    name: str
    fields: Mapping[Any, Callable[..., Any]]
    """For each symbol of the cache, with a process and a key as its arguments, the stored value for a key."""
    was_stored: Callable[..., Formula]
    """Takes a key and a value of each field, and says that the object has had this state."""
    is_not_older: Callable[..., Formula]
    """Takes a process, a key and such a state, and says that it is the cached one or a later one."""
    any_delivery: Action | None = None

    def get_stored(self, *key: Any) -> list[Any]:
        """Return the stored state of an object."""
        return [stored(*key) for stored in self.fields.values()]

    def is_current(self, process: Any, *key: Any) -> Formula:
        """Return the formula that a process has the stored state of an object."""
        return conjunction(*(equate(cached(process, *key), stored(*key)) for cached, stored in self.fields.items()))

    def delivery(self, handler: Handler) -> Action:
        """Declare that a process gets any past state (decorator). The parameters are the process, the key and the state."""
        action = self.any_delivery = declare_event(self.spec, handler)
        process, *others = map(read_parameter, action.parameters)
        length = len(self.make_variables()) - 1
        key = others[:length]
        state = others[length:]
        if len(state) != len(self.fields):
            raise LanguageError(f"{action.name}: expected a process, a key, and a parameter for each field of {self.name}")
        action.require(self.was_stored(*key, *state), "was_stored")
        action.assume(LISTS, self.is_not_older(process, *key, *state), "never_goes_back")
        self.put(action, process, key, state)
        return action

    def catch_up(self, do: Action, process: Any, *key: Any) -> None:
        """Let a process get the stored state of an object. It is the special case of a delivery to which runs are fair."""
        self.put(do, process, key, self.get_stored(*key))

    def put(self, do: Action, process: Any, key: Sequence[Any], state: Sequence[Any]) -> None:
        """Let a process get a state of an object."""
        do.require(self.leads(process), "leads")
        for cached, value in zip(self.fields, state, strict=True):
            place = make_arguments(cached)
            is_here = conjunction(*(own == given for own, given in zip(place, (process, *key), strict=True)))
            do.updates[cached] = Update(place, ite(is_here, value, cached(*place)))

    def list_all(self, do: Action, process: Any) -> None:
        """Let a process get the stored state of all objects. A stale list is this, followed by deliveries that go back."""
        for cached, stored in self.fields.items():
            place = make_arguments(cached)
            do.updates[cached] = Update(place, ite(place[0] == process, stored(*place[1:]), cached(*place)))

    def make_variables(self) -> tuple[Variable, ...]:
        """Return new variables for a process and a key."""
        return make_arguments(next(iter(self.fields)))

    def state_invariant(self) -> Property:
        """Return the invariant that the cache has past states."""
        process, *key = variables = self.make_variables()
        is_past = self.was_stored(*key, *(cached(*variables) for cached in self.fields))
        sentence = "The cache has a state that was stored at some time."
        return Property(f"{self.name}_shows_the_past", Kind.INVARIANT, sentence, variables, self.leads(process) >> is_past)
