"""The states that a store went through: what each revision has changed, and each key at any revision."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence

from kubeproof.conformance.systems.etcd.histories.operations import ALL, NEVER, PUT, Pair, Request, Value
from kubeproof.conformance.systems.etcd.histories.order import Evidence, Taken, shown_by_reads
from kubeproof.conformance.systems.etcd.histories.store import Changes, Store, Wrong, next_pair
from kubeproof.conformance.systems.etcd.histories.watching import Watch


class Timeline:
    """The changes by revision, in order. They are complete from the first revision to `last`.

    What happened at the `guessed` revisions, nobody has seen. Behind the revision `ordered`, only `watches` show what has
    changed, each of the keys that it selects.
    """

    def __init__(
        self,
        changes: Iterable[tuple[int, Changes]],
        guessed: Collection[int] = (),
        ordered: int = NEVER,
        watches: Iterable[Watch] = (),
    ) -> None:
        self.changes = dict(changes)
        self.ordered = ordered
        self._watched = [(each.request, each.first, each.last) for each in watches if not each.request.omitted]
        self._guessed = frozenset(guessed)
        self._guesses = sorted(guessed)
        self._certain = min([ordered, *(each - 1 for each in self._guesses[:1])])
        self._in_order = [*self.changes]
        self.last = max([1 if ordered == NEVER else ordered, *self._in_order[-1:]])
        self._revisions: defaultdict[str, list[int]] = defaultdict(list)
        self._pairs: defaultdict[str, list[Pair | None]] = defaultdict(list)
        for revision, changed in self.changes.items():
            for key, pair in changed.items():
                self._revisions[key].append(revision)
                self._pairs[key].append(pair)
        self._keys = sorted(self._revisions)

    def between(self, first: int, last: int) -> Iterator[tuple[int, Changes]]:
        """The revisions from the first to the last one that are known to have changes."""
        for revision in self._in_order[bisect_left(self._in_order, first) : bisect_right(self._in_order, last)]:
            if revision not in self._guessed:
                yield revision, self.changes[revision]

    def guessed_between(self, first: int, last: int) -> Sequence[int]:
        """The guessed revisions from the first to the last one."""
        return self._guesses[bisect_left(self._guesses, first) : bisect_right(self._guesses, last)]

    def is_known(self, key: str, revision: int) -> bool:
        """Whether a key existed at a revision, and with which value, whatever has happened at the guessed revisions."""
        changed = self._revisions.get(key, [])
        at = bisect_right(changed, revision)
        while at and changed[at - 1] in self._guessed:
            at -= 1
        known = changed[at - 1] if at else 0
        if bisect_right(self._guesses, known) != bisect_right(self._guesses, revision):
            return False
        last = max(known, self.ordered)  # until then, no other change of the key can be missing
        return revision <= last or any(
            first <= last + 1 and revision <= end and request.selects(key) for request, first, end in self._watched
        )

    def is_certain(self, revision: int) -> bool:
        """Whether everything is known until a revision. Versions count all changes of a key, so they depend on each guess."""
        return revision <= self._certain

    def pair(self, key: str, revision: int) -> Pair | None:
        """A key in the state of a revision."""
        at = bisect_right(self._revisions.get(key, ()), revision)
        return self._pairs[key][at - 1] if at else None

    def range(self, start: str, end: str, revision: int) -> list[Pair]:
        """The pairs from `start` to before `end`, or only that of `start`, in the state of a revision."""
        keys = [start]
        if end:
            last = len(self._keys) if end == ALL else bisect_left(self._keys, end)
            keys = self._keys[bisect_left(self._keys, start) : last]
        return [pair for key in keys if (pair := self.pair(key, revision)) is not None]


def logged(requests: Iterable[Request]) -> Timeline:
    """The states after the requests of a log."""
    store = Store()
    found = []
    for request in requests:
        try:
            changes = store.changes(request, None)
        except Wrong:
            continue  # rejected when it was applied
        store.commit(request, changes)
        if changes:
            found.append((store.revision, changes))
    return Timeline(found)


def seen_by_watches(watches: Iterable[Watch]) -> Evidence:
    """The changes that watches show. Where they differ, the first one counts."""
    seen: defaultdict[int, dict[str, Value | None]] = defaultdict(dict)
    for watch in watches:
        for response in watch.responses or ():
            for event in response.events or ():
                seen[event.revision].setdefault(event.key, event.value if event.type == PUT else None)
    return seen


def continued(order: Sequence[Taken], seen: Evidence, watches: Sequence[Watch]) -> Timeline:
    """The states after an order of operations, and after the later changes that watches show.

    A request without an answer has its place in the order by a guess, unless watches or reads show all that it has changed.
    Behind the order, nothing is known of the revisions that no watch shows.
    """
    taken = [(each.place // 2, each) for each in order if each.changes]
    found = [(revision, each.changes) for revision, each in taken]
    unseen = {
        revision: keys
        for revision, each in taken
        if each.operation.end == NEVER and (keys := each.changes.keys() - seen.get(revision, {}))
    }
    read = shown_by_reads(each.operation for each in order) if unseen else {}
    guessed = {revision for revision, keys in unseen.items() if not keys <= read.get(revision, {}).keys()}
    last = order[-1].place // 2 if order else 1
    pairs = {key: pair for _, changes in found for key, pair in changes.items()}
    previous = last
    for revision in sorted(seen):
        if revision > last:
            if revision > previous + 1:
                guessed.add(previous + 1)  # one stands for the whole gap
            previous = revision
            changes = {key: next_pair(pairs.get(key), key, value, revision) for key, value in seen[revision].items()}
            pairs |= changes
            found.append((revision, changes))
    return Timeline(found, guessed, last, watches)
