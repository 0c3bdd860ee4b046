"""Symmetry reduction for the Raft model: which members are interchangeable, and how to permute their ids.

A state in which member 1 is leader behaves like the same state with members 1 and 2 swapped, so the explorer needs to visit
only one of them. To recognise such pairs it calls `rename`, which replaces every id in a local state or message. Collections
that are sorted by id are sorted again, so that the result is canonical.
"""

from collections.abc import Callable, Mapping
from typing import Any

from kubeproof.conformance.explore.system import Symmetry
from kubeproof.conformance.systems.raft.model.canonical import sort_by_receiver
from kubeproof.conformance.systems.raft.model.changes import find_change_targets
from kubeproof.conformance.systems.raft.model.client import Applied, Client
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.impl.raft import ConfState
from kubeproof.impl.raft.confchange import ConfChange, ConfChangeV2, decode_conf_change, encode_conf_change
from kubeproof.impl.raft.log import LogState
from kubeproof.impl.raft.log_unstable import UnstableState
from kubeproof.impl.raft.quorum import JointConfig, MajorityConfig
from kubeproof.impl.raft.read_only import PendingRead, ReadOnlyState
from kubeproof.impl.raft.ready import Ready
from kubeproof.impl.raft.state import NodeState, RaftState
from kubeproof.impl.raft.storage import StorageState
from kubeproof.impl.raft.tracker import TrackerConfig, TrackerState
from kubeproof.impl.raft.types import Entry, EntryType, HardState, Message, Snapshot, SoftState

Ids = tuple[int, ...]
"""The new number of each component. Member ids are one higher."""

PROPOSAL = b"p"


def build_symmetry(setup: Setup) -> Symmetry | None:
    """Return the symmetry among the members that have the same possible events and faults, or None if it is disabled."""
    if not setup.symmetry:
        return None
    # Each of these options singles out the last so many members, unless it covers them all.
    outsiders = setup.leaving + setup.learners + setup.spares
    counts = (outsiders, setup.fragile, setup.slow_writes, setup.slow_answers, setup.slow_applies)
    special = max([count for count in counts if count < setup.members], default=0)
    voters = setup.voter_ids
    candidates = voters[len(voters) - setup.candidates :] if setup.candidates else ()
    first = setup.ids[:1] if setup.comeback or setup.unaware else ()
    alike = [
        member
        for member in setup.ids[: setup.members - special]
        if member not in {*find_change_targets(setup), *candidates, *first}
    ]
    return Symmetry(tuple([member - 1 for member in alike]), rename)


def rename(value: Any, ids: Ids) -> Any:
    """Rename the members in a local state or a message's body. Values without ids are unchanged."""
    if isinstance(value, tuple) and type(value) in _RENAMERS:
        return _RENAMERS[type(value)](value, ids)
    return value


def _rename_id(member: int, ids: Ids) -> int:
    """Return a member's new id. Other ids, such as 0 or those of the storage threads, are unchanged."""
    return ids[member - 1] + 1 if 0 < member <= len(ids) else member


def _rename_each(values: tuple[Any, ...], ids: Ids) -> tuple[Any, ...]:
    return tuple([rename(value, ids) for value in values])


def _rename_and_sort(members: Ids, ids: Ids) -> Ids:
    return tuple(sorted([_rename_id(member, ids) for member in members]))


def _rename_keys(items: tuple[tuple[int, Any], ...], ids: Ids) -> tuple[tuple[int, Any], ...]:
    """Rename the members in (member, value) pairs, and sort the pairs again."""
    return tuple(sorted([(_rename_id(member, ids), value) for member, value in items]))


def _rename_running(state: Running, ids: Ids) -> Running:
    return state._replace(
        id=_rename_id(state.id, ids),
        node=_rename_node(state.node, ids),
        storage=_rename_storage(state.storage, ids),
        writes=_rename_each(state.writes, ids),
        answers=tuple([_rename_each(answers, ids) for answers in state.answers]),
        applies=_rename_each(state.applies, ids),
        ready=rename(state.ready, ids),
    )


def _rename_node(node: NodeState, ids: Ids) -> NodeState:
    return NodeState(
        _rename_raft(node.raft, ids),
        _rename_hard_state(node.prev_hard_state, ids),
        _rename_soft_state(node.prev_soft_state, ids),
        _rename_each(node.steps_on_advance, ids),
    )


def _rename_raft(raft: RaftState, ids: Ids) -> RaftState:
    return raft._replace(
        vote=_rename_id(raft.vote, ids),
        lead=_rename_id(raft.lead, ids),
        lead_transferee=_rename_id(raft.lead_transferee, ids),
        log=_rename_log(raft.log, ids),
        tracker=_rename_tracker(raft.tracker, ids),
        read_only=_rename_read_only(raft.read_only, ids),
        pending_read_index_messages=_rename_each(raft.pending_read_index_messages, ids),
        messages=sort_by_receiver(_rename_each(raft.messages, ids)),
        messages_after_append=sort_by_receiver(_rename_each(raft.messages_after_append, ids)),
    )


def _rename_log(log: LogState, ids: Ids) -> LogState:
    unstable: UnstableState = log.unstable
    renamed = unstable._replace(snapshot=rename(unstable.snapshot, ids), entries=_rename_each(unstable.entries, ids))
    return log._replace(unstable=renamed)


