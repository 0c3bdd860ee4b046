"""Turns a counterexample of the Raft model into English, with one sentence for each step.

A sentence says what happens to a member, how it reacts, and in parentheses its state afterwards. For example: "member 2 times
out, and becomes candidate in term 1 (...)".
"""

from collections.abc import Iterator, Sequence
from typing import Any

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Action, Local, Narrated, Taken
from kubeproof.conformance.systems.raft.model import client, member
from kubeproof.conformance.systems.raft.model.changes import ADD, ADD_LEARNER, LEAVE, REMOVE
from kubeproof.conformance.systems.raft.model.state import Panicked, Running
from kubeproof.impl.raft.confchange import ConfChange, ConfChangeV2
from kubeproof.impl.raft.types import Message, MessageType, StateType

ROLES = {
    StateType.StateFollower: "follower",
    StateType.StatePreCandidate: "pre-candidate",
    StateType.StateCandidate: "candidate",
    StateType.StateLeader: "leader",
}
_EVENTS = {
    member.RESTART: "crashes and restarts",
    member.STOP: "stops permanently",
    member.CUT_OFF: "is cut off from the others",
    member.RECONNECT: "reconnects",
    member.CAMPAIGN: "times out",
    member.LEASE_ENDS: "has not heard from its leader for an election timeout",
    member.ELECTION_TIMEOUT: "reaches its election timeout",
    member.HEARTBEAT: "sends heartbeats",
    member.PROPOSE: "receives a proposal from a client",
    member.FORGET_LEADER: "forgets its leader",
    member.COMPACT: "takes a snapshot and compacts its log",
    member.WRITTEN: "completes a write to disk",
    member.WRITE: "completes a write to disk",
    member.ANSWER: "learns that a write is on disk",
    member.APPLY: "applies committed entries",
}
_CHANGES = {ADD: "make member {} a voter", ADD_LEARNER: "make member {} a learner", REMOVE: "remove member {}"}
_MESSAGES = {
    MessageType.MsgProp: "a forwarded proposal",
    MessageType.MsgVote: "a vote request",
    MessageType.MsgPreVote: "a pre-vote request",
    MessageType.MsgSnap: "a snapshot",
    MessageType.MsgHeartbeat: "a heartbeat",
    MessageType.MsgHeartbeatResp: "a heartbeat response",
    MessageType.MsgTimeoutNow: "the order to campaign",
    MessageType.MsgReadIndex: "a request for a read index",
    MessageType.MsgReadIndexResp: "a read index",
}
_VOTES = {MessageType.MsgVoteResp: "vote", MessageType.MsgPreVoteResp: "pre-vote"}


def narrate(path: Sequence[tuple[tuple[Local, ...], Action]]) -> list[Narrated]:
    """Return a sentence for each step of a path."""
    return [_narrate_action(states, action) for states, action in path]


def _narrate_action(states: tuple[Local, ...], action: Action) -> Narrated:
    if not action.taken:
        assert action.message is not None
        body = action.message.body
        assert isinstance(body, Message)
        verb = f"{action.name}s"
        return Narrated("network", f"the network {verb} {describe_message(body)} to member {body.to}")
    reached = [part.step.state for part in action.taken]
    contradictions = dict.fromkeys(state.how for state in reached if isinstance(state, client.Contradicted))
    # The client's own steps only send a read, or take note of what a member has done.
    [taken] = [part for part in action.taken if not isinstance(states[part.component], client.Client | client.Contradicted)]
    actor = f"member {taken.component + 1}"
    headline = f"{actor} {_describe_step(states[taken.component], taken)}"
    after = taken.step.state
    summary = ""
    if isinstance(after, Running):
        summary = f" ({ROLES[after.role]}, {after.describe_progress()})"
    return Narrated(
        actor, "; ".join([headline + summary, *contradictions]), headline=headline, adds_only_state=not contradictions
    )


