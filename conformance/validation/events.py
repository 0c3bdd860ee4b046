"""Defines the headers and events of a trace, in the names of a specification, and the readers that produce them.

Values are written as in JSON (docs/reference/specification-traces.md). So a reader of a real format needs no object of the
specification, and whatever it produces can also be saved as a file.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import Any, NamedTuple

from kubeproof.conformance.run.format import Recording
from kubeproof.conformance.run.limits import Limits

Named = Mapping[str, Any]
"""Values by the name of a symbol, a parameter or a sort. Numbers are int or Fraction."""

NOTHING: Named = MappingProxyType({})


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


Log = Iterable[Header | Event]
"""The events of one node or of a whole system, in their order. Iterating may raise InvalidInput and LimitReached."""


class TraceReader(NamedTuple):
    """Turns files of a real format into logs of one specification."""

    format: str
    """The name of the format in results."""
    recognises: Callable[[bytes], bool]
    """Whether a line near the start of a file has this format."""
    read: Callable[[Sequence[Recording], Limits], Sequence[Log]]
    """Reads one file, or all files of `--merge`. Only the order within each returned log is known."""
