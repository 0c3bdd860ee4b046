"""Objects as items: each is decoded once, and equal ones are the same Python object.

An item has no generated name, uid, version or time, and none of the fields on which no component acts. Pods and nodes are
identified by tokens such as `pod-0` and `node-1`, wherever they are mentioned, so that a state can be renamed (symmetry.py).
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Hashable, Iterable, Mapping
from functools import cache, cached_property
from typing import Any, ClassVar, TypeVar
from zlib import crc32

from kubeproof.conformance.systems.kubernetes.model.api import START
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import timestamp

Shared = TypeVar("Shared", bound=Hashable)
TOKEN = re.compile(r"\b(?:pod|node)-\d+\b")
LATEST, OUTDATED = '"resourceVersion": "2"', '"resourceVersion": "1"'
"""Versions are only compared with the stored one, so there are two."""
CONTAINERS, OUTAGES, CLOCKS = NOT_STORED = "containers", "outages", "clocks"
"""Collections outside of etcd: what runs on the nodes, the nodes whose kubelets reach no API server, and a CronJob's time."""
CLAIMS = "persistentvolumeclaims"
BUDGETS = "poddisruptionbudgets"
OLD = "app:1"
NEW = "app:2"
NOW = START + 3600
"""Stored times are START, so by now every backoff has ended. Only those of schedules and evictions are kept."""
_TIME = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z")
_KEPT_TIMES = {"CronJob": "lastScheduleTime", "PodDisruptionBudget": "disruptedPods"}


class Item:
    """A JSON value, given by its text. `shape` is a digest of the text without the numbers of pods and nodes."""

    _all: ClassVar[dict[str, Item]] = {}
    text: str
    value: Object
    tokens: tuple[str, ...]
    shape: int
    _renamed: dict[tuple[str, ...], Item]

    def __new__(cls, text: str) -> Item:
        if text not in cls._all:
            item = cls._all[text] = super().__new__(cls)
            item.text, item.value, item._renamed = text, json.loads(text), {}
            item.tokens = tuple(dict.fromkeys(TOKEN.findall(text)))
            item.shape = crc32(TOKEN.sub("", text).encode())
        return cls._all[text]

    def __reduce__(self) -> tuple[type[Item], tuple[str]]:
        return Item, (self.text,)

    def __repr__(self) -> str:
        return f"Item({self.text!r})"

    @classmethod
    def of(cls, value: Object) -> Item:
        """Return the item of a value as it is."""
        return cls(json.dumps(value, sort_keys=True))

    def renamed(self, renaming: Mapping[str, str]) -> Item:
        """Return the item with other tokens. The renaming must have all of its own."""
        new = tuple([renaming[each] for each in self.tokens])
        if new not in self._renamed:
            self._renamed[new] = Item(TOKEN.sub(lambda found: renaming[found[0]], self.text))
        return self._renamed[new]

    @cached_property
    def outdated(self) -> Item:
        """The object, or a request with its version, after somebody has changed the stored one."""
        return Item(self.text.replace(LATEST, OUTDATED))

    @cached_property
    def collection(self) -> str:
        """The plural name of an object's kind."""
        return f"{self.value['kind'].lower().removesuffix('s')}s"

    @cached_property
    def name(self) -> str:
        """The name of an object."""
        return str(self.value["metadata"]["name"])

    @cached_property
    def uid(self) -> str:
        """The uid of an object. That of a pod is its token."""
        return str(self.value["metadata"]["uid"])

    @cached_property
    def node(self) -> str:
        """The node of a pod or of its containers, "" if there is none."""
        return str(self.value.get("spec", {}).get("nodeName", ""))

    @cached_property
    def owner(self) -> str:
        """The uid of an object's controlling owner."""
        return controller_of(self.value)

    @cached_property
    def key(self) -> str:
        """What identifies an object in a state. That of a request (server.py) is the key of its target."""
        if "key" in self.value:
            return str(self.value["key"])
        return f"{CONTAINERS}/{self.node}/{self.uid}" if self.collection == CONTAINERS else f"{self.collection}/{self.name}"


