"""Elections: campaigns, vote requests, votes and their count (Raft paper sections 5.2, 5.4.1; thesis 9.6)."""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING

from kubeproof.impl.raft import replication
from kubeproof.impl.raft.errors import ErrCompacted, RaftPanic
from kubeproof.impl.raft.quorum import VoteResult
from kubeproof.impl.raft.types import NO_ID, EntryType, Message, MessageType, StateType

if TYPE_CHECKING:
    from kubeproof.impl.raft.raft import Raft

CAMPAIGN_TRANSFER = b"CampaignTransfer"
"""The context of a vote request for a leader transfer: the vote is granted in spite of a lease."""


class Campaign(Enum):
    """The reason for a campaign. A transfer skips the pre-election: its target is known not to return from a partition."""

    PRE_ELECTION = "pre-election"
    ELECTION = "election"
    TRANSFER = "transfer"


def promotable(raft: Raft) -> bool:
    """Return whether the node may become leader: a voter without a snapshot that is still to be restored (etcd#12163)."""
    own = raft.tracker.progress.get(raft.id)
    if own is None or own.is_learner:
        return False
    return raft.log.unstable.snapshot is None or raft.bugs.campaign_with_pending_snapshot


def lease_protects_leader(raft: Raft) -> bool:
    """Return whether votes are denied because the leader was active within an election timeout (thesis 4.2.3)."""
    return raft.config.check_quorum and raft.lead != NO_ID and raft.election_elapsed < raft.config.election_tick


def hup(raft: Raft, campaign: Campaign) -> None:
    """Campaign, unless the node is leader, not promotable, or has unapplied membership changes."""
    if raft.state is StateType.StateLeader:
        if raft.logger is not None:
            raft.logger.debug(f"{raft.id:x} ignoring MsgHup because already leader")
        return
    if not promotable(raft):
        if raft.logger is not None:
            raft.logger.warning(f"{raft.id:x} is unpromotable and can not campaign")
        return
    if has_unapplied_conf_changes(raft, campaign):
        if raft.logger is not None:
            raft.logger.warning(
                f"{raft.id:x} cannot campaign at term {raft.term} since there are still pending configuration changes to apply"
            )
        return
    if raft.logger is not None:
        raft.logger.info(f"{raft.id:x} is starting a new election at term {raft.term}")
    start_campaign(raft, campaign)


def has_unapplied_conf_changes(raft: Raft, campaign: Campaign) -> bool:
    """Return whether a committed membership change is unapplied: the node must not campaign in the old membership (etcd#7280)."""
    bugs = raft.bugs
    if bugs.campaign_with_unapplied_conf_change:
        return False
    if bugs.unapplied_check_skipped_for_transfer and campaign is Campaign.TRANSFER:
        return False
    log = raft.log
    if log.applied >= log.committed:
        return False
    kinds = {EntryType.EntryConfChange}
    if not bugs.unapplied_check_ignores_v2:
        kinds.add(EntryType.EntryConfChangeV2)
    low, high = log.applied + 1, log.committed + 1
    try:
        return any(entry.type in kinds for page in log.pages(low, high, log.max_applying_size) for entry in page)
    except ErrCompacted as error:
        # the application has compacted entries that it has not reported as applied
        raise RaftPanic(f"error scanning unapplied entries [{low}, {high}): {error}") from error


def start_campaign(raft: Raft, campaign: Campaign) -> None:
    """Become candidate or pre-candidate, vote for the node itself, and request the votes of the others."""
    if campaign is Campaign.PRE_ELECTION:
        raft.become_pre_candidate()
        # the term that the node would campaign in, which it does not enter yet
        request, answer, term = MessageType.MsgPreVote, MessageType.MsgPreVoteResp, raft.term + 1
    else:
        raft.become_candidate()
        request, answer, term = MessageType.MsgVote, MessageType.MsgVoteResp, raft.term
    context = CAMPAIGN_TRANSFER if campaign is Campaign.TRANSFER else b""
    last_term, last_index = raft.log.last_entry_id()
    for voter in raft.tracker.voter_nodes():
        if voter == raft.id:
            # counts when it returns to the node, that is when term and vote are durable
            raft.send(Message(answer, voter, raft.id, term))
            continue
        if raft.logger is not None:
            raft.logger.info(
                f"{raft.id:x} [logterm: {last_term}, index: {last_index}] "
                f"sent {request.name} request to {voter:x} at term {raft.term}"
            )
        raft.send(Message(request, voter, raft.id, term, last_term, last_index, context=context))