def _rename_tracker(tracker: TrackerState, ids: Ids) -> TrackerState:
    return TrackerState(
        _rename_config(tracker.config, ids), _rename_keys(tracker.progress, ids), _rename_keys(tracker.votes, ids)
    )


def _rename_config(config: TrackerConfig, ids: Ids) -> TrackerConfig:
    return config._replace(
        voters=JointConfig(_rename_majority(config.voters.incoming, ids), _rename_majority(config.voters.outgoing, ids)),
        learners=None if config.learners is None else _rename_majority(config.learners, ids),
        learners_next=None if config.learners_next is None else _rename_majority(config.learners_next, ids),
    )


def _rename_majority(members: MajorityConfig, ids: Ids) -> MajorityConfig:
    return MajorityConfig(_rename_id(member, ids) for member in members)


def _rename_read_only(reads: ReadOnlyState, ids: Ids) -> ReadOnlyState:
    """Acknowledgements are stored by member; with the bug read_index_context_reused, by number with a tuple of members."""
    pending = tuple([PendingRead(_rename_message(read.request, ids), read.index) for read in reads.pending])
    if any(isinstance(members, tuple) for _, members in reads.acks):
        by_number = [(number, _rename_and_sort(members, ids)) for number, members in reads.acks if isinstance(members, tuple)]
        return reads._replace(pending=pending, acks=tuple(by_number))
    return reads._replace(pending=pending, acks=_rename_keys(reads.acks, ids))


def _rename_storage(storage: StorageState, ids: Ids) -> StorageState:
    return StorageState(
        _rename_hard_state(storage.hard_state, ids),
        _rename_snapshot(storage.snapshot, ids),
        tuple([_rename_entry(entry, ids) for entry in storage.entries]),
    )


def _rename_hard_state(state: HardState, ids: Ids) -> HardState:
    return state._replace(vote=_rename_id(state.vote, ids))


def _rename_soft_state(state: SoftState, ids: Ids) -> SoftState:
    return state._replace(lead=_rename_id(state.lead, ids))


def _rename_snapshot(snapshot: Snapshot, ids: Ids) -> Snapshot:
    return snapshot._replace(conf_state=_rename_conf_state(snapshot.conf_state, ids))


def _rename_conf_state(state: ConfState, ids: Ids) -> ConfState:
    return state._replace(
        voters=_rename_and_sort(state.voters, ids),
        learners=_rename_and_sort(state.learners, ids),
        voters_outgoing=_rename_and_sort(state.voters_outgoing, ids),
        learners_next=_rename_and_sort(state.learners_next, ids),
    )


def _rename_entry(entry: Entry, ids: Ids) -> Entry:
    """Rename the proposer in a proposal, or the members in a membership change."""
    if not entry.data:
        return entry
    if entry.type is EntryType.EntryNormal:
        return (
            entry._replace(data=PROPOSAL + b"%d" % _rename_id(int(entry.data[1:]), ids)) if entry.data[:1] == PROPOSAL else entry
        )
    return entry._replace(data=encode_conf_change(_rename_change(decode_conf_change(entry.type, entry.data), ids))[1])


def _rename_change(change: ConfChange | ConfChangeV2, ids: Ids) -> ConfChange | ConfChangeV2:
    if isinstance(change, ConfChange):
        return change._replace(node_id=_rename_id(change.node_id, ids))
    return change._replace(changes=tuple([single._replace(node_id=_rename_id(single.node_id, ids)) for single in change.changes]))


def _rename_message(message: Message, ids: Ids) -> Message:
    return message._replace(
        to=_rename_id(message.to, ids),
        from_=_rename_id(message.from_, ids),
        vote=_rename_id(message.vote, ids),
        entries=tuple([_rename_entry(entry, ids) for entry in message.entries]),
        snapshot=rename(message.snapshot, ids),
        responses=sort_by_receiver(_rename_each(message.responses, ids)),
    )


def _rename_ready(ready: Ready, ids: Ids) -> Ready:
    return ready._replace(
        soft_state=rename(ready.soft_state, ids),
        hard_state=_rename_hard_state(ready.hard_state, ids),
        entries=_rename_each(ready.entries, ids),
        snapshot=rename(ready.snapshot, ids),
        committed_entries=_rename_each(ready.committed_entries, ids),
        messages=sort_by_receiver(_rename_each(ready.messages, ids)),
    )


def _rename_client(state: Client, ids: Ids) -> Client:
    """Reads are numbered in the order in which they were sent, which renaming keeps."""
    waiting = tuple([read._replace(member=_rename_id(read.member, ids)) for read in state.waiting])
    return state._replace(applied=_rename_each(state.applied, ids), waiting=waiting)


_RENAMERS: Mapping[type, Callable[[Any, Ids], Any]] = {
    Running: _rename_running,
    Client: _rename_client,
    Applied: lambda applied, ids: applied._replace(entry=_rename_entry(applied.entry, ids)),
    Message: _rename_message,
    Snapshot: _rename_snapshot,
    Entry: _rename_entry,
    SoftState: _rename_soft_state,
    Ready: _rename_ready,
}
