"""The rules of the Raft trace checker for starts and restarts: a node must come back with everything that it has acknowledged.

A start spans several events. `start` reports the length of the stored log, and the first `become_follower` the stored term,
vote and commit index. Together they must match a state that a crash can have left on the disk (`stable_storage`). If several
logs fit, the checker continues with one copy of the node for each, until later events rule the others out.
"""

from kubeproof.conformance.systems.raft.trace import membership
from kubeproof.conformance.systems.raft.trace.cluster import Cluster
from kubeproof.conformance.systems.raft.trace.guards import RESTARTS_BEHIND_SNAPSHOT, RESTARTS_WITHIN_LOG
from kubeproof.conformance.systems.raft.trace.node import Node
from kubeproof.conformance.systems.raft.trace.properties import DURABLE_STATE
from kubeproof.conformance.systems.raft.trace.raft_events import ApplyConfChangeArgs, Start, State
from kubeproof.conformance.systems.raft.trace.shown_state import compare, get_required_field
from kubeproof.conformance.systems.raft.trace.stable_storage import StableStorage, Survivor
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Deed, Evidence, WrongEvent

LOST = Deed("has restarted without a term, vote or entry that it had confirmed as stored")
NEVER_WRITTEN = Deed("has restarted with a term, vote and log that a crash cannot have left on its disk")


def start(cluster: Cluster, event: Start) -> None:
    """Check a `start` event. Its `commit` is the index before the first stored entry, and `compute_last_index` that of the
    last.
    """
    if not event.actor:
        raise CannotBeJudged("actor: expected the id of a node, got none")
    snapshot_index = get_required_field(event.state, "commit", "start")
    last = get_required_field(event.state, "last_index", "start")
    node = cluster.nodes.get(event.actor)
    if node is not None:
        _start_again(cluster, node, snapshot_index, last)
    elif last == snapshot_index:
        node = cluster.nodes[event.actor] = Node(event.actor, cluster.resolve_initial_snapshot(event.actor, last))
        node.begin(node.log, snapshot_index)
    else:
        raise explain_unknown_entries(event.actor, snapshot_index, last)
    if event.args is not None:
        node.applied = event.args.applied


def explain_unknown_entries(actor: str, snapshot_index: int, last: int) -> CannotBeJudged:
    """Return the error for a first start with entries that no event explains."""
    return CannotBeJudged(
        f"state.last_index: expected {snapshot_index} at the first start of node {actor}, got {last}: "
        "no event contains its stored entries; the trace must begin with the cluster's first start"
    )


def _start_again(cluster: Cluster, node: Node, snapshot_index: int, last: int) -> None:
    others = cluster.alternatives.pop(node.id, [])
    if not node.storage.readys:
        # It is unknown what was handed out to be written: whatever was in memory may be stored.
        cluster.assumptions += 1
        for alternative in (node, *others):
            alternative.storage.assume_stored(alternative.term, alternative.vote, alternative.log)
    disks = [alternative.storage for alternative in (node, *others) if alternative.storage.list_survivors(last)]
    if not disks:
        raise _explain_lost_log(node, last)
    node.storage, *node.other_disks = disks
    node.begin(node.storage.list_survivors(last)[0].log, min(snapshot_index, last))


def load_stored_state(cluster: Cluster, node: Node, state: State | None) -> None:
    """Check the term, vote and commit index that a node loads from its storage, which completes its start."""
    term = get_required_field(state, "term", "become_follower")
    commit = get_required_field(state, "commit", "become_follower")
    vote = None if state is None else state.vote
    possible = [
        (disk, survivor)
        for disk in (node.storage, *node.other_disks)
        for survivor in disk.list_survivors(node.log.last)
        if not disk.begun or (survivor.written.term == term and vote in (None, survivor.written.vote))
    ]
    if not possible:
        raise _explain_lost_vote(node, term, vote)
    if not node.commit <= commit <= node.log.last:
        reason = "after a start its commit index is beyond its log or before its snapshot"
        expected = f"{node.commit} to {node.log.last}"
        guard = RESTARTS_WITHIN_LOG if commit > node.log.last else RESTARTS_BEHIND_SNAPSHOT
        raise WrongEvent(DURABLE_STATE, node.id, reason, "state.commit", expected, f"commit index {commit}", guard=guard)
    if vote is None:
        vote = possible[0][1].written.vote
    # The library reports the stored membership as a change before this event. Some instrumented copies show it only here.
    if node.awaits_membership and state is not None and state.voters:
        membership.require_ids(state.voters)
        membership.start_with(cluster, node, ApplyConfChangeArgs(voters=state.voters, voters_outgoing=state.voters_outgoing))
    node.awaits_membership = False
    _fork_alternatives(cluster, node, possible, term, vote, commit)
    for alternative in (cluster.nodes[node.id], *cluster.alternatives.get(node.id, ())):
        compare(cluster, alternative, state)


def _fork_alternatives(
    cluster: Cluster, node: Node, possible: list[tuple[StableStorage, Survivor]], term: int, vote: str, commit: int
) -> None:
    """Continue with one copy of the node for each log that may have survived. Later events reveal the right one."""
    node.term = term
    node.vote = vote
    node.starting = False
    disks = {survivor.log: disk for disk, survivor in possible}
    survived = max(survivor.survived for _, survivor in possible)
    node.other_disks = []
    nodes = [node, *(node.copy() for _ in range(1, len(disks)))]
    fitting = []
    failed: WrongEvent | None = None
    for alternative, (log, disk) in zip(nodes, disks.items(), strict=True):
        alternative.log = log
        alternative.commit = commit
        try:
            cluster.commit(alternative, commit, term)
        except WrongEvent as violation:
            failed = violation
            continue
        alternative.storage = disk.copy()
        alternative.storage.restart(term, vote, log, survived, cluster.line)
        fitting.append(alternative)
    if failed is not None and not fitting:
        raise failed
    cluster.nodes[node.id] = fitting[0]
    if fitting[1:]:
        cluster.assumptions += 1
        cluster.alternatives[node.id] = fitting[1:]


def _describe_vote(vote: str | None) -> str:
    return f"a vote for node {vote}" if vote else "no vote"


def _explain_lost_log(node: Node, last: int) -> WrongEvent:
    stored = node.storage.get_confirmed().log.last
    if last < stored:
        return _explain_restart(node, LOST, "state.last_index", f"at least {stored}", last)
    return _explain_restart(node, NEVER_WRITTEN, "state.last_index", "that of a log which it has written", last)


def _explain_lost_vote(node: Node, term: int, vote: str | None) -> WrongEvent:
    stored = node.storage.get_confirmed()
    got = f"term {term} with {_describe_vote(vote)}"
    if term < stored.term or (term == stored.term and stored.vote and vote not in (None, stored.vote)):
        return _explain_restart(
            node, LOST, "state.term/vote", f"at least term {stored.term} with {_describe_vote(stored.vote)}", got
        )
    expected = f"those that it has written with a log up to entry {node.log.last}"
    return _explain_restart(node, NEVER_WRITTEN, "state.term/vote", expected, got)


def _explain_restart(node: Node, reason: Deed, field: str, expected: str, got: object) -> WrongEvent:
    what = f"node {node.id} confirms that its state is on disk, with a response that it may only send after the write"
    proof = Evidence(node.storage.proof, what) if node.storage.proof else None
    return WrongEvent(DURABLE_STATE, node.id, reason, field, expected, got, (proof,))
