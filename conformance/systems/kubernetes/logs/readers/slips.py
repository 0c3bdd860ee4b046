"""Finds the slips of a program that writes a trace: keys that no reader knows, and objects that lack their identity.

The readers decode only the fields that they need, which is what makes them fast. So a `Screen` decodes lines a second time, as a
whole. Beyond the start of what a server has written, it takes only the lines with a new structure.
"""

from collections.abc import Callable
from contextlib import suppress
from io import BytesIO
from typing import Any

import msgspec

from kubeproof.conformance.run.reading.key_scanner import KeyScanner, Schema
from kubeproof.conformance.run.reading.unread import Shape, are_unread_keys_collected, get_unread_keys
from kubeproof.conformance.systems.kubernetes.inputs.decoding.trace_keys import Outlines, Where, note_stored, note_unknown_keys
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import KINDS, Kind, list_trimmed_parts
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import AuditReader
from kubeproof.conformance.systems.kubernetes.logs.readers.clients import ClientReader
from kubeproof.conformance.systems.kubernetes.logs.readers.etcd import EtcdReader
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS, is_logger_record
from kubeproof.conformance.systems.kubernetes.logs.readers.runs import ACTIONS, RunReader
from kubeproof.conformance.systems.kubernetes.logs.readers.watches import ListLine, ListReader, StreamReader, WatchReader
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at

SCREENED_BYTES = 1 << 17
"""Of what servers have written, each line in this much of a file is screened. It is less than the first block."""
_OF_SERVERS = (b'"creationTimestamp"', b'"auditID"', b'"mod_revision"', b'"t1"')
_OF_TESTS = ("required", "form", "version", "server", "requestURI")
_SCHEMAS: dict[type[Any], Schema] = {
    AuditReader: Schema(
        AuditReader.type,
        others=(
            *("kind", "apiVersion", "level", "auditID", "impersonatedUser", "authenticationMetadata"),
            *("metadata", "status", "details", *_OF_TESTS),
        ),
        types={"user": dict, "sourceIPs": list, "requestObject": dict | list, "responseObject": dict, "annotations": None},
    ),
    WatchReader: Schema(
        WatchReader.type, others=("watch", "timeoutSeconds", "code", *_OF_TESTS), types={"object": dict, "items": list}
    ),
    ClientReader: Schema(ClientReader.type, others=("actor", "server", "error"), types={"items": int | list}),
    EtcdReader: Schema(EtcdReader.type, others=("kind", "revision", "CompactRevision", "version", "value", "lease", "prev_kv")),
    ListReader: Schema(ListLine, types={"items": list}),
    RunReader: Schema(RunReader.type, others=("kubeproof", "version", "system", "options"), types={"args": dict, "source": None}),
}
_UNLOGGED = {"Metadata": ("requestObject", "responseObject"), "Request": ("responseObject",)}
"""What an audit event omits at each level, so that no key of a log shipper stands for it."""
_EVENT = Shape("the event", {"type": str, "object": dict})
_TYPED = Shape("the object", {"kind": str}, ("apiVersion",))
_USER = Shape("'user'", {"username": str}, ("uid", "groups", "extra"))
_KINDS = KINDS | {"leases": Kind("Lease", "coordination.k8s.io"), "binding": Kind("Binding", "")}


class Screen:
    """Notes the slips in one file of a reader. `locate` returns the file and the line of a place."""

    def __init__(self, reader: type[Any], locate: Callable[[int], tuple[str, int]]) -> None:
        self._reader = reader
        self._locate = locate
        self._left = SCREENED_BYTES
        self._outlines = Outlines()

    def take(self, first: int, block: bytes) -> None:
        """Screen the lines from the place `first` on."""
        if not are_unread_keys_collected():
            return
        for place, line in enumerate(BytesIO(block), first):
            if self._left <= 0 and self._reader is AuditReader:
                return  # Workers may read the rest, and no result depends on their number.
            if not self._outlines.admit(line) and self._left <= 0:
                continue
            if any(sign in line for sign in _OF_SERVERS):
                self._left -= len(line)
                if self._left <= 0 and self._reader is AuditReader:
                    get_unread_keys().partly_screened.add(self._locate(place)[0])
            with suppress(*DECODING_ERRORS):  # The reader reports such a line.
                value = msgspec.json.decode(line)
                note_slips(self._locate(place), value, self._reader)


