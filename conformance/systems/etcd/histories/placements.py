"""The records with which positions.py works: what is known about the revision of each operation, and its proposals."""

from dataclasses import dataclass
from typing import NamedTuple

from kubeproof.conformance.systems.etcd.histories.operations import Operation


class Move(NamedTuple):
    """An operation that has taken effect at another `revision` than its header says. Its times allow `lowest` to `highest`."""

    operation: Operation
    revision: int
    lowest: int
    highest: int
    is_explained: bool = True
    """False for a response that fits no such revision. It is moved only so that its content is blamed, and not its header."""


@dataclass(slots=True, eq=False)
class Placement:
    """An operation with a response, and the `revision` at which it has taken effect, once that is decided."""

    operation: Operation
    revision: int | None
    has_made_revision: bool
    """Whether it has created its revision, so that a read which had returned before it cannot have that one."""

    @property
    def header(self) -> int:
        return self.operation.answer.revision
