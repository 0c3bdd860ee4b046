"""A node as a component: its local state, and the part of its history that its promises depend on."""

from __future__ import annotations

from typing import NamedTuple

from kubeproof.conformance.nodes.node import RESTART, Answer, Observed, Role, State


class Member(NamedTuple):
    """A running node. `acknowledged` is the last index that it has acknowledged to the leader of its term.

    `broken` names the promises that the step to this state has broken.
    """

    number: int
    state: State
    acknowledged: int = 0
    broken: tuple[str, ...] = ()


class Panicked(NamedTuple):
    """A node that panicked in a step."""

    number: int
    reason: str


def after(member: Member, before: Observed, reached: Observed, answer: Answer, event: str) -> Member:
    """Return the member after a step of its node."""
    broken: list[str] = []
    acknowledged = member.acknowledged
    seen = before
    for each in (*answer.between, reached):
        if each.term != seen.term:
            acknowledged = 0
        broken += broken_promises(seen, each, acknowledged, restarts=event == RESTART)
        seen = each
    told = [sent.acknowledges for sent in answer.sends if sent.acknowledges is not None and sent.term in (None, seen.term)]
    return Member(member.number, answer.state, max([acknowledged, *told]), tuple(dict.fromkeys(broken)))


def broken_promises(before: Observed, after: Observed, acknowledged: int, *, restarts: bool) -> list[str]:
    """Return the names of the promises that are broken between two observations; see properties.py."""
    same_term = before.term == after.term
    leads_on = before.role is after.role is Role.LEADER and same_term and not restarts
    kept = {
        "term_never_falls": before.term <= after.term,
        "votes_once": not (same_term and before.voted_for) or after.voted_for == before.voted_for,
        "commit_index_never_falls": restarts or before.commit_index <= after.commit_index,
        "match_index_never_falls": not leads_on or _matches_grow(before, after),
        "own_term_committed": not leads_on or _commits_own_term(before, after),
        "acknowledged_entries_kept": not same_term or _keeps(before, after, acknowledged),
    }
    return [name for name, is_kept in kept.items() if not is_kept]


def _matches_grow(before: Observed, after: Observed) -> bool:
    was = {each.node: each.match_index for each in before.progress}
    return all(was.get(each.node, 0) <= each.match_index for each in after.progress)


def _commits_own_term(before: Observed, after: Observed) -> bool:
    if after.commit_index <= before.commit_index:
        return True
    return all(entry.term == after.term for entry in after.log if entry.index == after.commit_index)


def _keeps(before: Observed, after: Observed, acknowledged: int) -> bool:
    """Whether a node has kept its acknowledged entries. Compacted entries count as kept."""
    if not (before.log and after.log):
        return all(entry.index > acknowledged for entry in before.log)
    there = {entry.index: entry for entry in after.log}
    # The first entry of a log stands for compacted ones. It has the term of the last of them, but not its data.
    first = max(before.log[0].index, after.log[0].index)
    return all(
        entry.index in there and (there[entry.index].term == entry.term if entry.index == first else there[entry.index] == entry)
        for entry in before.log
        if after.log[0].index <= entry.index <= acknowledged
    )
