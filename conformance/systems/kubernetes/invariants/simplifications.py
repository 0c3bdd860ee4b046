"""Defines the Simplification: one way in which a search differs from a real cluster.

A search is fast because it omits data and steps on which its built-in properties do not depend. A user's invariant may depend
on them, and would then hold for no better reason than the omission. So each search declares its simplifications, and asks
which of them an invariant reads before it decides that invariant. The manual's tables are made of the same declarations.
"""

from dataclasses import dataclass
from typing import Literal

from kubeproof.conformance.systems.kubernetes.invariants.invariant import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads


@dataclass(frozen=True, slots=True)
class Simplification:
    """A reduction of the states, a value that the search invents, or a limit of its structure."""

    name: str
    kind: Literal["reduction", "invented value", "limit"]
    description: str
    """Says in whole sentences what the search does, and what a real cluster does instead."""
    fields: tuple[str, ...] = ()
    """The fields whose values it changes, such as `pods.status.phase` or `*.metadata.uid`. A field includes its parts."""
    steps: str = ""
    """The steps that it omits."""
    remedy: str = ""
    """Says in a sentence what happens to an invariant that reads one of the fields, or how a user can lift the limit."""

    def list_read_fields(self, invariant: Invariant) -> list[str]:
        """Return those of the fields that a resolved invariant may read."""
        return [*filter(find_reads(invariant).includes, self.fields)]

    def is_read_by(self, invariant: Invariant) -> bool:
        """Whether a resolved invariant may read one of the fields."""
        return bool(self.list_read_fields(invariant))
