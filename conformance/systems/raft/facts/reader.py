"""Decodes the lines of a `raft-facts` trace from a log file, and skips whatever else the program has logged.

An undecodable fact ends the reading, and is kept in `error`. `streams` raises it after all facts before it have been consumed.
"""

import re
from collections.abc import Iterator
from itertools import compress
from typing import Any, cast

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.event_lines import extract_events, skip_line
from kubeproof.conformance.run.reading.format import Incomplete
from kubeproof.conformance.run.reading.key_scanner import KeyScanner, Schema
from kubeproof.conformance.run.reading.log_lines import list_unwrappings, parse_leading_object
from kubeproof.conformance.run.reading.ndjson import LineDecoder, read_blocks
from kubeproof.conformance.run.reading.unread import Shape, get_unread_keys
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.raft.facts.lines import Fact, Version
from kubeproof.conformance.systems.raft.signatures import FACT_SIGNATURE, is_raft_facts_line

_SCHEMA = Schema(
    Fact,
    others=("node", "term", "index", "role", "commit", "entries"),
    harmless=("learners", "reason"),
    types={"changes": list[Any] | dict[str, Any], "digest": None, "group": None, "writes": None},
    synonyms={
        **dict.fromkeys(("command", "cmd", "payload", "value"), "data"),
        **dict.fromkeys(("peers", "members", "nodes"), "voters"),
        **dict.fromkeys(("ts", "timestamp", "@timestamp", "date"), "time"),
        **dict.fromkeys(("state_hash", "state_digest", "checksum"), "digest"),
        **dict.fromkeys(("shard", "shard_id", "region", "region_id"), "group"),
        "log": "entries",
    },
)
_FURTHER_FACT = re.compile(rb'.*"fact"\s*:')
_VERSION = Shape(
    "the version line", {"kubeproof": str, "version": int, "ordered": bool, "clock_skew": float, "quorums": None}, ("source",)
)


def read_unwrapped(path: str) -> Iterator[bytes]:
    """Read the file without the wrapping of a container runtime or logger, which is detected from the first fact."""
    texts = (view for block in read_blocks(path) for line in block.split(b"\n") for view in list_unwrappings(line))
    unwrap = next((unwrap for text, unwrap in texts if is_raft_facts_line(text)), None)
    return extract_events(path, unwrap(read_blocks(path)), FACT_SIGNATURE) if unwrap else iter(())


class FactReader(LineDecoder[Fact]):
    """The reader of one file. Each of its `batches` yields facts with their lines."""

    def __init__(self, path: str, blocks: Iterator[bytes], limits: Limits) -> None:
        super().__init__(path, Fact)
        self.versions: set[Version] = set()
        self.remark = ""
        self.error: InvalidInput | None = None
        self.may_have_groups = False
        self.batches = self._read_batches(blocks, limits)

    def _read_batches(self, blocks: Iterator[bytes], limits: Limits) -> Iterator[Iterator[tuple[int, Fact]]]:
        scanner = KeyScanner(_SCHEMA)
        try:
            for block in blocks:
                limits.check()
                self.may_have_groups = b'"group"' in block
                scanner.scan_lines(self.name, self.line, block)
                for first, facts in self.decode(block):
                    numbered = cast("Iterator[tuple[int, Fact]]", enumerate(facts, first))
                    yield compress(numbered, facts)
        except Incomplete as end:
            self.remark = str(end)
        except InvalidInput as error:  # the facts before it are checked first
            self.error = error

    def _decode_whole(self, block: bytes, count: int) -> list[Fact | None] | None:
        """Decode a block in one call, or return None if it has to be decoded line by line.

        After unwrapping, each line is blank or starts an object. So `count` objects on `count` lines means one on each line.
        """
        if block.startswith(b"\n") or b"\n\n" in block:
            return None
        try:
            facts: list[Fact | None] = [*self._decoder.decode_lines(block)]
        except ValueError, RecursionError:
            return None
        return facts if len(facts) == count else None

    def decode_line(self, line: bytes, number: int) -> Fact | None:
        """Decode a fact. The version line is noted, and other lines are passed over unless they are a damaged fact."""
        if b'"fact"' not in line and b'"raft-facts"' not in line and not line.startswith(b'{"node"'):
            skip_line(self.name, number, line, FACT_SIGNATURE)
            return None
        try:
            return super().decode_line(line, number)
        except InvalidInput:
            record, text = parse_leading_object(line)
            if record is None:
                raise
        if _FURTHER_FACT.match(line, len(text)):
            raise InvalidInput(self.name, number, "expected one fact a line, got several: end each with a newline")
        if "fact" not in record and "raft-facts" in record.values():
            get_unread_keys().note(self.name, number, record, _VERSION)
        if record.get("kubeproof") == "raft-facts":
            version = LineDecoder[Version](self.name, Version).decode_line(text, number)
            assert version is not None
            self.versions.add(version)
        elif "fact" not in record:
            skip_line(self.name, number, line, FACT_SIGNATURE)
        return super().decode_line(text, number) if "fact" in record else None
