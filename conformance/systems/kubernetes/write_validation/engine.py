"""The entry point: accounts for each write of a built-in controller among some calls.

The writes of different controllers and namespaces are independent, so they are packed into tasks for workers. The hard writes of
a task share a budget that grows with its size. Neither depends on the number of workers, and so no result does. A long recording
is taken in overlapping segments, so that memory grows with the cluster and not with the time.

Only the last 40,000 to 65,000 requests are kept, so beyond about 500 writes a second any object may have unlogged versions.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing
from functools import partial
from itertools import islice
from math import ceil, inf
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Deviation, Status, WriteAccount
from kubeproof.conformance.systems.kubernetes.write_validation.budget import Budget
from kubeproof.conformance.systems.kubernetes.write_validation.calls import ALL, Call, Settings
from kubeproof.conformance.systems.kubernetes.write_validation.explainer import Explainer, needs_unseen_object
from kubeproof.conformance.systems.kubernetes.write_validation.omissions import Roster
from kubeproof.conformance.systems.kubernetes.write_validation.screening import Screen
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store, Summary
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Subject
from kubeproof.conformance.systems.kubernetes.write_validation.subjects import SUBJECTS
from kubeproof.conformance.workers.processes import map_in_order

TASK_WRITES = 1000
"""Tasks have at most so many writes on average, and each has the budget of at least so many."""
SEGMENT_CALLS = 20_000
"""A segment has so many new calls, or up to twice as many in order to last for eight margins."""
MARGIN_S = 70
"""A segment also has the calls of this time after its end, and of twice this time before its start."""

Task = list[tuple[Subject, list[Call]]]


class _Segment(NamedTuple):
    """Calls, of which the writes count that ended after `since`, up to `until`. The next segment has those from `repeated` on."""

    calls: Sequence[Call]
    settings: Settings
    since: float
    until: float
    repeated: float


def explain_writes(
    calls: Iterable[Call],
    settings: Settings,
    subjects: Sequence[Subject] = SUBJECTS,
    jobs: int = 1,
    check: Callable[[], None] = lambda: None,
    start: Summary | None = None,
    hints: Summary | None = None,
    progress: Callable[[int], None] = lambda _writes: None,
) -> WriteAccount:
    """Account for the writes among the calls of all clients, which are in the order of their ends.

    `check` may raise to stop. `start` has the objects from before the calls, as far as a snapshot proves them. `hints`
    has these and further ones, which may have changed. `progress` gets the number of writes so far after each task.
    """
    account = WriteAccount()
    missing: dict[tuple[int, str], Deviation] = {}
    summary = start
    roster = Roster(subjects, settings, check)

    def report(part: WriteAccount) -> None:
        progress(account.counts.total() + part.counts.total())

    for segment in _split(calls, settings):
        try:
            store = Store(segment.calls, segment.settings, summary)
            hinted = Store(segment.calls, segment.settings, hints) if hints else None
            part, omissions = _explain_segment(segment, store, hinted, subjects, roster, jobs, check, report)
        except READ_ERRORS:
            screen = Screen(check)
            store = Store([*map(screen.clean_call, segment.calls)], segment.settings, summary, screen.clean_version)
            hinted = Store(store.calls, segment.settings, hints, screen.clean_version) if hints else None
            if not screen.problems:
                raise
            account.invalid |= screen.problems
            part, omissions = _explain_segment(segment, store, hinted, subjects, roster, jobs, check, report)
        account.add(part)
        account.lacks_start = store.lacks_start()
        missing |= {(deviation.place, deviation.reference): deviation for deviation in omissions}
        if segment.until < inf:
            summary = store.summarize(segment.repeated)
            hints = hinted.summarize(segment.repeated) if hinted else None
    for deviation in missing.values():
        account.note(deviation)
    account.deviations.sort(key=attrgetter("place"))
    return account


def _explain_segment(
    segment: _Segment,
    store: Store,
    hinted: Store | None,
    subjects: Sequence[Subject],
    roster: Roster,
    jobs: int,
    check: Callable[[], None],
    report: Callable[[WriteAccount], None],
) -> tuple[WriteAccount, list[Deviation]]:
    """Return the account of a segment's writes, and apart from it the missing ones, which the next segment may repeat."""
    account = WriteAccount()
    writes = _assign(segment, store, subjects, account)
    tasks = _pack(writes)
    work = partial(_explain_task, segment, store, hinted, tasks, _find_last_reported(segment, hinted or store, writes), check)
    with closing(map_in_order(work, range(len(tasks)), max(1, min(jobs, len(tasks))), check)) as results:
        for _, part in results:
            account.add(part)
            report(account)
    return account, [*roster.find_omissions(store, writes, segment.since, segment.until)]


