"""The moves around attachments: those of a storage driver's attacher, of kubelets, and of pods that change their node."""

from collections.abc import Mapping
from random import Random

from kubeproof.conformance.systems.kubernetes.corpus.case import Action, Create, Delete, Object
from kubeproof.impl.apiserver.patches.merge import merge_patched
from kubeproof.impl.cloud.attach_detach import OUT_OF_SERVICE
from tools.corpus.absent import NODES, Move
from tools.corpus.material import ALPHABETS
from tools.corpus.patches import make_patches
from tools.corpus.values import NOW

FINALIZER = "external-attacher/zzns-disks"


class Attaching:
    """The moves for a cluster that has these objects."""

    def __init__(self, random: Random, objects: Mapping[str, Object]) -> None:
        self._random = random
        self._objects = objects

    def list_moves(self, kind: str) -> dict[Move, float]:
        """Return the moves for a kind, with their weights."""
        moves: dict[Move, float] = {self.serve_all: 20}
        match kind:
            case "VolumeAttachment":
                return moves | {self.serve: 30, self.hold: 5, self.fail: 12}
            case "Node":
                return moves | {self.mount: 12, self.unmount: 12, self.fence: 8}
            case "Pod":
                return moves | {self.move: 25, self.add_rival: 12}
        return moves

    # ---- the attacher

    def serve(self, key: str) -> list[Action]:
        """Attach a disk, or release the finalizer of an attachment that is deleted."""
        if "deletionTimestamp" in self._objects[key]["metadata"]:
            return self._patch(key, {"metadata": {"finalizers": None}})
        return self._patch(key, {"metadata": {"finalizers": [FINALIZER]}, "status": {"attached": True, "attachError": None}})

    def hold(self, key: str) -> list[Action]:
        """Add the attacher's finalizer, but do not report the disk as attached."""
        return self._patch(key, {"metadata": {"finalizers": [FINALIZER]}})

    def fail(self, key: str) -> list[Action]:
        """Report that a disk cannot be attached, or that it cannot be detached."""
        if "deletionTimestamp" in self._objects[key]["metadata"]:
            return self._patch(key, {"status": {"detachError": {"time": NOW}}})
        status = {"attached": False, "attachError": {"time": NOW}}
        return self._patch(key, {"metadata": {"finalizers": [FINALIZER]}, "status": status})

    def serve_all(self, _key: str) -> list[Action]:
        """Do what a healthy attacher would. Mostly, the kubelets also report that they use these disks."""
        keys = [key for key in self._objects if key.startswith("VolumeAttachment/")]
        actions = [action for key in keys for action in self.serve(key)]
        if self._random.random() < 0.6:
            actions += [action for key in self._objects if key.startswith("Node/") for action in self._mount_attached(key, keys)]
        return actions

    # ---- the kubelet

    def mount(self, key: str) -> list[Action]:
        """Report any disks as in use."""
        disks = ALPHABETS.examples["volumesInUse"]
        return self._patch(key, {"status": {"volumesInUse": disks[: self._random.randint(1, len(disks))]}})

    def unmount(self, key: str) -> list[Action]:
        """Report that no disk is in use."""
        return self._patch(key, {"status": {"volumesInUse": None}})

    # ---- users

    def fence(self, key: str) -> list[Action]:
        """Declare a node out of service, and perhaps not ready."""
        status = {"conditions": [{"type": "Ready", "status": self._random.choice(("True", "Unknown"))}]}
        taint = {"key": OUT_OF_SERVICE, "effect": self._random.choice(("NoExecute", "NoSchedule"))}
        return self._patch(key, {"spec": {"taints": [taint]}, "status": status})

    def add_rival(self, key: str) -> list[Action]:
        """Create a pod with the same volumes on another node."""
        spec = self._objects[key]["spec"]
        node = self._random.choice([node for node in NODES if node != spec.get("nodeName")])
        own = {field: spec[field] for field in ("containers", "volumes") if field in spec} | {"nodeName": node}
        return [Create({"kind": "Pod", "metadata": {"name": self._random.choice("abcd")}, "spec": own})]

    def move(self, key: str) -> list[Action]:
        """Remove a pod, and mostly replace it on another node."""
        removal = Delete("Pod", key.partition("/")[2], {"gracePeriodSeconds": 0})
        return [removal, *self.add_rival(key)] if self._random.random() < 0.6 else [removal]

    def _mount_attached(self, key: str, attachments: list[str]) -> list[Action]:
        words = [attachment.partition("/")[2].strip("{}").split() for attachment in attachments if "{" in attachment]
        disks = [f"kubernetes.io/csi/{driver}^{handle}" for _, handle, driver, node in words if key == f"Node/{node}"]
        return self._patch(key, {"status": {"volumesInUse": disks or None}})

    def _patch(self, key: str, patch: Object) -> list[Action]:
        return make_patches(key, self._objects[key], merge_patched(self._objects[key], patch))
