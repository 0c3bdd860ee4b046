"""Groups the log entries of Raft into clusters, their members, and the successive processes of each member.

Raft's properties hold only within one cluster, so raft.py would report false violations if it compared the wrong lines. Logs
make that hard: a file may mix several members, an excerpt may lack the cluster id, the same lines may be saved twice, and a
restore from a backup restarts the terms under the same id. `find_clusters` sorts this out.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import pairwise

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.readers.components.configurations import group_processes
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.temporary import find_temporary

LEASE_KINDS = (
    Kind.ATTEMPTS,
    Kind.ACQUIRES,
    Kind.RENEWS,
    Kind.FAILS,
    Kind.LEASE_ERROR,
    Kind.WORKS,
    Kind.EXITS,
    Kind.EXPIRED,
    Kind.GRANTS,
    Kind.PREFERS,
)
RESTORE_S = 600.0
"""The members of a cluster are restored one after the other, within this many seconds."""


@dataclass(slots=True, eq=False)
class Process:
    """The entries of a member from one start to the next, as far as one file has them."""

    member: str
    entries: list[Entry]
    cluster: str = ""
    name: str = ""
    logger: str = ""
    """For hashicorp/raft, which tells Consul, Nomad and Vault apart."""
    is_configured: bool = False
    """For hashicorp/raft, whether a log has all servers of its cluster."""

    @property
    def start(self) -> Entry | None:
        """The entry in which it has read its state from disk, unless the log starts later."""
        return next((entry for entry in self.entries if entry.kind is Kind.START), None)

    @property
    def is_etcd(self) -> bool:
        return all(entry.kind not in (Kind.ENTERS, Kind.WINS) for entry in self.entries)


@dataclass(slots=True)
class Cluster:
    """The processes of each member, the earliest first. The other fields are those of its processes."""

    id: str
    logger: str
    is_configured: bool
    members: dict[str, list[Process]] = field(default_factory=lambda: defaultdict(list))

    @property
    def is_identified(self) -> bool:
        """Whether the logs tell it from other clusters: by etcd's cluster id, or by all servers of hashicorp/raft."""
        return self.is_configured or any(
            entry.other for _, entry in self.list_entries() if entry.kind in (Kind.CLUSTER, Kind.FORCED)
        )

    @property
    def title(self) -> str:
        """How a summary refers to it."""
        return f"the Raft cluster ({', '.join(sorted({*map(self.name_member, self.members)}))})"

    def name_member(self, member: str) -> str:
        """Return how messages refer to a member."""
        return self.members[member][0].name if member in self.members else f"member {member}"

    def list_entries(self) -> list[tuple[str, Entry]]:
        """Return all entries with their members, in the order of time."""
        found = [
            (member, entry) for member, processes in self.members.items() for process in processes for entry in process.entries
        ]
        return sorted(found, key=lambda pair: pair[1].time)


def find_clusters(logs: Sequence[Log]) -> list[Cluster]:
    """Return the clusters in logs. A restored cluster counts as a new one even with the same id, since its terms restart."""
    processes = sorted(
        (process for log in logs for process in _split_into_processes(log)), key=lambda process: process.entries[0].time
    )
    _complete(processes)
    by_id: dict[str, list[Process]] = defaultdict(list)
    for process in _drop_duplicates(processes):
        by_id[process.cluster].append(process)
    return [cluster for same in by_id.values() for cluster in _split_at_restores(same)]


def name_entries(logs: Sequence[Log], clusters: Sequence[Cluster]) -> dict[Entry, str]:
    """Return who has logged each entry. A start that fails names no member, so it takes the name from the rest of its log."""
    processes = [process for cluster in clusters for same in cluster.members.values() for process in same]
    by_log: dict[Log, set[str]] = defaultdict(set)
    for process in processes:
        by_log[process.entries[0].log].add(process.name)
    names = {entry: min(by_log[log]) if len(by_log[log]) == 1 else log.name for log in logs for entry in log.lines}
    names |= {entry: process.name for process in processes for entry in process.entries}
    return names | {entry: entry.log.name for entry in names if entry.kind in LEASE_KINDS}


def _split_into_processes(log: Log) -> Iterator[Process]:
    """Yield the processes in a log, which may have several members one after the other, or mixed.

    Entries that precede a start or any member's id wait, and join the next process.
    """
    current: dict[str, Process] = {}
    waiting: list[Entry] = []
    member = name = ""
    temporary = find_temporary(log)
    for index, (entry, following) in enumerate(pairwise([*log.entries, None])):
        assert entry is not None
        if entry.kind in LEASE_KINDS or entry in temporary:
            continue
        if entry.kind is Kind.NAME:
            name = entry.other
            member = ""
        else:
            member = entry.member or member
        # A start logs the term that it has read as a change of role, before it says that it starts.
        is_start = following is not None and following.kind is Kind.START and following.member == member
        if not member or entry.kind is Kind.FORCED or (entry.kind is Kind.CLUSTER and _is_before_start(log.entries, index)):
            waiting.append(entry)
        elif not (is_start and entry.kind is Kind.ROLE):
            process = current.get(member)
            if process is None or entry.kind is Kind.START or entry.time < process.entries[-1].time - CLOCKS_DIFFER_S:
                process = current[member] = Process(member, [], name=name)
                yield process
            process.entries += [*waiting, entry]
            waiting = []
            name = ""


