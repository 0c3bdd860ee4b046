"""How fast `check --spec` checks fully logged traces, from file to verdict, and whether its time is linear in their length.

All properties are checked, also at ten times the length, and where nearly every event names a new element. The rate excludes
loading the specification, and includes compiling it.
"""

import json
import tempfile
import time
from collections.abc import Callable, Iterator
from itertools import count, islice
from pathlib import Path
from random import Random
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_blocks
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.validation.checking import check_logs
from kubeproof.conformance.validation.formats.ndjson import read_ndjson
from kubeproof.models.election import election
from kubeproof.spec import ANY, Element, Specification, forall, ite

LENGTHS = (10_000, 100_000)
ROUNDS = 3
KEYS = [f"key-{number}" for number in range(10)]
CANDIDATES = ["a", "b", "c"]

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


def run_store(*, grows: bool) -> Iterator[Line]:
    """Yield the endless log of five clients. If it `grows`, each transaction and each value is new."""
    random = Random(1)
    yield {"sorts": {"key": KEYS, "value": ["nothing"]}}
    running: dict[int, tuple[str, set[str], set[str]]] = {}
    for number in count():
        client = random.randrange(5)
        if client not in running:
            running[client] = (f"t{number if grows else client}", set(), set())
            yield {"action": "start", "args": {"t": running[client][0]}}
            continue
        name, wrote, missed = running[client]
        if random.random() < 0.75:
            key = random.choice(KEYS)
            value = f"v{number if grows else number % 20}"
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


def run_election() -> Iterator[Line]:
    """Yield the endless renewals of a Lease, each with a new request and a new version."""
    durations = {"lease_duration": 15, "renew_deadline": 10, "retry_period": 2, "release_time": 0}
    initial: Line = {name: dict.fromkeys(CANDIDATES, seconds) for name, seconds in durations.items()}
    initial |= {"response_delay": 0, "clock_ratio": 1, "rounding": 0, "version_0": 0}
    clocks = {"second": dict.fromkeys(CANDIDATES, 1)}
    yield {"sorts": {"candidate": CANDIDATES}, "initial": initial | {"elapsed": clocks, "ticks": clocks}}
    for version in count(1):
        request = f"r{version}"
        contents = {"sender": {request: "a"}, "over": {request: version - 1}, "empties": {request: False}}
        yield {"action": "elector_try", "args": {"n": "a", "r": request}, "state": contents}
        yield {"action": "lease_update", "args": {"r": request, "w": version}}
        yield {"action": "lease_get", "args": {"n": "a", "v": version}}
        yield {"action": "time_passes", "args": {"p": "second"}}


def measure_rate(spec: Specification, lines: Iterator[Line], length: int, folder: Path) -> float:
    """Return the events in a processor second, in the fastest of several checks."""
    path = folder / "trace.ndjson"
    path.write_text("".join(f"{json.dumps(line)}\n" for line in islice(lines, length)))
    # Of a specification that ships, the command checks the properties that do not merely support a proof.
    properties = [claim for claim in spec.properties.values() if claim.source or spec is not election]
    best = 0.0
    for _ in range(ROUNDS):
        begun = time.process_time()
        checked = check_logs(spec, [read_ndjson(str(path), read_blocks(str(path)))], Limits(), properties)
        best = max(best, checked.events / (time.process_time() - begun))
        if (decision := decide(checked.account)).verdict is not Verdict.HOLDS:
            raise SystemExit(f"{decision.verdict}: {decision.explain()}")
    return best


def main() -> None:
    """Print the rate for each trace and length."""
    traces: dict[str, tuple[Specification, Callable[[], Iterator[Line]]]] = {
        "store, 5 transactions and 20 values": (declare_store(), lambda: run_store(grows=False)),
        "store, new transactions and values": (declare_store(), lambda: run_store(grows=True)),
        "log, new indexes": (declare_log(), run_log),
        "election, new requests and versions": (election, run_election),
    }
    with tempfile.TemporaryDirectory() as folder:
        for name, (spec, run) in traces.items():
            rates = [measure_rate(spec, run(), length, Path(folder)) for length in LENGTHS]
            figures = ", ".join(f"{rate:,.0f} at {length:,}" for rate, length in zip(rates, LENGTHS, strict=True))
            print(f"{name}: events a second: {figures}; time for an event grows by {rates[0] / rates[-1]:.2f}", flush=True)


if __name__ == "__main__":
    main()
