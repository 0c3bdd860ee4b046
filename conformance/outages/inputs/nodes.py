"""Makes the Nodes of a cluster that has no dump, and says what the files leave open about them.

`pods-replaced` is `UNKNOWN` if the files do not say which nodes have a taint, or if they disagree. Each node is assumed to have
the labels that the pods select. If a file gives such a label to some nodes, that assumption is in doubt, so `pods-replaced` is
`UNKNOWN` too.
"""

from collections.abc import Sequence

from kubeproof.conformance.manifests.model.world.topology import iter_strings
from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.readers.facts import MACHINE_ZONES, Facts
from kubeproof.conformance.outages.inputs.readers.registration import TAINT
from kubeproof.conformance.outages.inputs.records import BUNDLED, ENDPOINT, KUBELET, Host
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import reject_key
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.inputs.applying.nodes import parse_size
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.fields import CONTROL_PLANE_ROLES
from kubeproof.conformance.systems.kubernetes.objects.references import Json

ROLE = CONTROL_PLANE_ROLES[0]
OF_RANCHER = ("k3s", "rke2")
"""Their servers have no taint unless `node-taint` gives them one, and the label of their role has the value `true`."""
PLACING = ("nodeSelector", "affinity", "topologySpreadConstraints")


def require_valid_nodes(given: Description) -> None:
    """Raise InvalidKey for a wrong size or taint in a description, even if it has no workload that would need them."""
    try:
        parse_size(given.node_size)
    except InvalidInput as error:
        raise reject_key(("node-size",), error.args[2]) from None
    for name in given.machines:
        _read_taints(given, name)


def replace_nodes(objects: Sequence[Json], given: Description, plane: Plane) -> tuple[Json, ...]:
    """Return the objects with a copy of the generated Node for each node of the plane. Raises InvalidKey."""
    model = next(value for value in objects if value["kind"] == "Node")
    nodes = []
    for host in plane.hosts:
        if not plane.get(host.name, KUBELET):
            continue
        node = copy_node(model, host)
        labels = node["metadata"]["labels"]
        taints = _read_taints(given, host.name)
        if any(plane.get(host.name, component) for component in BUNDLED):
            labels[ROLE] = "true" if plane.version.distribution in OF_RANCHER else ""
            if not _is_schedulable(given, plane) and all(taint["key"] != ROLE for taint in taints):
                taints.append({"key": ROLE, "effect": "NoSchedule"})
        else:
            for role in CONTROL_PLANE_ROLES:
                labels.pop(role, None)
        nodes.append(node | {"spec": {"taints": taints}} if taints else node)
    return (*nodes, *[value for value in objects if value["kind"] != "Node"])


def copy_node(model: Json, host: Host) -> Json:
    """Return a Node like another, with the name and the zone of a machine."""
    labels = {key: host.zone if key.endswith("/zone") else value for key, value in fields.labels(model).items()}
    return model | {"metadata": {"name": host.name, "labels": labels | {fields.HOSTNAME: host.name}}}


def _is_schedulable(given: Description, plane: Plane) -> bool:
    if given.schedulable_control_plane is not None:
        return given.schedulable_control_plane
    return plane.version.distribution in OF_RANCHER or not plane.workers


def _read_taints(given: Description, name: str) -> list[Json]:
    taints = []
    for text in given.machines[name].taints:
        found = TAINT.fullmatch(text)
        if not found:
            raise reject_key(("machines", name, "taints"), "expected KEY=VALUE:EFFECT, such as dedicated=gpu:NoSchedule")
        key, value, effect = found.groups()
        taints.append({"key": key, "effect": effect} | ({"value": value} if value else {}))
    return taints


def describe_default_taint(given: Description, plane: Plane) -> list[str]:
    """Return what is assumed about the taint of control-plane nodes, unless a file says it."""
    if given.schedulable_control_plane is not None:
        return []
    have = "lack" if _is_schedulable(given, plane) else "have"
    return [f"control-plane nodes {have} the taint {ROLE} (the key `schedulable-control-plane` changes that)"]


def note_unknown_zones(facts: Facts, plane: Plane, *, has_workloads: bool) -> None:
    """Note the machines for which the files have no zone, although they have one for others."""
    unzoned = [host.name for host in plane.zones.get("", ()) if {*plane.list_components(host.name)} - {ENDPOINT}]
    unzoned = [name for name in unzoned if has_workloads or name not in plane.workers]
    if unzoned and plane.named_zones:
        which = unzoned[0] if len(unzoned) == 1 else f"{unzoned[0]} and {format_count(len(unzoned) - 1, 'other machine')}"
        facts.add_gap(MACHINE_ZONES, f"the zone of {which} (label each Node with its zone, or write `machines`)")


def list_unplaced_labels(facts: Facts, objects: Sequence[Json]) -> list[str]:
    """Return the labels that pods select and a file gives to some nodes. Generated nodes all have what pods select."""
    specs = [template["spec"] for template in map(find_pod_template, objects) if template]
    selected = {*iter_strings([spec.get(key) for spec in specs for key in PLACING])}
    return [
        f"which nodes have the label {key} at {source} (add your Nodes to `from`)"
        for key, source in facts.node_labels.items()
        if key in selected and key not in (fields.HOSTNAME, *CONTROL_PLANE_ROLES)
    ]
