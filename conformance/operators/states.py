"""Normalises cluster states, so that `kubeproof operator` can compare them between runs.

Every run has its own UIDs, timestamps, IP addresses and generated names. `Normaliser` flattens each object into a map from
field paths to values, and replaces these: a pod's name becomes `web-*`, a timestamp `<time>`, and a UID `<uid of pod web-*>`.
An identifier is replaced by what it refers to, and not dropped, so a dangling reference still differs from one to a live
object. The bookkeeping of built-in controllers is omitted, and so is the order of most lists.

This handles the variation that is known in advance. masks.py learns the rest from the operator's runs.
"""

import base64
import json
import re
import time
from collections import Counter
from collections.abc import Container, Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name
from kubeproof.impl.apiserver.strategy import Object

Path = tuple[str, ...]
Value = str | int | float | bool
Fields = dict[Path, Value]
State = dict[str, list[Fields]]
"""The objects by name. Those with generated names share one, such as `pod web-*`."""

TIME = "<time>"
CURRENT = "<current generation>"
EARLIER = "<earlier generation>"
HASH = "*"
"""Stands for the hash of a pod template, which differs between runs if the template has a timestamp."""
ROLLOUT = ("the step of the last rollout",)
"""An additional field of a workload, and of a pod that the operator restarts itself. Nothing else may show that this happened."""
ORDER = "[order]"
"""The key of an additional field of a list whose order matters: its items as they follow each other."""
RESOLVED = "resolved references: "
"""Starts the ORDER of variables, which matters only to those that refer to others."""
OF_SETUP = " of the setup"
"""Ends the name of an object that existed before the operator started. A state has only what has changed in it."""
DAY_S = 86_400
ARGUMENT_LISTS = frozenset({"args", "command"})
"""The items of these lists mean nothing by themselves. All others are compared one by one, in any order."""
ORDERED = frozenset(
    {"containers", "initContainers", "env", "envFrom", "sources", "nameservers", "searches", "ipFamilies"}
    | {"rules", "paths", "routes", "http", "tcp", "matches", "filters", "middlewares", "relabelings", "metricRelabelings"}
    | {"webhooks", "mutations", "variables", "steps", "stages", "pipeline", "patches"}
)
"""The lists that also have an ORDER, outside of a status. Many others are made from Go's maps, and their order means nothing."""
ADDITIVE = frozenset({"Role", "ClusterRole"})
"""The kinds whose rules only add up."""
IDENTIFYING = ("name", "type", "key", "mountPath", "containerPort", "port")
"""The fields that can serve as the key of a list's items, in order of preference."""
ASSIGNED = re.compile(r"nodeName|hostIPs?|(healthCheckN|n)odePort|containerID|.*/selected-node|resourceVersion", re.IGNORECASE)
"""Keys of what the cluster assigns in the order of requests."""
PLACEMENT = frozenset(("metadata", "labels", f"topology.kubernetes.io/{name}") for name in ("zone", "region"))
"""The labels that a pod gets from its node (the admission plugin PodTopologyLabels)."""
OMITTED = frozenset(
    {"apiVersion", "kind", "metadata.uid", "metadata.resourceVersion", "metadata.generation", "metadata.managedFields"}
)
_COLLISIONS = ("status", "collisionCount")
_BINDING = ("metadata", "annotations", "pv.kubernetes.io/bound-by-controller")
BOOKKEEPING: dict[tuple[str, str], tuple[Path, ...]] = {
    ("apps/v1", "Deployment"): (_COLLISIONS,),
    ("apps/v1", "StatefulSet"): (_COLLISIONS,),
    ("apps/v1", "DaemonSet"): (_COLLISIONS,),
    ("apps/v1", "ReplicaSet"): tuple(
        ("metadata", "annotations", f"deployment.kubernetes.io/{name}")
        for name in ("revision-history", "desired-replicas", "max-replicas")
    ),
    ("batch/v1", "Job"): (("status", "uncountedTerminatedPods"),),
    ("policy/v1", "PodDisruptionBudget"): (("status", "disruptedPods"),),
    ("v1", "PersistentVolume"): (_BINDING,),
    ("v1", "PersistentVolumeClaim"): (_BINDING,),
}
"""What built-in controllers note for themselves about the way to a state."""
TEMPLATE_OWNERS = {"ReplicaSet": {"Deployment"}, "ControllerRevision": {"StatefulSet", "DaemonSet"}}
"""The kinds in which built-in controllers keep pod templates, each with the kinds of their owners."""
MAPS = frozenset({"status", "annotations", "labels", "data"})
"""These mean the same empty as absent, unlike `emptyDir` or a selector."""

