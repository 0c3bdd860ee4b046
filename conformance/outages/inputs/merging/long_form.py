"""Builds the long form of a description, which names each machine and process, and the origin of each value.

When several files describe the same thing, they are combined by these rules:

- Machines come from the first of these that is given: `machines`, a dump, `zones`, or the installer's files. If there is none,
  three or more servers of a redundant balancer are the nodes, provided that a file says where etcd runs. Anything else is a
  guess and a gap: one node for each server or each member of etcd, or else three nodes. A file of k3s without a datastore stands
  for one node.
- Addresses are not part of `zones`. So its first machine gets the first address in the balancer's list, its second machine the
  second, and so on.
- Flags in a description override those in other files, and a patch overrides its base. Different nodes may have different
  flags, but two files must not disagree about one process.
- The endpoint in a description adds to the one in the files. For example, `endpoint: vip` keeps the timers that were read from
  kube-vip's file. An endpoint of another kind replaces them.
- HAProxy with keepalived is assumed to run on keepalived's unicast peers. Without those it runs on the control-plane nodes, or
  on two machines of its own if it needs the same port as the API server. HAProxy without keepalived never fails, unless it has
  the address of a node or is given `machines`.
"""

from collections.abc import Iterable, Sequence
from math import ceil
from typing import Any

from msgspec import structs

from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.outages.inputs.flags import LIVENESS, Flags
from kubeproof.conformance.outages.inputs.merging.clients import merge_clients
from kubeproof.conformance.outages.inputs.merging.endpoints import choose_endpoint, overlay
from kubeproof.conformance.outages.inputs.merging.health_checks import choose_default_checks, note_failing_checks
from kubeproof.conformance.outages.inputs.merging.idle_keys import reject_idle_keys, reject_idle_paths
from kubeproof.conformance.outages.inputs.merging.machines import Inventory
from kubeproof.conformance.outages.inputs.merging.member_lists import choose_member_list
from kubeproof.conformance.outages.inputs.merging.members import place_members, resolve_members
from kubeproof.conformance.outages.inputs.merging.processes import FlagTable, require_distinct_flags
from kubeproof.conformance.outages.inputs.merging.taints import SCHEDULABLE, merge_taints
from kubeproof.conformance.outages.inputs.merging.versions import find_reported_version, merge_versions
from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST, is_name, parse_host
from kubeproof.conformance.outages.inputs.readers.facts import (
    MACHINE_ZONES,
    TAINTS,
    ZONE_LABELS,
    Facts,
    Machine,
    PatchScope,
    Switch,
    Tree,
    Value,
    add_source,
    strip_sources,
)
from kubeproof.conformance.outages.inputs.readers.talos import KUBE_PRISM
from kubeproof.conformance.outages.inputs.readers.texts import Field, has_variable
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, ETCD, KUBELET, SERVING, Source
from kubeproof.conformance.outages.inputs.versions import Version, parse_version
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import reject_key
from kubeproof.impl.control_plane.cluster import API_SERVER

PROCESSES = (ETCD, *SERVING, KUBELET)
AGENT_PROXY = add_source(
    {"kind": "local", "closes-connections": True}, Source("pkg/agent/loadbalancer/servers.go of k3s", default_of="k3s and RKE2")
)
NODE_ENDPOINTS = {"k3s": AGENT_PROXY, "rke2": AGENT_PROXY, "talos": KUBE_PRISM}
REWRITTEN = ("zones", "machines", "flags", "etcd", "unread")
"""The keys of a description that are not copied as they are."""


