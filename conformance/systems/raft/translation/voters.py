"""Finds the voters of a Raft trace, and the events that put them in doubt.

The specification `raft` has fixed members, but a trace shows only what each node takes them to be. A node that counts too few
would elect itself with a quorum of its own, so all nodes must agree.
"""

from collections.abc import Sequence

from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.translation.lines import FIXED_MEMBERS, TraceLine, Uncovered, Voters


def find_first_voters(lines: Sequence[TraceLine]) -> Voters | None:
    """Return the voters of the first candidate or leader, if there is one."""
    return next((line.voters for line in lines if _counts_quorums(line)), None)


def find_change_of_voters(lines: Sequence[TraceLine], voters: Voters) -> Uncovered | None:
    """Return the first event that proposes a change, or at which a node leaves these voters or counts others.

    After a start or a snapshot, a node passes through other voters until it has applied its stored changes again.
    """
    caught_up = set()
    for line in lines:
        node = line.event.actor
        if isinstance(line.event, events.ChangeConf):
            return Uncovered(line, f"node {node} proposes a change of members", FIXED_MEMBERS)
        if line.voters == voters:
            caught_up.add(node)
        elif _counts_quorums(line):
            return Uncovered(line, f"node {node} counts the voters {line.voters} instead of {voters}", FIXED_MEMBERS)
        elif not line.voters.incoming:
            caught_up.discard(node)
        elif node in caught_up:
            return Uncovered(line, f"the voters of node {node} change from {voters} to {line.voters}", FIXED_MEMBERS)
    return None


def find_dissent(lines: Sequence[TraceLine], voters: Voters) -> Uncovered | None:
    """Return the last event at which a node has other voters, unless it may only be on its way to these.

    A starting node adds them one by one. If it never gets there, the trace must have ended before it sent a message.
    """
    agreeing = {line.event.actor for line in lines if line.voters == voters}
    for line in reversed(lines):
        node = line.event.actor
        if not line.voters.incoming or line.voters == voters:
            continue
        is_left_behind = node not in agreeing and isinstance(line.event, events.Send)
        if is_left_behind or not line.voters.incoming <= voters.incoming:
            what = f"node {node} has the voters {line.voters}, but the first candidate or leader counts {voters}"
            return Uncovered(line, what, FIXED_MEMBERS)
    return None


def _counts_quorums(line: TraceLine) -> bool:
    return line.is_leader or isinstance(line.event, events.BecomeCandidate)