_DATE = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z| ?[+-]\d\d:?\d\d)?(?: UTC)?"
_COMPACT = r"(?<![^\W_])(?P<day>20\d{6})[-_Tt]?\d{4}(?:\d\d)?Z?(?![^\W_])"
_TIMES = re.compile(rf"{_DATE}|{_COMPACT}|(?<![\w.])(?P<epoch>\d{{10}})(?:\d{{3}}){{0,3}}(?:\.\d+)?(?!\w)")
_TOKEN_VOLUME = re.compile(r"kube-api-access-\w{5}")
_LATER_HOST = re.compile(r"(?<![\w-])operator-[2-9](?!\d)")
"""The name of another pod of the operator than the one that the runs without faults have (harness/sandbox/environment.py)."""
_WORD = re.compile(r"[a-z0-9]+")


class RandomNames(NamedTuple):
    """Names that an operator makes up itself, without generateName: patterns such as `web-*`, and the names that are fixed."""

    patterns: tuple[tuple[str, str], ...] = ()
    """Each with its kind."""
    fixed: frozenset[tuple[str, str]] = frozenset()

    @classmethod
    def learn(cls, runs: Sequence[set[tuple[str, str]]]) -> RandomNames:
        """Learn from the kinds and names in fault-free runs. A word that only one run uses is random."""
        words = Counter(word for run in runs for word in {word for _, name in run for word in _WORD.findall(name)})
        found: Counter[tuple[str, str]] = Counter()
        for run in runs:
            starred = {(kind, _WORD.sub(lambda word: word[0] if words[word[0]] > 1 else "*", name)) for kind, name in run}
            found.update(starred - run)
        fixed = frozenset(pair for pair, count in Counter(pair for run in runs for pair in run).items() if count > 1)
        patterns = [pair for pair, count in found.items() if count > 1]
        return cls(tuple(sorted(patterns, key=lambda pair: (pair[1].count("*"), pair))), fixed)

    def find_pattern(self, kind: str, name: str) -> str:
        """Return the most specific pattern that a name matches, or else the name."""
        if (kind, name) in self.fixed:
            return name
        for its_kind, pattern in self.patterns:
            if its_kind == kind and re.fullmatch(re.escape(pattern).replace(r"\*", "[a-z0-9*]+"), name):
                return pattern
        return name


class Revision(NamedTuple):
    """A pod template of a workload. `owner` is the workload's uid, and its highest number is the current template."""

    number: int
    owner: str
    hash: str


