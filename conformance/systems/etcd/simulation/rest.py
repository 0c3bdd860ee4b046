"""The convergence checks at the end of a simulation of etcd, after all faults and requests have stopped.

No member may have panicked. All must have the same contents, and a membership that agrees with Raft's. All leased keys must
have expired, and all requests for watch progress must have a response. Unlike the checks of the clients' history, these look
inside the members.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.etcd.simulation.watchers import Watcher
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.etcd.member import Member
from kubeproof.impl.store import KeyValue

Problem = tuple[str, str]
"""The id of a violated property, and the reason."""


def find_panics(processes: Sequence[EtcdProcess]) -> Iterator[Problem]:
    """Yield a problem for each member that has panicked."""
    for process in processes:
        if process.panics:
            yield "members_run", f"{process.name} has crashed: {process.panics[0]}"


def check_convergence(processes: Sequence[EtcdProcess], watchers: Sequence[Watcher]) -> Iterator[Problem]:
    """Yield the problems in the final states of the members and the watchers."""
    members = {process.name: process.member for process in processes if process.member}
    first, *others = members
    for name in others:
        if _read_content(members[name]) != _read_content(members[first]):
            yield "members_agree", f"{name} has another content than {first}"
    for name, member in members.items():
        if (listed := member.server.cluster.conf_state()) != (counted := member.node.raft.tracker.conf_state()):
            yield "members_agree", f"{name} lists the voters {listed.voters}, but Raft counts {counted.voters}"
        if kept := [pair.key.decode() for pair in _read_content(member)[1] if pair.lease]:
            yield "leases_end", f"{name} still has the key {kept[0]}, whose lease has expired"
    revision = members[first].server.kv.store.revision
    for number, watcher in enumerate(watchers):
        if watcher.is_progress_overdue(revision):
            yield "progress_reported", f"watcher-{number} has requested progress, and got no response"


def _read_content(member: Member) -> tuple[int, list[KeyValue]]:
    store = member.server.kv.store
    return store.revision, store.range(b"\0", b"", 0).kvs
