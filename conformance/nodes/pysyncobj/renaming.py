"""Permutes the node numbers in the states and messages of PySyncObj, for symmetry reduction.

Two states of a cluster that differ only in which node is which behave alike, so the explorer needs to visit only one. To
recognise them, it renames the nodes: node i becomes `numbers[i - 1]`. Numbers occur in votes, leaders, the order of a leader's
indices, and the commands in the log.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from kubeproof.conformance.nodes.pysyncobj.process import Local
from kubeproof.conformance.run.results.result import InvalidInput

FIRST_LETTER = ord("a")
"""The commands of node 1 consist of this letter, those of node 2 of the next one."""

Entry = tuple[bytes, int, int]


def rename_local_state(local: Local, number: int, numbers: Sequence[int]) -> Local:
    """Convert the state of node `number`."""
    new = {0: 0, **dict(enumerate(numbers, 1))}
    others = [new[other] for other in range(1, len(numbers) + 1) if other != number]
    return local._replace(
        voted_for=new[local.voted_for],
        leader=new[local.leader],
        log=rename_entries(local.log, numbers),
        next_index=_reorder(others, local.next_index),
        match_index=_reorder(others, local.match_index),
    )


def rename_message_body(message: Mapping[str, Any], numbers: Sequence[int]) -> dict[str, Any]:
    """Convert a message: only its entries depend on node numbers. InvalidInput for a part of an entry, which is unreadable."""
    if "transmission" in message:
        raise InvalidInput("symmetry", None, "expected commands that are smaller than a batch, as parts of one cannot be renamed")
    entries = list(rename_entries(message.get("entries", ()), numbers))
    return {**message, "entries": entries} if "entries" in message else dict(message)


def rename_entries(entries: Sequence[Entry], numbers: Sequence[int]) -> tuple[Entry, ...]:
    """Convert entries: each command consists of the letter of the node that proposed it."""
    old = bytes(range(FIRST_LETTER, FIRST_LETTER + len(numbers)))
    letters = bytes.maketrans(old, bytes(FIRST_LETTER + number - 1 for number in numbers))
    return tuple([(command[:1] + command[1:].translate(letters), index, term) for command, index, term in entries])


def _reorder(others: Sequence[int], indices: Sequence[int]) -> tuple[int, ...]:
    """Sort indices by the new numbers of their nodes. Followers have no indices."""
    return tuple([index for _, index in sorted(zip(others, indices, strict=False))])
