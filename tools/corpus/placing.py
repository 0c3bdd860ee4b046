"""The moves around a scheduler: those that put something in a pod's way, and those that take it away.

Most of a scheduler's code runs only for a pod that some plugin rejects on every node, which random edits rarely achieve.
"""

from collections.abc import Mapping
from random import Random

from kubeproof.conformance.systems.kubernetes.corpus.case import Action, Object
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import OWN
from kubeproof.impl.apiserver.patches.merge import merge_patched
from tools.corpus.absent import NODES, Move
from tools.corpus.isolation import HOSTNAME
from tools.corpus.material import ALPHABETS
from tools.corpus.patches import make_creation, make_patches

CPUS = ("500m", "1", "2", "3")


class Placing:
    """The moves for a cluster that has these objects."""

    def __init__(self, random: Random, objects: Mapping[str, Object]) -> None:
        self._random = random
        self._objects = objects

    def list_moves(self, key: str) -> dict[Move, float]:
        """Return the moves for an object, with their weights."""
        value = self._objects[key]
        match value["kind"]:
            case "Pod" if "nodeName" in value["spec"]:
                return {self.crowd: 5, self.follow: 3, self.resize: 2}
            case "Pod":
                return {self.crowd: 2, self.follow: 3, self.resize: 2, self.tolerate: 2}
            case "Node":
                return {self.join: 4, self.cordon: 2}
        return {}

    def crowd(self, key: str) -> list[Action]:
        """Put a small twin of a pod on each other node, and submit a further one. Whatever they cannot share then rejects it."""
        pod = self._resize(self._objects[key], CPUS[0])
        nodes = [other.partition("/")[2] for other in self._objects if other.startswith("Node/")]
        twins = [_make_twin(pod, f"on{node.removeprefix(OWN)}", node) for node in nodes if node != pod["spec"].get("nodeName")]
        return [*twins, self._submit(pod)]

    def follow(self, key: str) -> list[Action]:
        """Submit a twin of a pod."""
        return [self._submit(self._objects[key])]

    def resize(self, key: str) -> list[Action]:
        """Change what a pod requests."""
        old = self._objects[key]
        return make_patches(key, old, self._resize(old, self._random.choice(CPUS)))

    def tolerate(self, key: str) -> list[Action]:
        """Add a toleration to a pod."""
        tolerations = self._objects[key]["spec"].get("tolerations", ())
        return self._patch(key, {"spec": {"tolerations": [*tolerations, self._random.choice(ALPHABETS.examples["tolerations"])]}})

    def join(self, key: str) -> list[Action]:
        """Add an empty node like this one, in any zone."""
        name = self._random.choice([*(node for node in NODES if f"Node/{node}" not in self._objects), f"{OWN}-n3"])
        labels = {HOSTNAME: name, "topology.kubernetes.io/zone": self._random.choice(ALPHABETS.examples["zone"])}
        return [make_creation(merge_patched(self._objects[key], {"metadata": {"name": name, "labels": labels}, "spec": None}))]

    def cordon(self, key: str) -> list[Action]:
        """Close a node for new pods, or open it again."""
        is_closed = self._objects[key].get("spec", {}).get("unschedulable")
        return self._patch(key, {"spec": {"unschedulable": None if is_closed else True}})

    def _submit(self, pod: Object) -> Action:
        """Create a twin without a node, which may be important enough to preempt others."""
        priority = self._random.choice((pod["spec"].get("priorityClassName"), *ALPHABETS.examples["priorityClassName"][:2]))
        spec = {"priorityClassName": priority, "nodeSelector": {OWN: "own"}}
        return _make_twin(merge_patched(pod, {"spec": spec}), self._random.choice("efg"), None)

    def _resize(self, pod: Object, cpu: str) -> Object:
        first, *others = pod["spec"]["containers"]
        resized = merge_patched(first, {"resources": {"requests": {"cpu": cpu}}})
        return pod | {"spec": pod["spec"] | {"containers": [resized, *others]}}

    def _patch(self, key: str, patch: Object) -> list[Action]:
        return make_patches(key, self._objects[key], merge_patched(self._objects[key], patch))


def _make_twin(pod: Object, name: str, node: str | None) -> Action:
    return make_creation(merge_patched(pod, {"metadata": {"name": name}, "spec": {"nodeName": node}, "status": None}))
