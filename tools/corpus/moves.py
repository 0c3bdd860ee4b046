"""Draws what a user does next in an experiment. These moves apply to every kind; absent.py, attaching.py and placing.py have
the others."""

import re
from collections import Counter
from random import Random

from msgspec import structs

from kubeproof.conformance.systems.kubernetes.corpus.case import Action, Delete, Evict, Object, Patch, Refuse
from kubeproof.conformance.systems.kubernetes.corpus.families import KINDS
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import OWN
from kubeproof.impl.apiserver.patches.merge import merge_patched
from tools.corpus.absent import Absent, Move
from tools.corpus.attaching import Attaching
from tools.corpus.choices import Choices
from tools.corpus.experiment import Experiment
from tools.corpus.isolation import ATTACH_DETACH, HOSTNAME
from tools.corpus.material import ALPHABETS, MATERIALS, get_key
from tools.corpus.patches import make_creation, make_patches
from tools.corpus.placing import Placing
from tools.corpus.reads import Reads
from tools.corpus.slots import locate
from tools.corpus.values import Values

HOLD = "example.com/hold"
FORMER_UID = f"{OWN}-former"
"""The garbage collector has one node for each uid, so two cases must not share that of a missing owner."""
DELETIONS: tuple[Object, ...] = (
    *[{}] * 4,
    {"gracePeriodSeconds": 6},
    {"gracePeriodSeconds": 3600},
    {"propagationPolicy": "Foreground"},
    {"propagationPolicy": "Orphan"},
    {"propagationPolicy": "Background"},
)
OWNERSHIPS: tuple[Object, ...] = (
    *[{"controller": True, "blockOwnerDeletion": True}] * 3,
    {"controller": True},
    {"blockOwnerDeletion": True},
    {},
)
SUFFIXES = (*"0123" * 2, "01", "x", str(2**31 - 1), str(2**31))
"""The ends of the names of copies. They include the largest ordinal, and texts that only look like one."""
OTHER_TYPES: tuple[Object, ...] = (
    {"kind": "Widget"},
    {"apiVersion": "example.com/v1"},
    {"apiVersion": "extensions/v1beta1"},
    {"apiVersion": "v1", "kind": "ReplicationController"},
    {"apiVersion": "apps/v1", "kind": "DaemonSet"},
)
"""A reference may name an unknown kind or group, a former group, or another kind with or without a scale."""
PARTS = ((), ("spec",), ("status",), ("metadata", "labels"), ("metadata", "annotations"))
"""Edits below these also reach fields that the reference does not read, although Kubernetes may."""


