"""Finds out what a `raft-facts` trace omits, and which further kind of fact would let the most be checked.

The rules in `steps` rebuild each node's term and log, so they need every change of these. If the first facts reveal a change that
was not printed, only the rules in `partial` apply.
"""

from collections.abc import Sequence, Set

from kubeproof.conformance.systems.raft.facts import lines
from kubeproof.conformance.systems.raft.facts.lines import Append, Apply, Commit, Crash, Role, Start, Stored, Term, Vote
from kubeproof.conformance.systems.raft.facts.streams import FactStream
from kubeproof.conformance.systems.raft.trace import properties

_NAMES: dict[type, str] = {
    Apply: "the fact `apply`",
    Role: "the fact `role`",
    Vote: "the fact `vote`",
    Append: "the fact `append`",
    Start: "the fact `start` from each node's very first start",
}
"""The kinds of fact that decide what can be checked, the easiest to print first."""
_WHOLE = frozenset({Start, Vote, Append})
_NEEDS: dict[str, Set[type]] = {
    properties.ELECTION_SAFETY.id: {Role},
    properties.ONE_VOTE_PER_TERM.id: {Vote},
    properties.MONOTONE_TERM.id: {Vote},
    properties.LOG_MATCHING.id: {Append},
    properties.STATE_MACHINE_SAFETY.id: {Apply},
    properties.DURABLE_STATE.id: {Start, Vote},
    properties.VOTE_UP_TO_DATE.id: _WHOLE,
    properties.ELECTION_QUORUM.id: _WHOLE | {Role},
    properties.LEADER_APPEND_ONLY.id: _WHOLE | {Role},
    properties.COMMIT_QUORUM.id: _WHOLE | {Apply},
    properties.LEADER_COMPLETENESS.id: _WHOLE | {Role, Apply},
}


class Omissions:
    """What the first facts of a group reveal about its hooks."""

    def __init__(self, streams: Sequence[FactStream]) -> None:
        self.hooks = {hook for stream in streams for hook in stream.hooks}
        self._facts = [fact for stream in streams for _, fact in stream.ahead]
        firsts = {fact.node: fact for fact in reversed(self._facts)}
        self._starts = [fact for fact in firsts.values() if isinstance(fact, Start)]
        started = {str(start.node) for start in self._starts}
        self.starts_midway = any(str(node) not in started for node in firsts)
        self.lacks_stored = Stored not in self.hooks and any(
            isinstance(fact, (Term, Vote, Append)) and fact.write is not None for fact in self._facts
        )

    def hide_state(self) -> bool:
        """Return whether the nodes evidently have a past, terms, entries or finished writes that no fact reports."""
        return self.starts_midway or self.lacks_stored or self._hide_terms() or self._hide_entries()

    def show_idleness(self) -> bool:
        """Return whether all nodes have started, and none has done anything that a property is about."""
        return not self.starts_midway and self.hooks <= {Start, Role, Crash}

    def _hide_terms(self) -> bool:
        if self.hooks & {Term, Vote} or Append not in self.hooks:
            return False
        first = max(1, *(start.term for start in self._starts))
        return any(_reveal_term(fact) > first for fact in self._facts)

    def _hide_entries(self) -> bool:
        if Append in self.hooks:
            return False
        first = max(map(_reveal_index, self._starts), default=0)
        return any(_reveal_index(fact) > first for fact in self._facts)

    def advise(self, checked: Set[str]) -> str:
        """Return which further kind of fact would add the most to the `checked` properties, or "" if none is missing."""
        if self.lacks_stored:
            return "to check the most, also print the fact `stored`, since no write is known to have ended"
        present = self.hooks - {Start} if self.starts_midway else self.hooks
        gains = {
            kind: [name for name, needs in _NEEDS.items() if name not in checked and needs - present == {kind}]
            for kind in _NAMES
            if kind not in present
        }
        best = max(gains, key=lambda kind: len(gains[kind]), default=None)
        if best is None or not gains[best]:
            return ""
        return f"to check the most, also print {_NAMES[best]}, which adds {', '.join(gains[best])}"


def _reveal_term(fact: lines.Fact) -> int:
    """Return a term that the fact's node has reached."""
    if isinstance(fact, Append):
        return fact.entries[-1].term if fact.entries else 0
    return (fact.term or 0) if isinstance(fact, Start | Role) else 0


def _reveal_index(fact: lines.Fact) -> int:
    """Return an index that some log has reached."""
    if isinstance(fact, Start):
        return fact.base + len(fact.entries or ())
    if isinstance(fact, lines.Send | lines.Receive):
        return fact.message.index
    return fact.index if isinstance(fact, Commit | Apply | lines.Snapshot) else 0
