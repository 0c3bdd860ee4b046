"""The version history of each object, merged from all logs. The rules of logs/rules/ check against it.

A `Version` combines all lines that mention one resourceVersion of an object, and links to the previous known version. A `Life`
is one incarnation of an object, that is one UID. judge.py appends versions in ascending order, and old ones are forgotten to
bound memory.

Logs have gaps, so the history also tracks up to which revision each version was certainly the latest. That is proven by a list,
a watch, an update's precondition, or revisions without a gap. Only within that range may a rule conclude that nothing has
changed.
"""

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterator
from typing import NamedTuple

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Clocks, Window
from kubeproof.conformance.systems.kubernetes.logs.facts.coverage import Coverage
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import DELETED, PARTIAL, REDUCED, Outcome, Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import EVENTS, Object, describe_named_object

TOO_FEW_VERSIONS = "the logs show fewer than two versions of objects"
REMEMBERED = 20_000
"""This many earlier versions, and as many removed objects, are kept in addition to the latest version of each live object."""


class Absence(NamedTuple):
    """Evidence that an object no longer exists at the revision `by`, or after `request`.

    If a later line still has the object, `property` is violated for this `reason`.
    """

    property: str
    reason: str
    evidence: tuple[tuple[int, str], ...]
    by: int | None
    request: Request | None
    is_certain: Callable[[], bool]


class Life(Struct, gc=False, eq=False):
    """An object from its creation to its removal.

    It existed at the revision `until`, as the line `place` proves, and when `read` started. It `is_retired` once it may be
    deleted.
    """

    resource: str
    name: str
    uid: str
    until: int = 0
    place: int = 0
    read: Request | None = None
    is_retired: bool = False
    removal: Sighting | None = None
    absence: Absence | None = None
    binding: Outcome | None = None
    deleting: Window | None = None
    """An accepted eviction or deletion whose response has no version."""


class Version(Struct, gc=False, eq=False):
    """All sightings of one version of an object.

    The structures of the history form no cycle, since the garbage collector does not run while logs are checked.
    """

    at: int
    life: Life
    first: Sighting
    fullest: Sighting
    """The sighting with the most content."""
    change: int
    typed: Sighting
    """The sighting that tells most about the type of the change."""
    until: int
    """The revision up to which this was certainly the latest version."""
    write: Request | None = None
    others: tuple[Request, ...] = ()
    """Further writes that have returned this version with other preconditions."""
    rival: Request | None = None
    """A write that may have made this version instead, as a deletion does if `write` is a patch that has changed nothing."""
    read: Request | None = None
    """Of the reads of the latest state that returned this version, the one that started last."""
    listed: Sighting | None = None
    """The sighting that has it at the latest revision."""
    witness: Sighting | None = None
    """A sighting that is not the response to a write."""
    streams: tuple[int, ...] = ()
    holders: tuple[tuple[int, int], ...] = ()
    """The streams that may have a selector and have the object in this version, each with its leg."""
    object: Object | None = None
    before: Version | None = None
    """The previous known version under this name, which may be of an earlier object."""
    stand_in: Version | None = None
    """Where this one has no content, the object's last version with it."""
    next_at: int = 0
    is_explained: bool = False
    """Whether a request without a version in its response may have made it."""
    modified_in: tuple[int, ...] = ()
    """Those of the holders that have delivered it as MODIFIED."""

    @property
    def place(self) -> int:
        return self.fullest.place

    @property
    def what(self) -> str:
        """The object in a sentence."""
        return describe_named_object(self.life.resource, self.life.name)

    @property
    def exists(self) -> bool:
        """Whether the object certainly exists after this change."""
        return not self.change & DELETED

    @property
    def is_whole(self) -> bool:
        """Whether a line has all its fields."""
        return self.object is not None and self.fullest.form not in (PARTIAL, REDUCED)

    @property
    def is_direct(self) -> bool:
        """Whether no version is missing between `before` and this one."""
        return self.before is not None and self.before.until >= self.at - 1


class VersionsInWindow(NamedTuple):
    """The versions that a name had in a window, the oldest first. They `are_all` if it certainly had no other."""

    versions: list[Version]
    are_all: bool


