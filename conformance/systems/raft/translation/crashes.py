"""Finds the state that a Raft node has loaded at a restart, among those that it had before the crash.

In the specification every step is durable. A real node changes its memory first, and a crash loses what is not yet written. If
no other node has learned of those steps, the run is the same as one without them, so the translation omits them.
"""

from itertools import pairwise

from kubeproof.conformance.systems.raft.translation.lines import WHOLE_WRITES, WRITES_FIRST, TraceLine, Uncovered
from kubeproof.conformance.systems.raft.translation.members import Entries, NodeState, TracedNode
from kubeproof.conformance.systems.raft.translation.origins import Origin


def find_survivor(member: TracedNode, loaded: TraceLine, origin: Origin) -> int:
    """Return the number of the state that a node has loaded. Raises Uncovered.

    If it has lost what it has promised, that is its last state. The specification then rejects what the node shows.
    """
    incarnation = member.incarnation
    states = member.list_states()
    last = origin.clamp(loaded.last)
    with_vote = [n for n in range(incarnation.promised, len(states)) if _has_term_and_vote(states[n], loaded, origin)]
    exact = [n for n in with_vote if states[n].log.last == last or origin.may_hide_entries(states[n].log.last)]
    if len({states[number].log for number in exact}) > 1:
        raise Uncovered(loaded, f"node {member.id} restarts with one of several logs of {loaded.last} entries", WHOLE_WRITES)
    if exact and exact[-1] < incarnation.exposed:
        what = f"node {member.id} restarts without a write, although a message that it sent after that has arrived"
        raise Uncovered(loaded, what, WRITES_FIRST)
    if exact and states[exact[-1]].commit < loaded.commit <= member.state.commit:
        raise Uncovered(loaded, f"node {member.id} restarts with a later commit index than its stored log had", WHOLE_WRITES)
    if exact:
        return exact[-1]
    # Entries are written one by one, and then the term and the vote.
    if with_vote and any(_passes_through(old.log, new.log, last) for old, new in pairwise(states[with_vote[0] :])):
        raise Uncovered(loaded, f"node {member.id} restarts with a part of its last write", WHOLE_WRITES)
    return len(states) - 1


def _has_term_and_vote(state: NodeState, loaded: TraceLine, origin: Origin) -> bool:
    if loaded.term <= origin.open_term:
        return state.term <= max(loaded.term, origin.term)
    return (state.term, state.vote) == (loaded.term, loaded.vote)


def _passes_through(old: Entries, new: Entries, last: int) -> bool:
    """Return whether the write of a new log passes through one that ends at this index."""
    return last <= new.last and old.take_prefix(last) != new.take_prefix(last)
