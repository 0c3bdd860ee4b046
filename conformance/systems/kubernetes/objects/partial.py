"""Objects of which a recording shows only some fields.

A rule or a sync of the reference is deterministic. If it has read no unknown field, it would have done the same with any value
there. So both run on an object that has stand-ins in its unknown fields, and that reports when one of these is read.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from itertools import product
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object

Field = tuple[str, ...]
"""The path of a field, with all that it contains. A condition is named by its type."""
ANYTHING: Field = ()
SPEC: Field = ("spec",)
REPLICAS: Field = ("spec", "replicas")
TEMPLATE: Field = ("spec", "template")
JOB_TEMPLATE: Field = ("spec", "jobTemplate")
MIN_READY: Field = ("spec", "minReadySeconds")
NODE_NAME: Field = ("spec", "nodeName")
GENERATION: Field = ("metadata", "generation")
LABELS: Field = ("metadata", "labels")
ANNOTATIONS: Field = ("metadata", "annotations")
OWNERS: Field = ("metadata", "ownerReferences")
FINALIZERS: Field = ("metadata", "finalizers")
DELETION: Field = ("metadata", "deletionTimestamp")
GRACE_PERIOD: Field = ("metadata", "deletionGracePeriodSeconds")
STATUS: Field = ("status",)
PHASE: Field = ("status", "phase")
CONDITIONS: Field = ("status", "conditions")
SCALE = frozenset({REPLICAS, GENERATION})
EVERYTHING = frozenset({ANYTHING})
_OF_CONDITION = [(name,) for name in ("status", "reason", "message", "lastTransitionTime", "lastHeartbeatTime", "lastProbeTime")]


class Knowledge(NamedTuple):
    """A state of an object. Its `unknown` fields have stand-ins, which can explain a write but never count against one."""

    value: Object
    unknown: frozenset[Field] = frozenset()

    def learn(self, field: Field, content: object) -> Knowledge:
        """Return the state in which a field is known to have some content, or with None to be absent."""
        return Knowledge(replace_field(self.value, field, content), self.unknown - {field})

    def forget(self, fields: Iterable[Field]) -> Knowledge:
        """Return the state in which some more fields are unknown."""
        return Knowledge(self.value, self.unknown.union(fields))

    def has(self, *fields: Field) -> bool:
        """Whether some fields are known, with all that they contain."""
        return not overlap(fields, self.unknown)


def overlap(fields: Iterable[Field], others: Iterable[Field]) -> bool:
    """Whether one of some fields contains one of the others, or is contained in it."""
    return any(one[: len(other)] == other[: len(one)] for one, other in product(fields, others))


def replace_field(value: Object, field: Field, content: object) -> Object:
    """Return an object with other content in a field, or with None without that field."""
    name = field[0]
    if field[1:]:
        content = replace_field(value.get(name) or {}, field[1:], content)
    if content is None:
        return {other: part for other, part in value.items() if other != name}
    return value | {name: content}


def guard_fields(value: Object, unknown: Collection[Field], report: Callable[[], None]) -> Object:
    """Return an object that calls `report` when an unknown field is read. These must not include ANYTHING."""
    if not unknown:
        return value
    content = dict(dict.items(value))
    hidden = {}
    for name, inner in _group_by_first(unknown).items():
        part = content.get(name)
        if ANYTHING in inner:
            hidden[name] = object()
        elif isinstance(part, dict):
            content[name] = guard_fields(part, inner, report)
        elif name == "conditions" and (conditions := _guard_conditions(part or [], inner, report)):
            content[name] = conditions
        else:
            hidden[name] = object()
    return _Guarded(content, hidden, report)


def is_hidden(value: object, name: str) -> bool:
    """Whether a key of a map is guarded as unknown. This does not count as reading it."""
    return isinstance(value, _Guarded) and name in value.hidden


def _guard_conditions(conditions: list[Object], unknown: Iterable[Field], report: Callable[[], None]) -> list[Object] | None:
    """Return guarded conditions, or None if an unknown one has no stand-in."""
    by_type = _group_by_first(unknown)
    guarded = []
    for condition in conditions:
        inner = by_type.pop(condition["type"], [])
        guarded.append(guard_fields(condition, _OF_CONDITION if ANYTHING in inner else inner, report))
    return None if by_type else guarded


def _group_by_first(fields: Iterable[Field]) -> dict[str, list[Field]]:
    groups = defaultdict(list)
    for field in fields:
        groups[field[0]].append(field[1:])
    return groups


class _Guarded(dict[str, Any]):
    """A map in which neither the presence nor the content of some `hidden` keys is known. msgspec encodes it without a report."""

    __slots__ = ("_report", "hidden")

    def __init__(self, content: Object, hidden: Mapping[str, object], report: Callable[[], None]) -> None:
        super().__init__(content)
        self.hidden = hidden
        """Each key has a token, which copies share: their contents are equal, whatever they are."""
        self._report = report

    def _read(self, name: object) -> None:
        if name in self.hidden:
            self._report()

    def _read_all(self) -> None:
        if self.hidden:
            self._report()

    def __getitem__(self, name: str) -> Any:
        self._read(name)
        return super().__getitem__(name)

    def get(self, name: str, default: Any = None, /) -> Any:
        self._read(name)
        return super().get(name, default)

    def __contains__(self, name: object) -> bool:
        self._read(name)
        return super().__contains__(name)

    def __iter__(self) -> Iterator[str]:
        self._read_all()
        return super().__iter__()

    def __len__(self) -> int:
        self._read_all()
        return super().__len__()

    def __bool__(self) -> bool:
        return not super().keys() <= self.hidden.keys() or len(self) > 0

    def keys(self) -> Any:
        self._read_all()
        return super().keys()

    def values(self) -> Any:
        self._read_all()
        return super().values()

    def items(self) -> Any:
        self._read_all()
        return super().items()

    def __or__(self, other: Any) -> Any:
        hidden = {name: token for name, token in self.hidden.items() if name not in other}
        return _Guarded(dict(super().items()) | other, hidden, self._report)

    def __eq__(self, other: object) -> bool:
        if _surely_differ(self, other):
            return False
        if self.hidden != (other.hidden if isinstance(other, _Guarded) else {}):
            self._report()
        return super().__eq__(other)

    def __ne__(self, other: object) -> bool:
        return not self == other


def _surely_differ(one: object, other: object) -> bool:
    """Whether two values differ in a field that is known of both."""
    if one is other:
        return False
    if not isinstance(one, dict) or not isinstance(other, dict):
        return isinstance(one, dict) or isinstance(other, dict) or one != other
    hidden = {name for side in (one, other) if isinstance(side, _Guarded) for name in side.hidden}
    names = [name for name in (*dict.keys(one), *dict.keys(other)) if name not in hidden]
    return any(_surely_differ(one.get(name), other.get(name)) for name in dict.fromkeys(names))
