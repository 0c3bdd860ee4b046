"""The options of `kubeproof compare`."""

import msgspec

from kubeproof.conformance.commands.options import (
    Assignments,
    Count,
    Options,
    Positive,
    list_assignments,
    require_clear_node,
    require_distinct_settings,
)
from kubeproof.conformance.run.results.result import InvalidInput


class CompareOptions(Options):
    """A Raft library, and the scenarios in which it is compared with the reference."""

    scenarios: list[str]
    node: str
    observable: bool = False
    settings: Assignments = msgspec.field(default=[], name="set")
    steps: Positive | None = None
    seed: Count | None = None

    kind = "comparison"
    patterns = ("scenarios",)

    def require_valid(self) -> None:
        """Raise InvalidInput for options that exclude each other."""
        require_clear_node(self.node)
        require_distinct_settings(list_assignments(self.settings))
        if self.observable and self.steps:
            raise InvalidInput("--steps", None, "cannot be combined with --observable, as random walks compare the whole state")
        if self.seed is not None and not self.steps:
            raise InvalidInput("--seed", None, "expected --steps with --seed: a full comparison draws nothing at random")
