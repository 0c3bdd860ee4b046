"""A real run in the terms of a design: versions of objects, the writes that have made them, and what is unknown.

Logs lack things, such as the objects from before their start. Each lack is an `Unknown` in the place of a value, and conditions
are evaluated in Kleene's three-valued logic. So a lack leaves open exactly the conditions that depend on it.
"""

from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, replace
from math import inf
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.models.typed_store import Kind
from kubeproof.models.typed_store.decisions import Precondition, Verb
from kubeproof.models.typed_store.terms import Field


@dataclass(frozen=True, eq=False)
class Unknown:
    """A value or a truth that the input does not contain. The `cause` completes "since ..."."""

    cause: str
    is_external: bool = False
    """Whether it is about something that no input could contain, such as a resource outside the cluster."""
    excluded: Set[str] = frozenset()
    """The values that it certainly is not."""


Truth = bool | Unknown
_UNSEEN_RESULT = Unknown("the response to a deletion does not tell whether the object was removed")


def compare(one: Any, other: Any) -> Truth:
    """Return whether two values are equal."""
    for value, rest in (one, other), (other, one):
        if isinstance(value, Unknown):
            return False if isinstance(rest, str) and rest in value.excluded else value
    return bool(one == other)


def negate(truth: Truth) -> Truth:
    """Return the opposite."""
    return truth if isinstance(truth, Unknown) else not truth


def conjoin(truths: Iterable[Truth]) -> Truth:
    """Return whether all are true. Of several unknowns, one that better input could settle is preferred."""
    result: Truth = True
    for truth in truths:
        if truth is False:
            return False
        if isinstance(truth, Unknown) and (not isinstance(result, Unknown) or result.is_external):
            result = truth
    return result


def disjoin(truths: Iterable[Truth]) -> Truth:
    """Return whether any is true."""
    return negate(conjoin(map(negate, truths)))


@dataclass(frozen=True, eq=False)
class RealVersion:
    """One version of a real object, reduced to the fields of its kind. Its values may be confidential, and are never printed."""

    kind: Kind
    key: str
    """NAMESPACE/NAME, or "" if this stands for any object."""
    values: Mapping[str, Any]
    """For each field a text, None, a flag, a map of these, or an Unknown."""
    revision: str = ""
    place: int = 0
    """Its line in the logs, or the position of its write in a test."""
    is_absent: bool = False
    """Whether this is the final state, after which the API server no longer has the object."""
    doubt: Unknown | None = None
    """Why it is not certain that this version has existed."""
    may_be_absent: Unknown | None = None
    """Why it is not known whether the deletion that has made this version has also removed the object."""
    foreign_finalizers: tuple[str, ...] = ()
    """Its finalizers that the design does not declare."""
    owners: tuple[tuple[str, str], ...] = ()
    """The UID and the name in each of its owner references."""
    labels: tuple[tuple[str, str], ...] | None = None
    """None if they are unknown."""

    def __str__(self) -> str:
        return f"{self.kind.label} {self.key.removeprefix('/').removeprefix('default/')}".strip()

    @property
    def namespace(self) -> str:
        """The real namespace, or "" if the object has none."""
        return self.key.partition("/")[0]

    @property
    def is_present(self) -> Truth:
        """Whether the API server has the object, which may be terminating."""
        if self.is_absent:
            return False
        return self.may_be_absent if self.may_be_absent and self.is_removed else True

    @property
    def has_existed(self) -> Truth:
        """Whether this version was really stored."""
        return self.doubt or True

    @property
    def is_removed(self) -> Truth:
        """Whether the object has left the store of the design, which knows only the finalizers that it declares."""
        return conjoin([self.values["deleting"], *(negate(self.values[field.name]) for field in self.kind.finalizers)])

    def has_values_of(self, other: RealVersion) -> Truth:
        """Return whether two versions agree in all fields."""
        return conjoin(compare(value, other.values[name]) for name, value in self.values.items())

    def mark_deleting(self, place: int) -> RealVersion:
        """Return the version after a deletion whose response does not have the object."""
        values = {**self.values, "deleting": True}
        if self.kind.grace:
            values[self.kind.grace.name] = conjoin([values[self.kind.grace.name], _UNSEEN_RESULT])
        return replace(self, values=values, place=place, may_be_absent=_UNSEEN_RESULT)

    def mark_absent(self, place: int) -> RealVersion:
        """Return the final state of the object."""
        values = {**self.values, "deleting": True, **{field.name: False for field in self.kind.finalizers}}
        return replace(self, values=values, place=place, is_absent=True)


class Sender(NamedTuple):
    """The client that has sent a request. Without a name, the input does not contain the request."""

    name: str
    is_operator: bool | None
    """None if the input does not say."""


class Period(NamedTuple):
    """The times between which a request was served: seconds in a log, and numbers of writes in a test."""

    began: float = -inf
    ended: float = inf


