"""The options of `kubeproof simulate`."""

from collections.abc import Iterator

import msgspec

from kubeproof.conformance.commands.options import (
    Assignments,
    Options,
    Positive,
    list_assignments,
    reject_option,
    require_distinct_settings,
)
from kubeproof.conformance.run.disk.output_kinds import SIMULATION
from kubeproof.conformance.run.disk.replacing import Output
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.settings.releases import GivenRelease


class SimulateOptions(Options):
    """A system or a specification, and its seeds. Each system has its own defaults for what is not given."""

    system: str | None = None
    spec: str | None = None
    seed: int = 1
    seeds: Positive = 1
    masters: int | None = None
    nodes: int | None = None
    topology: str | None = None
    events: int | None = None
    faults: list[str] = []
    workload: list[str] = []
    bugs: list[str] = []
    settings: Assignments = msgspec.field(default=[], name="set")
    liveness: bool = False
    out: str | None = None
    release: GivenRelease = None
    fenced: bool | None = None

    kind = "simulation"

    @property
    def takes_default_release(self) -> bool:
        """Whether the release of the configuration applies. With a documented bug, it would turn fencing off."""
        return self.system == "cluster" and self.release is None and not self.bugs

    def list_outputs(self) -> Iterator[Output]:
        """Yield the file of each seed, if the traces are saved."""
        if self.out is not None and self.spec is not None and "{seed}" in self.out:
            for seed in range(self.seed, self.seed + self.seeds):
                yield Output("--out", self.out.replace("{seed}", str(seed)), SIMULATION)
        elif self.out is not None:
            yield Output("--out", self.out, SIMULATION)

    def require_valid(self, *, has_cluster: bool) -> None:
        """Raise InvalidInput for options that exclude each other."""
        from kubeproof.conformance.catalogue import SIMULATIONS

        require_distinct_settings(list_assignments(self.settings))
        if (self.system is None) == (self.spec is None):
            raise reject_option("--spec", f"expected either a system ({', '.join(SIMULATIONS)}) or --spec")
        if self.system is not None:
            require_known("system", [self.system], SIMULATIONS)
        if self.out is None:
            return
        if self.system and (self.seeds > 1 or has_cluster):
            raise reject_option("--out", "--out saves one run: omit --seeds and --ray. Each violation is saved anyway")
        if self.seeds > 1 and "{seed}" not in self.out:
            raise reject_option("--out", "expected {seed} in the name of --out, since each seed has its own file")


DEFAULTS = SimulateOptions()
