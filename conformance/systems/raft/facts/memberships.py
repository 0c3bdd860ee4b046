"""The rules about membership changes in a `raft-facts` trace (Raft paper, section 6; thesis, chapter 4).

The first half tells `quorums` which voters count for an election or a commit. A trace often leaves several possibilities, so
the functions return all of them. The second half checks that successive memberships have overlapping quorums,
and that the nodes report those that their logs give them.

Libraries differ in when a change takes effect. A membership that an entry states in `config` counts as soon as it is appended.
One that results from an entry's `changes` counts once the node reports it.

A snapshot must have the voters as of its last entry. A `config` fact names no entry, so kubeproof learns the result of an entry
with `changes` from that entry's `apply`. Without one, it learns it when a node applies a later entry or takes a snapshot with
`"restored":false`, provided that no further change has been appended by then. That needs one `ordered` file or the hook for
`commit`. If the result stays unknown, the snapshot's voters are not checked.

A change of one voter that counts from its append has to wait until an entry of the leader's own term is committed. Otherwise
the change of a former leader may still win, and the two memberships may elect different leaders. kubeproof reports such an
entry under `one_change_at_a_time`.
"""

from collections.abc import Iterable, Set

from kubeproof.conformance.systems.raft.facts.cluster import FactCluster, FactServer, Premature
from kubeproof.conformance.systems.raft.facts.lines import Config
from kubeproof.conformance.systems.raft.paper import rules
from kubeproof.conformance.systems.raft.paper.cluster import UNKNOWN_MEMBERSHIP
from kubeproof.conformance.systems.raft.trace.ledger import Membership
from kubeproof.conformance.systems.raft.trace.log_trie import Log
from kubeproof.conformance.systems.raft.trace.node import format_voters
from kubeproof.conformance.systems.raft.trace.properties import CONFIG_CHANGE, ONE_CHANGE_AT_A_TIME
from kubeproof.conformance.systems.raft.trace.violation import Deed, WrongEvent

# ---- which one counts


def list_for_election(cluster: FactCluster, node: FactServer) -> list[Membership]:
    """Return the memberships by which a candidate may count its votes, or none if the facts do not tell."""
    options = [node.members]
    if Config in cluster.hooks:
        options.append(node.get_membership())
    segment = node.log.segment
    # Its role is printed late, and it may have changed the voters since. Nothing precedes the first segment, whose term is 0.
    if node.vote == node.id and segment.term == node.term and segment.start:
        options.append(cluster.find_declared_membership(node.log.take_prefix(segment.start - 1)) or node.campaign_members)
    return _keep_known(cluster, options, node.log)


def list_for_commit(cluster: FactCluster, entry: Log) -> list[Membership]:
    """Return the memberships by which the leader that wrote an entry may count its holders, or none if the facts do not tell.

    No other node's membership matters: a follower's may be older or newer.
    """
    segment = entry.segment
    stated = cluster.find_declared_membership(entry)
    options = [stated or UNKNOWN_MEMBERSHIP]
    if stated is None or Config in cluster.hooks:
        for leader in _find_leaders(cluster, segment.term or 0):
            options += leader.list_memberships_since(entry)
    if stated is not None and entry.last in segment.changes and not stated.outgoing:
        # A sole voter of hashicorp/raft commits the entry that adds a second one alone (appendConfigurationEntry).
        for leader in _find_leaders(cluster, segment.term or 0):
            alone = Membership((leader.id,), ())
            if find_membership(cluster, leader, entry.take_prefix(entry.last - 1)) == alone:
                options.append(alone)
    # The leader may have appended the next change meanwhile. The one after that has to wait for this entry's commit.
    for index, _ in Log(segment, segment.last).list_changes_after(entry.last)[:1]:
        options.append(cluster.declared.get(Log(segment, index), UNKNOWN_MEMBERSHIP))
    return _keep_known(cluster, options, entry)


def list_queued(cluster: FactCluster, entry: Log, holders: Set[str]) -> list[Membership]:
    """Return the memberships that the leader of an entry may have appended since, and that no hook has seen yet."""
    if not (cluster.declared and cluster.defers_writes and cluster.may_queue_entries()):
        return []
    queued = []
    for voters, outgoing in list_for_commit(cluster, entry):
        if outgoing:
            queued.append(Membership(voters, ()))
        else:
            queued += [Membership(tuple(sorted({*voters} ^ {changed})), ()) for changed in sorted({*voters, *holders})]
    return queued


def _find_leaders(cluster: FactCluster, term: int) -> Iterable[FactServer]:
    """Return the leader of a term or, without a fact about it, the nodes that may have been elected."""
    if reign := cluster.reigns.get(term):
        return (cluster.nodes[reign.leader],)
    candidates = [node for node in cluster.nodes.values() if cluster.get_stored_vote(node.id, term) == node.id]
    return candidates or cluster.nodes.values()


def _keep_known(cluster: FactCluster, options: list[Membership], log: Log) -> list[Membership]:
    """Drop the unknown memberships. If none is left and no entry has changed the voters, use those that nodes started with."""
    known = [members for members in options if members != UNKNOWN_MEMBERSHIP]
    if known or log.find_last_change():
        return known
    return [node.first_members for node in cluster.nodes.values() if node.first_members != UNKNOWN_MEMBERSHIP]


