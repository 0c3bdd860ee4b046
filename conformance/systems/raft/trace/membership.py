"""The rules of the Raft trace checker for membership changes (Raft thesis, section 4).

In etcd's Raft a change takes effect on a node when it applies the committed entry. So every configuration that a node reports
must result from the next committed change, a snapshot or the bootstrap, and must be the same on all nodes.

etcd's trace omits learners and the index of an applied change, and reveals the outgoing half of a joint configuration only in
the following event. So a node keeps all positions in its log and all outgoing halves that fit, until later events narrow them
down.
"""

from collections.abc import Iterator

from kubeproof.conformance.systems.raft.trace.cluster import Cluster
from kubeproof.conformance.systems.raft.trace.guards import (
    APPLIES_COMMITTED,
    NO_UNAPPLIED_CHANGE,
    PROPOSES_JOINT,
    PROPOSES_LEAVE,
    PROPOSES_SIMPLE,
    RESTART_IS_COMMITTED,
    Guard,
    ProposalGuards,
)
from kubeproof.conformance.systems.raft.trace.ledger import Membership
from kubeproof.conformance.systems.raft.trace.log_trie import Change
from kubeproof.conformance.systems.raft.trace.node import Node, Voters, format_voters
from kubeproof.conformance.systems.raft.trace.properties import CONFIG_CHANGE, DURABLE_STATE, ONE_CHANGE_AT_A_TIME
from kubeproof.conformance.systems.raft.trace.raft_events import ApplyConfChange, ApplyConfChangeArgs, ChangeConfArgs
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Deed, WrongEvent

# Each change whose effect no event has revealed multiplies the number of possible memberships.
_MOST_POSSIBLE_MEMBERSHIPS = 1 << 10
_MOST_PEERS = 10_000


def are_same_voters(one: Voters, other: Voters) -> bool:
    """Return whether two lists name the same voters, in any order."""
    return one == other or (len(one) == len(other) and set(one) == set(other))


def require_ids(voters: Voters) -> None:
    """Reject a list of voters with a repeated or empty id, which no recorder writes."""
    if len(set(voters)) != len(voters) or "" in voters:
        raise CannotBeJudged(f"args.voters: expected ids that do not repeat, got {format_voters(voters)}")


# ---- applying


def apply_change(cluster: Cluster, node: Node, event: ApplyConfChange) -> None:
    """Check that the node applies the next committed change of its log.

    An application may reject a change, in which case the voters stay the same.
    """
    voters = event.args.voters
    next_changes = list(_find_next_changes(node))
    fitting = [
        (index, change)
        for index, change in next_changes
        if are_same_voters(voters, apply_to_voters(node.voters, change)) or are_same_voters(voters, node.voters)
    ]
    if not fitting:
        raise _explain_unexpected_change(node, voters, next_changes)
    options = [(index, outgoing) for index, _ in fitting for outgoing in _list_possible_outgoing(node.voters, node.outgoing)]
    _enter(cluster, node, event.args, options)


def _enter(cluster: Cluster, node: Node, shown: ApplyConfChangeArgs, options: list[tuple[int, Voters]]) -> None:
    """Switch the node to a configuration. `options` are the pairs of log position and outgoing half that fit."""
    node.applied_changes = tuple(dict.fromkeys(position for position, _ in options))
    node.outgoing_options = tuple(options)
    node.awaits_membership = False
    node.voters = shown.voters
    if shown.voters_outgoing is not None:
        settle_outgoing(cluster, node, shown.voters_outgoing)


def _find_next_changes(node: Node) -> Iterator[tuple[int, Change]]:
    """Yield the next committed change after each position that the node may have applied last."""
    committed = node.log.take_prefix(node.commit)
    if len(node.applied_changes) == 1:
        if not node.unapplied:
            node.unapplied.extend(committed.list_changes_after(node.applied_changes[0]))
        if not node.unapplied:
            return
        if committed.has_for_certain(node.unapplied[0][0]):
            yield node.unapplied.popleft()
            return
    node.unapplied.clear()
    for applied in node.applied_changes:
        for position, change in committed.list_changes_after(applied):
            yield position, change
            if committed.has_for_certain(position):
                break


