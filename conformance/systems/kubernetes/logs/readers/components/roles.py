"""Tells which component has written a log: by its lines, or else by its name.

The role of a log is a component such as "kube-scheduler", or the Lease of an operator. A server of k3s has several roles.
replicas.py joins only logs of one role, and last_words.py reads plain text only in the logs of the control plane.
"""

import re
from collections.abc import Iterable

from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import (
    API_SERVER,
    APPLIES_SLOWLY,
    ETCD,
    MANAGER,
    SCHEDULER,
    SYNCS_SLOWLY,
    Kind,
)

ELECTED = (MANAGER, SCHEDULER, "cloud-controller-manager")
OF_KUBERNETES = frozenset((API_SERVER, *ELECTED))
NAMING_LEASES = (Kind.ATTEMPTS, Kind.ACQUIRES, Kind.RENEWS, Kind.FAILS, Kind.LEASE_ERROR)
_OF_API_SERVERS = (Kind.SERVES, Kind.DRAINS)
_OF_ETCD = (Kind.NAME, Kind.ROLE, Kind.KNOWS, Kind.PROBE_FAILS, Kind.UNREACHABLE)
_OF_THE_POD = re.compile(r"^[^_]+_[^_]+_(?=[^_]+-[0-9a-f]{64}$)")
"""In /var/log/containers, a pod and its namespace precede the name of the container."""
_COMPANIONS = ("operator", "guard", "cert-", "recovery-", "check-endpoints", "insecure-readyz")
"""OpenShift names further pods and containers after each component."""


def is_named_after(name: str, program: str) -> bool:
    """Whether the name of a log says that it is that of a program. A rotated log may have no line that tells."""
    return program in name and not any(f"{program}-{companion}" in name for companion in _COMPANIONS)


def find_roles(name: str, lines: Iterable[Entry]) -> set[str]:
    """Return the roles of a log."""
    roles = set()
    for line in lines:
        if line.kind in _OF_ETCD or line.hint in (ETCD, APPLIES_SLOWLY, SYNCS_SLOWLY) or line.log.program == ETCD:
            roles.add(ETCD)
        elif line.kind in _OF_API_SERVERS:
            roles.add(API_SERVER)
        elif line.kind in NAMING_LEASES and line.other:
            roles.add(next((program for program in ELECTED if line.other.endswith(f"/{program}")), line.other))
        elif line.hint in OF_KUBERNETES:
            roles.add(line.hint)
        elif line.log.program in OF_KUBERNETES:
            roles.add(line.log.program)
    container = _OF_THE_POD.sub("", name.rpartition("/")[2])
    if not roles and container.partition(" ")[0] == ETCD:  # Many tools and jobs have etcd as a part of their names.
        return {ETCD}
    return roles or {program for program in OF_KUBERNETES if is_named_after(container, program)}
