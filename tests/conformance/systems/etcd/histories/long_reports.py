"""Long reports as etcd's robustness tests write them, made up: of a correct store, or of one that makes one mistake."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from random import Random
from typing import NamedTuple, TextIO

CLIENTS, KEYS = 64, 256
MISTAKES = ("stale read", "lost write", "wrong revision", "resurrected key", "dropped event", "reordered events")


class Pair(NamedTuple):
    """A key's value, with the revision that wrote it, and its version."""

    value: int
    revision: int
    version: int


class Server:
    """Answers requests in JSON. From request `at` on it makes the mistake once, as soon as it can."""

    def __init__(self, mistake: str = "", at: int = 0) -> None:
        self.revision = 1
        self._pairs: dict[str, Pair | None] = {}
        self._before: dict[str, Pair | None] = {}
        """What each key was before its last change."""
        self._mistake, self._at = mistake, at

    def _makes(self, mistake: str, number: int) -> bool:
        if mistake != self._mistake or number < self._at:
            return False
        self._mistake = ""
        return True

    def read(self, key: str, number: int) -> str:
        """The answer to a read."""
        pair, before = self._pairs.get(key), self._before.get(key)
        if before and self._makes("stale read" if pair else "resurrected key", number):
            pair = before
        if pair is None:
            return f'"Range":{{}},"Revision":{self.revision}'
        shown = f'"Key":"{key}","Value":{{"Value":"{pair.value}"}},"ModRevision":{pair.revision},"Version":{pair.version}'
        return f'"Range":{{"KVs":[{{{shown}}}],"Count":1}},"Revision":{self.revision}'

    def put(self, key: str, number: int) -> tuple[str, str]:
        """The answer to a put of this number, and what a watch shows of it."""
        before = self._pairs.get(key)
        if self._makes("lost write", number):
            return _changed(self.revision + 1), ""
        self._change(key, Pair(number, self.revision + 1, before.version + 1 if before else 1))
        event = f'"Type":"put-operation","Key":"{key}","Value":{{"Value":"{number}"}}' + ("" if before else ',"IsCreate":true')
        shown = self.revision + self._makes("wrong revision", number)
        return _changed(shown), self._response(event)

    def delete(self, key: str) -> tuple[str, str]:
        """The answer to a deletion, and what a watch shows of it, if the key existed."""
        if not self._pairs.get(key):
            return f'"Txn":{{"Results":[{{}}]}},"Revision":{self.revision}', ""
        self._change(key, None)
        return _changed(self.revision, 1), self._response(f'"Type":"delete-operation","Key":"{key}"')

    def _response(self, event: str) -> str:
        return f'{{"Events":[{{{event},"Revision":{self.revision}}}],"Revision":{self.revision}}}'

    def _change(self, key: str, pair: Pair | None) -> None:
        self.revision += 1
        self._before[key], self._pairs[key] = self._pairs.get(key), pair

    def changed_at(self, key: str) -> int:
        """The revision that a transaction expects of a key."""
        pair = self._pairs.get(key)
        return pair.revision if pair else 0

    def delivered(self, events: Iterator[tuple[int, str]]) -> Iterator[str]:
        """The events as a watch gets them. Each comes with the number of its request."""
        for number, event in events:
            if self._makes("dropped event", number):
                continue
            if self._makes("reordered events", number):
                yield next(events)[1]
            yield event


def _changed(revision: int, deleted: int = 0) -> str:
    return f'"Txn":{{"Results":[{{"Deleted":{deleted}}}]}},"Revision":{revision}'


def write_report(folder: Path, count: int, *, unanswered: float = 0.01, mistake: str = "", at: int = 0) -> None:
    """Write a report with so many operations and a watch on all keys.

    Of the writes, this part has no answer, and half of these have happened.
    """
    random, server = Random(1), Server(mistake, at)
    with ExitStack() as files:
        clients = [files.enter_context(_file(folder, client, "operations.json")) for client in range(CLIENTS)]
        watch = files.enter_context(_file(folder, CLIENTS, "watch.json"))
        free = [0] * CLIENTS

        def events() -> Iterator[tuple[int, str]]:
            for number in range(count):
                client = number % CLIENTS
                now = number * 100
                call, end = max(free[client] + 1, now - random.randrange(2000)), now + random.randrange(1, 2000)
                free[client] = end
                request, answer, event = _exchange(server, random, number, unanswered)
                times = f'"Call":{call},"Output":{{{answer}}},"Return":{end}'
                clients[client].write(f'{{"ClientId":{client},"Input":{{{request}}},{times}}}\n')
                if event:
                    yield number, event

        watch.write('{"Request":{"Key":"key","Revision":2,"WithPrefix":true},"Responses":[')
        separator = ""
        for event in server.delivered(events()):
            watch.write(separator + event)
            separator = ","
        watch.write("]}\n")


def _exchange(server: Server, random: Random, number: int, unanswered: float) -> tuple[str, str, str]:
    """A request, its answer, and the event."""
    key, kind = f"key{random.randrange(KEYS)}", random.random()
    if kind >= 0.6:
        return f'"Type":"range","Range":{{"Start":"{key}"}}', server.read(key, number), ""
    is_delete = kind < 0.05
    step = f'"Type":"put-operation","Put":{{"Key":"{key}","Value":{{"Value":"{number}"}}}}'
    if is_delete:
        step = f'"Type":"delete-operation","Delete":{{"Key":"{key}"}}'
    condition = f'"Conditions":[{{"Key":"{key}","ExpectedRevision":{server.changed_at(key)}}}],' if 0.05 <= kind < 0.2 else ""
    request = f'"Type":"txn","Txn":{{{condition}"OperationsOnSuccess":[{{{step}}}]}}'
    is_lost = random.random() < unanswered
    if is_lost and random.random() < 0.5:
        return request, '"Error":"timeout"', ""
    answer, event = server.delete(key) if is_delete else server.put(key, number)
    return request, '"Error":"timeout"' if is_lost else answer, event


def _file(folder: Path, client: int, name: str) -> TextIO:
    path = folder / f"client-{client}" / name
    path.parent.mkdir(parents=True, exist_ok=True)
    return path.open("w")
