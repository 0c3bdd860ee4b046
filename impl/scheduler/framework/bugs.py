"""Bugs of kube-scheduler's plugins as switches. k/k#N are issues or pull requests of kubernetes/kubernetes.

They are mistakes in decisions; those in what the scheduler remembers are in `scheduler/bugs.py`.
"""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of, switch_on_released


@dataclass(frozen=True, slots=True)
class PluginBugs:
    """One switch for each bug of a plugin."""

    excluded_namespaces_match: bool = bug(
        "k/k#141526",
        "safety",
        "A pod's affinity to pods of namespaces that are chosen with NotIn or DoesNotExist applies to all namespaces.",
    )
    terminating_pods_leave_domains: bool = bug(
        "podtopologyspread/filtering.go, updateWithPod",
        "safety",
        "Preemption subtracts terminating pods from a topology domain in which they were not counted: it evicts others in vain.",
    )
    pod_level_requests_not_scored: bool = bug(
        "k/k#141387",
        "reads",
        "The scores of NodeResourcesFit ignore what a pod requests as a whole, and count the defaults of its containers.",
    )
    nominated_anti_affinity_unseen: bool = bug(
        "interpodaffinity/filtering.go, PreFilter",
        "safety",
        "A pod is bound to the node of a nominated pod that has anti-affinity against it.",
    )
    claims_of_others_freed: bool = bug(
        "volumerestrictions/volume_restrictions.go, updateWithPod",
        "safety",
        "A claim that only one pod may use counts as free without a pod that uses one of the same name in another namespace: "
        "preemption evicts that pod in vain.",
    )
    shared_ports_freed: bool = bug(
        "kube-scheduler/framework/types.go, HostPortInfo",
        "safety",
        "A host port that two pods of a node have counts as free without one of them: preemption evicts that one in vain.",
    )
    nomination_outlives_rejection: bool = bug(
        "dynamicresources/dynamicresources.go, PostFilter",
        "liveness",
        "A nominated pod that PreFilter rejects for all nodes keeps its nomination, and the capacity that it reserves.",
    )
    empty_selector_spreads_nothing: bool = bug(
        "k/k#141339",
        "safety",
        "A topology spread constraint whose selector is {} counts no pods.",
    )
    empty_selector_protects_nothing: bool = bug(
        "k/k#141785",
        "safety",
        "Preemption ignores disruption budgets whose selector is {}.",
    )
    small_clusters_spared: bool = bug(
        "preemption/types.go, candidateList",
        "liveness",
        "With minCandidateNodesAbsolute 0, no pod is preempted if minCandidateNodesPercentage of the nodes is less than one.",
    )
    changes_overlooked: bool = bug(
        "k/k#139161, k/k#141354",
        "liveness",
        "Some changes that make a rejected pod fit do not cause another attempt: it waits for up to five minutes.",
    )


CORRECT = PluginBugs()
AS_RELEASED = switch_on_released(PluginBugs)
"""The bugs that Kubernetes has (impl/release.py). Profiles have them by default."""

KNOWN_BUGS = bugs_of(PluginBugs)
"""Every switch by name, with its Bug."""
