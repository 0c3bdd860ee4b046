"""Writes what a Raft node does as a trace that `kubeproof check` reads."""

import itertools
import json
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

_lock = threading.Lock()
_numbers = itertools.count(1)


def record(path: str, node: str | int, fact: str, **fields: object) -> None:
    """Append one fact to the file, as in `record(path, "a", "commit", index=3)`. Bytes are written in hexadecimal."""
    with _lock, open(path, "ab", buffering=0) as trace:
        trace.write(json.dumps({"node": node, "fact": fact, "time": time.time(), **fields}, default=bytes.hex).encode() + b"\n")


@contextmanager
def record_write(path: str, node: str | int, fact: str, **fields: object) -> Iterator[None]:
    """Record the write that the block makes durable, as in `with record_write(path, "a", "vote", term=3, vote="b"): ...`."""
    write = next(_numbers)
    record(path, node, fact, write=write, **fields)
    yield
    record(path, node, "stored", writes=[write])