def _describe_step(before: Local, taken: Taken) -> str:
    """Return the sentence about a member's step, without its subject."""
    cause = _describe_cause(taken.cause)
    after = taken.step.state
    if isinstance(after, Panicked):
        return f"{cause}, and panics: {after.reason}"
    if not isinstance(before, Running):
        assert isinstance(taken.cause, system.Message)  # A member that is down has no events.
        return f"is down, and misses {_describe_received(taken.cause)}"
    if not isinstance(after, Running):
        return cause
    sent = [message.body for message in taken.step.sends]
    responses = [*filter(None, map(describe_response, sent))]
    received = taken.cause.body if isinstance(taken.cause, system.Message) else None
    if responses and isinstance(received, Message) and received.type in (MessageType.MsgVote, MessageType.MsgPreVote):
        clauses = responses  # they name the candidate and the term
    elif received is not None and after == before and not sent:
        clauses = [cause, "changes nothing"]
    else:
        clauses = [cause, *_describe_changes(before, after), *responses]
        is_proposal = isinstance(taken.cause, system.Event) and taken.cause.name == member.PROPOSE
        if is_proposal and after.log[-1].index > before.log[-1].index:
            clauses.insert(1, f"appends it as entry {after.log[-1].index}")
    *first, last = clauses
    return f"{', '.join(first)}{', and ' if first else ''}{last}"


def _describe_received(message: system.Message) -> str:
    body = message.body
    if isinstance(body, client.Ask):
        return f"read {body.read} from a client{' again' if body.again else ''}"
    assert isinstance(body, Message)
    return describe_message(body)


def _describe_cause(cause: system.Event | system.Message) -> str:
    if isinstance(cause, system.Message):
        return f"receives {_describe_received(cause)}"
    argument: Any = cause.argument
    match cause.name:
        case member.CHANGE:
            return f"receives a proposal to {_describe_conf_change(argument)}"
        case member.TRANSFER:
            return f"receives a request to transfer leadership to member {argument}"
        case member.REPORT_SNAPSHOT:
            return f"learns that its snapshot for member {argument[0]} {'was delivered' if argument[1] else 'has failed'}"
    return _EVENTS[cause.name]


def _describe_conf_change(change: ConfChange | ConfChangeV2) -> str:
    if change == LEAVE:
        return "leave the joint configuration"
    singles = change.changes if isinstance(change, ConfChangeV2) else (change,)
    return " and ".join(_CHANGES[single.type].format(single.node_id) for single in singles)


def describe_message(body: Message) -> str:
    """Return a message as a noun, with its term and its sender."""
    return f"{describe_content(body)} from member {body.from_}"


def describe_content(body: Message) -> str:
    """Return a message as a noun, with its term."""
    if body.type in _VOTES:
        what = f"a {'rejected ' if body.reject else ''}{_VOTES[body.type]}"
    elif body.type is MessageType.MsgApp:
        indexes = [entry.index for entry in body.entries]
        if len(indexes) > 1:
            entries = f"entries {indexes[0]} to {indexes[-1]}"
        elif indexes:
            entries = f"entry {indexes[0]}"
        else:
            entries = "no entry"
        what = f"an append ({entries}, commit {body.commit})"
    elif body.type is MessageType.MsgAppResp:
        what = f"{'a rejection' if body.reject else 'an acknowledgement'} of index {body.index}"
    else:
        what = _MESSAGES.get(body.type, body.type.name)
    term = f" for term {body.term}" if body.term else ""
    return f"{what}{term}"


def _describe_changes(before: Running, after: Running) -> Iterator[str]:
    if after.role is not before.role or after.term != before.term:
        yield f"becomes {ROLES[after.role]} in term {after.term}"
    terms = {entry.index: entry.term for entry in after.log}
    overwritten = [entry.index for entry in before.log if terms.get(entry.index, entry.term) != entry.term]
    if overwritten:
        yield f"overwrites its log from entry {overwritten[0]}"
    if after.commit > before.commit:
        yield f"commits up to index {after.commit}"
    if after.config.voters != before.config.voters:
        yield f"changes its voters to {after.config.voters}"


def describe_response(body: object) -> str | None:
    """Return what a member decides by sending a message, if that is a decision."""
    if isinstance(body, client.Served):
        return f"serves read {body.read} at index {body.index}"
    if not isinstance(body, Message):
        return None
    if body.type in _VOTES:
        vote = _VOTES[body.type]
        decision = f"refuses to {vote}" if body.reject else f"{vote}s"
        return f"{decision} for member {body.to} in term {body.term}"
    if body.type is MessageType.MsgAppResp:
        return f"{'rejects' if body.reject else 'acknowledges'} index {body.index}"
    return None
