"""What must be true of the members when all faults have ended and clients are calm. Each problem is a property with a reason."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.etcd.simulation.watchers import Watcher
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.etcd.member import Member
from kubeproof.impl.store import KeyValue

Problem = tuple[str, str]


def ended(processes: Sequence[EtcdProcess]) -> Iterator[Problem]:
    """The members that have ended by themselves."""
    for each in processes:
        if each.panics:
            yield "members_run", f"{each.name} has crashed: {each.panics[0]}"


def problems(processes: Sequence[EtcdProcess], watchers: Sequence[Watcher]) -> Iterator[Problem]:
    """What is wrong with what members have, and with what watchers were told."""
    members = {each.name: each.member for each in processes if each.member}
    first, *others = members
    for name in others:
        if _content(members[name]) != _content(members[first]):
            yield "members_agree", f"{name} has another content than {first}"
    for name, member in members.items():
        if (listed := member.server.cluster.conf_state()) != (counted := member.node.raft.tracker.conf_state()):
            yield "members_agree", f"{name} lists the voters {listed.voters}, but Raft counts {counted.voters}"
        if kept := [pair.key.decode() for pair in _content(member)[1] if pair.lease]:
            yield "leases_end", f"{name} still has the key {kept[0]}, whose lease has expired"
    revision = members[first].server.kv.store.revision
    for number, watcher in enumerate(watchers):
        if watcher.is_unanswered(revision):
            yield "progress_reported", f"watcher-{number} has requested progress, and got no response"


def _content(member: Member) -> tuple[int, list[KeyValue]]:
    store = member.server.kv.store
    return store.revision, store.range(b"\0", b"", 0).kvs
