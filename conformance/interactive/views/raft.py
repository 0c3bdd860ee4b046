"""Shows a Raft cluster: the reference's nodes, the members of etcd, or the nodes of a third party's library."""

from collections.abc import Sequence

from kubeproof.conformance.explore.plain import GlobalState, UnderWay
from kubeproof.conformance.explore.system import Local, Model
from kubeproof.conformance.interactive.views.parts import Entry, Member, RaftView, Role
from kubeproof.conformance.interactive.views.tree import Trees
from kubeproof.conformance.nodes import cluster as third_party
from kubeproof.conformance.nodes import node
from kubeproof.conformance.nodes.member import Member as NodeMember
from kubeproof.conformance.systems.etcd.model import member as etcd
from kubeproof.conformance.systems.etcd.model.model import EtcdSystem
from kubeproof.conformance.systems.raft.model.member import Members
from kubeproof.conformance.systems.raft.model.narration import describe_content
from kubeproof.conformance.systems.raft.model.state import Running, Stopped, merge_log
from kubeproof.impl.etcd.wal import WAL
from kubeproof.impl.raft import types
from kubeproof.impl.raft.state import RaftState
from kubeproof.impl.raft.types import EntryType, StateType

_ROLES: dict[StateType | node.Role, Role] = {
    StateType.StateFollower: "follower",
    StateType.StatePreCandidate: "pre-candidate",
    StateType.StateCandidate: "candidate",
    StateType.StateLeader: "leader",
    node.Role.FOLLOWER: "follower",
    node.Role.PRE_CANDIDATE: "pre-candidate",
    node.Role.CANDIDATE: "candidate",
    node.Role.LEADER: "leader",
}


def is_raft(model: Model) -> bool:
    """Return whether the components of a model are Raft nodes, and perhaps a client."""
    return isinstance(model.system, Members | EtcdSystem | third_party.Cluster)


def make_raft_view(model: Model, trees: Trees, state: GlobalState) -> RaftView:
    """Return the members and their messages. A client gets a tree."""

    def describe(in_flight: UnderWay) -> tuple[str, str]:
        body = in_flight.message.body
        if isinstance(body, types.Message):
            return _name_member(body.from_), describe_content(body)
        sender, summary = trees.describe_message(in_flight)
        return _name_member(body.sender) if isinstance(body, third_party.Delivered) else sender, summary

    members = list_members(model, state)
    others = trees.list_components(state, range(len(members), len(state.locals)))
    return RaftView(members=members, messages=trees.list_messages(state, describe), others=others)


def list_members(model: Model, state: GlobalState) -> list[Member]:
    """Return the components that are members, which come first."""
    named = zip(model.component_names, state.locals, strict=True)
    return [_show_member(model, name, local) for name, local in named if name != "client"]


def _show_member(model: Model, name: str, local: Local) -> Member:
    if isinstance(local, Running):
        return _show_node(name, local.node.raft, local.log, _list_notes(local))
    if isinstance(local, etcd.Running):
        member = local.member
        notes = [f"store at revision {member.server.kv.revision}", *[f"to do: {phase}" for phase in member.phases]]
        return _show_node(name, member.node.raft, merge_log(member.node, WAL(member.wal).written()), notes)
    if isinstance(local, NodeMember):
        assert isinstance(model.system, third_party.Cluster)
        return _show_observed(name, model.system.observe(local))
    if isinstance(local, Stopped):
        return Member(name=name, role="stopped")
    return Member(name=name, role="panicked", notes=[model.describe(local)])


def _show_node(name: str, raft: RaftState, log: Sequence[types.Entry], notes: list[str]) -> Member:
    compacted, *entries = log
    commit = raft.log.committed
    return Member(
        name=name,
        role=_ROLES[raft.state],
        term=raft.term,
        vote=_name_member(raft.vote),
        leader=_name_member(raft.lead),
        commit=commit,
        applied=raft.log.applied,
        compacted=compacted.index,
        log=[_show_entry(entry.index, entry.term, commit, entry.type is not EntryType.EntryNormal) for entry in entries],
        notes=notes,
    )


def _show_observed(name: str, observed: node.Observed) -> Member:
    commit = observed.commit_index
    return Member(
        name=name,
        role=_ROLES[observed.role],
        term=observed.term,
        vote=_name_member(observed.voted_for),
        leader=_name_member(observed.leader),
        commit=commit,
        log=[_show_entry(entry.index, entry.term, commit, False) for entry in observed.log if entry.index],
    )


def _show_entry(index: int, term: int, commit: int, is_change: bool) -> Entry:
    return Entry(name=str(index), index=index, term=term, is_committed=index <= commit, is_membership_change=is_change)


def _list_notes(running: Running) -> list[str]:
    notes = [f"{len(queue)} {what}" for queue, what in running.list_queues() if queue]
    if running.cut_off:
        notes.append("cut off")
    if running.id not in running.config.voters.ids():
        notes.append("not a voter")
    if running.config.is_joint:
        notes.append(f"voters {running.config.voters}")
    return notes


def _name_member(number: int) -> str:
    return f"member {number}" if number else ""
