"""Replaces the random names in a cluster by canonical ones, so that it can be compared with a recorded cluster.

Two clusters never agree on template hashes, generated names, UIDs or pod IPs. Recordings of controllers therefore have:

- `#1` for the first template hash, as in the ReplicaSet `web-#1`;
- `web-~1` for the first object whose name was generated from the prefix `web-`;
- KIND/NAME for a UID, with `@2` for the second object of that name;
- `ip of NAME` for a pod's IP.

`Names` renames the reference's objects in the same way whenever the cluster has converged, and translates back when a step
names an object.
"""

import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterable
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.normal_form import clean, normalize_object
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.recording import Object
from kubeproof.impl.apiserver.metadata import GENERATED, PREFIX_MAX

SUFFIX = re.compile(f"[{GENERATED}]{{5}}")
HASHES = {
    "ReplicaSet": ("pod-template-hash",),
    "ControllerRevision": ("controller.kubernetes.io/hash", "controller-revision-hash"),
}


class ClusterObject(NamedTuple):
    """An object of the cluster."""

    kind: str
    value: Object

    @property
    def namespace(self) -> str:
        """Its namespace, or ""."""
        return fields.namespace(self.value)

    @property
    def name(self) -> str:
        """Its name in the cluster."""
        return fields.name(self.value)

    @property
    def uid(self) -> str:
        """Its uid."""
        return fields.uid(self.value)


class UnknownUid(str):
    """A uid that no listed object has. A recording has `unknown` for it, or the `actual` uid that a step has made up."""

    __slots__ = ("actual",)
    actual: str

    @classmethod
    def of(cls, actual: str) -> UnknownUid:
        """Return the text `unknown`, which remembers the actual UID."""
        uid = cls("unknown")
        uid.actual = actual
        return uid


