"""Words the steps of a cluster of third-party nodes, for the counterexamples that `kubeproof explore --node` prints.

A node's own state is opaque, so a step is told by its cause and by what it changes in the node's observation, as in "member 2
receives MsgVote (term 2) from member 3, becomes follower in term 2, and votes for member 3".
"""

import json
from collections.abc import Hashable, Iterator
from contextlib import suppress

from kubeproof.conformance.nodes.node import Observed, Role, Sent

BYTES_SHOWN = 16
_ENVELOPE = ("from", "to", "type")
"""The sentence around a message names these fields already."""


def name_message(message: Sent) -> str:
    """Return the type of a message with its fields."""
    fields = _format_body(message.body)
    return f"{message.type} ({fields})" if fields else message.type


def _format_body(body: Hashable) -> str:
    """Format a body that consists of names and values, also as JSON; any other body as text."""
    if isinstance(body, tuple) and all(isinstance(item, tuple) and len(item) == 2 for item in body):
        return ", ".join(f"{name} {format_briefly(value)}" for name, value in body)
    with suppress(ValueError):
        if isinstance(body, str) and isinstance(fields := json.loads(body), dict):
            return ", ".join(f"{name} {_format_json(value)}" for name, value in fields.items() if name not in _ENVELOPE)
    return str(body)


def _format_json(value: object) -> str:
    if not isinstance(value, list) or not value or not all(isinstance(item, dict) and "index" in item for item in value):
        return json.dumps(value)
    first = value[0]["index"]  # These are log entries, whose effect the step tells.
    return f"at index {first}" if len(value) == 1 else f"from index {first} to {value[-1]['index']}"


def format_briefly(value: object) -> str:
    """Format a value for people. Long bytes are shown as their length."""
    if isinstance(value, tuple):
        return f"({', '.join(map(format_briefly, value))})"
    if isinstance(value, bytes) and len(value) > BYTES_SHOWN:
        return f"{len(value):,} bytes"
    return str(value)


def describe_changes(number: int, before: Observed, after: Observed) -> Iterator[str]:
    """Yield a clause for each change of a member's role, vote, log and commit index."""
    is_elected = after.role is Role.LEADER and (before.role, before.term) != (after.role, after.term)
    if (before.role, before.term) != (after.role, after.term):
        role = f"becomes {after.role.value.replace('_', '-')} in term {after.term}"
        yield f"{role} with {_name_log(before)}" if is_elected else role
    if after.voted_for and (after.voted_for, after.term) != (before.voted_for, before.term):
        yield "votes for itself" if after.voted_for == number else f"votes for member {after.voted_for}"
    elif before.voted_for and not after.voted_for and after.term <= before.term:
        yield "forgets its vote"
    yield from _describe_log_changes(before, after)
    if after.commit_index > before.commit_index:
        yield f"commits up to entry {after.commit_index}"
    elif after.commit_index < before.commit_index:
        yield f"lowers its commit index from {before.commit_index} to {after.commit_index}"
    yield from _describe_progress(before, after)


def _get_last_index(observed: Observed) -> int:
    return observed.log[-1].index if observed.log else 0


def _name_log(observed: Observed) -> str:
    last = _get_last_index(observed)
    return f"a log that ends at entry {last}" if last else "an empty log"


def _describe_log_changes(before: Observed, after: Observed) -> Iterator[str]:
    terms = {entry.index: entry.term for entry in after.log}
    old_last = _get_last_index(before)
    new_last = _get_last_index(after)
    if overwritten := [entry.index for entry in before.log if terms.get(entry.index, entry.term) != entry.term]:
        yield f"overwrites its log from entry {overwritten[0]} on"
    if new_last < old_last:
        yield f"loses {_name_entries(new_last + 1, old_last)}"
    elif new_last > old_last:
        yield f"appends {_name_entries(old_last + 1, new_last)}"
    if before.log and after.log and after.log[0].index > before.log[0].index:
        yield f"has a snapshot up to entry {after.log[0].index}"


def _name_entries(first: int, last: int) -> str:
    return f"entry {first}" if first == last else f"entries {first} to {last}"


def _describe_progress(before: Observed, after: Observed) -> Iterator[str]:
    """Yield the changes in a leader's view of its followers."""
    earlier = {peer.node: peer for peer in before.progress} if before.term == after.term else {}
    for peer in after.progress:
        old = earlier.get(peer.node)
        if old and peer.match_index < old.match_index:
            yield f"lowers the match index of member {peer.node} from {old.match_index} to {peer.match_index}"
        elif old and peer != old and peer.next_index is not None and peer.next_index <= peer.match_index:
            yield f"has next index {peer.next_index} for member {peer.node}, although its match index is {peer.match_index}"
        elif old and peer.match_index > old.match_index:
            yield f"notes that member {peer.node} has the log up to entry {peer.match_index}"
