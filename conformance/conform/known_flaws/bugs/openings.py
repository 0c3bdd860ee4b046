"""Finds the changes after which a scheduler should have tried a pending pod again, for requeueing.py.

The scheduler retries a pod only if a filter that has rejected it expects a change to help (its queueing hint). Each wrong hint
violates the same rule, `pods_that_fit_are_bound`. The filter and the change tell a known one from a new one.
"""

from collections.abc import Iterator, Sequence
from itertools import product

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding
from kubeproof.conformance.conform.known_flaws.queries import get_wrong
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.harness.record import RecordedWrite
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, name, uid
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.placement import find_violation, fits_node
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule


def list_openings(finding: KeyedFinding, scene: Scene, *filters: Rule) -> Iterator[tuple[Object, Write]]:
    """Yield the pending pod of a finding, with each write after its last attempt since which one of these filters lets it fit."""
    pod = get_wrong(finding)
    nodes = [name(node) for node in scene.objects.all("nodes") if fits_node(pod, node, scene.objects)]
    for position in range(_find_last_attempt(pod, scene.recorded), len(scene.recorded)):
        before = scene.get_state(position)
        after = scene.get_state(position + 1)
        for rule, node in product(filters, nodes):
            if _rejects(rule, uid(pod), node, before) and not _rejects(rule, uid(pod), node, after):
                yield pod, scene.history[position]


def _find_last_attempt(pod: Object, recorded: Sequence[RecordedWrite]) -> int:
    """Return how many writes the scheduler had certainly observed when it last rejected a pod. Others may have overtaken it."""
    own = {number: write for number, write in enumerate(recorded, 1) if write.new and uid(write.new) == uid(pod)}
    created = next((number for number, write in own.items() if not write.old), 0)
    return max([created, *(write.observed for write in own.values() if write.replica)])


def _rejects(rule: Rule, pod_uid: str, node_name: str, objects: Objects) -> bool:
    """Whether a filter rejects a pod on a node, or on any other if that does not exist yet."""
    pod = objects.get_by_uid("pods", pod_uid)
    assert pod
    node = objects.get("nodes", node_name, "")
    nodes = [node] if node else objects.all("nodes")
    return any(find_violation(pod, other, objects, [rule]) is not None for other in nodes)
