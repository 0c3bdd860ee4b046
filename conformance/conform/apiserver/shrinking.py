"""Runs the rules of `kubeproof check` on entries of the journal, and reduces a violation to the few entries that show it.

Nothing is sent again: a race might not recur. Entries are left out for as long as the rules report the very same violation, in
the same words and with the same evidence. So the excerpt claims nothing that is not true of the whole journal.
"""

from collections.abc import Collection, Hashable, Iterator, Sequence

from kubeproof.conformance.conform.apiserver.client import WRITE_METHODS
from kubeproof.conformance.conform.apiserver.journal import FAULT, FIRST_LINE, Entry, encode_run
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, Recording
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.systems.kubernetes.logs.check import check_recordings
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import HAZARDS

LINES_MAX = 25_000
"""The search for one excerpt ends when the rules have read so many lines."""
CONTEXT_MAX = 8
"""An excerpt gets at most so many writes that the rules do not need, but a reader does."""

JournalFinding = Finding[Hashable, tuple[Entry, str]]
"""Its evidence is entries, each with what it says. The first completes it."""


def check_entries(name: str, entries: Sequence[Entry]) -> tuple[CheckedTrace, list[JournalFinding]]:
    """Check the entries of one resource, and excuse the flaws of Kubernetes. Raises InvalidInput if a response is malformed."""
    checked = check_recordings([Recording(name, iter([encode_run(entries)]))], Limits(), rules=(), allowed_hazards=HAZARDS)
    findings = []
    for found in checked.findings:
        evidence = [(entries[item.line - FIRST_LINE], item.what) for item in found.evidence if item.line]
        findings.append(Finding(found.property, found.message, found.code, found.objects, evidence=evidence, excuse=found.excuse))
    return checked, findings


def _collect_keys(finding: JournalFinding) -> set[str]:
    return {entry.key for entry, _ in finding.evidence if entry.key}


class _Search:
    """Tries excerpts. `best` is the last faithful one: it has the finding, and violates nothing else by what it omits."""

    def __init__(self, finding: JournalFinding, entries: Sequence[Entry], violated: Collection[str]) -> None:
        self.best = list(entries)
        self._finding = finding
        self._violated = violated
        self._positions = {entry: position for position, entry in enumerate(entries)}
        self._lines_left = LINES_MAX

    def complete(self, chosen: Sequence[Entry]) -> list[Entry]:
        """Add the evidence and the starts of watches, and restore the order."""
        kept = {*chosen, *(entry for entry, _ in self._finding.evidence)}
        return sorted(kept | {entry.opening for entry in kept if entry.opening}, key=self._positions.__getitem__)

    def reproduces(self, chosen: Sequence[Entry], *, faithfully: bool = False) -> bool:
        excerpt = self.complete(chosen)
        self._lines_left -= len(excerpt) + 20  # Starting the rules costs as much as some lines.
        _, found = check_entries("excerpt", excerpt)
        # The rules know nothing of the hazards of an old etcd.
        if not any(other._replace(excuse=self._finding.excuse) == self._finding for other in found):
            return False
        is_faithful = all(other.property in self._violated for other in found)
        if is_faithful:
            self.best = excerpt
        return is_faithful or not faithfully

    def reduce(self, kept: list[Entry], *, faithfully: bool) -> list[Entry]:
        """Omit halves, then quarters, and so on down to single entries. The lines of a watch stay together for that."""
        kept = sorted(kept, key=lambda entry: entry.args.get("stream", ""))
        size = len(kept)
        while size > 1:
            size = (size + 1) // 2
            for start in reversed(range(0, len(kept), size)):
                rest = kept[:start] + kept[start + size :]
                if self._lines_left > 0 and self.reproduces(rest, faithfully=faithfully):
                    kept = rest
        return self.complete(kept)


def shrink(finding: JournalFinding, entries: Sequence[Entry], findings: Sequence[JournalFinding]) -> list[Entry]:
    """Return few entries that have one of the `findings` of all entries."""
    keys = _collect_keys(finding)
    related = [other for other in findings if not other.excuse or _collect_keys(other) & keys]
    search = _Search(finding, entries, {other.property for other in (finding, *related)})
    # The way to a short excerpt may lead over unfaithful ones, such as a watch with a gap.
    start = next(filter(search.reproduces, _guess_excerpts(finding, entries, keys)), search.best)
    for excerpt in _fill_gaps(search.reduce(start, faithfully=False), entries):
        if len(excerpt) < len(search.best):
            search.reproduces(excerpt)
    search.reduce(search.best, faithfully=True)

    first = min(entry.started for entry, _ in finding.evidence)
    last = max(entry.ended for entry in search.best)
    meanwhile = [entry for entry in entries if entry.started <= last and first <= entry.ended and entry.key in ("", *keys)]
    proven = max(entry.ended for entry, _ in finding.evidence)
    writes = [entry for entry in meanwhile if entry.key and _is_write(entry) and entry.started <= proven]
    if len(writes) <= CONTEXT_MAX and not search.reproduces(search.best + writes, faithfully=True):
        events = [entry for entry in meanwhile if entry.key and entry.opening in search.best]
        search.reproduces(search.best + writes + events)
    return search.complete(search.best + [entry for entry in meanwhile if entry.action == FAULT])


def _fill_gaps(excerpt: Sequence[Entry], entries: Sequence[Entry]) -> Iterator[list[Entry]]:
    """Yield an excerpt with the earlier lines of its watches, and then also with the writes that explain those."""
    ends = {entry.args["stream"]: entry.ended for entry in excerpt if "stream" in entry.args}
    watched = [*excerpt, *(entry for entry in entries if entry.started <= ends.get(entry.args.get("stream"), -1))]
    yield watched
    keys = {"", *(entry.key for entry in watched)}
    last = max(entry.ended for entry in watched)
    yield watched + [entry for entry in entries if _is_write(entry) and entry.key in keys and entry.started <= last]


def _is_write(entry: Entry) -> bool:
    return entry.args.get("verb") in WRITE_METHODS


def _guess_excerpts(finding: JournalFinding, entries: Sequence[Entry], keys: Collection[str]) -> Iterator[list[Entry]]:
    """Yield ever larger parts that may suffice besides the evidence, which spares the search most checks of long excerpts."""
    yield []
    about_keys = [entry for entry in entries if entry.key in keys]
    yield about_keys
    # A watch that lacks a change is no part of the evidence, but has usually delivered other versions of the object.
    for related in ([entry for entry, _ in finding.evidence], about_keys):
        streams = {entry.args.get("stream") for entry in related} - {None}
        yield [entry for entry in entries if entry.key in keys or entry.args.get("stream") in streams]
    last = max(entry.ended for entry, _ in finding.evidence)
    for margin_s in (1, 10):
        yield [entry for entry in entries if abs(entry.started - last) <= margin_s]
