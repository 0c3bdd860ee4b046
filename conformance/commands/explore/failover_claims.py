"""Says in words what a search of a failover has established: the guarantees that hold, and what faults can and cannot do."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.run.results.details.exploration import ExploredHazard


class Harm(NamedTuple):
    """A hazard in a few words: what its cause can do, and the main remedy if that is the same for all clusters."""

    effect: str
    fix: str = ""


GUARANTEES = {
    "bound_once": "no pod is bound twice",
    "no_lost_write": "no update is lost",
    "one_pod_per_ordinal": "no ordinal of a StatefulSet runs twice",
    "no_lost_pod": "the workload can recover",
    "lease_taken_over": "an operator's standby can take over",
    "one_leader": "a coordinated election has at most one leader unless a clock is behind",
    "leader_returns": "a coordinated election can always get a leader again",
}
NOT_RECOVERED = "unless an eviction is given up, a rollout stalls, or a controller waits for a resync or a deleted EndpointSlice"
"""What does not heal by itself according to docs/during-a-failover.md, and lies beyond the limits of the search."""
CAUSES = {
    "crash": "a crashed leader",
    "pause": "a paused leader",
    "partition": "a partitioned leader",
    "apiserver": "a lost API server",
    "etcd-leader": "a new etcd leader",
    "machine": "a lost control-plane node",
    "restore": "an etcd restore",
    "node": "an unreachable worker",
}
_GATE_OFF = "turn the feature gate CoordinatedLeaderElection off"
OF_ELECTIONS = {
    "leaderless_after_lost_write": Harm("stay without a leader permanently", _GATE_OFF),
    "leaderless_with_preferred_holder": Harm("lose its leader permanently", _GATE_OFF),
    "election_stalled": Harm("stall for five minutes", _GATE_OFF),
    "two_leaders_by_clock": Harm("have two leaders through clock skew", "keep the clocks of control-plane nodes within 3 s"),
    "deposed_leader": Harm("make a healthy leader exit", "start no older version unless it is to become leader"),
}
HARMS = {
    "more_pods": Harm("cause surplus pods", "no setting prevents this, so let the application tolerate an extra pod"),
    "two_leaders": Harm(
        "overlap its successor", "no setting prevents this, but a lower --leader-elect-renew-deadline shortens it"
    ),
    "overcommitted_node": Harm("overcommit a node", "give every pod a controller, which replaces it if the kubelet rejects it"),
    "miscounted_job": Harm(
        "make a Job count too many successes",
        "set `completionMode: Indexed`, with which a Job records indexes and adds up no pods",
    ),
    "outage": Harm("stop the cluster"),
    "lost_write": Harm("lose writes", "if an up-to-date member of etcd has survived, recover from it with --force-new-cluster"),
    "duplicate_pod": Harm("run a pod twice", "stop the containers on all nodes before you restore a backup"),
    "deleted_replacement": Harm("delete a pod's replacement", "let the application survive one more restart"),
    "deleted_claim": Harm(
        "delete a PVC without a scale-down", "set `whenScaled: Retain`, with which you must delete unused PVCs yourself"
    ),
    "missing_pod": Harm(
        "leave a StatefulSet a pod short", "set `whenScaled: Retain`, with which you must delete unused PVCs yourself"
    ),
    "unexpected_job": Harm("hide a Job from its CronJob", "monitor the Jobs, not the CronJob's `status.active`"),
    "concurrent_jobs": Harm("run two Jobs despite `Forbid`", "end each Job before the next is due, with `activeDeadlineSeconds`"),
    "exceeded_budget": Harm(
        "exceed a disruption budget", "no setting prevents this, so check the other pods before each eviction"
    ),
    "deleted_orphan": Harm("delete an orphaned pod", "no setting prevents this, so avoid orphaning pods that were just created"),
    "remaining_dependent": Harm("end a foreground deletion early", "wait for the pods too, with `kubectl wait --for=delete`"),
    "repeated_work": Harm("start a pod for a complete Job", "make the Job's work idempotent"),
    "broken_anti_affinity": Harm(
        "break a required anti-affinity",
        "to keep the pods off one node, give them the same `hostPort`, which the Pod Security level `baseline` forbids",
    ),
    "stranded_pod": Harm("strand a pod", "keep a node to spare, and shut a lost node down before you taint it `out-of-service`"),
    "pinned_pod": Harm("leave a pod pending", "set `podManagementPolicy: OrderedReady`, with which the pods start one by one"),
    **OF_ELECTIONS,
}


def state_guarantees(
    held: Sequence[str], hazards: Sequence[ExploredHazard], budgets: str, deepened: Mapping[str, str] | None = None
) -> Iterator[str]:
    """Yield what holds within some `budgets`. `hazards` are all that were looked for. Users' properties have only their names.

    `deepened` has the forbidden hazards that were also searched for at the smallest size, each with the budgets there.
    """
    reached = {hazard.id for hazard in hazards if hazard.steps is not None}
    guarantees = dict(GUARANTEES)
    if "stranded_pod" in reached:
        guarantees["no_lost_pod"] += " if its nodes return"
    guarantees["no_lost_pod"] += f" ({NOT_RECOVERED})"
    clauses = [clause for name, clause in guarantees.items() if name in held]
    clauses += [f"the property {name} holds" for name in held if name not in GUARANTEES and name not in HARMS]
    claim = f"{', '.join(clauses) or 'no checked property is violated'}, in every run {budgets}"
    if "lost_write" in reached:
        yield f"except after a restore: {claim}"
    elif "outage" in reached:
        yield f"if an administrator repairs the outage: {claim}"
    else:
        yield claim
    for name in filter(HARMS.__contains__, held):
        deeper = f", nor does a run of the smallest size {deepened[name]}" if deepened and name in deepened else ""
        yield f"no run {budgets} reaches the forbidden hazard {name}{deeper}"
    if hazards and not reached:
        yield f"no run {budgets} reaches a hazard: {', '.join(dict.fromkeys(hazard.id for hazard in hazards))}"
