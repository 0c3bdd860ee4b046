"""Random histories of a small etcd: it answers clients that overlap, and then something is changed."""

from itertools import groupby
from random import Random

import msgspec

from kubeproof.conformance.systems.etcd.histories.operations import (
    COMPACTED,
    DELETE,
    FUTURE,
    NEVER,
    PUT,
    Answer,
    Compact,
    Condition,
    Delete,
    Lease,
    Operation,
    Pair,
    Put,
    Range,
    Request,
    Result,
    Step,
    Txn,
    TxnAnswer,
    Value,
)
from kubeproof.conformance.systems.etcd.histories.watching import Event, Previous, Response, Watch, WatchRequest

KEYS = ("a", "b", "c")


class Etcd:
    """A server that keeps a dict. Its answers are right by construction."""

    def __init__(self) -> None:
        self.revision, self.compacted = 1, -1
        self.pairs: dict[str, tuple[Value, int, int, int]] = {}
        self.leases: set[int] = set()
        self.events: list[Event] = []
        self._states: dict[int, dict[str, tuple[Value, int, int, int]]] = {1: {}}

    def answer(self, request: Request) -> Answer:
        """Answer a request, and record what it changes."""
        before = self.pairs.copy()
        answer = self._answer(request)
        self._states[self.revision] = self.pairs.copy()
        for key in sorted({*before, *self.pairs}):
            old, new = before.get(key), self.pairs.get(key)
            if old != new:
                previous = None if old is None else Previous(*old[:3])
                self.events.append(
                    Event(DELETE, key, Value(), self.revision, False, previous)
                    if new is None
                    else Event(PUT, key, new[0], self.revision, old is None, previous)
                )
        return answer

    def _answer(self, request: Request) -> Answer:
        if request.txn is not None:
            return self._txn(request.txn)
        if request.range is not None:
            return Answer(range=self._read(request.range), revision=self.revision)
        if request.compact is not None:
            if request.compact.revision <= self.compacted:
                return Answer(client_error=COMPACTED, revision=-1)
            if request.compact.revision > self.revision:
                return Answer(client_error=FUTURE, revision=-1)
            self.compacted = request.compact.revision
            return Answer(revision=-1)
        if request.lease_grant is not None:
            self.leases.add(request.lease_grant.lease_id)
        elif request.lease_revoke is not None:
            lost = [key for key, (*_, lease) in self.pairs.items() if lease == request.lease_revoke.lease_id]
            for key in lost:
                del self.pairs[key]
            self.leases.discard(request.lease_revoke.lease_id)
            self.revision += bool(lost)
        return Answer(revision=self.revision)

    def _read(self, wanted: Range) -> Result:
        last = wanted.end or wanted.start + "\0"
        pairs = self._states[wanted.revision] if wanted.revision else self.pairs
        found = [
            Pair(key, Value() if wanted.keys_only else value, changed, version)
            for key, (value, changed, version, _) in sorted(pairs.items())
            if wanted.start <= key < last
        ]
        return Result(found[: wanted.limit or None], len(found))

    def _txn(self, txn: Txn) -> Answer:
        failure = False
        for each in txn.conditions or ():
            _, changed, version, _ = self.pairs.get(each.key, (None, 0, 0, 0))
            failure |= version != each.expected_version if each.expected_version else changed != each.expected_revision
        results = []
        has_written = False
        for step in (txn.operations_on_failure if failure else txn.operations_on_success) or ():
            if step.put:
                version = self.pairs.get(step.put.key, (None, 0, 0, 0))[2]
                self.pairs[step.put.key] = (step.put.value, self.revision + 1, version + 1, step.put.lease_id)
                has_written = True
                results.append(Result())
            elif step.delete:
                existed = self.pairs.pop(step.delete.key, None) is not None
                has_written |= existed
                results.append(Result(deleted=int(existed)))
            elif step.range:
                results.append(self._read(step.range))
        self.revision += has_written
        return Answer(txn=TxnAnswer(failure, results), revision=self.revision)


