"""The further faults of a server of k3s, which is one process: it exits if any of its components does."""

from kubeproof.conformance.outages.inputs.faults import Fault, Schedule
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import BUNDLED, KUBELET


def add_bundled_faults(plane: Plane, schedule: Schedule) -> Schedule:
    """Return a schedule in which the components of a server end together."""
    if not plane.version.is_one_process:
        return schedule
    ends = [fault for fault in schedule if fault.manner.ends_processes and fault.component in (*BUNDLED, KUBELET)]
    named = {(host, fault.component, fault.start, fault.end) for fault in ends for host in fault.hosts}
    implied = [
        Fault(fault.manner, (host,), component, fault.start, fault.end)
        for fault in ends
        for host in fault.hosts
        for component in BUNDLED
        if plane.get(host, component) and (host, component, fault.start, fault.end) not in named
    ]
    return (*schedule, *dict.fromkeys(implied))
