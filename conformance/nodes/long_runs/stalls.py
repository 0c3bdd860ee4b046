"""Explains why a cluster does not converge in the calm: who refuses whose vote and why, or which member lags behind and how.

A cause must not hide another. So a refusal counts only if the candidate would have won without it, and the least plausible one
is named first.
"""

from collections.abc import Collection, Mapping, Sequence
from itertools import takewhile

from kubeproof.conformance.nodes.long_runs.authority import Refusal, explain_refusal
from kubeproof.conformance.nodes.long_runs.cluster import Cluster
from kubeproof.conformance.nodes.long_runs.members import (
    GRANTS,
    PRE_VOTE_REQUEST,
    READ,
    REQUEST_SNAPSHOT,
    REQUESTS,
    SNAPSHOT,
    TIMEOUT_NOW,
    View,
)
from kubeproof.conformance.nodes.long_runs.properties import Failed
from kubeproof.conformance.nodes.long_runs.steps import Step, name_members
from kubeproof.conformance.nodes.node import PROPOSE, RESTART, Role
from kubeproof.conformance.nodes.protocol import Option
from kubeproof.conformance.systems.raft.model.member import CHANGE, COMPACT, TRANSFER

BEST_LOG_WITHOUT_VOTE = "a former voter has the most up-to-date log, and refuses its vote"
NO_VOTER_LEFT = "a former voter has the most up-to-date log, and no member knows that it is a voter"
LEADER_IGNORED = "without CheckQuorum and PreVote, a member with a higher term ignores the leader, and never asks it for a vote"
CANDIDATE_HAS_LEADER = "after a snapshot or a transfer, a candidate keeps a leader, and so refuses its vote"
SNAPSHOT_REPEATED = "a member that had entries up to its snapshot rejects the next ones, and gets that snapshot again and again"
COMPACTED_REJECTED = "a member rejects the entries that it has compacted"
READ_AWAITS_REMOVED = "a read waits for a member that was removed"
UNCOMMITTED_REQUESTED = "a voter that the quorum needs has requested a snapshot of an uncommitted entry"
ELECTIONS_MAX = 3

Refusals = Mapping[int, Mapping[int, Refusal]]
"""For each candidate, why members have last refused its request."""


def is_behind(member: View, leader: View) -> bool:
    """Return whether a member lacks the term, the log, the commit index or the membership of its leader."""
    if member.state.term != leader.state.term or member.state.commit_index != leader.state.commit_index:
        return True
    return member.last != leader.last or member.membership != leader.membership