def _is_before_start(entries: Sequence[Entry], index: int) -> bool:
    """Whether a line with a cluster id belongs to a start that follows. etcd logs the id both then, and once it has joined."""
    entry = entries[index]
    later = [other for other in entries[index + 1 : index + 5] if other.member == entry.member]
    return any(other.kind is Kind.START for other in later[:2]) and later[0].time - entry.time < CLOCKS_DIFFER_S


def _complete(processes: Sequence[Process]) -> None:
    """Give each process a name and a cluster. A log that starts late has neither."""
    clusters: dict[str, str] = {}
    names = {process.member: process.name for process in processes if process.name not in ("", "default")}
    _assign_configurations([process for process in processes if not process.is_etcd])
    for process in processes:
        named = (entry.other for entry in process.entries if entry.kind in (Kind.CLUSTER, Kind.FORCED))
        process.cluster = next(named, process.cluster)
        if process.cluster:
            clusters.setdefault(process.member, process.cluster)
    # Members that name each other are in one cluster.
    peers = [
        (process.member, entry.other)
        for process in processes
        for entry in process.entries
        if entry.kind in (Kind.VOTE, Kind.KNOWS)
    ]
    members: dict[str, set[str]] = defaultdict(set)
    for process in processes:
        members[process.entries[0].log.name].add(process.member)
    for process in processes:
        if process.member not in clusters:
            group = _find_connected(process.member, peers)
            # Without any known cluster id, the lowest member id stands for the group.
            known_ids = [clusters[member] for member in group if member in clusters]
            clusters |= dict.fromkeys(group - clusters.keys(), min(known_ids or group))
        clusters[process.member] = process.cluster = process.cluster or clusters[process.member]
        log = process.entries[0].log
        process.name = names.get(process.member) or (process.member if len(members[log.name]) > 1 else log.name)


def _assign_configurations(processes: Sequence[Process]) -> None:
    for logger, groups in group_processes([(process.member, process.entries) for process in processes]).items():
        for number, group in enumerate(groups):
            for index in group.processes:
                process = processes[index]
                process.cluster = f"{logger} {number}"
                process.logger = logger
                process.is_configured = group.is_configured


def _find_connected(member: str, peers: Sequence[tuple[str, str]]) -> set[str]:
    group = {member}
    pairs = set(peers)
    while more := {peer for pair in pairs if group & set(pair) for peer in pair} - group:
        group |= more
    return group


def _drop_duplicates(processes: Sequence[Process]) -> Iterator[Process]:
    """Merge processes whose lines were saved twice, as from kubectl and from the node."""
    kept: dict[str, Process] = {}
    for process in processes:
        if earlier := kept.get(process.member):
            known = {(entry.kind, entry.term, entry.other): entry for entry in earlier.entries}
            copies = [
                index
                for index, entry in enumerate(process.entries)
                if entry.term is not None
                and (original := known.get((entry.kind, entry.term, entry.other)))
                and abs(original.time - entry.time) < 1
                if entry.log is not original.log or entry.time == original.time
            ]
            if copies:
                earlier.entries += process.entries[copies[-1] + 1 :]
                continue
        kept[process.member] = process
        yield process


def _split_at_restores(processes: Sequence[Process]) -> list[Cluster]:
    """Start a new cluster at each restore from a backup.

    A restored member starts in term 1. So does one that has lost its disk, but then the others keep their state.
    """
    new_cluster = partial(Cluster, processes[0].cluster, processes[0].logger, processes[0].is_configured)
    clusters = [new_cluster()]
    for index, process in enumerate(processes):
        had_terms = any(
            (entry.term or 0) > 1 for earlier in clusters[-1].members.get(process.member, ()) for entry in earlier.entries
        )
        if had_terms and _is_new(process) and not _have_others_kept_state(process, clusters[-1], processes[index + 1 :]):
            clusters.append(new_cluster())
        clusters[-1].members[process.member].append(process)
    return clusters


def _is_new(process: Process) -> bool:
    return process.start is not None and process.start.term in (0, 1)


def _have_others_kept_state(process: Process, cluster: Cluster, later: Sequence[Process]) -> bool:
    """Whether another member has kept its state while this process starts from scratch."""
    began = process.entries[0].time
    for member, processes in cluster.members.items():
        next_ = next((other for other in later if other.member == member), None)
        if next_ is not None and not _is_new(next_) and member != process.member:
            return True
        is_restored = next_ is not None and next_.entries[0].time < began + RESTORE_S
        if member != process.member and not is_restored and processes[-1].entries[-1].time > began:
            return True
    # If its first new term is as high as its old ones, it has met such a member, whose log is missing.
    highest = max(entry.term or 0 for earlier in cluster.members[process.member] for entry in earlier.entries)
    return next((entry.term or 0 for entry in process.entries if (entry.term or 0) > 1), 0) >= highest > 2
