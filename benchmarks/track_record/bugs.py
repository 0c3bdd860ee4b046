"""The released bugs of etcd's track record, and the releases that have none of them in the manual's traffic.

What etcd's own tests need is taken from their README, their Makefile, and their scenarios for regressions. A failpoint needs a
special build of etcd.
"""

from collections.abc import Callable
from typing import NamedTuple

from benchmarks.track_record.symptoms import Recording

FIXED_RELEASES = ("3.5.37", "3.6.18", "3.7.5")

FAILPOINT = "a failpoint"
ADDED_FAILPOINT = "a failpoint that is patched into the release"
PROXY = "a proxy between the members"
NO_SCENARIO = "(they have no scenario for it)"
SIMULATOR = "Antithesis, a deterministic simulator"


class Bug(NamedTuple):
    """A bug, named after its issue, with a `release` that has it. If that has similar bugs, the symptoms tell them apart."""

    name: str
    effect: str
    release: str
    upstream_needs: str
    symptom: Callable[[Recording], bool] | None
    """It is None if the manual's commands send nothing that could trigger the bug."""
    violated_need: str | None = None
    """A pattern for "ID: MESSAGE" of a need that the bug violates in the recipe."""


BUGS = (
    Bug("13766", "a kill makes members differ", "3.5.2", "more load than they make", Recording.skips_entries),
    Bug("14370", "a sole member loses a write", "3.4.16", FAILPOINT, Recording.loses_write),
    Bug("14571", "authentication makes members differ", "3.5.5", "(they do not cover authentication)", None),
    Bug("14685", "entries are applied twice", "3.5.5", FAILPOINT, Recording.repeats_entries),
    Bug(
        "15220",
        "progress overtakes events",
        "3.5.5",
        "nothing special",
        Recording.overtakes_events,
        "^progress_in_order: (?!.*older revision)",
    ),
    Bug("15271", "a watch repeats events", "3.5.5", PROXY, Recording.repeats_events, "second event"),
    Bug(
        "17529",
        "a congested watch loses events",
        "3.5.12",
        ADDED_FAILPOINT,
        Recording.skips_compacted_put,
        "^compacted_slow_watch:",
    ),
    Bug("17780", "a compaction lowers the revision", "3.5.12", ADDED_FAILPOINT, Recording.lowers_revision),
    Bug("18055", "two snapshots cause a panic", "3.5.12", NO_SCENARIO, Recording.panics_at_snapshot),
    Bug(
        "18089",
        "a watch skips a compacted deletion",
        "3.5.12",
        ADDED_FAILPOINT,
        Recording.skips_compacted_deletion,
        "^compacted_deletion:",
    ),
    Bug("18667", "a compacted read makes members differ", "3.5.16", NO_SCENARIO, None),
    # 3.5.16 has the fix of 18089, whose symptom is the same.
    Bug(
        "19179",
        "a watch still skips such a deletion",
        "3.5.16",
        FAILPOINT,
        Recording.skips_compacted_deletion,
        "^compacted_deletion:",
    ),
    Bug(
        "20221-progress",
        "progress precedes a watch's start",
        "3.5.16",
        PROXY,
        Recording.reports_progress_before_start,
        "progress to the older revision",
    ),
    Bug(
        "20221-events",
        "events precede a watch's start",
        "3.5.16",
        SIMULATOR,
        Recording.delivers_events_before_start,
        r"watch from revision \d+ delivers",
    ),
    Bug("20271", "a wrong page causes a panic", "3.5.16", SIMULATOR, Recording.panics_at_page),
    Bug("20418", "a read is stale after a pause", "3.5.16", SIMULATOR, Recording.reads_stale),
)
