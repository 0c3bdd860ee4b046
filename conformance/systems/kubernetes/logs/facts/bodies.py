"""Parses the request body of a logged write for its preconditions and options.

To check optimistic concurrency, rules need the resourceVersion and UID that a client has required. Their position depends on
the request: in `metadata` for an update, in DeleteOptions for a deletion or an eviction, and in an operation for a JSON patch.
`parse_body` gives the readers one `Body` for all of them. For speed, the rest of the object stays undecoded.
"""

from typing import Any

import msgspec
from msgspec import Raw, Struct

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Fields, Parts

NO_BODY = Raw(b"")


class Body(Struct, gc=False):
    """The `version` and `uid` that a write requires of the object, the node that is the `target` of a binding, and options."""

    version: str = ""
    uid: str = ""
    target: str = ""
    dry_run: bool = False
    propagation: str | None = None
    is_eviction: bool = False
    sent: Sent | list[Operation] | None = None


class Preconditions(Fields, frozen=True):
    """What a write requires of the object."""

    uid: str | None = None
    resource_version: str | None = None


class _SentMetadata(Preconditions, frozen=True):
    labels: Raw = NO_BODY
    annotations: Raw = NO_BODY
    owner_references: Raw = NO_BODY
    finalizers: Raw = NO_BODY


class Sent(Parts, frozen=True):
    """An object, or a patch in its shape. Only a whole object or an applied one has a `kind`."""

    kind: Raw = NO_BODY
    metadata: _SentMetadata | None = None


class _Target(Fields, frozen=True):
    name: str = ""


class _DeleteOptions(Fields, frozen=True):
    preconditions: Preconditions | None = None
    dry_run: tuple[str, ...] | None = None
    propagation_policy: str | None = None
    orphan_dependents: bool | None = None


class _Created(Fields, frozen=True):
    """The body of a create, which may be a Binding or an Eviction.

    Their fields stay raw, because a custom resource may have any value under the same names.
    """

    kind: str = ""
    metadata: Preconditions | None = None
    target: Raw = NO_BODY
    delete_options: Raw = NO_BODY


class Operation(Fields, frozen=True):
    """A step of a JSON patch."""

    op: str = ""
    path: str = ""
    value: Any = None
    from_: str = msgspec.field(default="", name="from")


class _NamespaceSpec(Fields, frozen=True):
    finalizers: tuple[str, ...] | None = None


class _Namespace(Fields, frozen=True):
    spec: _NamespaceSpec = _NamespaceSpec()


_decode_change = msgspec.json.Decoder(Sent | list[Operation] | None).decode
_decode_creation = msgspec.json.Decoder(_Created | None).decode
_decode_delete_options = msgspec.json.Decoder(_DeleteOptions | None).decode
_decode_preconditions = msgspec.json.Decoder(Preconditions | None).decode
_decode_target = msgspec.json.Decoder(_Target).decode
NOTHING_SENT = Body()
_NO_PRECONDITIONS = Preconditions()


def parse_body(raw: Raw, verb: str) -> Body:
    """Parse the body of a write. Raise ValidationError if it is malformed."""
    if not raw:
        return NOTHING_SENT
    if verb == "create":
        return _parse_creation(raw)
    if verb in ("delete", "deletecollection"):
        options = _decode_delete_options(raw) or _DeleteOptions()
        wanted = options.preconditions or _NO_PRECONDITIONS
        return Body(
            wanted.resource_version or "",
            wanted.uid or "",
            "",
            bool(options.dry_run),
            "Orphan" if options.orphan_dependents else options.propagation_policy,
        )
    sent = _decode_change(raw)
    if isinstance(sent, list):
        values = {step.path: step.value for step in sent if step.op in ("test", "replace", "add") and isinstance(step.value, str)}
        return Body(values.get("/metadata/resourceVersion", ""), values.get("/metadata/uid", ""), sent=sent)
    if sent is None or sent.metadata is None:
        return Body(sent=sent)
    return Body(sent.metadata.resource_version or "", sent.metadata.uid or "", sent=sent)


def _parse_creation(raw: Raw) -> Body:
    sent = _decode_creation(raw)
    if sent is None:
        return NOTHING_SENT
    if sent.kind == "Eviction":
        return msgspec.structs.replace(parse_body(sent.delete_options, "delete"), is_eviction=True)
    if sent.kind in ("Binding", "") and sent.target:
        wanted = sent.metadata or _NO_PRECONDITIONS
        return Body(wanted.resource_version or "", wanted.uid or "", _decode_target(sent.target).name)
    return NOTHING_SENT


def read_deleted_uid(details: Raw) -> str:
    """Return the UID in the details of the Status with which a server responds to a deletion, or ""."""
    if not details:
        return ""
    return (_decode_preconditions(details) or _NO_PRECONDITIONS).uid or ""


def has_finalizers_in_spec(resource: str, content: bytes) -> bool:
    """Whether this is a Namespace whose content is still being deleted."""
    return resource == "namespaces" and bool(msgspec.json.decode(content, type=_Namespace).spec.finalizers)