class Clients:
    """What clients ask: each value is written once."""

    def __init__(self, random: Random, etcd: Etcd) -> None:
        self._random, self._etcd, self._count = random, etcd, 0

    def request(self) -> Request:
        """The next request."""
        random, etcd = self._random, self._etcd
        past = max(0, etcd.revision - random.randrange(4))
        match random.choices(
            ("put", "delete", "txn", "get", "list", "past", "compact", "grant", "revoke"), (6, 3, 5, 4, 3, 1, 1, 1, 1)
        )[0]:
            case "put":
                return Request("txn", txn=Txn(operations_on_success=[self._put()]))
            case "delete":
                return Request("txn", txn=Txn(operations_on_success=[self._delete()]))
            case "txn":
                expected = random.choice((0, past, *[changed for _, changed, _, _ in etcd.pairs.values()]))
                condition = Condition(random.choice(KEYS), expected, random.choice((0, 0, 1, 2)))
                success = [self._put(), self._delete()][random.randrange(2) :]
                if success[0].put and success[-1].delete and success[0].put.key == success[-1].delete.key:
                    del success[0]
                failure = random.choice(([], [Step("range-operation", range=Range("a", "d"))], [self._put()]))
                return Request("txn", txn=Txn([condition], success, failure))
            case "get":
                return Request("range", range=Range(random.choice(KEYS)))
            case "list":
                return Request("range", range=Range("a", "d", random.choice((0, 0, 1)), random.random() < 0.3))
            case "past":
                return Request("range", range=Range("a", "d", revision=max(1, past, etcd.compacted)))
            case "compact":
                return Request("compact", compact=Compact(random.choice((past, past + 1, etcd.compacted))))
            case "grant":
                self._count += 1
                return Request("leaseGrant", lease_grant=Lease(self._count))
            case _:
                return Request("leaseRevoke", lease_revoke=Lease(random.choice((-1, *etcd.leases))))

    def _put(self) -> Step:
        self._count += 1
        lease = self._random.choice((0, 0, *self._etcd.leases))
        return Step("put-operation", put=Put(self._random.choice(KEYS), Value(str(self._count)), lease))

    def _delete(self) -> Step:
        return Step("delete-operation", delete=Delete(self._random.choice(KEYS)))


def history(random: Random, length: int, clients: int, unknown: float) -> list[Operation]:
    """A linearizable history. Some clients never learn the outcome."""
    return watched_history(random, length, clients, unknown)[0]


def watched_history(random: Random, length: int, clients: int, unknown: float) -> tuple[list[Operation], list[Event]]:
    """A linearizable history, and all that has changed."""
    free = [0] * clients
    times = []
    for _ in range(length):
        client = random.randrange(clients)
        call = free[client] + random.randrange(1, 100)
        end = call + random.randrange(2, 300)
        free[client] = end
        times.append((random.randrange(call, end), call, end, client))
    etcd = Etcd()
    asking = Clients(random, etcd)
    operations = []
    for _, call, end, client in sorted(times):
        request = asking.request()
        is_lost = random.random() < unknown
        answer = Answer() if is_lost and random.random() < 0.5 else etcd.answer(request)
        if is_lost:
            answer, end = Answer(error="timeout"), NEVER
        operations.append(Operation(request, call, answer, end, client))
    return operations, etcd.events


def watch(random: Random, events: list[Event]) -> Watch:
    """A watch that keeps all promises."""
    request = WatchRequest(
        random.choice(("", "", *KEYS)), random.randrange(5), with_prefix=True, with_prev_kv=random.random() < 0.5
    )
    shown = [each for each in events if each.revision >= request.revision and request.selects(each.key)]
    first = random.choice((0, 0, *[each.revision for each in shown])) if not request.revision else 0
    responses: list[Response] = []
    for revision, changed in groupby((each for each in shown if each.revision >= first), key=lambda each: each.revision):
        if responses and responses[-1].events and random.random() < 0.3:
            responses[-1].events += changed
            responses[-1].revision = revision
        else:
            responses.append(Response([*changed], revision=revision))
        if random.random() < 0.2:
            responses.append(Response(None, True, revision))
    return Watch(request, responses)


def changed(operations: list[Operation], random: Random) -> list[Operation]:
    """The history with one change: dropped, exchanged, shifted, a key that comes back, or an old answer."""
    operations = msgspec.convert(msgspec.to_builtins(operations), list[Operation])
    one, other = random.choice(operations), random.choice(operations)
    match random.randrange(6):
        case 0:
            operations.remove(one)
        case 1 if NEVER not in (one.end, other.end) and one.request.type == other.request.type:
            one.answer, other.answer = other.answer, one.answer
        case 2 if one.answer.revision > 1:
            one.answer.revision += random.choice((-1, 1))
        case 3 if one.answer.range and one.answer.range.pairs:
            pair = one.answer.range.pairs[0]
            one.answer.range.pairs[0] = Pair(pair.key, pair.value, pair.mod_revision, pair.version + 1)
        case 4 if one.end != NEVER:
            late = random.randrange(500)
            one.call, one.end = one.call + late, one.end + late
        case _ if one.request.range and one.answer.range and not one.request.range.revision:
            one.answer.range = Result([Pair("a", Value("1"), 2, 1)], 1)
    return operations


def changed_watch(found: Watch, random: Random) -> Watch:
    """The watch with one change: an event lost, repeated, moved, or wrong."""
    found = msgspec.convert(msgspec.to_builtins(found), Watch)
    responses = [each for each in found.responses or () if each.events]
    if not responses:
        return found
    one, other = random.choice(responses), random.choice(responses)
    at = random.randrange(len(one.events))
    match random.randrange(6):
        case 0:
            del one.events[at]
        case 1:
            other.events.append(one.events[at])
        case 2:
            one.events[at].value = Value("other")
        case 3:
            one.events[at].is_create ^= True
        case 4 if one.events[at].prev_value:
            one.events[at].prev_value.version += 1
        case _:
            found.request.revision = max(0, found.request.revision + random.choice((-1, 1)))
    return found
