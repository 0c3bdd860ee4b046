"""Nodes on which no new pods should start have taints that say why: the conditions that their kubelets report.

See kubernetes, pkg/controller/nodelifecycle/node_lifecycle_controller.go (doNoScheduleTaintingPass).
"""

from kubeproof.impl.client.controller import Controller, Failed, Watched, Work
from kubeproof.impl.client.requests import NODES, Object
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.client.work_queue import Retries
from kubeproof.impl.controllers.node_taints import NOT_READY, PREFIX, UNREACHABLE, has_taint, patch_labels, swap_taints

EFFECT = "NoSchedule"
TAINTS = {
    ("Ready", "False"): NOT_READY,
    ("Ready", "Unknown"): UNREACHABLE,
    ("DiskPressure", "True"): f"{PREFIX}disk-pressure",
    ("MemoryPressure", "True"): f"{PREFIX}memory-pressure",
    ("NetworkUnavailable", "True"): f"{PREFIX}network-unavailable",
    ("PIDPressure", "True"): f"{PREFIX}pid-pressure",
}
UNSCHEDULABLE = f"{PREFIX}unschedulable"
OLD_LABELS = {f"kubernetes.io/{name}": f"beta.kubernetes.io/{name}" for name in ("os", "arch")}


def reconcile(view: View, _memory: None, key: Key, now: float) -> Work:
    """Give a node the taints of its conditions, and no others of this kind."""
    node = view.get(NODES, key)
    if node is None:
        return
    conditions = [(each["type"], each["status"]) for each in node["status"].get("conditions") or ()]
    wanted = [TAINTS[condition] for condition in conditions if condition in TAINTS]
    if node["spec"].get("unschedulable"):
        wanted.append(UNSCHEDULABLE)
    known = {*TAINTS.values(), UNSCHEDULABLE}
    add = [(each, EFFECT) for each in wanted if not has_taint(node, (each, EFFECT))]
    try:
        yield from swap_taints(node, now, add, [(each, EFFECT) for each in known.difference(wanted)])
    except Failed:
        # The labels do not depend on the taints (doNodeProcessingPassWorker).
        yield from add_old_labels(node)
        raise
    yield from add_old_labels(node)


def add_old_labels(node: Object) -> Work:
    """Add the labels under their old names."""
    labels = node["metadata"].get("labels") or {}
    wanted = {old: labels[new] for new, old in OLD_LABELS.items() if new in labels}
    if labels | wanted != labels:
        yield from patch_labels(node["metadata"]["name"], wanted)


NODE_CONDITIONS = Controller("node-controller", (Watched(NODES),), reconcile, retries=Retries(attempts=0))
"""After a failure, a node waits for its next change, such as the kubelet's next report (doNodeProcessingPassWorker)."""
