"""Checks that no voter's log gets ahead of its candidate's in a `raft-facts` trace (Raft paper, section 5.4.1).

Two steps break this: a vote for a candidate whose log is behind, and an append from a former leader after the vote. Either lets
a leader be elected without a committed entry, but most runs end before that damage.

Neither is certain on its own line. A candidate's entries may still wait in the queue before its hook, and openraft stores the
vote of a candidate that it has only heard of. So such a step becomes a `Doubt`, which later facts clear or confirm.
"""

from kubeproof.conformance.systems.raft.facts import memberships
from kubeproof.conformance.systems.raft.facts.cluster import Doubt, FactCluster, FactServer, Position
from kubeproof.conformance.systems.raft.trace.log_trie import Log
from kubeproof.conformance.systems.raft.trace.properties import LEADER_COMPLETENESS, LOG_MATCHING, VOTE_UP_TO_DATE
from kubeproof.conformance.systems.raft.trace.raft_events import Message
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent


def note_vote(cluster: FactCluster, node: FactServer) -> None:
    """Compare the log of a node that has just voted with that of its candidate."""
    own = _locate_end(node.log)
    if node.vote == node.id:
        cluster.candidacies[node.term, node.id] = own
        node.campaign_members = node.get_membership()
        return
    candidate = cluster.nodes.get(node.vote)
    request = node.requests.get((node.vote, node.term))
    if candidate is None or not node.log.last:
        return
    if request is not None:
        theirs = request[:2]
    elif (node.term, node.vote) in cluster.candidacies and not _has_leader(cluster, node.term):
        theirs = _locate_candidate(cluster, candidate, node.term)
    else:
        return
    cluster.checked.add(VOTE_UP_TO_DATE.id)
    if own > theirs:
        reason = Deed(f"votes for node {candidate.id}, whose log is behind its own")
        happened = f"node {node.id} votes for node {candidate.id} in term {node.term}"
        _raise_doubt(cluster, node, theirs, reason, happened, node.cite_last_append(), is_append=False)


def note_append(cluster: FactCluster, node: FactServer, old: Log) -> None:
    """Review the doubts after an append, and doubt the append itself if it takes a voter past its candidate."""
    own = _locate_end(node.log)
    for key, doubt in list(cluster.open_doubts.items()):
        term, voter = key
        if doubt.candidate == node.id:
            if _locate_end(_cut_before(node.log, term)) >= doubt.position:
                del cluster.open_doubts[key]
            elif own[0] >= term:  # Its queue has no older entries any more.
                cluster.doubts[key] = cluster.open_doubts.pop(key)
        elif voter == node.id and own < doubt.position and not _has_leader(cluster, term):
            del cluster.open_doubts[key]  # It had accepted this replacement before it voted.
    if own[0] < node.term and node.vote and not old.has_prefix(node.log):
        _check_older_entries(cluster, node, own)


def _check_older_entries(cluster: FactCluster, node: FactServer, own: Position) -> None:
    key = node.term, node.vote
    if key not in cluster.candidacies:
        return
    if node.vote == node.id:
        cluster.candidacies[key] = max(cluster.candidacies[key], own)
        return
    candidate = cluster.nodes[node.vote]
    theirs = _locate_candidate(cluster, candidate, node.term)
    if own <= theirs or any(reign.term >= node.term and reign.elected.has_prefix(node.log) for reign in cluster.reigns.values()):
        return
    entry = f"entry {node.log.last} of term {own[0]}"
    reason = Deed(f"appends {entry} after its vote in term {node.term} for node {candidate.id}, which lacks that entry")
    _raise_doubt(cluster, node, theirs, reason, f"node {node.id} appends {entry}", node.cite_last_vote(), is_append=True)


def forget_candidacy(cluster: FactCluster, node: FactServer) -> None:
    """Forget the campaign of a node whose log a restart or a snapshot replaces: its queued entries may never be printed."""
    cluster.candidacies.pop((node.term, node.id), None)
    cluster.open_doubts = {key: doubt for key, doubt in cluster.open_doubts.items() if doubt.candidate != node.id}


