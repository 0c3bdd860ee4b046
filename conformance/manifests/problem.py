"""`Problem`, the input of the search behind `kubeproof manifests`: the user's objects and the options that affect verdicts.

`reading/` builds it from the files, and `planning/exploration.py` consumes it. It is self-contained and can be pickled, so that
worker processes need no access to the files. With `--from`, it also has the deployed version, and the side effects of applying
the new one (`Change`).
"""

from dataclasses import dataclass, replace
from typing import Literal

from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import Reference
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.release import DEFAULT_RELEASE, Release

Scores = Literal["even", "any"]


@dataclass(frozen=True, slots=True)
class Missing:
    """Something that pods require, and that the new version lacks or does not have in time."""

    reference: Reference
    message: str
    is_left_behind: bool = False
    """Whether a cluster that had the deployed version keeps it, so that only an installation lacks it."""
    class_: Ref | None = None
    """The StorageClass that is removed, if the reference is a claim that cannot be provisioned without it."""
    user: Ref | None = None
    """The workload or autoscaler that lacks it, if others may have it."""
    is_late: bool = False
    """Whether only an upgrade lacks it."""
    advice: str = ""
    is_needed_at_first: bool = True
    """False if only an updated workload names it, so that an installation does not need it."""


@dataclass(frozen=True, slots=True)
class Change:
    """The side effects of applying a version, which its objects alone do not reveal."""

    missing: tuple[Missing, ...] = ()
    written: tuple[Ref, ...] = ()
    """The autoscaled workloads whose replicas it sets. The others keep those that they have."""
    resets: tuple[tuple[Ref, int], ...] = ()
    """Those that it sets outside the limits of their autoscalers, or back from the size of a start, each with that number."""
    omitted: tuple[Ref, ...] = ()
    """Those that it sets to 1 by removing the field, so that later rollouts leave them alone."""

    def repeat(self) -> Change:
        """Return what applying the same version once more does to the replicas."""
        return Change(
            written=tuple([ref for ref in self.written if ref not in self.omitted]),
            resets=tuple([reset for reset in self.resets if reset[0] not in self.omitted]),
        )


@dataclass(frozen=True, slots=True)
class Problem:
    """A cluster with its workloads."""

    objects: tuple[Json, ...]
    """Nodes and all other objects, with their kinds and namespaces. Pods on nodes are where the search starts."""
    old: tuple[Json, ...] | None = None
    """The version that is deployed. If it is given, it is what gets installed, and a rollout applies `objects`."""
    invariants: tuple[Invariant, ...] = ()
    """The user's CEL invariants, whose kinds are resolved."""
    single_replicas: bool = False
    """Whether a workload with one replica and no budget has to be available, too."""
    scores: Scores = "even"
    """`even`: the scheduler's scores count, with all nodes equally loaded. `any`: a pod may go to any node that fits."""
    seed: int = 0
    """Decides the random walks that follow an unfinished search."""
    change: Change = Change()
    forbidden: tuple[str, ...] = ()
    """The hazards of review/traffic.py that are violations, and not notes."""
    strict: bool = False
    """Whether a loss that no placement avoids is a violation."""
    release: Release = DEFAULT_RELEASE
    failing: frozenset[str] | None = None
    """If given, only these nodes fail, and the caller has made sure that the control plane and its evictions survive that."""
    deployer: Deployer | None = None
    """Orders the release. Without one, all is applied concurrently, and hooks and CronJobs run only if a budget selects them."""
    has_invented_nodes: bool = False
    digests: tuple[tuple[str, str], ...] = ()
    """Those of a counterexample, to repeat it with objects whose confidential values are hidden."""
    former_invariants: tuple[Invariant, ...] | None = None
    """The invariants of the deployed version, if they differ."""
    written: tuple[Json, ...] = ()
    """The objects of other kinds, which only invariants read."""
    formerly_written: tuple[Json, ...] = ()
    is_configured: bool = False
    """Whether the settings come from a configuration, so that advice names its keys and not the options of a command."""
    accepted: tuple[str, ...] = ()
    """The invariants of which the user accepts some violations, so that the first offender does not decide the verdict."""
    accepted_if_slow: tuple[str, ...] = ()
    """The properties of which the user accepts the violations that need a slow component."""
    tells_causes: bool = False
    """Whether a violation is found once for each of its causes, so that two versions can be compared."""
    sought: tuple[tuple[str, str, Ref | None, str], ...] = ()
    """The identities of another version's violations. The search does not stop at another cause of one of them."""
    guarded: tuple[tuple[str, Ref], ...] = ()
    """The events and Services in which even a single pod has to be available, since the deployed version has no outage."""
    keeps_images: bool = False
    """Whether the first rollout is a mere restart. A violation that needs an invented image must not excuse a real one."""
    has_only_invariants: bool = False
    """Whether the objects are those of several applications, whose own problems have the built-in properties."""
    uncompared: tuple[str, ...] = ()
    """The events in which the other version excuses no violation, although the problem `tells_causes`."""
    minor: int | None = None
    """The cluster's minor version, if `release` only stands in for it. Pod Security follows that version."""
    scales_up: bool = False
    """Whether events also start from the larger sizes that autoscalers may choose (planning/autoscaled.py)."""
    is_further_size: bool = False
    """Whether it has one of those sizes. There are many of them, so even a few pods are counted rather than searched."""
    settled: tuple[tuple[str, str, Ref | None, str], ...] = ()
    """The identities, without codes, of the built-in properties' violations that are known and need not be found again."""
    former_choice: ReleaseChoice | None = None
    """The release of the deployed version, if it differs."""

    def select_deployed(self, change: Change) -> Problem:
        """Return the deployed version by itself, in its own release. `change` is what applying it once more would do."""
        assert self.old is not None
        deployed = replace(self, objects=self.old, old=None, change=change, written=self.formerly_written, former_choice=None)
        if self.former_choice:
            return replace(deployed, release=self.former_choice.model, minor=self.former_choice.unmodelled_minor)
        return deployed

    def is_compared(self, event: str) -> bool:
        """Whether a comparison of versions needs each offence against an invariant in an event, with its greatest excess."""
        return self.tells_causes and event not in self.uncompared

    def may_fail(self, node: str) -> bool:
        """Whether the loss of a node or of a zone may hit a node."""
        return self.failing is None or node in self.failing
