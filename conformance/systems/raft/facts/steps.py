"""The core of the `raft-facts` checker: a handler for each kind of fact (start, vote, commit, apply, and so on).

A fact is a line about one state change of one node. Its handler checks that Raft allows the change, and then updates the
`FactCluster`. `order` calls the handlers through the table `STEPS`. A handler may raise:

- `WrongEvent`, if the library has broken a rule of Raft;
- `CannotBeJudged`, if the trace is at fault, and `Unlogged` if that is because it omits something;
- `Premature`, if another node's fact must be read first. Nothing that matters has changed then, so the fact can be retried.
"""

from collections.abc import Callable, Container, Mapping
from typing import Any, cast

from kubeproof.conformance.systems.raft.facts import damage, lines, logs, memberships, quorums, votes, writes
from kubeproof.conformance.systems.raft.facts.cluster import FactCluster, FactServer, Premature, Unlogged, membership
from kubeproof.conformance.systems.raft.paper import messages, rules
from kubeproof.conformance.systems.raft.trace import safety
from kubeproof.conformance.systems.raft.trace.log_trie import Log, measure_common_prefix
from kubeproof.conformance.systems.raft.trace.properties import DURABLE_STATE, MONOTONE_COMMIT, MONOTONE_TERM
from kubeproof.conformance.systems.raft.trace.raft_events import Message, MessageType
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Deed, Evidence, WrongEvent


def check_fact(cluster: FactCluster, fact: lines.Fact) -> None:
    """Check one fact and apply it. Raises WrongEvent, CannotBeJudged or Premature."""
    if isinstance(fact, lines.Start):
        _start(cluster, fact)
        return
    node = cluster.nodes.get(str(fact.node))
    if node is None or not (node.up or isinstance(fact, lines.Crash | lines.Panic)):
        when = "" if node is None else "after its crash and "
        raise (Unlogged if node is None else CannotBeJudged)(
            f"node: expected a start of node {fact.node} {when}before this fact: "
            "the hook for start is probably missing, or the lines are out of order"
        )
    STEPS[type(fact)](cluster, node, fact)


# ---- starting and stopping


def _start(cluster: FactCluster, fact: lines.Start) -> None:
    """Check that a node starts with everything that it had stored, and with no more committed than a quorum has."""
    name = str(fact.node)
    if not name:
        raise CannotBeJudged("node: expected an id, got none")
    cluster.ids.add(fact.node)
    is_first = name not in cluster.nodes
    node = FactServer(name, cluster.empty) if is_first else cluster.nodes[name]
    node.up = False
    log = _build_stored_log(cluster, node, fact, is_first=is_first)
    if not is_first:
        cluster.checked.add(DURABLE_STATE.id)
        node.durable.require_vote(fact.term, _resolve_stored_vote(cluster, node, fact))
        if not log.has_prefix(node.durable.log):
            raise node.durable.explain_lost_entries(measure_common_prefix(log, node.durable.log))
    if fact.commit > log.last:
        raise WrongEvent(DURABLE_STATE, name, Deed(f"starts with commit index {fact.commit}, which is beyond its log"))
    members = membership(fact.voters, fact.outgoing)
    memberships.require_kept(cluster, node, log, members)
    node.note_held(log, fact.term)
    known_committed = max(fact.commit, fact.base)
    if fact.applied > log.last:
        quorums.require_applicable(cluster, node, fact.applied)
    else:
        known_committed = max(known_committed, fact.applied)
    if known_committed > cluster.committed.last and not is_first:
        quorums.require_chosen(cluster, node, log.take_prefix(known_committed))
    if not is_first and not log.has_prefix(node.log):
        writes.store(cluster, node, log)
        writes.forget_lost(cluster, node)
    votes.forget_candidacy(cluster, node)
    if is_first:
        node.first_members = members
    cluster.set_membership(node, members)
    _reset_node(cluster, node, fact, log, known_committed)
    if fact.digest is not None:
        cluster.machines.compare_digest(name, max(fact.applied, fact.base), fact.digest)
    if is_first and not cluster.reigns:
        cluster.expected = dict.fromkeys(node.members.voters, cluster.line) | cluster.expected