def build_long_form(given: Description, written: Field, facts: Facts, release: str | None) -> Tree:
    """Merge a description with the facts, to which it adds its gaps. Raises InvalidKey and InvalidInput."""
    require_distinct_flags(given)
    stated = {key: _locate(inner) for key, inner in written.iter_members() if key not in REWRITTEN}
    # Only for `node-endpoint` does null differ from no key: it overrides the proxy of a distribution.
    stated = {key: inner for key, inner in stated.items() if strip_sources(inner) is not None or key == "node-endpoint"}
    if release:
        stated["release"] = Value(release, Source("--release"))
    tree = facts.keys | stated
    if facts.nodes and SCHEDULABLE not in stated:
        tree.pop(SCHEDULABLE, None)
    if given.etcd or given.machines:
        facts.gaps.pop(ETCD, None)
        tree.pop(ETCD, None)
    if given.etcd == "managed":
        tree[ETCD] = _locate(written.get(ETCD))
    elif ETCD in tree:
        given = structs.replace(given, etcd="managed")
    if "release" not in stated and (reported := find_reported_version(facts)):
        tree["release"] = reported
    version = _choose_version(tree, stated, facts)
    choose_member_list(given, facts)
    inventory = Inventory(given, written, facts)
    table = FlagTable(inventory, given, written, facts, version)
    servers = [table.collect(machine, API_SERVER) for machine in inventory.list_running(API_SERVER)]
    table.check_servers(servers)
    table.check_advertised(inventory.list_running(API_SERVER))
    place_members(inventory, given, facts, [flags["etcd-servers"] for flags in servers if "etcd-servers" in flags])
    tree[ENDPOINT] = choose_endpoint(inventory, facts, _expand_kind(stated.get(ENDPOINT)), given.ignore)
    _choose_node_endpoint(tree, stated, facts, version)
    tree["machines"] = {
        name: _describe_machine(machine) | _describe_processes(machine, inventory, table, facts, given)
        for name, machine in inventory.machines.items()
    }
    merge_taints(tree, inventory, facts, given)
    _note_disagreements(tree, stated, facts)
    if SCHEDULABLE in tree and SCHEDULABLE not in stated:
        _note_partial_scheduling(inventory, facts)
    if "node-endpoint" not in stated:
        _note_partial_prism(inventory, facts)
    if given.zones or given.machines or facts.nodes:  # These take the place of the zones that an installer's file mentions.
        facts.gaps.pop(MACHINE_ZONES, None)
    else:
        _note_unplaced_zones(inventory, facts)
        if given.failures is None or {"zone_loss", "partition"} & {*given.failures}:
            _note_crowded_domains(inventory, facts)
    tree["versions"] = merge_versions(inventory, facts, stated, version)
    merge_clients(tree, inventory, facts)
    reject_idle_keys(given, written, tree)
    reject_idle_paths(given, written, facts)
    note_failing_checks(facts, tree, stated, servers, version.distribution)
    choose_default_checks(facts, tree, servers)
    _hoist_common(tree)
    for name, texts in given.unread.items():
        facts.gaps.setdefault(name, dict.fromkeys(texts))
    return tree


def _note_unplaced_zones(inventory: Inventory, facts: Facts) -> None:
    """The failure of a cluster's only zone is not tried. So the labels matter only if there may be several zones."""
    zones = {machine.zone for machine in inventory.machines.values() if machine.zone} | facts.unplaced_zones.keys()
    for zone, source in facts.unplaced_zones.items():
        if len(zones) > 1 or has_variable(zone):
            facts.add_gap(ZONE_LABELS, f"which machines have the zone at {source} (write `zones` or `machines`)")


def _note_crowded_domains(inventory: Inventory, facts: Facts) -> None:
    """KubeadmControlPlane spreads its machines evenly. Note if the fullest domain has more than the cluster can lose."""
    servers = inventory.list_running(API_SERVER)
    is_stacked = any(ETCD in machine.runs for machine in servers)
    spare = (len(servers) - 1) // 2 if is_stacked else len(servers) - 1
    for eligible, source in facts.failure_domains:
        fullest = ceil(len(servers) / max(eligible, 1))
        if fullest > max(spare, 1):  # The loss of a single machine is tried anyway.
            share = f"{fullest} of the {len(servers)} control-plane nodes"
            facts.add_gap(ZONE_LABELS, f"the loss of a failure domain at {source}, which may have {share} (write `zones`)")