class Normaliser:
    """Normalises the objects of one run. It must `observe` each version of each object first.

    `literal` is the text of the plan's steps: a time that it contains is the user's, and is compared.
    """

    def __init__(self, random_names: RandomNames, literal: str = "") -> None:
        self._random_names = random_names
        self._literal = literal
        self._aliases: dict[str, str] = {}
        self._texts: dict[str, tuple[str, ...]] = {}
        """The texts that were normalised, each cut at the identifiers in it."""
        self._names: dict[tuple[str, str], str] = {}
        self.rollouts: dict[str, int] = {}
        """For the uid of each workload the last step in which its pod template has changed."""
        self.restarts: dict[str, int] = {}
        """For the name of a pod the last step in which the operator has deleted one of that name."""
        self._alive: set[str] = set()
        self._fields: dict[int, tuple[Object, Fields]] = {}
        """The objects of earlier states by their ids. Their fields stay the same for as long as the aliases and `_alive` do."""

    def observe(self, value: Object) -> None:
        """Remember the name, the uid and the addresses of an object."""
        if revision := _find_revision(value):
            self._set_alias(revision.hash, HASH)
        name = self.normalise_name(value)
        for text, what in _list_identifiers(value):
            if text not in self._aliases or what == "address":  # addresses are used again
                self._set_alias(text, f"<{what} of {name}>")

    def normalise_short_name(self, value: Object) -> str:
        """Return the name in the metadata, with `*` for its random part."""
        kind = value["kind"]
        metadata = value["metadata"]
        name = metadata.get("name") or ""
        prefix = metadata.get("generateName") or ""
        if (kind, name) not in self._names or not name:
            # The server shortens the prefix to 58 characters, and adds five (k8s.io/apiserver, pkg/storage/names).
            is_generated = prefix and (not name or name[:-5] == prefix[:58])
            plain = self._normalise_text(prefix) + "*" if is_generated else self._normalise_text(name)
            self._names[kind, name] = alias = self._random_names.find_pattern(kind, plain)
            if name and (is_generated or alias != plain):
                self._set_alias(name, alias)
        return self._names[kind, name]

    def normalise_name(self, value: Object) -> str:
        """Return the normalised name of an object, with its kind and namespace."""
        return format_object_name(
            value["kind"], self.normalise_short_name(value), self._normalise_text(value["metadata"].get("namespace") or "")
        )

    def normalise_state(self, objects: Iterable[tuple[Object | None, Object | None]]) -> State:
        """Return the normalised state. Each object is given as it was after the setup and as it is now, with None for absent."""
        pairs = [*objects]
        alive = {text for _, now in pairs if now for text in (now["metadata"]["name"], *dict(_list_identifiers(now)))}
        revisions = sorted(filter(None, (_find_revision(now) for _, now in pairs if now)))
        # The revisions are sorted, so this keeps the hash of each workload's current template.
        alive |= {*{revision.owner: revision.hash for revision in revisions}.values()}
        if alive != self._alive:
            self._alive = alive
            self._fields = {}
        found: State = {}
        for initial, now in pairs:
            if now and not initial and not is_derived(now):
                name = self.normalise_name(now)
                if id(now) not in self._fields:
                    self._fields[id(now)] = now, self._add_rollout(now, self.flatten(now, alive))
                fields = self._fields[id(now)][1]
                if name in self.restarts:
                    fields = fields | {ROLLOUT: self.restarts[name]}
                found.setdefault(name, []).append(fields)
            elif initial and not is_derived(initial) and (changes := self._diff_against_setup(initial, now, alive)):
                found[self.normalise_name(initial) + OF_SETUP] = [changes]
        return found

    def flatten(self, value: Object, alive: set[str] | None = None) -> Fields:
        """Return an object's normalised values by path. Identifiers that are not in `alive` are marked deleted or outdated."""
        if value["kind"] == "Secret":
            decoded = {key: base64.b64decode(text or "").decode("latin-1") for key, text in (value.get("data") or {}).items()}
            value = {**value, "data": decoded}
        if (value["apiVersion"], value["kind"]) == ("v1", "Node"):  # its status follows from the placement of pods
            value = {**value, "status": None}
        generation = value["metadata"].get("generation")
        placement = PLACEMENT if value["kind"] == "Pod" else ()

        def normalise(part: Any, path: Path) -> Any:
            key = path[-1] if path else ""
            if part and (_is_assigned(key) or path in placement):
                return "<assigned>"
            if isinstance(part, str):
                return self._normalise_text(part, alive)
            if isinstance(part, dict):
                kept = {name: child for name, child in part.items() if len(path) > 1 or ".".join((*path, name)) not in OMITTED}
                return {self._normalise_text(name): normalise(child, (*path, name)) for name, child in kept.items()}
            if isinstance(part, list):
                return [normalise(child, path) for child in part]
            if type(part) is int and path[0] == "status" and key.lower().endswith("generation"):
                return CURRENT if part == generation else EARLIER
            if type(part) in (int, float):
                # A large number may be a Unix timestamp.
                return TIME if part > 1e9 and self._normalise_text(str(part)) == TIME else part
            return part

        found = dict(_walk_leaves(normalise(value, ()), (), () if value["kind"] in ADDITIVE else ORDERED))
        found.pop(("metadata", "name"), None)
        for start in BOOKKEEPING.get((value["apiVersion"], value["kind"]), ()):
            found = {path: leaf for path, leaf in found.items() if path[: len(start)] != start}
        return found

    def _diff_against_setup(self, initial: Object, now: Object | None, alive: set[str]) -> Fields:
        if now is None:
            return {("exists",): False}
        before = self.flatten(initial, {*alive, *dict(_list_identifiers(initial))})
        after = self.flatten(now, alive)
        return self._add_rollout(now, {path: after.get(path, "<removed>") for path, _ in before.items() ^ after.items()})

    def _add_rollout(self, value: Object, fields: Fields) -> Fields:
        step = self.rollouts.get(value["metadata"].get("uid", ""))
        return fields if step is None else fields | {ROLLOUT: step}

    def _set_alias(self, text: str, alias: str) -> None:
        """Register the replacement for an identifier, and invalidate the cached results that it affects."""
        if text not in self._aliases:
            self._texts = {cached: pieces for cached, pieces in self._texts.items() if text not in cached}
        if self._aliases.get(text) != alias:
            self._aliases[text] = alias
            self._fields = {}

    def _normalise_text(self, text: str, alive: set[str] | None = None) -> str:
        if len(text) < 5:
            return text
        if "operator-" in text:
            text = _LATER_HOST.sub("operator-1", text)
        if (pieces := self._texts.get(text)) is None:
            pieces = self._texts[text] = _split_at_identifiers(
                text, [identifier for identifier in self._aliases if identifier in text]
            )
        if len(pieces) > 1:
            text = "".join(self._replace_identifier(piece, alive) if number % 2 else piece for number, piece in enumerate(pieces))
        return (
            _TIMES.sub(self._replace_time, _TOKEN_VOLUME.sub("kube-api-access-*", text)) if _may_vary_between_runs(text) else text
        )

    def _replace_identifier(self, identifier: str, alive: set[str] | None) -> str:
        alias = self._aliases[identifier]
        if alive is None or identifier in alive:
            return alias
        return f"{alias} ({'outdated' if alias == HASH else 'deleted'})"

    def _replace_time(self, found: re.Match[str]) -> str:
        """Replace a timestamp by TIME. Bare digits count as one only if they are within a day of the present."""
        now = time.time()
        if found["day"]:
            is_number = all(found["day"] != time.strftime("%Y%m%d", time.gmtime(now + days * DAY_S)) for days in (-1, 0, 1))
        else:
            is_number = bool(found["epoch"]) and abs(int(found["epoch"]) - now) > DAY_S
        return found[0] if is_number or found[0] in self._literal else TIME


