"""Interned, normalized API objects, of which the states of the failover model consist.

An `Item` is decoded once, and equal items are the same Python object, so states are cheap to hash and compare. `normalize_stored`
normalizes an object first. It replaces generated names, UIDs, versions and times by fixed values, and drops the fields on which
neither a component nor an invariant depends. Otherwise equal situations would be different states.

Pods and nodes are identified by *tokens* such as `pod-0` and `node-1` wherever they are mentioned. So symmetry reduction can
rename them by text substitution (`symmetry`).
"""

import re
import sys
from collections.abc import Callable, Hashable, Iterable, Mapping
from functools import cache, cached_property
from typing import Any, ClassVar
from zlib import crc32

import msgspec

from kubeproof.conformance.systems.kubernetes.failover_model.setup.fidelity import Fidelity
from kubeproof.conformance.systems.kubernetes.model.api import START
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import timestamp

TOKEN = re.compile(r"(?:p(?<!\wp)od|n(?<!\wn)ode)-\d+\b")
"""Matches such as `pod-0`. With a leading `\\b`, the search would be several times slower."""
LATEST, OUTDATED = '"resourceVersion": "2"', '"resourceVersion": "1"'
"""Versions are only compared with the stored one, so there are two."""
CONTAINERS, OUTAGES, CLOCKS = NOT_STORED = "containers", "outages", "clocks"
"""Collections outside of etcd: what runs on the nodes, the nodes whose kubelets reach no API server, and a CronJob's time."""
CLAIMS = "persistentvolumeclaims"
BUDGETS = "poddisruptionbudgets"
QUOTAS = "resourcequotas"
SLICES = "endpointslices"
ADDRESS = "address"
"""The annotation with the IP address that a pod has while it runs. Other pods have none, since no component would read it."""
OLD = "app:1"
NEW = "app:2"
NOW = START + 3600
"""Stored times are START, so by now every backoff has ended. Only those of schedules and evictions are kept."""
_AROUND_TOKENS = re.compile(f"({TOKEN.pattern})")
_TIME = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z")
_POD_IP = "10.244.0.2"
_KEPT_TIMES = {"CronJob": "lastScheduleTime", "PodDisruptionBudget": "disruptedPods"}


class Item:
    """An interned JSON value, identified by its text."""

    __slots__ = ("__dict__", "_renamed", "collection", "key", "name", "node", "shape", "text", "tokens", "uid", "value")
    _all: ClassVar[dict[str, Item]] = {}
    text: str
    value: Object
    tokens: tuple[str, ...]
    shape: int
    """A hash of the text without its tokens."""
    collection: str
    """The plural name of an object's kind. This and the following are "" for a value that lacks them."""
    name: str
    uid: str
    """That of a pod is its token."""
    node: str
    """The node of a pod or of its containers."""
    key: str
    """What identifies an object in a state. That of a request (reference_calls/server.py) is the key of its target."""
    _renamed: dict[tuple[str, ...], Item]

    def __new__(cls, text: str) -> Item:
        item = cls._all.get(text)
        if item is None:
            item = super().__new__(cls)
            item._decode(text)
            cls._all[text] = item
        return item

    def _decode(self, text: str) -> None:
        """Fill the slots. The inner loops of a search read them several times as fast as cached properties."""
        self.text = text
        self.value = value = msgspec.json.decode(text)
        parts = _AROUND_TOKENS.split(text)
        self.tokens = tuple(dict.fromkeys(map(sys.intern, parts[1::2])))
        self.shape = crc32("".join(parts[::2]).encode())
        self._renamed = {}
        metadata = value.get("metadata", {})
        self.collection = sys.intern(f"{value['kind'].lower().removesuffix('s')}s") if "kind" in value else ""
        self.name = sys.intern(metadata.get("name", ""))
        self.uid = sys.intern(metadata.get("uid", ""))
        self.node = sys.intern(value.get("spec", {}).get("nodeName", ""))
        path = f"{self.node}/{self.uid}" if self.collection == CONTAINERS else self.name
        self.key = sys.intern(value.get("key", f"{self.collection}/{path}"))

    def __reduce__(self) -> tuple[type[Item], tuple[str]]:
        return Item, (self.text,)

    def __repr__(self) -> str:
        return f"Item({self.text!r})"

    @classmethod
    def intern(cls, value: Object) -> Item:
        """Return the item of a value, without normalizing it."""
        return cls(_encode(value))

    def rename(self, renaming: Mapping[str, str]) -> Item:
        """Return the item with its tokens replaced. The renaming must cover all of them."""
        if not self.tokens:
            return self
        new = tuple([renaming[token] for token in self.tokens])
        if new == self.tokens:
            return self
        if new not in self._renamed:
            self._renamed[new] = Item(TOKEN.sub(lambda found: renaming[found[0]], self.text))
        return self._renamed[new]

    @cached_property
    def outdated(self) -> Item:
        """This object, or this request with its resourceVersion, after the stored object has changed."""
        return Item(self.text.replace(LATEST, OUTDATED))

    @cached_property
    def restored(self) -> Item:
        """This object from a backup, once it is the stored one again."""
        return Item(self.text.replace(OUTDATED, LATEST))

    @cached_property
    def owner(self) -> str:
        """The uid of an object's controlling owner."""
        return controller_of(self.value)