def _raise_doubt(
    cluster: FactCluster,
    node: FactServer,
    theirs: Position,
    reason: Deed,
    happened: str,
    cause: Evidence | None,
    *,
    is_append: bool,
) -> None:
    candidate = cluster.nodes[node.vote]
    key = node.term, node.id
    if key in cluster.doubts or key in cluster.open_doubts:
        return
    campaign = f"node {candidate.id} campaigns with last log index {theirs[1]}, of term {theirs[0]}"
    shown = Evidence(candidate.vote_line, campaign) if (candidate.term, candidate.vote) == (node.term, candidate.id) else None
    violation = WrongEvent(VOTE_UP_TO_DATE, node.id, reason, evidence=(cause, shown))
    violation.line = cluster.line
    violation.happened = happened
    options = memberships.list_for_election(cluster, candidate)
    doubts = cluster.doubts if node.term in cluster.segments else cluster.open_doubts
    doubts[key] = Doubt(candidate.id, _locate_end(node.log), options, is_append, violation)


def find_confirmed_doubt(cluster: FactCluster) -> WrongEvent | None:
    """Return the violation of the earliest term that the facts so far confirm."""
    doubts = _collect_doubts(cluster)
    for (term, voter), doubt in sorted(doubts.items()):
        if doubt.is_append:
            is_confirmed = cluster.winners.get(term) == doubt.candidate
        else:
            is_confirmed = (term, voter) in cluster.granted_in_doubt or _was_needed(cluster, term, doubts, doubt)
        if is_confirmed:
            return doubt.violation
    return None


def find_first_wrong_step(cluster: FactCluster, later: WrongEvent) -> WrongEvent:
    """Return the confirmed doubt that precedes a violation, or else that violation.

    If the candidate has become a leader without a committed entry, that is the broken property, and the voter is to blame.
    """
    cause = find_confirmed_doubt(cluster)
    if cause is None:
        return later
    is_damage = any(doubt.violation is cause and doubt.candidate == later.node for doubt in _collect_doubts(cluster).values())
    if later.property != LEADER_COMPLETENESS.id or not is_damage:
        return cause
    shown = {each.line: each for each in (*later.evidence, *cause.evidence, Evidence(later.line, later.happened))}
    reason = Deed(f"{cause.reason.removeprefix('it ')}, so {later.reason}")
    violation = WrongEvent(LEADER_COMPLETENESS, cause.node, reason, later.field, later.expected, later.seen, shown.values())
    violation.line = cause.line
    violation.happened = cause.happened
    return violation


def _collect_doubts(cluster: FactCluster) -> dict[tuple[int, str], Doubt]:
    return cluster.doubts | cluster.open_doubts


def _was_needed(cluster: FactCluster, term: int, doubts: dict[tuple[int, str], Doubt], doubt: Doubt) -> bool:
    """Return whether the candidate has won its term, and has no quorum without the doubted votes."""
    voters = {voter for voter in cluster.nodes if cluster.get_stored_vote(voter, term) == doubt.candidate}
    sound = {voter for voter in voters if (term, voter) not in doubts}
    return (
        _has_leader(cluster, term)
        and any(cluster.can_elect(voters, members) for members in doubt.memberships)
        and not any(cluster.can_elect(sound, members) for members in doubt.memberships)
    )


def note_response(cluster: FactCluster, node: FactServer, response: Message) -> None:
    """Check a granted vote or an acknowledgement that a node sends."""
    key = response.term, node.id
    if response.type == "MsgVoteResp":
        if key in cluster.open_doubts or key in cluster.doubts:
            cluster.granted_in_doubt.add(key)
    elif stale := node.stale_appends.get(response.term):
        last, arrival = stale
        if last < response.index <= node.log.last and _locate_end(node.log.take_prefix(response.index))[0] <= response.term:
            reason = Deed(f"accepts entry {response.index} from the leader of term {response.term}, but is in term {node.term}")
            raise WrongEvent(LOG_MATCHING, node.id, reason, evidence=(node.cite_last_term(), arrival, node.cite_last_append()))


def _has_leader(cluster: FactCluster, term: int) -> bool:
    return term in cluster.winners or term in cluster.segments


def _locate_end(log: Log) -> Position:
    return log.get_last_term() or 0, log.last


def _cut_before(log: Log, term: int) -> Log:
    """Return the part of a log that was written before a term."""
    while (log.segment.term or 0) >= term and log.last:
        log = log.take_prefix(max(0, log.segment.start - 1))
    return log


def _locate_candidate(cluster: FactCluster, candidate: FactServer, term: int) -> Position:
    """Return the best log with which a node may have campaigned in a term."""
    return max(cluster.candidacies[term, candidate.id], _locate_end(_cut_before(candidate.log, term)))
