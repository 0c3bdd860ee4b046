"""The fields of a result of `kubeproof schedule`: where each pod goes, and the scheduler's reasons for one of them."""

from msgspec import UNSET, Struct, UnsetType, field

from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.evidence import Place


class NodeRejection(Struct):
    """Why a pod does not fit on a node."""

    by: str | None
    """The plugin that has rejected the node; null if the status names none."""
    code: str
    """The status code of the scheduling framework."""
    reasons: list[str]
    """The reasons, in kube-scheduler's words."""


class PreemptionCandidate(Struct, rename="camel"):
    """A node on which a pod fits after others were evicted."""

    node: str
    """The node."""
    victims: list[str]
    """The pods to evict."""
    pdb_violations: int
    """How many of these evictions violate a PodDisruptionBudget."""


class Preemption(Struct):
    """How the scheduler would free capacity for a pod that fits nowhere."""

    node: str
    """The chosen node."""
    best: list[str]
    """All nodes that are equally good."""
    candidates: list[PreemptionCandidate]
    """All nodes on which evictions help."""


class PlacedPod(Struct):
    """The node for one new pod."""

    workload: str
    """The workload that creates the pod."""
    pod: str
    """NAMESPACE/NAME. A pod with a random name is named after its workload."""
    node: str | None
    """The node; null if the pod stays pending."""


class PlacementDetails(Details):
    """The result of `kubeproof schedule`. It explains the first pod that fits nowhere, or else the first pod."""

    pod: str | UnsetType = UNSET
    """The explained pod, as NAMESPACE/NAME."""
    node: str | None = None
    """Its node; null if it has none."""
    best: list[str] | UnsetType = UNSET
    """All nodes that are equally good."""
    refused: dict[str, NodeRejection] | UnsetType = UNSET
    """The nodes on which it does not fit."""
    scores: dict[str, dict[str, int]] | UnsetType = UNSET
    """For each other node, the score of each plugin, and their `total`."""
    preemption: Preemption | UnsetType | None = UNSET
    """The evictions that would help; null if the pod fits or none helps."""
    why_pending: str | UnsetType = UNSET
    """If it fits on no node, the start of the scheduler's message, such as "0/3 nodes are available: ..."."""
    post_filter: str | UnsetType = UNSET
    """The rest of that message, about the attempts to make room."""
    notes: list[str] | UnsetType = UNSET
    """How many replicas were placed, what the files lack, and what was ignored."""
    pods: list[PlacedPod] = field(default_factory=list)
    """All new pods."""
    ignored: dict[str, int] = field(default_factory=dict)
    """The number of objects of each kind that were not considered."""
    release: str | UnsetType = UNSET
    """The release of Kubernetes that the reference has stood in for."""
    replicas: list[str] | UnsetType = UNSET
    """Those of `notes` that count the placed replicas."""
    place: Place | UnsetType = UNSET
    """Where the workload is written whose pod stays pending, or is rejected."""
    blamed: dict[str, list[Place]] | UnsetType = UNSET
    """For each reason in `refused`, the fields of that workload that lead to it."""
    rejections: dict[str, str] | UnsetType = UNSET
    """Each workload of which the API server rejects a pod, with the reason."""
