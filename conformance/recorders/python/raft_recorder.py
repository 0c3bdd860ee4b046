"""Writes what a Raft node does as a trace that `kubeproof check` reads."""

import json
import time


def record(path: str, node: str | int, fact: str, **fields: object) -> None:
    """Append one fact to the file, as in `record(path, "a", "vote", term=3, vote="b")`. Bytes are written in hexadecimal."""
    with open(path, "ab", buffering=0) as trace:
        trace.write(json.dumps({"node": node, "fact": fact, "time": time.time(), **fields}, default=bytes.hex).encode() + b"\n")