def explain_stall(
    cluster: Cluster, running: frozenset[int], steps: Sequence[Step], recent: Sequence[Step], proposed: Collection[object]
) -> Failed:
    """Return the failure of a cluster that has taken these steps in vain. `proposed` has the data of the commands."""
    views = {number: cluster.views[number] for number in sorted(running)}
    elected = [step for step in steps if step.after.state.role is Role.LEADER and step.before.state.role is not Role.LEADER]
    leader = cluster.find_leader(running)
    if len(elected) > ELECTIONS_MAX and elected[-1].label >= steps[len(steps) // 2].label:
        return _explain_churn(steps, len(elected))
    if not leader:
        return _explain_no_leader(cluster, views, steps)
    view = views[leader]
    if not any(entry.data in proposed and entry.term == view.state.term for entry in view.state.log):
        if not view.membership.has_vote(leader):
            cause = "the leader is no voter"
        elif view.state.commit_index < view.last[1]:
            cause = "the leader drops proposals while it cannot commit earlier ones"
        else:
            cause = "the leader drops proposals"
        return Failed(
            "commands_are_committed", cause, f"member {leader} is leader, but appends no command", _describe(leader, view)
        )
    requesters = {number for number in _list_requesters(cluster.history, view) if cluster.views[number].last != view.last}
    if requesters and not view.membership.is_quorum(running - requesters):
        message = f"member {leader} commits nothing without {name_members(requesters)}"
        return Failed("commands_are_committed", UNCOMMITTED_REQUESTED, message, _describe(leader, view))
    for number in sorted(view.membership.everyone & running):
        gets_snapshots = any(step.member == number and step.name == SNAPSHOT for step in recent)
        if views[number].last != view.last or views[number].state.term != view.state.term or gets_snapshots:
            return _explain_lag(cluster, leader, number, recent)
    if view.state.commit_index < view.last[1]:
        message = f"member {leader} does not commit entry {view.last[1]}, which all members have"
        return Failed("commands_are_committed", "all members have the entry", message)
    for number in sorted(view.membership.everyone & running):
        if is_behind(views[number], view):
            cause = "another membership" if views[number].state.commit_index == view.state.commit_index else "no commit index"
            why = _describe(leader, view), _describe(number, views[number])
            return Failed("members_catch_up", cause, f"member {number} has the leader's log, but {cause}", *why)
    if view.membership.outgoing and not cluster.features.options.get("explicit"):
        return Failed("changes_are_applied", "a joint membership stays", f"member {leader} keeps {view.membership}")
    slowest = min(view.membership.everyone & running, key=lambda number: views[number].applied)
    return Failed(
        "members_catch_up", "entries are not applied", f"member {slowest} applies nothing after entry {views[slowest].applied}"
    )


def explain_open_request(number: int, history: Sequence[Step]) -> Failed:
    """Return the failure of a member that never responds to a request of its application."""
    steps = [step for step in history if step.member == number]
    waiting: list[Step] = []
    for step in steps:
        if step.name == RESTART:
            waiting = []
        elif step.name in (READ, PROPOSE, CHANGE, TRANSFER, COMPACT):
            waiting.append(step)
        for result in step.results:
            answered = [each for each in waiting if each.event == (result.name, result.argument)]
            if answered:
                waiting.remove(answered[0])
    message = f"member {number} never responds to a request of its application"
    if not waiting:
        return Failed("requests_are_answered", "", message)
    later = [step for step in steps if step.label > waiting[0].label]
    has_removed = any(step.before.membership.everyone - step.after.membership.everyone for step in later)
    if has_removed and all(step.name == READ for step in waiting):
        return Failed("requests_are_answered", READ_AWAITS_REMOVED, message)
    return Failed("requests_are_answered", " and ".join(sorted({step.name for step in waiting})), message)


def name_refusal(reason: Refusal) -> str:
    """Return the cause of a lack of a leader that is due to refusals for this reason."""
    return f"a member refuses its vote {reason}"


def _describe(number: int, view: View) -> str:
    log = f"its log ends at {view.name_last_entry()}, and is committed up to {view.state.commit_index}"
    return f"member {number} is in term {view.state.term}, and has {view.membership}; {log}"


def _list_requesters(history: Sequence[Step], leader: View) -> set[int]:
    """Return the members that wait for a snapshot with an entry which their leader has not committed."""
    requesters = set()
    for step in history:
        if step.name == REQUEST_SNAPSHOT and not step.is_refused and step.after.last[1] > leader.state.commit_index:
            requesters.add(step.member)
        elif step.name == RESTART:
            requesters.discard(step.member)
    return requesters


def _explain_churn(steps: Sequence[Step], elections: int) -> Failed:
    last = next(
        step for step in reversed(steps) if step.before.state.role is Role.LEADER and step.after.state.role is not Role.LEADER
    )
    message = f"{elections} leaders are elected, and none lasts"
    if last.packet is None:
        return Failed("leader_stays", "each leader steps down", message, _describe(last.member, last.before))
    sender = last.packet.sender
    kind = "a member" if sender in last.before.membership.everyone else "a removed member"
    why = f"member {sender} deposes member {last.member} by {last.packet.message.type}"
    return Failed("leader_stays", f"{kind} deposes each leader", message, why, _describe(sender, last.packet.view))


def _asks_for_vote(number: int, view: View, other: int) -> bool:
    """Return whether a member's timeout makes it send a request, and so its term, to another one."""
    return view.membership.has_vote(number) and view.membership.has_vote(other)


def _explain_higher_term(options: Mapping[str, Option], leader: int, number: int, view: View) -> str:
    """With CheckQuorum or PreVote, a member responds to an outdated leader. Otherwise only its own campaign deposes that."""
    responds = options.get("check_quorum", True) or (options.get("pre_vote") and not options.get("pre_vote_rollout"))
    if not responds and not _asks_for_vote(number, view, leader):
        return LEADER_IGNORED
    return f"{'a voter' if view.membership.has_vote(number) else 'a non-voter'} has a higher term than the leader"


def _get_next_index(leader: View, number: int) -> int:
    """Return the index of the entry that a leader sends to a member next, or 0 if it reports none."""
    return next((peer.next_index or 0 for peer in leader.state.progress if peer.node == number), 0)


def _explain_repeated_snapshot(cluster: Cluster, leader: int, number: int, recent: Sequence[Step]) -> str:
    of_leader = (step for step in recent if step.member == leader)
    if not any(_get_next_index(step.after, number) < _get_next_index(step.before, number) for step in of_leader):
        return "the leader repeats an installed snapshot instead of sending the next entries"
    index = cluster.views[number].state.log[0].index
    logs = (step.before.state.log for step in cluster.history if step.member == number and step.name == SNAPSHOT)
    if any(entry.index >= index for log in logs for entry in log[1:]):
        return SNAPSHOT_REPEATED
    return "a member that has only its snapshot rejects the entries after it"


def _explain_lag(cluster: Cluster, leader: int, number: int, recent: Sequence[Step]) -> Failed:
    views = cluster.views
    view = views[number]
    received = [step for step in recent if step.member == number and step.packet and step.packet.sender == leader]
    if view.state.term > views[leader].state.term:
        cause = _explain_higher_term(cluster.features.options, leader, number, view)
    elif not received:
        cause = "the leader sends nothing"
    elif not any(step.name == SNAPSHOT for step in received):
        is_compacted = 0 < _get_next_index(views[leader], number) <= view.state.log[0].index
        cause = COMPACTED_REJECTED if is_compacted else "a member gets neither the missing entries nor a snapshot"
    elif any(step.name == SNAPSHOT and any(message.acknowledges for message in step.sends) for step in received) and (
        view.state.commit_index >= views[leader].state.log[0].index
    ):
        cause = _explain_repeated_snapshot(cluster, leader, number, recent)
    else:
        cause = "a member refuses the snapshot"
    why = _describe(leader, views[leader]), _describe(number, view)
    return Failed("members_catch_up", cause, f"member {number} never catches up with its leader, member {leader}", *why)


def _collect_refusals(steps: Sequence[Step]) -> Refusals:
    """Return for each candidate the members that have not granted its last request."""
    refusals: dict[int, dict[int, Refusal]] = {}
    had_chance: set[tuple[int, int]] = set()  # Of a candidate, to get the vote of a member.
    for step in steps:
        if step.has_sent(*REQUESTS):
            refusals.setdefault(step.member, {})
        if step.packet and step.name in REQUESTS:
            candidate = step.packet.sender
            reason = explain_refusal(step.before, step.packet)
            is_ahead = (step.packet.message.term or 0) > step.before.state.term
            if is_ahead or reason is Refusal.NONE or step.name == PRE_VOTE_REQUEST:
                had_chance.add((candidate, step.member))
            is_outrun = (candidate, step.member) not in had_chance and not _asks_for_vote(step.member, step.before, candidate)
            if is_outrun and reason is not Refusal.LONGER_LOG:
                reason = Refusal.OUTRUN
            refusals.setdefault(candidate, {})[step.member] = reason
        for message in step.sends:
            if message.purpose in GRANTS:
                refusals.get(message.to, {}).pop(step.member, None)
    return refusals


def _was_interrupted_as_candidate(history: Sequence[Step], number: int) -> bool:
    """Return whether a member has been a candidate ever since it received a snapshot or a transfer."""
    steps = (step for step in reversed(history) if step.member == number)
    campaign = takewhile(lambda step: step.after.state.role in (Role.PRE_CANDIDATE, Role.CANDIDATE), steps)
    return any(step.name in (SNAPSHOT, TIMEOUT_NOW) for step in campaign)


def _explain_no_leader(cluster: Cluster, views: Mapping[int, View], steps: Sequence[Step]) -> Failed:
    refusals = _collect_refusals(steps)
    message = "no leader is ever elected"
    states = [_describe(number, view) for number, view in views.items()]
    candidates = sorted((number for number in refusals if number in views), key=lambda number: views[number].last, reverse=True)
    waived: list[Refusal] = []
    for reason in (None, *[reason for reason in Refusal if reason is not Refusal.LONGER_LOG]):
        waived += [reason] if reason else []
        for candidate in candidates:
            willing = [number for number in views if refusals[candidate].get(number, reason) in (None, *waived)]
            if not views[candidate].membership.is_quorum(willing):
                continue
            if reason is None:
                why = f"{name_members(willing)} would vote for member {candidate}, which does not become leader"
                return Failed("leader_is_elected", "a quorum of votes does not elect", message, why, *states)
            cause = name_refusal(reason)
            refusers = [number for number, refusal in refusals[candidate].items() if refusal is reason]
            if reason is Refusal.HAS_LEADER and all(_was_interrupted_as_candidate(cluster.history, each) for each in refusers):
                cause = CANDIDATE_HAS_LEADER
            return Failed("leader_is_elected", cause, message, *_list_refusals(refusals, [candidate]), *states)
    why_not = _list_refusals(refusals, candidates)
    best = max(view.last for view in views.values())
    idle = [number for number, view in views.items() if view.membership.has_vote(number) and number not in refusals]
    if idle:
        return Failed("leader_is_elected", "a voter never campaigns", message, f"{name_members(idle)} never campaigns", *states)
    if candidates and views[candidates[0]].last == best:
        cause = "the voters of the best candidate are gone"
    elif any(view.last == best and view.membership.voters and number in cluster.dismissed for number, view in views.items()):
        cause = BEST_LOG_WITHOUT_VOTE if candidates else NO_VOTER_LEFT
    else:
        cause = "the member with the most up-to-date log has no vote, although it was never dismissed"
    return Failed("leader_is_elected", cause, message, *why_not, *states)


def _list_refusals(refusals: Refusals, candidates: Sequence[int]) -> list[str]:
    return [
        f"member {number} refuses its vote to member {candidate} {reason}"
        for candidate in candidates
        for number, reason in sorted(refusals[candidate].items())
    ]
