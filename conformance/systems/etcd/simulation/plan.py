"""The parameters of `kubeproof simulate etcd`: the number of members, the seed, the faults and the injected bugs.

They determine a simulation completely. They are stored in the header of its Run, from which `kubeproof replay` repeats it. Both
the command line and the header are validated here.
"""

from collections.abc import Collection, Mapping
from typing import Any, NamedTuple

from kubeproof.conformance.run.replay.simulation import choose_faults, read_plan, require_between
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.impl.etcd.bugs import KNOWN_BUGS as ETCD_BUGS
from kubeproof.impl.raft.bugs import KNOWN_BUGS as RAFT_BUGS
from kubeproof.impl.sim.world import SEED_MAX
from kubeproof.impl.store import KNOWN_BUGS as STORE_BUGS

LEADER_PAUSE = "leader_pause"
OPT_IN_FAULTS = "late_messages", LEADER_PAUSE
"""These faults are not included in `all`. They help to find some bugs sooner."""
FAULTS = (
    "crash",
    "machine_crash",
    "pause",
    "partition",
    "slow_disk",
    "disk_stall",
    "slow_apply",
    "failpoint",
    "clock_rate",
    *OPT_IN_FAULTS,
)
"""The faults of control planes (control_plane/faults.py) that apply to members of etcd."""
MEMBERS_MAX = 7


class Plan(NamedTuple):
    """All that a Run depends on."""

    nodes: int = 3
    """The number of members."""
    seed: int = 1
    faults: tuple[str, ...] = ()
    bugs: tuple[str, ...] = ()

    def options(self) -> dict[str, Any]:
        """Return the options for the header of the Run."""
        return {"simulation": "etcd", **self._asdict()}


def make_plan(nodes: int = 3, seed: int = 1, faults: Collection[str] = (), bugs: Collection[str] = ()) -> Plan:
    """Validate the parameters, and return them as a plan. Raises InvalidInput."""
    require_between("--nodes", nodes, 1, MEMBERS_MAX)
    require_between("--seed", seed, 0, SEED_MAX)
    chosen = choose_faults(faults, FAULTS, OPT_IN_FAULTS)
    require_known("--bug", bugs, sorted({**STORE_BUGS, **ETCD_BUGS, **RAFT_BUGS}))
    return Plan(nodes, seed, chosen, tuple(sorted(bugs)))


def parse_plan(options: Mapping[str, Any]) -> Plan:
    """Return the plan in the header of a Run. Raises InvalidInput."""
    return make_plan(**read_plan(Plan, options)._asdict())
