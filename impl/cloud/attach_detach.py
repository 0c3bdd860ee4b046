"""The attach-detach controller brings the disk of a volume to the nodes whose pods need it (volume/attachdetach, reconciler).

It compares where disks are needed (desired_volumes.py) with where it believes them to be (attached_volumes.py), and starts
operations for the differences (volume_operations.py). All three are its memory. Upstream compares them ten times a second. Here
the controller has one key, whose step runs when an input changes or a time has come.
"""

from collections.abc import Callable, Hashable, Iterable
from functools import partial
from math import inf
from typing import NamedTuple

from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.controller import Change, Controller, Next, Step, Watched, Work
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, Object
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.client.work_queue import Retries
from kubeproof.impl.cloud.attached_volumes import Actual, ActualState
from kubeproof.impl.cloud.desired_volumes import (
    Desired,
    by_use_of_claims,
    follow_nodes,
    follow_pods,
    is_managed,
    remove_obsolete_needs,
)
from kubeproof.impl.cloud.taints import has_taint
from kubeproof.impl.cloud.volume_operations import Operation, Operations, Verb, find_scope
from kubeproof.impl.cloud.volumes import ATTACHMENTS, CSI_DRIVERS, Placement, Volume, by_place

KEY = "volumes"
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"
UNMOUNT_MAX_S = 360.0
"""A node that is not ready may still write to its disks. After this time it is taken for dead."""
PASS_PERIOD_S, PASSES_PER_LISTING = 60.0, 3
"""Each pass removes obsolete needs, and verifies the attachments. Every third one also looks at all pods."""
RETRIES = Retries(first_s=0.1, longest_s=1)
"""For the status of a node. Upstream tries again in each of its loops."""
Order = Callable[[Iterable[Placement]], Iterable[Placement]]
"""Stands in for the order of a map, which decides which of several nodes gets a disk."""


class Memory(NamedTuple):
    """All that the controller knows."""

    started: float
    passes: int = 0
    awaits_pass: bool = False
    """Whether a pass would find something. The others get no timer, so that a cluster with attached disks comes to rest."""
    nodes: frozenset[tuple[str, str, str]] = frozenset()
    """The name, the uid and the version of each node at the last step."""
    mounted: frozenset[Placement] = frozenset()
    """What the nodes have last reported as `volumesInUse`, also those that are deleted."""
    desired: Desired = Desired()
    actual: ActualState = ActualState()
    operations: frozenset[tuple[Placement, Operation]] = frozenset()


def reconcile(order: Order, view: View, memory: Memory | None, _key: str, now: float) -> Step:
    """Take the events, the results of operations and a pass that is due. Then detach, attach, and update the nodes."""
    reconciler = Reconciler(view, memory or Memory(now), now)
    reconciler.follow_events()
    if memory is None:
        reconciler.actual.populate()
    reconciler.operations.poll()
    yield from reconciler.run_pass()

    needed = reconciler.memory.desired.collect_placements()
    for placement in order(reconciler.actual.beliefs.keys() - needed.keys()):
        yield from reconciler.detach(placement)
    for placement in order(needed):
        yield from reconciler.attach(placement, needed[placement])
    for node in sorted(reconciler.actual.outdated):
        yield from reconciler.actual.report(node)
    return reconciler.finish()


