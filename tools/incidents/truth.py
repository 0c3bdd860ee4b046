"""The record of what was done to a control plane and of what worked. Nothing in it comes from a component's log."""

import time
from collections.abc import Iterable
from pathlib import Path

import msgspec

FILE_NAME = "truth.ndjson"


class Fact(msgspec.Struct, frozen=True, array_like=True):
    """Something that was true at some moment from `start` to `end`, in Unix time.

    | kind | value |
    |---|---|
    | `process` | `running`, `paused`, `stopping`, `stopped`, `killed`, or `exited` if it did so by itself |
    | `network` | `isolated` or `connected` |
    | `data` | `separate` while a member has the data of a cluster of its own, then `original` |
    | `flags` | `wrong` once it starts with flags that do not work |
    | `plan` | the name of a fault, `repair`, `shutdown` or `end` |
    | `write` | `ok`, or `nospace` if etcd's quota refuses it |
    | `kept-connection`, `new-connection` | `ok` for a write through an endpoint, whose file stands for the process |
    | `status` | the ids of the cluster, the member and its leader |
    | `alarms` | their names |
    | the name of a Lease | its holder and its renewal time |

    The first five are actions, which last until the next one. The others are probes, whose value is None if they failed.
    """

    start: float
    end: float
    process: str
    kind: str
    value: str | None


class Truth:
    """Collects the facts of all threads."""

    def __init__(self) -> None:
        self._facts: list[Fact] = []

    def note(self, process: str, kind: str, value: str | None, start: float | None = None) -> None:
        """Add a fact that ends now."""
        end = time.time()
        self._facts.append(Fact(round(start or end, 1), round(end, 1), process, kind, value))

    def save(self, folder: Path) -> None:
        """Write the facts as one series for each process and kind."""
        write_facts(folder, sorted(self._facts, key=lambda fact: (fact.process, fact.kind)))


def write_facts(folder: Path, facts: Iterable[Fact]) -> None:
    """Write the facts of a recording."""
    (folder / FILE_NAME).write_bytes(msgspec.json.Encoder().encode_lines(facts))


def read_facts(folder: Path) -> list[Fact]:
    """Return the facts of a recording."""
    return msgspec.json.Decoder(Fact).decode_lines((folder / FILE_NAME).read_bytes())
