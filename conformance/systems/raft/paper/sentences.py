"""Describes an event of a Raft trace in English, such as "node 2 becomes leader in term 3".

The checker of the paper's rules puts this sentence into a violation, to say what happened on the offending line.
"""

from kubeproof.conformance.systems.raft.paper.durable import describe_vote
from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.trace.node import format_voters


def describe_raft_event(event: events.Event, *, is_starting: bool) -> str:
    """Return the sentence for an event. For a node that `is_starting`, becoming follower means loading what it has stored."""
    if is_starting and isinstance(event, events.BecomeFollower) and event.state is not None:
        vote = "" if event.state.vote is None else f" {describe_vote(event.state.vote)}"
        return f"node {event.actor} restarts in term {event.state.term}{vote}"
    return f"node {event.actor} {_describe_action(event, event.state or events.State())}"


def _describe_action(event: events.Event, state: events.State) -> str:
    match event:
        case events.Start():
            return f"starts with the entries up to {state.last_index}"
        case events.BecomeFollower():
            return "becomes follower" + _describe_term(state.term)
        case events.BecomeCandidate() | events.BecomePreCandidate():
            return "campaigns" + _describe_term(state.term)
        case events.BecomeLeader():
            return "becomes leader" + _describe_term(state.term)
        case events.Replicate():
            return "appends an entry"
        case events.ChangeConf():
            return "appends a membership change"
        case events.ApplyConfChange():
            return f"takes the voters {format_voters(event.args.voters, event.args.voters_outgoing or ())}"
        case events.Commit():
            return f"commits the entries up to {state.commit}"
        case events.Send():
            return describe_send(event.message)
        case events.Receive():
            return describe_receive(event.message)
        case events.Apply():
            return f"applies entry {event.args.index}"
        case events.ReadServed():
            return f"serves the read {event.args.id} as of index {event.args.index}"
        case events.Panic():
            return "panics"
    return "hands over what is to be written and sent"


def _describe_term(term: int | None) -> str:
    return "" if term is None else f" in term {term}"


def describe_send(message: events.Message) -> str:
    """Describe the sending of a message, without the subject."""
    return f"sends a {message.type} of term {message.term} to node {message.to}"


def describe_receive(message: events.Message) -> str:
    """Describe the arrival of a message, without the subject."""
    return f"receives a {message.type} of term {message.term} from node {message.from_}"
