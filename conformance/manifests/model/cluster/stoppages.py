"""The losses of nodes after which Kubernetes does not repair a workload: the control plane stops, or a zone's evictions do.

The rules are those of kubernetes/node_losses.py. They make the search tell more nodes apart, so `can_happen` first counts
whether an event can lose enough nodes. Mostly it cannot.
"""

from collections import Counter
from collections.abc import Collection, Sequence

from kubeproof.conformance.manifests.model.cluster.capacity import ZONE
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.events import Stage
from kubeproof.conformance.systems.kubernetes.node_losses import compute_eviction_rates, find_control_plane, has_majority
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.fields import CONTROL_PLANE_ROLES
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.controllers.node_lifecycle import EVICTING
from kubeproof.impl.controllers.node_taints import has_taint, taints_of
from kubeproof.impl.controllers.zones import EXCLUDED, zone_of


class Stoppages:
    """Says what stops in a cluster without some nodes, which are given by their names."""

    def __init__(self, inventory: Inventory) -> None:
        self._nodes = {fields.name(node): node for node in inventory.nodes}
        self._down = {name for name, node in self._nodes.items() if is_down(node)}
        self.has_expiring_taints = bool(self._down) or any(taints_of(node, "NoExecute") for node in inventory.nodes)
        """Whether some node evicts pods without any event."""
        self._zones: dict[str, list[str]] = {}
        for name, node in self._nodes.items():
            if EXCLUDED not in node["metadata"]["labels"]:
                self._zones.setdefault(zone_of(node), []).append(name)
        pods = inventory.list_kind("Pod")
        self.plane = find_control_plane(inventory.nodes, pods)
        # kubeadm's roles have empty values, and its etcd shows only in pods. k3s would have marked the nodes of its members.
        roles = [node["metadata"]["labels"].get(role) for node in inventory.nodes for role in CONTROL_PLANE_ROLES]
        self.assumes_stacked = "" in roles and not self.plane.members and not find_control_plane((), pods).servers
        if self.assumes_stacked:
            self.plane = self.plane._replace(members=self.plane.servers)
        # The dump came from a working control plane. If that contradicts its nodes, only their kubelets are down.
        self._serving = self._down if self.plane.explain_outage(self._down) else set()
        self._is_possible: dict[tuple[int, int], bool] = {}

    def classify(self, node: Json) -> list[object]:
        """Return what tells a node from others here. A zone that is only its topology label needs no name."""
        name = fields.name(node)
        labels = node["metadata"]["labels"]
        zone = zone_of(node)
        if zone == f"/{labels.get(ZONE, '')}":
            zone = ""
        return [name in self.plane.servers, name in self.plane.members, EXCLUDED in labels, zone]

    def explain_outage(self, dead: Collection[str]) -> str:
        """Return why the control plane has stopped, or ""."""
        reason = self.plane.explain_outage(set(dead) - self._serving)
        return f"the control plane has stopped, since {reason}" if reason else ""

    def explain_no_eviction(self, dead: Collection[str], name: str) -> str:
        """Return why no pod is evicted from one of the dead nodes, or ""."""
        node = self._nodes[name]
        if outage := self.explain_outage(dead):
            return outage
        if any(has_taint(node, taint) for taint in EVICTING.values()):
            return ""
        zones = {zone: [member not in dead for member in members] for zone, members in self._zones.items()}
        if compute_eviction_rates(zones).get(zone_of(node)) != 0:
            return ""
        are_ready = zones[zone_of(node)]
        if not any(are_ready):
            return "evictions stop, since all nodes are down"
        return f"evictions stop, since {are_ready.count(False)} of the {len(are_ready)} nodes of its zone are down"

    def can_happen(self, stages: Sequence[Stage]) -> bool:
        """Whether the failures of an event may stop anything. In doubt they may."""
        events = [event for stage in stages for event in stage.events]
        losses = events.count("node_loss"), events.count("zone_loss")
        if losses not in self._is_possible:
            self._is_possible[losses] = self._can_stop_control_plane(*losses) or self._can_stop_evictions(*losses)
        return self._is_possible[losses]

    def _can_stop_control_plane(self, nodes: int, zones: int) -> bool:
        members = self.plane.members
        if members and not has_majority(self._count_survivors(members, nodes, zones), len(members)):
            return True
        return bool(self.plane.servers) and not self._count_survivors(self.plane.servers, nodes, zones)

    def _can_stop_evictions(self, nodes: int, zones: int) -> bool:
        if not self._count_survivors([name for members in self._zones.values() for name in members], nodes, zones):
            return True
        for zone, members in self._zones.items():
            # A zone that fails as a whole goes on evicting, so its worst case has one survivor.
            fails_whole = len({self._get_label(name) for name in members}) == 1
            alive = max(1, self._count_survivors(members, nodes, 0 if fails_whole else zones))
            if not compute_eviction_rates({zone: [number < alive for number in range(len(members))]})[zone]:
                return True
        return False

    def _count_survivors(self, names: Collection[str], nodes: int, zones: int) -> int:
        """Return a lower bound on those of some nodes that survive the loss of so many nodes and zones."""
        alive = Counter(self._get_label(name) for name in names if name not in self._down)
        return max(0, alive.total() - nodes - sum(count for _, count in alive.most_common(zones)))

    def _get_label(self, name: str) -> object:
        return fields.at(self._nodes.get(name), "metadata", "labels", ZONE)


def is_down(node: Json) -> bool:
    """Whether a node of a dump is not ready."""
    return any(each["type"] == "Ready" and each["status"] != "True" for each in node["status"].get("conditions") or ())
