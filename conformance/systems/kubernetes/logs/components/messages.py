"""The messages that say something about leaders, as etcd 3.4 to 3.7, hashicorp/raft and client-go word them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from enum import Enum, auto
from typing import NamedTuple


class Kind(Enum):
    """What a message says. The comments name the groups of its pattern."""

    NAME = auto()  # other: the name of an etcd member
    CLUSTER = auto()  # member, other: the id of its cluster
    START = auto()  # member, term, the last entry, commit: it has read its state from disk
    ROLE = auto()  # member, term, other: the role
    REQUESTS = auto()  # member, term, the last entry
    VOTE = auto()  # member, term, the last entry, other: the candidate, and its last entry
    TRUNCATES = auto()
    CORRUPT = auto()
    KNOWS = auto()  # member, term, other: the leader
    LOSES = auto()  # member, term, other: the leader
    NO_QUORUM = auto()
    LOG_LOST = auto()
    UNREACHABLE = auto()  # other: a peer
    ENTERS = auto()  # member: an address, other: the role in hashicorp/raft, perhaps term
    WINS = auto()  # perhaps term
    ATTEMPTS = auto()  # other: a Lease, as for the next three
    ACQUIRES = auto()
    RENEWS = auto()
    FAILS = auto()
    WORKS = auto()  # only the holder of a Lease does this
    EXITS = auto()
    STOPS = auto()
    HINT = auto()  # perhaps other: a duration


class Pattern(NamedTuple):
    """Only lines with the `keyword` are decoded, and only then is the `expression` compiled.

    `hint` is the predicate of a sentence about the process.
    """

    kind: Kind
    keyword: str
    expression: str
    hint: str = ""


def _pattern(kind: Kind, keyword: str, expression: str = "", hint: str = "") -> Pattern:
    return Pattern(kind, keyword, expression or re.escape(keyword), hint)


_ID = "[0-9a-f]{1,16}"
_MEMBER, _OTHER, _TERM = rf"\b(?P<member>{_ID})", f"(?P<other>{_ID})", r"(?P<term>\d{1,20})"
_LEASE = r"""(?:\.\.\.)?"?(?:.*? lock=\\?"?| )(?P<other>[\w.-]+/[\w.:-]*\w)"""
_DURATION = r"(?P<other>\d[\d.hm]*[µnm]?s)"
_LAST = r"\[logterm: (?P<last_term>\d{1,20}), index: (?P<last_index>\d{1,20})[^\]]*\]"
_OFFERED = _LAST.replace("last_", "offered_")
_STORED = r", commit: (?P<commit>\d{1,20}), .* lastindex: (?P<last_index>\d{1,20}), lastterm: (?P<last_term>\d{1,20})"

PATTERNS = (
    _pattern(Kind.NAME, "starting an etcd server", r"starting an etcd server .*? name=(?P<other>\S+)"),
    _pattern(Kind.NAME, "embed: name = ", r"name = (?P<other>\S+)"),
    _pattern(Kind.CLUSTER, "starting member ", rf"starting member {_MEMBER} in cluster {_OTHER}"),
    _pattern(Kind.CLUSTER, " local member", rf" local member(?=.* local-member-id={_MEMBER})(?=.* cluster-id={_OTHER})"),
    _pattern(Kind.START, "newRaft ", rf"newRaft {_MEMBER} \[peers: \[[^\]]*\], term: {_TERM}(?:{_STORED})?"),
    # hashicorp/raft logs no term here, but one without a configuration has none.
    _pattern(Kind.START, "initial configuration", r"raft: initial configuration:? index=(?P<term>0\b)?"),
    _pattern(Kind.ROLE, " became ", rf"{_MEMBER} became (?P<other>follower|(?:pre-)?candidate|leader) at term {_TERM}"),
    _pattern(Kind.UNREACHABLE, " became ", rf"peer (?=became inactive .* peer-id={_OTHER})"),
    _pattern(Kind.UNREACHABLE, " became ", rf"peer {_OTHER} became inactive"),
    _pattern(Kind.VOTE, " MsgVote ", rf"{_MEMBER} {_LAST} cast MsgVote for {_OTHER} {_OFFERED} at term {_TERM}"),
    _pattern(Kind.REQUESTS, " MsgVote ", rf"{_MEMBER} {_LAST} sent MsgVote request to {_ID} at term {_TERM}"),
    _pattern(Kind.TRUNCATES, "found conflict at index"),
    _pattern(Kind.TRUNCATES, "] restored snapshot ["),
    _pattern(Kind.TRUNCATES, "uncommitted WAL entries"),  # --force-new-cluster
    _pattern(Kind.CORRUPT, " hash", "found different hash values|found hash mismatch|mismatched hashes|then hashes must match"),
    _pattern(Kind.CORRUPT, " hash", "failed compaction hash check|Detected compaction hash mismatch"),
    _pattern(Kind.CORRUPT, "found data inconsistency with peers"),
    _pattern(Kind.CORRUPT, "CORRUPT", "alarm raised.*CORRUPT|alarm CORRUPT raised"),
    _pattern(Kind.CORRUPT, "etcdserver: corrupt cluster"),
    _pattern(Kind.KNOWS, "raft.node: ", rf"{_MEMBER} (?:elected leader|changed leader from {_ID} to) {_OTHER} at term {_TERM}"),
    _pattern(Kind.LOSES, "raft.node: ", rf"{_MEMBER} lost leader {_OTHER} at term {_TERM}"),
    _pattern(Kind.NO_QUORUM, "failed to contact quorum of nodes, stepping down"),
    _pattern(Kind.NO_QUORUM, "stepped down to follower since quorum"),
    _pattern(Kind.LOG_LOST, ") is out of range [lastIndex(", r"tocommit\(\d+\) is out of range"),
    _pattern(
        Kind.ENTERS,
        "entering ",
        rf"(?i)(?=.*Node at (?P<member>\S+))(?=.*entering (?P<other>follower|candidate|leader) state)(?:.*term[= ]{_TERM})?",
    ),
    _pattern(Kind.WINS, "lection won", rf"raft: [Ee]lection won(?:.*term={_TERM})?"),
    _pattern(Kind.ATTEMPTS, "ttempting to ", rf"ttempting to acquire leader lease{_LEASE}"),
    _pattern(Kind.ACQUIRES, "uccessfully ", rf"uccessfully acquired lease{_LEASE}"),
    _pattern(Kind.RENEWS, "uccessfully ", rf"uccessfully renewed lease{_LEASE}"),
    _pattern(Kind.FAILS, "ailed to renew lease", rf"ailed to renew lease{_LEASE}"),
    _pattern(Kind.WORKS, "uccessfully ", "Successfully bound pod"),
    _pattern(Kind.WORKS, "ttempting to ", "Attempting to (?:bind|schedule) pod"),
    _pattern(Kind.WORKS, "Event occurred", "Event occurred.*(?:SuccessfulCreate|SuccessfulDelete|ScalingReplicaSet)"),
    _pattern(Kind.WORKS, "Too few replicas"),
    _pattern(Kind.WORKS, "Too many replicas"),
    _pattern(Kind.EXITS, "election lost", "[Ll]eader ?election lost"),
    _pattern(Kind.STOPS, "Requested to terminate"),
    _pattern(Kind.STOPS, "shutting down", "received (?:signal;|terminated signal,|interrupt signal,) shutting down"),
    _pattern(Kind.STOPS, "Stopping and waiting for leader election runnables"),
    _pattern(
        Kind.HINT,
        "heartbeat on time",
        rf"heartbeat on time(?:.*(?:exceeded-duration=|timeout for ){_DURATION})?",
        "sends a heartbeat late",
    ),
    _pattern(Kind.HINT, "took too long", rf"apply request took too long(?:.* took={_DURATION})?", "applies a request slowly"),
    _pattern(Kind.HINT, "took too long", rf"took too long \({_DURATION}\) to execute", "applies a request slowly"),
    _pattern(Kind.HINT, "took too long", "ReadIndex response took too long", "waits for its leader to confirm a read"),
    _pattern(Kind.HINT, "slow fdatasync", rf"slow fdatasync(?:.* took={_DURATION})?", "syncs its disk slowly"),
    _pattern(Kind.HINT, "wal: sync duration of", rf"sync duration of {_DURATION}", "syncs its disk slowly"),
    _pattern(Kind.HINT, "forcing restart", "", "is restarted with --force-new-cluster"),
    _pattern(Kind.HINT, "database space exceeded", "", "has exceeded its quota of space"),
    _pattern(Kind.HINT, "eartbeat timeout reached", "", "misses its leader's heartbeats"),
    _pattern(Kind.HINT, "rror retrieving ", "rror retrieving (?:resource|lease) lock", "cannot read its Lease"),
)
_KEYWORDS = tuple({each.keyword.encode(): None for each in PATTERNS})
_DIGITS = b"0123456789abcdef"


def lines_with_keywords(block: bytes) -> Iterator[tuple[int, int]]:
    """Where the lines begin and end that may match a pattern. Searching a block is much faster than looking at each line."""
    spans = set()
    # Without times and ids most lines repeat, so little text remains to tell which keywords are absent.
    distinct = b"\n".join({*block.translate(None, _DIGITS).split(b"\n")})
    for keyword in (each for each in _KEYWORDS if each.translate(None, _DIGITS) in distinct):
        at = block.find(keyword)
        while at >= 0:
            end = block.find(b"\n", at)
            end = len(block) if end < 0 else end
            spans.add((block.rfind(b"\n", 0, at) + 1, end))
            at = block.find(keyword, end)
    return iter(sorted(spans))


def matched(text: str) -> tuple[Pattern, dict[str, str | None]] | None:
    """The pattern of a message, with its groups."""
    for pattern in PATTERNS:
        if pattern.keyword in text and (found := re.search(pattern.expression, text)):
            return pattern, found.groupdict()
    return None
