"""Groups repeated log lines, so that the incident timeline says "40 times in 62.0 s" instead of listing each.

A "run" is a series of such lines without a long pause. campaigns.py uses it for failing elections, and faults.py for crash
loops.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.logs.incident.wording import format_time_span
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import classify_error


def split_runs(entries: Sequence[Entry], pause_s: float) -> Iterator[Sequence[Entry]]:
    """Split entries wherever the time between two is longer than the pause."""
    first = 0
    for index, entry in enumerate(entries):
        if index + 1 == len(entries) or entries[index + 1].time - entry.time > pause_s:
            yield entries[first : index + 1]
            first = index + 1


def split_errors(entries: Sequence[Entry], pause_s: float) -> Iterator[Sequence[Entry]]:
    """Split entries into runs whose errors have one meaning, so that no error is dated by a line that has another."""
    by_meaning: dict[tuple[int, str] | None, list[Entry]] = defaultdict(list)
    for entry in entries:
        known = classify_error(entry.error)
        by_meaning[(known.depth, known.meaning) if known else None].append(entry)
    for alike in by_meaning.values():
        yield from split_runs(alike, pause_s)


def describe_repeats(run: Sequence[Entry]) -> str:
    """Say how often a line is repeated, and for how long."""
    seconds = run[-1].time + run[-1].repeated_s - run[0].time
    return f"{sum(entry.count for entry in run):,} times in {format_time_span(seconds)}"
