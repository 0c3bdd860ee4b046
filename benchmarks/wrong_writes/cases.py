"""Draws rotated pieces of a recording, each with a snapshot and perhaps one wrong write."""

import re
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from datetime import datetime
from itertools import count, cycle, islice
from pathlib import Path
from random import Random
from typing import NamedTuple

import msgspec

from benchmarks.wrong_writes.mutations import Mutant, Object, list_mutants

UNEDITED = "unedited"
PIECE_S = 40


class Case(NamedTuple):
    """The events at some `positions`, of which the `mutant` replaces that at `wrong`."""

    kind: str
    positions: range
    snapshot: Path
    wrong: int = -1
    mutant: Mutant = Mutant({})


class Trial:
    """The events of all API servers in the order of time. Pieces last about `seconds`, and lie after the first snapshot."""

    def __init__(self, logs: Sequence[Path], snapshots: Sequence[Path], seconds: float = PIECE_S) -> None:
        decode = msgspec.json.Decoder().decode_lines
        logged = [(event, server) for server, log in enumerate(logs) for event in decode(log.read_bytes())]
        logged.sort(key=lambda pair: pair[0]["stageTimestamp"])
        self._events = [event for event, _ in logged]
        self._servers = [server for _, server in logged]
        self._times = [_parse_time(event["stageTimestamp"]) for event in self._events]
        self._taken = {path: _date_snapshot(path) for path in snapshots}
        self._start = min(self._taken.values())
        self._seconds = seconds

    def draw_cases(self, seed: int, unedited: int, wrong: int) -> list[Case]:
        """Return so many unedited cases, and then so many wrong ones."""
        return [*islice(self.draw_unedited(Random(seed)), unedited), *islice(self.draw_wrong(Random(seed)), wrong)]

    def draw_unedited(self, random: Random) -> Iterator[Case]:
        """Yield pieces, in turn with the nearest snapshot and with any."""
        for number in count():
            case = self._cut_around(random.uniform(self._start, self._times[-1]), random)
            yield case._replace(snapshot=random.choice([*self._taken])) if number % 2 else case

    def draw_wrong(self, random: Random) -> Iterator[Case]:
        """Yield pieces with the nearest snapshot, and with each kind of mistake in turn. No mistake is repeated."""
        mutants = list_mutants(self._events)
        unused = {kind: [position for position in own if self._times[position] > self._start] for kind, own in mutants.items()}
        for kind, positions in cycle(sorted(unused.items())):
            if positions:
                wrong = positions.pop(random.randrange(len(positions)))
                yield self._cut_around(self._times[wrong], random)._replace(kind=kind, wrong=wrong, mutant=mutants[kind][wrong])
            elif not any(unused.values()):
                return

    def has_snapshot_within(self, case: Case) -> bool:
        """Whether the snapshot was taken during the piece."""
        return self._times[case.positions[0]] <= self._taken[case.snapshot] <= self._times[case.positions[-1]]

    def save(self, case: Case, folder: Path) -> tuple[str, int] | None:
        """Write the files `audit-N.log` and `snapshot`, and return the file and the line of the wrong write."""
        logs: dict[Path, list[Object]] = {}
        place = None
        for position in case.positions:
            path = folder / f"audit-{self._servers[position] + 1}.log"
            lines = logs.setdefault(path, [])
            if position == case.wrong:
                lines.append(case.mutant.event)
                place = str(path), len(lines)
            else:
                lines.append(_adapt_event(self._events[position], case.mutant))
        for path, lines in logs.items():
            path.write_bytes(msgspec.json.Encoder().encode_lines(lines))
        parts = re.split(rb"(?m)(^GET .*\n)", case.snapshot.read_bytes())
        (folder / "snapshot").write_bytes(b"".join(_adapt_text(part, case.mutant) for part in parts))
        return place

    def _cut_around(self, time: float, random: Random) -> Case:
        seconds = self._seconds * random.uniform(0.5, 1.5)
        start = max(self._start, time - seconds * random.random())
        nearest = min(self._taken, key=lambda path: abs(self._taken[path] - start - seconds / 2))
        return Case(UNEDITED, range(bisect_left(self._times, start), bisect_left(self._times, start + seconds)), nearest)


def _parse_time(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def _date_snapshot(path: Path) -> float:
    return max(map(_parse_time, re.findall(r'"renewTime": ?"([^"]+)"', path.read_text())))


def _adapt_event(event: Object, mutant: Mutant) -> Object:
    # A request has the version that it replaces, and a patch only what it changes.
    is_copied = event["verb"] == "update" and not mutant.version
    bodies = ("requestObject", "responseObject") if is_copied else ("responseObject",)
    return event | {name: _adapt_body(event[name], mutant) for name in bodies if name in event}


def _adapt_body(body: Object, mutant: Mutant) -> Object:
    return body | {"items": [*map(mutant.adapt, body["items"])]} if body.get("items") else mutant.adapt(body)


def _adapt_text(text: bytes, mutant: Mutant) -> bytes:
    if not mutant.uid or mutant.uid.encode() not in text:
        return text
    return msgspec.json.encode(_adapt_body(msgspec.json.decode(text), mutant)) + b"\n"
