"""Permutes the candidates' identities in the leader election model, for symmetry reduction.

Candidates with equal settings differ only in their names, so "a is leader" and "b is leader" need to be explored only once.
Every non-empty string in a state is an identity, which lets one generic function rename them all.
"""

from typing import Any

IDENTITIES = "abcdefgh"
"""The identities of the candidates, in the order of their components."""


def rename(value: Any, numbers: tuple[int, ...]) -> Any:
    """Return a local state or message in which candidate i has the identity of candidate `numbers[i]`."""
    if isinstance(value, str):
        return IDENTITIES[numbers[IDENTITIES.index(value)]] if value else value
    if isinstance(value, frozenset):
        return frozenset(rename(item, numbers) for item in value)
    if isinstance(value, tuple):
        return type(value)(*(rename(item, numbers) for item in value))
    return value
