"""What a simulated cluster has really stored: each committed write, with the requests that may have made it.

The checks of responses (responses.py) and of watches (watches.py) compare what clients are told with this log. Unlike the
`History` of the rules, it forgets nothing, and it is indexed by revision.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, labels, name, namespace
from kubeproof.conformance.systems.kubernetes.objects.references import parse_object_reference
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.messages import Request

Key = tuple[str, str]
"""The namespace and the name of an object."""
_get_revision = attrgetter("revision")


def get_key(value: Object) -> Key:
    """Return the key of an object within its kind."""
    return namespace(value), name(value)


def get_version(value: Object | None) -> int:
    """Return the resourceVersion of an object or a list, or 0 if it has none."""
    return int(at(value, "metadata", "resourceVersion") or 0)


class Scope(NamedTuple):
    """The objects that a request is about. An empty namespace or name stands for all."""

    kind: str
    namespace: str
    name: str
    subresource: str
    labels: tuple[str, ...]
    fields: tuple[str, ...]
    """The terms of its selectors. Simulated clients only use `key`, `key=value` and `key!=value`."""

    @classmethod
    def of(cls, request: Request) -> Scope:
        """Return the scope of a request."""
        reference = parse_object_reference(request.path)
        kind, space, name_, subresource = (reference.get(part, "") for part in ("resource", "namespace", "name", "subresource"))
        by_label, by_field = (request.query.get(f"{part}Selector", "").split(",") for part in ("label", "field"))
        return cls(kind, space, name_, subresource, tuple(filter(None, by_label)), tuple(filter(None, by_field)))

    def selects(self, value: Object | None) -> bool:
        """Whether an object of its kind exists, and is in the scope."""
        if value is None or self.namespace not in ("", namespace(value)) or self.name not in ("", name(value)):
            return False
        for term in self.labels:
            if not _meets(term, labels(value).get(_get_term_key(term))):
                return False
        return all(_meets(term, at(value, *_get_term_key(term).split(".")) or "") for term in self.fields)

    def describe(self) -> str:
        """Return the scope as kubectl names it, such as pods/web."""
        return "/".join(filter(None, (self.kind, self.name)))


def _get_term_key(term: str) -> str:
    return term.partition("=")[0].removesuffix("!")


def _meets(term: str, value: str | None) -> bool:
    key, equals, wanted = term.partition("=")
    return (value == wanted) != key.endswith("!") if equals else value is not None


class Commits:
    """The log. All its lists are in the order of revisions."""

    def __init__(self) -> None:
        self.writes: list[Write] = []
        self._by_kind: defaultdict[str, list[Write]] = defaultdict(list)
        self._by_key: defaultdict[str, dict[Key, list[Write]]] = defaultdict(dict)

    def add(self, write: Write) -> None:
        """Append the next write."""
        self.writes.append(write)
        self._by_kind[write.kind].append(write)
        self._by_key[write.kind].setdefault(get_key(write.value), []).append(write)

    def list_writes(self, kind: str, after: int, until: int) -> Sequence[Write]:
        """Return the writes of a kind after one revision, up to another."""
        writes = self._by_kind[kind]
        return writes[bisect_right(writes, after, key=_get_revision) : bisect_right(writes, until, key=_get_revision)]

    def list_versions(self, kind: str, key: Key, since: int) -> list[Object | None]:
        """Return what was stored under a key at a revision, and at each later change. None stands for no object."""
        writes = self._by_key[kind].get(key, [])
        first = bisect_right(writes, since, key=_get_revision)
        return [writes[first - 1].new if first else None, *(write.new for write in writes[first:])]

    def select(self, scope: Scope, revision: int) -> dict[Key, Object]:
        """Return the objects in a scope at a revision."""
        selected = {}
        for key, writes in self._by_key[scope.kind].items():
            count = bisect_right(writes, revision, key=_get_revision)
            if count and (value := writes[count - 1].new) and scope.selects(value):
                selected[key] = value
        return selected


def is_same(told: Object, stored: Object | None) -> bool:
    """Whether a client was told a stored version. In another version of the API, only its metadata can be compared."""
    if stored is None:
        return False
    if told.get("apiVersion", stored["apiVersion"]) != stored["apiVersion"]:
        return get_version(told) == get_version(stored)
    if stored["kind"] == "DaemonSet":
        stored = _annotate_template_generation(stored)
    # The items of a list have no kind and apiVersion.
    return told is stored or told == stored or {"kind": stored["kind"], "apiVersion": stored["apiVersion"], **told} == stored


def _annotate_template_generation(daemon_set: Object) -> Object:
    """Return a stored DaemonSet as apps/v1 shows it, which has an annotation in place of one internal field."""
    spec = dict(daemon_set["spec"])
    generation = {"deprecated.daemonset.template.generation": str(spec.pop("templateGeneration", 0))}
    annotations = (at(daemon_set, "metadata", "annotations") or {}) | generation
    return daemon_set | {"metadata": daemon_set["metadata"] | {"annotations": annotations}, "spec": spec}


def describe_difference(told: Sequence[Object], stored: dict[Key, Object]) -> str:
    """Return how the objects of a list differ from the stored ones, or "" if they do not."""
    for value in told:
        if not is_same(value, stored.get(get_key(value))):
            return f"{name(value)} at resourceVersion {get_version(value)}, which was not stored then"
    if missing := stored.keys() - map(get_key, told):
        return f"no {min(missing)[1]}, which existed then"
    return ""
