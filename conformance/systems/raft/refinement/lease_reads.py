"""The refinement mapping from the Raft model with real timers (../clocks.py) to the specification models/lease_reads.py.

Lease-based reads are safe only if a member does not vote, even for itself, within an election timeout after it has responded to
a heartbeat or restarted. With this mapping, `kubeproof explore` checks that impl/raft's timers ensure that.

A member is mapped to its term, whether it is leader, and the ticks since its last heartbeat response or restart. One step of
the model is a tick with all its messages, and maps to a sequence of the specification's actions.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import combinations
from typing import Any

from kubeproof.conformance.explore.system import Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Known, Values, World
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.refinement.once import ContentInterner
from kubeproof.conformance.systems.raft.clocks import ELECTION_TICKS, IDS, TICKS, Clocks, Position, Turn
from kubeproof.impl.raft import MessageType
from kubeproof.models import lease_reads as spec
from kubeproof.models.raft import Node, Quorum, Term

TICK = "tick"
QUORUMS = [frozenset(members) for members in combinations(IDS, len(IDS) // 2 + 1)]
WORLD = World(
    universes={Node: IDS, Quorum: QUORUMS, Term: range(TICKS // ELECTION_TICKS + 2), spec.Passage: [TICK]},
    rigid={spec.member: {(member, quorum) for quorum in QUORUMS for member in quorum}},
    values={
        spec.election_timeout.symbol: {(): ELECTION_TICKS},
        spec.lease_timeout.symbol: {(): ELECTION_TICKS},
        spec.clock_ratio.symbol: {(): 1},
        spec.ticks: {(TICK, member): 1 for member in IDS},
    },
)

Proposal = tuple[str, dict[str, Any]]
"""An action of the specification that a step should correspond to: its name and its arguments."""


def list_unsupported(model: Model) -> list[str]:
    """Return the features of a model that this mapping does not cover."""
    return [] if isinstance(model.system, Clocks) else [OtherSystems.than("raft-clocks")]


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """Translate the explored ticks into the specification's terms."""
    assert isinstance(model.system, Clocks)
    first = First(_map_state(model.system, Position()), frozenset())
    return Reading(WORLD, [first], [*taken], partial(_map_step, model.system, ContentInterner()))


def _map_step(clocks: Clocks, alike: ContentInterner[Known], taken: Transition) -> Abstract:
    _, before, _, (after, *_) = taken
    assert isinstance(before, Position)
    assert isinstance(after, Position)
    turns = clocks.get_turns(after)[-1]
    restarted = after.fault.restarts if after.fault.tick == before.ticks else None
    restarts: list[Proposal] = [("restart", {"n": restarted})] if restarted else []
    proposals = [*restarts, ("time_passes", {"p": TICK}), *_derive_actions(turns)]
    calls = tuple([Call(name, tuple(arguments.items())) for name, arguments in proposals])
    heartbeats = [arguments["m"] for name, arguments in proposals if name == "send_heartbeat"]
    contents: Values = {
        spec.heartbeat_from: {(heartbeat,): heartbeat[0] for heartbeat in heartbeats},
        spec.heartbeat_term: {(heartbeat,): heartbeat[1] for heartbeat in heartbeats},
    }
    known = _map_state(clocks, before)
    known.close(spec.heartbeat_sent, ())  # Heartbeats of earlier ticks are not part of this step's universe.
    return Abstract(
        alike(known), frozenset(), calls, alike(_map_state(clocks, after)), frozenset(), {spec.Heartbeat: heartbeats}, contents
    )


def _map_state(clocks: Clocks, state: Position) -> Known:
    known = Known()
    heard = dict.fromkeys(IDS, 0)
    for tick, turns in enumerate(clocks.get_turns(state)):
        if tick == state.fault.tick and state.fault.restarts:
            heard[state.fault.restarts] = tick
        heard |= {turn.member: tick + 1 for turn in turns if _has_sent(turn, MessageType.MsgHeartbeatResp)}
    for member, standing in zip(IDS, state.members, strict=True):
        known.close(spec.left, (member,), *range(standing.term))
        known.assign(spec.since_heard, (member,), state.ticks - heard[member])
        if standing.leads:
            known.set(spec.leader, (member, standing.term), True)
    return known


def _derive_actions(turns: Sequence[Turn]) -> Iterator[Proposal]:
    """Yield the actions of a tick. A heartbeat is named by its leader and term."""
    for turn in turns:
        member = turn.member
        term = turn.after.term
        own = {"n": member, "t": term}
        sender = turn.received.from_ if turn.received else member
        if term > turn.before.term:
            yield "update_term", own
        if _has_sent(turn, MessageType.MsgVote) or _has_sent(turn, MessageType.MsgVoteResp):
            yield "grant_vote", own
        if turn.after.leads and not turn.before.leads:
            yield "become_leader", own | {"q": frozenset([member, sender])}
        if _has_sent(turn, MessageType.MsgHeartbeat):
            yield "send_heartbeat", own | {"m": (member, term)}
        if turn.received and _has_sent(turn, MessageType.MsgHeartbeatResp):
            yield "receive_heartbeat", {"n": member, "m": (sender, turn.received.term)}
        if turn.received and turn.received.type is MessageType.MsgHeartbeatResp and turn.after.leads:
            yield "receive_answer", own | {"k": sender, "m": (member, turn.received.term)}


def _has_sent(turn: Turn, type_: MessageType) -> bool:
    return any(message.type is type_ and not message.reject for message in turn.sent)


LEASE_READS = RefinementMap(spec.lease_reads, list_unsupported, read)
