"""Checks who may campaign, who may grant or refuse a vote, and who counts for a quorum.

A violation here need not do harm in the same run, so it is noted, and the run goes on. A step can change the membership, so it is
right if it is right under the membership before it or the one after it.
"""

from collections import defaultdict
from collections.abc import Collection
from enum import StrEnum

from kubeproof.conformance.nodes.long_runs.members import (
    GRANTS,
    PRE_VOTE_GRANTED,
    PRE_VOTE_REQUEST,
    REFUSALS,
    REQUESTS,
    SNAPSHOT,
    TIMEOUT_NOW,
    Membership,
    View,
    is_change,
)
from kubeproof.conformance.nodes.long_runs.properties import Failure, Record
from kubeproof.conformance.nodes.long_runs.steps import Packet, Step, name_members
from kubeproof.conformance.nodes.node import RESTART, Role
from kubeproof.conformance.systems.raft.model.member import ANSWER, CHANGE, TRANSFER, WRITE, WRITTEN

NAMED_TARGET = "the application has named a non-voter as the target"
HANDED_OVER = "a non-voter campaigns when it is told to take over"
LOG_SHORTENED = "a snapshot has just replaced a log that was no shorter"


class Refusal(StrEnum):
    """Why a member does not vote for a candidate. The least plausible reason for a lasting lack of a leader comes first."""

    NONE = "for no visible reason"
    VOTED = "because it has voted for another member"
    HIGHER_TERM = "because its term is higher"
    HAS_LEADER = "because it still follows a leader"
    OUTRUN = "because its term stays higher, which the candidate never learns"
    NON_VOTER = "because the candidate is a non-voter in its membership"
    STRANGER = "because the candidate is not in its membership"
    LONGER_LOG = "because its log is more up to date"


def explain_refusal(voter: View, request: Packet) -> Refusal:
    """Return the most lasting reason that a member has to refuse a request."""
    state = voter.state
    term = request.message.term or 0
    if voter.last > request.view.last:
        return Refusal.LONGER_LOG
    if voter.membership.voters and not voter.membership.has_vote(request.sender):
        return Refusal.NON_VOTER if request.sender in voter.membership.learners else Refusal.STRANGER
    if state.leader not in (0, request.sender):
        return Refusal.HAS_LEADER
    if state.term > term:
        return Refusal.HIGHER_TERM
    if state.term == term and (state.voted_for not in (0, request.sender) or state.leader):
        return Refusal.VOTED
    return Refusal.NONE


def _name_occasion(campaign: Step) -> str:
    return "at a transfer" if campaign.name == TIMEOUT_NOW else "at a timeout"