def apply_to_voters(voters: Voters, change: Change) -> Voters:
    """Return the voters after a change."""
    members = dict.fromkeys(voters)
    for kind, member in change:
        if not member:
            continue  # etcd ignores a change that names no node
        if kind == "ConfChangeAddNode":
            members[member] = None
        elif kind in ("ConfChangeRemoveNode", "ConfChangeAddLearnerNode"):
            members.pop(member, None)
    return tuple(members)


def _list_possible_outgoing(voters: Voters, outgoing: Voters) -> tuple[Voters, ...]:
    """Return the possible outgoing halves after a change. Its entry does not tell if it enters or leaves joint consensus."""
    return ((), outgoing or voters)


def _explain_unexpected_change(node: Node, voters: Voters, changes: list[tuple[int, Change]]) -> WrongEvent:
    if changes:
        index, change = changes[0]
        reason = Deed(f"applies another change than the next committed one, entry {index}")
        return WrongEvent(
            CONFIG_CHANGE,
            node.id,
            reason,
            "args.voters",
            format_voters(apply_to_voters(node.voters, change)),
            format_voters(voters),
        )
    later = node.log.list_changes_after(node.applied_changes[0])
    where = f"the next one is entry {later[0][0]}, beyond commit index {node.commit}" if later else "its log has no further one"
    reason = Deed(f"applies a membership change that no committed entry gives ({where})")
    expected = f"no change of {format_voters(node.voters)}"
    got = format_voters(voters)
    guard = APPLIES_COMMITTED if later and are_same_voters(voters, apply_to_voters(node.voters, later[0][1])) else None
    return WrongEvent(CONFIG_CHANGE, node.id, reason, "args.voters", expected, got, guard=guard)


def settle_outgoing(cluster: Cluster, node: Node, outgoing: Voters) -> None:
    """Check the outgoing half that the event after a change reveals. It must be the same on every node that applies it."""
    options = node.outgoing_options
    node.outgoing_options = ()
    positions = tuple(dict.fromkeys(position for position, option in options if are_same_voters(outgoing, option)))
    if not positions:
        expected = " or ".join(format_voters(node.voters, option) for option in dict.fromkeys(option for _, option in options))
        reason = Deed("is in a joint configuration that no committed change gives")
        raise WrongEvent(CONFIG_CHANGE, node.id, reason, "state.voters_outgoing", expected, format_voters(node.voters, outgoing))
    node.outgoing = outgoing
    node.applied_changes = positions
    # The entries of the bootstrap are exempt, since all its peers take effect together.
    if len(node.applied_changes) == 1 and node.applied_changes[0] > len(cluster.peers):
        _require_agreement(cluster, node)


def _require_agreement(cluster: Cluster, node: Node) -> None:
    entry = node.log.take_prefix(node.applied_changes[0])
    own = _build_membership(node.voters, node.outgoing)
    known = cluster.memberships.setdefault(entry, own)
    if known != own:
        reason = f"the change at index {entry.last} has another effect than elsewhere"
        raise WrongEvent(CONFIG_CHANGE, node.id, reason, "state.voters", format_voters(*known), format_voters(*own))


def _build_membership(voters: Voters, outgoing: Voters) -> Membership:
    return Membership(tuple(sorted(voters)), tuple(sorted(outgoing)))


