"""The entry point of `kubeproof check` for the logs of a control plane.

`check_recordings` picks a reader for each file, sorts the facts of all files by resourceVersion, feeds them to the checker in
judge.py, and has verdicts.py build the result. A single watch stream is instead checked as it arrives, so it may be live. The
package's docstring follows one line through these stages.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import closing, nullcontext
from difflib import get_close_matches
from functools import partial
from itertools import chain, islice, tee
from typing import TYPE_CHECKING, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.run.reading.format import Announce, CheckedTrace, Recording
from kubeproof.conformance.run.reading.ndjson import read_ahead
from kubeproof.conformance.run.reading.unread import get_unread_keys
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.progress import restore_progress, show_progress
from kubeproof.conformance.systems.kubernetes.logs.absences import find_absences
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Listing, Malformed, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.order import ExternalSorter
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import EXPLAINED, OF_TESTS, PROPERTIES
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import SortedFacts
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import Settings
from kubeproof.conformance.systems.kubernetes.logs.judge import LogChecker
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import AuditReader, Observer
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import ComponentLogs
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Source, Sources, open_source
from kubeproof.conformance.systems.kubernetes.logs.readers.watches import ListReader, StreamReader, WatchReader
from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import make_controllers, select_rules_for_logs
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.logs.snapshots.detection import is_snapshot, may_be_watch
from kubeproof.conformance.systems.kubernetes.logs.snapshots.recorded import Recorded
from kubeproof.conformance.systems.kubernetes.logs.verdicts import build_log_result, list_findings
from kubeproof.conformance.systems.kubernetes.objects.writes import WORKLOADS
from kubeproof.conformance.systems.kubernetes.rules.ownership import COLLECTOR
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule as OfCluster
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS, make_gap

if TYPE_CHECKING:
    from kubeproof.conformance.systems.kubernetes.invariants import Invariant
    from kubeproof.conformance.systems.kubernetes.logs.snapshots.baseline import Baseline

SORT_MEMORY_BYTES = 64 << 20
"""How many bytes of sightings are sorted in memory before they spill to disk. The history keeps as much of a long log."""
READS_MEMORY_BYTES = 1 << 20
"""The same for the reads that are seldom needed again."""
FACTS_PER_BLOCK = 500
"""The history forgets old versions after each block. The size is fixed, so that results do not depend on how logs were read."""
FEW_EVENTS = 5000
"""Up to this many events, a worker process for the rules about controllers saves no noticeable time."""
MANY_WRITES = 500
"""To compare so many writes with the reference takes about a second, so the findings of the rules are announced first."""


@restore_progress()
def check_recordings(
    recordings: Iterable[Recording],
    limits: Limits,
    invariants: Sequence[Invariant] = (),
    cache_lag_s: float | None = None,
    scheduler_profiles: Sequence[str] = (),
    rules: Sequence[OfCluster] | None = None,
    jobs: int = 1,
    custom_controllers: Sequence[str] = (),
    allowed_hazards: Collection[str] = (),
    announce: Announce | None = None,
) -> CheckedTrace:
    """Check files that belong to one history. Their blocks may end inside of a line.

    `cache_lag_s`, `scheduler_profiles` and `rules` are the Settings of the rules about controllers. Long audit logs are read by
    `jobs` processes, and then checked by two. The writes of `custom_controllers` are not compared with the reference.
    `allowed_hazards` are the ids in rules/hazards.py that excuse a finding. `announce` gets the findings of the rules before
    a long comparison with the reference, which withdraws none of them. A limit may be raised, or be a gap after some findings.
    """
    rules = select_rules_for_logs() if rules is None else rules
    settings = Settings(rules, cache_lag_s, scheduler_profiles, allows_any_lag=cache_lag_s is None)
    checker = LogChecker([*map(_make_invariant_rule, invariants)], partial(make_controllers, settings), allowed_hazards)
    components = ComponentLogs()
    sources, dumps = _open_all(recordings, components, limits, has_invariants=bool(invariants))
    has_lists = any(source.reader in (WatchReader, ListReader) for source in sources)
    files = Sources(sources, components)
    baseline = None
    names = [invariant.name for invariant in invariants]
    try:
        if [file.reader for file in sources] == [StreamReader]:
            _follow(checker, files)
        else:
            with pause_collector():
                facts = _read_sorted(checker, files, jobs, limits)
                if checker.context.audited.has_controllers and (dumps or has_lists):
                    baseline = _read_baseline(checker, files, facts, dumps, cache_lag_s, limits)
                if baseline and _is_start_of_all(baseline, sources):
                    _start_from(checker, baseline)
                _check_sorted(checker, files, facts, jobs, limits)
    except Malformed as error:
        raise InvalidInput(*files.locate(error.place), str(error)) from error
    except INTERRUPTIONS as interruption:
        checker.findings.abort()
        account = Account(findings=[*list_findings(checker, files, names)], gaps=[make_gap(interruption, 0)])
        return CheckedTrace(files.events, account, files=[*files.paths, *components.paths])
    result = build_log_result(checker, files, components, names)
    # A Run is no audit log: its controllers are the reference itself.
    if files.have_audit_log and checker.context.audited.has_controllers and not checker.history.has_several_counters:
        if announce and checker.context.audited.controller_writes >= MANY_WRITES:
            announce(result)
        from kubeproof.conformance.systems.kubernetes.logs.explanations import add_explanations

        exempt = [*custom_controllers, *_list_confused(checker)]
        try:
            with pause_collector():
                result = add_explanations(result, checker, files, baseline, cache_lag_s, exempt, jobs, limits)
        except INTERRUPTIONS as interruption:
            result.account.gaps.append(make_gap(interruption, properties=(EXPLAINED.id,)))
    if files.have_audit_log:
        result.account.gaps[:0] = find_absences(checker, files)
    result.account.gaps += _list_misspelt_keys()
    result.account.demands += baseline.list_unused() if baseline else ()
    return result._replace(files=[*files.paths, *components.paths, *[dump.path for dump in dumps]])


def _list_confused(checker: LogChecker) -> Sequence[str]:
    """Return the controllers that shared uids may have misled, and whose writes the reference therefore need not explain."""
    shared = checker.controllers.shared_uids
    if any(shared.values()):
        return [COLLECTOR, *WORKLOADS]
    return [COLLECTOR] if shared else []


def _list_misspelt_keys() -> list[Gap]:
    """Return a gap for each unread key that is nearly a field. One that only resembles it may be a field of a later release."""
    return [
        unread.make_gap()
        for unread in get_unread_keys().list_suspects()
        if unread.nearest and get_close_matches(unread.key.lower(), [unread.nearest.lower()], cutoff=0.85)
    ]


class Replay(NamedTuple):
    """The sources of a history, the paths of all files that were understood, and remarks on them."""

    files: Sources
    paths: list[str]
    remarks: list[str]


def replay_recordings(
    recordings: Iterable[Recording], checker: LogChecker, limits: Limits, jobs: int, observe: Observer | None = None
) -> Replay:
    """Pass the history in some files to a checker, from the objects on that snapshots show at its start."""
    components = ComponentLogs()
    sources, dumps = _open_all(recordings, components, limits, has_invariants=False)
    files = Sources(sources, components, observe)
    remarks: list[str] = []
    try:
        with pause_collector():
            facts = _read_sorted(checker, files, jobs, limits)
            if dumps and (baseline := _read_baseline(checker, files, facts, dumps, checker.controllers.lag_s, limits)):
                _start_from(checker, baseline)
                remarks = baseline.describe_foreign()
            _check_sorted(checker, files, facts, jobs, limits)
    except Malformed as error:
        raise InvalidInput(*files.locate(error.place), str(error)) from error
    for place, problem in checker.mistyped.values():  # Nothing tells which fields the caller's rules need.
        raise InvalidInput(*files.locate(place), problem)
    return Replay(files, [*files.paths, *components.paths, *[dump.path for dump in dumps]], [*files.remarks, *remarks])


def _read_baseline(
    checker: LogChecker, files: Sources, facts: SortedFacts, dumps: Sequence[Recording], lag_s: float | None, limits: Limits
) -> Baseline | None:
    """Return the objects at the start of the audit logs, if there are such logs. Their span takes a pass of its own."""
    if not files.have_audit_log:
        return None
    from kubeproof.conformance.systems.kubernetes.logs.explanations import read_calls
    from kubeproof.conformance.systems.kubernetes.logs.snapshots.start import read_baseline

    show_progress("reading the snapshots")
    recorded = Recorded(checker.context, dumps)
    recorded.observe(chain.from_iterable(facts.versioned.peek()))
    return read_baseline(read_calls(checker.context), recorded, files, lag_s, limits)


def _is_start_of_all(baseline: Baseline, sources: Iterable[Source]) -> bool:
    """Whether no input has a state from before the audit logs. An earlier watch brings its own start."""
    has_other_states = any(source.reader not in (AuditReader, WatchReader) for source in sources)
    return baseline.has_dumps and not baseline.has_earlier_watch and not has_other_states


def _start_from(checker: LogChecker, baseline: Baseline) -> None:
    from kubeproof.conformance.systems.kubernetes.logs.snapshots.start import find_start

    checker.controllers.start_from(find_start(baseline))


def _open_all(
    recordings: Iterable[Recording], components: ComponentLogs, limits: Limits, *, has_invariants: bool
) -> tuple[list[Source], list[Recording]]:
    """Return the files that have a reader, and the dumps of objects that supplement an audit log.

    Without an audit log, or for users' invariants, a dump is read like any other file.
    """
    sources = []
    dumps = []
    for path, chunks in recordings:
        start = next(chunks, b"")
        if is_snapshot(start):
            if may_be_watch(start):
                # A bundle may have thousands, and reading on closes a small file. Standard input may be live.
                ahead = [] if path == "-" else [*islice(chunks, 1)]
                dumps.append(Recording(path, chain([start], ahead, chunks)))
            else:
                # Only this tells the size of a compressed file, before the logs or a parser take minutes.
                dumps.append(Recording(path, read_ahead(path, chain([start], chunks))))
        elif found := open_source(path, chain([start], chunks), components, limits):
            sources.append(found)
    has_audit_log = any(source.reader is AuditReader for source in sources)
    if has_audit_log and not has_invariants:
        return sources, [Recording(path, read_ahead(path, blocks)) for path, blocks in dumps]
    supplements = []
    for path, blocks in dumps:
        own = blocks
        if has_audit_log:
            own, copy = tee(blocks)
            supplements.append(Recording(path, copy))
        if found := open_source(path, own, components, limits):
            sources.append(found)
    return sources, supplements


def _make_invariant_rule(invariant: Invariant) -> Callable[[Shared], Rule]:
    """Return the factory of the rule for a user's invariant.

    Its import is deferred, since CEL and the API's kinds load slowly.
    """
    from kubeproof.conformance.systems.kubernetes.logs.rules.invariants import UsersInvariant

    built_in = {property_.id for property_ in (*PROPERTIES, *OF_TESTS, EXPLAINED)}
    if invariant.name in built_in | {rule.id for rule in select_rules_for_logs()}:
        raise invariant.make_error("expected another name: a built-in property has this one")
    return partial(UsersInvariant, invariant)


def _read_sorted(checker: LogChecker, files: Sources, jobs: int, limits: Limits) -> SortedFacts:
    facts = SortedFacts(
        versioned=ExternalSorter("at", SORT_MEMORY_BYTES),
        timed=ExternalSorter("ended"),
        renewals=checker.context.renewals,
        opaque_reads=ExternalSorter("ended", READS_MEMORY_BYTES),
        versioned_resources=set(),
    )
    files.read(checker.context, facts, jobs, limits)
    return facts


def _check_sorted(checker: LogChecker, files: Sources, facts: SortedFacts, jobs: int, limits: Limits) -> None:
    """Check all facts in the order of their versions."""
    total = facts.versioned.count_facts()
    done = 0
    checker.start(facts.take_outcomes(has_watches=bool(checker.context.streams.opened)))
    versioned: Iterator[Sighting | Listing] = chain.from_iterable(facts.versioned)
    is_long = jobs > 1 and files.events > FEW_EVENTS
    with checker.controllers.use_worker(limits.check) if is_long else nullcontext():
        while block := list(islice(versioned, FACTS_PER_BLOCK)):
            limits.check()
            show_progress(f"applying the rules, {done:,} of {total:,} versions")
            checker.take(block)
            done += len(block)
        checker.finish()


def _follow(checker: LogChecker, files: Sources) -> None:
    """Check a single watch, which may still be live, up to the first violation."""
    with closing(files.follow(checker.context)) as blocks:
        for facts in blocks:
            for fact in facts:
                if isinstance(fact, Sighting):
                    checker.follow(fact)
            if checker.findings.has_violation:
                break
    checker.finish()