class Reconciler:
    """One step of the controller."""

    def __init__(self, view: View, memory: Memory, now: float) -> None:
        self.memory = memory
        self.actual = Actual(view, memory.actual)
        self.operations = Operations(view, self.actual, memory.operations, now)
        self._view = view
        self._now = now
        self._has_failed = False

    def follow_events(self) -> None:
        """Do what the handlers of nodes, pods and claims do."""
        nodes = {node["metadata"]["name"]: node for node in self._view.all(NODES)}
        versions = frozenset((name, node["metadata"]["uid"], node["metadata"]["resourceVersion"]) for name, node in nodes.items())
        self.actual.trust_reports({name for name, *_ in versions ^ self.memory.nodes})
        before, after = ({(name, uid) for name, uid, _ in some} for some in (self.memory.nodes, versions))
        deleted = [name for name, _ in before - after]
        added = {name for name, _ in after - before}
        # A node that has registered again has lost its list (kubernetes#37586).
        self.actual.outdated |= added & {placement.node for placement, belief in self.actual.beliefs.items() if belief.is_listed}
        mounted = {placement for placement in self.memory.mounted if placement.node not in nodes}
        mounted.update(placement for node in nodes.values() for placement in list_mounted(node))
        desired = follow_pods(self._view, follow_nodes(self._view, self.memory.desired, deleted))
        self.memory = self.memory._replace(nodes=versions, mounted=frozenset(mounted), desired=desired)

    def run_pass(self) -> Work:
        """Repair what the events have left wrong, if a pass is due."""
        if self._now < self._get_next_pass():
            return
        passes = max(self.memory.passes + 1, int((self._now - self.memory.started) / PASS_PERIOD_S))
        # After a pause, the pass that was to look at all pods may be among the skipped ones.
        lists_pods = passes // PASSES_PER_LISTING > self.memory.passes // PASSES_PER_LISTING
        self.memory = self.memory._replace(passes=passes)
        if self.memory.awaits_pass:
            self.memory = self.memory._replace(desired=self._repair_needs(lists_pods=lists_pods))
            yield from self.actual.verify()

    def detach(self, placement: Placement) -> Work:
        """Start to detach a disk that no pod needs, once its node has unmounted it or will never write again."""
        volume = self.actual.volumes.get(placement.disk)
        if not self.operations.may_start(Verb.DETACH, find_scope(placement, volume)):
            return
        belief = self.actual.beliefs[placement]
        since = self._now if belief.unneeded_since is None else belief.unneeded_since
        self.actual.beliefs[placement] = belief._replace(unneeded_since=since)
        has_expired = self._now >= since + UNMOUNT_MAX_S
        node = self._view.get(NODES, Key("", placement.node))
        is_mounted = belief.seems_mounted or placement in self.memory.mounted
        if is_mounted and not is_abandoned(node, has_expired=has_expired):
            return
        # The kubelet must learn first that it may not mount the disk any more.
        self.actual.set_listed(placement, is_listed=False)
        if (yield from self.actual.report(placement.node)):
            yield from self.operations.detach(placement, volume, is_forced=has_expired or _is_out_of_service(node))
        else:
            self.actual.set_listed(placement, is_listed=True)
            self._has_failed = True

    def attach(self, placement: Placement, volume: Volume) -> Work:
        """Start to attach a disk that a pod needs, unless it is known to be attached there, or to the only node it may have."""
        scope = find_scope(placement, volume)
        if self.operations.is_pending(scope):
            return
        if self.actual.is_certain(placement):
            self.actual.beliefs[placement] = self.actual.beliefs[placement]._replace(unneeded_since=None)
            return
        is_taken = not volume.is_shared and self.actual.has_certain_node(placement.disk)
        if not is_taken and self.operations.may_start(Verb.ATTACH, scope):
            yield from self.operations.attach(placement, volume)

    def finish(self) -> Next:
        """Return the memory, and when the next step is due."""
        operations = self.operations.by_scope
        awaits_pass = bool(self.actual.list_unconfirmed()) or self._repair_needs(lists_pods=True) != self.memory.desired
        memory = self.memory._replace(
            awaits_pass=awaits_pass, actual=self.actual.export(), operations=frozenset(operations.items())
        )
        times = [operation.due for operation in operations.values()]
        waits = [belief.unneeded_since for belief in self.actual.beliefs.values()]
        times += [since + UNMOUNT_MAX_S for since in waits if since is not None]
        if awaits_pass:
            times.append(self._get_next_pass())
        due = min((time for time in times if time > self._now), default=inf)
        return Next(memory, due - self._now if due < inf else None, self._has_failed or bool(self.actual.outdated))

    def _repair_needs(self, *, lists_pods: bool) -> Desired:
        desired = remove_obsolete_needs(self._view, self.memory.desired)
        return follow_pods(self._view, desired._replace(handled=frozenset())) if lists_pods else desired

    def _get_next_pass(self) -> float:
        return self.memory.started + (self.memory.passes + 1) * PASS_PERIOD_S


def list_mounted(node: Object) -> list[Placement]:
    """Return the disks that a node has mounted, or is about to mount."""
    return [Placement(disk, node["metadata"]["name"]) for disk in node["status"].get("volumesInUse") or ()]


def is_abandoned(node: Object | None, *, has_expired: bool) -> bool:
    """Whether a disk is taken from a node that has it mounted. A node that is ready has unlimited time to unmount it."""
    is_ready = node is not None and has_condition(node, "Ready")
    return _is_out_of_service(node) or (has_expired and not is_ready)


def _is_out_of_service(node: Object | None) -> bool:
    return node is not None and has_taint(node, OUT_OF_SERVICE)


def _map_pod(_view: View, change: Change) -> Iterable[str]:
    return (KEY,) if by_use_of_claims(change.value) else ()


def _map_node(view: View, change: Change) -> Iterable[str]:
    """Every change counts for a node with attachments. For the others, ignore heartbeats, and whatever a step does not read."""

    def digest(node: Object) -> Hashable:
        is_ready = has_condition(node, "Ready")
        return node["metadata"]["uid"], is_managed(node), is_ready, _is_out_of_service(node), *list_mounted(node)

    is_same = change.old and change.new and digest(change.old) == digest(change.new)
    return () if is_same and not view.select(ATTACHMENTS, by_place, change.value["metadata"]["name"]) else (KEY,)


def _map_storage(view: View, _change: Change) -> Iterable[str]:
    return (KEY,) if view.select(PODS, by_use_of_claims, True) else ()


def controller(order: Order = sorted) -> Controller:
    """Return the controller. It never waits for its own writes."""
    watches = (
        Watched(PODS, _map_pod),
        Watched(PERSISTENT_VOLUME_CLAIMS, _map_storage),
        Watched(ATTACHMENTS, lambda *_: (KEY,)),
        Watched(NODES, _map_node),
        Watched(PERSISTENT_VOLUMES, _map_storage),
        Watched(CSI_DRIVERS, _map_storage),
    )
    return Controller("attachdetach-controller", watches, partial(reconcile, order), (KEY,), expects=(), retries=RETRIES)
