"""Tells which leader acts in a move of the failover model, for the mappings to election.py and control_plane.py.

A state does not count its leaders. So in each step they are numbered anew, in the order of their fencing tokens.
"""

from kubeproof.conformance.systems.kubernetes.failover_model.states.state import FORMER, NETWORK
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import FailoverStep, list_restores

PREDECESSOR = 1
LEADER = 2
SUCCESSOR = 3
DEPOSING = faults.CRASH, faults.PAUSE, faults.PARTITION


def find_sender(step: FailoverStep, holder: str) -> int:
    """Return the leader to which a delay or a move with this holder belongs."""
    return PREDECESSOR if holder == FORMER or (holder == NETWORK and faults.PARTITION in step.kinds) else LEADER


def list_uncovered_faults(cluster: Cluster) -> list[str]:
    """Name the faults that these mappings do not cover."""
    kinds = {*cluster.kinds}
    loses_responses = faults.API_SERVER in kinds or faults.ETCD_LEADER in kinds
    if faults.MACHINE in kinds or (loses_responses and not kinds.isdisjoint(DEPOSING)):
        return [f"fault={cluster.fault}, after which a request in flight can be that of either leader"]
    return list_restores(cluster)
