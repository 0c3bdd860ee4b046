"""Reads the keys of a step in which a server can be reached and does not serve, and finds the processes that it hits.

Under `errors` and `hang`, a member of etcd still votes. If their target is a machine, they affect its API server, or its member
of etcd if it has no API server.
"""

import re
from collections.abc import Iterator
from math import inf

from kubeproof.conformance.outages.inputs.description import GivenStep, read_seconds
from kubeproof.conformance.outages.inputs.faults import VERBS, Fault, read_target
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ETCD
from kubeproof.conformance.run.settings.configuration import Keys, reject_key
from kubeproof.impl.control_plane.cluster import API_SERVER


def read_impairment(plane: Plane, step: GivenStep, verb: str, target: str, keys: Keys) -> list[Fault]:
    """Return the faults of one target of a step, as if that were at the time 0. Raises InvalidKey."""
    manner = VERBS[verb]
    hosts, component = read_target(plane, target, (*keys, verb))
    servers = [*_list_impaired(plane, manner, hosts, component)]
    if not servers:
        peers = " with peers" if manner.cuts_peers else ""
        raise reject_key((*keys, verb), f"expected an API server or a member of etcd{peers}, got {target!r}")
    share = _read_share(step.share, (*keys, "share"))
    passes_checks = step.checks == "pass"
    if step.checks is None:  # The checks read from etcd, but bypass most of the API server.
        passes_checks = component == API_SERVER and not manner.cuts_peers
    end = inf if step.length is None else read_seconds(step.length, (*keys, "for"))
    return [Fault(*server, end=end, share=share, passes_checks=passes_checks) for server in servers]


def _read_share(given: str | float | None, keys: Keys) -> float:
    """Return the share of requests that fail, which is all of them by default. Raises InvalidKey."""
    if given is None:
        return 1.0
    found = re.fullmatch(r"(\d{1,3}(?:\.\d+)?) ?%", str(given))
    if not found or not 1 <= float(found[1]) <= 100:
        raise reject_key(keys, "expected a share from 1% to 100%, such as 30%")
    return float(found[1]) / 100


def _list_impaired(
    plane: Plane, manner: Manner, hosts: tuple[str, ...], component: str | None
) -> Iterator[tuple[Manner, tuple[str, ...], str]]:
    """Yield the servers of a target, each with the manner in which it fails. A leader has no machines."""
    has_members = len(plane.list_hosts(ETCD)) > 1 or not manner.cuts_peers
    if component == API_SERVER or (component == ETCD and has_members):
        yield manner, hosts, component
    if component is not None:
        return
    for host in hosts:
        server = plane.get(host, API_SERVER)
        if server and not (manner.cuts_peers and server.is_local):
            yield manner, (host,), API_SERVER
        if not plane.get(host, ETCD):
            continue
        is_shared = any(other.host != host and host in other.members for other in plane.list_processes(API_SERVER))
        if server and manner.cuts_peers and is_shared:
            yield Manner.ISOLATED, (host,), ETCD  # The other API servers are among the peers of its node.
        elif has_members and (manner.cuts_peers or not server):
            yield manner, (host,), ETCD