Items = tuple[Item, ...]


class Renaming(dict[str, str]):
    """The new token for each old one. It never changes, and remembers each `item` that it has renamed."""

    __hash__ = object.__hash__  # type: ignore[assignment]

    def __init__(self, pairs: Iterable[tuple[str, str]]) -> None:
        super().__init__(pairs)
        self.item: Callable[[Item], Item] = cache(lambda item: item.renamed(self))

    @cached_property
    def inverse(self) -> Renaming:
        """The renaming that undoes this one."""
        return Renaming.of(tuple([(new, old) for old, new in self.items()]))

    @staticmethod
    @cache
    def of(pairs: tuple[tuple[str, str], ...]) -> Renaming:
        """Return the same Python object for equal pairs."""
        return Renaming(pairs)


@cache
def shared(value: Shared) -> Shared:
    """Return the same Python object for equal values, which saves memory, and time when they are compared."""
    return value


def stored(value: Object, token: str) -> Item:
    """Return the item of an object that the API server has stored. A pod gets this token."""
    kind = value["kind"]
    metadata = dict(value["metadata"])
    metadata.pop("managedFields", None)
    if metadata.pop("generateName", None) and "hostname" not in value["spec"]:  # a StatefulSet gives both, and the name
        metadata["name"] = token
    if kind == "Deployment":
        metadata.pop("annotations", None)
    metadata |= {"uid": token if kind == "Pod" else f"{kind}:{metadata['name']}", "resourceVersion": "2", "generation": 1}
    status = {"status": _status(kind, value.get("status") or {}, "ownerReferences" in metadata)} if "spec" in value else {}
    item = Item(_TIME.sub(timestamp(START), json.dumps(value | {"metadata": metadata} | status, sort_keys=True)))
    if kind in _KEPT_TIMES and (time := value["status"].get(_KEPT_TIMES[kind])):
        return Item.of(item.value | {"status": item.value["status"] | {_KEPT_TIMES[kind]: time}})
    return item


def make_clock(minutes: int) -> Item:
    """Return the clock of a CronJob, so many minutes after its creation."""
    metadata = {"name": "clock", "uid": "clock"}
    return Item.of({"kind": "Clock", "metadata": metadata, "minutes": minutes, "time": START + 60 * minutes})


def _status(kind: str, status: Object, is_owned: bool) -> Object:
    """Return the part of a status on which some component acts."""

    def only(*names: str) -> Object:
        return {name: status[name] for name in names if status.get(name)}

    ready: list[Any] = [each for each in status.get("conditions") or () if each["type"] == "Ready"]
    match kind:
        case "Pod":
            is_ready = any(each["status"] == "True" for each in ready)
            condition = {"type": "Ready", "status": "True", "lastTransitionTime": timestamp(START)}
            return only("phase", "qosClass", "reason") | ({"conditions": [condition]} if is_ready else {})
        case "Node":
            return only("allocatable") | {"conditions": [{"type": "Ready", "status": each["status"]} for each in ready]}
        case "ReplicaSet":  # the API server requires that the other two counts are not lower
            available = status.get("availableReplicas", 0) if is_owned else 0
            return dict.fromkeys(("availableReplicas", "readyReplicas", "replicas"), available)
        case "StatefulSet":
            return {"replicas": 0} | only("currentRevision", "collisionCount")
        case "Job":
            return only("succeeded", "failed", "uncountedTerminatedPods", "conditions", "completionTime")
        case "PersistentVolumeClaim":
            return only("phase")
        case "CronJob":
            active = [{name: each[name] for name in each if name != "resourceVersion"} for each in status.get("active") or ()]
            return {"active": active} if active else {}
        case "PodDisruptionBudget":
            return only("observedGeneration", "currentHealthy", "desiredHealthy", "disruptionsAllowed")
    return only("collisionCount")