def answer_vote_request(raft: Raft, message: Message) -> None:
    """Grant or reject a vote or pre-vote.

    Learners respond too: a candidate that needs their votes has applied a promotion that they have not (etcd#10998).
    """
    if not _may_vote_for(raft, message):
        reject_vote_request(raft, message)
        return
    if raft.logger is not None:
        raft.logger.info(f"{_own_log(raft)} cast {_request(message, 'for')} at term {raft.term}")
    # A pre-vote is granted with the requested term; with a lower one, a candidate of a higher term would ignore it as old.
    _send_answer(raft, message, raft.term if raft.bugs.pre_vote_answered_with_own_term else message.term)
    if message.type is MessageType.MsgVote:
        raft.election_elapsed = 0
        raft.vote = message.from_


def _may_vote_for(raft: Raft, message: Message) -> bool:
    bugs = raft.bugs
    free_to_vote = (
        # A repeated request gets the same vote, since the first response may have been lost.
        raft.vote == message.from_
        # A node that knows the leader of this term grants no new vote: no other candidate can win it.
        or (raft.vote == NO_ID and raft.lead == NO_ID)
        # A pre-vote is for a future term, and binds no one.
        or (message.type is MessageType.MsgPreVote and message.term > raft.term)
        or bugs.vote_granted_twice
    )
    if bugs.learner_refuses_votes and not promotable(raft):
        return False
    return free_to_vote and (bugs.vote_for_shorter_log or raft.log.is_up_to_date(message.log_term, message.index))


def reject_vote_request(raft: Raft, message: Message) -> None:
    if raft.logger is not None:
        raft.logger.info(f"{_own_log(raft)} rejected {_request(message, 'from')} at term {raft.term}")
    _send_answer(raft, message, raft.term, reject=True)


def _send_answer(raft: Raft, request: Message, term: int, *, reject: bool = False) -> None:
    answer = MessageType.MsgVoteResp if request.type is MessageType.MsgVote else MessageType.MsgPreVoteResp
    if term == 0:
        raise RaftPanic(f"term should be set when sending {answer.name}")
    raft.send(Message(answer, request.from_, raft.id, term, reject=reject))


def log_ignored_vote_request(raft: Raft, message: Message) -> None:
    if raft.logger is not None:
        remaining = raft.config.election_tick - raft.election_elapsed
        raft.logger.info(
            f"{_own_log(raft)} ignored {_request(message, 'from')} at term {raft.term}: "
            f"lease is not expired (remaining ticks: {remaining})"
        )


def _own_log(raft: Raft) -> str:
    last_term, last_index = raft.log.last_entry_id()
    return f"{raft.id:x} [logterm: {last_term}, index: {last_index}, vote: {raft.vote:x}]"


def _request(message: Message, preposition: str) -> str:
    return f"{message.type.name} {preposition} {message.from_:x} [logterm: {message.log_term}, index: {message.index}]"


def count_vote(raft: Raft, message: Message) -> None:
    """Record a vote of the current campaign, and act once it is decided."""
    granted = not message.reject
    if raft.logger is not None:
        rejection = "" if granted else " rejection"
        raft.logger.info(f"{raft.id:x} received {message.type.name}{rejection} from {message.from_:x} at term {raft.term}")
    raft.tracker.record_vote(message.from_, granted)
    votes, rejections, result = raft.tracker.tally_votes()
    if raft.bugs.election_without_joint_quorum:
        result = raft.tracker.config.voters.incoming.vote_result(raft.tracker.votes)
    if raft.logger is not None:
        raft.logger.info(f"{raft.id:x} has received {votes} {message.type.name} votes and {rejections} vote rejections")
    if result is VoteResult.VoteLost:
        raft.become_follower(raft.term, NO_ID)
    elif result is VoteResult.VoteWon:
        if raft.state is StateType.StatePreCandidate:
            start_campaign(raft, Campaign.ELECTION)
        else:
            raft.become_leader()
            replication.broadcast_append(raft)