def _split(calls: Iterable[Call], settings: Settings) -> Iterator[_Segment]:
    wanted_margin_s = max(MARGIN_S, settings.longest_lag_s)
    taken: list[Call] = []
    since = -inf
    kept_calls = 0
    for call in calls:
        margin_s = min(wanted_margin_s, (taken[-1].ended - taken[0].ended) / 8) if taken else 0
        if len(taken) >= kept_calls + (SEGMENT_CALLS if margin_s == wanted_margin_s else 2 * SEGMENT_CALLS):
            if margin_s < settings.lag_s:
                settings = settings._replace(lack="the logs have too many writes a second to keep all recent versions")
            until = max(since, call.ended - margin_s)
            repeated = until - 2 * margin_s
            yield _Segment(taken, settings, since, until, repeated)
            since = until
            taken = [kept for kept in taken if kept.ended >= repeated]
            kept_calls = len(taken)
        taken.append(call)
    if taken:
        yield _Segment(taken, settings, since, inf, inf)


def _assign(segment: _Segment, store: Store, subjects: Sequence[Subject], account: WriteAccount) -> Task:
    """Return each controller with its writes, and count the writes that are exempt."""
    custom = store.settings.custom
    by_sender = defaultdict(list)
    for subject in subjects:
        by_sender[subject.sender or subject.name].append(subject)
    writes: dict[int, tuple[Subject, list[Call]]] = {}
    for call in sorted(store.calls, key=attrgetter("began")):
        if not call.sender or call.method == "GET" or call.ended < segment.since - MARGIN_S:
            continue
        owner = next((subject for subject in by_sender[call.sender] if subject.claims(call)), None)
        if owner and {ALL, owner.name, call.sender}.isdisjoint(custom):
            writes.setdefault(id(owner), (owner, []))[1].append(call)
        elif segment.since < call.ended <= segment.until:
            account.counts[owner.name if owner else call.sender, Status.EXEMPT] += 1
    return [*writes.values()]


def _find_last_reported(segment: _Segment, store: Store, writes: Task) -> float:
    """Return a place after which the caller describes no undecided write, since enough earlier ones cannot be explained."""
    most = store.settings.most_reported
    if most is None:
        return inf
    counted = [(subject, call) for subject, calls in writes for call in calls if segment.since < call.ended <= segment.until]
    counted.sort(key=lambda write: write[1].place)
    places = (call.place for subject, call in counted if needs_unseen_object(subject, call, store))
    return next(islice(places, most, None), inf)


def _pack(writes: Task) -> list[Task]:
    """Divide writes into tasks of similar sizes. Their number is even, so that neither of two workers waits for the other."""
    groups: Task = []
    for subject, calls in writes:
        independent = defaultdict(list)
        for call in calls:
            independent[call.process, call.key.namespace if subject.is_namespaced else ""].append(call)
        groups += [(subject, group) for group in independent.values()]
    total = sum(len(calls) for _, calls in writes)
    count = 1 if total < TASK_WRITES / 2 else 2 * ceil(total / TASK_WRITES / 2)
    tasks: list[Task] = [[] for _ in range(count)]
    sizes = [0] * count
    for subject, calls in sorted(groups, key=lambda group: -len(group[1])):
        smallest = sizes.index(min(sizes))
        tasks[smallest].append((subject, calls))
        sizes[smallest] += len(calls)
    return [task for task in tasks if task]


def _explain_task(
    segment: _Segment,
    store: Store,
    hinted: Store | None,
    tasks: Sequence[Task],
    last_reported: float,
    check: Callable[[], None],
    number: int,
) -> WriteAccount:
    account = WriteAccount()
    budget = Budget(max(TASK_WRITES, sum(len(calls) for _, calls in tasks[number])))
    for subject, calls in tasks[number]:
        explainer = Explainer(subject, store, calls, budget, hinted)
        for _, deviation in explainer.explain_all(segment.since, segment.until, last_reported, check):
            if deviation:
                account.note(deviation)
            else:
                account.counts[subject.name, Status.EXPLAINED] += 1
    account.syncs = budget.spent
    return account