def require_voter(cluster: FactCluster, node: FactServer) -> None:
    """Require that a new leader is a voter, or was one before a change that it may have to commit (Raft thesis, 4.2.2)."""
    change = node.log.find_last_change()
    if change and Config not in cluster.hooks and cluster.find_declared_membership(node.log) is None:
        return
    options = [*list_for_election(cluster, node), *node.list_memberships_since(node.log)]
    if change > node.commit:
        options.append(find_membership(cluster, node, node.log.take_prefix(change - 1)))
    voters = {voter for members in options for half in members for voter in half}
    if voters and node.id not in voters:
        reason = Deed(f"becomes leader, but is none of the voters {format_voters(*options[0])}")
        raise WrongEvent(CONFIG_CHANGE, node.id, reason, evidence=(node.cite_last_append(),))


def find_membership(cluster: FactCluster, node: FactServer, log: Log) -> Membership:
    """Return the membership at the end of a part of the node's log, or UNKNOWN_MEMBERSHIP if it is not known."""
    if log.find_last_change():
        return cluster.find_membership_after(log) or UNKNOWN_MEMBERSHIP
    return node.first_members


def note_reached(cluster: FactCluster, node: FactServer, index: int) -> None:
    """Compare the membership of a node whose state machine has reached an entry, without an `apply` of the last change.

    A `config` fact names no entry. It is the result of that change only if no later one exists, which may count already.
    """
    if Config not in cluster.hooks or node.get_membership() == UNKNOWN_MEMBERSHIP:
        return
    change = node.log.take_prefix(node.log.take_prefix(index).find_last_change())
    if change.last <= max(node.changed_through, node.base) or change in cluster.declared:
        return
    has_seen_all_entries = cluster.is_one_ordered_file or not cluster.may_queue_entries()
    ends = (Log(segment, segment.last) for segment in cluster.segments.values())
    if has_seen_all_entries and all(end.find_last_change() <= index for end in ends):
        node.changed_through = change.last
        rules.require_agreement(cluster, node, change)


def require_not_discarded(cluster: FactCluster, node: FactServer, reported: Membership) -> None:
    """Raise Premature if a follower counts by the membership of an entry that its snapshot has just discarded."""
    discarded = node.discarded
    if discarded is None or node.log != discarded.covered or node.vote == node.id or reported == node.members:
        return
    change = discarded.log.take_prefix(discarded.log.find_last_change())
    if reported != cluster.declared.get(change) or node.log.has_prefix(change):
        return
    if any(members == reported and entry.has_prefix(node.log) for entry, members in cluster.declared.items()):
        return
    voters = format_voters(*reported)
    reason = Deed(f"counts by the voters {voters} of entry {change.last}, which its snapshot has discarded")
    violation = WrongEvent(CONFIG_CHANGE, node.id, reason, evidence=(discarded.snapshot,))
    raise Premature(f"a later entry with the voters {voters}", lambda _: violation)


# ---- which one follows


def can_follow(old: Membership, new: Membership) -> bool:
    """Return whether a change adds or removes at most one voter, or keeps one set of voters as a half of a joint membership.

    Only then does every quorum of the one membership overlap every quorum of the other.
    """
    if old.outgoing or new.outgoing:
        return any(half and half in new for half in old)
    return len({*old.voters} ^ {*new.voters}) <= 1


def require_reported_follows(cluster: FactCluster, node: FactServer, new: Membership) -> None:
    """Raise Premature unless the membership that a node reports can follow its current one."""
    # A snapshot may take a follower to any membership that another node has had.
    is_restored = node.role != "StateLeader" and new in cluster.known_memberships
    if not is_restored and not cluster.is_bootstrap(node.log):
        require_succession(cluster, node, node.get_membership(), new)


def require_succession(cluster: FactCluster, node: FactServer, old: Membership, new: Membership) -> None:
    """Raise Premature unless the new membership can follow the old one."""
    if old == UNKNOWN_MEMBERSHIP:
        return
    cluster.checked.add(ONE_CHANGE_AT_A_TIME.id)
    if can_follow(old, new):
        return
    reason = Deed(
        f"changes the voters from {format_voters(*old)} to {format_voters(*new)} in one step: "
        "expected a change of one voter, or a joint membership that has the old voters as one half"
    )
    violation = WrongEvent(ONE_CHANGE_AT_A_TIME, node.id, reason)
    raise Premature(f"the changes that lead to the voters {format_voters(*new)}", lambda _: violation)


def require_kept(cluster: FactCluster, node: FactServer, log: Log, own: Membership) -> None:
    """Require that a node restarts with voters that the cluster has had.

    The result of an entry with `changes` is exempt, since the crash may have come before its fact was printed.
    """
    if UNKNOWN_MEMBERSHIP in (own, node.get_membership()) or own in cluster.known_memberships:
        return
    if not log.find_last_change() or cluster.find_declared_membership(log) is not None:
        former = format_voters(*node.members)
        reason = Deed(f"restarts with the voters {format_voters(*own)} instead of {former}, and no entry has changed them so")
        raise WrongEvent(CONFIG_CHANGE, node.id, reason, evidence=(node.cite_last_append(),))
