"""Says which watches of a replica a fault may have held back, and checks a property on a cache that the history then allows."""

from collections.abc import Mapping
from math import inf

from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.conform.specifications.checking import is_action
from kubeproof.conformance.operators.harness.faults.faults import find_stale_position
from kubeproof.conformance.operators.hazards import CONDITIONS_BY_FAULT
from kubeproof.conformance.systems.kubernetes.objects.caches import Caches, StaleState
from kubeproof.conformance.systems.kubernetes.objects.fields import at, node_of
from kubeproof.conformance.systems.kubernetes.objects.history import freeze_state
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import ORACLES
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.conformance.systems.kubernetes.rules.placement import FILTERS, SchedulerCache

SPECIFICATIONS = {oracle.name: oracle for oracle in ORACLES}
WITH_UNREAD_STATUS = "daemonsets", "deployments", "statefulsets"
"""No property that is checked on a cache reads their status, and its many versions would multiply the caches."""


def find_lag(scene: Scene, kind: str, step: int) -> int | None:
    """Return the position from which a fault may have withheld the events of a kind during a step, if any has."""
    starts = [scene.start] if scene.has_race else []
    for fault, position in scene.faults.items():
        # The write of a paused leader arrives a step later.
        span = 2 if fault.kind == "pause" else fault.span
        if "stale-cache" not in CONDITIONS_BY_FAULT[fault.kind] or not fault.step <= step < fault.step + span:
            continue
        if fault.kind in ("hold", "stale-restart") and fault.resource.partition(".")[0] != kind:
            continue
        if fault.kind == "stale-restart":
            starts.append(find_stale_position(scene.recorded, fault) or 0)
        else:
            starts.append(position)
    return min(starts, default=None)


def is_withheld(scene: Scene, earlier: int, position: int) -> bool:
    """Whether a fault may have kept an earlier write from the replica that has made the one at a position."""
    write = scene.recorded[position]
    is_unobserved = bool(write.replica) and write.observed <= earlier < position
    return is_unobserved and find_lag(scene, scene.history[earlier].kind, write.step) is not None


def find_caches(scene: Scene, starts: Mapping[str, int], end: int) -> Caches:
    """Return what caches may have held at the position `end`, if each kind's watch has got at least to its start."""
    return Caches(scene.get_state(end), scene.cluster.list_cached(starts, end), _may_matter)


def list_lacking(state: StaleState) -> list[int]:
    """Return the positions of the writes that a cache lacks."""
    return [version.number - 1 for version in state.lacking]


def list_read_kinds(property_: str) -> list[str]:
    """Return the kinds on which it depends whether a rule or a specification allows a write."""
    if property_ in SPECIFICATIONS:
        return sorted({*SPECIFICATIONS[property_].cached, "pods"})
    rule = load_all_rules()[property_]
    return sorted({*rule.kinds, *rule.reads})


def allows(property_: str, write: Write, objects: Objects) -> bool:
    """Whether a rule or a specification applies to a write in exactly this state, and allows it."""
    if property_ in SPECIFICATIONS:
        return is_action(SPECIFICATIONS[property_], write, objects)
    rule = load_all_rules()[property_]
    if write.kind not in rule.kinds or write.actor not in rule.actors or (rule.changes and write.change not in rule.changes):
        return False
    if rule in FILTERS:
        node = objects.get("nodes", node_of(write.value), "")
        return bool(node and FILTERS[rule](write.value, node, SchedulerCache(objects, objects)))
    history = freeze_state(objects, list_read_kinds(property_), now=inf)  # A record has no clock, so each ready pod is available.
    history.add(write)
    return bool(rule.holds(write, history))


def _may_matter(write: Write) -> bool:
    before, after = (at(value, "metadata", "generation") for value in (write.old, write.new))
    return write.kind not in WITH_UNREAD_STATUS or before != after