def _resolve_stored_vote(cluster: FactCluster, node: FactServer, fact: lines.Start) -> str:
    """Return the vote with which a node starts. If the fact cannot name the candidate, take it from earlier facts."""
    if fact.vote != lines.UNNAMED:
        return lines.normalize_vote(fact, cluster.ids)
    if fact.term == node.term and not node.unstored:
        return node.vote
    if fact.term == node.durable.term:
        return node.durable.vote
    return ""


def _build_stored_log(cluster: FactCluster, node: FactServer, fact: lines.Start, *, is_first: bool) -> Log:
    if not fact.base:
        base = cluster.empty
    elif is_first:
        base = logs.resolve_first_snapshot(cluster, node, fact.base, fact.base_term)
    else:
        base = logs.find_committed_log(cluster, node, fact.base, fact.base_term)
        logs.require_tail_discarded(cluster, node, base, fact.entries or ())
    return logs.extend_log(cluster, node, base, fact.entries or (), None)


def _reset_node(cluster: FactCluster, node: FactServer, fact: lines.Start, log: Log, known_committed: int) -> None:
    """Set the node's state to what it has read from its storage."""
    line = cluster.line
    vote = _resolve_stored_vote(cluster, node, fact)
    if fact.vote == lines.UNNAMED and not vote:
        node.unnamed_votes.add(fact.term)
    cluster.nodes[node.id] = cluster.running[fact.node] = node
    cluster.highest_term = max(cluster.highest_term, fact.term)
    node.begin(log, 0)
    node.term = fact.term
    node.vote = vote
    node.base = fact.base
    node.passed = range(0)
    node.stored_write = -1
    node.ended_writes = ()
    node.unstored.clear()
    node.unstored_logs.clear()
    node.unstored_snapshots.clear()
    node.stale_appends.clear()
    node.received_votes.clear()
    node.early_acknowledgements.clear()
    node.start_line = node.term_line = node.vote_line = node.log_line = node.applied_line = line
    node.applied = max(fact.applied, fact.base)
    node.voters, node.outgoing = membership(fact.voters, fact.outgoing)
    logs.update_members(cluster, node)
    if known_committed:
        cluster.commit(node, known_committed, cluster.highest_term)
    node.commit = fact.commit
    node.commit_line = line
    node.durable.restart(fact.term, vote, [log], line)
    writes.store(cluster, node, log)
    if vote:
        writes.count_vote(cluster, node, fact.term, vote, Evidence(line, f"node {node.id} starts with its vote for node {vote}"))


def _crash(cluster: FactCluster, node: FactServer, _fact: lines.Crash) -> None:
    node.up = False
    cluster.running = {name: other for name, other in cluster.running.items() if other is not node}


def _panic(_cluster: FactCluster, node: FactServer, fact: lines.Panic) -> None:
    raise safety.explain_panic(node, fact.reason or "")


# ---- terms, votes and roles


def _handle_term(cluster: FactCluster, node: FactServer, fact: lines.Term | lines.Vote) -> None:
    term = fact.term
    if term < node.term:
        reason = Deed(f"goes back from term {node.term} to term {term}")
        raise WrongEvent(MONOTONE_TERM, node.id, reason, evidence=(node.cite_last_term(),))
    _enter_term(cluster, node, term)
    if term > node.durable.term:
        writes.start_vote(cluster, node, fact, "", f"node {node.id} enters term {term}")


def _enter_term(cluster: FactCluster, node: FactServer, term: int) -> None:
    rules.enter_term(cluster, node, term)
    node.matched.update(node.early_acknowledgements.pop(term, ()))
    node.received_votes = {later: voters for later, voters in node.received_votes.items() if later >= term}
    cluster.highest_term = max(cluster.highest_term, term)


