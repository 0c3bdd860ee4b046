"""Converts what happens in a cluster of impl/raft into the events of a trace (`trace/raft_events.py`).

`Recorder` is connected to Raft's trace hook, the members' applications and the network. The simulator passes its events to the
checker, and the model uses it to write counterexamples. The checker thus sees only plain data, as it would from another
implementation. Conversions of recurring values are cached, since they run for every event.
"""

from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any, get_args

from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.impl.raft import types
from kubeproof.impl.raft.confchange import ConfChange, ConfChangeTransition, ConfChangeType, ConfChangeV2
from kubeproof.impl.raft.quorum import MajorityConfig
from kubeproof.impl.raft.raft import Raft
from kubeproof.impl.raft.tracker import TrackerConfig
from kubeproof.impl.sim.world import World

NETWORK = "network"

_MESSAGE_TYPES: dict[types.MessageType, events.MessageType] = {types.MessageType[n]: n for n in get_args(events.MessageType)}
_ENTRY_TYPES: dict[types.EntryType, events.EntryType] = {types.EntryType[name]: name for name in get_args(events.EntryType)}
_ROLES: dict[types.StateType, events.Role] = {types.StateType[name]: name for name in get_args(events.Role)}
_CHANGES: dict[ConfChangeType, events.ChangeType] = {ConfChangeType[name]: name for name in get_args(events.ChangeType)}
_TRANSITIONS: dict[ConfChangeTransition, events.Transition] = {
    ConfChangeTransition[name]: name for name in get_args(events.Transition)
}
_EVENTS_WITHOUT_ARGUMENTS: dict[str, Callable[..., events.Event]] = {
    "start": events.Start,
    "become_follower": events.BecomeFollower,
    "become_pre_candidate": events.BecomePreCandidate,
    "become_candidate": events.BecomeCandidate,
    "become_leader": events.BecomeLeader,
    "commit": events.Commit,
    "ready": events.Ready,
}


class Recorder:
    """Passes each event to `take`, in the order of occurrence.

    Implements impl/cluster's Watcher. With `reads=False`, read requests and responses are not recorded, so they are not checked.
    """

    def __init__(self, world: World, take: Callable[[events.Event], None], *, reads: bool) -> None:
        self._world = world
        self._take = take
        self._reads = reads

    def trace(self, action: str, node: object, subject: object) -> None:
        """Record an event of Raft's trace. `node` is the Raft object; `subject` depends on the action."""
        assert isinstance(node, Raft)
        actor = _format_id(node.id)
        time_ms = self._world.now_ms
        state = _convert_state(node)
        if action == "send" or action == "receive":
            assert isinstance(subject, types.Message)
            kind = events.Send if action == "send" else events.Receive
            self._take(kind(actor=actor, time_ms=time_ms, state=state, message=_convert_message(subject)))
        elif action in _EVENTS_WITHOUT_ARGUMENTS:
            self._take(_EVENTS_WITHOUT_ARGUMENTS[action](actor=actor, time_ms=time_ms, state=state))
        elif isinstance(subject, types.Entry):
            args = events.ReplicateArgs(index=subject.index, payload=subject.data.hex())
            self._take(events.Replicate(actor=actor, time_ms=time_ms, state=state, args=args))
        elif isinstance(subject, TrackerConfig):
            membership = _convert_membership(subject)
            self._take(events.ApplyConfChange(actor=actor, time_ms=time_ms, state=state, args=membership))
        else:
            assert isinstance(subject, ConfChange | ConfChangeV2)
            self._take(events.ChangeConf(actor=actor, time_ms=time_ms, state=state, args=_convert_changes(subject)))

    def observe(self, action: str, id_: int, arguments: Mapping[str, Any]) -> None:
        """Record an event of a member outside of Raft."""
        actor = _format_id(id_)
        time_ms = self._world.now_ms
        if action == "apply":
            self._take(events.Apply(actor=actor, time_ms=time_ms, args=events.ApplyArgs(**arguments)))
        elif action in ("read_request", "read_served") and not self._reads:
            return
        elif action == "read_request":
            self._take(events.ReadRequest(actor=actor, time_ms=time_ms, args=events.ReadRequestArgs(**arguments)))
        elif action == "read_served":
            self._take(events.ReadServed(actor=actor, time_ms=time_ms, args=events.ReadServedArgs(**arguments)))
        elif action == "crash":
            self._take(events.Crash(actor=actor, time_ms=time_ms, args=events.CrashArgs(**arguments)))
        else:
            self._take(events.Panic(actor=actor, time_ms=time_ms, args=events.PanicArgs(**arguments)))

    def network(self, what: str, _sender: int, _receiver: int, message: types.Message) -> None:
        """Record that the network has dropped or duplicated a message."""
        kind = events.Drop if what == "drop" else events.Duplicate
        self._take(kind(actor=NETWORK, time_ms=self._world.now_ms, message=_convert_message(message)))

    def partition(self, groups: tuple[tuple[int, ...], ...]) -> None:
        """Record a partition into groups, or its end. One-way cuts are visible only by the dropped messages."""
        if groups:
            args = events.PartitionArgs(groups=tuple(map(_format_ids, groups)))
            self._take(events.Partition(actor=NETWORK, time_ms=self._world.now_ms, args=args))
        else:
            self._take(events.Heal(actor=NETWORK, time_ms=self._world.now_ms))


