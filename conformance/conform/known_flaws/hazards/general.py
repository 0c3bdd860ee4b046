"""The rules and specifications that a release violates in any plan.

Kubernetes has no fencing: a former leader acts on its caches until it fails to renew its Lease.
"""

from kubeproof.conformance.conform.known_flaws.hazards import interruptions, lags, pods, predecessors, stateful_sets, true_state
from kubeproof.conformance.conform.known_flaws.hazards.conditions import declare
from kubeproof.conformance.conform.known_flaws.hazards.rivals import misses_rival
from kubeproof.conformance.run.results.findings import Releases

HAZARDS = (
    *declare(
        "replicas_not_exceeded",
        cause=misses_rival,
        when=["former-leader"],
        effect="A former leader creates a pod that its successor has created, too.",
        see="former-leader.md",
    ),
    *declare(
        "replica_set",
        cause=misses_rival,
        when=["former-leader"],
        effect="A former leader creates or deletes a pod although its successor has already scaled the ReplicaSet.",
        see="former-leader.md",
    ),
    *declare(
        "only_surplus_is_deleted",
        cause=misses_rival,
        when=["former-leader"],
        effect="A former leader scales down by another pod than its successor, so too few remain.",
        see="former-leader.md",
    ),
    *declare(
        "surge_is_kept",
        "surge",
        cause=misses_rival,
        when=["former-leader"],
        effect="A former leader enlarges a ReplicaSet by the cached sizes of the others, beyond maxSurge.",
        see="former-leader.md",
    ),
    *declare(
        "old_pods_go_when_spare",
        "availability",
        cause=misses_rival,
        when=["former-leader"],
        effect="A former leader shrinks a ReplicaSet by the cached availability of the others, beyond maxUnavailable.",
        see="former-leader.md",
    ),
    *declare(
        "stateful_set",
        cause=misses_rival,
        when=["former-leader"],
        effect="A former leader deletes a pod that is wanted, since it caches earlier replicas or a predecessor of the same "
        "name.",
        see="former-leader.md",
    ),
    *declare(
        "ordinals_are_complete",
        "broken_ordinals_are_repaired",
        cause=stateful_sets.misses_event_of_claim,
        when=["stale-cache"],
        effect="No event of a claim starts a sync. So a pod that a former leader has deleted with its claim is not created "
        "again, and in 1.36 a StatefulSet waits for its backoff after its watch of claims has lagged.",
        see="statefulset-missing-pod.md",
    ),
    *declare(
        "retained_claims_stay",
        cause=true_state.keeps_owner_of_former_policy,
        when=["always"],
        effect="A PVC is deleted with a StatefulSet that has returned from whenDeleted: Delete to Retain, since the controller "
        "has not removed its owner reference.",
        see="statefulset-restored-retain.md",
    ),
    *declare(
        "manual_updates_complete",
        cause=stateful_sets.keeps_current_revision,
        when=["always"],
        effect="With OnDelete, status.currentRevision never advances (kubernetes#136833, fixed in 1.37).",
        see="generated-plans.md",
        releases=Releases(fixed_in=(1, 37)),
    ),
    *declare(
        "one_daemon_per_node",
        "daemon_set",
        cause=misses_rival,
        when=["former-leader"],
        effect="A former leader creates a pod for a node to which its successor has given one.",
        see="former-leader.md",
    ),
    *declare(
        "daemons_stay_available",
        cause=misses_rival,
        when=["former-leader", "stale-error"],
        effect="Two leaders, or one whose deletion has timed out, delete pods of several nodes for a rollout, beyond "
        "maxUnavailable.",
        see="former-leader.md",
    ),
    *declare(
        "job",
        cause=pods.misses_rival_or_releases_pod,
        when=["former-leader"],
        effect="A former leader creates a pod for work that is done, or counts a success twice.",
        see="jobs-after-a-failover.md",
    ),
    *declare(
        "parallelism_is_kept",
        cause=misses_rival,
        when=["former-leader"],
        effect="A former leader creates a pod of a Job although one of its successor runs.",
        see="former-leader.md",
    ),
    *declare(
        "completions_not_exceeded",
        cause=misses_rival,
        when=["former-leader"],
        effect="A former leader creates a pod for work that one of its successor has done.",
        see="former-leader.md",
    ),
    *declare(
        "no_pod_after_backoff_limit",
        cause=true_state.is_right_for_its_cache,
        when=["always"],
        effect="A Job gets a pod after the failure that exceeds backoffLimit, from a sync that has not observed that failure. "
        "A former leader creates one even for a Job that has the condition Failed.",
        see="job-pod-after-backoff-limit.md",
    ),
    *declare(
        "scaling_is_in_stored_range",
        cause=true_state.is_right_for_its_cache,
        when=["always"],
        effect="An HPA whose range has just changed scales its target by the former range, even below the new minReplicas.",
        see="autoscaler-former-range.md",
    ),
    *declare(
        "disruption",
        cause=misses_rival,
        when=["former-leader"],
        effect="A former leader that still caches an evicted pod allows one more eviction.",
        see="former-leader.md",
    ),
    *declare(
        "ownership",
        cause=lags.misses_dependents,
        when=["stale-cache"],
        effect="The garbage collector ends the orphaning of an owner before it has cached all dependents, and then deletes the "
        "others.",
        see="garbage-collector-stale-graph.md",
    ),
    *declare(
        "evicted_for_a_taint",
        cause=predecessors.evicts_for_predecessor,
        when=["stale-cache"],
        effect="A taint evicts a pod by its name, so with a stale cache it hits a successor that tolerates it.",
        see="earlier-object-of-a-name.md",
    ),
    *declare(
        "intolerant_pods_are_evicted",
        cause=interruptions.abandons_eviction,
        when=["error"],
        effect="A pod stays on its tainted node after a short outage of the API server, since its eviction is tried only five "
        "times, 10 ms apart.",
        see="eviction-abandoned.md",
    ),
    *declare(
        "taints_follow_readiness",
        cause=interruptions.drops_work_on_node,
        when=["error", "restart"],
        effect="The pods of an unreachable node stay ready if the controller does not learn that its update of the node has "
        "succeeded.",
        see="node-pods-stay-ready.md",
    ),
    *declare(
        "taints_follow_conditions",
        cause=interruptions.drops_taint,
        when=["error"],
        effect="A node lacks its NoSchedule taint until it changes again, since a failed patch is not retried.",
        see="node-taint-not-retried.md",
    ),
    *declare(
        "unused_volumes_are_detached",
        cause=true_state.is_late_or_blocked,
        when=["former-leader", "error", "restart"],
        effect="A former leader attaches a volume for a pod that is gone, and its successor does not detach it. After an error "
        "or a restart, a detachment can also wait behind the attachment to the next node.",
        see="volume-on-two-nodes.md",
    ),
    *declare(
        "claim_modes_limit_nodes",
        cause=true_state.attaches_for_pod,
        when=["always"],
        effect="The volume of a ReadWriteOnce claim is attached to several nodes if it also offers ReadWriteMany or "
        "ReadOnlyMany, since the controller ignores the modes of the claim.",
        see="volume-on-two-nodes.md",
    ),
    *declare(
        "disks_have_one_node",
        cause=true_state.overlooks_other_attachment,
        when=["former-leader", "error", "restart"],
        effect="A ReadWriteOnce volume is attached to a second node, since a leader counts neither the attachments of another "
        "leader, nor those of which it is uncertain after an error or a restart.",
        see="volume-on-two-nodes.md",
    ),
    *declare(
        "claims_in_use_stay",
        cause=lags.reuses_pod_list,
        when=["stale-cache"],
        effect="A running pod loses its deleted PVC, because the controller reuses a LIST of pods from before that deletion.",
        see="claim-lost-under-its-pod.md",
        releases=Releases(since=(1, 32)),
    ),
    *declare(
        "quotas_show_the_usage",
        cause=lags.counts_stale_cache,
        when=["stale-cache"],
        effect="A usage that was computed from a stale cache stays wrong until the next resync, for up to five minutes.",
        see="quota-recount.md",
    ),
    *declare(
        "capacity_is_kept",
        "conditional_binding",
        cause=misses_rival,
        when=["former-leader", "stale-restart", "stale-error"],
        effect="A scheduler that has not observed the binding of another one, or one that timed out, uses the same capacity "
        "again.",
        see="former-leader.md",
    ),
    *declare(
        "used_devices_stay_reserved",
        cause=interruptions.follows_failed_binding,
        when=["former-leader", "stale-restart", "error"],
        effect="A scheduler whose binding fails although the pod is bound removes the reservation of that pod's devices.",
        see="scheduler-reservation-removed.md",
    ),
)