class Names:
    """Maps between the canonical names of a recording and the names in the cluster when it last converged."""

    def __init__(self) -> None:
        self._since: dict[str, int] = {}
        """The step after which each object first existed, by its uid."""
        self._hashes: dict[str, str] = {}
        self._uids: dict[str, str] = {}
        self._same_names: Counter[str] = Counter()
        self._shown: dict[str, str] = {}
        """The name of each object in the recording, by its uid."""
        self._addresses: dict[str, str] = {}
        self._paths: dict[str, str] = {}
        """KIND/NAME in the recording, by that in the cluster."""
        self._actual: dict[tuple[str, str, str], str] = {}

    def get_actual_name(self, kind: str, namespace: str, canonical: str) -> str:
        """Return an object's name in the cluster. It differs from the canonical one only if it is generated or has a hash."""
        return self._actual.get((kind, namespace, canonical), canonical)

    def canonicalize(self, step: int, objects: Iterable[ClusterObject]) -> dict[str, Object]:
        """Name the objects of a converged cluster, and return their normal forms by KIND/NAMESPACE/NAME."""
        found = sorted(objects, key=lambda item: int(item.value["metadata"]["resourceVersion"]))
        self._note_hashes(found)
        self._shown = {item.uid: self._mask_name(item) for item in found}
        for item in found:
            self._since.setdefault(item.uid, step)
            self._note_uid(item)
        self._addresses = {item.value["status"]["podIP"]: item.uid for item in found if _has_address(item)}
        self._number_generated_names(found)
        self._actual = {(item.kind, item.namespace, self._shown[item.uid]): item.name for item in found}
        return {self._format_path(item): self._normalize(item) for item in found}

    def canonicalize_all_fields(self, objects: Iterable[ClusterObject]) -> dict[str, Object]:
        """Return the objects that `canonicalize` has just named, with all their fields, by KIND/NAMESPACE/NAME."""
        return {self._format_path(item): self._rename_in_value(clean(item.value)) for item in objects}

    def get_canonical_name(self, kind: str, name: str) -> str:
        """Return the canonical name of an object of the cluster, even if it is deleted."""
        return self._paths.get(f"{kind}/{name}", f"/{self._replace_hashes(name)}").partition("/")[2]

    def _note_hashes(self, found: list[ClusterObject]) -> None:
        for item in sorted(found, key=lambda item: item.value["metadata"]["creationTimestamp"]):
            labels = fields.labels(item.value)
            for label in HASHES.get(item.kind, ()):
                if label in labels and labels[label] not in self._hashes:
                    self._hashes[labels[label]] = f"#{len(self._hashes) + 1}"

    def _note_uid(self, item: ClusterObject) -> None:
        if item.uid not in self._uids:
            name = f"{item.kind}/{self._shown[item.uid]}"
            self._same_names[name] += 1
            count = self._same_names[name]
            self._paths[f"{item.kind}/{item.name}"] = name
            self._uids[item.uid] = name if count == 1 or name.endswith("~") else f"{name}@{count}"

    def _mask_name(self, item: ClusterObject) -> str:
        prefix = item.value["metadata"].get("generateName") or ""
        is_generated = prefix and SUFFIX.fullmatch(item.name.removeprefix(prefix[:PREFIX_MAX]))
        return self._replace_hashes(f"{prefix}~" if is_generated else item.name)

    def _number_generated_names(self, found: list[ClusterObject]) -> None:
        """Number the objects with the same `generateName`, by age and content. Owners come before their dependents."""
        groups: defaultdict[tuple[str, str, str], list[ClusterObject]] = defaultdict(list)
        for item in found:
            if self._shown[item.uid].endswith("~"):
                groups[item.kind, item.namespace, self._shown[item.uid]].append(item)
        depths = _compute_owner_depths(found)
        ordered = sorted(groups.items(), key=lambda group: max(depths[item.uid] for item in group[1]))
        for (kind, _, prefix), siblings in ordered:
            siblings.sort(key=lambda item: (self._since[item.uid], json.dumps(self._normalize(item), sort_keys=True)))
            for number, item in enumerate(siblings, 1):
                self._shown[item.uid] = f"{prefix}{number}"
                self._uids[item.uid] = self._paths[f"{kind}/{item.name}"] = f"{kind}/{prefix}{number}"

    def _format_path(self, item: ClusterObject) -> str:
        return "/".join(filter(None, (item.kind, item.namespace, self._shown[item.uid])))

    def _normalize(self, item: ClusterObject) -> Object:
        form: Object = self._rename_in_value(normalize_object(item.kind, item.value))
        if item.kind == "EndpointSlice":
            form.get("endpoints", []).sort(key=lambda endpoint: (endpoint.get("target", ""), endpoint["addresses"]))
            form.get("ports", []).sort(key=lambda port: (port.get("name", ""), port.get("port", 0)))
        return form | {"since": self._since[item.uid]}

    def _rename_in_value(self, value: Any) -> Any:
        if isinstance(value, dict):
            texts = {name: self._rename_in_value(child) for name, child in value.items()}
            if "uid" in value and value["uid"] not in self._uids:
                texts["uid"] = UnknownUid.of(value["uid"])
            if {"kind", "name", "uid"} <= texts.keys():
                texts["name"] = self._paths.get(f"{value['kind']}/{value['name']}", f"/{texts['name']}").partition("/")[2]
            return texts
        if isinstance(value, list):
            return [self._rename_in_value(child) for child in value]
        return self._rename_in_text(value) if isinstance(value, str) else value

    def _rename_in_text(self, text: str) -> str:
        if text in self._uids:
            return self._uids[text]
        if text in self._paths:
            return self._paths[text]
        if text in self._addresses:
            return f"ip of {self._shown[self._addresses[text]]}"
        return self._replace_hashes(text)

    def _replace_hashes(self, text: str) -> str:
        for actual, canonical in self._hashes.items():
            if actual in text:
                text = text.replace(actual, canonical)
        return text


def _has_address(item: ClusterObject) -> bool:
    return item.kind == "Pod" and bool(item.value["status"].get("podIP"))


def _compute_owner_depths(found: list[ClusterObject]) -> dict[str, int]:
    """Return the length of each object's chain of owners, by UID. EndpointSlices name pods, so they count as deepest."""
    owners = {item.uid: [owner["uid"] for owner in fields.owners(item.value)] for item in found}
    depths = {item.uid: len(found) if item.kind == "EndpointSlice" else 0 for item in found}
    for _ in found:  # The iteration is bounded, because owner references may form a cycle.
        deeper = {
            uid: max([depth, *(depths[owner] + 1 for owner in owners[uid] if owner in depths)]) for uid, depth in depths.items()
        }
        if deeper == depths:
            break
        depths = deeper
    return depths
