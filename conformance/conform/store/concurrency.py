"""The checks of concurrent clients in `kubeproof conform store`, which tests etcd or a replacement for use with Kubernetes.

Leader election and optimistic concurrency rest on two guarantees of the store. Of racing compare-and-swap writes, exactly one
wins. And all operations are linearizable, which is checked by recording a random concurrent history and passing it to the
history checker of `kubeproof check`. needs.py lists the checks.
"""

from __future__ import annotations

from functools import partial
from io import BytesIO
from threading import Barrier

from kubeproof.conformance.conform.store.probe import (
    CLIENTS,
    Entry,
    Probe,
    Undecided,
    Violated,
    expect,
    expect_same,
    get_revision,
)
from kubeproof.conformance.conform.store.writes import decode_conflict
from kubeproof.conformance.record.etcd.client import JSON, Failed
from kubeproof.conformance.record.etcd.shared import KEYS, MEMBER, Requests
from kubeproof.conformance.run.decision import decide
from kubeproof.conformance.run.run import Event, Header, RunWriter
from kubeproof.conformance.run.verdict import InvalidInput, Verdict
from kubeproof.conformance.systems.etcd.histories.exchanges import forget_versions
from kubeproof.conformance.systems.etcd.histories.judge import judge
from kubeproof.conformance.systems.etcd.histories.run import read_run
from kubeproof.conformance.systems.etcd.histories.subjects import LINEARIZABLE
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
    expect(f"successes among {what}", 1, len(winners))
    expect_same(f"read after {what}", winners, probe.read(name).entries)
    for _, response in responses:
        if expected is not None and not response.succeeded:
            expect_same(f"object in the response to a loser of {what}", winners, decode_conflict(probe, response))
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
    revision = probe.read().revision
    try:
        recording = read_run("the history", iter([_write_run(_record(probe, round_, succeeded), revision)]))
        for operation in recording.operations:  # Kubernetes reads no versions of objects, and kine has none.
            response = operation.answer
            results = (response.txn.results or ()) if response.txn else ()
            for result in results:
                result.previous = None  # kine returns the deleted pair unasked, and Kubernetes does not read it.
            forget_versions((response.range, *results))
        checked = decide(judge(recording, probe.limits).account)
    except InvalidInput as error:
        raise Violated(str(error)) from None
    for violation in checked.violations:
        if violation.property == LINEARIZABLE:
            raise Violated(violation.message)
    if checked.properties.get(LINEARIZABLE) is not Verdict.HOLDS:
        raise Undecided(checked.not_judged[LINEARIZABLE])


def _record(probe: Probe, round_: int, succeeded: set[str]) -> list[Event]:
    """Return the requests and responses of concurrent clients, in real-time order, and add the sorts that have `succeeded`."""
    probe.names.update(f"{round_}/{key}" for key in range(KEYS))
    events: list[tuple[tuple[int, int], Event]] = []
    omitted: set[tuple[int, int]] = set()

    def send(client: int) -> None:
        actor = f"client-{client}"
        requests = Requests(f"{probe.prefix}{round_}/", round_, client)
        for number in range(REQUESTS):
            probe.require_running()
            op, req = requests.generate_request()
            events.append(((client, number), Event(action="invoke", actor=actor, args={"member": MEMBER, "op": op, "req": req})))
            line = probe.client.ask(op, req)
            if "err" in line:
                raise Failed(line["err"]["code"], line["err"]["msg"])
            events.append(((client, number), Event(action="return", actor=actor, args={"resp": line["resp"]})))
            requests.learn(op, req, line["resp"])
            if _has_unused_header(line):
                omitted.add((client, number))
            elif op == "Txn" or line["resp"].get("kvs"):
                succeeded.add(_classify(op, req))

    probe.run_clients(send)
    return [event for exchange, event in events if exchange not in omitted]


def _classify(op: str, req: JSON) -> str:
    if op == "Range":
        return "list" if "range_end" in req else "get"
    if "request_delete_range" in req["success"][0]:
        return "deletion"
    return "update" if req["compare"][0]["mod_revision"] else "creation"


def _has_unused_header(line: JSON) -> bool:
    """Whether an exchange is a failed transaction or a read of a past revision, whose header Kubernetes does not rely on.

    The checker would order operations by the revision in that header. Both kinds change nothing, and have checks of their own.
    """
    return not line["resp"].get("succeeded") if line["op"] == "Txn" else "revision" in line["req"]


def _write_run(events: list[Event], revision: int) -> bytes:
    file = BytesIO()
    writer = RunWriter(file, Header(system="etcd", source="kubeproof conform store", options={"revision": revision}))
    for event in events:
        writer.write(event)
    return file.getvalue()
