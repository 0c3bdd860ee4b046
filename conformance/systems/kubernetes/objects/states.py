"""A multi-version store of API objects, in which rules can read any recent state of a cluster.

Copying the cluster at each write would be too slow. As in MVCC, `Store` keeps a chain of `Version`s for each object, with
indexes by namespace, owner and node. `Objects` is a read-only snapshot, which skips the versions that are later than its
number. So a write costs the same however many objects there are.

`History` owns the store. A history that is built from logs may be incomplete: then a query raises `Unrecorded` instead of
returning a wrong result.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence, Set

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    HOSTNAME,
    REQUIRED,
    Object,
    at,
    controller,
    finalizers,
    has,
    has_ended,
    items,
    labels,
    list_claim_names,
    name,
    namespace,
    node_of,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write

DEFAULT = "default"
Key = tuple[str, str]
"""The namespace and the name of an object."""
IN, OF, ON = "in", "of", "on"
"""The indexes of objects: by the name of their namespace, the UID of each owner, and the name of their node."""
REPELS = "repels"
"""The index of bound pods with a required anti-affinity for their host, by their node."""
SELECTS = "selects"
"""The index of budgets, and of bound pods with a wider anti-affinity, by the namespace or "" and the matchLabels they select."""
NAMES = "names"
"""The index of pods by their claims, and of autoscalers by their target, each with its namespace."""
UNBOUND = "unbound"
"""The index of pods without a node."""
LABELLED = "labelled"
"""The index of pods by their namespace and each of their labels."""
UNSETTLED = "unsettled"
"""The index of a Job's pods that are unfinished or have a finalizer. The Job may have thousands of finished ones."""
_BUDGETS = "poddisruptionbudgets"
_AUTOSCALERS = "horizontalpodautoscalers"


class Unrecorded(Exception):
    """A query needs data that the history may lack. The argument is the kind whose objects or writes may be missing."""


class Version(Struct, gc=False):
    """A numbered write, linked to the previous version of the object with the same name.

    `entries` are the object's index entries. They are recomputed only when the `traits` on which they depend change. For an
    active pod, `counted` is its key in `Store.active`: its controller and its readiness.
    """

    number: int
    write: Write
    key: Key
    previous: Version | None
    traits: tuple[object, ...] = ()
    entries: Set[Hashable] = frozenset()
    counted: tuple[str, bool] | None = None


