"""Groups the processes in logs of hashicorp/raft into clusters.

Unlike etcd, this library logs no cluster id. But one set of logs may cover several clusters, such as Consul's datacenters,
Nomad's regions, or Vault with Consul, and mixing them up would look like two leaders in one term. So members.py uses this
module to join the processes whose logged Raft configurations share a server.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind

_SERVER = re.compile(r"(?:(?:oter|Staging) (?:ID:)?|\.ID=)(\S{1,255}) (?:Address:|\w{1,16}\.Address=)?([^\s}]{1,255})")
"""The id and the address in `{Suffrage:Voter ID:a Address:b}`, in `{Voter a b}`, and in the fields of JSON."""


@dataclass(slots=True)
class Group:
    """Processes, by their indexes, with the servers that they name. `is_configured` if one has logged a whole configuration."""

    processes: list[int] = field(default_factory=list)
    ids: set[str] = field(default_factory=set)
    addresses: set[str] = field(default_factory=set)
    is_configured: bool = False

    def overlaps(self, other: Group) -> bool:
        """Whether two groups share a server. Ids decide if both have them, since two networks may use the same addresses."""
        if self.is_configured and other.is_configured:
            return not self.ids.isdisjoint(other.ids)
        return not self.addresses.isdisjoint(other.addresses)

    def add(self, other: Group) -> None:
        """Take over another group."""
        self.processes += other.processes
        self.ids |= other.ids
        self.addresses |= other.addresses
        self.is_configured |= other.is_configured


def group_processes(processes: Sequence[tuple[str, Sequence[Entry]]]) -> dict[str, list[Group]]:
    """Return the clusters for the name of each logger. A process is the address of its member, and its entries."""
    by_logger: dict[str, list[Group]] = defaultdict(list)
    for index, (address, entries) in enumerate(processes):
        logger = next(entry.hint for entry in entries if entry.kind in (Kind.ENTERS, Kind.WINS))
        by_logger[logger].append(_read_group(index, address, entries))
    return {logger: _pool(_connect(groups)) for logger, groups in by_logger.items()}


def _read_group(index: int, address: str, entries: Iterable[Entry]) -> Group:
    group = Group([index], addresses={address})
    for entry in entries:
        if entry.kind in (Kind.START, Kind.PEERS):
            servers = _SERVER.findall(entry.other)
            group.ids.update(id_ for id_, _ in servers)
            group.addresses.update(peer for _, peer in servers)
            group.is_configured |= "Suffrage:" in entry.other
    return group


def _connect(groups: Iterable[Group]) -> list[Group]:
    """Merge overlapping groups. Those with a configuration come first, so that two of them are compared by their ids."""
    connected: list[Group] = []
    for group in sorted(groups, key=lambda candidate: not candidate.is_configured):
        overlapping = [other for other in connected if other.overlaps(group)]
        for other in overlapping:
            connected.remove(other)
            group.add(other)
        connected.append(group)
    return connected


def _pool(groups: list[Group]) -> list[Group]:
    """Merge the groups that name no peers into one cluster. A single other group without a configuration joins them, too."""
    apart = [group for group in groups if group.is_configured or len(group.addresses) > 1]
    if len(apart) == 1 and not apart[0].is_configured:
        apart = []
    pool = Group()
    for group in groups:
        if group not in apart:
            pool.add(group)
    return [*apart, pool] if pool.processes else apart
