"""Tells the bugs of one release apart by what a recording and its result contain.

Each symptom is a method of `Recording`. Once the store has lost or repeated a write, correct watches seem wrong, too. So the
symptoms of watches count only before that. A symptom can miss its bug, which lowers the score.
"""

import re
from collections.abc import Iterator, Sequence
from math import inf
from typing import Any, NamedTuple

JSON = dict[str, Any]

FAULTS = ("crash", "stop", "pause", "move_leader")
OF_ORDER = ("linearizable", "revision_monotone", "header_revision")
ROLLBACK = re.compile(r"came back from a kill .*?with revision (?P<revision>\d+), after it had returned (?P<returned>\d+)")
SKIP = re.compile(r"skips the change of (?P<key>\S+) at revision (?P<revision>\d+)")


class Violation(NamedTuple):
    """A violation, with the line of the recording that it blames."""

    property: str
    message: str
    line: int


class Recording:
    """The events of a Run, the first of which is its header, and the violations that `kubeproof check` has found in it."""

    def __init__(self, events: Sequence[JSON], result: JSON) -> None:
        self._events = events
        violations = [
            Violation(found["property"], found["message"], found["evidence"][0]["line"]) for found in result.get("violations", ())
        ]
        self._violations = sorted(violations, key=lambda violation: violation.line)
        self._conflicts = [violation for violation in self._violations if violation.property in OF_ORDER]
        self._rollbacks = [match for violation in self._violations if (match := ROLLBACK.search(violation.message))]
        self._has_one_member = len({event["actor"] for event in events if event.get("action") == "start"}) == 1
        compactions = (args["req"] for args in self._list_arguments("invoke") if args["op"] == "Compact")
        self._compacted = {request.get("revision") for request in compactions}

    # ---- the store

    def loses_write(self) -> bool:
        """A sole member comes back with a lower revision, and no compaction explains that."""
        return self._has_one_member and any(int(match["returned"]) not in self._compacted for match in self._rollbacks)

    def lowers_revision(self) -> bool:
        """A member comes back with a lower revision than the latest one, at which it was compacted."""
        return any(int(match["returned"]) in self._compacted for match in self._rollbacks)

    def repeats_entries(self) -> bool:
        """A conflict follows a kill at a defragmentation, and the revision has not fallen."""
        return any(
            "defragmentation" in moment and not ROLLBACK.search(conflict.message)
            for conflict, moment in self._iter_conflicts_after("crash")
        )

    def skips_entries(self) -> bool:
        """Members disagree after a kill that has hit neither a defragmentation nor a compaction."""
        moments = (moment for _, moment in self._iter_conflicts_after("crash"))
        return not self._has_one_member and any(not re.search("defragmentation|compaction", moment) for moment in moments)

    def reads_stale(self) -> bool:
        """A read is wrong after a pause."""
        conflicts = (conflict for conflict, _ in self._iter_conflicts_after("pause"))
        return any(self._events[conflict.line - 1]["args"].get("op") == "Range" for conflict in conflicts)

    def _iter_conflicts_after(self, action: str) -> Iterator[tuple[Violation, str]]:
        """Yield each conflict whose last fault has an action, with that fault's moment.

        Several members stay apart once they have diverged, so only their first conflict counts.
        """
        for conflict in self._conflicts if self._has_one_member else self._conflicts[:1]:
            faults = [event for event in self._events[: self._find_response(conflict.line)] if event.get("action") in FAULTS]
            if faults and faults[-1]["action"] == action:
                yield conflict, faults[-1].get("args", {}).get("moment", "")

    def _find_response(self, line: int) -> int:
        """Return the line of the response to a request, or the given line if it has none."""
        request = self._events[line - 1]
        if request["action"] != "invoke":
            return line
        later = enumerate(self._events[line:], line + 1)
        return next((number for number, event in later if event["actor"] == request["actor"]), line)

    # ---- members

    def panics_at_snapshot(self) -> bool:
        return self._panics("failed to open snapshot backend")

    def panics_at_page(self) -> bool:
        return self._panics("page expected to be")

    def _panics(self, words: str) -> bool:
        return any(words in args.get("reason", "").lower() for args in self._list_arguments("panic"))

    # ---- watches

    def overtakes_events(self) -> bool:
        """An event that the watch has not delivered before follows a progress notification of its revision."""
        repeated = {violation.line for violation in self._iter_before_conflict("second event|after one of revision")}
        return any(violation.line not in repeated for violation in self._iter_before_conflict("after reporting progress"))

    def repeats_events(self) -> bool:
        """This compares a watch only with itself, so a conflict does not matter."""
        return any("second event" in violation.message for violation in self._violations)

    def reports_progress_before_start(self) -> bool:
        """This compares a watch only with its request, so a conflict does not matter."""
        return any("progress to the older revision" in violation.message for violation in self._violations)

    def delivers_events_before_start(self) -> bool:
        return any(re.search(r"watch from revision \d+ delivers", violation.message) for violation in self._violations)

    def skips_compacted_deletion(self) -> bool:
        """A watch skips a deletion at the very revision of a compaction."""
        return any(not is_put and revision in self._compacted for revision, is_put in self._iter_skips())

    def skips_compacted_put(self) -> bool:
        """A watch skips a put that a compaction has overtaken, instead of being canceled."""
        return any(is_put and revision < max(self._compacted, default=0) for revision, is_put in self._iter_skips())

    def _iter_skips(self) -> Iterator[tuple[int, bool]]:
        """Yield each skipped revision, and whether another watch shows that its change was a put.

        A skip before the first compaction has another cause, such as a watch from a negative revision (etcd#20707).
        """
        methods = (event.get("args", {}).get("op") for event in self._events)
        first_compaction = next((line for line, method in enumerate(methods, 1) if method == "Compact"), inf)
        events = (event for args in self._list_arguments("watch_response") for event in args["resp"].get("events", ()))
        puts = {(event["kv"]["key"], event["kv"]["mod_revision"]) for event in events if event.get("type") != "DELETE"}
        reused = min((int(match["revision"]) for match in self._rollbacks), default=inf)
        for violation in self._iter_before_conflict(SKIP.pattern):
            match = SKIP.search(violation.message)
            assert match
            if (revision := int(match["revision"])) <= reused and violation.line > first_compaction:
                yield revision, (match["key"], revision) in puts

    def _iter_before_conflict(self, pattern: str) -> Iterator[Violation]:
        end = self._conflicts[0].line if self._conflicts else inf
        return (violation for violation in self._violations if violation.line < end and re.search(pattern, violation.message))

    def _list_arguments(self, action: str) -> list[JSON]:
        return [event.get("args", {}) for event in self._events if event.get("action") == action]
