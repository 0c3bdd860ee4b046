"""Decides where the members of etcd run, and which of them each API server uses."""

from collections.abc import Sequence

from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.outages.inputs.flags import ALL_MEMBERS, Flags
from kubeproof.conformance.outages.inputs.merging.machines import Inventory
from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST, is_name, parse_host, parse_hosts, split_address
from kubeproof.conformance.outages.inputs.readers.facts import Facts, Machine, Value
from kubeproof.conformance.outages.inputs.readers.texts import has_variable
from kubeproof.conformance.outages.inputs.records import ETCD, Setting
from kubeproof.impl.control_plane.cluster import API_SERVER

ANY_ADDRESS = ("0.0.0.0", "::")


def place_members(inventory: Inventory, given: Description, facts: Facts, etcd_servers: Sequence[Setting]) -> None:
    """Put the members on machines. `etcd_servers` has that flag of each API server. Raises InvalidKey."""
    hosts = {host: flag.source for flag in etcd_servers if flag.text != ALL_MEMBERS for host in parse_hosts(flag.text)}
    used = [Machine("", source, addresses=[host]) for host, source in hosts.items() if host != LOCALHOST]
    if given.etcd not in (None, "stacked"):
        for machine in inventory.list_running(ETCD):
            machine.runs.remove(ETCD)
    elif not given.machines and not inventory.list_running(ETCD):
        is_stacked = (
            given.etcd or facts.has_local_etcd or LOCALHOST in hosts or "etcd-servers" in given.flags.get("kube-apiserver", {})
        )
        if used and not is_stacked:
            _add_external(inventory, facts, [member for member in facts.members if member.runs] or used)
        else:
            for machine in inventory.list_running(API_SERVER):
                machine.runs.add(ETCD)
            if facts.running and not (is_stacked or given.zones or facts.members):
                facts.add_gap(ETCD, "where etcd runs, which is taken as stacked (add the pods of kube-system, or write `etcd`)")
    inventory.add_given_members()
    if facts.members and given.etcd == "managed":
        facts.add_gap("members", f"the member list at {facts.members[0].source}, since etcd is `managed`")
    elif facts.members:
        _apply_member_list(inventory, facts)
    elif not given.machines:
        _check_initial_clusters(inventory, facts)
    # Fewer addresses than members may be those of a balancer.
    if len(used) == len(inventory.list_running(ETCD)):
        inventory.resolve(used, ETCD)


def _add_external(inventory: Inventory, facts: Facts, members: Sequence[Machine]) -> None:
    advice = "write `etcd: {external: {ZONE: MEMBERS}}`"
    if len(members) == 1 and has_variable(members[0].addresses[0]):
        facts.add_gap(ETCD, f"the members of etcd at {members[0].source}, which are a variable, and taken as 3 ({advice})")
        members = [Machine("", members[0].source)] * 3
    for member in members:
        if machine := inventory.identify(member):
            machine.runs.add(ETCD)
            continue
        inventory.add(member, ETCD, {ETCD})
        if inventory.has_zones:
            facts.add_gap(ETCD, f"the zones of the external etcd ({advice})")


def _apply_member_list(inventory: Inventory, facts: Facts) -> None:
    """Let exactly the members of the list vote."""
    members = sorted(facts.members, key=lambda member: (not member.runs, bool(member.down)))
    machines = inventory.resolve(members, ETCD)
    unlisted = inventory.list_running(ETCD)
    for machine in unlisted:
        machine.runs.remove(ETCD)
    for member, known in zip(members, machines, strict=True):
        if not member.runs:
            facts.assumptions.append(f"the learner at {member.source} has no vote, and serves no API server")
            continue
        if known is None or ETCD in known.runs:
            machine = inventory.add(member, ETCD, set())
        else:
            machine = known
        if machine not in unlisted and not member.down:
            facts.add_gap("members", f"whether the member at {member.source} runs, and where (write `etcd` or `machines`)")
        machine.runs.add(ETCD)
        machine.down |= member.down


def _check_initial_clusters(inventory: Inventory, facts: Facts) -> None:
    """Note the signs that the pods are not the members. That flag has those of the time at which a member joined."""
    advice = "add `etcdctl member list`"
    founders = []
    for flag_set in facts.flag_sets:
        flag = flag_set.flags.get("initial-cluster")
        if flag is None:
            continue
        peers = dict(entry.partition("=")[::2] for entry in flag.text.split(","))
        machines = [inventory.find(name, parse_host(url)) for name, url in peers.items()]
        has_stranger = bool(flag_set.machine) and not all(machine and ETCD in machine.runs for machine in machines)
        if has_stranger or len(peers) > len(inventory.list_running(ETCD)):
            facts.add_gap("members", f"whether all in initial-cluster at {flag.source} are still members ({advice})")
        if len(peers) == 1 and flag_set.machine:
            founders.append(flag.source)
    if len(founders) > 1:
        facts.add_gap("members", f"whether the members at {founders[0]} and {founders[1]} form one cluster ({advice})")


def resolve_members(
    inventory: Inventory, facts: Facts, server: Machine, flag: Setting, of_etcd: dict[str, Flags]
) -> Value | None:
    """Return the members that an API server names in etcd-servers. `of_etcd` has the flags of each member."""
    if flag.text == ALL_MEMBERS:
        return Value([*of_etcd], flag.source)
    names = []
    is_resolved = True
    for url in flag.text.strip(", ").split(","):
        host, port = split_address(url)
        machine = server if host == LOCALHOST else inventory.find(host)
        if machine is None:
            is_resolved = False
            label = host if is_name(host) else "an address"
            facts.add_gap(
                "etcd-servers", f"{label} in etcd-servers at {flag.source}, which is no known member (write `machines`)"
            )
        elif ETCD in machine.runs:
            names.append(machine.name)
            if not _listens(of_etcd[machine.name], host, port):
                facts.add_gap("etcd-servers", f"etcd-servers at {flag.source}, where the member {machine.name} does not listen")
    return Value([*dict.fromkeys(names)], flag.source) if is_resolved else None


def _listens(flags: Flags, host: str, port: str) -> bool:
    if "listen-client-urls" not in flags:
        return True
    for own_host, own_port in map(split_address, flags["listen-client-urls"].text.split(",")):
        if own_port == port and (own_host in ANY_ADDRESS or (own_host == LOCALHOST) == (host == LOCALHOST)):
            return True
    return False
