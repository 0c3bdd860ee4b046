"""Defines the Place: a line of the input, as findings and gaps cite it."""

from msgspec import UNSET, Struct, UnsetType


class Place(Struct, frozen=True):
    """Where an object, an invariant or an event is written."""

    what: str
    """What is written there; empty where the quoted line tells that."""
    file: str
    """The file; `-` for standard input."""
    line: int | None
    """The line, if it is known."""
    source: str | None = None
    """The template from which Helm has rendered it."""
    quote: str | UnsetType = UNSET
    """The text of the line, without confidential values. A long one is cut."""
