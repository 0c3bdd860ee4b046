"""Finds the Raft properties that a trace has not exercised, so that they are not reported as holding.

For example, a trace without a restart says nothing about durability. `RaftChecker` lists such properties as not checked, each
with the reason from the table below.
"""

from kubeproof.conformance.systems.raft.trace import properties
from kubeproof.conformance.systems.raft.trace.cluster import Cluster


def find_unchecked_properties(cluster: Cluster, *, tells_panics: bool) -> dict[str, str]:
    """Return the ids of the properties that the events so far could not have violated, each with what is missing."""
    sent = {kind for kind, _, _ in cluster.last_sent}
    has_ready = any(node.storage.readys for node in cluster.nodes.values())
    appliers = sum(1 for node in cluster.nodes.values() if node.applied)
    # Each row has a condition, the reason to report if it is false, and the properties that need it.
    needs = (
        (cluster.has_campaign, "no election", (properties.MONOTONE_TERM, properties.CONFIG_CHANGE, properties.NO_PANIC)),
        (
            cluster.reigns,
            "no elected leader",
            (properties.ELECTION_SAFETY, properties.ELECTION_QUORUM, properties.LEADER_APPEND_ONLY),
        ),
        ("MsgVoteResp" in sent, "no response to a vote request", (properties.ONE_VOTE_PER_TERM, properties.VOTE_UP_TO_DATE)),
        (
            cluster.has_commit_by_leader(),
            "no entry that a leader has committed",
            (
                properties.MONOTONE_COMMIT,
                properties.COMMIT_QUORUM,
                properties.LEADER_COMPLETENESS,
            ),
        ),
        # The entries with which a cluster is bootstrapped are applied without any leader.
        (
            cluster.has_commit_by_leader() or appliers > 1,
            "no entry that two nodes have applied",
            (properties.STATE_MACHINE_SAFETY,),
        ),
        ("MsgAppResp" in sent, "no response to an append", (properties.LOG_MATCHING,)),
        (sent & {"MsgApp", "MsgHeartbeat", "MsgSnap"}, "no append, heartbeat or snapshot", (properties.LEADER_ONLY,)),
        (cluster.has_delivery, "no received message", (properties.MESSAGE_ORIGIN,)),
        (cluster.has_proposed_change, "no proposed membership change", (properties.ONE_CHANGE_AT_A_TIME,)),
        (cluster.changes_one_at_a_time, "no options that validate membership changes", (properties.ONE_CHANGE_AT_A_TIME,)),
        (cluster.has_restart, "no restart of a node", (properties.DURABLE_STATE,)),
        (has_ready, "no ready events, which show what is stored", (properties.DURABLE_STATE,)),
        (cluster.reads_answered, "no served read", (properties.READS_ARE_LINEARIZABLE,)),
        (tells_panics, "no panics in this format", (properties.NO_PANIC,)),
    )
    unchecked = {}
    for is_met, reason, dependents in needs:
        if not is_met:
            for dependent in dependents:
                unchecked[dependent.id] = reason
    return unchecked
