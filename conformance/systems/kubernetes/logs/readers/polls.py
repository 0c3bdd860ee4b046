"""A fast path for the gets that clients repeat all the time, and that audit policies log without a body.

Such lines differ only in their auditID, their times and their annotations. So `Polls` remembers the fact in the text between
these, and decodes only the times of a repetition. Nothing is skipped: each line gives the fact that audit.py would find in it.
Lines in another layout than kube-apiserver's take the usual way.
"""

import re
from collections.abc import Sequence
from datetime import datetime

import msgspec
from msgspec import Raw

from kubeproof.conformance.systems.kubernetes.logs.facts.bodies import NO_BODY
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import FOUND, Fact, Outcome, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Fields
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import IRRELEVANT, AuditReader
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS
from kubeproof.conformance.systems.kubernetes.logs.readers.servers import Sender

MAX_POLLS = 2000
"""So many distinct gets are remembered."""


class _Tail(Fields, frozen=True, forbid_unknown_fields=True):
    request_received_timestamp: datetime
    stage_timestamp: datetime
    annotations: Raw = NO_BODY


_match_head = re.compile(
    rb'\{"kind":"Event","apiVersion":"audit\.k8s\.io/v1","level":"(?:Metadata|Request)","auditID":"[0-9a-f-]*+"'
    rb',"stage":"ResponseComplete"'
).match
_decode_tail = msgspec.json.Decoder(_Tail).decode


class Polls:
    """Reads the gets of one log for its reader."""

    def __init__(self, reader: AuditReader) -> None:
        self._reader = reader
        self._known: dict[bytes, tuple[Sender, Outcome]] = {}

    def try_read(self, place: int, line: bytes) -> Sequence[Fact] | None:
        """Return the facts of a line, or None if it must be read as usual."""
        head = _match_head(line)
        if head is None or line.find(b'"verb":"get"', head.end()) < 0:
            return None
        tail_start = line.rfind(b'"requestReceivedTimestamp"')
        try:
            tail = _decode_tail(b"{" + line[tail_start:])
        except DECODING_ERRORS:
            return None
        middle = line[head.end() : tail_start]
        known = self._known.get(middle)
        if known is None:
            return self._read_whole(place, line, middle)
        began = tail.request_received_timestamp.timestamp()
        ended = tail.stage_timestamp.timestamp()
        if began > ended:
            return None
        sender, first = known
        servers = self._reader.servers
        servers.pass_time(ended)
        actor, name = servers.actors.get(sender) or servers.add_actor(sender)
        request = Request(0, place, began, ended, servers.number, "get", actor, 0, "", False, name, first.request.subresource)
        return (Outcome(ended, request, FOUND, first.resource, first.name),)

    def _read_whole(self, place: int, line: bytes, middle: bytes) -> Sequence[Fact] | None:
        if IRRELEVANT.match(line):
            return None
        try:
            event = AuditReader.decode(line)
        except DECODING_ERRORS:
            return None
        found = self._reader.read_facts(place, event)
        for fact in found:
            # The reader notes the time of each get of a Lease, which shows a candidate of an election.
            if type(fact) is Outcome and fact.result == FOUND and fact.resource != "leases" and not event.response_object:
                if len(self._known) >= MAX_POLLS:
                    self._known.clear()
                self._known[middle] = (bytes(event.user), bytes(event.addresses), event.user_agent), fact
        return found
