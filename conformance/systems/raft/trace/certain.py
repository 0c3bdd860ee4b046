"""Finds the violations in a Run or a trace of etcd-io/raft that no unread line can explain, such as two leaders in one term.

The other checkers reconstruct each node's state, which needs every event. This one compares only what two events themselves
say. It leaves votes out, since etcd-io/raft traces one before it is stored, and an unread restart may have lost that.
"""

from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.trace.properties import ELECTION_SAFETY, NO_PANIC, STATE_MACHINE_SAFETY, Property
from kubeproof.conformance.systems.raft.trace.safety import describe_entry
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent


class CertainChecker:
    """Give it the events in order with `take`. Any of them may be missing."""

    assumptions = 0

    def __init__(self) -> None:
        self.events = 0
        self._leaders: dict[int, tuple[str, int]] = {}
        """By term, the first leader and its line."""
        self._applied: dict[int, tuple[events.Apply, int]] = {}
        """By index, the first event that applies it and its line."""

    def judged(self) -> list[Property]:
        """Return no property, since none can hold while events are missing."""
        return []

    def take(self, line: int, event: events.Event) -> None:
        """Check the next event. Raises WrongEvent."""
        self.events += 1
        try:
            if isinstance(event, events.BecomeLeader) and event.state and event.state.term is not None:
                self._take_leader(line, event.actor, event.state.term)
            elif isinstance(event, events.Apply):
                self._take_applied(line, event)
            elif isinstance(event, events.Panic):
                raise WrongEvent(NO_PANIC, event.actor, Deed(": ".join(filter(None, ("panics", event.args.reason)))))
        except WrongEvent as violation:
            violation.line = line
            violation.event = self.events
            raise

    def _take_leader(self, line: int, node: str, term: int) -> None:
        first, its_line = self._leaders.setdefault(term, (node, line))
        if first != node:
            evidence = (Evidence(its_line, f"node {first} becomes leader of term {term}"),)
            raise WrongEvent(
                ELECTION_SAFETY, node, f"a second node becomes leader of term {term}", "actor", first, node, evidence
            )

    def _take_applied(self, line: int, event: events.Apply) -> None:
        new = event.args
        first, its_line = self._applied.setdefault(new.index, (event, line))
        old = first.args
        pairs = (old.term, new.term), (old.payload, new.payload)
        if any(None not in (one, other) and one != other for one, other in pairs):
            expected, got = (describe_entry(entry.index, entry.term, entry.payload) for entry in (old, new))
            reason = Deed(f"applies another entry at index {new.index} than node {first.actor} has")
            evidence = (Evidence(its_line, f"node {first.actor} applies {expected}"),)
            raise WrongEvent(STATE_MACHINE_SAFETY, event.actor, reason, "args.term/payload", expected, got, evidence)