def is_derived(value: Object) -> bool:
    """Whether a built-in controller keeps this object as a history, a copy or an index of others."""
    metadata = value["metadata"]
    labels = metadata.get("labels") or {}
    owners = {owner["kind"] for owner in metadata.get("ownerReferences") or ()}
    match value["kind"]:
        case "ControllerRevision":
            return bool(owners & TEMPLATE_OWNERS["ControllerRevision"])
        case "ReplicaSet":
            return "Deployment" in owners and not value["spec"].get("replicas")
        case "ConfigMap":
            return bool(metadata["name"] == "kube-root-ca.crt")
        case "Endpoints":
            return labels.get("endpoints.kubernetes.io/managed-by") == "endpoint-controller"
        case "EndpointSlice":
            return str(labels.get("endpointslice.kubernetes.io/managed-by")).endswith("-controller.k8s.io")
    return False


def has_timed_template(fields: Fields) -> bool:
    """Whether the pod template of a workload has a timestamp."""
    return any(path[:2] == ("spec", "template") and TIME in str(value) for path, value in fields.items())


def format_field_path(path: Path) -> str:
    """Format a path in the usual way, as in spec.containers[main].image."""
    return "".join(key if key.startswith("[") else f".{key}" for key in path).removeprefix(".")


def _split_at_identifiers(text: str, identifiers: Sequence[str]) -> tuple[str, ...]:
    """Split a text into pieces, of which every second one is an identifier."""
    if not identifiers:
        return (text,)
    if text in identifiers:
        return "", text, ""
    known = "|".join(map(re.escape, sorted(identifiers, key=len, reverse=True)))
    return (*re.split(rf"(?<![A-Za-z0-9])({known})(?![A-Za-z0-9])", text),)


