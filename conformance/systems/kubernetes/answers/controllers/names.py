"""Names that do not depend on chance: `#1` for a hash, `web-~1` for a name that the server has made, KIND/NAME for a uid."""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterable
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.answers.controllers.normal_form import clean, normal_form
from kubeproof.conformance.systems.kubernetes.answers.controllers.recording import Object
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.apiserver.metadata import GENERATED, PREFIX_MAX

SUFFIX = re.compile(f"[{GENERATED}]{{5}}")
HASHES = {
    "ReplicaSet": ("pod-template-hash",),
    "ControllerRevision": ("controller.kubernetes.io/hash", "controller-revision-hash"),
}


class Found(NamedTuple):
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
        """The text `unknown` in place of this uid."""
        uid = cls("unknown")
        uid.actual = actual
        return uid


class Names:
    """Relates the names of a recording to those of the cluster at the last rest."""

    def __init__(self) -> None:
        self._since: dict[str, int] = {}
        self._hashes: dict[str, str] = {}
        self._uids: dict[str, str] = {}
        self._same_names: Counter[str] = Counter()
        self._shown: dict[str, str] = {}
        """The name of each object in the recording, by its uid."""
        self._addresses: dict[str, str] = {}
        self._paths: dict[str, str] = {}
        """KIND/NAME in the recording, by that in the cluster."""
        self._actual: dict[tuple[str, str, str], str] = {}

    def actual(self, kind: str, namespace: str, shown: str) -> str:
        """The name of an object in the cluster. It is the same unless the server, or a hash, has made it."""
        return self._actual.get((kind, namespace, shown), shown)

    def rest(self, step: int, objects: Iterable[Found]) -> dict[str, Object]:
        """All objects at rest in normal form, by KIND/NAMESPACE/NAME."""
        found = sorted(objects, key=lambda each: int(each.value["metadata"]["resourceVersion"]))
        self._note_hashes(found)
        self._shown = {each.uid: self._unnumbered(each) for each in found}
        for each in found:
            self._since.setdefault(each.uid, step)
            self._note_uid(each)
        self._addresses = {each.value["status"]["podIP"]: each.uid for each in found if _has_address(each)}
        self._number(found)
        self._actual = {(each.kind, each.namespace, self._shown[each.uid]): each.name for each in found}
        return {self._path(each): self._form(each) for each in found}

    def whole(self, objects: Iterable[Found]) -> dict[str, Object]:
        """The objects of the last rest with all their fields, by KIND/NAMESPACE/NAME."""
        return {self._path(each): self._with_texts(clean(each.value)) for each in objects}

    def shown(self, kind: str, name: str) -> str:
        """The name in the recording of an object of the cluster, also of one that is gone."""
        return self._paths.get(f"{kind}/{name}", f"/{self._with_hashes(name)}").partition("/")[2]

    def _note_hashes(self, found: list[Found]) -> None:
        for each in sorted(found, key=lambda each: each.value["metadata"]["creationTimestamp"]):
            labels = fields.labels(each.value)
            for label in HASHES.get(each.kind, ()):
                if label in labels and labels[label] not in self._hashes:
                    self._hashes[labels[label]] = f"#{len(self._hashes) + 1}"

    def _note_uid(self, each: Found) -> None:
        if each.uid not in self._uids:
            name = f"{each.kind}/{self._shown[each.uid]}"
            self._same_names[name] += 1
            count = self._same_names[name]
            self._paths[f"{each.kind}/{each.name}"] = name
            self._uids[each.uid] = name if count == 1 or name.endswith("~") else f"{name}@{count}"

    def _unnumbered(self, each: Found) -> str:
        prefix = each.value["metadata"].get("generateName") or ""
        is_generated = prefix and SUFFIX.fullmatch(each.name.removeprefix(prefix[:PREFIX_MAX]))
        return self._with_hashes(f"{prefix}~" if is_generated else each.name)

    def _number(self, found: list[Found]) -> None:
        """Number the objects whose names the server has made from the same beginning: owners before what they own."""
        groups: defaultdict[tuple[str, str, str], list[Found]] = defaultdict(list)
        for each in found:
            if self._shown[each.uid].endswith("~"):
                groups[each.kind, each.namespace, self._shown[each.uid]].append(each)
        depths = _depths(found)
        ordered = sorted(groups.items(), key=lambda group: max(depths[each.uid] for each in group[1]))
        for (kind, _, beginning), several in ordered:
            several.sort(key=lambda each: (self._since[each.uid], json.dumps(self._form(each), sort_keys=True)))
            for number, each in enumerate(several, 1):
                self._shown[each.uid] = f"{beginning}{number}"
                self._uids[each.uid] = self._paths[f"{kind}/{each.name}"] = f"{kind}/{beginning}{number}"

    def _path(self, each: Found) -> str:
        return "/".join(filter(None, (each.kind, each.namespace, self._shown[each.uid])))

    def _form(self, each: Found) -> Object:
        form: Object = self._with_texts(normal_form(each.kind, each.value))
        if each.kind == "EndpointSlice":
            form.get("endpoints", []).sort(key=lambda each: (each.get("target", ""), each["addresses"]))
            form.get("ports", []).sort(key=lambda each: (each.get("name", ""), each.get("port", 0)))
        return form | {"since": self._since[each.uid]}

    def _with_texts(self, value: Any) -> Any:
        if isinstance(value, dict):
            texts = {name: self._with_texts(each) for name, each in value.items()}
            if "uid" in value and value["uid"] not in self._uids:
                texts["uid"] = UnknownUid.of(value["uid"])
            if {"kind", "name", "uid"} <= texts.keys():
                texts["name"] = self._paths.get(f"{value['kind']}/{value['name']}", f"/{texts['name']}").partition("/")[2]
            return texts
        if isinstance(value, list):
            return [self._with_texts(each) for each in value]
        return self._text(value) if isinstance(value, str) else value

    def _text(self, text: str) -> str:
        if text in self._uids:
            return self._uids[text]
        if text in self._paths:
            return self._paths[text]
        if text in self._addresses:
            return f"ip of {self._shown[self._addresses[text]]}"
        return self._with_hashes(text)

    def _with_hashes(self, text: str) -> str:
        for actual, shown in self._hashes.items():
            if actual in text:
                text = text.replace(actual, shown)
        return text


def _has_address(each: Found) -> bool:
    return each.kind == "Pod" and bool(each.value["status"].get("podIP"))


def _depths(found: list[Found]) -> dict[str, int]:
    """How many owners an object has above it, by its uid. Slices, which name pods, come last."""
    owners = {each.uid: [owner["uid"] for owner in fields.owners(each.value)] for each in found}
    depths = {each.uid: len(found) if each.kind == "EndpointSlice" else 0 for each in found}
    for _ in found:  # owners may be in a circle
        deeper = {
            uid: max([depth, *(depths[owner] + 1 for owner in owners[uid] if owner in depths)]) for uid, depth in depths.items()
        }
        if deeper == depths:
            break
        depths = deeper
    return depths