def _vote(cluster: FactCluster, node: FactServer, fact: lines.Vote) -> None:
    candidate = lines.normalize_vote(fact, cluster.ids)
    if fact.term >= node.term or not candidate:  # another thread may have raised the term while the vote was written
        _handle_term(cluster, node, fact)
        is_new = candidate != node.vote
        rules.vote(cluster, node, candidate)
        if is_new:
            votes.note_vote(cluster, node)
    if candidate:
        cluster.hooks.add(lines.Vote)
        cluster.expected.setdefault(candidate, cluster.line)
        writes.start_vote(cluster, node, fact, candidate, f"node {node.id} votes for node {candidate} in term {fact.term}")


def _handle_failed(cluster: FactCluster, node: FactServer, fact: lines.Failed) -> None:
    writes.undo(cluster, node, fact.write)
    logs.update_members(cluster, node)


def _handle_role(cluster: FactCluster, node: FactServer, fact: lines.Role) -> None:
    """Check a change of role. A listener may print a role early or late, so only the role of leader changes the term."""
    term = node.term if fact.term is None else fact.term
    if fact.role != "leader":
        if term >= node.term:
            node.role = "StateCandidate" if fact.role == "candidate" else "StateFollower"
        return
    if not term:
        raise Unlogged(f"term: expected node {node.id} to be leader in a term above 0: the hook for term is probably missing")
    _become_leader(cluster, node, term)


def _become_leader(cluster: FactCluster, node: FactServer, term: int) -> None:
    safety.require_no_other_leader(cluster, node, term)
    if term < node.term:
        return
    if not rules.was_elected(cluster, node, term):
        quorums.require_votes(cluster, node, term)
        cluster.winners[term] = node.id
        memberships.require_voter(cluster, node)
    _enter_term(cluster, node, term)
    rules.make_leader(cluster, node)


def _handle_config(cluster: FactCluster, node: FactServer, fact: lines.Config) -> None:
    cluster.hooks.add(lines.Config)
    members = membership(fact.voters, fact.outgoing)
    memberships.require_not_discarded(cluster, node, members)
    memberships.require_reported_follows(cluster, node, members)
    cluster.set_membership(node, members)
    logs.update_members(cluster, node)


# ---- committing and applying


def _commit(cluster: FactCluster, node: FactServer, fact: lines.Commit) -> None:
    index = fact.index
    if index <= node.commit:
        rules.require_commit_not_lower(node, index)
        return
    if index > node.log.last:
        raise damage.explain_gap(node, index)
    term = cluster.highest_term
    committed = cluster.committed
    # The fast path, which most commits take: the node catches up with what is already known to be committed.
    if index <= committed.last and node.log.segment is committed.segment and not node.matched:
        node.commit = index
        node.commit_line = cluster.line
        return
    if index > committed.last:
        if node.role != "StateLeader":
            quorums.require_chosen(cluster, node, node.log.take_prefix(index))
        elif quorums.require_counted(cluster, node, index):
            term = node.term
            node.superseded.clear()  # They have decided no later commit.
        cluster.checked.add(MONOTONE_COMMIT.id)
    elif node.matched and node.role == "StateLeader" and index >= node.log.segment.start:
        quorums.require_counted(cluster, node, index)  # a follower's commit has come first, but responses need no order
    rules.commit(cluster, node, index, term)