def _list_possible_memberships(cluster: Cluster, node: Node, position: int) -> list[Membership]:
    """Return the possible memberships after the change at `position` in the node's log. Position 0 is before the first change.

    There are several if the node that applied the committed change stopped before another event revealed the outgoing half.
    """
    # Go back to the last change whose result is known, and then apply the later ones in every possible way.
    unknown: list[Change] = []
    while (known := cluster.memberships.get(log := node.log.take_prefix(position) if position else cluster.empty)) is None:
        if not position or not cluster.committed.has_prefix(log):
            return []
        unknown.append(log.segment.changes[position])
        position = node.log.take_prefix(position - 1).find_last_change()
    possible = [known]
    for change in reversed(unknown):
        possible = list(dict.fromkeys(after for before in possible for after in _generate_outcomes(before, change)))
        if len(possible) > _MOST_POSSIBLE_MEMBERSHIPS:
            raise CannotBeJudged("args: expected that earlier events show the effect of most changes before this start")
    return possible


def _generate_outcomes(before: Membership, change: Change) -> Iterator[Membership]:
    voters = apply_to_voters(before.voters, change)
    for outgoing in _list_possible_outgoing(*before):
        yield _build_membership(voters, outgoing)
    yield before  # rejected


# ---- starting


def restore(node: Node) -> None:
    """Clear the membership of a node that has restored a snapshot. `apply_snapshot` then sets the new one."""
    node.applied_changes = (node.log.find_last_change(),)
    node.unapplied.clear()
    node.voters = node.outgoing = ()
    node.awaits_membership = True


def apply_snapshot(cluster: Cluster, node: Node, shown: ApplyConfChangeArgs) -> None:
    """Check and set the membership of the snapshot that was just restored."""
    base = node.log.find_last_certain_change()
    positions = [base, *(index for index, _ in node.log.list_changes_after(base))]
    _enter(cluster, node, shown, _match_stored_membership(cluster, node, shown.voters, positions))


def is_bootstrapping(node: Node, event: ApplyConfChange) -> bool:
    """Return whether a node with an empty log has got its first entries without a message."""
    if node.peers_to_add:
        return True
    if (node.log.last, node.commit, node.term, node.voters, node.offered) != (0, 0, 1, (), None):
        return False
    state = event.state
    if state is None or state.last_index is None or state.commit is None:
        raise CannotBeJudged("state.last_index/commit: expected in the first apply_conf_change, which may be that of a bootstrap")
    return state.last_index == state.commit != 0


def start_bootstrap(cluster: Cluster, node: Node, event: ApplyConfChange) -> None:
    """Give a node of a new cluster its initial log: the same committed entries on every node, which add one peer each."""
    if node.peers_to_add or event.state is None or event.state.last_index is None:
        return
    length = event.state.last_index
    if length != (cluster.peer_count or length):
        reason = Deed("starts with another list of peers than the others")
        raise WrongEvent(CONFIG_CHANGE, node.id, reason, "state.last_index", cluster.peer_count, length)
    if length > _MOST_PEERS:
        raise CannotBeJudged(f"state.last_index: expected a bootstrap of at most {_MOST_PEERS} peers, got {length}")
    node.peers_to_add = cluster.peer_count = length
    for _ in range(length):
        node.log = node.log.append(1)
    node.commit = length
    cluster.commit(node, length, 1)
    cluster.memberships.setdefault(cluster.empty, Membership((), ()))


def bootstrap(cluster: Cluster, node: Node, event: ApplyConfChange) -> None:
    """Add the next peer of a bootstrap. All take effect immediately, and their entries are applied once more later."""
    voters = event.args.voters
    at = len(node.voters)
    added = [voter for voter in voters if voter not in node.voters]
    expected = cluster.peers[at : at + 1] if at < len(cluster.peers) else added[:1]
    if added != expected or len(voters) != at + 1:
        reason = Deed("starts with another list of peers than the others")
        raise WrongEvent(
            CONFIG_CHANGE, node.id, reason, "args.voters", format_voters((*node.voters, *expected)), format_voters(voters)
        )
    if at == len(cluster.peers):
        cluster.peers += added
    entry = node.log.take_prefix(at + 1)
    entry.segment.note_change(at + 1, (("ConfChangeAddNode", added[0]),))
    cluster.memberships.setdefault(entry, _build_membership(voters, ()))
    node.voters = voters
    node.peers_to_add -= 1


