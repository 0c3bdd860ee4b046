"""Finds the event of a Run that shows a violation, and with it the actor, the time and the line."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from math import inf
from typing import Any

import msgspec

from kubeproof.conformance.run.run import Event
from kubeproof.conformance.systems.kubernetes.simulation.narration import METHODS, actor_of, sentence_of
from kubeproof.conformance.systems.kubernetes.simulation.truth import Change

Blame = Callable[[Event], bool]
"""Whether an event shows a violation. Of several, the last one does so best."""
_decode = msgspec.json.Decoder(Event).decode


def making(change: Change) -> Blame:
    """Blame the request that has made a change."""
    old, metadata = change.old or {}, (change.new or change.old or {})["metadata"]
    is_bound = change.new is not None and "nodeName" in change.new.get("spec", {}) and "nodeName" not in old.get("spec", {})
    is_deleted = change.new is None or ("deletionTimestamp" in metadata and "deletionTimestamp" not in old.get("metadata", {}))

    def blame(event: Event) -> bool:
        if (audit := _write(event)) is None:
            return False
        target, body = audit["objectRef"], audit.get("responseObject") or {}
        version = int(body.get("metadata", {}).get("resourceVersion", 0))
        if version == change.revision:
            return True
        if (target.get("namespace"), target.get("name")) != (metadata.get("namespace"), metadata["name"]):
            return False
        # The response may be a Status, which has no version. A deletion may also write twice, and return the later version.
        deletes = audit["verb"] == "delete" or target.get("subresource") == "eviction"
        binds = target.get("subresource") == "binding"
        return not 0 < version < change.revision and ((is_deleted and deletes) or (is_bound and binds))

    return blame


def by(actor: str, until_ms: float = inf) -> Blame:
    """Blame a request of an actor that has ended until then."""
    return lambda event: event.action == "audit" and actor_of(event) == actor and (event.time_ms or 0) <= until_ms


def named_in(problem: str) -> Blame:
    """Blame a write to an object that a sentence names."""
    words = {*re.findall(r"[\w.-]+", problem)}

    def blame(event: Event) -> bool:
        audit = _write(event)
        return audit is not None and audit["objectRef"].get("name") in words and audit["objectRef"]["resource"] != "leases"

    return blame


def last_line(lines: list[bytes], blame: Blame, most: int | None = None) -> int | None:
    """Return the number of the last line that is to blame, among at `most` so many. Line 1 is the header."""
    return next((number for number in range(len(lines), 1, -1)[:most] if blame(_decode(lines[number - 1]))), None)


def details_of(lines: list[bytes], number: int) -> dict[str, Any]:
    """Return the actor, the time, the line and the sentence of an event."""
    event = _decode(lines[number - 1])
    return {"actor": actor_of(event), "time_ms": event.time_ms, "line": number, "sentence": sentence_of(event)}


def _write(event: Event) -> Mapping[str, Any] | None:
    """Return the audit event of a successful write."""
    audit = event.args if event.action == "audit" else None
    return (
        audit if audit and audit["verb"] in METHODS and "objectRef" in audit and audit["responseStatus"]["code"] < 300 else None
    )
