"""The state of an etcd store at every revision, reconstructed from a history.

Watch events and reads of past revisions are checked against it (watches.py, promises.py). It is built from the members' log if
that was recorded (`replay_log`), or else from the linearization and the watches (`build_timeline`).

In the second case, parts of it are uncertain: if no client has observed a revision, it is only a guess which request has
created it. `is_known` and `is_certain` tell what holds regardless, so that no violation rests on a guess.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence

from kubeproof.conformance.systems.etcd.histories.operations import ALL, NEVER, PUT, Pair, Request, Value
from kubeproof.conformance.systems.etcd.histories.order import Evidence, OrderedOperation, collect_read_evidence
from kubeproof.conformance.systems.etcd.histories.store import Changes, Store, WrongResponse, make_next_pair
from kubeproof.conformance.systems.etcd.histories.watching import Watch


class Timeline:
    """The changes by revision, in order. They are complete from the first revision to `last`.

    No client has observed what happened at the `guessed` revisions. After the revision `ordered`, changes are known only from
    the `watches`, each for the keys that it selects.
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
        self._watched = [(watch.request, watch.first, watch.last) for watch in watches if not watch.request.omitted]
        self._guessed = frozenset(guessed)
        self._guesses = sorted(guessed)
        self._certain = min(ordered, self._guesses[0] - 1) if self._guesses else ordered
        self._in_order = [*self.changes]
        self.last = max([1 if ordered == NEVER else ordered, *self._in_order[-1:]])
        self._revisions: defaultdict[str, list[int]] = defaultdict(list)
        self._pairs: defaultdict[str, list[Pair | None]] = defaultdict(list)
        for revision, changed in self.changes.items():
            for key, pair in changed.items():
                self._revisions[key].append(revision)
                self._pairs[key].append(pair)
        self._keys = sorted(self._revisions)

    def iter_changes(self, first: int, last: int) -> Iterator[tuple[int, Changes]]:
        """Yield the revisions from `first` to `last` whose changes are known, with these changes."""
        for revision in self._in_order[bisect_left(self._in_order, first) : bisect_right(self._in_order, last)]:
            if revision not in self._guessed:
                yield revision, self.changes[revision]

    def list_guessed(self, first: int, last: int) -> Sequence[int]:
        """Return the guessed revisions from `first` to `last`."""
        return self._guesses[bisect_left(self._guesses, first) : bisect_right(self._guesses, last)]

    def is_known(self, key: str, revision: int) -> bool:
        """Return whether the existence and the value of a key at a revision are independent of all guesses."""
        changed = self._revisions.get(key, [])
        at = bisect_right(changed, revision)
        while at and changed[at - 1] in self._guessed:
            at -= 1
        known = changed[at - 1] if at else 0
        if bisect_right(self._guesses, known) != bisect_right(self._guesses, revision):
            return False  # A guessed revision since its last known change may have changed the key.
        last = max(known, self.ordered)  # until then, no other change of the key can be missing
        return revision <= last or any(
            first <= last + 1 and revision <= end and request.selects(key) for request, first, end in self._watched
        )

    def is_certain(self, revision: int) -> bool:
        """Return whether everything is known up to a revision. Versions count all changes of a key, so they depend on each
        guess.
        """
        return revision <= self._certain

    def get_pair(self, key: str, revision: int) -> Pair | None:
        """Return the pair of a key at a revision, or None if the key is absent."""
        at = bisect_right(self._revisions.get(key, ()), revision)
        return self._pairs[key][at - 1] if at else None

    def get_range(self, start: str, end: str, revision: int) -> list[Pair]:
        """Return the pairs from `start` to before `end` at a revision. Without an end, only that of `start`."""
        keys = [start]
        if end:
            last = len(self._keys) if end == ALL else bisect_left(self._keys, end)
            keys = self._keys[bisect_left(self._keys, start) : last]
        return [pair for key in keys if (pair := self.get_pair(key, revision)) is not None]


def replay_log(requests: Iterable[Request]) -> Timeline:
    """Return the timeline that the committed requests of a log produce."""
    store = Store()
    found = []
    for request in requests:
        try:
            changes = store.compute_changes(request, None)
        except WrongResponse:
            continue  # rejected when it was applied
        store.commit(request, changes)
        if changes:
            found.append((store.revision, changes))
    return Timeline(found)


def collect_watch_evidence(watches: Iterable[Watch]) -> Evidence:
    """Return the changes that watches have delivered. Where they differ, the first one counts."""
    evidence: defaultdict[int, dict[str, Value | None]] = defaultdict(dict)
    for watch in watches:
        for response in watch.responses or ():
            for event in response.events or ():
                evidence[event.revision].setdefault(event.key, event.value if event.type == PUT else None)
    return evidence


def build_timeline(order: Sequence[OrderedOperation], evidence: Evidence, watches: Sequence[Watch]) -> Timeline:
    """Return the timeline of a linearization, extended by the later changes that watches have delivered.

    The revision of a request without a response is a guess, unless watches or reads confirm all that it has changed. After the
    linearization, nothing is known of the revisions that no watch has delivered.
    """
    taken = [(entry.place // 2, entry) for entry in order if entry.changes]
    found = [(revision, entry.changes) for revision, entry in taken]
    undelivered = {
        revision: keys
        for revision, entry in taken
        if entry.operation.end == NEVER and (keys := entry.changes.keys() - evidence.get(revision, {}))
    }
    read = collect_read_evidence(entry.operation for entry in order) if undelivered else {}
    guessed = {revision for revision, keys in undelivered.items() if not keys <= read.get(revision, {}).keys()}
    last = order[-1].place // 2 if order else 1
    pairs = {key: pair for _, changes in found for key, pair in changes.items()}
    previous = last
    for revision in sorted(evidence):
        if revision > last:
            if revision > previous + 1:
                guessed.add(previous + 1)  # one stands for the whole gap
            previous = revision
            changes = {key: make_next_pair(pairs.get(key), key, value, revision) for key, value in evidence[revision].items()}
            pairs |= changes
            found.append((revision, changes))
    return Timeline(found, guessed, last, watches)