class Moves:
    """Each move returns actions, or none if it does not apply."""

    def __init__(self, experiment: Experiment, random: Random, reads: Reads, choices: Choices) -> None:
        self._experiment = experiment
        self._objects = experiment.objects
        self._family = experiment.session.family
        self._random = random
        self._reads = reads
        self._choices = choices
        self._values = Values(random, reads, self._objects)
        self._absent = Absent(random, self._family, self._objects)

    def draw(self) -> list[Action]:
        """Return the actions of any move."""
        material = MATERIALS[self._family.name]
        missing = [value for value in material.objects if get_key(value) not in self._objects]
        if missing and (not self._objects or self._random.random() < 0.12):
            return self.create(self._random.choice(missing), self._random.choice((0, 1, 1, 2, 3)))
        if not self._objects:
            return []
        main_kinds = {start[-1]["kind"] for start in material.starts}
        counts = Counter(value["kind"] for value in self._objects.values())
        kind = self._choices.choose("kind", {kind: count**0.5 + (kind in main_kinds) for kind, count in counts.items()})
        key = self._random.choice([key for key, value in self._objects.items() if value["kind"] == kind])
        moves = self._list_moves(key, is_needed=kind in main_kinds and counts[kind] == 1) | self._absent.list_moves(kind)
        if ATTACH_DETACH in self._family.components:
            moves |= Attaching(self._random, self._objects).list_moves(kind)
        if self._family.has_scheduler:
            moves |= Placing(self._random, self._objects).list_moves(key)
        by_name = {move.__name__: move for move in moves}
        return by_name[self._choices.choose(kind, {move.__name__: weight for move, weight in moves.items()})](key)

    def create(self, value: Object, edits: int) -> list[Action]:
        """Create an object after some edits."""
        return [make_creation(self._edit(value, "create", edits))]

    def _list_moves(self, key: str, *, is_needed: bool) -> dict[Move, float]:
        """Return the moves with their weights. Little happens after the object that `is_needed` is gone."""
        value = self._objects[key]
        removal = 0.3 if is_needed else 1.5
        moves: dict[Move, float] = {self.edit: 12, self.copy: 2, self.replace: 1.5, self.relabel: 1, self.revert: 1}
        moves |= {self.edit_all: 1.5, self.repair: 1.5, self.imitate: 2}
        moves |= {self.delete: removal, self.delete_held: removal, self.remove: removal, self.change_owners: removal}
        if "deletionTimestamp" in value["metadata"]:
            moves |= {self.remove: 4, self.release: 4}
        elif "finalizers" in value["metadata"]:
            moves[self.release] = 0.5
        if "garbage-collector-controller" in self._family.components:
            moves |= {self.change_owners: 10, self.delete: 6, self.edit: 1}
        if "template" in value.get("spec", ()) and value["kind"] != "Job":
            moves |= {self.roll_out: 5, self.scale: 4, self.revert: 2}
        if value["kind"] == "Pod":
            moves[self.evict] = 4 if "PodDisruptionBudget" in self._family.kinds else 0.5
        if value["kind"] == "Namespace":
            moves[self.delete] = 12
        return moves

    def edit(self, key: str) -> list[Action]:
        """Change a field or two."""
        old = self._objects[key]
        return make_patches(key, old, self._edit(old, "patch", self._random.choice((1, 1, 1, 2))))

    def edit_all(self, key: str) -> list[Action]:
        """Change all objects of a kind in the same way, so that none can stand in for another."""
        patches = self.edit(key)
        kind = self._objects[key]["kind"]
        names = [other.partition("/")[2] for other, value in self._objects.items() if value["kind"] == kind]
        return [structs.replace(patch, name=name) for name in names for patch in patches]

    def imitate(self, key: str) -> list[Action]:
        """Do to an object what an earlier step did to another of its kind. Both then go the same way, but one is ahead."""
        kind, _, name = key.partition("/")
        series = [
            [action for action in actions if isinstance(action, Patch | Delete) and action.kind == kind and action.name != name]
            for actions in self._experiment.steps[:-1]
        ]
        latest = next((actions for actions in reversed(series) if actions), [])
        return [structs.replace(action, name=name) for action in latest if action.name == latest[-1].name]

    def repair(self, key: str) -> list[Action]:
        """Give one field of an object the value that it has among the first objects, which may be what a component waits for."""
        old = self._objects[key]
        firsts = [value for value in MATERIALS[self._family.name].objects if value["kind"] == old["kind"]]
        if not firsts:
            return []
        first = self._random.choice([value for value in firsts if get_key(value) == key] or firsts)
        places = [(part, name) for part in ("spec", "status") for name in sorted({*old.get(part, ()), *first.get(part, ())})]
        places += [("metadata", name) for name in ("labels", "annotations")]
        differing = [(part, name) for part, name in places if old.get(part, {}).get(name) != first.get(part, {}).get(name)]
        if not differing:
            return []
        part, name = self._random.choice(differing)
        return make_patches(key, old, old | {part: old.get(part, {}) | {name: first.get(part, {}).get(name)}})

    def relabel(self, key: str) -> list[Action]:
        """Change a label."""
        old = self._objects[key]
        return make_patches(key, old, self._values.change(old, (old["kind"], "metadata", "labels")))

    def roll_out(self, key: str) -> list[Action]:
        """Give a template another image."""
        containers = self._objects[key]["spec"]["template"]["spec"]["containers"]
        first = containers[0] | {"image": self._random.choice(ALPHABETS.examples["image"])}
        return self._patch(key, {"spec": {"template": {"spec": {"containers": [first, *containers[1:]]}}}})

    def scale(self, key: str) -> list[Action]:
        """Change the number of replicas."""
        return self._patch(key, {"spec": {"replicas": self._random.randint(0, 5)}})

    def revert(self, key: str) -> list[Action]:
        """Restore an earlier spec."""
        old = self._objects[key]
        specs = [state[key]["spec"] for state in self._experiment.history if "spec" in state.get(key, ())]
        others = [spec for spec in specs if spec != old.get("spec")]
        return make_patches(key, old, old | {"spec": self._random.choice(others)}) if others else []

    def copy(self, key: str) -> list[Action]:
        """Create a similar object under a similar name, such as that of another ordinal."""
        stem = re.sub(r"(~?\d*|\{.*)$", "", key.partition("/")[2])
        name = stem + self._random.choice(SUFFIXES)
        metadata: Object = {"name": name}
        if key.startswith("Node/"):
            metadata["labels"] = {HOSTNAME: name}
        if self._random.random() < 0.2:
            metadata["ownerReferences"] = None
        return self._create_like(merge_patched(self._objects[key], {"metadata": metadata}))

    def replace(self, key: str) -> list[Action]:
        """Remove an object, and create one of the same name."""
        return [] if "~" in key else [*self.release(key), *self.remove(key), *self._create_like(self._objects[key])]

    def delete(self, key: str) -> list[Action]:
        """Delete an object with any options."""
        kind, _, name = key.partition("/")
        return [Delete(kind, name, self._random.choice(DELETIONS))]

    def delete_held(self, key: str) -> list[Action]:
        """Delete an object that a finalizer keeps."""
        finalizers = [*self._objects[key]["metadata"].get("finalizers", ()), HOLD]
        return [*self._patch(key, {"metadata": {"finalizers": finalizers}}), *self.delete(key)]

    def remove(self, key: str) -> list[Action]:
        """Delete an object without a grace period."""
        kind, _, name = key.partition("/")
        return [Delete(kind, name, {"gracePeriodSeconds": 0} if kind == "Pod" else {})]

    def release(self, key: str) -> list[Action]:
        """Remove the case's own finalizer, or else all."""
        finalizers = self._objects[key]["metadata"].get("finalizers", ())
        others = [finalizer for finalizer in finalizers if finalizer != HOLD] if HOLD in finalizers else []
        return self._patch(key, {"metadata": {"finalizers": others or None}})

    def evict(self, key: str) -> list[Action]:
        """Ask for the eviction of a pod."""
        return [Evict("Pod", key.partition("/")[2])]

    def change_owners(self, key: str) -> list[Action]:
        """Orphan an object, or give it an owner that may be gone, replaced or of another type."""
        random, old = self._random, self._objects[key]["metadata"].get("ownerReferences", [])
        if old and random.random() < 0.35:
            return self._patch(key, {"metadata": {"ownerReferences": None}})
        others = [other for other in self._objects if other != key and "~" not in other]
        owner = random.choice([*others, *others, "ReplicaSet/other"])
        kind, _, name = owner.partition("/")
        uid = self._objects[owner]["metadata"]["uid"] if owner in self._objects and random.random() < 0.85 else FORMER_UID
        reference = {"apiVersion": KINDS[kind].api_version, "kind": kind, "name": name, "uid": uid} | random.choice(OWNERSHIPS)
        if random.random() < 0.2:
            reference |= random.choice(OTHER_TYPES)
        kept = old if random.random() < 0.3 else []
        return self._patch(key, {"metadata": {"ownerReferences": [*kept, reference]}})

    def refuse(self, writes: list[str]) -> list[Action]:
        """Forbid one of these sorts of writes."""
        return [Refuse(self._random.choice(writes), lasts=self._random.random() < 0.4)]

    def _create_like(self, value: Object) -> list[Action]:
        if self._random.random() < 0.5:  # It starts anew, as an object that is neither bound nor running.
            value = merge_patched(value, {"status": None, "spec": {"nodeName": None, "volumeName": None, "claimRef": None}})
            value = {key: child for key, child in value.items() if child != {}}
        return self.create(value, self._random.choice((0, 1, 1, 2)))

    def _patch(self, key: str, patch: Object) -> list[Action]:
        return make_patches(key, self._objects[key], merge_patched(self._objects[key], patch))

    def _edit(self, value: Object, verb: str, count: int) -> Object:
        kind = value["kind"]
        weights = {(kind, *part): 2.0 for part in PARTS if locate((kind, *part))}
        for path in self._reads.paths[kind]:
            # Users write specs. The moves of absent.py write the usual statuses.
            weights.setdefault(path, 0.4 if path[1] == "status" else 1)
        for _ in range(count):
            changed = self._values.change(value, self._choices.choose(verb, weights))
            if "name" in changed.get("metadata", ()):
                value = changed
        return value