def _apply(cluster: FactCluster, node: FactServer, fact: lines.Apply) -> None:
    index = fact.index
    log = node.log
    if index > node.commit:
        if cluster.defers_writes and fact.term is not None and (index > log.last or _is_replaced(cluster, log, fact)):
            _apply_unwritten(cluster, node, fact, logs.find_committed_log(cluster, node, index, fact.term))
            return
        _apply_beyond_commit(cluster, node, index)
    if index - 1 != node.applied or node.snapshots:
        rules.require_next(node, index)
        node.passed = range((node.applied or 0) + 1, 0 if node.base > (node.applied or 0) else index)
        memberships.note_reached(cluster, node, index)
    segment = log.segment
    if index < segment.start or fact.term != segment.term or not segment.match_payload(index, fact.data):
        segment = safety.require_own_entry(node, index, fact.term, fact.data, node.cite_last_append()).segment
    if not cluster.has_compared_data and fact.data is not None:
        cluster.note_data(index, log.take_prefix(index).get_last_term())
    node.applied = index
    node.applied_line = cluster.line
    if fact.digest is not None:
        cluster.machines.compare_digest(node.id, index, fact.digest)
    if cluster.has_reads:
        cluster.machines.note_apply(node.id, fact)
    # A node that applies its log once more may have a later membership already.
    if index in segment.changes and index > node.changed_through and Log(segment, index) not in cluster.declared:
        node.changed_through = index
        if lines.Config in cluster.hooks:
            rules.require_agreement(cluster, node, Log(segment, index))


def _is_replaced(cluster: FactCluster, log: Log, fact: lines.Apply) -> bool:
    """Return whether a write that still waits in a queue may replace the log's entry by the applied one."""
    if fact.term == log.segment.term and fact.index >= log.segment.start:
        return False
    return cluster.may_queue_entries() and log.take_prefix(fact.index).get_last_term() not in (None, fact.term)


def _apply_unwritten(cluster: FactCluster, node: FactServer, fact: lines.Apply, log: Log) -> None:
    """Check an entry that is applied while still queued for the node's storage, against the log of those that stored it."""
    saved = node.log, node.commit
    node.log = log
    try:
        _apply(cluster, node, fact)
    finally:
        node.log, node.commit = saved


def _apply_beyond_commit(cluster: FactCluster, node: FactServer, index: int) -> None:
    """Check an entry that is applied above the node's commit index. Without a hook for commits, this counts as its commit."""
    if index > node.log.last:
        raise damage.explain_gap(node, index)
    term = cluster.highest_term
    if index > cluster.committed.last:
        log = node.log.take_prefix(index)
        if lines.Commit in cluster.hooks and not cluster.is_bootstrap(log):
            if cluster.has_real_order and quorums.is_chosen(cluster, log):
                raise CannotBeJudged(
                    f"index: expected a commit of entry {index} before node {node.id} applies it: "
                    "the hook for commit probably prints too late (it may be omitted), or the lines are out of order"
                )
            raise safety.explain_early_apply(node, index, node.cite_last_append())
        if node.role == "StateLeader" and log.segment.term != node.term and not cluster.is_bootstrap(log):
            quorums.require_counted(cluster, node, index)
        else:
            quorums.require_chosen(cluster, node, log)
    commit = node.commit, node.commit_line
    rules.commit(cluster, node, index, term)
    if lines.Commit in cluster.hooks:  # its next commit may be an older one
        node.commit, node.commit_line = commit


# ---- reads


def _request_read(cluster: FactCluster, node: FactServer, fact: lines.ReadRequest) -> None:
    cluster.has_reads = True
    cluster.machines.request_read(node.id, fact)


def _serve_read(cluster: FactCluster, node: FactServer, fact: lines.ReadServed) -> None:
    if cluster.committed.last < fact.index <= node.log.last:
        quorums.require_chosen(cluster, node, node.log.take_prefix(fact.index))
    cluster.machines.serve_read(node.id, fact)


# ---- messages


def convert_message(message: lines.Message) -> Message:
    """Convert a fact's message into the type that Runs use, with strings as ids."""
    return Message(
        type=cast(MessageType, message.type),
        from_=str(message.from_),
        to=str(message.to),
        term=message.term,
        index=message.index,
        log_term=message.log_term,
        reject=message.reject,
    )


