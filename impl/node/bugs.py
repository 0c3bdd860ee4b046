"""Bugs of kubelets as switches, all off by default. k/k#N are issues or pull requests of kubernetes/kubernetes."""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of


@dataclass(frozen=True, slots=True)
class Bugs:
    """One switch for each bug of a kubelet."""

    containers_forgotten: bool = bug(
        "k/k#30972",
        "safety",
        "Containers of pods that were deleted while their kubelet was down keep running, with those of their successors.",
    )
    pods_deleted_by_name: bool = bug(
        "k/k#25169, k/k#25224",
        "safety",
        "When its containers have stopped, a pod is deleted by its name: a new one with the same name may be deleted instead.",
    )


NO_BUGS = Bugs()

KNOWN_BUGS = bugs_of(Bugs)
"""Every switch of Bugs by name, with its Bug."""
