"""Records each case twice on the real programs, and compares both recordings with the reference.

A real controller has races, and a busy machine delays it. So one recording proves neither that the reference is wrong, nor that
the case has a single right answer.

Some races always go one way with kube-apiserver, and the other way with the reference's API server, which `kubeproof conform`
uses. So each case is also *rehearsed* twice: the real components run it against that server.
"""

import subprocess
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from kubeproof.conformance.conform.corpus.programs import Programs
from kubeproof.conformance.conform.corpus.recorder import Loss, Throttled, Unrecorded, record_cases
from kubeproof.conformance.conform.real_replay.control_plane import require_executables
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Recording
from kubeproof.conformance.systems.kubernetes.corpus.comparing import Difference, compare_with_reference
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES
from kubeproof.conformance.systems.kubernetes.corpus.reference import play
from kubeproof.conformance.systems.kubernetes.corpus.wording import describe_case
from kubeproof.impl.client.process import Unrest
from kubeproof.impl.release import Release
from tools.corpus.crashes import Crash, catch_crashes

COPIES = 2
ROUNDS_MAX = 3


class Record(Protocol):
    """`record_cases` for some programs."""

    def __call__(self, cases: Sequence[Case], /, *, isolates: bool = False) -> Iterable[Recording | Unrecorded]:
        """Yield what has become of each case."""


@dataclass
class Comparison:
    """What has become of some recorded cases."""

    agreeing: list[Recording] = field(default_factory=list)
    """One recording of each case whose recordings and rehearsals agree with the reference."""
    differing: list[tuple[Difference, list[Recording]]] = field(default_factory=list)
    """The cases whose two recordings differ from the reference in the same step and place."""
    dropped: dict[str, str] = field(default_factory=dict)
    """Why each other case is dropped, by its name."""


def read_version() -> str:
    """Return the version of the real programs, such as v1.34.3. Raises InvalidInput if the reference cannot stand for it."""
    require_executables()
    version = subprocess.run(["kube-apiserver", "--version"], capture_output=True, text=True, check=True).stdout.split()[-1]
    try:
        Release.parse(version)
    except ValueError as error:
        raise InvalidInput("kube-apiserver --version", None, str(error)) from error
    return version


def run_on_reference(cases: Sequence[Case], version: str, *, isolates: bool = False) -> Iterator[Recording | Unrecorded]:
    """Run cases as `kubeproof conform` does, with the reference in place of all programs except the one under test."""
    release = Release.parse(version)
    for programs, has_scheduler in ((Programs(reference=release), False), (Programs((), reference=release), True)):
        if some := [case for case in cases if FAMILIES[case.family].has_scheduler == has_scheduler]:
            yield from record_cases(some, programs, Limits(), isolates=isolates)


def record_twice(cases: Sequence[Case], record: Record) -> dict[str, list[Recording]]:
    """Return the recordings of each case by its name. It has fewer than two if the recorder has failed again and again.

    A case on which a program spins spoils its whole batch, so the cases of a lost batch are repeated in smaller ones. A case
    that is recorded there is not the cause, and so does not meet the remaining suspects again.
    """
    recordings: dict[str, list[Recording]] = {case.name: [] for case in cases}
    suspects: set[str] = set()
    for _ in range(ROUNDS_MAX):
        missing = [case for copy in range(COPIES) for case in cases if len(recordings[case.name]) <= copy]
        results: list[Recording | Unrecorded] = []
        if usual := [case for case in missing if case.name not in suspects]:
            results += record(usual)
        if apart := [case for case in missing if case.name in suspects]:
            results += record(apart, isolates=True)
        for result in results:
            if isinstance(result, Recording):
                recordings[result.name].append(result)
        losses = [result for result in results if isinstance(result, Unrecorded)]
        cleared = suspects.intersection(result.name for result in results if isinstance(result, Recording))
        suspects = {lost.case.name for lost in losses if lost.loss is Loss.BATCH} - cleared
        for reason, count in Counter(lost.reason for lost in losses).items():
            print(f"{format_count(count, 'run')} lost: {reason}", flush=True)
    return recordings


def record_and_rehearse(cases: Sequence[Case], record: Record, rehearse: Record) -> dict[str, list[Recording]]:
    """Return two recordings of each case, and then its rehearsals. A case that lacks a recording is not rehearsed."""
    recordings = record_twice(cases, record)
    rehearsals = record_twice([case for case in cases if len(recordings[case.name]) == COPIES], rehearse)
    return {name: copies + rehearsals.get(name, []) for name, copies in recordings.items()}


def spins_as_released(case: Case, record: Record, release: Release) -> bool:
    """Return whether neither the reference nor the real programs ever stop writing in a case."""
    try:
        with catch_crashes():
            for _ in play(case, release):
                pass
    except Crash as crash:
        return isinstance(crash.__cause__, Unrest) and any(isinstance(result, Throttled) for result in record([case]))
    return False


def compare_all(recordings: dict[str, list[Recording]], release: Release) -> Comparison:
    """Sort cases by what their recordings say about the reference. Rehearsals can only drop a case that agrees."""
    comparison = Comparison()
    for name, copies in recordings.items():
        differences = [_compare(recording, release) for recording in copies[:COPIES]]
        places = {(difference.step, difference.place) if difference else None for difference in differences}
        if len(copies) < COPIES:
            comparison.dropped[name] = f"it has only {len(copies)} of {COPIES} recordings"
        elif len(places) > 1:
            comparison.dropped[name] = f"only in one recording, {_locate(next(filter(None, differences)))}"
        elif differences[0]:
            comparison.differing.append((differences[0], copies))
        elif len(copies) < 2 * COPIES:
            comparison.dropped[name] = f"it has only {len(copies) - COPIES} of {COPIES} rehearsals"
        elif any(isinstance(copy, Throttled) for copy in copies):
            comparison.dropped[name] = "a run has reached the limit of writes, which may have stopped a spin at the right state"
        elif difference := next(filter(None, (_compare(copy, release) for copy in copies[COPIES:])), None):
            comparison.dropped[name] = f"with the reference's API server, {_locate(difference)}"
        else:
            comparison.agreeing.append(copies[0])
    return comparison


def describe_differences(comparison: Comparison) -> Iterator[str]:
    """Yield the shortest case for each place, up to its difference, and the names of the others. Then name each dropped case."""
    places: defaultdict[str, list[tuple[Difference, Case]]] = defaultdict(list)
    for difference, (recording, *_) in comparison.differing:
        places[difference.place].append(
            (difference, Case(recording.name, recording.family, recording.steps[: difference.step + 1]))
        )
    for place, found in sorted(places.items()):
        found.sort(key=lambda pair: sum(map(len, pair[1].steps)))
        difference, shortest = found[0]
        yield f"\n{place} differs in {format_count(len(found), 'case')}: {', '.join(case.name for _, case in found)}"
        yield from (f"  {line}" for line in describe_case(shortest))
        yield f"  {difference.subject} {difference.field}"
        yield f"    the reference: {difference.expected}"
        yield f"    Kubernetes:    {difference.seen}"
    for name, reason in comparison.dropped.items():
        yield f"{name} is dropped: {reason}"


def _locate(difference: Difference) -> str:
    return f"{difference.place} differs in step {difference.step}"


def _compare(recording: Recording, release: Release) -> Difference | None:
    try:
        with catch_crashes():
            return next(iter(compare_with_reference(recording, release)), None)
    except Crash as crash:
        return Difference(len(recording.steps) - 1, "the work of the components", "", str(crash), "no crash")
