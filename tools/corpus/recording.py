"""Records each case twice on the real programs, and compares both recordings with the reference.

A real controller has races, and a busy machine delays it. So one recording proves neither that the reference is wrong, nor that
the case has a single right answer.
"""

from __future__ import annotations

import subprocess
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from kubeproof.conformance.conform.corpus.recorder import Throttled
from kubeproof.conformance.conform.real.control_plane import require_executables
from kubeproof.conformance.run.english import format_count
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Recording
from kubeproof.conformance.systems.kubernetes.corpus.comparing import Difference, compare_with_reference
from kubeproof.conformance.systems.kubernetes.corpus.reference import play
from kubeproof.conformance.systems.kubernetes.corpus.wording import describe_case
from kubeproof.impl.client.process import Unrest
from kubeproof.impl.release import Release
from tools.corpus.crashes import Crash, catch_crashes

Record = Callable[[Sequence[Case]], Iterable[object]]
"""Yields a Recording for each case, except for those that the machine was too busy for."""
COPIES = 2
ROUNDS_MAX = 3


@dataclass
class Comparison:
    """What has become of some recorded cases."""

    agreeing: list[Recording] = field(default_factory=list)
    """One recording of each case whose two recordings agree with the reference."""
    differing: list[tuple[Difference, list[Recording]]] = field(default_factory=list)
    """The cases whose two recordings differ from the reference in the same step and place."""
    dropped: list[str] = field(default_factory=list)
    """The names of all others."""


def read_version() -> str:
    """Return the version of the real programs, such as v1.34.3. Raises InvalidInput if the reference cannot stand for it."""
    require_executables()
    version = subprocess.run(["kube-apiserver", "--version"], capture_output=True, text=True, check=True).stdout.split()[-1]
    try:
        Release.parse(version)
    except ValueError as error:
        raise InvalidInput("kube-apiserver --version", None, str(error)) from error
    return version


def record_twice(cases: Sequence[Case], record: Record) -> dict[str, list[Recording]]:
    """Return the recordings of each case by its name. It has fewer than two if the recorder has failed again and again."""
    recordings: dict[str, list[Recording]] = {case.name: [] for case in cases}
    for _ in range(ROUNDS_MAX):
        missing = [case for copy in range(COPIES) for case in cases if len(recordings[case.name]) <= copy]
        for result in record(missing) if missing else ():
            if isinstance(result, Recording):
                recordings[result.name].append(result)
    return recordings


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
    """Sort cases by what their recordings say about the reference."""
    comparison = Comparison()
    for name, copies in recordings.items():
        differences = [_compare(recording, release) for recording in copies]
        places = {(difference.step, difference.place) if difference else None for difference in differences}
        if len(copies) < COPIES or len(places) > 1:
            comparison.dropped.append(name)
        elif differences[0]:
            comparison.differing.append((differences[0], copies))
        elif any(isinstance(copy, Throttled) for copy in copies):  # The limit may have stopped a spin at the right state.
            comparison.dropped.append(name)
        else:
            comparison.agreeing.append(copies[0])
    return comparison


def describe_differences(comparison: Comparison) -> Iterator[str]:
    """Yield the shortest case for each place, up to its difference, and the names of the others."""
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


def _compare(recording: Recording, release: Release) -> Difference | None:
    try:
        with catch_crashes():
            return compare_with_reference(recording, release)
    except Crash as crash:
        return Difference(len(recording.steps) - 1, "the work of the components", "", str(crash), "no crash")