Items = tuple[Item, ...]


class _Interned(tuple[Any, ...]):
    """A tuple that exists once for its elements, and so can be hashed by its address."""

    __slots__ = ()
    __hash__ = object.__hash__

    def __reduce__(self) -> tuple[Any, ...]:
        return intern_tuple, ((*self,),)


_tuples: dict[tuple[Any, ...], tuple[Any, ...]] = {(): ()}


def intern_tuple[Shared: Hashable](elements: Iterable[Shared]) -> tuple[Shared, ...]:
    """Return the same Python object for equal elements. It is hashed in constant time, which makes it a cheap key for memos.

    Its hash is not that of a plain tuple. So the objects and the delays of each state must come from here.
    """
    plain = tuple(elements)
    interned = _tuples.get(plain)
    if interned is None:
        interned = _tuples[plain] = _Interned(plain)
    return interned


class Renaming(dict[str, str]):
    """An immutable map from old tokens to new ones. `item` applies it to an item, with memoization."""

    __hash__ = object.__hash__  # type: ignore[assignment]

    def __init__(self, pairs: Iterable[tuple[str, str]]) -> None:
        super().__init__(pairs)
        self.item: Callable[[Item], Item] = cache(lambda item: item.rename(self))

    @cached_property
    def inverse(self) -> Renaming:
        """The renaming that undoes this one."""
        return Renaming.intern(tuple([(new, old) for old, new in self.items()]))

    @staticmethod
    @cache
    def intern(pairs: tuple[tuple[str, str], ...]) -> Renaming:
        """Return the same Python object for equal pairs."""
        return Renaming(pairs)


_values: dict[Any, Any] = {}


def intern_value[Shared: Hashable](value: Shared) -> Shared:
    """Return the same Python object for equal values, which saves memory, and time when they are compared."""
    return _values.setdefault(value, value)  # type: ignore[no-any-return]


def normalize_stored(value: Object, token: str, fidelity: Fidelity) -> Item:
    """Normalize an object that the API server has stored, and return its item. A pod gets this token."""
    kind = value["kind"]
    metadata = dict(value["metadata"])
    metadata.pop("managedFields", None)
    # A StatefulSet's pod has a generateName too, but its name matters. It is that of its host.
    if metadata.pop("generateName", None) and value.get("spec", {}).get("hostname") != metadata["name"]:
        metadata["name"] = token.removeprefix(f"{kind}:")  # The token of an existing object is its UID.
    kept = fidelity.list_kept(f"{kind.lower()}s.metadata")
    if kind == "Deployment" and "annotations" not in kept:
        metadata.pop("annotations", None)
    metadata |= {"uid": token if kind == "Pod" else f"{kind}:{metadata['name']}", "resourceVersion": "2"}
    metadata["generation"] = metadata.get("generation", 1) if "generation" in kept else 1
    status = {"status": keep_status(value, fidelity)} if "spec" in value else {}
    if (address := metadata.get("annotations", {}).get(ADDRESS)) and status["status"].get("phase") == "Running":
        status["status"] |= {"podIP": address, "podIPs": [{"ip": address}]}
    item = Item(_TIME.sub(timestamp(START), _encode(value | {"metadata": metadata} | status)))
    if kind in _KEPT_TIMES and (time := value["status"].get(_KEPT_TIMES[kind])):
        return Item.intern(item.value | {"status": item.value["status"] | {_KEPT_TIMES[kind]: time}})
    return item


