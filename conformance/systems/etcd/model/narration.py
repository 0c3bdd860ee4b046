"""Turns a path of the etcd model into English, with one sentence for each step.

A sentence says what happens to a member, how it reacts, and in parentheses its state afterwards. For example: "member 1 receives
an acknowledgement of index 5 for term 2 from member 2, commits up to index 5, applies entry 5, and acknowledges a put at revision
2 (...)".
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.explore.system import Action, Event, Local, Message, Narrated, Step
from kubeproof.conformance.systems.etcd.model import client, member
from kubeproof.conformance.systems.etcd.model.member import Panicked, Running
from kubeproof.conformance.systems.raft.model.narration import ROLES, describe_message, describe_response
from kubeproof.impl.raft.types import Message as RaftMessage
from kubeproof.impl.store.requests import PutRequest, PutResponse, RangeResponse

_EVENTS = {
    member.COMMIT: "commits its backend to disk",
    member.CRASH: "crashes and restarts",
    member.DEFRAGMENT: "is asked to defragment its backend",
    member.CAMPAIGN: "times out",
    member.RETRY_READ_INDEX: "requests a read index again",
    member.HEARTBEAT: "sends heartbeats",
    member.REPORT_SNAPSHOT_FAILURE: "learns that its snapshot has failed",
}
_PHASES = {
    "write": "writes to its WAL",
    "sync": "syncs its WAL",
    "send": "sends its messages",
    "apply": "goes on with committed entries",
}


def narrate(path: Sequence[tuple[tuple[Local, ...], Action]]) -> list[Narrated]:
    """Return a sentence for each step of a path."""
    return [_narrate_action(states, action) for states, action in path]


def _narrate_action(states: tuple[Local, ...], action: Action) -> Narrated:
    # The client's own steps only send a request, or take note of what a member has done.
    [(component, cause, step)] = [part for part in action.taken if part.component != len(states) - 1]
    actor = f"member {component + 1}"
    before = states[component]
    after = step.state
    if not isinstance(before, Running):
        return Narrated(actor, f"{actor} is down, and misses a message")
    clauses = [_describe_cause(before, cause)]
    summary = ""
    if isinstance(after, Panicked):
        clauses.append(f"panics: {after.reason}")
    else:
        assert isinstance(after, Running)
        clauses += _describe_effects(before, after, step)
        role = after.member.node.raft.state
        summary = f" ({ROLES[role]}, {after.describe_progress()})"
    *first, last = clauses
    headline = f"{actor} {', '.join(first)}{', and ' if first else ''}{last}"
    reached = [part.step.state for part in action.taken]
    contradictions = dict.fromkeys(state.how for state in reached if isinstance(state, client.Contradicted))
    initiator = actor if component == action.component else "client"
    return Narrated(
        initiator, "; ".join([headline + summary, *contradictions]), headline=headline, adds_only_state=not contradictions
    )


def _describe_cause(before: Running, cause: Event | Message) -> str:
    if isinstance(cause, Event):
        if cause != member.STEP:
            return _EVENTS[cause]
        phases = before.member.phases
        return _PHASES[phases[0]] if phases else "takes its next work from Raft"
    if isinstance(cause.body, client.Ask):
        return f"receives a {'put' if isinstance(cause.body.request, PutRequest) else 'read'} from a client"
    assert isinstance(cause.body, RaftMessage)
    return f"receives {describe_message(cause.body)}"


def _describe_effects(before: Running, after: Running, step: Step) -> Iterator[str]:
    old = before.member.node.raft
    new = after.member.node.raft
    if (new.state, new.term) != (old.state, old.term):
        yield f"becomes {ROLES[new.state]} in term {new.term}"
    sent = [message.body for message in step.sends]
    applied = [body.index for body in sent if isinstance(body, client.Applied)]
    if applied:
        yield f"applies entry {applied[0]}" if len(applied) == 1 else f"applies entries {applied[0]} to {applied[-1]}"
    elif new.log.committed > old.log.committed:
        yield f"commits up to index {new.log.committed}"
    yield from filter(None, map(_describe_sent, sent))


def _describe_sent(body: object) -> str | None:
    if not isinstance(body, client.Answered):
        return describe_response(body)
    response = body.answer
    if response is None:
        return "responds with an error"
    if not isinstance(response, PutResponse | RangeResponse) or response.header is None:
        return None
    what = "acknowledges a put" if isinstance(response, PutResponse) else "serves a read"
    return f"{what} at revision {response.header.revision}"
