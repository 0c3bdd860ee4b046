"""Converts a `raft-facts` file into generic events, so that a report can draw it like any other trace.

Each fact (a line about one state change of a Raft node) becomes one event, with a sentence for the reader and the node's term,
vote and role after it. Nothing is checked here.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from kubeproof.conformance.run.format import CannotBeJudged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.log_lines import list_unwrappings
from kubeproof.conformance.run.ndjson import read_blocks
from kubeproof.conformance.run.run import Event
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.raft.facts import lines
from kubeproof.conformance.systems.raft.facts.reader import FactReader
from kubeproof.conformance.systems.raft.facts.sentences import describe_fact
from kubeproof.conformance.systems.raft.formats import is_raft_facts_line


def read_fact_events(path: str) -> Iterator[tuple[int, Event]]:
    """Yield each fact of a file as an event, with its line number. Stop at a damaged line, which may follow a violation."""
    states: dict[str, dict[str, Any]] = {}
    with suppress(InvalidInput, CannotBeJudged):
        for line, fact in FactReader(path, _read_unwrapped(path), Limits()).facts:
            node = str(fact.node)
            sentence = describe_fact(fact, has_run=node in states)
            state = states[node] = _advance_state(states.get(node, {}), fact)
            yield line, Event(action=str(fact.__struct_config__.tag), actor=node, state=state, args={"sentence": sentence})


def _read_unwrapped(path: str) -> Iterator[bytes]:
    """Read the file without the wrapping of a container runtime or logger, which is detected from the first fact."""
    texts = (view for block in read_blocks(path) for line in block.split(b"\n") for view in list_unwrappings(line))
    unwrap = next((unwrap for text, unwrap in texts if is_raft_facts_line(text)), None)
    return unwrap(read_blocks(path)) if unwrap else iter(())


def _advance_state(state: dict[str, Any], fact: lines.Fact) -> dict[str, Any]:
    """Return a node's term, vote and role after a fact. A restart or a new term clears the role."""
    match fact:
        case lines.Start():
            return {"term": fact.term, "vote": fact.vote or "none"}
        case lines.Term() | lines.Vote() | lines.Role():
            if fact.term is not None and fact.term != state.get("term"):
                state = {"term": fact.term, "vote": "none"}
            if isinstance(fact, lines.Vote):
                return state | {"vote": fact.vote or "none"}
            if isinstance(fact, lines.Role):
                return state | {"role": fact.role}
    return state
