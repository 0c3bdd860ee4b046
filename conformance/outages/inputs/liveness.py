"""Ends the pause of a static pod that never resumes: its liveness probe gets no response, so its kubelet restarts it.

A static pod whose own probe is not known is assumed to have that of its machine's API server, as kubeadm and RKE2 write them.
"""

from collections.abc import Iterator
from math import inf

from kubeproof.conformance.outages.inputs.faults import Fault, Schedule
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ETCD, KUBELET, SERVING, Health
from kubeproof.impl.control_plane.cluster import API_SERVER

PROBE_PERIOD_S = 10.0
PROBE_TIMEOUT_S = 15.0
"""A kubelet sends one probe at a time, so those that time out are this far apart, and not one period."""


def restart_paused(plane: Plane, schedule: Schedule) -> Schedule:
    """Return a schedule with the restarts that liveness probes cause."""
    return tuple(part for fault in schedule for part in _restart(plane, fault, schedule))


def _restart(plane: Plane, fault: Fault, schedule: Schedule) -> Iterator[Fault]:
    killed = inf
    if fault.manner.pauses_processes and fault.end == inf and fault.component:
        hosts = fault.hosts or plane.list_hosts(fault.component)
        killed = fault.start + max(_bound_kill(plane, host, fault.component, schedule) for host in hosts)
    restarted = killed + plane.durations.restart
    if killed == inf:
        yield fault
    elif fault.component == API_SERVER:  # Its port is open until it is killed.
        yield fault._replace(end=killed)
        yield fault._replace(manner=Manner.RESET, start=killed, end=restarted)
    else:  # At the end of a pause, a leader would resume its work.
        yield fault._replace(manner=Manner.SILENT, end=restarted)


def _bound_kill(plane: Plane, host: str, component: str, schedule: Schedule) -> float:
    """Return the seconds until a kubelet has killed a paused process, which does not react to SIGTERM."""
    process = plane.get(host, component)
    kubelet = plane.get(host, KUBELET)
    is_pod = component in SERVING or (component == ETCD and plane.version.distribution != "talos")
    is_probed = kubelet and kubelet.health is Health.UP and not any(fault.hits(host, KUBELET) for fault in schedule)
    if not (process and is_pod and is_probed):
        return inf
    seconds = process.timers.probe_s
    if seconds is None:
        server = plane.get(host, API_SERVER)
        seconds = server.timers.liveness if server else inf
    return PROBE_PERIOD_S + seconds / PROBE_PERIOD_S * PROBE_TIMEOUT_S + process.timers.shutdown.kill_s
