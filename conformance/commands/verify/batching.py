"""Divides the checks of checks.py into the batches that share a process, and orders these.

A new process spends up to a second on its first check, so cheap checks share one. But an edit that reaches a check also repeats
the later ones of its batch, so a batch has checks that run the same components.
"""

from collections import defaultdict
from collections.abc import Collection, Hashable
from enum import IntEnum
from itertools import batched

from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.claims import get_subject
from kubeproof.conformance.commands.verify.membership import find_parts_of_scenario
from kubeproof.conformance.explore.compiled.compiling import is_large

LONG = "design/", "explore/sweep/", "simulate/cluster/", "simulate/etcd/", "simulate/raft/long-runs", "check/corpus/"
"""These checks take seconds each."""
BATCH_MAX = 16
SHORT = "simulate/raft/", "check/apiserver/", "check/etcd/", "interaction/"
SHORT_BATCH_MAX = 40


class _Turn(IntEnum):
    """The order in which workers take the batches. The short ones are last, so that all workers end together."""

    COMPILING = 0
    """The large searches compile the machine code, which the later ones then load."""
    LONG = 1
    EXPLORING = 2
    OTHER = 3
    SHORT = 4


def divide(names: Collection[str]) -> list[tuple[str, ...]]:
    """Return the batches of some checks."""
    similar = defaultdict[tuple[_Turn, Hashable], list[str]](list)
    for name in sorted(names):
        similar[_classify(name)].append(name)
    batches: list[tuple[str, ...]] = []
    for (turn, _), its_names in sorted(similar.items(), key=lambda item: item[0][0]):
        batches += batched(its_names, SHORT_BATCH_MAX if turn is _Turn.SHORT else BATCH_MAX, strict=False)
    return batches


def _classify(name: str) -> tuple[_Turn, Hashable]:
    """Return the turn of a check, and what it has in common with the others of its batch."""
    if name.startswith(LONG):
        return _Turn.LONG, name
    if not name.startswith("explore/"):
        return _Turn.SHORT if name.startswith(SHORT) else _Turn.OTHER, name.rpartition("/")[0]
    scenario = get_subject(name)
    if not name.startswith(checks.FAULTLESS) and is_large(checks.load_smallest(scenario).get_pinned_count() or 0):
        return _Turn.COMPILING, None
    return _Turn.EXPLORING, find_parts_of_scenario(scenario)
