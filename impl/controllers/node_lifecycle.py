"""Notices nodes that have fallen silent, and gives taints to nodes that do not work, for which their pods are evicted.

A node is silent when neither its Lease nor its condition Ready has changed for the grace period, as seen by this controller:
the clocks of nodes do not matter. See kubernetes, pkg/controller/nodelifecycle/node_lifecycle_controller.go.
"""

from collections import defaultdict
from collections.abc import Generator, Iterable
from functools import partial
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Change, Controller, Failed, Next, Step, Watched, Work, no_keys, sent_unless_gone
from kubeproof.impl.client.requests import LEASES, NODES, PODS, Object, get, replace
from kubeproof.impl.client.times import seconds, timestamp
from kubeproof.impl.client.view import View, by_node, key_of
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.node_taints import NOT_READY, UNREACHABLE, change_taints, has_taint, swap_taints
from kubeproof.impl.controllers.options import Options
from kubeproof.impl.controllers.pods import condition
from kubeproof.impl.controllers.zones import EXCLUDED, FULL, NEW, Zone, rate_of, state_of, zone_of
from kubeproof.impl.release import Behaviour

LEASE_NAMESPACE = "kube-node-lease"
REPORTED = ("Ready", "MemoryPressure", "DiskPressure", "PIDPressure")
"""The conditions that a kubelet reports."""
EVICTING = {"False": (NOT_READY, "NoExecute"), "Unknown": (UNREACHABLE, "NoExecute")}
"""The taints by the status of Ready."""
TAINT_PERIOD_S = 0.1
ATTEMPTS = 5
"""How often a pass tries to update the health of a node (NodeHealthUpdateRetry)."""


class Sign(NamedTuple):
    """The last sign of life of a node, and when it was noticed."""

    heartbeat: str | None
    renewal: str
    time: float
    has_unmarked_pods: bool = False
    """Whether the next pass must try again to mark the node's pods as not ready (nodesToRetry)."""
    pods: tuple[str, ...] | None = None
    """The uids of the pods that were last seen on the node, if it was not ready then."""


class Memory(NamedTuple):
    """Nodes and zones by name, and the time of the next look at all nodes."""

    due: float
    signs: tuple[tuple[str, Sign], ...]
    zones: tuple[tuple[str, Zone], ...]


