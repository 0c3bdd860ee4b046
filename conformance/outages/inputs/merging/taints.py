"""Decides which taints each node has, if no dump shows them.

The file of one control-plane node stands for those that were not given, as it does for flags. Workers usually differ from each
other, so their taints count only if a file names its machine.
"""

from collections.abc import Sequence

from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.outages.inputs.merging.machines import Inventory
from kubeproof.conformance.outages.inputs.readers.facts import TAINTS, Facts, Registration, Tree, Value
from kubeproof.conformance.outages.inputs.records import KUBELET
from kubeproof.impl.control_plane.cluster import API_SERVER

SCHEDULABLE = "schedulable-control-plane"
ADVICE = "add your Nodes to `from`; or write the `taints` of `machines`, and `ignore: [taints]`"


def merge_taints(tree: Tree, inventory: Inventory, facts: Facts, given: Description) -> None:
    """Add the key `taints` to the machines of a long form."""
    if facts.nodes:
        facts.gaps.pop(TAINTS, None)
        return
    by_machine: dict[str, list[Registration]] = {}
    of_servers = []
    for registration in facts.registrations:
        machine = inventory.identify(registration.machine)
        if API_SERVER in registration.machine.runs:
            of_servers.append(registration)
        elif machine is None:
            if registration.taints:
                facts.add_gap(TAINTS, f"which nodes have the taint at {registration.source} ({ADVICE})")
            continue
        by_machine.setdefault(machine.name if machine else "", []).append(registration)
    if given.schedulable_control_plane is None and (first := _agree_on_default(facts, of_servers)):
        tree[SCHEDULABLE] = Value(True, first.source)
    for machine in inventory.list_running(KUBELET):
        keys = tree["machines"][machine.name]
        if machine.name in given.machines and given.machines[machine.name].taints:
            keys[TAINTS] = Value(given.machines[machine.name].taints, machine.source)
            continue
        own = by_machine.get(machine.name, [])
        if API_SERVER in machine.runs:
            if given.schedulable_control_plane:
                continue
            own = [*own, *by_machine.get("", ())] if own else of_servers
        if other := next((registration for registration in own if registration.taints != own[0].taints), None):
            _report_difference(facts, own[0], other)
        elif own and own[0].taints:
            keys[TAINTS] = Value(sorted(own[0].taints), own[0].source)


def _agree_on_default(facts: Facts, of_servers: Sequence[Registration]) -> Registration | None:
    """Return the first file if all replace the usual taint of control-plane nodes."""
    replacing = [registration for registration in of_servers if registration.replaces_default]
    keeping = [registration for registration in of_servers if not registration.replaces_default]
    if replacing and keeping:
        _report_difference(facts, replacing[0], keeping[0])
        return None
    return next(iter(replacing), None)


def _report_difference(facts: Facts, one: Registration, other: Registration) -> None:
    facts.add_gap(TAINTS, f"which nodes have the taints of {one.source}, and which those of {other.source} ({ADVICE})")
