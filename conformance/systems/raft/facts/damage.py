"""Tells a damaged trace from a violation, by the facts that follow the one at fault."""

from __future__ import annotations

from collections.abc import Iterable

from kubeproof.conformance.systems.raft.facts import lines
from kubeproof.conformance.systems.raft.facts.cluster import FactServer
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged

Numbered = tuple[int, lines.Fact]


def gap(node: FactServer, index: int) -> CannotBeJudged:
    """The error for an index beyond the entries that the facts of a node have shown."""
    return CannotBeJudged(
        f"index: the log of node {node.id} has a gap: it ends with entry {node.log.last}, but this fact needs entry {index}; "
        "a hook for append or snapshot is probably missing, or the lines are out of order"
    )


def out_of_order(needs: str, line: int) -> CannotBeJudged:
    """The error for a fact whose cause stands on a later line."""
    return CannotBeJudged(
        f"expected {needs} before this fact, but it takes until line {line}: the lines are out of order (--merge orders those of "
        'different nodes), or a hook prints too late. If neither can be, say "ordered":true in the version line'
    )


def next_gap(node: FactServer, following: Iterable[Numbered]) -> tuple[Numbered, CannotBeJudged] | None:
    """The node's next append, if that shows that it has entries of which no fact has told."""
    for number, fact in following:
        if isinstance(fact, lines.Append) and fact.index > node.log.last + 1:
            return (number, fact), gap(node, fact.index)
        if isinstance(fact, lines.Append | lines.Snapshot | lines.Start):
            break
    return None


def late_apply(node: FactServer, at_fault: tuple[int, lines.Apply], following: Iterable[Numbered]) -> int | None:
    """The number of the fact, the one at fault or a later one, in which the node applies an entry that it has passed over."""
    number, early = at_fault
    if early.index in node.passed:
        return number
    for number, fact in following:
        if isinstance(fact, lines.Apply) and (node.applied or 0) < fact.index < early.index:
            return number
        if isinstance(fact, lines.Snapshot | lines.Start):
            break
    return None
