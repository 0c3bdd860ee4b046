"""The fields of the results of `kubeproof compare` and `kubeproof interaction`, which compare Raft implementations."""

from typing import Any

from msgspec import UNSET, Struct, UnsetType, field

from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.evidence import EvidenceDetails


class DifferingStep(Struct):
    """A step in which a Raft implementation differs from the reference. Its values are those of the node protocol."""

    member: int
    """The member that takes the step."""
    state: Any
    """Its state before the step; null if the initial states differ."""
    event: Any
    """The event or message that causes the step."""
    ours: Any
    """The outcome in the reference."""
    theirs: Any
    """The outcome in the compared implementation."""
    history: list[Any] | UnsetType = UNSET
    """The events and messages that bring a new member into that state, if they are known."""


class DifferenceGroup(Struct):
    """The steps whose outcomes differ in the same fields, and so probably have one cause."""

    fields: list[str]
    """The fields that differ."""
    count: int
    """The number of such steps."""
    first: DifferingStep
    """The first one."""
    others: list[DifferingStep]
    """Up to 99 others."""


class ComparisonDetails(Details):
    """The result of `kubeproof compare` for one scenario."""

    node: str
    """The compared implementation."""
    states: int | UnsetType = UNSET
    """The number of global states that the scenario reaches."""
    local_transitions: int | UnsetType = UNSET
    """The number of compared steps of single members."""
    walked: int | UnsetType = UNSET
    """With `--steps`, the number of random steps taken."""
    seed: int | UnsetType = UNSET
    """With `--steps`, the seed."""
    differences: list[DifferenceGroup] = field(default_factory=list)
    """The differences, the most frequent first."""


class InteractionDetails(EvidenceDetails):
    """The result of `kubeproof interaction` for one of etcd-io/raft's datadriven files."""

    directives: int = 0
    """The number of directives that were run."""
    failed: int = 0
    """1 if a directive has failed, which ends the file, and else 0."""
    diff: str | None = None
    """The unified diff of the expected and the actual output of that directive."""
    kept: str | UnsetType = UNSET
    """In `verify`, the time of the check in UTC, if the result comes from the cache."""