@lru_cache(maxsize=4096)
def _is_assigned(key: str) -> bool:
    return bool(ASSIGNED.fullmatch(key))


@lru_cache(maxsize=4096)
def _may_vary_between_runs(text: str) -> bool:
    return bool(_TIMES.search(text) or _TOKEN_VOLUME.search(text))


def _list_identifiers(value: Object) -> Iterator[tuple[str, str]]:
    if uid := value["metadata"].get("uid"):
        yield uid, "uid"
    if value["apiVersion"] == "v1":
        spec = value.get("spec") or {}
        status = value.get("status") or {}
        addresses = [*(spec.get("clusterIPs") or ()), *(entry["ip"] for entry in status.get("podIPs") or ())]
        yield from ((address, "address") for address in addresses if address != "None")


def _find_revision(value: Object) -> Revision | None:
    """Return the pod template for which a built-in controller has created this ReplicaSet or ControllerRevision, if any."""
    if (workloads := TEMPLATE_OWNERS.get(value["kind"])) is None:
        return None
    metadata = value["metadata"]
    owners = [owner["uid"] for owner in metadata.get("ownerReferences") or () if owner["kind"] in workloads]
    number = str(value.get("revision") or (metadata.get("annotations") or {}).get("deployment.kubernetes.io/revision"))
    suffix = metadata["name"].rpartition("-")[2]
    is_hashed = owners and number.isdecimal() and suffix in (metadata.get("labels") or {}).values()
    return Revision(int(number), owners[0], suffix) if is_hashed else None


def _walk_leaves(value: Any, path: Path, ordered: Container[str]) -> Iterator[tuple[Path, Value]]:
    if isinstance(value, dict):
        for key, child in value.items():
            yield from _walk_leaves(child, (*path, key), ordered)
        if not value and path and path[-1] not in MAPS:
            yield path, "{}"
    elif isinstance(value, list):
        yield from _walk_list_leaves(value, path, ordered)
    elif value is not None:
        yield path, value


def _walk_list_leaves(value: list[Any], path: Path, ordered: Container[str]) -> Iterator[tuple[Path, Value]]:
    is_set = path[-1] not in ARGUMENT_LISTS and len(value) > 1
    items = sorted(value, key=lambda item: json.dumps(item, sort_keys=True)) if is_set else value
    keys: Sequence[object] = items
    if all(isinstance(item, dict) for item in items):
        keys = _choose_keys(items)
        for key, item in zip(keys, items, strict=True):
            yield from _walk_leaves(item, (*path, f"[{key}]"), ordered)
    else:
        yield path, json.dumps(items, sort_keys=True, ensure_ascii=False)
    if not (is_set and path[-1] in ordered and path[0] != "status"):
        return
    if path[-1] == "env" and all(at(item, "name") == key for item, key in zip(items, keys, strict=True)):
        yield (*path, ORDER), RESOLVED + (", ".join(sorted(_list_resolved(value))) or "none")
    else:
        yield (*path, ORDER), ", ".join(str(keys[items.index(item)]) for item in value)


def _list_resolved(variables: Sequence[Object]) -> Iterator[str]:
    """Yield the references that the kubelet expands: those to an earlier variable."""
    earlier = set()
    for variable in variables:
        for name in re.findall(r"\$\$|\$\(([^)]+)\)", str(variable.get("value"))):
            if name in earlier:
                yield f"{variable['name']} to {name}"
        earlier.add(variable["name"])


def _choose_keys(items: Sequence[dict[str, Any]]) -> Sequence[object]:
    """Return keys for a list's items: the values of a field that is present and unique in all, or else their positions."""
    for field in IDENTIFYING:
        keys = [item.get(field) for item in items]
        if all(isinstance(key, str | int) for key in keys) and len(set(keys)) == len(keys):
            return keys
    return range(len(items))
