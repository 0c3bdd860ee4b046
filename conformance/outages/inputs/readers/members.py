"""Reads the output of `etcdctl member list`: simple, table, json, fields, protobuf, and that of the API v2.

The list says who votes, but not who is alive: a member stays `started` after it has died.
"""

import json
import re
from collections.abc import Iterator
from contextlib import suppress

from kubeproof.conformance.outages.inputs.readers.addresses import parse_host
from kubeproof.conformance.outages.inputs.readers.facts import Facts, Machine, MemberList, Value
from kubeproof.conformance.outages.inputs.readers.texts import Text, reject
from kubeproof.conformance.outages.inputs.records import ETCD, Source

ROW = re.compile(r"[\s|│]*\w{1,20} *[,|│] *(?:un)?started *[,|│]([^,|│]*)[,|│](.*)")
OLD_ROW = re.compile(r"\s*[0-9a-f]{1,16}(?:\[unstarted\])?: (?:name=(\S*) )?(peerURLs=.*)")
URL = re.compile(r"(?:https?|unixs?)://[^\s,|\"']+")
Members = Iterator[tuple[str, Machine]]


def read(facts: Facts, text: Text) -> bool:
    """Read a text if it is such a list. Raises InvalidInput."""
    members = [*_read_rows(text)] or [*_read_fields(text)] or [*_read_json(text)] or [*_read_protobuf(text)]
    if not members:
        return False
    distinct = [*dict(members).values()]
    if len(distinct) < len(members):
        note_several_lists(facts, distinct[0].source)
    facts.member_lists.append(MemberList(distinct, is_named=not text.folder))
    return True


def note_several_lists(facts: Facts, source: Source) -> None:
    """Note a list that repeats or contradicts an earlier one."""
    facts.add_gap("members", f"which of several member lists is current, at {source} (give one)")


def _make_member(name: str, urls: str, is_learner: bool, source: Source, *, is_unstarted: bool = False) -> tuple[str, Machine]:
    """Return a member with its peer URL, which is unique. It has no name until it has started."""
    found = URL.findall(urls)
    if not found:
        raise reject(source, "expected the peer URL of a member")
    member = Machine(name, source, addresses=[*dict.fromkeys(map(parse_host, found))])
    if not is_learner:
        member.runs.add(ETCD)
        if is_unstarted or not name:
            member.down[ETCD] = Value("unstarted", source)
    return found[0], member


def _read_rows(text: Text) -> Members:
    for number, line in enumerate(text.lines, 1):
        if row := ROW.match(line) or OLD_ROW.match(line):
            is_learner = bool(re.search(r"[,|│] *true\b", row[2]))
            is_unstarted = bool(re.match(r"\W*\w+\W+unstarted", line))
            yield _make_member((row[1] or "").strip(), row[2], is_learner, text.locate(number), is_unstarted=is_unstarted)


def _read_fields(text: Text) -> Members:
    for block in re.finditer(
        r'^"ID" : .*\n"Name" : "(.*)"\s*\n((?:"(?:\w+URL|IsLearner)" : .*\n?)+)', text.content, re.MULTILINE
    ):
        source = text.locate(text.content.count("\n", 0, block.start()) + 1)
        yield _make_member(block[1], block[2], '"IsLearner" : true' in block[2], source)


def _read_json(text: Text) -> Members:
    if '"peerURLs"' not in text.content:
        return
    for start in re.finditer(r'"members"\s*:\s*(?=\[)', text.content):
        source = text.locate(text.content.count("\n", 0, start.start()) + 1)
        try:
            members, _ = json.JSONDecoder().raw_decode(text.content, start.end())
        except ValueError, RecursionError:
            raise reject(source, "members: expected a whole list in JSON") from None
        for member in members:
            if not isinstance(member, dict):
                raise reject(source, "members: expected objects")
            urls = f"{member.get('peerURLs')} {member.get('clientURLs')}"
            yield _make_member(str(member.get("name") or ""), urls, member.get("isLearner") is True, source)


def _read_protobuf(text: Text) -> Members:
    """Read a MemberListResponse of etcd's rpc.proto, which starts with the cluster's id in its header."""
    data = text.content.encode(errors="surrogateescape")
    members = []
    if re.match(rb"\n.\x08", data, re.DOTALL):
        with suppress(ValueError):
            members = [dict(_split_message(value)) for number, value in _split_message(data) if number == 2]
    for member in members:
        name, peer, client = (member.get(number, b"").decode(errors="replace") for number in (2, 3, 4))
        yield _make_member(name, f"{peer} {client}", 5 in member, Source(text.file))


def _split_message(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield the number and the bytes of each field. Raises ValueError."""
    while data.strip(b"\n"):
        head = re.match(rb"(.)([\x80-\xff]{0,9}[\x00-\x7f])", data, re.DOTALL)
        if head is None:
            raise ValueError("no field")
        number, wire_type = divmod(head[1][0], 8)
        end = head.end()
        if wire_type == 2:
            end += sum((byte & 0x7F) << (7 * position) for position, byte in enumerate(head[2]))
        if end > len(data):
            raise ValueError("truncated")
        yield number, data[head.end() : end]
        data = data[end:]
