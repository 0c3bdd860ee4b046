"""Infers what an accepted write has made of an object, if its audit event lacks the result.

The request and its status code tell the new state, by objects/effects.py and patches.py. writes.py uses that state until a later
response has the whole object again.

Nothing can be inferred from the following writes, so the object is unknown until such a response:

- a write that was logged at the level `Metadata`, that timed out, or that a webhook changed;
- server-side apply, or a JSON patch of a position in a list;
- a patch of a part of the spec that may get defaults, such as a template;
- a patch of a list whose result depends on the type of the patch, which is not logged;
- concurrent patches whose order matters, or a `deletecollection` with a selector.
"""

from collections.abc import Iterable
from contextlib import suppress

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.content import find_field_differences
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import is_trimmed_request
from kubeproof.conformance.systems.kubernetes.logs.facts.reduction import reduce_object
from kubeproof.conformance.systems.kubernetes.logs.history.patches import apply_patch
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS
from kubeproof.conformance.systems.kubernetes.objects.effects import (
    UnknownEffect,
    bind,
    is_final,
    replace_spec,
    scale,
    start_deletion,
)
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers
from kubeproof.conformance.systems.kubernetes.objects.writes import KUBELET, SCHEDULER

_STRATEGIC_SENDERS = frozenset({KUBELET, SCHEDULER, "node-controller", "pod-garbage-collector", "node-problem-detector"})
"""These write the status of pods and nodes with strategic merge patches."""
_WRITABLE_METADATA = ("labels", "annotations", "finalizers", "ownerReferences")
_PLAIN_SPEC = frozenset({"replicas", "parallelism", "paused", "suspend", "taints", "unschedulable", "podCIDR", "podCIDRs"})
"""These fields are stored as they are sent. In a change of any other, the server may fill in defaults."""


class _Options(msgspec.Struct, rename="camel"):
    """The body of a deletion, or that of an eviction, which contains one."""

    grace_period_seconds: int | None = None
    delete_options: _Options | None = None


_decode_options = msgspec.json.Decoder(_Options | None).decode


def apply_outcome(value: Object, outcome: Outcome) -> Object | None:
    """Return an object after a write, or the same object if it has that effect already. Raises UnknownEffect."""
    if outcome.result == facts.BOUND:
        return bind(value, outcome.node)
    if outcome.result == facts.REMOVED:
        return None
    if outcome.result in (facts.DELETING, facts.EMPTIED):
        return _delete(value, outcome)
    if outcome.result != facts.ACCEPTED or not outcome.sent or outcome.request.verb == "create":
        raise UnknownEffect
    new = _apply_body(value, outcome)
    if finalizers(value) and is_final(new):
        return None
    return value if new == value else new


def find_reduced_effect(value: Object, outcomes: Iterable[Outcome], reduced: bytes) -> tuple[Outcome, Object] | None:
    """Return the write that has made the next version of an object, of which a watch has only some fields, and all its fields."""
    watched = msgspec.json.decode(reduced)
    for outcome in outcomes:
        with suppress(UnknownEffect):
            new = apply_outcome(value, outcome)
            if outcome.result != facts.ACCEPTED or new is None or new is value:
                continue
            new = new | {"metadata": new["metadata"] | watched["metadata"]}
            if not any(find_field_differences((), _select_comparable(new), _select_comparable(watched))):
                return outcome, new
    return None


def _select_comparable(value: Object) -> Object:
    """Return the reduced fields, with only the conditions that a request sends: a binding adds one by itself."""
    reduced = reduce_object(value)
    conditions = {each["type"]: each["status"] for each in at(reduced, "status", "conditions") or ()}
    return {
        "spec": reduced.get("spec"),
        "status": (reduced.get("status") or {}) | {"conditions": conditions | {"PodScheduled": None}},
    }


def _delete(value: Object, outcome: Outcome) -> Object | None:
    """Apply a deletion without the finalizer of its policy. A version that has lost it again would seem to be an earlier one."""
    try:
        options = _decode_options(outcome.request.options or b"null") or _Options()
    except DECODING_ERRORS as error:
        raise UnknownEffect from error
    marked = start_deletion(value, outcome.resource, outcome.ended, (options.delete_options or options).grace_period_seconds)
    may_be_removed = outcome.resource == "pods" or outcome.result == facts.EMPTIED
    return None if may_be_removed and is_final(marked) else marked


def _apply_body(value: Object, outcome: Outcome) -> Object:
    """Apply an update or a patch, as far as its subresource may write."""
    request = outcome.request
    sent = msgspec.json.decode(outcome.sent)
    if is_trimmed_request(sent, request.subresource):
        raise UnknownEffect
    if request.verb == "patch":
        sent = apply_patch(value, sent, is_strategic=request.sender in _STRATEGIC_SENDERS)
    if request.subresource == "scale":
        return scale(value, at(sent, "spec", "replicas") or 0)
    kept = {key: part for key, part in value["metadata"].items() if key not in _WRITABLE_METADATA}
    metadata = kept | {key: part for key, part in sent.get("metadata", {}).items() if key in _WRITABLE_METADATA}
    if request.subresource == "status":
        return value | {"metadata": metadata, "status": sent.get("status")}
    if not isinstance(value.get("spec"), dict) or not isinstance(sent.get("spec"), dict):
        raise UnknownEffect
    # The body of an update is logged with its defaults.
    if request.verb == "patch" and _may_get_defaults(value["spec"], sent["spec"]):
        raise UnknownEffect
    return replace_spec(value | {"metadata": metadata}, sent["spec"])


def _may_get_defaults(old: Object, spec: Object) -> bool:
    changed = {key for key in old.keys() | spec.keys() if old.get(key) != spec.get(key)}
    removed = old.keys() - spec.keys()
    return not changed <= _PLAIN_SPEC or "replicas" in removed or "parallelism" in removed
