"""Describes what an API server asks of etcd in the terms of models/end_to_end."""

from dataclasses import dataclass

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.references import parse_object_reference
from kubeproof.conformance.systems.kubernetes.objects.writes import NO_REQUEST, Write
from kubeproof.conformance.systems.kubernetes.refinement.api import UPDATES
from kubeproof.conformance.systems.kubernetes.refinement.end_to_end import is_in_background, read_options
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.store.records import KeyValue
from kubeproof.impl.store.requests import Compare, CompareTarget, DeleteRangeRequest, PutRequest, TxnRequest

PREFIX = b"/registry/"


@dataclass(slots=True, eq=False)
class Transaction:
    """A request of the specification. Its `content` is a stored value, and its revisions are numbers of writes."""

    key: bytes = b""
    content: bytes = b""
    base: int = 0
    version: int = 0
    decided_on: int = 0
    deletes: bool = False
    binds: bool = False
    finalizes: bool = False
    in_background: bool = False
    creates_on_update: bool = False

    def describe(self) -> str:
        """Return a phrase such as "a binding of pods/default/web"."""
        if self.deletes:
            return f"a removal of {name_key(self.key)}"
        if self.binds:
            return f"a binding of {name_key(self.key)}"
        return f"{'an update' if self.base else 'a creation'} of {name_key(self.key)}"


@dataclass(slots=True, eq=False)
class Read:
    """A linearizable read of one key. Once a member has served it, `result` has its pair, or none if the key is absent."""

    key: bytes
    result: tuple[KeyValue, ...] | None = None


def name_key(key: bytes) -> str:
    """Return how messages refer to the object with a key, such as pods/default/web."""
    return key.removeprefix(PREFIX).decode(errors="replace")


def split_swap(request: object) -> tuple[int, PutRequest | DeleteRangeRequest] | None:
    """Return the mod revision and the change of a transaction that changes one key if it still has that revision, else None."""
    if not isinstance(request, TxnRequest) or len(request.success) != 1 or len(request.compare) != 1:
        return None
    [change] = request.success
    [compare] = request.compare
    if not isinstance(change, PutRequest | DeleteRangeRequest):
        return None
    is_swap = compare == Compare(target=CompareTarget.MOD, key=change.key, mod_revision=compare.mod_revision)
    return (compare.mod_revision, change) if is_swap else None


def is_target(request: Request, key: bytes) -> bool:
    """Whether a request is for the object with a key, or for its collection. A server also writes others, such as a quota."""
    reference = parse_object_reference(request.path)
    resource = reference.get("resource")
    kind, *_, name = name_key(key).split("/")
    return kind.partition(".")[0] == ("pods" if resource == "bindings" else resource) and reference.get("name", name) == name


def add_intent(transaction: Transaction, request: Request) -> int:
    """Mark a transaction with what its client has asked for. Return the resourceVersion that the client names, or 0."""
    if request is NO_REQUEST:
        return 0
    options = read_options(Write("", "", None, None, request))
    transaction.binds = request.path.endswith(("/binding", "/bindings"))
    transaction.finalizes = transaction.creates_on_update = request.method in UPDATES
    transaction.in_background = transaction.key.startswith(PREFIX + b"events/") or is_in_background(options)
    named = at(options, "preconditions", "resourceVersion") or at(options, "metadata", "resourceVersion")
    return int(named) if str(named).isdecimal() else 0
