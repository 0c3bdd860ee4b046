"""Converts a `raft-facts` file into generic events, so that a report can draw it like any other trace.

Each fact (a line about one state change of a Raft node) becomes one event, with a sentence for the reader and the node's term,
vote, role, commit index and log after it. Nothing is checked here.
"""

from collections.abc import Container, Iterator
from contextlib import suppress
from itertools import chain, islice
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CannotBeJudged
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Event
from kubeproof.conformance.systems.raft.facts import lines
from kubeproof.conformance.systems.raft.facts.reader import FactReader, read_unwrapped
from kubeproof.conformance.systems.raft.facts.sentences import describe_fact
from kubeproof.conformance.systems.raft.facts.streams import FactStream

ENTRIES_SHOWN = 10
"""A state has so many entries from the end of the log."""


def read_fact_events(path: str) -> Iterator[tuple[int, Event]]:
    """Yield each fact of a file as an event, with its line number. Stop at a damaged line, which may follow a violation."""
    states: dict[str, dict[str, Any]] = {}
    logs: dict[str, dict[int, int]] = {}
    commits: dict[str, int] = {}
    has_appends = _has_appends(path)
    with suppress(InvalidInput, CannotBeJudged):
        stream = _open_stream(path)
        for line, fact in stream.facts:
            node = str(fact.node) if fact.group is None else f"{fact.node} in group {fact.group}"
            sentence = describe_fact(fact, stream.ids, has_run=node in states)
            state = states[node] = _advance_state(states.get(node, {}), fact, stream.ids)
            if isinstance(fact, lines.Start):
                commits[node] = fact.commit
            elif isinstance(fact, lines.Commit):
                commits[node] = fact.index
            if has_appends:
                _update_log(logs.setdefault(node, {}), fact)
                last_entries = sorted(islice(reversed(logs[node].items()), ENTRIES_SHOWN))
                state = state | {"commit": commits.get(node, 0), "log": last_entries}
            yield line, Event(action=str(fact.__struct_config__.tag), actor=node, state=state, args={"sentence": sentence})


def _open_stream(path: str) -> FactStream:
    """Return the facts of all groups in a file."""
    reader = FactReader(path, read_unwrapped(path), Limits())
    return FactStream(reader, chain.from_iterable(reader.batches))


def _has_appends(path: str) -> bool:
    """Return whether the library prints its appends. Otherwise its logs are unknown, and not empty."""
    with suppress(InvalidInput, CannotBeJudged):
        return any(isinstance(fact, lines.Append) for _, fact in _open_stream(path).facts)
    return False


def _update_log(terms: dict[int, int], fact: lines.Fact) -> None:
    """Apply a fact to a log, which is the term at each index, in ascending order."""
    match fact:
        case lines.Start():
            terms.clear()
            if fact.base:
                terms[fact.base] = fact.base_term
            terms.update(enumerate([entry.term for entry in fact.entries or ()], fact.base + 1))
        case lines.Append():
            while terms and next(reversed(terms)) >= fact.index:
                terms.popitem()
            terms.update(enumerate([entry.term for entry in fact.entries or ()], fact.index))
        case lines.Snapshot() if terms.get(fact.index) != fact.term:
            terms.clear()
            terms[fact.index] = fact.term


def _advance_state(state: dict[str, Any], fact: lines.Fact, ids: Container[lines.Id]) -> dict[str, Any]:
    """Return a node's term, vote and role after a fact. A restart or a new term clears the role."""
    match fact:
        case lines.Start():
            return {"term": fact.term, "vote": fact.vote if lines.normalize_vote(fact, ids) else "none"}
        case lines.Term() | lines.Vote() | lines.Role():
            if fact.term is not None and fact.term != state.get("term"):
                state = {"term": fact.term, "vote": "none"}
            if isinstance(fact, lines.Vote):
                return state | {"vote": fact.vote if lines.normalize_vote(fact, ids) else "none"}
            if isinstance(fact, lines.Role):
                return state | {"role": fact.role}
    return state
