"""Bugs of schedulers as switches, all off by default: mistakes in what they remember. Those of plugins are in framework/bugs.py.

References: k/k#N are issues or pull requests of kubernetes/kubernetes.
"""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of, switch_on_released


@dataclass(frozen=True, slots=True)
class Bugs:
    """One switch for each bug of a scheduler."""

    # what it has not seen
    missed_node_deletions: bool = bug(
        "k/k#56261, k/k#94437",
        "liveness",
        "A node that was deleted while its watch was broken stays in the cache: pods are bound to it forever.",
    )
    missed_pod_deletions: bool = bug(
        "k/k#55587, k/k#69926",
        "liveness",
        "A pod that was deleted while its watch was broken stays in the cache: its node never gets the capacity back.",
    )
    last_known_state_trusted: bool = bug(
        "k/k#85726, k/k#106102",
        "liveness",
        "A pod that was bound and deleted while its watch was broken is looked for in the queue only, and stays in the cache.",
    )
    # pods that are about to be bound
    unknown_binding_forgotten: bool = bug(
        "k/k#100140",
        "safety",
        "A binding without a response counts as failed: the next pod gets the same capacity, though the first may be bound.",
    )
    assumed_pods_expire: bool = bug(
        "k/k#106361",
        "safety",
        "An assumed pod whose binding is not observed for 30 seconds expires: the next pod gets the same capacity.",
    )
    assumed_pods_queued: bool = bug(
        "k/k#42063, k/k#46347",
        "safety",
        "A pod that changes while it is being bound is queued again, and assumed to be on a second node.",
    )
    # nodes that come again under the same name
    generations_restart: bool = bug(
        "k/k#63262",
        "safety",
        "The changes of a node are counted from 0 when it is created again: the old node is taken for the new one.",
    )
    pods_forgotten_with_node: bool = bug(
        "k/k#93938",
        "safety",
        "The pods of a deleted node are forgotten, also if the node is created again and they still run there.",
    )
    # preemption
    nominated_after_eviction: bool = bug(
        "k/k#102339",
        "liveness",
        "A pod is nominated when its victims are deleted, even if it is deleted by then: it reserves the capacity forever.",
    )
    # several schedulers
    separate_caches: bool = bug(
        "k/k#60469",
        "safety",
        "Each profile caches only the pods that it has assumed, like a separate process: two of them use the same capacity.",
    )


NO_BUGS = Bugs()
AS_RELEASED = switch_on_released(Bugs)
"""The bugs that Kubernetes has (impl/release.py)."""

KNOWN_BUGS = bugs_of(Bugs)
"""Every switch of Bugs by name, with its Bug."""
