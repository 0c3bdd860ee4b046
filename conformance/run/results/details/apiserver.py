"""The fields of a result of `kubeproof conform apiserver`, which tests API servers under concurrency and faults."""

from msgspec import Struct, field

from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.features import Feature


class Guarantee(Struct):
    """The verdict on one guarantee of an API server."""

    id: str
    """The id of the property."""
    verdict: str
    """`holds`, `violated`, `unknown`, `accepted`, `absent` for lack of a feature, or `hazard` if only hazards violate it."""
    message: str
    """What has happened, or what is lacking; empty if it holds."""
    comparisons: int
    """How many comparisons could have failed."""
    sentence: str
    """What is guaranteed."""


class LaneStep(Struct):
    """A message between a client and a server, or the start or end of a fault."""

    time_ms: float
    """The time since the first step."""
    kind: str
    """`request`, `response` (also for a watch event) or `fault`."""
    client: str
    """The client; empty for a fault."""
    server: str
    """The server."""
    what: str
    """The step in words."""
    line: int
    """Its line in the shrunk Run."""
    note: str = ""
    """What it proves, if it is evidence."""


class ShrunkViolation(Struct):
    """An example of a violated guarantee or of a hazard, reduced to a few requests."""

    id: str
    """The id of the hazard, which `--forbid` takes, or else that of the property."""
    property: str
    """The id of the violated property."""
    message: str
    """What is wrong in this example."""
    effect: str | None
    """For a hazard, what can happen in general."""
    resources: list[str]
    """All resources on which it has occurred."""
    steps: list[LaneStep]
    """The example in the order of time."""
    run: str | None
    """The path of the example's Run, if Runs were saved."""
    follows_from: str | None = None
    """The id of an earlier example, if each line that violates this guarantee violates that one, too."""


class ApiServerDetails(Details):
    """The result of `kubeproof conform apiserver`."""

    version: str | None
    """The versions that the servers report."""
    etcd_version: str | None
    """The version of etcd, if the test has started it."""
    seed: int
    """The seed of the clients' choices."""
    requests: int
    """How many requests were sent, without watches."""
    events: int
    """How many watch events were received."""
    races: int
    """How many races of a write with a rival were run."""
    held_calls: int
    """In how many of those a call to the store was held."""
    resources: list[str]
    """The tested resources."""
    faults: list[str]
    """The faults from which the servers have recovered, in their order."""
    not_offered: list[str]
    """The optional forms of request that the servers have declined."""
    guarantees: list[Guarantee]
    """A row for each guarantee."""
    violations: list[ShrunkViolation]
    """An example for each violated guarantee and each forbidden hazard."""
    hazards: list[ShrunkViolation]
    """An example for each other known hazard that has occurred."""
    runs: list[str]
    """The path of the whole Run of each resource, if Runs were saved."""
    leftovers: list[str]
    """The test's namespaces that could not be removed."""
    features: list[Feature] = field(default_factory=list)
    """What the servers serve, and whether that conforms."""
