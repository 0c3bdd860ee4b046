"""Adapts Python's cyclic garbage collector to the engine that runs.

Most searches and simulations allocate millions of small, long-lived objects with hardly any reference cycles. The collector
would traverse them again and again, and free almost nothing. Reference counting still frees everything else.
"""

import atexit
import gc
from collections.abc import Iterator
from contextlib import contextmanager

THROTTLED = 50_000, 20, 20
STARTING = 500_000, 20, 20
"""The modules of a command, with the work on a small input, make fewer objects than this."""
EARLY = 5_000, 20, 20
"""So many objects still fit into the processor's cache, where freeing and reusing them is faster."""
MANY = 500_000
"""A collection of so many objects takes a noticeable time."""

_exempted_counts: list[int] = []
"""How many objects each work has left behind. gc.get_freeze_count would walk them all, and add those of modules and parents."""


def postpone_collector() -> None:
    """Collect nothing while this process starts or exits, and throttle the collector in between."""

    def throttle(*_: object) -> None:
        gc.callbacks.remove(throttle)
        if gc.get_threshold()[0] == STARTING[0]:
            gc.set_threshold(*THROTTLED)

    gc.set_threshold(*STARTING)
    gc.callbacks.append(throttle)
    atexit.register(gc.freeze)  # Otherwise Python takes all modules apart before it exits.


@contextmanager
def pause_collector() -> Iterator[None]:
    """Disable the collector. Only for work that makes no cycles: each collection would look at all its data again."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


@contextmanager
def throttle_collector() -> Iterator[None]:
    """Let many more objects be made between two collections. For work that makes few cycles, and keeps much data."""
    thresholds = gc.get_threshold()
    if thresholds[0] >= THROTTLED[0]:
        yield
        return
    gc.set_threshold(*THROTTLED)
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)


@contextmanager
def spare_existing() -> Iterator[None]:
    """Keep the collector from visiting existing objects, such as all those of imported libraries, again and again."""
    if gc.get_freeze_count():
        yield
        return
    gc.freeze()
    try:
        yield
    finally:
        gc.unfreeze()


@contextmanager
def collect_early() -> Iterator[None]:
    """Collect new objects often. For many short pieces of work that leave cycles behind.

    If a command is still starting, all that exists becomes exempt, since its modules and input stay. That happens only once: in
    a process that repeats such work, the cycles of earlier rounds would otherwise never be freed.
    """
    thresholds = gc.get_threshold()
    if thresholds[0] == STARTING[0]:
        thresholds = THROTTLED
        _exempt()
    gc.set_threshold(*EARLY)
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)


@contextmanager
def exempt_from_collector() -> Iterator[None]:
    """Pause the collector, and never let it traverse what exists afterwards. For work that leaves large caches behind.

    Reference counting still frees these objects, but their cycles stay until `collect_exempted`.
    """
    with pause_collector():
        yield
        _exempt()


@contextmanager
def exempt_if_large() -> Iterator[None]:
    """Pause the collector, and exempt what the work leaves behind if that is much. The next such work frees it first.

    If the collector is paused already, all of this is up to the caller.
    """
    if not gc.isenabled():
        yield
        return
    collect_if_many()
    with pause_collector():
        try:
            yield
        finally:
            if gc.get_count()[0] > MANY:
                _exempt()


def _exempt() -> None:
    _exempted_counts.append(gc.get_count()[0])
    gc.freeze()


def collect_if_many() -> None:
    """Free the cycles among the exempt objects, if these are worth a pass over all objects of the process."""
    if sum(_exempted_counts) > MANY:
        collect_exempted()


def collect_exempted() -> None:
    """Free the cycles among the objects that are exempt from the collector."""
    _exempted_counts.clear()
    if gc.get_freeze_count():
        gc.unfreeze()
        gc.collect()