@dataclass(frozen=True, eq=False)
class Call:
    """A read or a write as it was sent, whatever its effect was. A `body` or a `response` that the input lacks is None."""

    place: int
    period: Period
    sender: Sender
    verb: str
    resource: str
    key: str
    """NAMESPACE/NAME, as far as the request has these."""
    subresource: str
    query: Mapping[str, str]
    body: Any
    code: int
    response: Any
    content_type: str = ""

    @property
    def is_write(self) -> bool:
        """Whether it asks for a change. A dry run does not."""
        is_dry_run = "dryRun" in self.query or (self.verb.startswith("delete") and at(self.body, "dryRun"))
        return self.verb not in ("get", "list", "watch") and not is_dry_run

    @property
    def has_succeeded(self) -> bool:
        """Whether the API server has accepted it."""
        return 200 <= self.code < 300

    @property
    def has_missed_target(self) -> bool:
        """Whether it has failed because the name was taken, or because no object had the name."""
        if self.verb == "create":
            return self.code == 409 and at(self.response, "reason") in ("AlreadyExists", None)
        return self.code == 404

    @property
    def is_apply(self) -> bool:
        """Whether it is certainly a server-side apply. No other patch may have the parameter `force`."""
        return self.verb == "patch" and (self.content_type.startswith("application/apply-patch") or "force" in self.query)

    @property
    def propagation(self) -> str | None:
        """The policy that a deletion asks for. The API server reads the query only if the request has no body."""
        options = self.body or dict(self.query)
        return "Orphan" if at(options, "orphanDependents") in (True, "true") else at(options, "propagationPolicy")

    def selects_all(self, kind: Kind) -> bool:
        """Return whether its selectors exclude no object of a kind."""
        return self.query.get("labelSelector", "") in ("", kind.selector) and not self.query.get("fieldSelector")


class Traffic(NamedTuple):
    """The requests of a run. Their clocks differ by at most `skew`."""

    calls: Sequence[Call]
    has_all_reads: bool
    """Whether a read that is not among them was not sent. Nothing in an audit log tells what its policy omits."""
    skew: float = 0.0


class Request(NamedTuple):
    """What matters of a write request."""

    place: int
    sender: Sender
    verb: str
    """As in an audit log, such as "patch"."""
    precondition: Precondition | Unknown | None = None
    """The strongest that it has. One on the resourceVersion also fixes the UID."""
    has_ignored_uid: bool = False
    """Whether it has a UID that the API server does not compare."""
    period: Period = Period()
    call: Call | None = None
    is_by_collector: bool = False


class RealWrite(NamedTuple):
    """A request with its effect on an object of some kind. `old` is None for a creation."""

    request: Request
    verb: Verb
    old: RealVersion | None
    new: RealVersion
    sent: Mapping[Field, Set[str] | None] = {}
    """The fields that it would overwrite in another version of the object (reach.py).

    Each has the keys that the request sets in a map, or None if the request replaces the whole value.
    """

    def list_changed(self) -> list[str]:
        """Return the fields that it has certainly changed."""
        if self.old is None:
            return []
        return [name for name, value in self.new.values.items() if compare(value, self.old.values[name]) is False]

    @property
    def changes_nothing(self) -> Truth:
        """Whether all fields of the kind are as before, so that the design takes no step."""
        if self.old is None:
            return False
        if self.verb is Verb.DELETE:
            return compare(self.old.values["deleting"], True)
        return self.new.has_values_of(self.old)

    @property
    def ends_grace_period(self) -> bool:
        """Whether it is a deletion after which a pod no longer has a grace period."""
        grace = self.new.kind.grace
        return self.verb is Verb.DELETE and grace is not None and grace.name in self.list_changed()

    @property
    def completes_removal(self) -> bool:
        """Whether it is the second write for a deletion. The API server first stores that a pod has no grace period left."""
        return bool(self.new.kind.grace) and self.new.is_absent and self.old is not None and self.old.is_removed is True

    def __str__(self) -> str:
        sender = self.request.sender.name or "a client"
        if self.request.call and not self.request.call.has_succeeded:
            return f"{sender} tries to {self.verb} {self.new}"
        if self.sent and self.changes_nothing is True:
            return f"{sender} writes {', '.join(field.name for field in self.sent)} of {self.new} again"
        if self.verb is Verb.UPDATE and (changed := self.list_changed()):
            return f"{sender} changes {', '.join(changed)} of {self.new}"
        return f"{sender} {self.verb}s {self.new}"


class HiddenWrite(NamedTuple):
    """A request whose effect the input does not contain. `target` is the object in words."""

    request: Request
    target: str
    unknown: Unknown

    def __str__(self) -> str:
        return f"{self.request.sender.name or 'a client'} writes {self.target}"


class UndeclaredWrites(NamedTuple):
    """So many writes of objects that belong to no kind of the design."""

    sender: Sender
    resource: str
    number: int = 1


class Restore(NamedTuple):
    """The store has lost writes before the request at a place."""

    place: int


class Rest(NamedTuple):
    """The cluster has converged after the write at a place, so the goals must hold."""

    place: int


class CaughtUp(NamedTuple):
    """The operator's caches have all earlier versions, and no request is in flight. What is outdated now explains no write."""


Event = RealWrite | HiddenWrite | UndeclaredWrites | Rest | Restore | CaughtUp | RealVersion
"""A version on its own was only read, or is one that may have existed."""


def list_writes(request: Request, old: RealVersion | None, new: RealVersion | None) -> list[RealWrite]:
    """Return what a request has done to the kinds, given the object before and after it, as far as that belongs to one.

    An object that starts or stops to match a selector is created or deleted, as it is for a watch with that selector.
    """
    if old and new and old.kind is new.kind:
        # Other verbs say too little: an eviction and a binding are both a "create".
        starts_deletion = old.values["deleting"] is False and new.values["deleting"] is True
        is_deletion = starts_deletion or request.verb in ("delete", "deletecollection")
        return [RealWrite(request, Verb.DELETE if is_deletion else Verb.UPDATE, old, new)]
    writes = []
    if old:
        writes.append(RealWrite(request, Verb.DELETE, old, old.mark_absent(request.place)))
    if new:
        writes.append(RealWrite(request, Verb.CREATE, None, new))
    return writes
