"""The fields of a result of `kubeproof explore --node` that has long runs."""

from msgspec import UNSET, Struct, UnsetType

from kubeproof.conformance.run.results.details.evidence import EvidenceDetails


class NodeProblem(Struct):
    """One cause of failure, however many runs have it."""

    property: str
    """The id of the violated property."""
    key: str
    """The property and the cause, as the file of `--accepted` has them."""
    message: str
    """What is wrong in the example."""
    why: list[str]
    """The cause, and the states that show it."""
    where: str
    """The scenario that has it, or how many long runs do."""
    steps: list[str]
    """The steps of the example."""
    counterexample: str | None
    """The path of the example's Run."""
    replay: str = ""
    """The command that repeats it."""
    scenario: str | UnsetType = UNSET
    """The scenario, if an exhaustive search has found it."""
    hazard: str | UnsetType = UNSET
    """The id of the known bug that is its cause."""
    see: str | UnsetType = UNSET
    """The page about that bug."""
    fails: bool = True
    """False for a hazard that is not forbidden."""


class NodeDetails(EvidenceDetails):
    """The result of `kubeproof explore --node` without a scenario, or with `--walks`."""

    library: str
    """The name and version that the node reports."""
    seed: int
    """The seed of the first long run. Each further run has the next one."""
    long_runs: int
    """The number of long runs."""
    walked: int
    """The number of their steps."""
    searched: dict[str, int]
    """The scenarios that were searched to the end, with their numbers of states."""
    omitted: dict[str, str]
    """What was not done, or not to the end, with the reason."""
    causes: list[NodeProblem]
    """The violations and hazards, except those that `--accepted` lists."""
    whole_runs: int = 0
    """The number of long runs that no failure has ended early."""
    counterexample: str | None = None
    """The path of the first violation's Run; null without one."""
    replay: str | UnsetType = UNSET
    """The command that repeats it."""