def _note_disagreements(tree: Tree, stated: Tree, facts: Facts) -> None:
    """Documents of Talos that disagree may be for different machines, or be applied in either order."""
    for key, switches in facts.switches.items():
        on, off = (switches.get(Switch(max(switches).is_patch, is_on)) for is_on in (True, False))
        if on and off and key in tree and key not in stated:
            name, subject = (TAINTS, "scheduling on control-plane nodes") if key == SCHEDULABLE else ("patches", "KubePrism")
            facts.add_gap(name, f"{subject}, which is on at {on} and off at {off} (write `{key}`)")


def _note_partial_scheduling(inventory: Inventory, facts: Facts) -> None:
    """A patch of Talos for some nodes is read as if it were for all, which is right only if each control-plane node has one."""
    patches = facts.partial_patches.get(SCHEDULABLE, [])
    if _reach_all(patches, inventory.list_running(API_SERVER), inventory):
        return
    for patch in patches:
        nodes = "a single node" if patch.node else "only the workers"
        subject = f"scheduling on control-plane nodes, which {patch.source} sets for {nodes}"
        facts.add_gap(TAINTS, f"{subject} (add your Nodes to `from`, or write `{SCHEDULABLE}`)")


def _note_partial_prism(inventory: Inventory, facts: Facts) -> None:
    """A patch of KubePrism for some nodes is right for all if each node has one, or if it only repeats every base."""
    switches = facts.switches.get("node-endpoint", {})
    bases = {switch.is_on for switch in switches if not switch.is_patch}
    patched = {switch.is_on for switch in switches if switch.is_patch}
    if patched and patched == bases:
        return
    patches = facts.partial_patches.get("node-endpoint", [])
    if _reach_all(patches, inventory.machines.values(), inventory):
        return
    for patch in patches:
        if patch.node or False in patched:  # If one group turns KubePrism on, the other has it by default.
            nodes = "a single node" if patch.node else "only one group of nodes"
            facts.add_gap("patches", f"KubePrism, which {patch.source} sets for {nodes} (write `node-endpoint`)")


def _reach_all(patches: Sequence[PatchScope], needed: Iterable[Machine], inventory: Inventory) -> bool:
    """Whether it is certain that each of the needed machines gets one of the patches.

    A patch reaches the machines of its group, or the one machine that its hostname and addresses match. Machines that were only
    counted match nothing, so they are reached only if the patches name as many hosts as the cluster has machines. Addresses do
    not add to that number, since one machine may have several.
    """
    groups = {patch.group for patch in patches}
    nodes = [patch.node for patch in patches if patch.node]
    reached = set()
    for node in nodes:
        matches = {machine.name for machine in map(inventory.find, (node.name, *node.addresses)) if machine}
        if len(matches) == 1:
            reached |= matches
    hosts = {node.name.lower().partition(".")[0] for node in nodes if is_name(node.name)}
    has_enough_hosts = bool(nodes) and max(len(hosts), 1) >= len(inventory.machines)
    for machine in needed:
        group = "controlPlane" if API_SERVER in machine.runs else "worker"
        if not (group in groups or machine.name in reached or (has_enough_hosts and inventory.is_unidentified(machine))):
            return False
    return True


def _locate(field: Field) -> Any:
    if field.list_keys():
        return {key: _locate(field.get(key)) for key in field.list_keys()}
    return {} if field.value == {} else Value(field.value, field.source)


def _expand_kind(endpoint: Tree | Value | None) -> Tree | None:
    return {"kind": endpoint} if isinstance(endpoint, Value) else endpoint


