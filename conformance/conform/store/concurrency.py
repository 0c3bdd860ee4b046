"""The checks of concurrent clients in `kubeproof conform store`, which tests etcd or a replacement for use with Kubernetes.

Leader election and optimistic concurrency rest on two guarantees of the store. Of racing compare-and-swap writes, exactly one
wins. And all operations are linearizable, which is checked in random concurrent histories (history.py). needs.py
lists the checks.
"""

from functools import partial
from threading import Barrier

from kubeproof.conformance.conform.store.differences import Entry
from kubeproof.conformance.conform.store.history import History
from kubeproof.conformance.conform.store.probe import (
    CLIENTS,
    Probe,
    Stopped,
    Undecided,
    Violated,
    get_revision,
)
from kubeproof.conformance.conform.store.writes import decode_conflict
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.impl.store.requests import TxnResponse

RACES = 15
REQUESTS = 150
"""The number of requests of each client."""
SORTS = frozenset(("creation", "update", "deletion", "get", "list"))
FURTHER_ROUNDS = 3
"""So many more histories are recorded while a sort of request has had no success."""


def check_one_winner(probe: Probe) -> None:
    """Of concurrent creations, or updates from one revision, exactly one succeeds. The other updates return its object."""
    for round_ in probe.repeat_race(2 * RACES):
        for number in range(round_ * RACES, (round_ + 1) * RACES):
            name = f"pods/{number}"
            created = _race(probe, name, None)
            _race(probe, name, created)


def _race(probe: Probe, name: str, expected: int | None) -> int:
    """Let all clients write a key concurrently. Returns the revision of the winner."""
    responses = probe.run_clients(partial(_compete, probe, name, expected, Barrier(CLIENTS)))
    what = f"{CLIENTS} concurrent {'creations' if expected is None else 'updates'} of {name}"
    winners = [Entry(name, value, get_revision(response)) for value, response in responses if response.succeeded]
    if len(winners) != 1:
        raise Violated(f"successes among {what}: expected 1, got {len(winners)}")
    probe.expect_same(f"read after {what}", winners, probe.read(name).entries)
    for _, response in responses:
        if expected is not None and not response.succeeded:
            probe.expect_same(f"object in the response to a loser of {what}", winners, decode_conflict(probe, response))
    return winners[0].revision


def _compete(probe: Probe, name: str, expected: int | None, start: Barrier, client: int) -> tuple[bytes, TxnResponse]:
    value = f"client-{client}-after-{expected or 0}".encode()
    start.wait()
    return value, probe.try_put(name, value, expected)


def check_linearizable(probe: Probe) -> None:
    """The reads and writes of concurrent clients have one order, which agrees with their revisions and with real time."""
    succeeded: set[str] = set()
    for round_ in probe.repeat_race(CLIENTS * REQUESTS):
        _check_history(probe, round_, succeeded)
    for further in range(1, FURTHER_ROUNDS + 1):
        if succeeded < SORTS:
            probe.attempts += CLIENTS * REQUESTS
            _check_history(probe, round_ + further, succeeded)
    if missing := SORTS - succeeded:
        raise Undecided(f"no concurrent {' or '.join(sorted(missing))} has succeeded")


def _check_history(probe: Probe, round_: int, succeeded: set[str]) -> None:
    """Record and check a history, and add the sorts of request that have `succeeded`."""
    history = History(probe, round_, has_faults=False)
    with history.open_load(probe.members) as load:
        load.start_watchers()
        load.start_clients(CLIENTS, CLIENTS * REQUESTS)
        load.wait(lambda: load.is_done() or history.list_errors())
        unrecovered = "" if history.list_errors() else load.finish(probe.timeout_s).explain()
    findings, doubt, exchanges = history.check()
    probe.findings += findings
    # A difference that the user may accept must not end the race, since it would hide a rarer one.
    if any(not (finding.code and probe.goes_on) for finding in findings):
        raise Stopped
    for error in history.list_errors():
        raise error
    if doubt or unrecovered:
        raise Undecided(doubt or unrecovered)
    succeeded.update(filter(None, map(_classify_success, exchanges)))


def _classify_success(exchange: recorded.Exchange) -> str | None:
    if isinstance(exchange, recorded.Range) and exchange.resp and exchange.resp.kvs and not exchange.req.revision:
        return "list" if exchange.req.range_end else "get"
    if isinstance(exchange, recorded.Txn) and exchange.resp and exchange.resp.succeeded:
        if exchange.req.success[0].request_delete_range:
            return "deletion"
        return "update" if exchange.req.compare[0].mod_revision else "creation"
    return None
