"""The scheduling framework: a plugin implements some of its extension points (kube-scheduler, framework/interface.go)."""

from __future__ import annotations

from collections.abc import Callable, Collection, Generator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.release import Behaviour, Release
from kubeproof.impl.scheduler.framework.infos import NodeInfo, ObjectInfo, PodInfo
from kubeproof.impl.scheduler.framework.settings import Setting
from kubeproof.impl.scheduler.framework.snapshot import Snapshot
from kubeproof.impl.scheduler.framework.status import Status

if TYPE_CHECKING:
    from kubeproof.impl.scheduler.framework.profile import Profile

SCORE_MAX = 100
Reserved = tuple[tuple[str, ObjectInfo], ...]
"""Changed objects with their resource (`persistentvolumes`)."""
Work = Generator[Request, Response, Status | None]
"""Sends requests to the API server."""
Choose = Callable[[Sequence[Any]], Any]
"""Chooses one of several equally good things. `Random(seed).choice` is such a function."""


@dataclass(slots=True)
class CycleState:
    """One attempt to schedule a pod. A plugin keeps what it computes once for all nodes in `data`, under its name.

    The values are never changed, but replaced, so that a copy is a new start for trying other pods on a node.
    """

    pod: PodInfo
    snapshot: Snapshot
    profile: Profile
    choose: Choose
    data: dict[str, Any] = field(default_factory=dict)
    skipped: frozenset[str] = frozenset()
    """The plugins that have nothing to filter."""
    restricted_by: frozenset[str] = frozenset()
    """The plugins that have named the only nodes that may fit."""

    def copy(self) -> CycleState:
        """A state that can be changed without an effect on this one."""
        return CycleState(self.pod, self.snapshot, self.profile, self.choose, dict(self.data), self.skipped, self.restricted_by)


class Candidate(NamedTuple):
    """A node on which evicting `victims` makes room. They are in order of importance."""

    node: str
    victims: tuple[PodInfo, ...]
    violations: int = 0
    """The number of victims whose disruption budgets do not allow it."""

    def list_evicted(self, release: Release) -> tuple[PodInfo, ...]:
        """Return the victims that a release marks and deletes."""
        if release.has(Behaviour.TERMINATING_VICTIMS_SKIPPED):
            return tuple([victim for victim in self.victims if not victim.is_terminating])
        return self.victims


class PostFilterResult(NamedTuple):
    """The outcome of trying to make room.

    If a candidate was chosen, the pod is to be nominated for its node, its victims are to be deleted, and `cleared` pods lose
    their nomination. Else `loses_nomination` says whether the pod itself is to lose its own.
    """

    chosen: Candidate | None = None
    cleared: tuple[PodInfo, ...] = ()
    loses_nomination: bool = False
    reasons: tuple[str, ...] = ()
    candidates: tuple[Candidate, ...] = ()
    best: tuple[str, ...] = ()
    """The nodes of equally good candidates."""


class Change(NamedTuple):
    """A change of the cluster, which may make a waiting pod worth retrying. Without `old` the object is new, without `new` gone.

    Pods are PodInfos. The resource of other objects is `nodes`, `services` and so on.
    """

    resource: str
    old: ObjectInfo | None
    new: ObjectInfo | None

    def is_update_of(self, pod: PodInfo) -> bool:
        """Whether the pod itself has changed."""
        return self.resource == "pods" and self.old is not None and self.new is not None and self.new.key == pod.key

    def is_toleration_of(self, pod: PodInfo) -> bool:
        """Whether the pod itself has got new tolerations."""
        return self.is_update_of(pod) and _tolerations(self.old) != _tolerations(self.new)


def _tolerations(pod: ObjectInfo | None) -> Sequence[Any]:
    return (pod and pod.spec.get("tolerations")) or ()


class Plugin:
    """Overrides the methods of its extension points. None means success.

    Plugins have no state: all they know comes in as an immutable argument or is in the CycleState.
    """

    name: ClassVar[str]

    @classmethod
    def configured(cls, arguments: Setting) -> Plugin:
        """The plugin with the `args` of its `pluginConfig`. Raises InvalidConfiguration."""
        arguments.allow()
        return cls()

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        """Whether the plugin, which has rejected the pod, may accept it after the change."""
        return True

    # The queue.

    def queue_sort(self, pod: PodInfo) -> Any:
        """The place of a pod in the queue: the lowest is first, and among equal ones the pod that came first."""
        raise NotImplementedError

    def pre_enqueue(self, pod: PodInfo) -> Status | None:
        """Hold a pod back from being scheduled. The plugin is called again after changes for which it gives a hint."""

    # The scheduling cycle. It decides, and changes nothing.

    def pre_filter(self, state: CycleState) -> Status | Collection[str] | None:
        """Prepare the filter. Returns SKIP if it has nothing to do, a rejection for all nodes, or the names of the only nodes."""

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        """Reject a node, or return None."""

    def filter_of(self, state: CycleState) -> Callable[[NodeInfo], Status | None]:
        """The filter for the pod of this cycle. A plugin that has it as a PerNode overrides this, which is faster."""
        return partial(self.filter, state)

    def add_pod(self, state: CycleState, other: PodInfo, node: NodeInfo) -> None:
        """Replace what `pre_filter` has prepared by what it is with another pod on the node."""

    def remove_pod(self, state: CycleState, other: PodInfo, node: NodeInfo) -> None:
        """Replace what `pre_filter` has prepared by what it is without another pod on the node."""

    def post_filter(self, state: CycleState, rejected: Mapping[str, Status]) -> PostFilterResult | Status | None:
        """Try to make room for a pod that fits on no node. `rejected` has the status of every node.

        The next plugin tries it, too, unless a candidate was chosen or the status is an error.
        """

    def pre_score(self, state: CycleState, nodes: Sequence[NodeInfo]) -> Status | None:
        """Prepare the scores of the nodes that fit. Returns SKIP if all are the same to the plugin."""

    def score(self, state: CycleState, node: NodeInfo) -> int:
        """The score of a node: 0 to 100, or any number that `normalize` changes into one."""
        raise NotImplementedError

    def score_of(self, state: CycleState) -> Callable[[NodeInfo], int]:
        """The score for the pod of this cycle, as `filter_of` is the filter."""
        return partial(self.score, state)

    def normalize(self, scores: Sequence[int]) -> Sequence[int]:
        """The scores of all nodes, from 0 to 100."""
        return scores

    def reserve(self, state: CycleState, node: NodeInfo) -> Reserved | Status:
        """Take what the pod needs besides the node. Returns objects as they will be after `pre_bind`.

        Until then the cache shows them in the place of the stored ones, and no longer if the pod is not bound after all.
        """
        raise NotImplementedError

    # The binding cycle. Later pods are scheduled at the same time.

    def permit(self, snapshot: Snapshot, pod: PodInfo, node: str) -> Status | None:
        """Reject the binding, or return a status with the code WAIT to be called again after the next change."""

    def pre_bind(self, pod: PodInfo, node: str, reserved: Reserved) -> Work:
        """Write what was reserved. With the same answers, the requests are the same."""
        raise NotImplementedError

    def pre_bound(self, snapshot: Snapshot, pod: PodInfo, node: str, reserved: Reserved) -> Status | None:
        """Check after `pre_bind` whether other components have done their part, such as providing a volume.

        Returns a status with the code WAIT to be called again after the next change.
        """

    def bind(self, pod: PodInfo, node: str) -> Work:
        """Bind the pod to the node. Returns SKIP to leave it to the next plugin."""
        raise NotImplementedError
