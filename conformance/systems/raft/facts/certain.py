"""Prepares the search for a violation that no unread line of a `raft-facts` trace can explain, such as two votes in one term.

The rules in `steps` need every fact, so their findings after an unread line are only possible. Those in `partial` compare two
facts, whatever has happened between them. So they get the files once more, with a crash of every node at each unread line: that
line may be a restart, after which a write that was under way never ends, and the node's term is unknown.
"""

from bisect import bisect
from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.skipped_lines import get_skipped_lines
from kubeproof.conformance.systems.raft.facts.lines import Crash, Numbered
from kubeproof.conformance.systems.raft.facts.reader import FactReader, read_unwrapped
from kubeproof.conformance.systems.raft.trace import properties

CERTAIN = frozenset(
    each.id
    for each in (properties.ELECTION_SAFETY, properties.ONE_VOTE_PER_TERM, properties.STATE_MACHINE_SAFETY, properties.NO_PANIC)
)
"""The other rules of `partial` may need the unread line itself, such as a write that has replaced an entry."""


def reopen_with_crashes(path: str, limits: Limits) -> FactReader:
    """Return a new reader of a file, in whose facts each unread line is a crash of all nodes."""
    for _ in FactReader(path, read_unwrapped(path), limits).batches:  # The first check may have ended before an unread line.
        pass
    unread = [each.line for each in get_skipped_lines().unread if each.file == path]
    reader = FactReader(path, read_unwrapped(path), limits)
    passed: dict[object, int] = {}
    reader.batches = (_insert_crashes(batch, unread, passed) for batch in reader.batches)
    return reader


def _insert_crashes(facts: Iterable[Numbered], unread: Sequence[int], passed: dict[object, int]) -> Iterator[Numbered]:
    """Yield the facts, with a crash before each node's first one after an unread line. `passed` counts those lines by node."""
    for line, fact in facts:
        node = str(fact.group), str(fact.node)
        before = bisect(unread, line)
        if passed.get(node, before) < before:
            yield line, Crash(node=fact.node, group=fact.group)
        passed[node] = before
        yield line, fact
