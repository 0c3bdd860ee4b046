"""Tells which releases of Kubernetes have a field or a kind.

The reference has one schema for all releases. By itself, that would take a field of another release for a typo, and accept one
that the user's cluster does not know yet. The table has what was added or removed after 1.25.
"""

from functools import cache
from pathlib import Path
from typing import NamedTuple

from kubeproof.impl.apiserver.schema import type_of

FILE = Path(__file__).with_name("field_history.tsv")


class Lifetime(NamedTuple):
    """The first and the last minor version that have a field or a kind. None leaves that end open."""

    first: int | None
    last: int | None

    def includes(self, minor: int) -> bool:
        """Return whether Kubernetes 1.`minor` has it."""
        return (self.first or minor) <= minor <= (self.last or minor)

    def __str__(self) -> str:
        if self.last is None:
            return f"Kubernetes 1.{self.first} and later"
        if self.first is None:
            return f"Kubernetes 1.{self.last} and earlier"
        if self.first == self.last:
            return f"Kubernetes 1.{self.first}"
        return f"Kubernetes 1.{self.first} to 1.{self.last}"


def find_lifetime(name: str) -> Lifetime | None:
    """Look up a kind or a field, such as core.v1.PodSpec.schedulingGates. Return None if all releases have it, or none."""
    return _read_table().get(name)


def has_kind(minor: int, api_version: str, kind: str) -> bool:
    """Return whether Kubernetes 1.`minor` has a kind of the reference."""
    type_ = type_of(api_version, kind)
    lifetime = find_lifetime(type_.name) if type_ else None
    return lifetime is None or lifetime.includes(minor)


@cache
def _read_table() -> dict[str, Lifetime]:
    rows = [line.split("\t") for line in FILE.read_text(encoding="utf-8").splitlines()[1:]]
    return {name: Lifetime(*[None if cell == "-" else int(cell) for cell in cells]) for name, *cells in rows}
