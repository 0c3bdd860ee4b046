"""Finds the steps of a run that one process with one worker cannot take.

Such a process ends a reconcile before it begins the next, and its cache of each kind only moves forward. The store has more runs,
because processes restart, leaders overlap and requests arrive late. A reader must be told if a counterexample relies on that.
search/one_process.py has the same rules for the solver.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.models.typed_store.concrete import Bindings
from kubeproof.models.typed_store.decisions import Actor, Freshness, Miss, Read
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.replay import History, is_same_object, list_matches


class Clash(NamedTuple):
    """Two writes that do not come from one worker in this order. They are named by their positions in the run.

    Both are the same if a cache goes back between two reads for one write.
    """

    earlier: int
    later: int
    cached: Kind | None
    """The kind whose cache is older for the later write. It is None if the two reconciles overlap."""


def list_clashes(run: History) -> Iterator[Clash]:
    """Yield each reason why a run needs more than one worker whose requests arrive in time."""
    caches: dict[Kind, tuple[int, int]] = {}
    """For each kind, how many writes its cache has at least received, and the move that shows this."""
    last = None
    for number, move in enumerate(run.moves):
        if move.step.decision.actor is not Actor.CONTROLLER:
            continue
        reads = [each for each in move.step.recent if isinstance(each, Read | Miss)]
        live = [each for each in reads if each.freshness is Freshness.LIVE]
        if last is not None:
            is_early = any(_find_time(run, number, each, last + 1) is None for each in live)
            if is_early or move.continues not in (None, last):
                yield Clash(last, number, None)
        older: dict[Kind, Clash] = {}
        for read in (each for each in reads if each.freshness is Freshness.CACHED):
            kind = read.version.kind
            received, witness = caches.get(kind, (0, number))
            time = _find_time(run, number, read, received)
            if time is None:
                older.setdefault(kind, Clash(witness, number, kind))
            elif time > received:
                caches[kind] = time, number
        yield from older.values()
        last = number


def _find_time(run: History, number: int, read: Read | Miss, earliest: int) -> int | None:
    """Return the least number of writes after which the store has what a move has read, or None if it is too late for that."""
    return next((time for time in range(earliest, number + 1) if _shows(run, time, read, run.bindings[number])), None)


def _shows(run: History, time: int, read: Read | Miss, bindings: Bindings) -> bool:
    if isinstance(read, Miss):
        return not list_matches(read, bindings, run.list_stored(time))
    found = bindings[read.version]
    if read.is_removed:
        return any(is_same_object(each, found) and each.is_removed for each in run.versions[:time])
    return found in run.list_stored(time)
