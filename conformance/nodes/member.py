"""The state of one third-party Raft node in an explored cluster, and the checks on each of its steps.

The explorer checks invariants on single states, but some guarantees are about change: a term never falls, a vote is never
replaced, an acknowledged entry is never lost. So `after` compares the observations before and after a step, and stores the
names of the violated properties in the new `Member`, where the invariants of properties.py find them.
"""

from typing import NamedTuple

from kubeproof.conformance.nodes.node import RESTART, Answer, Observed, Role, State


class Member(NamedTuple):
    """A running node. `acknowledged` is the last index that it has acknowledged to the leader of its term.

    `broken` names the properties that the step to this state has violated.
    """

    number: int
    state: State
    acknowledged: int = 0
    broken: tuple[str, ...] = ()


class Panicked(NamedTuple):
    """A node that panicked in a step."""

    number: int
    reason: str


def advance_member(member: Member, before: Observed, reached: Observed, result: Answer, event: str) -> Member:
    """Return the member after a step, having checked every intermediate observation against the one before."""
    broken: list[str] = []
    acknowledged = member.acknowledged
    previous = before
    for current in (*result.between, reached):
        if current.term != previous.term:
            acknowledged = 0
        broken += find_violated_properties(previous, current, acknowledged, restarts=event == RESTART)
        previous = current
    newly_acknowledged = [
        sent.acknowledges for sent in result.sends if sent.acknowledges is not None and sent.term in (None, previous.term)
    ]
    return Member(member.number, result.state, max([acknowledged, *newly_acknowledged]), tuple(dict.fromkeys(broken)))


def find_violated_properties(before: Observed, after: Observed, acknowledged: int, *, restarts: bool) -> list[str]:
    """Return the names of the properties that are violated between two observations (see properties.py)."""
    same_term = before.term == after.term
    stays_leader = before.role is after.role is Role.LEADER and same_term and not restarts
    kept = {
        "term_never_falls": before.term <= after.term,
        "votes_once": not (same_term and before.voted_for) or after.voted_for == before.voted_for,
        "commit_index_never_falls": restarts or before.commit_index <= after.commit_index,
        "match_index_never_falls": not stays_leader or _are_matches_monotone(before, after),
        "own_term_committed": not stays_leader or _commits_own_term(before, after),
        "acknowledged_entries_kept": not same_term or _has_kept_acknowledged(before, after, acknowledged),
    }
    return [name for name, is_kept in kept.items() if not is_kept]


def _are_matches_monotone(before: Observed, after: Observed) -> bool:
    old_matches = {peer.node: peer.match_index for peer in before.progress}
    return all(old_matches.get(peer.node, 0) <= peer.match_index for peer in after.progress)


def _commits_own_term(before: Observed, after: Observed) -> bool:
    if after.commit_index <= before.commit_index:
        return True
    return all(entry.term == after.term for entry in after.log if entry.index == after.commit_index)


def _has_kept_acknowledged(before: Observed, after: Observed, acknowledged: int) -> bool:
    """Return whether a node has kept its acknowledged entries. Compacted entries count as kept."""
    if not (before.log and after.log):
        return all(entry.index > acknowledged for entry in before.log)
    remaining = {entry.index: entry for entry in after.log}
    # The first entry of a log stands for compacted ones. It has the term of the last of them, but not its data.
    first = max(before.log[0].index, after.log[0].index)
    for entry in before.log:
        if not after.log[0].index <= entry.index <= acknowledged:
            continue
        if entry.index not in remaining:
            return False
        kept = remaining[entry.index]
        is_same = kept.term == entry.term if entry.index == first else kept == entry
        if not is_same:
            return False
    return True
