"""Follows which host ports kube-scheduler has forgotten, so that tallies.py can tell that known bug from any other wrong binding.

Its cache has a set of used ports for each node (HostPortInfo of kube-scheduler/framework). If two pods there have the same port,
as when one has named the node itself, the end of either removes the port from that set. It returns with the next write of a pod
that has it. That may be days later, so the recent states of the rules do not suffice.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, has_ended, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.placement import find_shared_ports, list_host_ports

SHARED_PORTS_FREED = "shared_ports_freed"
MAY_BE_FREED = "the logs may lack the end of a further pod with that port, after which kube-scheduler takes it for free"


@dataclass(slots=True)
class _Holder:
    """A pod with host ports on a node, the time of its last write, and until when the scheduler has missed each port."""

    ports: set[tuple[str, str]]
    written: float = -inf
    missed_until: dict[tuple[str, str], float] = field(default_factory=dict)


class HostPorts:
    """Takes the writes of pods, each after it was checked."""

    def __init__(self) -> None:
        self._holders: defaultdict[str, dict[str, _Holder]] = defaultdict(dict)
        """By node and UID."""
        self.last_skipped = -inf
        """The time of the last write of a pod whose content the logs lack."""

    def take(self, write: Write) -> None:
        """Note that a pod has come to its node, has changed, or has left."""
        pod = write.value
        if not node_of(pod) or (write.old and has_ended(write.old)) or not (ports := {*list_host_ports(pod)}):
            return
        holders = self._holders[node_of(pod)]
        if write.new is None or has_ended(write.new):
            holders.pop(uid(pod), None)
            for holder in holders.values():
                holder.missed_until |= dict.fromkeys(ports & holder.ports, inf)
            return
        own = holders.setdefault(uid(pod), _Holder(ports))
        own.written = write.time
        if write.old is None:  # The scheduler has not placed it, and learns of it only from its watch.
            own.missed_until = dict.fromkeys(ports, inf)
        for holder in holders.values():
            for port in ports & holder.missed_until.keys():
                holder.missed_until[port] = min(holder.missed_until[port], write.time)

    def is_forgotten(self, other: Object, pod: Object, since: float) -> bool:
        """Whether the scheduler has missed, at some time after `since`, each port of another pod that a pod wants."""
        holder = self._holders[node_of(other)].get(uid(other))
        if holder is None:
            return False
        wanted = find_shared_ports(pod, other)
        return all(holder.missed_until.get((port, address), -inf) > since for port, address in holder.ports if port in wanted)

    def may_be_forgotten(self, other: Object, *, lacks_pods: bool) -> bool:
        """Whether a pod that has shared its ports may have ended since the last write of another one, without a known write."""
        holder = self._holders[node_of(other)].get(uid(other))
        return holder is None or (lacks_pods and self.last_skipped >= holder.written)
