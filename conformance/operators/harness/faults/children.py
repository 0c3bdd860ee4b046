"""Finds the objects that an operator has created, and invents what another party changes in them.

The events `edit-child` and `delete-child` (events.py) hit one child of each kind. An edit changes one field, preferably one that
the operator itself has changed, or that administrators often do. The API server decides which edit is valid.
"""

import json
from base64 import b64encode
from collections.abc import Container, Iterator, Sequence
from typing import Any

from kubeproof.conformance.operators.harness.control_plane.server import strip_bookkeeping
from kubeproof.conformance.operators.harness.record import OPERATOR, Key, RecordedWrite
from kubeproof.conformance.systems.kubernetes.objects.fields import finalizers, is_deleted, owners, uid
from kubeproof.impl.apiserver.strategy import Object

Field = tuple[str, ...]
EDITED = "edited"
OFTEN_EDITED = frozenset({"data", "replicas", "image", "port", "verbs", "parallelism"})
NOT_CONTENT = ("apiVersion", "kind", "metadata", "status")


def list_children(writes: Sequence[RecordedWrite]) -> dict[str, Object]:
    """Return for each resource the child that the operator has written last, of those that exist after these writes."""
    children: dict[Key, Object] = {}
    for write in writes:
        is_new = write.actor == OPERATOR and write.step > 0 and not write.old
        if not write.new or is_deleted(write.new):
            children.pop(write.key, None)
        elif is_new or write.key in children:
            if write.actor == OPERATOR:
                children.pop(write.key, None)  # It moves to the end.
            children[write.key] = write.new
    return {key.resource: child for key, child in children.items()}


def find_blocked_owner(writes: Sequence[RecordedWrite]) -> Object | None:
    """Return the owner whose deletion in the foreground the last write blocks, by replacing a child for the second time.

    Such a loop with the garbage collector ends only by chance, as when the operator's rate limit makes it lose a round.
    """
    last = writes[-1]
    if last.old or not last.point:
        return None
    blocked = {owner["uid"] for owner in owners(last.new) if owner.get("blockOwnerDeletion")}
    owner = None
    created = set()
    is_replacement = False
    for write in writes:
        written = uid(write.new or write.old or {})
        if written in blocked:
            owner = write.new if "foregroundDeletion" in finalizers(write.new) else None
        elif owner and not write.old and write.point and write.point[:4] == last.point[:4]:
            created.add(written)
        elif write.verb == "delete" and write.actor != OPERATOR and written in created:
            is_replacement = True
    return owner if is_replacement else None


def list_changed_fields(write: RecordedWrite) -> dict[Field, Any]:
    """Return the fields that an update changes or adds, with their new values."""
    if not (write.old and write.new):
        return {}
    before = dict(_walk_fields(write.old, ()))
    return {field: value for field, value in _walk_fields(strip_bookkeeping(write.new), ()) if before.get(field) != value}


def generate_edits(child: Object, maintained: Container[Field] = ()) -> Iterator[bytes]:
    """Yield JSON patches of one field each, the most telling first. The operator has changed the `maintained` fields."""
    fields = {
        field: value
        for field, value in _walk_fields(child, ())
        if field[0] not in NOT_CONTENT or field[:2] == ("metadata", "labels")
    }
    for field in sorted(
        fields, key=lambda field: (field[0] == "metadata", field not in maintained, OFTEN_EDITED.isdisjoint(field))
    ):
        is_binary = field[0] == "binaryData" or (child["kind"], field[0]) == ("Secret", "data")
        value = b64encode(EDITED.encode()).decode() if is_binary else _choose_other(fields[field])
        pointer = "".join("/" + key.replace("~", "~0").replace("/", "~1") for key in field)
        yield json.dumps([{"op": "replace", "path": pointer, "value": value}]).encode()


def _choose_other(value: object) -> object:
    if isinstance(value, bool):
        return not value
    return value + 1 if isinstance(value, int | float) else EDITED


def _walk_fields(value: Any, field: Field) -> Iterator[tuple[Field, Any]]:
    if isinstance(value, list):
        value = dict(enumerate(value))
    if isinstance(value, dict):
        for key, child in value.items():
            yield from _walk_fields(child, (*field, str(key)))
    elif value is not None:
        yield field, value
