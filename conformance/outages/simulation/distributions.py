"""What k3s and Talos do to other processes when one ends."""

from kubeproof.conformance.outages.inputs.faults import Fault, Schedule
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import BUNDLED, ELECTED, ENDPOINT, ETCD, KUBELET
from kubeproof.conformance.outages.simulation.addresses import Session
from kubeproof.conformance.outages.simulation.plane import Goal, SimulatedPlane
from kubeproof.conformance.systems.kubernetes.node_losses import has_majority
from kubeproof.impl.control_plane.cluster import API_SERVER


class DistributionPlane(SimulatedPlane):
    """A plane in which a server of k3s is one process, and Talos resigns its address with the pod of its API server."""

    def __init__(self, plane: Plane, schedule: Schedule, goal: Goal, seed: int) -> None:
        super().__init__(plane, schedule, goal, seed)
        self._injected: list[Fault] = []

    def _hits(self, fault: Fault, host: str, component: str) -> bool:
        ends_server = self._plane.version.is_one_process and fault.manner.ends_processes and host in fault.hosts
        if ends_server and component in BUNDLED and fault.component in (*BUNDLED, KUBELET):
            return True
        return super()._hits(fault, host, component)

    def _inject(self, given: Fault) -> None:
        fault = given if given.hosts else given._replace(hosts=self._find_leader(given.component))
        self._injected.append(fault)
        super()._inject(fault)
        if fault.manner.is_graceful and fault.component == API_SERVER:
            for host in fault.hosts:
                self._at(self._lingering.get(host, self._now), self._resign, host)

    def _resign(self, host: str) -> None:
        session = self._electors.get(host)
        if isinstance(session, Session) and session.leads:
            session.resign()
            self._start(host, ENDPOINT)

    def _restart(self, host: str, component: str) -> None:
        is_stopped = any(fault.manner.ends_processes and self._hits(fault, host, component) for fault in self._active)
        if self._plane.version.is_one_process and component in ELECTED and not (is_stopped or self._is_bystander(host)):
            exit_ = Fault(Manner.RESET, (host,), component, self._now, self._now + self._plane.durations.restart)
            self._at(self._now, self._inject, exit_)
        else:
            super()._restart(host, component)

    def _is_bystander(self, host: str) -> bool:
        """Whether only an election of etcd has disturbed a server. The result assumes that it outlives that."""
        failed = {member for member in self._members for fault in self._injected if self._hits(fault, member, ETCD)}
        is_hit = any(host in fault.hosts for fault in self._injected)
        return not is_hit and has_majority(len(self._members) - len(failed), len(self._members))
