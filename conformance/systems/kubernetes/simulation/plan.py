"""The parameters of `kubeproof simulate cluster`: size, seed, faults, etcd topology, injected bugs and workloads.

A `Plan` determines the whole run. It is stored in the header of the trace, so that `kubeproof replay` can repeat the run. This
module validates a plan from either source, the command line or a header, and puts its lists in a canonical order.
"""

from collections.abc import Collection, Mapping
from typing import Any, NamedTuple

from kubeproof.conformance.run.replay.simulation import choose_faults, read_plan, require_between
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.settings.releases import GivenRelease, choose_release
from kubeproof.impl.control_plane.bugs import NAMES
from kubeproof.impl.control_plane.cluster import Options
from kubeproof.impl.control_plane.faults import FAULTS, LEFT_OUT
from kubeproof.impl.control_plane.workloads import WORKLOADS
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.sim.world import SEED_MAX

TOPOLOGIES = "stacked", "external"
MASTERS_MAX = 9
NODES_MAX = 250


class Plan(NamedTuple):
    """All that a Run depends on."""

    masters: int = 3
    nodes: int = 10
    seed: int = 1
    faults: tuple[str, ...] = ()
    topology: str = "stacked"
    bugs: tuple[str, ...] = ()
    workload: tuple[str, ...] = ()
    release: Release = DEFAULT_RELEASE
    fenced: bool = False

    def configure(self, options: Options) -> Options:
        """Return the options of a cluster with the plan's release. Fencing is right only with short timeouts."""
        return options._replace(release=self.release, is_fenced=self.fenced, has_short_timeouts=self.fenced)

    def to_options(self) -> dict[str, Any]:
        """Return the plan as the options of a trace's header."""
        return {"simulation": "cluster", **self._asdict()}


def make_cluster_plan(
    masters: int = 3,
    nodes: int = 10,
    seed: int = 1,
    faults: Collection[str] = (),
    topology: str = "stacked",
    bugs: Collection[str] = (),
    workload: Collection[str] = (),
    release: GivenRelease = None,
    fenced: bool | None = None,
) -> Plan:
    """Check the parameters. Raises InvalidInput."""
    for name, value, least, most in (
        ("--masters", masters, 1, MASTERS_MAX),
        ("--nodes", nodes, 1, NODES_MAX),
        ("--seed", seed, 0, SEED_MAX),
    ):
        require_between(name, value, least, most)
    if topology not in TOPOLOGIES:
        raise InvalidInput("--topology", None, f"expected {' or '.join(TOPOLOGIES)}, got {topology!r}")
    chosen = choose_faults(faults, [*FAULTS], LEFT_OUT)
    for where, given, known in (("--bug", bugs, NAMES), ("--workload", workload, WORKLOADS)):
        if unknown := sorted({*given} - {*known}):
            raise InvalidInput(where, None, explain_unknown_value(unknown[0], known))
    if fenced is None:
        # Many bugs cause only what a former leader can cause anyway. But a release that is named runs as it was released.
        fenced = bool(bugs) and release is None
    model = choose_release(release).model
    return Plan(masters, nodes, seed, chosen, topology, tuple(sorted(bugs)), tuple(sorted({*workload})), model, fenced)


def read_cluster_plan(options: Mapping[str, Any]) -> Plan:
    """Return the plan in the header of a trace. Raises InvalidInput."""
    return make_cluster_plan(**read_plan(Plan, options)._asdict())
