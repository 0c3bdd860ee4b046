"""Separates what a client has requested from what mutating webhooks have made of it.

An audit event has the body as it was sent, and its annotations have the patch of each webhook. If a write breaks a rule,
tallies.py undoes these patches and runs the rule again. If it then holds, the webhook has broken it, and not the sender.
"""

from collections.abc import Sequence
from itertools import takewhile
from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts.effects import find_mutations
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Admission
from kubeproof.conformance.systems.kubernetes.logs.history.patches import apply_patch
from kubeproof.conformance.systems.kubernetes.objects.effects import UnknownEffect
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, Write


def list_webhooks(admission: Admission) -> list[str]:
    """Return the names of the webhooks that have changed a request."""
    return [*dict.fromkeys(webhook for webhook, _ in find_mutations(admission.annotations))]


def undo_webhooks(write: Write, admission: Admission, webhooks: Sequence[str]) -> Write:
    """Return a write with the requested values in the fields that some webhooks have changed. Raises UnknownEffect."""
    requested = msgspec.json.decode(admission.sent or b"null")
    if write.request.method == "PATCH" and write.old and requested:
        requested = apply_patch(write.old, requested, is_strategic=False)
    if not isinstance(requested, dict) or write.new is None or write.change == BINDS:
        raise UnknownEffect
    new = write.new
    for webhook, path in find_mutations(admission.annotations):
        if webhook not in webhooks:
            continue
        # Items may have moved, so a list is restored as a whole.
        fields = [*takewhile(lambda key: isinstance(key, str), path)]
        if fields in ([], ["metadata"]):
            raise UnknownEffect  # The patch is not logged, or covers what the API server sets.
        new = _restore(new, requested, fields)
    return write._replace(new=new)


def _restore(stored: Any, requested: Any, fields: Sequence[str | int]) -> Any:
    if not fields or not isinstance(stored, dict):
        return requested
    name, *rest = fields
    restored = _restore(stored.get(name), requested.get(name) if isinstance(requested, dict) else None, rest)
    if restored is None:
        return {other: value for other, value in stored.items() if other != name}
    return stored | {name: restored}