def _choose_version(tree: Tree, stated: Tree, facts: Facts) -> Version:
    """Return the version. Its suffix names the distribution, also if `release` overrides its number."""
    for release in (facts.keys.get("release"), stated.get("release")):
        for name in ("k3s", "rke2"):
            if release and f"+{name}" in str(release.content) and "distribution" not in stated:
                tree["distribution"] = Value(name, release.source)
    distribution = tree["distribution"].content if "distribution" in tree else None
    try:
        return parse_version(tree["release"].content if "release" in tree else None, distribution)
    except InvalidInput as error:
        if "release" in stated:
            raise reject_key(("release",), error.gist) from None
        facts.add_gap("release", f"Kubernetes {tree.pop('release').content} (name your version with --release)")
        return parse_version(None, distribution)


def _choose_node_endpoint(tree: Tree, stated: Tree, facts: Facts, version: Version) -> None:
    found = facts.keys.get("node-endpoint", NODE_ENDPOINTS.get(version.distribution))
    own = stated.get("node-endpoint")
    if isinstance(own, Value) and own.content is None:
        return
    if (keys := _expand_kind(own)) is not None:
        tree["node-endpoint"] = overlay(facts, found if isinstance(found, dict) else None, keys)
    elif "used-by" in tree[ENDPOINT]:
        tree.pop("node-endpoint", None)
    elif found:
        tree["node-endpoint"] = found


def _describe_machine(machine: Machine) -> Tree:
    keys = {
        "zone": machine.zone,
        "addresses": [address for address in dict.fromkeys(machine.addresses) if is_name(address) and address != machine.name],
        "unreachable": machine.is_unreachable,
    }
    tree: Tree = {"runs": Value([component for component in PROCESSES if component in machine.runs], machine.source)}
    tree |= {key: Value(content, machine.source) for key, content in keys.items() if content}
    if keys["addresses"] and machine.address_source:
        tree["addresses"] = Value(keys["addresses"], machine.address_source)
    if down := {component: symptom for component, symptom in machine.down.items() if component in (*machine.runs, ENDPOINT)}:
        tree["down"] = down
    return tree


def _describe_processes(machine: Machine, inventory: Inventory, table: FlagTable, facts: Facts, given: Description) -> Tree:
    tree: Tree = {"uses": {}, "flags": {}}
    if machine.name in given.machines:
        tree["uses"] = add_source(given.machines[machine.name].uses, machine.source)
    for component in PROCESSES:
        if component not in machine.runs:
            continue
        flags = table.collect(machine, component)
        if component == API_SERVER:
            if liveness := flags.pop(LIVENESS, None):
                tree[LIVENESS] = Value(*liveness)
            addresses = flags.pop("etcd-servers", None)
            if addresses and given.etcd != "managed" and component not in tree["uses"]:
                of_etcd: dict[str, Flags] = {member.name: table.collect(member, ETCD) for member in inventory.list_running(ETCD)}
                if members := resolve_members(inventory, facts, machine, addresses, of_etcd):
                    tree["uses"][component] = members
        if component in ELECTED and "master" in flags:
            host = parse_host(flags["master"].text)
            server = machine if host == LOCALHOST else inventory.find(host)
            if server and API_SERVER in server.runs:
                tree["uses"].setdefault(component, Value([server.name], flags.pop("master").source))
        tree["flags"][component] = {name: Value(*flag) for name, flag in table.keep_modelled(component, flags).items()}
    return tree


def _hoist_common(tree: Tree) -> None:
    """Write a flag once if all processes of its component have it from the same place, and omit what is empty."""
    machines = tree["machines"].values()
    for component in PROCESSES:
        copies = [machine["flags"][component] for machine in machines if component in machine["flags"]]
        for name, value in [*copies[0].items()] if copies else []:
            if all(flags.get(name) == value for flags in copies):
                tree.setdefault("flags", {}).setdefault(component, {})[name] = value
                for flags in copies:
                    del flags[name]
    for machine in machines:
        machine["flags"] = {component: flags for component, flags in machine["flags"].items() if flags}
        for key in ("uses", "flags"):
            if not strip_sources(machine[key]):
                del machine[key]