def note_slips(where: tuple[str, int], line: object, reader: type[Any]) -> None:
    """Note the slips in a decoded line of a reader."""
    if not isinstance(line, dict) or is_logger_record(line):
        return
    if reader is StreamReader and line.keys() & {"stream", "t"} and "metadata" not in line:
        reader = WatchReader  # A recording that lacks one of its identifying keys is taken for a plain watch.
    if reader is StreamReader:
        _note_streamed(where, line)
        return
    if reader is AuditReader:
        line = dict.fromkeys(_UNLOGGED.get(str(line.get("level")), ())) | line
    file, number = where
    records = line.values() if reader is ListReader else [line]
    KeyScanner(_SCHEMAS[reader]).scan_records(file, [(number, record) for record in records])
    if reader is AuditReader:
        _note_audited(where, line)
    elif reader is WatchReader:
        _note_event(where, line, str(line.get("stream")).rpartition("/")[2])
    elif reader is ListReader:
        for resource, listed in line.items():
            note_stored(where, {"items": at(listed, "items") or []}, *_find_type(resource))
    elif reader is RunReader and (inner := ACTIONS.get(str(line.get("action")))):
        note_slips(where, line.get("args"), inner)


def _note_streamed(where: Where, line: Object) -> None:
    unread = get_unread_keys()
    value = line
    if line.keys() & {"kind", "metadata"}:
        _note_watched(where, line, "")
    else:
        unread.note(*where, line, _EVENT)
        _note_event(where, line, "")
        value = line.get("object", {})
    if at(value, "metadata", "name") and "kind" not in value:
        unread.note(*where, value, _TYPED)
        unread.note_omission(*where, "kind", "an object has no kind, so only its versions were checked")


def _note_event(where: Where, line: Object, resource: str) -> None:
    if line.get("type") == "BOOKMARK":
        note_unknown_keys(where, line.get("object"), *_find_type(resource))
    elif line.get("type") != "ERROR" and not line.get("reduced"):
        items = line.get("items")
        for value in items if isinstance(items, list) else [line.get("object")]:
            _note_watched(where, value, resource)


def _note_watched(where: Where, value: object, resource: str) -> None:
    note_stored(where, value, *_find_type(resource))
    for part in list_trimmed_parts(value):
        effect = f'a {at(value, "kind")} has no {part}, so most rules skip it: write "{part}": {{}} if it is empty'
        get_unread_keys().note_omission(*where, part, effect)


def _note_audited(where: Where, event: Object) -> None:
    if isinstance(user := event.get("user"), dict):
        get_unread_keys().note(*where, user, _USER)
    resource = str(at(event, "objectRef", "resource"))
    subresource = str(at(event, "objectRef", "subresource") or "status")
    api_version, kind = _find_type(resource if subresource == "status" else subresource)
    if group := at(event, "objectRef", "apiGroup"):
        api_version = f"{group}/{at(event, 'objectRef', 'apiVersion') or 'v1'}"
    is_deletion = event.get("verb") in ("delete", "deletecollection")
    if event.get("verb") != "patch":  # A patch is logged as it was sent, with the keys that the server has ignored.
        note_unknown_keys(where, event.get("requestObject"), api_version, "DeleteOptions" if is_deletion else kind)
    note_unknown_keys(where, event.get("responseObject"), api_version, "Status" if subresource == "binding" else kind)


def _find_type(resource: str) -> tuple[str, str]:
    """Return the apiVersion and the kind for the objects of a resource that do not name them."""
    kind, group = _KINDS.get(resource, Kind("", ""))
    version = "v2" if group == "autoscaling" else "v1"
    return f"{group}/{version}".removeprefix("/"), kind
