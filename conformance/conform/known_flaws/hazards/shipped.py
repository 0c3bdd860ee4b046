"""The hazards of the plans that ship, most of which are about their invariants."""

from functools import partial

from kubeproof.conformance.conform.known_flaws.hazards import interruptions, lags, pods, predecessors, stateful_sets
from kubeproof.conformance.conform.known_flaws.hazards.conditions import declare
from kubeproof.conformance.conform.known_flaws.hazards.rivals import misses_rival

HAZARDS_BY_PLAN = {
    "attachments": (
        *declare(
            "attachment_follows_pod",
            cause=lags.only_attaches_for_former_pods,
            when=["former-leader"],
            effect="A former leader attaches a volume for a pod that is gone, and its successor does not detach it.",
            see="former-leader.md",
        ),
    ),
    "budget": (
        *declare(
            "allows_only_spare_pods",
            cause=partial(misses_rival, like="disruption"),
            when=["former-leader"],
            effect="A former leader that still caches an evicted pod allows one more eviction.",
            see="former-leader.md",
        ),
    ),
    "cronjob": (
        *declare(
            "knows_its_job",
            cause=interruptions.forgets_job,
            when=["restart", "error"],
            effect="A Job that is missing in the status of its CronJob is never adopted.",
            see="jobs-after-a-failover.md",
        ),
        *declare(
            "one_job_at_a_time",
            cause=interruptions.overlooks_job,
            when=["restart", "error", "stale-cache"],
            effect="A second Job starts if the cached status of the CronJob lacks the first.",
            see="jobs-after-a-failover.md",
        ),
    ),
    "daemonset": (
        *declare(
            "one_pod_on_a_node",
            cause=pods.has_misled_twin,
            when=["former-leader"],
            effect="A former leader creates a pod for a node to which its successor has given one.",
            see="former-leader.md",
        ),
        *declare(
            "one_pod_serves",
            cause=partial(pods.follows_misled_deletion, like="daemons_stay_available"),
            when=["former-leader", "stale-error"],
            effect="Two leaders, or one whose deletion has timed out, delete the pods of both nodes, so that none serves.",
            see="former-leader.md",
        ),
    ),
    "garbage-collection": (
        *declare(
            "orphan_is_kept",
            cause=lags.was_not_orphaned,
            when=["stale-cache"],
            effect="The garbage collector deletes an orphan that it has not cached when its owner is deleted.",
            see="garbage-collector-stale-graph.md",
        ),
    ),
    "job": (
        *declare(
            "one_pod_works",
            cause=partial(misses_rival, like="parallelism_is_kept"),
            when=["former-leader"],
            effect="A former leader creates a pod although one of its successor runs.",
            see="former-leader.md",
        ),
        *declare(
            "successes_are_real",
            cause=pods.counts_success_again,
            when=["former-leader"],
            effect="A former leader counts a success twice, and completes the Job with work undone.",
            see="jobs-after-a-failover.md",
        ),
        *declare(
            "pods_are_released",
            cause=pods.outlives_its_job,
            when=["former-leader"],
            effect="A pod that a former leader creates for a finished Job keeps its finalizer until it is deleted.",
            see="former-leader.md",
        ),
    ),
    "node-loss": (
        *declare(
            "healthy_pod_is_kept",
            cause=lags.misses_heartbeats,
            when=["stale-cache"],
            effect="A controller that misses the heartbeats of a healthy node declares it unreachable, and its pods are evicted.",
            see="kube-controller-manager.md",
        ),
    ),
    "quota": (
        *declare(
            "usage_is_not_too_low",
            cause=lags.counts_stale_cache,
            when=["stale-cache"],
            effect="The controller overwrites the usage with the count of its cached pods, so that more are admitted than the "
            "quota allows.",
            see="quota-recount.md",
        ),
        *declare(
            "usage_is_exact",
            cause=lags.counts_stale_cache,
            when=["stale-cache"],
            effect="A usage that was computed from a stale cache stays wrong until the next resync, for up to five minutes.",
            see="quota-recount.md",
        ),
    ),
    "replaced-pod": (
        *declare(
            "tolerant_pod_is_kept",
            cause=predecessors.evicts_for_predecessor,
            when=["stale-cache"],
            effect="A taint evicts a pod by its name, so with a stale cache it hits a successor that tolerates it.",
            see="earlier-object-of-a-name.md",
        ),
    ),
    "replicaset": (
        *declare(
            "at_most_one_pod",
            cause=partial(misses_rival, like="replicas_not_exceeded"),
            when=["former-leader"],
            effect="A former leader replaces the lost pod, too.",
            see="former-leader.md",
        ),
    ),
    "statefulset-rescaling": (
        *declare(
            "has_its_pod",
            "ordinals_are_complete",
            cause=stateful_sets.misses_event_of_claim,
            when=["always"],
            effect="The StatefulSet stays a pod short, since the deletion of the pod's stale claim starts no sync.",
            see="statefulset-missing-pod.md",
        ),
    ),
    "statefulset-rollout": (
        *declare(
            "updated_pods_stay",
            cause=partial(misses_rival, like="stateful_set"),
            when=["former-leader"],
            effect="The deletion of a pod has no uid, so that of a former leader hits the updated pod of the same name.",
            see="statefulset-deletion-by-name.md",
        ),
        *declare(
            "one_pod_serves",
            cause=partial(pods.follows_misled_deletion, like="stateful_set"),
            when=["former-leader"],
            effect="A former leader repeats the deletions of the rollout without waiting for the pods, so that none serves.",
            see="statefulset-deletion-by-name.md",
        ),
    ),
    "statefulset-scaling": (
        *declare(
            "claims_are_kept",
            cause=stateful_sets.follows_condemned_pod,
            when=["former-leader"],
            effect="A former leader that observes a new pod before the new replicas deletes it, and its claim follows.",
            see="statefulset-deleted-claim.md",
        ),
        *declare(
            "pods_follow_replicas",
            cause=stateful_sets.misses_event_of_claim,
            when=["stale-cache"],
            effect="No event of a claim starts a sync. So a pod that a former leader has deleted with its claim is not created "
            "again, and in 1.36 a StatefulSet waits for its backoff after its watch of claims has lagged.",
            see="statefulset-missing-pod.md",
        ),
        *declare(
            "claims_follow_replicas",
            cause=stateful_sets.misses_claim,
            when=["stale-cache"],
            effect="No event of a claim starts a sync. So one that a former leader has deleted is not created again, and one "
            "that is not cached when its pod is scaled away stays.",
            see="statefulset-missing-pod.md",
        ),
    ),
    "unready-endpoint": (
        *declare(
            "unready_pod_gets_no_traffic",
            cause=predecessors.publishes_by_former_setting,
            when=["stale-cache"],
            effect="A controller that has not observed the end of publishNotReadyAddresses lists a new, unready pod as ready.",
            see="earlier-object-of-a-name.md",
        ),
    ),
    **dict.fromkeys(
        ("affinity", "devices", "node-filters", "spread", "volume-filters"),
        tuple(
            declare(
                "pods_are_bound_or_rejected",
                cause=interruptions.abandons_condition,
                when=["error"],
                effect="After a short outage of the API server, a pod that fits on no node lacks the condition PodScheduled "
                "until the scheduler tries that pod again.",
            )
        ),
    ),
    "replaced-node": (
        *declare(
            "unsuited_node_gets_no_pod",
            cause=predecessors.binds_to_former_node,
            when=["stale-cache"],
            effect="A binding names its node without a uid, so with a stale cache it reaches a successor that does not suit the "
            "pod.",
            see="earlier-object-of-a-name.md",
        ),
    ),
    "binding": (
        *declare(
            "node_is_not_overcommitted",
            cause=partial(misses_rival, like="capacity_is_kept"),
            when=["former-leader", "stale-restart", "stale-error"],
            effect="A scheduler that has not observed the binding of another one, or one that timed out, uses the same capacity "
            "again.",
            see="former-leader.md",
        ),
    ),
}
