"""Chooses the member list of etcd that is about the user's cluster.

A repository may have notes with the output of `etcdctl member list` from another cluster. Such a list would replace the members,
and so decide a verdict. Hence a list counts only if one of its members is a machine that another file names. A file that the
user has named also counts if nothing could contradict it, as when the members are only counted in `zones`.
"""

import re
from collections.abc import Iterator

from kubeproof.conformance.outages.inputs.description import Description, ExternalEtcd
from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST, is_ip, is_name, parse_host, parse_hosts
from kubeproof.conformance.outages.inputs.readers.facts import Facts, Machine
from kubeproof.conformance.outages.inputs.readers.members import note_several_lists
from kubeproof.conformance.outages.inputs.records import ETCD, KUBELET

Names = frozenset[str]
"""The name and the addresses of one machine."""


def choose_member_list(given: Description, facts: Facts) -> None:
    """Set the `members` of the facts. Any list that is not used is a gap."""
    if not facts.member_lists:
        return
    known = [*filter(None, _list_known(given, facts))]
    is_open = not any(map(_has_ip, known)) or _has_anonymous_members(given)
    for members, is_named in facts.member_lists:
        source = members[0].source
        is_matched = any(_is_same(_collect(member.name, *member.addresses), names) for member in members for names in known)
        if not (is_matched or (is_named and is_open)):
            advice = "if it is about this cluster, write `machines` with their `addresses`"
            if is_open:
                advice = "if it is about this cluster, name its file in `from`"
            facts.add_gap("members", f"the member list at {source}, which matches no known machine ({advice})", source)
            continue
        if facts.members and _summarize(facts.members) != _summarize(members):
            note_several_lists(facts, source)
        facts.members = members


def _list_known(given: Description, facts: Facts) -> Iterator[Names]:
    """Yield the machines that other files name, and that may have a member."""
    for name, described in given.machines.items():
        if described.runs != [KUBELET]:
            yield _collect(name, *map(parse_host, described.addresses))
    for machine in (*facts.running.values(), *facts.configured):
        if machine.runs != {KUBELET}:
            yield _collect(machine.name, *machine.addresses)
    for balancer in facts.balancers:
        yield from (_collect(backend.name, *backend.addresses) for backend in balancer.backends)
    for flag_set in facts.flag_sets:
        if servers := flag_set.flags.get("etcd-servers"):
            yield from map(_collect, parse_hosts(servers.text))


def _has_anonymous_members(given: Description) -> bool:
    """Whether the description has members of which no other file can tell the addresses."""
    if isinstance(given.etcd, ExternalEtcd):
        return True
    return any(machine.runs == [ETCD] and not machine.addresses for machine in given.machines.values())


def _collect(*names: str) -> Names:
    """Return names without their domains, and without the id that k3s appends to that of a member."""
    usable = [name.lower() for name in names if is_name(name) and name != LOCALHOST]
    return frozenset(name if is_ip(name) else re.sub(r"-[0-9a-f]{8}$", "", name.partition(".")[0]) for name in usable)


def _has_ip(names: Names) -> bool:
    return any(map(is_ip, names))


def _is_same(first: Names, second: Names) -> bool:
    """A name such as master-1 is only a label, and cannot overrule an address."""
    shared = first & second
    return _has_ip(shared) if _has_ip(first) and _has_ip(second) else bool(shared)


def _summarize(members: list[Machine]) -> set[tuple[str, bool]]:
    return {(member.name, ETCD in member.runs) for member in members}