def make_clock(minutes: int) -> Item:
    """Return the clock of a CronJob, so many minutes after its creation."""
    metadata = {"name": "clock", "uid": "clock"}
    return Item.intern({"kind": "Clock", "metadata": metadata, "minutes": minutes, "time": START + 60 * minutes})


def _encode(value: Object) -> str:
    """Return JSON with sorted keys, and with a space after each colon and comma."""
    return msgspec.json.format(msgspec.json.encode(value, order="sorted"), indent=0).decode()


def keep_status(value: Object, fidelity: Fidelity) -> Object:
    """Return the part of an object's status that a component or an invariant reads."""
    kind = value["kind"]
    status = value.get("status") or {}
    if kind == "Pod" and fidelity.has_pod_details:
        return _replace_pod_ids(status)
    kept = fidelity.list_kept(f"{kind.lower()}s.status")
    if kind == "ReplicaSet" and "ownerReferences" in value["metadata"]:
        kept.append("availableReplicas")
    return {name: status[name] for name in kept if name in status} | _reduce_status(kind, status, kept)


def _replace_pod_ids(status: Object) -> Object:
    """Return the status of a pod without the values that would tell it from an equal one."""
    if status.get("podIP"):
        status = status | {"podIP": _POD_IP, "podIPs": [{"ip": _POD_IP}]}
    if containers := status.get("containerStatuses"):
        same = [each | {"containerID": "kubeproof://container"} if each.get("containerID") else each for each in containers]
        status = status | {"containerStatuses": same}
    return status


def _complete_counts(status: Object, kept: list[str]) -> Object:
    """Return the lowest counts of pods that the API server accepts together with those that are `kept`."""
    known = {name: status.get(name, 0) for name in kept}
    available = known.get("availableReplicas", 0)
    ready = known.get("readyReplicas", available)
    parts = [known.get(name, 0) for name in ("updatedReplicas", "fullyLabeledReplicas")]
    return {"availableReplicas": available, "readyReplicas": ready, "replicas": known.get("replicas", max(ready, *parts))}


def _reduce_status(kind: str, status: Object, kept: list[str]) -> Object:
    """Return the part of a status on which some component acts. A required count is invented unless it is `kept`."""

    def pick(*names: str) -> Object:
        return {name: status[name] for name in names if status.get(name)}

    ready: list[Any] = [each for each in status.get("conditions") or () if each["type"] == "Ready"]
    match kind:
        case "Pod":
            is_ready = any(each["status"] == "True" for each in ready)
            condition = {"type": "Ready", "status": "True", "lastTransitionTime": timestamp(START)}
            return pick("phase", "qosClass", "reason") | ({"conditions": [condition]} if is_ready else {})
        case "Node":
            return pick("allocatable") | {"conditions": [{"type": "Ready", "status": each["status"]} for each in ready]}
        case "ReplicaSet":
            return _complete_counts(status, kept)
        case "Deployment":
            return pick("collisionCount") | {name: count for name, count in _complete_counts(status, kept).items() if count}
        case "StatefulSet":
            return {"replicas": status["replicas"] if "replicas" in kept else 0} | pick("currentRevision", "collisionCount")
        case "Job":
            return pick("succeeded", "failed", "uncountedTerminatedPods", "conditions", "completionTime", "completedIndexes")
        case "PersistentVolumeClaim":
            return pick("phase")
        case "CronJob":
            active = [{name: job[name] for name in job if name != "resourceVersion"} for job in status.get("active") or ()]
            return {"active": active} if active else {}
        case "ResourceQuota":
            return pick("hard", "used")
        case "PodDisruptionBudget":
            return pick("observedGeneration", "currentHealthy", "desiredHealthy", "disruptionsAllowed")
    return pick("collisionCount")