class Authority:
    """The votes and acknowledgements of one run."""

    def __init__(self, record: Record, *, as_v2: bool) -> None:
        self._record = record
        self._has_v2 = as_v2
        """Whether a change may have the newer form ConfChangeV2, as each joint one has."""
        self._checked = record.checked
        self._votes: defaultdict[tuple[int, int], set[int]] = defaultdict(set)
        """The members that have voted for a candidate in a term."""
        self._grants: defaultdict[int, set[int]] = defaultdict(set)
        """The members whose pre-votes a member has received since it last asked for them."""
        self._matches: defaultdict[tuple[int, int], dict[int, int]] = defaultdict(dict)
        """What each member has acknowledged to a leader in a term."""
        self._targets: dict[int, object] = {}
        """The target that the application has named for a leader's latest transfer; 0 if it has named none."""
        self._was_voter: dict[tuple[int, object], bool] = {}
        """Whether a target was a voter for the member at which it was last named. A follower names only itself."""
        self._late: set[int] = set()
        """The steps that have finished a write. Their requests may stem from a time at which the log was shorter."""
        self._shortened: dict[int, int] = {}
        """The index at which a member's log ended before a snapshot replaced it, if that is at least the snapshot's index."""
        self._sent_shortened: set[int] = set()
        """The steps in which such a member has sent requests."""
        self._campaigns: dict[int, Step] = {}
        """The step in which each member has last started a campaign, unless it has restarted since."""

    def check(self, step: Step) -> None:
        """Note what a step violates."""
        if step.packet:
            self._note_delivery(step, step.packet)
        elif step.event and step.event.name == TRANSFER and not step.is_refused:
            target = step.event.argument
            self._targets[step.member] = target
            self._was_voter[step.member, target] = target in step.before.membership.electorate
        elif step.name in (WRITE, WRITTEN):
            self._late.add(step.label)
        elif step.event and step.event.name == CHANGE and " " in str(step.event.argument):
            self._has_v2 = True
        if step.after is not step.before:
            self._check_change(step)
        if step.member in self._shortened and step.has_sent(*REQUESTS):
            self._sent_shortened.add(step.label)
        for message in step.sends:
            if message.purpose == TIMEOUT_NOW:
                self._check_transfer(step, message.to)
            elif message.purpose == PRE_VOTE_REQUEST and not step.before.offers(WRITTEN):
                self._grants[step.member].clear()

    def _note_delivery(self, step: Step, packet: Packet) -> None:
        message = packet.message
        if message.acknowledges:
            matches = self._matches[step.member, message.term or step.before.state.term]
            matches[packet.sender] = max(matches.get(packet.sender, 0), message.acknowledges)
        elif message.purpose == PRE_VOTE_GRANTED:
            self._grants[step.member].add(packet.sender)
        elif message.purpose in REQUESTS:
            self._check_response(step, packet)

    def _check_response(self, step: Step, request: Packet) -> None:
        if step.before.offers(WRITE, WRITTEN, ANSWER) or request.origin in self._late:
            return  # With pending writes, a message may stem from an earlier step.
        if step.has_sent(*REFUSALS):
            self._check_refusal(step, request)
        elif step.has_sent(*GRANTS):
            self._check_grant(step, request)

    def _check_grant(self, step: Step, request: Packet) -> None:
        self._checked["vote_needs_current_log"] += 1
        is_repeated = (step.before.state.voted_for, step.before.state.term) == (request.sender, request.message.term)
        if step.before.last <= request.view.last or is_repeated:
            return
        if step.member in self._shortened or request.origin in self._sent_shortened:
            cause = LOG_SHORTENED
        elif step.name == PRE_VOTE_REQUEST:
            cause = "a pre-vote"
        elif step.before.last[0] == request.view.last[0]:
            cause = "a vote for a shorter log"
        else:
            cause = "a vote for a log that ends in an earlier term"
        logs = f"its log ends at {step.before.name_last_entry()}, and the candidate's at {request.view.name_last_entry()}"
        self._report(step, "vote_needs_current_log", cause, f"member {step.member} votes for member {request.sender}, but {logs}")

    def _check_refusal(self, step: Step, request: Packet) -> None:
        self._checked["refusal_has_reason"] += 1
        if explain_refusal(step.before, request) is not Refusal.NONE:
            return
        cause = ""
        if step.member in self._shortened or request.origin in self._sent_shortened:
            cause = LOG_SHORTENED
        elif step.before.state.leader == request.sender:
            cause = "the candidate was its leader"
        elif not step.before.membership.has_vote(step.member):
            cause = "it is a non-voter in its own membership"
        message = f"member {step.member} refuses its vote to member {request.sender}, whose term and log suffice"
        self._report(step, "refusal_has_reason", cause, message)

    def _check_change(self, step: Step) -> None:
        number = step.member
        before = step.before.state
        after = step.after.state
        if after.voted_for:
            self._votes[after.voted_for, after.term].add(number)
        if step.name == RESTART or step.after.last != step.before.last:
            self._note_last_entry(step)
        if step.name == RESTART:
            self._campaigns.pop(number, None)
        elif step.after.applied > step.before.applied and step.after.membership != step.before.membership:
            self._check_applied_change(step)
        if before.role is Role.FOLLOWER and after.role is not Role.FOLLOWER:
            self._check_campaign(step)
        if before.role is Role.PRE_CANDIDATE and after.role in (Role.CANDIDATE, Role.LEADER) and step.name != TIMEOUT_NOW:
            self._check_quorum(step, "pre_vote_quorum", self._grants[number], f"enters term {after.term} with the pre-votes")
        if after.role is not Role.LEADER:
            return
        if before.role is not Role.LEADER:
            voters = self._votes[number, after.term]
            self._check_quorum(step, "election_quorum", voters, f"becomes leader in term {after.term} with the votes")
        if after.commit_index > before.commit_index:
            matches = self._matches[number, after.term]
            holders = [peer for peer, index in matches.items() if index >= after.commit_index]
            self._check_quorum(step, "commit_quorum", holders, f"commits entry {after.commit_index} with the acknowledgements")

    def _note_last_entry(self, step: Step) -> None:
        index = step.after.last[1]
        former = self._shortened.pop(step.member, 0)
        if step.name == SNAPSHOT:
            former = max(former, step.before.last[1])
        # A restart reads the stored log again, which can still have a conflicting entry at the index of the snapshot.
        if (step.name == SNAPSHOT and former >= index) or (step.name == RESTART and 0 < former == index):
            self._shortened[step.member] = former

    def _check_campaign(self, step: Step) -> None:
        number = step.member
        self._checked.update(("only_voters_campaign", "candidate_has_no_leader"))
        self._campaigns[number] = step
        if not (step.before.membership.has_vote(number) or step.after.membership.has_vote(number)):
            cause = HANDED_OVER if step.name == TIMEOUT_NOW else "a non-voter campaigns at its timeout"
            self._report(step, "only_voters_campaign", cause, f"member {number} campaigns with {step.before.membership}")
        if (leader := step.after.state.leader) not in (0, number):
            cause = f"a {step.after.state.role.value.replace('_', '-')} {_name_occasion(step)}"
            self._report(step, "candidate_has_no_leader", cause, f"member {number} campaigns, and still follows member {leader}")

    def _check_applied_change(self, step: Step) -> None:
        """Check a campaign in retrospect, since only now does it show that the library acts on a change when it applies it."""
        before = step.before.state
        after = step.after.state
        campaign = self._campaigns.get(step.member)
        if campaign is None or (before.log, before.commit_index) != (after.log, after.commit_index):
            return
        self._checked["campaign_awaits_changes"] += 1
        last = min(step.after.applied, campaign.before.state.commit_index)
        if changes := [
            entry.index for entry in before.log if step.before.applied < entry.index <= last and is_change(entry.data)
        ]:
            message = f"member {step.member} has campaigned before it applied the committed change in entry {changes[0]}"
            form = "with changes in the form ConfChangeV2" if self._has_v2 else "with single changes"
            self._report(step, "campaign_awaits_changes", f"{_name_occasion(campaign)}, {form}", message)

    def _check_quorum(self, step: Step, property_: str, supporters: Collection[int], deed: str) -> None:
        self._checked[property_] += 1
        counted = {step.member, *supporters}
        membership = step.before.membership
        if membership.is_quorum(counted) or step.after.membership.is_quorum(counted):
            return
        if not counted <= membership.electorate:
            cause = "a non-voter may have counted"
        elif any(Membership(half).is_quorum(counted) for half in (membership.voters, membership.outgoing)):
            cause = "only one half of a joint membership"
        else:
            cause = "too few voters"
        self._report(step, property_, cause, f"member {step.member} {deed} of {name_members(counted)}, but has {membership}")

    def _check_transfer(self, step: Step, target: int) -> None:
        if step.before.offers(WRITTEN):
            return  # The message may stem from an earlier step.
        self._checked["transfer_goes_to_voter"] += 1
        if step.before.membership.has_vote(target) or step.after.membership.has_vote(target):
            return
        was_voter = self._was_voter.get((step.member, target), self._was_voter.get((target, target)))
        cause = "the target has lost its vote during the transfer" if was_voter else NAMED_TARGET
        if self._targets.get(step.member) == 0:
            cause = "the library has chosen the target"
        message = f"member {step.member} hands over to member {target}, but has {step.before.membership}"
        self._report(step, "transfer_goes_to_voter", cause, message)

    def _report(self, step: Step, property_: str, cause: str, message: str) -> None:
        self._record.note(Failure(property_, cause, message), step.label)
