"""Recognises the notes that kopf keeps in the objects that it handles. They are no work of the operator.

kopf writes them whatever a handler does: the last handled configuration, and the progress of each unfinished handler. An operator
may choose their prefix, or move them into the status (kopf/_cogs/configs/progress.py, diffbase.py and conventions.py).
"""

import json
import re
from contextlib import suppress

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver.strategy import Object

FIXED_NOTE = re.compile(r".+/(last-handled-configuration|touch-dummy|kopf-managed)(-ofDRS)?")


def read_progress(value: Object) -> dict[str, Object]:
    """Return the record of each unfinished handler, by its id as an annotation spells that."""
    stored = at(value, "status", "kopf", "progress")
    records = {id_.replace("/", "."): record for id_, record in stored.items()} if isinstance(stored, dict) else {}
    for key, text in (at(value, "metadata", "annotations") or {}).items():
        if record := _parse_record(text):
            records[key.rpartition("/")[2]] = record
    return {id_: record for id_, record in records.items() if isinstance(record, dict)}


def strip_notes(value: Object) -> Object:
    """Return an object without kopf's notes. It has annotations and a status, even if these are empty."""
    annotations = at(value, "metadata", "annotations") or {}
    others = {key: text for key, text in annotations.items() if not (FIXED_NOTE.fullmatch(key) or _parse_record(text))}
    status = value.get("status") or {}
    if isinstance(status, dict):
        status = {field: child for field, child in status.items() if field != "kopf"}
    return value | {"metadata": value["metadata"] | {"annotations": others}, "status": status}


def _parse_record(text: str) -> Object | None:
    if text.startswith("{") and '"retries"' in text:
        with suppress(ValueError, RecursionError):
            if (record := json.loads(text)).keys() >= {"started", "retries", "success", "failure"}:
                return dict(record)
    return None
