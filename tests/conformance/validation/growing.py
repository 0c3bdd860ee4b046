"""Two specifications with endless traces, in which nearly every event names a new element."""

from collections.abc import Iterator
from itertools import count
from random import Random
from typing import Any

from kubeproof.spec import ANY, Element, Specification, forall, ite

KEYS = [f"key-{number}" for number in range(10)]

Line = dict[str, Any]


class Transaction(Element):
    """A client's transaction."""


class Key(Element):
    """A key of the store."""


class Value(Element):
    """A value of the store."""


class Index(Element, ordered=True):
    """A position in a log."""


def declare_store() -> Specification:
    """Return a store with snapshot isolation."""
    spec = Specification("store", "Of two transactions that write one key, at most one commits.", (Transaction, Key, Value))
    nothing = spec.constant("nothing", Value)
    current = spec.function("current", Key, to=Value)
    snapshot = spec.function("snapshot", Transaction, Key, to=Value)
    running = spec.relation("running", Transaction)
    wrote = spec.relation("wrote", Transaction, Key)
    missed = spec.relation("missed", Transaction, Key)
    spec.init("values", forall(Transaction, Key, lambda t, k: (current(k) == nothing) & (snapshot(t, k) == nothing)))
    spec.init("transactions", forall(Transaction, Key, lambda t, k: ~running(t) & ~wrote(t, k) & ~missed(t, k)))

    @spec.action
    def start(do: Any, t: Transaction) -> None:
        do.require(~running(t), "is_new")
        do.add(running, t)
        do.set(snapshot, lambda u, k: ite(u == t, current(k), snapshot(u, k)))

    @spec.action
    def put(do: Any, t: Transaction, k: Key, v: Value) -> None:
        do.require(running(t), "is_running")
        do.assign(snapshot, (t, k), v)
        do.add(wrote, t, k)

    @spec.action
    def abort(do: Any, t: Transaction) -> None:
        do.require(running(t), "is_running")
        do.remove(running, t)
        do.remove(wrote, t, ANY)
        do.remove(missed, t, ANY)

    @spec.action
    def commit(do: Any, t: Transaction) -> None:
        do.require(running(t), "is_running")
        do.require(forall(Key, lambda k: wrote(t, k) >> ~missed(t, k)), "is_first")
        do.set(current, lambda k: ite(wrote(t, k), snapshot(t, k), current(k)))
        do.set(missed, lambda u, k: (u != t) & (missed(u, k) | (running(u) & wrote(t, k))))
        do.remove(running, t)
        do.remove(wrote, t, ANY)

    @spec.invariant
    def is_up_to_date(t: Transaction, k: Key) -> Any:
        return running(t) >> (wrote(t, k) | missed(t, k) | (snapshot(t, k) == current(k)))

    return spec


def declare_log() -> Specification:
    """Return a log whose guards and effects speak of all earlier positions, as those of Raft do."""
    spec = Specification("log", "Only stored entries are committed.", (Index,))
    stored = spec.relation("stored", Index)
    committed = spec.relation("committed", Index)
    spec.init("empty", forall(Index, lambda i: ~stored(i) & ~committed(i)))

    @spec.action
    def append(do: Any, i: Index) -> None:
        do.require(forall(Index, lambda j: stored(j) >> (j < i)), "is_last")
        do.require(forall(Index, lambda j: (j < i) >> stored(j)), "has_no_gap")
        do.add(stored, i)

    @spec.action
    def commit(do: Any, i: Index) -> None:
        do.require(stored(i), "is_stored")
        do.set(committed, lambda j: committed(j) | (j <= i))

    @spec.invariant
    def committed_is_stored(i: Index) -> Any:
        return committed(i) >> stored(i)

    return spec


def run_store() -> Iterator[Line]:
    """Yield the endless log of five clients. Each transaction and each value is new."""
    random = Random(1)
    yield {"sorts": {"key": KEYS, "value": ["nothing"]}}
    running: dict[int, tuple[str, set[str], set[str]]] = {}
    for number in count():
        client = random.randrange(5)
        if client not in running:
            running[client] = (f"t{number}", set(), set())
            yield {"action": "start", "args": {"t": running[client][0]}}
            continue
        name, wrote, missed = running[client]
        if random.random() < 0.75:
            key = random.choice(KEYS)
            value = f"v{number}"
            wrote.add(key)
            yield {"action": "put", "args": {"t": name, "k": key, "v": value}, "changed": {"snapshot": {name: {key: value}}}}
            continue
        del running[client]
        if wrote.isdisjoint(missed):
            for _, _, others in running.values():
                others.update(wrote)
        yield {"action": "commit" if wrote.isdisjoint(missed) else "abort", "args": {"t": name}}


def run_log() -> Iterator[Line]:
    """Yield the endless log of appends and commits."""
    for index in count():
        yield {"action": "append", "args": {"i": index}}
        yield {"action": "commit", "args": {"i": index}}