def start_with(cluster: Cluster, node: Node, shown: ApplyConfChangeArgs) -> None:
    """Check a starting node's membership: that of its snapshot, or of a later entry that the application has applied."""
    voters = shown.voters
    if not voters and node.commit == 0:
        return
    base = node.log.take_prefix(node.commit).find_last_certain_change()
    if not base and cluster.empty not in cluster.memberships:
        # the first node that starts from a snapshot shows what the others must have, too
        cluster.assumptions += 1
        cluster.memberships[cluster.empty] = _build_membership(voters, shown.voters_outgoing or ())
    positions = [base, *(index for index, _ in node.log.list_changes_after(base))]
    _enter(cluster, node, shown, _match_stored_membership(cluster, node, voters, positions))


def _match_stored_membership(cluster: Cluster, node: Node, voters: Voters, positions: list[int]) -> list[tuple[int, Voters]]:
    """Return those of the log positions that can have these voters, each with its outgoing half."""
    possible = [(position, members) for position in positions for members in _list_possible_memberships(cluster, node, position)]
    if not possible and len(positions) == 1:
        cluster.assumptions += 1
        return [(positions[0], ())]
    fitting = [(position, members.outgoing) for position, members in possible if are_same_voters(voters, members.voters)]
    if are_same_voters(voters, tuple(cluster.peers)):
        # a bootstrap sets all peers at once, so a snapshot of its first entries has them all, too
        fitting += [(position, ()) for position in positions if 0 < position < len(cluster.peers)]
    if not fitting:
        expected = " or ".join(format_voters(*members) for _, members in possible)
        reason = Deed("starts with a membership that no committed change gives")
        guard = RESTART_IS_COMMITTED if node.starting and node.storage.begun else None
        raise WrongEvent(CONFIG_CHANGE, node.id, reason, "args.voters", expected, format_voters(voters), guard=guard)
    return fitting


# ---- who may do what


def require_may_campaign(node: Node) -> None:
    """A node campaigns as a voter, and not before it has applied all membership changes that it knows to be committed."""
    if node.starting:
        reason = Deed("campaigns before it has loaded what it stored")
        expected = "become_follower with the stored term, vote and commit index"
        raise WrongEvent(DURABLE_STATE, node.id, reason, "action", expected, "a campaign")
    if node.id not in node.voters and node.id not in node.outgoing:
        reason = Deed("campaigns without being a voter")
        raise WrongEvent(
            CONFIG_CHANGE,
            node.id,
            reason,
            "state.voters",
            f"node {node.id} among them",
            format_voters(node.voters, node.outgoing),
        )
    last = node.log.take_prefix(node.commit).find_last_certain_change()
    if last > max(node.applied_changes):
        reason = Deed("campaigns with a committed membership change that it has not applied")
        expected = f"entry {last} applied"
        got = f"the membership of entry {max(node.applied_changes)}"
        raise WrongEvent(CONFIG_CHANGE, node.id, reason, "state.voters", expected, got, guard=NO_UNAPPLIED_CHANGE)


def classify_proposal(change: ChangeConfArgs) -> ProposalGuards:
    """Return the guards for this kind of proposal (etcd confchange.go, EnterJoint and LeaveJoint)."""
    if len(change.changes) > 1 or change.transition not in (None, "ConfChangeTransitionAuto"):
        return PROPOSES_JOINT
    return PROPOSES_SIMPLE if change.changes else PROPOSES_LEAVE


def require_one_at_a_time(cluster: Cluster, node: Node, guard: Guard) -> None:
    """Require that a leader accepts a change only after applying all in its log, if that validation is known to be on."""
    if not cluster.changes_one_at_a_time or not node.applied_changes:
        return
    last = node.log.find_last_change()
    if last > max(node.applied_changes):
        reason = Deed("takes a membership change while another one is not applied")
        expected = f"entry {last} applied first"
        got = "a further change"
        raise WrongEvent(ONE_CHANGE_AT_A_TIME, node.id, reason, "args.changes", expected, got, guard=guard)
