"""Tells the lines of Raft's traces from the other lines of a log, for `formats` and for the readers that it opens."""

from typing import Any

import msgspec

from kubeproof.conformance.run.reading.log_lines import parse_leading_object
from kubeproof.conformance.run.reading.signatures import Signature

FACT_SIGNATURE = Signature(
    ("fact", "node"), ("kubeproof", "version"), others=("term", "vote", "role", "index", "entries", "voters", "write")
)
ETCD_RAFT_SIGNATURE = Signature(("event", "tag", "nid"), ("tag", "event", "nid"))


def is_raft_facts_line(line: bytes) -> bool:
    """Return whether a line is a fact or the version line of `raft-facts`."""
    if b'"fact"' not in line and b'"raft-facts"' not in line:
        return False
    record = parse_leading_object(line)[0] or {}
    return record.get("kubeproof") == "raft-facts" or ("fact" in record and "node" in record)


class _Record(msgspec.Struct):
    tag: Any = None


def is_etcd_raft_line(line: bytes) -> bool:
    """Return whether a line is an event of the trace that etcd-io/raft writes."""
    try:
        return b'"trace"' in line and bool(msgspec.json.decode(line, type=_Record).tag == "trace")
    except ValueError, RecursionError:
        return False
