"""Defines the headers and events of a trace, in the names of a specification.

Values are written as in JSON (docs/checking-against-specifications.md). So a reader of a real format needs no object of the
specification, and whatever it produces can also be saved as a file.
"""

from collections.abc import Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import Any, NamedTuple

FOLLOWS = "follows_specification"
"""The property that some run of the specification explains the trace."""

Named = Mapping[str, Any]
"""Values by the name of a symbol, a parameter or a sort. Numbers are int or Fraction."""

NOTHING: Named = MappingProxyType({})


class Wording(NamedTuple):
    """Says why a step is rejected, to users who have recorded a real system and do not know its specification."""

    values: Mapping[str, str] = NOTHING
    """A clause for a symbol, with its arguments as {0}, {1} and its {value}. The key "not NAME" is for a false tuple."""
    guards: Mapping[str, str] = NOTHING
    """A clause for a false guard, with the arguments of the step by their names."""
    advice: Mapping[str, str] = NOTHING
    """What to do about a false guard."""


class Header(NamedTuple):
    """What holds for the whole trace. There may be several headers, anywhere in any log, and they add up."""

    file: str
    line: int | None
    sorts: Named = NOTHING
    """The elements of each sort, besides those that events name."""
    initial: Named = NOTHING
    """Constants and initial values."""
    hidden: Sequence[str] = ()
    """The actions that may happen without an event."""
    gap: int | None = None
    """The most hidden steps before each event."""
    label: str = ""
    """What messages call the header besides its line."""
    wording: Wording | None = None
    """A reader of a real format gives it together with `initial`."""


class Event(NamedTuple):
    """What a log says about one step."""

    file: str
    line: int | None
    action: str | None = None
    """None stands for any one step, or none."""
    args: Named = NOTHING
    state: Named = NOTHING
    """Values after the step. Those of rigid symbols hold throughout."""
    changed: Named = NOTHING
    """Like `state`, and all other values of these symbols stay as they were."""
    unchanged: Sequence[str] | bool = ()
    """Symbols that keep their values. True stands for all that the event does not name, except ghosts."""
    label: str = ""
    """What messages call the event besides its line, such as "state 2" or "resourceVersion 216"."""
    step: bool = True
    """False says that no step happens, so `state` is about the current state."""
    says: str = ""
    """What the line claims, in the words of its system. Messages have it in place of the step and its formulas."""
    objection: str = ""
    """What contradicts that, if the reader already knows. It is only shown if the step is rejected."""


class Step(NamedTuple):
    """An action with all its arguments."""

    action: str
    args: dict[str, Any]


Log = Iterable[Header | Event]
"""The events of one node or of a whole system, in their order. Iterating may raise InvalidInput and LimitReached."""
