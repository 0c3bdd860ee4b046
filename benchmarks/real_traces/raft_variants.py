"""Makes wrong and right variants of a right trace of etcd-io/raft.

A wrong variant has one altered field, or lacks or repeats one line. That knows nothing of Raft, so some are harmless, as when a
repeated line is a duplicated message. A right variant has what users' files have: a late start, or a file for each node.
"""

from collections import defaultdict
from copy import deepcopy
from pathlib import Path
from random import Random

from benchmarks.real_traces.variants import Record, Variant, read_records

LINES = 1200
FIELDS = ("state.term", "state.commit", "state.vote", "log", "msg.term", "msg.index", "msg.logTerm", "msg.entries", "msg.commit")
RECORDINGS = (
    *("c3-checkquorum-partition-01", "c3-crash-before-write-01", "c3-forget-leader-prevote-01", "c3-lossy-dup-reorder-01"),
    *("c3-one-entry-pages-01", "c3-plain-leader-crash-02", "c3-snapboot-nohardstate-02", "c3-transfer-readindex-01"),
    *("c5-crash-partition-01", "c5-prevote-checkquorum-chaos-01", "c7-crash-loss-01"),
)
"""The right recordings that the specification covers from start to end, except the longest."""


def read_originals(testdata: Path) -> list[list[Record]]:
    """Return the lines of each recording."""
    return [read_records(next((testdata / "etcd-raft/traces").glob(f"{name}.*"))) for name in RECORDINGS]


def make_wrong(original: list[Record], random: Random) -> Variant:
    """Return the start of a trace with one mistake."""
    records = original[:LINES]
    kind = random.choice([*FIELDS, "msg.reject", "missing line", "repeated line"])
    positions = [position for position, record in enumerate(records) if _can_alter(record["event"], kind)]
    position = random.choice(positions)
    if kind == "missing line":
        del records[position]
    elif kind == "repeated line":
        records.insert(position, records[position])
    else:
        records[position] = deepcopy(records[position])
        _alter(records[position]["event"], kind, random)
    return Variant(kind, [records])


def _can_alter(event: Record, kind: str) -> bool:
    """Return whether a field means something in an event. The library writes zeros for the unused fields of a message."""
    part, _, field = kind.partition(".")
    if part != "msg":
        return True
    if "msg" not in event:
        return False
    return event["msg"]["type"] in ("MsgAppResp", "MsgVoteResp") if field == "reject" else event["msg"][field] > 0


def _alter(event: Record, kind: str, random: Random) -> None:
    part, _, field = kind.rpartition(".")
    owner = event[part] if part else event
    if field == "reject":
        owner[field] = not owner[field]
    elif field == "vote":
        owner[field] = random.choice([vote for vote in "0123" if vote != owner[field]])
    else:
        owner[field] += random.choice([change for change in (-2, -1, 1, 2) if owner[field] + change >= 0])


def make_right(original: list[Record], random: Random) -> Variant:
    """Return a part of a trace, in one file or in several."""
    kind = random.choice(("late start", "a file for each node", "a file for each node, with different starts"))
    start = 0 if kind == "a file for each node" else random.randrange(max(len(original) - LINES, 200))
    records = original[start : start + LINES]
    if kind == "late start":
        return Variant(kind, [records])
    nodes = defaultdict(list)
    for record in records:
        nodes[record["event"]["nid"]].append(record)
    return Variant(kind, [own[random.randrange(len(own) // 4 + 1) if start else 0 :] for own in nodes.values()])
