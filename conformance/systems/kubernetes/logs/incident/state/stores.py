"""Sorts the lines of Raft's members by member, and the members by the store that they are meant to form.

The checks of safety keep apart whatever has another id (readers/components/members.py). An administrator thinks of cp-2 as one
member, even if it was replaced or restored under a new id, and of one etcd, even if it has split. So a member here is a name,
and a store has all members that know of each other. A rotated log has no election and often no id, but still belongs to one.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from operator import attrgetter

from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import COLLECTION_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.views import View, follow_member
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.levels import KUBERNETES
from kubeproof.conformance.systems.kubernetes.logs.readers.components.members import LEASE_KINDS, Cluster
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import (
    APPLIES_SLOWLY,
    ETCD,
    FAILS_TO_START,
    SYNCS_SLOWLY,
    Kind,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.raft import find_leader_witnesses
from kubeproof.conformance.systems.kubernetes.logs.readers.components.temporary import find_temporary

USUAL_VOTERS = 3
"""Unless a line lists the voters, a store is assumed to have at least this many, so that no single log speaks for it."""
_NAMING_PEERS = (Kind.UNREACHABLE, Kind.REACHABLE, Kind.PROBE_FAILS, Kind.FOREIGN, Kind.KNOWS, Kind.LOSES, Kind.VOTE)
_KINDS_OF_MEMBERS = frozenset((*_NAMING_PEERS, Kind.NAME, Kind.DISARMS))
_HINTS_OF_MEMBERS = (ETCD, APPLIES_SLOWLY, SYNCS_SLOWLY)


@dataclass(slots=True, eq=False)
class Member:
    """A member that has a log, with its lines and its views in the order of time."""

    name: str
    ids: set[str]
    lines: list[Entry]
    clusters: list[Cluster]
    views: list[View] = field(default_factory=list)

    def select(self, *kinds: Kind) -> list[Entry]:
        """Return its lines of some kinds."""
        return [line for line in self.lines if line.kind in kinds]

    def list_peers(self) -> set[str]:
        """Return the ids that it has named."""
        named = {line.other for line in self.select(*_NAMING_PEERS) if line.other}
        return named.union(*(read_ids(line.other) for line in self.select(Kind.VOTERS)))


class Store:
    """The members of one etcd, or of one cluster of hashicorp/raft. Its name is empty if it is the only etcd."""

    def __init__(self, name: str, members: list[Member]) -> None:
        self.name = name
        self.members = members
        self.end = max(member.views[-1].period.end for member in members)
        self._names = {id_: member.name for member in members for id_ in member.ids}
        self._mentioned = len({self.name_member(id_) for member in members for id_ in member.ids | member.list_peers()})
        self.witnesses = [member for member in members if member.ids or member.list_peers()]
        """The members whose logs show that they belong to it. A rotated log of the etcd for Events looks like any other."""
        self._forced = [line for member in members for line in member.select(Kind.FORCED)]
        self._configurations = {member: member.select(Kind.VOTERS) for member in members}

    def has_forced_start(self, before: float) -> bool:
        """Whether a member has been started with --force-new-cluster."""
        return any(line.time <= before for line in self._forced)

    def name_member(self, id_: str) -> str:
        """Return how messages refer to a member, which may have no log."""
        return self._names.get(id_, f"member {id_}")

    def count_voters(self, member: Member, time: float) -> int:
        """Return how many voters a member knows of at a time."""
        for line in reversed(self._configurations[member]):
            if line.time <= time and (voters := read_ids(line.other.partition("learners")[0])):
                return len(voters)
        return max(USUAL_VOTERS, self._mentioned, len(self.members))


def read_ids(configuration: str) -> set[str]:
    """Return the ids in a configuration of Raft. It has them as decimal numbers, and all other lines as hexadecimal ones."""
    return {f"{int(number):x}" for number in re.findall(r"\d+", configuration)}


def find_stores(logs: Sequence[Log], clusters: Sequence[Cluster], names: Mapping[Entry, str]) -> list[Store]:
    """Return the stores in some logs. `names` tell who has logged each line."""
    members = _collect_members(logs, clusters, names)
    for member in members:
        leaders = {witness.term: witness.leader for cluster in member.clusters for witness in find_leader_witnesses(cluster)}
        member.views = follow_member(member.name, member.lines, leaders)
    groups = [*map(_drop_fragments, _group_members(members))]
    stores = []
    for group in groups:
        is_only_etcd = len(groups) == 1 and not _get_logger(group)
        title = f"the Raft cluster ({', '.join(sorted(member.name for member in group))})"
        stores.append(Store("" if is_only_etcd else title, group))
    return stores


def _collect_members(logs: Sequence[Log], clusters: Sequence[Cluster], names: Mapping[Entry, str]) -> list[Member]:
    raft_logs = [log for log in logs if log.program == ETCD or any(map(_is_of_a_member, log.lines))]
    known = {log.name for log in raft_logs}
    attributed = [pair for log in logs if log.name in known for pair in _attribute_lines(log)]
    attributed.sort(key=lambda pair: pair[1].time)
    # A file without an id, such as that of a failed start, belongs to the member of its rotated files.
    ids = {line.log.name: id_ for id_, line in reversed(attributed) if id_}
    parts: dict[tuple[str, str], list[Entry]] = defaultdict(list)
    for logged, line in attributed:
        id_ = ids[line.log.name] = logged or ids.get(line.log.name, "")
        parts[id_, "" if id_ else line.log.name].append(line)

    members: dict[str, Member] = {}
    for (id_, _), lines in parts.items():
        own = [cluster for cluster in clusters if id_ in cluster.members]
        name = own[0].name_member(id_) if own else names[lines[0]]
        if name in members and members[name].lines[-1].time > lines[0].time:
            name = f"{name} ({id_ or lines[0].log.path})"  # Two stores on the same machines may use the same names.
        member = members.setdefault(name, Member(name, set(), [], []))
        member.ids |= {id_} - {""}
        member.lines += lines
        member.clusters += own
    return sorted(members.values(), key=attrgetter("name"))


def _is_of_a_member(line: Entry) -> bool:
    return bool(line.member) or line.kind in _KINDS_OF_MEMBERS or line.hint in _HINTS_OF_MEMBERS


def _attribute_lines(log: Log) -> Iterator[tuple[str, Entry]]:
    """Yield each line with the id of its member, which is the last one named. The first lines of a start wait for the next."""
    temporary = find_temporary(log)
    is_temporary = False
    checked = set(log.entries) if temporary else set()
    waiting: list[Entry] = []
    id_ = ""
    for line in log.lines:
        if line in checked:
            is_temporary = line in temporary
        if is_temporary or line.kind in LEASE_KINDS or line.hint == KUBERNETES:
            continue
        id_ = line.member or id_
        waiting.append(line)
        if line.member or (id_ and waiting[0].kind is not Kind.NAME):
            yield from ((id_, each) for each in waiting)
            waiting = []
    yield from ((id_, each) for each in waiting)


def _group_members(members: Sequence[Member]) -> list[list[Member]]:
    """Group the members that share a cluster or name each other. Those of an unknown cluster join the first that fits."""
    connected: list[tuple[set[str], list[Member]]] = []
    for member in members:
        keys = {f"cluster {cluster.id}" for cluster in member.clusters} | member.ids | member.list_peers()
        group = [member]
        for other in [other for other in connected if other[0] & keys]:
            connected.remove(other)
            keys |= other[0]
            group = other[1] + group
        connected.append((keys, group))
    groups = [group for _, group in connected if _is_identified(group)]
    for group in [group for _, group in connected if group not in groups]:
        if fitting := next((other for other in groups if _may_join(group, other)), None):
            fitting += group
        else:
            groups.append(group)
    return groups


def _may_join(strangers: list[Member], group: list[Member]) -> bool:
    """Whether members of an unknown cluster fit a group. Ids that appear only long after its logs end may be of any other."""
    end = max(member.lines[-1].last_time for member in group)
    is_late = all(member.ids and member.lines[0].time > end + COLLECTION_S for member in strangers)
    return _get_logger(strangers) == _get_logger(group) and not is_late


def _drop_fragments(group: list[Member]) -> list[Member]:
    """With more logs than members, omit those without an id that a member's later file may continue. They are no members."""
    identified = [member for member in group if member.ids]
    mentioned = {id_ for member in group for id_ in member.ids | member.list_peers()}
    if not identified or len(group) <= max(USUAL_VOTERS, len(mentioned)):
        return group
    last_file = max(member.lines[-1].log.lines[0].time for member in identified)
    continued_until = min(last_file, *(member.lines[-1].time for member in identified))
    return [
        member
        for member in group
        if member.ids or member.lines[-1].time > continued_until or member.lines[-1].hint == FAILS_TO_START
    ]


def _is_identified(group: Sequence[Member]) -> bool:
    return any(cluster.is_identified for member in group for cluster in member.clusters)


def _get_logger(group: Sequence[Member]) -> str:
    return next((cluster.logger for member in group for cluster in member.clusters), "")