@lru_cache(maxsize=1 << 12)
def _format_id(id_: int) -> str:
    return str(id_) if id_ else ""


@lru_cache(maxsize=1 << 12)
def _format_ids(ids: MajorityConfig | tuple[int, ...]) -> tuple[str, ...]:
    return tuple(map(str, sorted(ids)))


def _convert_state(node: Raft) -> events.State:
    voters = node.tracker.config.voters
    return events.State(
        term=node.term,
        vote=_format_id(node.vote),
        commit=node.log.committed,
        role=_ROLES[node.state],
        last_index=node.log.last_index(),
        voters=_format_ids(voters.incoming),
        voters_outgoing=_format_ids(voters.outgoing),
    )


def _convert_message(message: types.Message) -> events.Message:
    return events.Message(
        type=_MESSAGE_TYPES[message.type],
        from_=_format_id(message.from_),
        to=_format_id(message.to),
        term=message.term,
        log_term=message.log_term,
        index=message.index,
        entries=tuple([_convert_entry(entry) for entry in message.entries]),
        commit=message.commit,
        vote=_format_id(message.vote),
        snapshot=None if message.snapshot is None else _convert_snapshot(message.snapshot),
        reject=message.reject,
        reject_hint=message.reject_hint,
        context=message.context.hex(),
    )


@lru_cache(maxsize=1 << 12)
def _convert_entry(entry: types.Entry) -> events.Entry:
    return events.Entry(term=entry.term, type=_ENTRY_TYPES[entry.type], payload=entry.data.hex())


@lru_cache(maxsize=1 << 8)
def _convert_snapshot(snapshot: types.Snapshot) -> events.Snapshot:
    conf_state = snapshot.conf_state
    return events.Snapshot(
        index=snapshot.index,
        term=snapshot.term,
        voters=_format_ids(conf_state.voters),
        voters_outgoing=_format_ids(conf_state.voters_outgoing),
        learners=_format_ids(conf_state.learners),
        learners_next=_format_ids(conf_state.learners_next),
        auto_leave=conf_state.auto_leave,
    )


def _convert_membership(config: TrackerConfig) -> events.ApplyConfChangeArgs:
    return events.ApplyConfChangeArgs(
        voters=_format_ids(config.voters.incoming),
        voters_outgoing=_format_ids(config.voters.outgoing),
        learners=_format_ids(config.learners or ()),
        learners_next=_format_ids(config.learners_next or ()),
        auto_leave=config.auto_leave,
    )


def _convert_changes(change: ConfChange | ConfChangeV2) -> events.ChangeConfArgs:
    v2 = change.as_v2()
    return events.ChangeConfArgs(
        changes=tuple(events.Change(type=_CHANGES[single.type], node=_format_id(single.node_id)) for single in v2.changes),
        transition=None if v2.transition is None else _TRANSITIONS[v2.transition],
    )
