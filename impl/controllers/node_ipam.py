"""Gives each node a range of addresses for its pods, out of that of the cluster.

Ranges are given in turn, so that those of deleted nodes are used again as late as possible. See kubernetes,
pkg/controller/nodeipam/ipam/range_allocator.go.
"""

from collections.abc import Collection, Iterable
from functools import partial
from ipaddress import IPv4Network, IPv6Network, ip_network

from kubeproof.impl.client.controller import Change, Controller, Next, Step, Watched, sent, sent_unless_gone
from kubeproof.impl.client.requests import NODES, Object, get, patch_by_name
from kubeproof.impl.client.view import View
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.options import Options

Network = IPv4Network | IPv6Network


def node_ipam(options: Options, bugs: Bugs) -> Controller:
    """The controller that divides `cluster_cidr`."""
    step = partial(_reconcile, ip_network(options.cluster_cidr), options.node_cidr_mask_size, bugs)
    return Controller("node-controller", (Watched(NODES, partial(_all, bugs)),), step, flag_name="node-ipam-controller")


def _all(bugs: Bugs, _view: View, change: Change) -> Iterable[str]:
    """One key for all nodes: two steps must not choose the same range."""
    return ("ranges",) if change.new is None or not _ranges(change.new) or bugs.ranges_of_unseen_nodes_free else ()


def _reconcile(cluster: Network, size: int, bugs: Bugs, view: View, first: int | None, _key: str, _now: float) -> Step:
    """Give ranges to the nodes that have none. `first` is the number of the next one that is tried."""
    nodes, is_start, first = view.all(NODES), first is None, first or 0
    if all(map(_ranges, nodes)):
        return Next(first)
    if not bugs.ranges_of_unseen_nodes_free:
        nodes = (yield from sent(get(NODES.everywhere)))["items"]
    seen = () if bugs.ranges_of_unseen_nodes_free and is_start else nodes  # at the start, nodes come one after the other
    used = {each for node in seen for each in _ranges(node)}
    for node in nodes:
        used.update(_ranges(node))
        if not _ranges(node):
            number = _free(cluster, size, used, first)
            if number is None:
                return Next(first, has_failed=True)
            first, range_ = number + 1, _range(cluster, size, number)
            used.add(range_)
            change = {"spec": {"podCIDR": range_, "podCIDRs": [range_]}}
            yield from sent_unless_gone(patch_by_name(NODES.path("", node["metadata"]["name"]), change))
    return Next(first)


def _ranges(node: Object) -> list[str]:
    return node["spec"].get("podCIDRs") or []


def _free(cluster: Network, size: int, used: Collection[str], first: int) -> int | None:
    """The number of the next range that no node has, or None."""
    count = 2 ** (size - cluster.prefixlen)
    numbers = [(first + each) % count for each in range(min(count, len(used) + 1))]
    return next((each for each in numbers if _range(cluster, size, each) not in used), None)


def _range(cluster: Network, size: int, number: int) -> str:
    address = cluster.network_address + number * 2 ** (cluster.max_prefixlen - size)
    return f"{address}/{size}"
