"""Tells a damaged `raft-facts` trace from a real violation of Raft.

A missing hook or two swapped lines can look like a bug of the library. For example, a node seems to skip entry 5, but the line
on which it applies entry 5 follows a little later. So before `order` reports a violation, it searches the following facts with
these functions. If they find such a sign, the result blames the trace, with advice.
"""

from collections.abc import Iterable

from kubeproof.conformance.systems.raft.facts import lines
from kubeproof.conformance.systems.raft.facts.cluster import FactServer, Unlogged
from kubeproof.conformance.systems.raft.facts.lines import Numbered
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged


def explain_gap(node: FactServer, index: int) -> Unlogged:
    """Return the error for an index beyond the end of the log that the node's facts describe."""
    return Unlogged(
        f"index: the log of node {node.id} has a gap: it ends with entry {node.log.last}, but this fact needs entry {index}; "
        "a hook for append or snapshot is probably missing, or the lines are out of order"
    )


def explain_out_of_order(needs: str, line: int) -> CannotBeJudged:
    """Return the error for a fact whose cause is on a later line."""
    return CannotBeJudged(
        f"expected {needs} before this fact, but it takes until line {line}: the lines are out of order (--merge orders those of "
        'different nodes), or a hook prints too late. If neither can be, say "ordered":true in the version line'
    )


def find_next_gap(node: FactServer, following: Iterable[Numbered]) -> tuple[Numbered, CannotBeJudged] | None:
    """Return the node's next append with an error, if it reveals entries that no fact has reported."""
    for number, fact in following:
        if isinstance(fact, lines.Append) and fact.index > node.log.last + 1:
            return (number, fact), explain_gap(node, fact.index)
        if isinstance(fact, lines.Append | lines.Snapshot | lines.Start):
            break
    return None


def find_unlogged_snapshot(node: FactServer, facts: Iterable[Numbered]) -> tuple[Numbered, Unlogged] | None:
    """Return the node's next start with an error, if it has a snapshot that no fact has reported."""
    for number, fact in facts:
        if isinstance(fact, lines.Start):
            if fact.base <= node.base:
                break
            lack = f"base: node {node.id} starts with a snapshot of entry {fact.base}: the hook for snapshot is probably missing"
            return (number, fact), Unlogged(lack)
    return None


def find_delayed_apply(node: FactServer, at_fault: tuple[int, lines.Apply], following: Iterable[Numbered]) -> int | None:
    """Return the number of the fact, the failing one or a later one, in which the node applies an entry that it had skipped."""
    number, early = at_fault
    if early.index in node.passed:
        return number
    for number, fact in following:
        if isinstance(fact, lines.Apply) and (node.applied or 0) < fact.index < early.index:
            return number
        if isinstance(fact, lines.Snapshot | lines.Start):
            break
    return None
