"""The options of `kubeproof explore`."""

from typing import Literal

import msgspec

from kubeproof.conformance.commands.options import (
    Assignments,
    Count,
    Invariants,
    Options,
    Positive,
    reject_option,
    require_clear_node,
)
from kubeproof.conformance.run.settings.releases import GivenRelease


class ExploreOptions(Options):
    """Scenarios, custom models and designs, and how they are searched. `files` and invariants are for `failover`."""

    scenarios: list[str] = []
    models: list[str] = []
    group: Literal["quick", "full", "bugs"] | None = None
    files: list[str] = []
    all: bool = False
    pairs: bool = False
    settings: Assignments = msgspec.field(default=[], name="set")
    release: GivenRelease = None
    exact: bool = False
    checkpoint: str | None = None
    refines: list[str] = []
    forbid: list[str] = []
    always: Invariants = []
    eventually: Invariants = []
    node: str | None = None
    keep_steps: bool = False
    walks: Positive | None = None
    seed: Count | None = None
    no_suggestions: bool = False
    samples: str | None = None
    accepted: str | None = None
    update_accepted: bool = False

    kind = "exploration"
    patterns = ("scenarios", "files")

    def has_only_node(self) -> bool:
        """Return whether a node is to get all that applies to it, since no scenario is named."""
        return self.node is not None and not (self.scenarios or self.models or self.group)

    def require_valid(self, *, has_cluster: bool) -> None:
        """Raise InvalidInput for options that exclude each other. The scenarios must include those of the group."""
        require_clear_node(self.node)
        count = len(self.scenarios) + len(self.models)
        has_inputs = self.files or self.always or self.eventually
        if self.has_only_node():
            if self.exact or self.checkpoint or self.refines or has_cluster:
                raise reject_option("--node", "expected a SCENARIO with --exact, --checkpoint, --refines or --ray")
        elif not count:
            raise reject_option("scenarios", "expected a SCENARIO, --node, --model, --group or --list")
        elif self.accepted is not None or self.update_accepted:
            raise reject_option("--accepted", "expected --node without a SCENARIO with --accepted and --update-accepted")
        if has_inputs and (count != 1 or self.models or self.all or self.node):
            problem = "expected one SCENARIO, and no --all, --model or --node, with files, --always or --eventually"
            raise reject_option("scenarios", problem)
        if self.samples is not None and (self.scenarios or self.node or not self.samples):
            raise reject_option("--samples", "expected the name of a file with --samples, and only designs to explore")
        if self.node == "":
            raise reject_option("--node", "expected a name or a command with --node, got nothing")
        if self.node is not None and self.models:
            raise reject_option("--node", "expected no --node with --model: a model has no nodes")
        if self.walks and (self.exact or self.checkpoint or self.refines):
            raise reject_option("--walks", "expected no --exact, --checkpoint or --refines with --walks, which visit few states")
        if self.checkpoint is not None and count > 1:
            raise reject_option("--checkpoint", "expected one SCENARIO or --model with --checkpoint")
        if has_cluster and (self.exact or self.checkpoint):
            raise reject_option("--ray", "expected no --exact or --checkpoint with --ray")
        if self.pairs and not self.all:
            raise reject_option("--pairs", "expected --all with --pairs; a single pair is --set fault=FIRST,SECOND faults=2")
        if self.all and len(self.scenarios) != 1:
            raise reject_option("--all", "expected one SCENARIO with --all, as in `kubeproof explore failover --all`")
        given = {
            "--model": self.models,
            "--node": self.node,
            "--walks": self.walks,
            "--checkpoint": self.checkpoint,
            "--refines": self.refines,
        }
        for flag, value in given.items():
            if self.all and value:
                raise reject_option("--all", f"{flag} cannot be combined with --all; remove one of them")