class Store:
    """The versions of all objects. This class assumes that it gets every write; a subclass with gaps overrides `require`."""

    def __init__(self) -> None:
        self.latest: defaultdict[str, dict[Key, Version]] = defaultdict(dict)
        self.keys: dict[tuple[str, str], Key] = {}
        """The key of each object, by its kind and UID."""
        self.index: dict[Hashable, dict[Key, None]] = {}
        """By kind, index and value, the objects that have that value in any of their versions."""
        self.active: Counter[tuple[str, bool]] = Counter()
        """The present number of active pods, by their controller and whether they are ready."""
        self.selector_keys: dict[tuple[str, ...], None] = {}
        """The keys of the matchLabels in the index SELECTS. Many workloads use the same few."""

    def require(self, kind: str, index: str = "", value: str = "", among: Mapping[Key, object] | None = None) -> None:
        """Raise Unrecorded unless all objects of a kind are known, or all that an index has under a value.

        Of the known ones, the query reads only those `among` some keys, if these are given.
        """

    def require_absence(self, kind: str, key: Key | None = None) -> None:
        """Raise Unrecorded unless an object that was not found is certainly absent. Without a key, it may have any."""

    def require_object(self, kind: str, key: Key) -> None:
        """Raise Unrecorded unless the versions of an object are known."""

    def is_known_since(self, kind: str, key: Key, number: int) -> bool:  # noqa: ARG002
        """Whether the store has each version of an object from the state with a number on."""
        return True

    def is_creation(self, version: Version) -> bool:
        """Whether a version is that of a creation, and not just the first one that is known."""
        return version.write.old is None

    def add(self, number: int, write: Write) -> Version:
        """Add the next version. If a malformed object causes an exception, the store is unchanged."""
        _, kind, old, new = write[:4]
        latest = self.latest[kind]
        metadata = (new or old or {})["metadata"]
        key = metadata.get("namespace", ""), metadata["name"]
        previous = latest.get(key)
        version = Version(number, write, key, previous)
        if new is not None:
            is_running = kind == "pods" and not has_ended(new)
            version.traits = (
                metadata.get("uid"),
                metadata.get("ownerReferences"),
                metadata.get("labels"),
                new.get("spec") if kind in (_BUDGETS, _AUTOSCALERS) else None,
                node_of(new),
                is_running or bool(metadata.get("finalizers")),
            )
            if is_running and metadata.get("deletionTimestamp") is None:
                version.counted = controller(new), has(new, "Ready")
            if previous is not None and previous.traits == version.traits:
                version.entries = previous.entries
            else:
                self._index(version, new)
        if old is None:
            latest.pop(key, None)  # Objects are in the order of their creation.
        latest[key] = version
        if (counted := previous.counted if previous else None) != version.counted:
            self._count(counted, -1)
            self._count(version.counted, 1)
        return version

    def _index(self, version: Version, value: Object) -> None:
        kind = version.write.kind
        entries = _compute_index_entries(kind, value)
        for scope, selector in _list_selectors(kind, value):
            wanted = at(selector, "matchLabels") or {}
            entries.add((kind, SELECTS, scope, tuple(wanted), tuple(wanted.values())))
            self.selector_keys[tuple(wanted)] = None
        version.entries = entries
        self.keys[kind, uid(value)] = version.key
        for entry in version.entries:
            self.index.setdefault(entry, {})[version.key] = None

    def _count(self, entry: tuple[str, bool] | None, change: int) -> None:
        if entry is not None:
            self.active[entry] += change
            if not self.active[entry]:
                del self.active[entry]

    def forget(self, version: Version) -> None:
        """Discard the predecessor of a version, and the index entries that only it needed."""
        previous = version.previous
        version.previous = None
        if previous is not None and previous.entries is version.entries:
            return
        write = version.write
        key = version.key
        latest = self.latest[write.kind]
        if previous:
            for entry in previous.entries - version.entries:
                keys = self.index[entry]
                if not any(entry in later.entries for later in iter_version_chain(latest[key])):
                    del keys[key]
                if not keys:
                    del self.index[entry]
        if write.new is None:
            self.keys.pop((write.kind, uid(write.value)), None)
            if latest[key] is version:
                del latest[key]


def make_object_key(value: Object) -> Key:
    """Return the key of an object."""
    return namespace(value), name(value)


def iter_version_chain(version: Version | None) -> Iterator[Version]:
    """Yield a version and those before it."""
    while version is not None:
        yield version
        version = version.previous


def _compute_index_entries(kind: str, value: Object) -> set[Hashable]:
    entries: set[Hashable] = {(kind, OF, owner["uid"]) for owner in owners(value)}
    entries.add((kind, IN, namespace(value)))
    if kind == "pods":
        entries.update((kind, LABELLED, namespace(value), label) for label in labels(value).items())
        entries.update((kind, NAMES, namespace(value), claim) for claim in list_claim_names(value))
        if not node_of(value):
            entries.add((kind, UNBOUND, ""))
    elif kind == _AUTOSCALERS:
        entries.add((kind, NAMES, namespace(value), at(value, "spec", "scaleTargetRef", "name")))
    if node := node_of(value):
        entries.add((kind, ON, node))
        terms = items(value, "spec", "affinity", "podAntiAffinity", REQUIRED) if kind == "pods" else []
        if any(term["topologyKey"] == HOSTNAME for term in terms):
            entries.add((kind, REPELS, node))
    if _is_unsettled(kind, value) and any(owner["kind"] == "Job" for owner in owners(value)):
        entries.add((kind, UNSETTLED, controller(value)))
    return entries


def _list_selectors(kind: str, value: Object) -> Iterator[tuple[str, Object | None]]:
    """Yield the selectors of an object for the index SELECTS, each after its namespace, or "" if it may have others."""
    if kind == _BUDGETS:
        yield namespace(value), at(value, "spec", "selector")
    elif kind == "pods" and node_of(value):
        for term in items(value, "spec", "affinity", "podAntiAffinity", REQUIRED):
            if term["topologyKey"] != HOSTNAME:
                is_local = "namespaceSelector" not in term and not term.get("namespaces")
                yield namespace(value) if is_local else "", term.get("labelSelector")


def _is_unsettled(kind: str, value: Object) -> bool:
    return kind == "pods" and (bool(finalizers(value)) or not has_ended(value))


