"""The fields of a result of `kubeproof conform cluster`, which tests a whole running cluster."""

from msgspec import Struct, field

from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.features import Feature


class ClusterDifference(Struct):
    """One way in which a cluster differs from Kubernetes."""

    keys: list[str]
    """Its keys for `--accepted`, each of which starts with a violated property."""
    message: str
    """What is wrong."""
    cause: str
    """Why it is wrong, if the message does not say that."""
    further: list[str]
    """What else is wrong in the same step, for each further key."""
    plans: list[str]
    """The plans in which it has occurred."""
    steps: list[str]
    """The commands of kubectl that lead to it."""
    plan: str | None
    """The name or the file of a plan that reproduces it, unless it needs a failover."""
    run: str
    """The path of the Run of those steps."""


class MeasuredOutage(Struct):
    """What one run of a `--failover` has done to the cluster."""

    name: str
    """The name of the command."""
    plan: str
    """The plan that it has disturbed."""
    step: int
    """The number of that plan's step."""
    is_during: bool
    """Whether it has started just after the step's request. Otherwise it has run before."""
    seconds: dict[str, float]
    """The longest wait for the `API server`, the `controllers` and the `scheduler`."""
    stuck: str | None
    """Which of these has not recovered."""
    lost_writes: int | None
    """How many of the patches that were acknowledged meanwhile are lost, if their object can be read."""


class ClusterDetails(Details):
    """The result of `kubeproof conform cluster`."""

    version: str | None
    """The version that the API server reports."""
    compared_with: str
    """The release of the reference."""
    plans: int
    """The number of plans that have run."""
    plan_steps: int
    """The number of their steps."""
    features: list[Feature]
    """A row for each component that was tested or is absent."""
    silent: list[str]
    """The absent components whose kinds are served. They may be broken."""
    causes: list[ClusterDifference]
    """The differences that are not accepted."""
    unrepeated: list[ClusterDifference]
    """The differences that slower runs of their plans have not had. Each is a gap, unless a stale cache explains it."""
    known_flaws: list[str]
    """The hazards and known bugs of that release that have occurred."""
    skipped_plans: dict[str, str]
    """The plans that have not run to their end, each with what it needs."""
    skipped_steps: list[str]
    """The optional and generated steps that could not be taken, each with its plan and the reason."""
    outages: list[MeasuredOutage]
    """A row for each failover."""
    run: str | None
    """The path of the Run of all plans."""
    leftovers: list[str]
    """The objects of the test that could not be removed."""
    scheduler: str = "default-scheduler"
    """The schedulerName of the tested scheduler."""
    admitted_fields: list[str] = field(default_factory=list)
    """The fields that the cluster's admission sets in a new pod, beyond those that it sets in every cluster."""
    stray_pods: list[str] = field(default_factory=list)
    """The pods of the test that were bound to real nodes, and that it has deleted immediately."""
