"""Says what `holds` means for a trace or a simulation, by the best-known of the properties that were checked."""

from __future__ import annotations

from collections.abc import Collection

EXAMPLES_SHOWN = 2
CLAUSES = {
    "election_safety": "at most one leader is elected in a term",
    "state_machine_safety": "no two nodes commit different entries at one index",
    "one_vote_per_term": "no node votes twice in a term",
    "monotone_term": "no node goes back to a term before the one that it has stored",
    "linearizable": "each operation can be explained as taking effect at one moment between its request and its response",
    "same_answers": "each response is one that kubeproof's model of the server gives, too",
    "same_decisions": "each decision of the scheduler is one that kubeproof's model of it may make, too",
    "same_at_rest": "after each step, the cluster reaches the same state as kubeproof's model of it",
    "one_active_leader": "no two holders of a Lease act as leader at once",
    "cas_no_lost_update": "no write with an outdated resourceVersion is accepted",
    "bind_once": "no pod moves to another node",
    "watch_ordered": "each watch delivers its events in order",
    "watch_unique": "no watch delivers an event twice",
    "revision_monotone": "no response has a lower revision than one that had returned before its request",
    "replay": "the model can take these steps, and they violate none of its invariants",
    "leader_completeness": "a leader has all entries that were committed in earlier terms",
    "members_agree": "members of etcd that have applied the same entries have the same data",
}
"""What is true of a trace if a property holds. The first ones are preferred as examples."""


def state_checked(checked: Collection[str]) -> str:
    """Return what a trace shows in which these properties hold."""
    clauses = [clause for name, clause in CLAUSES.items() if name in checked]
    if len(checked) == len(clauses) == 1:
        return clauses[0]
    if len(checked) == 1:
        return f"nothing violates {min(checked)}, the only property that these events suffice to check"
    claim = f"nothing violates the {len(checked)} properties that these events suffice to check"
    return f"{claim}: for example, {', and '.join(clauses[:EXAMPLES_SHOWN])}" if clauses else claim