class Objects:
    """A snapshot of a store after `number` writes, overlaid with hypothetical `changes`. Kinds are named by their plural.

    A query raises Unrecorded if logs may lack part of its result. Prefer the narrowest query: it is the fastest, and the least
    likely to hit a gap.
    """

    __slots__ = ("_changes", "_store", "number")

    def __init__(self, changes: Mapping[str, Mapping[Key, Object | None]] = {}, store: Store | None = None, number: int = 0):
        self._changes = changes
        self._store = store or Store()
        self.number = number

    def all(self, kind: str, its_namespace: str | None = None) -> list[Object]:
        """Return the objects of a kind, or those of one namespace, in the order of their creation."""
        if its_namespace is not None:
            return [value for value in self._select(kind, IN, its_namespace) if namespace(value) == its_namespace]
        self._store.require(kind)
        return self._read(kind, self._store.latest[kind])

    def get(self, kind: str, its_name: str, its_namespace: str = DEFAULT) -> Object | None:
        """Return the object with a name. The namespace does not matter for kinds that have none."""
        value = self._look_up(kind, (its_namespace, its_name)) or self._look_up(kind, ("", its_name))
        if value is None:
            self._store.require_absence(kind, (its_namespace, its_name))
        return value

    def get_by_uid(self, kind: str, its_uid: str) -> Object | None:
        """Return the object with a UID."""
        key = self._store.keys.get((kind, its_uid))
        if key is None:
            self._store.require_absence(kind)
        value = key and self._look_up(kind, key)
        return value if value and uid(value) == its_uid else None

    def find_owner(self, dependent: Object, reference: Object) -> Object | None:
        """Return the owner that a reference names. With another kind, name or namespace it counts as absent."""
        kinds = [kind for kind in self._store.latest if (kind, reference["uid"]) in self._store.keys]
        found = self.get_by_uid(kinds[0] if kinds else f"{reference['kind'].lower()}s", reference["uid"])
        # A log may lack the kind. The garbage collector's RESTMapper also knows each one in lower case.
        if not found or (found.get("kind") or "").lower() not in ("", "partialobjectmetadata", reference["kind"].lower()):
            return None
        return found if name(found) == reference["name"] and namespace(found) in ("", namespace(dependent)) else None

    def list_controlled(self, kind: str, owner: str) -> list[Object]:
        """Return the objects of a kind that the owner with a UID controls."""
        return [value for value in self._select(kind, OF, owner) if controller(value) == owner]

    def list_unsettled_pods(self, job: str) -> list[Object]:
        """Return the pods of the Job with a UID that run or have a finalizer."""
        self._store.require("pods", OF, job)
        pods = self._read("pods", self._store.index.get(("pods", UNSETTLED, job), ()))
        return [pod for pod in pods if controller(pod) == job and _is_unsettled("pods", pod)]

    def list_dependents(self, owner: str, *kinds: str) -> list[Object]:
        """Return the objects of some kinds, or of all, that name the owner with a UID."""
        values = [value for kind in kinds or self.list_kinds(OF, owner) for value in self._select(kind, OF, owner)]
        return [value for value in values if any(reference["uid"] == owner for reference in owners(value))]

    def list_on_node(self, kind: str, node: str) -> list[Object]:
        """Return the objects of a kind whose `spec.nodeName` is a node."""
        return [value for value in self._select(kind, ON, node) if node_of(value) == node]

    def list_labelled_pods(self, its_namespace: str | None, selector: Object | None) -> list[Object]:
        """Return the pods that have the matchLabels of a selector, in one namespace or in all."""
        wanted = (at(selector, "matchLabels") or {}).items()
        if its_namespace is None or not wanted:
            pods = self.all("pods", its_namespace)
        else:
            keys = min((self._store.index.get(("pods", LABELLED, its_namespace, label), {}) for label in wanted), key=len)
            self._store.require("pods", IN, its_namespace, keys)
            pods = [pod for pod in self._read("pods", keys) if namespace(pod) == its_namespace]
        return [pod for pod in pods if wanted <= labels(pod).items()]

    def list_budgets(self, pod: Object) -> list[Object]:
        """Return the disruption budgets that select a pod, and perhaps others."""
        found = self._find_selecting(_BUDGETS, pod)
        self._store.require(_BUDGETS, IN, namespace(pod))
        return self._read(_BUDGETS, found)

    def list_naming(self, kind: str, target: Object) -> list[Object]:
        """Return the pods that name a claim, or the autoscalers that name a workload, and perhaps others of its namespace."""
        keys = self._store.index.get((kind, NAMES, namespace(target), name(target)), {})
        # A missing version of an autoscaler may have another target, but the claims of a pod never change.
        self._store.require(kind, IN, namespace(target), keys if kind == "pods" else None)
        return [value for value in self._read(kind, keys) if namespace(value) == namespace(target)]

    def list_unbound_pods(self) -> list[Object]:
        """Return the pods without a node."""
        return [pod for pod in self._select("pods", UNBOUND, "") if not node_of(pod)]

    def list_anti_affinity_pods(self, pod: Object) -> list[Object]:
        """Return the pods whose required anti-affinity keeps a pod out of more than their node, and perhaps others."""
        found = self._find_selecting("pods", pod)
        self._store.require("pods", among=found)
        return self._read("pods", found)

    def list_anti_affinity_pods_on_node(self, node: str) -> list[Object]:
        """Return the pods of a node whose required anti-affinity is for their host, and perhaps others of that node."""
        keys = self._store.index.get(("pods", REPELS, node), {})
        self._store.require("pods", ON, node, keys)
        pods = self._read("pods", keys)
        return [pod for pod in pods if node_of(pod) == node]

    def list_in_namespace(self, its_namespace: str) -> list[Object]:
        """Return the objects of all kinds in a namespace."""
        return [value for kind in self.list_kinds(IN, its_namespace) for value in self.all(kind, its_namespace)]

    def list_kinds(self, index: str, value: str) -> list[str]:
        """Return the kinds of which an index may have objects under a value."""
        return [kind for kind in self._store.latest if (kind, index, value) in self._store.index]

    def list_everything(self) -> list[Object]:
        """Return the objects of all kinds."""
        # A query for a kind leaves an empty entry, even if that kind is not recorded.
        kinds = [kind for kind, versions in self._store.latest.items() if versions]
        return [value for kind in kinds for value in self.all(kind)]

    def exclude(self, kind: str, values: Sequence[Object]) -> Objects:
        """Return the state without some objects of a kind."""
        return self._overlay(kind, dict.fromkeys(map(make_object_key, values)))

    def include(self, kind: str, values: Sequence[Object]) -> Objects:
        """Return the state with more objects of a kind, which replace those with the same names."""
        return self._overlay(kind, {make_object_key(value): value for value in values})

    def undo(self, writes: Sequence[Write]) -> Objects:
        """Return the state in which each object of some writes is as it was before the first of them."""
        changes = {kind: dict(values) for kind, values in self._changes.items()}
        for write in reversed(writes):
            changes.setdefault(write.kind, {})[make_object_key(write.value)] = write.old
        return Objects(changes, self._store, self.number)

    def _find_selecting(self, kind: str, pod: Object) -> dict[Key, None]:
        found: dict[Key, None] = {}
        for keys in self._store.selector_keys:
            values = tuple(map(labels(pod).get, keys))
            for scope in "", namespace(pod):
                found |= self._store.index.get((kind, SELECTS, scope, keys, values), {})
        return found

    def _overlay(self, kind: str, changes: Mapping[Key, Object | None]) -> Objects:
        return Objects({**self._changes, kind: {**self._changes.get(kind, {}), **changes}}, self._store, self.number)

    def _look_up(self, kind: str, key: Key) -> Object | None:
        if self._changes and key in self._changes.get(kind, ()):
            return self._changes[kind][key]
        version = self._store.latest[kind].get(key)
        self._store.require_object(kind, key)
        while version is not None and version.number > self.number:
            version = version.previous
        return version.write.new if version else None

    def _select(self, kind: str, index: str, value: str) -> list[Object]:
        """Return the objects that an index has under a value, and perhaps others."""
        self._store.require(kind, index, value)
        return self._read(kind, self._store.index.get((kind, index, value), ()))

    def _read(self, kind: str, keys: Iterable[Key]) -> list[Object]:
        latest = self._store.latest[kind]
        number = self.number
        changes = self._changes.get(kind, {})
        values = []
        for key in keys:
            version: Version | None = latest[key]
            while version is not None and version.number > number:
                version = version.previous
            if version is not None and version.write.new is not None and key not in changes:
                values.append(version.write.new)
        return values + [value for value in changes.values() if value] if changes else values