class Pass:
    """One look at all nodes."""

    def __init__(self, options: Options, bugs: Bugs, view: View, memory: Memory, now: float) -> None:
        self._options, self._bugs, self._view, self._now = options, bugs, view, now
        self._nodes = view.all(NODES)
        self._signs, self._zones = dict(memory.signs), dict(memory.zones)

    def end(self, due: float) -> Next:
        """Remember what was seen."""
        waits = [max(zone.free_at - self._now, TAINT_PERIOD_S) for zone in self._zones.values() if zone.waiting and zone.rate]
        memory = Memory(due, tuple(sorted(self._signs.items())), tuple(sorted(self._zones.items())))
        return Next(memory, min([due - self._now, *waits]))

    def look(self) -> Work:
        """Update the health of each node, then the rate at which each zone gets taints. A failure affects only its own node."""
        known, self._signs = self._signs, {}
        are_ready: defaultdict[str, list[bool]] = defaultdict(list)
        for node in self._nodes:
            name, zone = node["metadata"]["name"], zone_of(node)
            self._zones.setdefault(zone, Zone(NEW, self._options.node_eviction_rate))
            if name in known:
                is_forgotten = self._zones[zone].state == NEW
            else:  # A new node loses its taint. If that fails, the zone still does not know of it (markNodeForTainting).
                is_forgotten = not (yield from _try(self._clear(node)))
            ready = yield from self._update_health(node, known.get(name))
            if ready is None:
                continue
            if EXCLUDED not in (node["metadata"].get("labels") or {}):
                are_ready[zone].append(ready == "True")
            if ready == "True":
                yield from _try(self._clear(node))
            elif ready in EVICTING:
                yield from _try(self._mark(node, ready, is_forgotten=is_forgotten))
        # Each pass forgets a zone in which no node counts, but its queue lasts until the next one (handleDisruption).
        queues = {name: Zone(NEW, zone.rate, waiting=zone.waiting) for name, zone in self._zones.items() if name not in are_ready}
        yield from self._adapt(are_ready)
        self._zones |= {name: zone for name, zone in queues.items() if zone.waiting}

    def taint(self) -> Work:
        """Give taints to nodes that wait for them, as fast as their zone permits."""
        for name, zone in self._zones.items():
            while zone.waiting and zone.rate and zone.free_at <= self._now:
                node = self._view.get(NODES, ("", zone.waiting[0]))
                zone = zone.remove(zone.waiting[0])
                found = condition(node, "Ready") if node else None
                if node and found and found["status"] in EVICTING:
                    zone = zone._replace(free_at=self._now + 1 / zone.rate)
                    if not (yield from _try(self._swap(node, found["status"]))):
                        zone = zone.add(node["metadata"]["name"])  # It has lost its turn (RateLimitedTimedQueue.Try).
                self._zones[name] = zone

    def mark_new_pods(self) -> Work:
        """Mark the pods that have appeared on a node since it was first seen not to be ready (processPod)."""
        for node in self._nodes:
            name = node["metadata"]["name"]
            sign = self._signs.get(name)
            if sign is None:
                continue
            if not _is_unready(node):
                self._signs[name] = sign._replace(pods=None)
                continue
            pods = {pod["metadata"]["uid"]: pod for pod in self._view.select(PODS, by_node, name)}
            new = [pod for uid, pod in pods.items() if sign.pods is not None and uid not in sign.pods]
            if (yield from _mark_all(new, self._now)):
                self._signs[name] = sign._replace(pods=tuple(sorted(pods)))

    def _update_health(self, node: Object, last: Sign | None) -> Generator[Request, Response, str | None]:
        """Return the result of `_health`, or None if it fails. Each further attempt reads the node anew (monitorNodeHealth)."""
        name = node["metadata"]["name"]
        for _ in range(ATTEMPTS):
            try:
                return (yield from self._health(node, last))
            except Failed:
                last = self._signs.get(name, last)
            response = yield get(NODES.path("", name))
            if response.code >= 400:
                break
            node = response.body
        if last:
            self._signs[name] = last
        return None

    def _health(self, node: Object, last: Sign | None) -> Generator[Request, Response, str]:
        """The status of the condition Ready, which becomes Unknown if the node is silent; "" if it never had any."""
        name, found = node["metadata"]["name"], condition(node, "Ready")
        lease = self._view.get(LEASES, (LEASE_NAMESPACE, name))
        sign = self._noticed(node, found, _renewal(lease), last)
        grace = self._options.node_monitor_grace_period if found else self._options.node_startup_grace_period
        trusts_cache = self._bugs.unseen_renewals_missing and not self._view.release.has(Behaviour.NODE_LEASES_CONFIRMED)
        if self._now > sign.time + grace and not trusts_cache:
            lease = yield from sent_unless_gone(get(LEASES.path(LEASE_NAMESPACE, name)))
            sign = self._noticed(node, found, _renewal(lease), sign)
        sign = sign._replace(pods=last.pods if last else None)
        self._signs[name] = sign
        before = found["status"] if found else ""
        if self._now <= sign.time + grace:
            return before
        if found is None:  # The heartbeat that the controller itself writes is no sign of life.
            sign = sign._replace(heartbeat=node["metadata"]["creationTimestamp"])
        # If the write fails, the next attempt starts from this sign.
        self._signs[name] = sign = sign._replace(has_unmarked_pods=last is not None and last.has_unmarked_pods)
        if before != "Unknown":
            yield from sent_unless_gone(replace(f"{NODES.path('', name)}/status", _silenced(node, self._now)))
        if before == "True" or sign.has_unmarked_pods or not self._bugs.pods_marked_once:
            has_marked = yield from mark_pods(self._view, name, self._now)
            self._signs[name] = sign._replace(has_unmarked_pods=not has_marked)
        return "Unknown"

    def _noticed(self, node: Object, ready: Object | None, renewal: str, last: Sign | None) -> Sign:
        """The newest sign of life."""
        heartbeat = ready.get("lastHeartbeatTime", "") if ready else None
        if last is None:
            created = seconds(node["metadata"]["creationTimestamp"])
            return Sign(heartbeat, renewal, self._now if ready or renewal else created)
        # The removal of the condition is no sign of life (tryUpdateNodeHealth).
        is_new = heartbeat not in (None, last.heartbeat) or renewal > last.renewal
        return Sign(heartbeat, max(renewal, last.renewal), self._now if is_new else last.time)

    def _mark(self, node: Object, ready: str, *, is_forgotten: bool) -> Work:
        """Let a node wait for its taint. One that has the other taint gets it at once.

        A new zone does not know which of its nodes have been tainted, so it taints them again.
        """
        name, zone = node["metadata"]["name"], zone_of(node)
        if any(has_taint(node, taint) for status, taint in EVICTING.items() if status != ready):
            yield from self._swap(node, ready)
        elif is_forgotten or not has_taint(node, EVICTING[ready]):
            self._zones[zone] = self._zones[zone].add(name)

    def _clear(self, node: Object) -> Work:
        """Take the taints away from a node that works."""
        yield from change_taints(node, self._now, remove=EVICTING.values())
        self._zones[zone_of(node)] = self._zones[zone_of(node)].remove(node["metadata"]["name"])

    def _swap(self, node: Object, ready: str) -> Work:
        other = [taint for status, taint in EVICTING.items() if status != ready]
        yield from swap_taints(node, self._now, [EVICTING[ready]], other)

    def _adapt(self, are_ready: dict[str, list[bool]]) -> Work:
        """Evict nobody while all nodes of all zones are down: then it is the connection."""
        self._zones = {name: zone for name, zone in self._zones.items() if name in are_ready}
        states = {name: state_of(each, self._options) for name, each in are_ready.items()}
        is_down = all(state == FULL for state in states.values())
        was_down = all(zone.state == FULL for zone in self._zones.values())
        if is_down and was_down:
            return
        if is_down:
            if self._bugs.outage_leaves_taint:  # another pass taints the first one, which the nodes below do not show
                yield from _try(self._swap(self._nodes[0], "Unknown"))
            for node in self._nodes:
                if zone_of(node) in self._zones:
                    yield from _try(self._clear(node))
            self._zones = {name: zone._replace(state=FULL, rate=0.0) for name, zone in self._zones.items()}
            return
        if was_down:
            self._signs = {name: sign._replace(time=self._now) for name, sign in self._signs.items()}
        for name, zone in self._zones.items():
            if was_down or zone.state != states[name]:
                rate = rate_of(states[name], len(are_ready[name]), self._options)
                if self._bugs.unit_rate_lost and (zone.rate, rate) == (0, 1):
                    rate = zone.rate
                self._zones[name] = zone._replace(state=states[name], rate=rate)