class History:
    """Takes versions in ascending order, and has their `count`.

    `lost_at` is when a read first returned a version that another one had replaced, as after a restore.
    `went_back_at` is the time by which the store had lost its latest versions, if it was restored without new ones.
    `too_late` counts the responses that took so long that the versions to compare them with were forgotten.
    """

    def __init__(self, clocks: Clocks, coverage: Coverage) -> None:
        self.clocks = clocks
        self.coverage = coverage
        self.count = self.too_late = 0
        self.lost_at: float | None = None
        self.went_back_at: float | None = None
        self.has_several_counters = False
        """Whether each kind or object counts its own versions, so that the order of this history means nothing."""
        self.on_retired: list[Callable[[Life], None]] = []
        self.latest: dict[str, dict[str, Version]] = defaultdict(dict)
        """By resource and name."""
        self._names: dict[tuple[str, str], dict[str, None]] = defaultdict(dict)
        """By resource and namespace, in a dictionary for the sake of a fixed order."""
        self.lives: dict[str, Life] = {}
        """By uid."""
        self.sharers: dict[str, dict[tuple[str, str], int]] = {}
        """By each uid that several objects have, their resources and names, each with the place of a line."""
        self.unexplained = Counter[str]()
        """By resource, the changes in watches for which the audit logs of that time have no request (rules/rejections.py)."""
        self._recent: list[Version] = []
        self._retired: deque[Life] = deque()
        self._listed_at: dict[str, int] = {}
        self._gap = self._numbered = self._forgotten = 0
        """The last revision of which no log tells, the last of which one does, and the last that is forgotten."""

    @property
    def revision(self) -> int:
        """The latest revision that was taken."""
        return self._numbered

    def append(self, version: Version) -> Version | None:
        """Add the next version, and link it to its Life. Return the object's last earlier version that has content."""
        at = version.at
        life = version.life
        resource = life.resource
        name = life.name
        if at > self._numbered and resource != EVENTS:
            if at != self._numbered + 1:
                self._gap = at - 1
            self._numbered = at
        latest = self.latest[resource]
        version.before = before = latest.get(name)
        latest[name] = version
        known = None
        if before is None:
            self._names[resource, name.partition("/")[0]][name] = None
            life = self._find_life(version)
        else:
            write = version.write
            # Try to prove that no version is missing in between: by this write's precondition, or by the coverage of the logs.
            if before.until < at - 1:
                if write is not None and write.expected == before.at and write.verb != "delete":
                    before.until = at - 1
                elif before.holders and not {*before.holders}.isdisjoint(version.holders):
                    before.until = at - 1  # A watch that has an object delivers each change of it, whatever its selector.
                elif self._gap <= before.until or self.coverage.namespaces or self.coverage.is_total:
                    self.has_lasted(before, at - 1)
            before.next_at = at
            life = before.life if life.uid == before.life.uid != "" else self._find_life(version)
            if life is not before.life:
                self.retire(before.life)
            else:
                known = before if before.object is not None else before.stand_in
                if version.object is None:
                    version.stand_in = known
        version.life = life
        life.is_retired = False
        until = at - 1 if version.change & DELETED else version.until
        if until > life.until:
            life.until = until
            life.place = (version.listed or version.first).place
        read = version.read
        if read is not None and (life.read is None or read.began > life.read.began):
            life.read = read
        self.count += 1
        self._recent.append(version)
        return known

    def append_heartbeat(self, version: Version, before: Version) -> None:
        """Do what `append` does, faster, for a version that directly updates the one before, when nothing has read either."""
        at = version.at
        life = version.life
        if at != self._numbered + 1:
            self._gap = at - 1
        self._numbered = before.next_at = life.until = at
        version.before = before
        before.until = at - 1
        life.place = version.first.place
        self.latest[life.resource][life.name] = version
        self.count += 1
        self._recent.append(version)

    def _find_life(self, version: Version) -> Life:
        new = version.life
        before = version.before
        if before is not None and before.exists and version.is_direct and not (new.uid and before.life.uid):
            # etcd's events have no UID. Without a gap, the version continues the object that had the name before.
            uid = new.uid
            new = before.life
            new.uid = new.uid or uid
        if not new.uid:
            return new
        known = self.lives.setdefault(new.uid, new)
        if known is new or (known.resource, known.name) == (new.resource, new.name):
            return known
        places = self.sharers.setdefault(new.uid, {(known.resource, known.name): known.place})
        places.setdefault((new.resource, new.name), version.place)
        return new

    def retire(self, life: Life) -> None:
        """Note that an object may be deleted. It then uses no resources, and is forgotten after a while."""
        if life.is_retired:
            return
        life.is_retired = True
        for method in self.on_retired:
            method(life)
        self._retired.append(life)
        if len(self._retired) > REMEMBERED and (old := self._retired.popleft()).is_retired:
            self._forget(old)

    def _forget(self, life: Life) -> None:
        self.lives.pop(life.uid, None)
        latest = self.latest[life.resource].get(life.name)
        if latest is not None and latest.life is life:
            self._forgotten = max(self._forgotten, latest.at)
            del self.latest[life.resource][life.name]
            scope = life.resource, life.name.partition("/")[0]
            del self._names[scope][life.name]
            if not self._names[scope]:
                del self._names[scope]

    def trim(self) -> None:
        """Forget the oldest versions, and the times of their requests."""
        if len(self._recent) > REMEMBERED * 5 // 4:
            old = self._recent[:-REMEMBERED]
            self._recent = self._recent[-REMEMBERED:]
            for version in old:
                version.before = None
            self._forgotten = max(self._forgotten, old[-1].at)
            self.clocks.forget(self._recent[0].at)

    def iter_live(self, resource: str, namespace: str = "") -> Iterator[Version]:
        """Return the latest versions of the objects that are not retired, in one namespace or in all."""
        latest = self.latest[resource]
        names = self._names.get((resource, namespace), ()) if namespace else latest
        return (latest[name] for name in list(names) if name in latest and not latest[name].life.is_retired)

    def has_lasted(self, version: Version, revision: int) -> bool:
        """Whether a version was certainly still the latest at an already appended revision. If so, this advances its `until`."""
        if version.until >= revision:
            return True
        if 0 < version.next_at <= revision:
            return False
        resource = version.life.resource
        is_gapless = self._gap <= version.until and revision <= self._numbered and resource != EVENTS
        if is_gapless or self.coverage.covers(resource, version.life.name, version.until, revision):
            version.until = revision
            return True
        return False

    def has_outlasted(self, version: Version, revision: int) -> bool:
        """Whether `has_lasted` is true, or a read that started after the revision has returned this version."""
        return self.has_lasted(version, revision) or (
            version.read is not None and self.clocks.find_window(version.read).first >= revision
        )

    def note_list(self, resource: str, at: int) -> None:
        """Record that a list at a revision has contained all objects of a resource."""
        if not self.knows_all(resource, at, at):
            self._listed_at[resource] = at

    def knows_any(self, resource: str) -> bool:
        """Whether a version, a list or a watch may tell anything about the objects of a resource."""
        return bool(self.latest[resource] or self.coverage.names) or resource in self._listed_at

    def knows_all(self, resource: str, first: int, last: int) -> bool:
        """Whether every object that existed between two revisions is in the history."""
        listed = self._listed_at.get(resource)
        return listed is not None and listed <= first and self.coverage.covers(resource, "", listed, last)

    def list_versions_since(self, resource: str, name: str, first: int) -> list[Version]:
        """Return the known versions under a name, oldest first, starting with the one that it had at the revision `first`."""
        versions = []
        version = self.latest[resource].get(name)
        while version is not None:
            versions.append(version)
            version = version.before if version.at > first else None
        return versions[::-1]

    def find_versions_during(self, resource: str, name: str, first: int, last: int | None) -> VersionsInWindow:
        """Return the versions under a name between two revisions, and whether these are certainly all."""
        versions = self.list_versions_since(resource, name, first)
        if last is None or last < first:
            return VersionsInWindow(versions, False)
        versions = [version for version in versions if version.at <= last]
        has_start = bool(versions) and versions[0].at <= first
        if not has_start and not (first >= self._forgotten and self.knows_all(resource, first, last)):
            return VersionsInWindow(versions, False)
        return VersionsInWindow(
            versions, all(self.has_lasted(version, min(last, (version.next_at or last + 1) - 1)) for version in versions)
        )

    def find_last_write(self) -> Request | None:
        """Return the logged write with the greatest version."""
        return next((version.write for version in reversed(self._recent) if version.write), None)

    def find_window(self, request: Request) -> Window:
        """Return the range of revisions in which a request took effect."""
        window = self.clocks.find_window(request)
        if window.after is None and self._forgotten > 0:
            self.too_late += 1
        return window

    def note_lost_write(self, time: float) -> None:
        """Record that the store had lost a write by this time."""
        self.lost_at = min(self.lost_at or time, time)

    def has_lost_nothing(self, time: float = float("inf")) -> bool:
        """Whether versions follow from each other up to a time. After a restore they follow from older ones."""
        return self.lost_at is None or time < self.lost_at - CLOCKS_DIFFER_S

    def note_restore(self, time: float) -> None:
        """Record that the store was restored before this time, and issues versions for a second time."""
        self.went_back_at = min(self.went_back_at or time, time)
        self.clocks.note_reused_versions()


def is_first_step_of_deletion(version: Version) -> bool:
    """Whether a deletion may have made this version on its way: it first sets the grace period of a pod to 0, then removes it."""
    if version.life.resource != "pods" or version.write is not None:
        return False
    return version.object is None or version.object.metadata.is_final
