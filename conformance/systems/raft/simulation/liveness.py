"""The last phase of a Raft simulation: checks that the cluster recovers within bounded time once all faults are healed.

It must elect a leader, commit a new entry, and bring every member up to date. Raft guarantees progress only while a majority
can communicate and election timeouts are longer than a broadcast (paper, section 5.6). A healed cluster satisfies both. The
bounds allow for repeated split votes, and for logs that are sent entry by entry.
"""

from collections.abc import Callable

from kubeproof.impl.cluster.client import Client
from kubeproof.impl.cluster.cluster import Cluster
from kubeproof.impl.cluster.member import Member

LIVENESS = "liveness_after_heal"
COMMIT_WITHIN_TIMEOUTS = 20
SETTLED_WITHIN_TIMEOUTS = 100


def find_recovery_failure(cluster: Cluster, client: Client, pass_timeout: Callable[[], object]) -> str | None:
    """Run a healed world, one election timeout with each call of `pass_timeout`. Returns what it failed to do in time, or None.

    First a leader must commit its complete log and then a new payload. After that, all running members of its membership must
    have applied the payload, an automatic joint membership must have been left, and no read may be pending.
    """
    committed = _await_new_commit(cluster, client, pass_timeout)
    if committed is None:
        problem = "no member is leader" if cluster.leader() is None else "the leader does not commit its log"
        return f"{COMMIT_WITHIN_TIMEOUTS} election timeouts after everything healed {problem}"
    for _ in range(SETTLED_WITHIN_TIMEOUTS):
        unsettled = _explain_unsettled(cluster, committed)
        if unsettled is None:
            return None
        pass_timeout()
    return f"{SETTLED_WITHIN_TIMEOUTS} election timeouts after a new commit {unsettled}"


def _await_new_commit(cluster: Cluster, client: Client, pass_timeout: Callable[[], object]) -> int | None:
    """Propose a payload, and return its index once the same leader has committed it in the same term, or None on timeout.

    The payload is proposed only after the leader has committed its log, since a quorum must suffice without new entries.
    """
    proposed: tuple[Member, int, int] | None = None
    for _ in range(COMMIT_WITHIN_TIMEOUTS):
        pass_timeout()
        leader = cluster.leader()
        if leader is None or leader.applied < leader.last_index:
            continue
        if proposed is not None and proposed[:2] == (leader, leader.term):
            return proposed[2]
        if client.propose_at(leader):
            proposed = leader, leader.term, leader.last_index
    return None


def _explain_unsettled(cluster: Cluster, committed: int) -> str | None:
    leader = cluster.leader()
    if leader is None:
        return "no member is leader"
    conf_state = leader.conf_state
    if conf_state.voters_outgoing and conf_state.auto_leave:
        return "the joint membership has not been left"
    members = [cluster.members[id_] for id_ in (*conf_state.voters, *conf_state.learners, *conf_state.voters_outgoing)]
    behind = sorted({member.id for member in members if member.up and member.applied < committed})
    if behind:
        return f"members {behind} have not applied it"
    waiting = [member.id for member in members if member.up and member.waits_for_reads]
    return f"members {waiting} have pending reads" if waiting else None
