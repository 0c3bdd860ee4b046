"""Collects from the Run of a test the requests that had to succeed, and the traffic to the store (facts/trials.py).

runs.py passes each line here in addition to its usual reader, which ignores failures and knows nothing of these marks.

The marks are:

- `required` in the args of a request, or of the last line of a watch: no fault was active, so it had to succeed. `form` names
  it. `version` is a number that a watch had to deliver, or a write had to keep.
- The action `store`, with `server`, `etcdVersion`, `watchRequests` and `progressRequests`: what a server has sent on its
  watches of etcd.
"""

from typing import Any

import msgspec
from msgspec import Raw

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Fields, parse_resource_version
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import decode_field
from kubeproof.conformance.systems.kubernetes.logs.facts.trials import (
    Delivery,
    EarlyDeletion,
    Required,
    StoreTraffic,
    Trial,
    Trials,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import AuditEvent, AuditReader
from kubeproof.conformance.systems.kubernetes.logs.readers.watches import END_OF_LIST, WatchLine, WatchReader
from kubeproof.conformance.systems.kubernetes.objects.fields import at

STORE = "store"
"""The action whose arguments are a StoreTraffic."""


class _Marks(Fields, frozen=True):
    server: str = "the server"
    required: Required | None = None


_decode_marks = msgspec.json.Decoder(_Marks).decode


class TrialReader:
    """Reads one Run."""

    def __init__(self, trials: Trials) -> None:
        self._trials = trials
        self._deliveries: dict[str, Delivery] = {}
        self._written: dict[tuple[str, int], int] = {}
        """The place of each write, by the uid and the version in its response."""

    def read(self, place: int, action: str, args: Raw) -> None:
        """Take the next line."""
        if action == STORE:
            self._trials.traffic[place] = msgspec.json.decode(args, type=StoreTraffic)
        elif action == "audit":
            self._read_request(place, AuditReader.decode(args), _decode_marks(args))
        elif action == "watch":
            self._read_watch(place, WatchReader.decode(args), _decode_marks(args))

    def _read_request(self, place: int, event: AuditEvent, marks: _Marks) -> None:
        if event.object_ref is None or event.response_status is None:
            return
        code = event.response_status.code
        if code < 300 and event.verb in ("create", "update", "patch", "delete") and "dryRun=" not in event.uri:
            self._read_write(place, event, event.object_ref.resource)
        required = marks.required
        # No fault excuses a successful read without a version, so that needs no mark.
        is_read = event.verb in ("get", "list") and code == 200
        if is_read and event.response_object and not _read_version(event.response_object, place):
            required = required or Required(event.verb)
        if required:
            resource = event.object_ref.resource
            body = _decode_body(event.response_object)
            self._trials.requests.append(Trial(place, required, marks.server, resource, event.verb, code, body, event.uri))

    def _read_write(self, place: int, event: AuditEvent, resource: str) -> None:
        metadata = at(_decode_body(event.response_object), "metadata")
        version = parse_resource_version(str(at(metadata, "resourceVersion")))
        if not version or at(metadata, "deletionTimestamp"):
            return
        key = str(at(metadata, "uid")), version
        if event.verb != "delete":
            self._written.setdefault(key, place)
        elif key in self._written and b'"dryRun"' not in bytes(event.request_object):
            name = f"{at(metadata, 'namespace') or ''}/{at(metadata, 'name')}"
            self._trials.early_deletions.setdefault(resource, EarlyDeletion(name, version, self._written[key], place))

    def _read_watch(self, place: int, line: WatchLine, marks: _Marks) -> None:
        delivery = self._deliveries.get(line.stream, Delivery())
        has_failed = "ERROR" in line.kind or line.type == "ERROR"
        if line.kind == "WATCH":
            delivery = Delivery(is_listing=line.send_initial_events in (True, "true"))
        elif line.kind == "EVENT" and not has_failed:
            reached = max(delivery.reached, _read_version(line.object, place))
            delivery = Delivery(reached, delivery.is_listing and END_OF_LIST not in bytes(line.object))
        self._deliveries[line.stream] = delivery
        if marks.required is None:
            return
        body = _decode_body(line.object)
        code = at(body, "code") if has_failed else 200
        if not isinstance(code, int):
            code = 500
        resource = line.stream.partition("/")[2].partition("/")[0]
        self._trials.requests.append(Trial(place, marks.required, marks.server, resource, "watch", code, body, delivery=delivery))


def _decode_body(content: Raw) -> Any:
    return msgspec.json.decode(content) if content else None


def _read_version(content: Raw, place: int) -> int:
    if bytes(content) in (b"", b"null"):
        return 0
    return parse_resource_version(decode_field("object", bytes(content), place).metadata.resource_version)
