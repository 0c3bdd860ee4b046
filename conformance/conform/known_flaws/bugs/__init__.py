"""The bugs that the supported releases are known to have, so that generated plans report only new ones.

Most need no fault, and their property also finds unknown bugs. So each cause is as narrow as its bug, and ends with its fix.
"""

from kubeproof.conformance.conform.known_flaws.bugs import (
    budgets,
    daemon_sets,
    deletions,
    deployments,
    devices,
    endpoints,
    jobs,
    placement,
    replica_sets,
    requeueing,
    stateful_sets,
    volumes,
)
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.run.results.findings import Excuse

_MODULES = (
    budgets,
    daemon_sets,
    deletions,
    deployments,
    devices,
    endpoints,
    jobs,
    placement,
    replica_sets,
    requeueing,
    stateful_sets,
    volumes,
)
KNOWN_BUGS: tuple[Excuse[Scene], ...] = tuple(
    value for module in _MODULES for value in vars(module).values() if isinstance(value, Excuse)
)