def node_lifecycle(options: Options, bugs: Bugs) -> Controller:
    """The controller that looks at all nodes periodically."""
    watches = (Watched(NODES, no_keys), Watched(LEASES, no_keys), Watched(PODS, _find_keys_of_pod))
    return Controller("node-controller", watches, partial(_reconcile, options, bugs), starts=("nodes",))


def _find_keys_of_pod(view: View, change: Change) -> tuple[str, ...]:
    """A pod is looked at once, when it arrives on a node. It is not marked if it becomes ready later (podUpdated)."""
    if not change.new or (change.old and change.old["spec"].get("nodeName") == change.new["spec"].get("nodeName")):
        return ()
    node = view.get(NODES, ("", change.new["spec"].get("nodeName", "")))
    return ("nodes",) if node and _is_unready(node) else ()


def _is_unready(node: Object) -> bool:
    ready = condition(node, "Ready")
    return ready is not None and ready["status"] != "True"


def _reconcile(options: Options, bugs: Bugs, view: View, memory: Memory | None, _key: str, now: float) -> Step:
    memory = memory or Memory(now, (), ())
    pass_ = Pass(options, bugs, view, memory, now)
    yield from pass_.mark_new_pods()
    if now >= memory.due:
        yield from pass_.look()
        return pass_.end(now + options.node_monitor_period)
    yield from pass_.taint()
    return pass_.end(memory.due)


def _try(work: Work) -> Generator[Request, Response, bool]:
    """Do some work, and return whether it has succeeded."""
    try:
        yield from work
    except Failed:
        return False
    return True


def _renewal(lease: Object | None) -> str:
    return str(lease["spec"].get("renewTime") or "") if lease else ""


def mark_pods(view: View, name: str, now: float) -> Generator[Request, Response, bool]:
    """Mark the cached pods of a node as not ready, and return whether that has succeeded for all (MarkPodsNotReady)."""
    return (yield from _mark_all(view.select(PODS, by_node, name), now))


def _needs_mark(pod: Object) -> bool:
    """Whether a pod has a condition `Ready` that is `True` or `Unknown` (MarkPodsNotReady)."""
    ready = condition(pod, "Ready")
    return ready is not None and ready["status"] != "False"


def _mark_all(pods: Iterable[Object], now: float) -> Generator[Request, Response, bool]:
    has_marked = True
    for pod in pods:
        if _needs_mark(pod):
            response = yield replace(f"{PODS.path(*key_of(pod))}/status", _mark_unready(pod, now))
            if response.code >= 400 and response.code != 404:
                has_marked = False
    return has_marked


def _mark_unready(pod: Object, now: float) -> Object:
    change = {"status": "False", "lastTransitionTime": timestamp(now)}
    conditions = [each | change if each["type"] == "Ready" else each for each in pod["status"]["conditions"]]
    return pod | {"status": pod["status"] | {"conditions": conditions}}


def _silenced(node: Object, now: float) -> Object:
    """The node with conditions that nobody knows any more."""
    status = node["status"]
    conditions = [*(status.get("conditions") or ())]
    for type_ in REPORTED:
        old = condition(node, type_)
        if old is None:
            created = {"lastHeartbeatTime": node["metadata"]["creationTimestamp"], "lastTransitionTime": timestamp(now)}
            reason = {"reason": "NodeStatusNeverUpdated", "message": "The kubelet has never reported the status of the node."}
            conditions.append({"type": type_, "status": "Unknown"} | created | reason)
        elif old["status"] != "Unknown":
            reason = {"reason": "NodeStatusUnknown", "message": "The kubelet does not report the status of the node any more."}
            conditions[conditions.index(old)] = old | {"status": "Unknown", "lastTransitionTime": timestamp(now)} | reason
    return node | {"status": status | {"conditions": conditions}}
