"""Explains decisions: everything that is wrong with a node, not only the first reason."""

from collections.abc import Mapping

from kubeproof.impl.scheduler.framework.infos import PodInfo
from kubeproof.impl.scheduler.framework.plugin import CycleState
from kubeproof.impl.scheduler.framework.profile import Profile
from kubeproof.impl.scheduler.framework.scheduling import attributed
from kubeproof.impl.scheduler.framework.snapshot import Snapshot
from kubeproof.impl.scheduler.framework.status import SKIP, Status

ALL_NODES = "*"


def all_rejections(profile: Profile, pod: PodInfo, snapshot: Snapshot) -> Mapping[str, list[Status]]:
    """What each filter has against each node, or against ALL_NODES. Other pods that wait for a node do not count."""
    snapshot = Snapshot(snapshot.nodes, {}, snapshot.objects, snapshot.node_objects)
    found: dict[str, list[Status]] = {}
    for plugin in profile.filter:
        state = CycleState(pod, snapshot, profile, lambda equal: equal[0])
        prepared = plugin.pre_filter(state)
        if isinstance(prepared, Status):
            if prepared != SKIP:
                found.setdefault(ALL_NODES, []).append(attributed(prepared, plugin.name))
        else:
            for node in snapshot.nodes.values():
                if status := plugin.filter(state, node):
                    found.setdefault(node.name, []).append(attributed(status, plugin.name))
    return found
