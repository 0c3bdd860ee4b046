"""Finds the share of requests that fail at an API server which can be reached, and whether its health checks tell of that.

The client of etcd sends requests to all connected members in turn, and knows nothing of their health. A check that fails only
at times takes no server out for long, so nothing but the end of the fault frees its clients.

The table, and the JSON field `share`, give the share for a client of the worst server, assuming that a write needs one request
to etcd.

If all requests and checks fail, a balancer takes the server out only if it checks /readyz or /livez, since the port stays open.
kube-vip's address moves when its Lease expires, and that of Talos only if the node's member of etcd is the cause.

No restart ends such a fault. If a share of every candidate's requests fails permanently, it is a matter of chance when one
becomes leader, so there is no maximum. A limit is then `VIOLATED` if a simulation exceeds it, and `UNKNOWN` otherwise.
"""

from collections.abc import Callable, Iterator, Sequence
from itertools import pairwise
from math import inf, prod
from statistics import fmean
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.faults import Fault, Schedule
from kubeproof.conformance.outages.inputs.periods import Period, format_share
from kubeproof.conformance.outages.inputs.records import DATASTORE, ETCD, Process
from kubeproof.conformance.run.text.english import format_count

RECONNECT_S = 5.0
"""A member dials a peer again when their stream has been silent for so long (rafthttp/peer.go, ConnReadTimeout)."""
BACKLOG_S = 1.0
"""The allowance for the requests that have waited at a server that hangs."""
PROBE_SHARE = 0.5
"""If at most this share of its checks fails, a liveness probe is assumed not to fail often enough in a row."""


class Impairment(NamedTuple):
    """A period in which the same share of a server's requests fails."""

    period: Period
    share: float
    share_of_checks: float
    survives_restart: bool
    """Whether the server still accepts connections after a restart, for which it must be connected to a member."""


def is_absence(fault: Fault) -> bool:
    """Whether the peers of a process have to do without it. One that only fails its clients still votes."""
    return not fault.manner.fails_requests or (fault.manner.cuts_peers and fault.component == ETCD)


def add_aftermath(fault: Fault, election_s: float) -> Fault:
    """Return a fault that ends only when requests succeed again."""
    if fault.manner.holds_requests:
        return fault._replace(end=fault.end + BACKLOG_S)
    if not fault.manner.cuts_peers:
        return fault
    if fault.component == ETCD:
        return fault._replace(end=fault.end + RECONNECT_S + election_s)
    return fault._replace(end=fault.end + bound_redial(fault))


def bound_redial(fault: Fault) -> float:
    """Return how long after a fault gRPC connects again. It waits 1 s, then 1.6 times as long, up to 120 s, plus 20 %."""
    return 1.2 * min(120.0, 1 + 0.75 * (fault.end - fault.start))


def list_impairments(client: Process, faults: Schedule, list_faults: Callable[[str, str], list[Fault]]) -> Iterator[Impairment]:
    """Yield what some faults that fail requests do to a client of etcd. `list_faults` returns the absences of a process."""
    gaps = {member: [own for own in list_faults(member, ETCD) if not own.manner.keeps_connections] for member in client.members}
    lost = min((own.start for own in list_faults(client.host, client.component) if own.end == inf), default=inf)
    times = {min(time, lost) for group in (faults, *gaps.values()) for fault in group for time in (fault.start, fault.end)}
    for start, end in pairwise(sorted(times)):
        active = [fault for fault in faults if fault.start <= start < fault.end]
        own = [fault for fault in active if fault.hits(client.host, client.component)]
        connected = [member for member in client.members if not any(gap.start <= start < gap.end for gap in gaps[member])]
        of_members = {member: [fault for fault in active if fault.hits(member, ETCD)] for member in connected}
        if not connected or not (own or any(of_members.values())):
            continue
        ways = [[*own, *others] for others in of_members.values()]
        share = fmean(map(_combine_shares, ways))
        share_of_checks = fmean(_combine_shares([fault for fault in way if not fault.passes_checks]) for way in ways)
        period = Period(start, end, _describe_cause(client, own, of_members))
        yield Impairment(period, share, share_of_checks, not any(fault.manner.cuts_peers for fault in own))


def _combine_shares(faults: Sequence[Fault]) -> float:
    return 1 - prod(1 - fault.share for fault in faults)


def _describe_cause(client: Process, own: Sequence[Fault], of_members: dict[str, list[Fault]]) -> str:
    if own:
        return f"the API server on {client.host} {_describe_symptom(own[0])}"
    member = next(member for member, faults in of_members.items() if faults)
    subject = "the datastore" if member == DATASTORE else f"etcd on {member}"
    cause = f"{subject} {_describe_symptom(of_members[member][0])}"
    if len(of_members) == 1:
        return cause
    return f"{cause}, but API servers use their {format_count(len(of_members), 'member')} in turn"


def _describe_symptom(fault: Fault) -> str:
    if fault.manner.cuts_peers:
        return "has no leader" if fault.component == ETCD else "cannot reach etcd"
    requests = "all requests" if fault.share == 1 else f"{format_share(fault.share)} of its requests"
    symptom = f"hangs on {requests}" if fault.manner.holds_requests else f"fails {requests}"
    if fault.passes_checks:
        symptom += " while health checks pass"
    if fault.manner.holds_requests and fault.end == inf:
        symptom += " (also after a restart: only `for` ends a `hang`)"
    return symptom