def _send(cluster: FactCluster, node: FactServer, fact: lines.Send) -> None:
    if fact.message.type not in messages.CHECKED_TYPES or (lines.Send, fact.message.type) in cluster.ignored_messages:
        return
    message = convert_message(fact.message)
    if message.type in messages.FROM_LEADER and lines.Role in cluster.hooks:
        _require_leader(cluster, node, message)
    if (
        message.type == "MsgAppResp"
        and not message.reject
        and lines.Append not in cluster.hooks
        and message.index > node.log.last
    ):
        raise damage.explain_gap(node, message.index)
    if message.type in messages.RESPONSES and not message.reject:
        votes.note_response(cluster, node, message)
    messages.send(cluster, node, message)


def _require_leader(cluster: FactCluster, node: FactServer, message: Message) -> None:
    """Require that the sender was elected. A candidate that has won may send before a listener prints its role."""
    if message.term not in cluster.reigns and (node.term, node.vote) == (message.term, node.id):
        try:
            _become_leader(cluster, node, message.term)
        except Premature as election:
            explain_election = election.explain

            def explain(incomplete: Container[str]) -> WrongEvent | CannotBeJudged:
                error = explain_election(incomplete)
                return messages.explain_not_elected(cluster, node, message) if isinstance(error, WrongEvent) else error

            raise Premature(election.needs, explain) from None
    messages.require_leader(cluster, node, message)


def _receive(cluster: FactCluster, node: FactServer, fact: lines.Receive) -> None:
    if fact.message.type not in messages.CHECKED_TYPES or (lines.Receive, fact.message.type) in cluster.ignored_messages:
        return
    message = convert_message(fact.message)
    sender = cluster.nodes.get(message.from_)
    if sender is None or not messages.was_sent(sender, message):
        needs = f"a send of this {message.type} by node {message.from_}"

        def explain(incomplete: Container[str]) -> WrongEvent | CannotBeJudged:
            if sender is None or sender.id in incomplete:
                return Unlogged(f"expected {needs}, whose facts are missing: give the whole files of all nodes, with --merge")
            if (lines.Send, message.type) not in cluster.hooks:
                return Unlogged(f"expected {needs}: the hook for send is probably missing")
            return messages.explain_never_sent(node, message)

        raise Premature(needs, explain)
    if message.type == "MsgApp" and message.term < node.term:
        arrival = Evidence(cluster.line, f"node {node.id} receives an append of term {message.term}")
        node.stale_appends.setdefault(message.term, (node.log.last, arrival))
    elif message.type in messages.RESPONSES and not message.reject:
        writes.require_stored_before_response(cluster, sender, message)
    messages.receive(cluster, node, sender, message)
    if message.type in messages.RESPONSES and not message.reject:
        _keep_response(cluster, node, message)


def _keep_response(cluster: FactCluster, node: FactServer, response: Message) -> None:
    """Keep a response for its term. SOFAJRaft, for example, requests votes before it writes that term."""
    if response.type == "MsgVoteResp":
        node.received_votes.setdefault(response.term, []).append((response.from_, cluster.line))
    elif response.term > node.term:
        matched = node.early_acknowledgements.setdefault(response.term, {})
        matched[response.from_] = max(matched.get(response.from_, (0, 0)), (response.index, cluster.line))


STEPS: Mapping[type, Callable[[FactCluster, FactServer, Any], None]] = {
    lines.Start: lambda cluster, _, fact: _start(cluster, fact),
    lines.Term: _handle_term,
    lines.Vote: _vote,
    lines.Role: _handle_role,
    lines.Append: logs.append,
    lines.Stored: writes.handle_stored,
    lines.Failed: _handle_failed,
    lines.ReadRequest: _request_read,
    lines.ReadServed: _serve_read,
    lines.Commit: _commit,
    lines.Apply: _apply,
    lines.Snapshot: logs.apply_snapshot,
    lines.Config: _handle_config,
    lines.Crash: _crash,
    lines.Panic: _panic,
    lines.Send: _send,
    lines.Receive: _receive,
}
