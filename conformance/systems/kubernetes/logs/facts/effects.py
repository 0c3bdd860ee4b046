"""Compares the body of an accepted write with the resulting object, to find a value that was sent but not stored.

Such a "loss" violates the property `write_takes_effect`: for example, a patch sets `replicas: 3`, and the response has 2. Most
of this module rules out legitimate differences. Servers fill in defaults, prune unknown fields, omit empty ones and normalize
quantities, and webhooks mutate objects. So an absent field is usually no loss.

An audit event does not tell a merge patch from a strategic one, so an item of a list may be at any position.
"""

import re
from collections.abc import Callable, Iterator
from fractions import Fraction
from functools import partial
from itertools import product
from operator import attrgetter
from typing import Any

import msgspec
from msgspec import Raw

from kubeproof.conformance.systems.kubernetes.logs.facts.bodies import NO_BODY, Body, Operation, Sent, parse_body
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import measure_seconds_between
from kubeproof.conformance.systems.kubernetes.logs.facts.content import Difference, Path, find_field_differences
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Document, decode_document
from kubeproof.conformance.systems.kubernetes.objects.fields import at, parse_amount
from kubeproof.conformance.systems.kubernetes.objects.masks import may_be_same

Readers = dict[Path, Callable[[Any], Any]]
_STATUS: Readers = {("status",): attrgetter("status")}
"""Only the subresource writes the status, and it writes nothing else."""
_NAMES = "spec", "data", "rules", "subjects", "endpoints"
_PARTS: Readers = {(name,): attrgetter(name) for name in _NAMES}
_ALL: Readers = _PARTS | {("metadata", name): attrgetter(f"metadata.{name}") for name in ("labels", "annotations", "finalizers")}
_ALL["metadata", "ownerReferences"] = attrgetter("metadata.owner_references")
_read_raw = attrgetter(*_NAMES, "metadata.labels", "metadata.annotations", "metadata.owner_references")
"""Returns all parts as bytes, except for the finalizers."""
_TEMPLATE = ("spec.template.metadata.labels", "spec.template.metadata.annotations")
_STORED = {
    "configmaps": ("data",),
    "deployments": ("spec.paused", *_TEMPLATE),
    "nodes": ("spec.unschedulable", "spec.taints"),
    **dict.fromkeys(("daemonsets", "replicasets", "statefulsets"), _TEMPLATE),
    **dict.fromkeys(("cronjobs", "jobs"), ("spec.suspend",)),
}
"""By resource, the fields outside the metadata that servers neither default nor prune."""
_SET_BY_SERVERS = re.compile(
    r"\$.*|autoscaling\.alpha\..*|deprecated\.daemonset\..*|kubernetes\.io/metadata\.name|imagePullPolicy|serviceAccount"
    r"|terminationGracePeriodSeconds|tolerations|qosClass|podIPs?|clusterIPs?|ipFamil.*|lastPhaseTransitionTime"
)
"""The directives of strategic merge patches, and the fields that kube-apiserver or its admission plugins may overwrite."""
_REWRITTEN = frozenset({"certificatesigningrequests", "namespaces", "secrets"})
"""Servers may overwrite the fields of these resources, so only their metadata is compared."""
_MUTATED = re.compile(rb'mutation\.webhook\.admission\.k8s\.io/(\w+)": ?"(?:[^"\\]|\\.)*mutated\\": ?true')
LossFilter = Callable[[Difference], bool]


def find_loss(body: Body, response: Document, resource: str, request: Request, annotations: Raw = NO_BODY) -> Difference | None:
    """Return the first field that an accepted write has sent, that its object lacks, and that no webhook has changed."""
    for part in _find_differing_parts(body, response, request):
        is_applied = request.verb != "update" and isinstance(body.sent, Sent) and bool(body.sent.kind)
        if loss := _find_first_loss(*part, partial(_is_real_loss, resource, is_applied, annotations)):
            return loss
    return None


def _is_real_loss(resource: str, is_applied: bool, annotations: Raw, loss: Difference) -> bool:
    """Whether neither a default, nor pruning, nor admission explains a loss."""
    if loss.first is None and (isinstance(loss.second, dict) or is_applied):
        return False  # an emptied map may get defaults, and a null in an applied object leaves the values of other owners
    is_defaulted = loss.first in (None, "") or (repr(loss.first) == "0" and loss.path[-1] != "replicas")
    if (loss.second is None or is_defaulted) and not is_stored(resource, loss):
        return False
    if resource in _REWRITTEN and loss.path[0] != "metadata":
        return False
    return not any(_overlap(loss.path, path) for _, path in find_mutations(bytes(annotations)))


def has_effect_of(content: bytes, outcome: Outcome) -> bool:
    """Whether an object has every field that a write has sent."""
    parts = _find_differing_parts(parse_body(Raw(outcome.sent), "update"), decode_document(content), outcome.request)
    return not any(_find_first_loss(*part, bool) for part in parts)


def find_changes(old: Document, new: Document) -> Iterator[Difference]:
    """Yield the differences between two versions in the parts that a write to the object itself can change."""
    for path, read in _ALL.items():
        if read(old) != read(new):
            for change in find_field_differences(path, _decode(read(old)), _decode(read(new))):
                if not any(_SET_BY_SERVERS.fullmatch(str(key)) for key in change.path):
                    yield change


def is_named(path: Path, patch: Any) -> bool:
    """Whether a decoded patch of any type may set or remove a field. It names all items of a list, or none."""
    if isinstance(patch, list):
        pointers = [step[key] for step in patch if step.get("op") != "test" for key in ("path", "from") if key in step]
        return any(_overlap(_parse_pointer(pointer), path) for pointer in pointers)
    for key in path:
        if not isinstance(patch, dict):
            return True
        if patch.keys() & {"$patch", "$retainKeys", f"$deleteFromPrimitiveList/{key}", f"$setElementOrder/{key}"}:
            return True
        if key not in patch:
            return False
        patch = patch[key]
    return True


def is_mutated(annotations: bytes) -> bool:
    """Whether the annotations of an audit event say that a webhook has changed the object."""
    return b"mutated" in annotations and bool(_MUTATED.search(annotations))


def is_stored(resource: str, difference: Difference) -> bool:
    """Whether servers neither default nor prune a field, so that its absence means something."""
    return difference.field.startswith(("metadata.", *_STORED.get(resource, ())))


def _find_differing_parts(body: Body, response: Document, request: Request) -> list[tuple[Path, Any, Any]]:
    """Return (path, sent value as a merge patch, stored value) for each part of a write that may differ from the object."""
    sent = body.sent
    is_status = request.subresource == "status"
    if not isinstance(sent, Sent):
        return list(_convert_json_patch(sent or [], response, _STATUS if is_status else _ALL))
    if not is_status and sent.metadata and not sent.metadata.finalizers and _read_raw(sent) == _read_raw(response):
        return []  # Most updates return byte for byte.
    found = []
    if is_status:
        readers = _STATUS
    elif sent.metadata is None:
        readers = _PARTS
    else:
        readers = _ALL
    for path, read in readers.items():
        if (raw := read(sent)) and raw != (stored := read(response)):
            wanted = _decode(raw)
            value = _decode(stored)
            if request.verb == "update" and path[-1] in ("labels", "data") and type(wanted) is type(value) is dict:
                wanted = dict.fromkeys(value) | wanted  # an update clears what it omits
            found.append((path, wanted, value))
    return found


def _decode(part: Raw | tuple[str, ...] | None) -> Any:
    if not part:
        return None
    return list(part) if isinstance(part, tuple) else msgspec.json.decode(part)


def _convert_json_patch(operations: list[Operation], response: Document, parts: Readers) -> Iterator[tuple[Path, Any, Any]]:
    """Yield the steps of a JSON patch that no later one overwrites, in the form of `_find_differing_parts`."""
    changes = [step for step in operations if step.op != "test"]
    for number, operation in enumerate(changes, 1):
        path = _parse_pointer(operation.path)
        wanted = operation.value
        part = path[: 2 if path[:1] == ("metadata",) else 1]
        later = [_parse_pointer(pointer) for step in changes[number:] for pointer in (step.path, step.from_) if pointer]
        if part in parts and not operation.from_ and not any(_overlap(path, later_path) for later_path in later):
            for key in reversed(path[len(part) :]):
                wanted = [wanted] if isinstance(key, int) else {key: wanted}
            yield part, wanted, _decode(parts[part](response))


def _parse_pointer(pointer: str) -> Path:
    keys = [key.replace("~1", "/").replace("~0", "~") for key in pointer.split("/")[1:]]
    return tuple(0 if key.isdecimal() or key == "-" else key for key in keys)


def _overlap(one: Path, other: Path) -> bool:
    """Whether a field may be a part of the other one. Items of a list may have moved."""
    return all(first == second or isinstance(first, int) for first, second in zip(one, other, strict=False))


def find_mutations(annotations: bytes) -> Iterator[tuple[str, Path]]:
    """Yield the name of each webhook with each path that it has changed.

    That is the root, unless their patch is logged (Kubernetes, "Dynamic admission control").
    """
    for call in _MUTATED.findall(annotations):
        noted = msgspec.json.decode(annotations, type=dict[str, Any])
        name = re.search(r'"webhook": ?"([^"]*)"', str(noted.get(f"mutation.webhook.admission.k8s.io/{call.decode()}")))
        patch = noted.get(f"patch.webhook.admission.k8s.io/{call.decode()}", "")
        for pointer in re.findall(r'"(?:path|from)": ?"([^"]*)"', str(patch)) or [""]:
            yield name[1] if name else call.decode(), _parse_pointer(pointer)


def _find_first_loss(path: Path, wanted: Any, value: Any, is_real: LossFilter) -> Difference | None:
    if isinstance(wanted, dict):
        if not isinstance(value, dict | None):
            return None
        for key, part in wanted.items():
            stored = value.get(key) if value else None
            if part == stored or _SET_BY_SERVERS.fullmatch(key):
                continue
            if loss := _find_first_loss((*path, key), part, stored, is_real):
                return loss
        return None
    if isinstance(wanted, list):
        is_lost = isinstance(value, list | None) and not all(_has_item(path, item, value or [], is_real) for item in wanted)
        is_lost = is_lost and not _repeats_key(wanted)
    else:
        is_lost = wanted != value and bool(wanted or value) and not _is_normalised(wanted, value)
    if not is_lost or may_be_same(path, wanted, value):
        return None
    loss = Difference(path, wanted, value)
    return _narrow(loss, is_real) if is_real(loss) else None


def _narrow(loss: Difference, is_real: LossFilter) -> Difference:
    """Return the field of a named item in which two lists differ, or else the whole loss."""
    if isinstance(loss.first, list) and isinstance(loss.second, list):
        for wanted, (index, item) in product(loss.first, enumerate(loss.second)):
            is_same = at(wanted, "name") and at(wanted, "name") == at(item, "name")
            if is_same and (inner := _find_first_loss((*loss.path, index), wanted, item, is_real)):
                return inner
    return loss


def _repeats_key(items: list[Any]) -> bool:
    """Whether items share a merge key, such as one port with two protocols. A strategic merge patch keeps only one of them."""
    keys = [item.get("containerPort") or item.get("port") or item.get("name") or item for item in items if type(item) is dict]
    return any(keys.count(key) > 1 for key in keys)


def _has_item(path: Path, wanted: Any, items: list[Any], is_real: LossFilter) -> bool:
    if wanted is None or wanted in items:
        return True
    if not isinstance(wanted, dict):
        return any(_find_first_loss(path, wanted, item, is_real) is None for item in items)
    for item in items:  # most items have only gained fields, which is fast to find
        if type(item) is dict and wanted.items() <= item.items():
            return True
    is_present = any(_find_first_loss((*path, 0), wanted, item, is_real) is None for item in items)
    if wanted.get("$patch") == "delete":
        return not is_present
    return is_present or "$patch" in wanted


def _is_normalised(wanted: Any, value: Any) -> bool:
    """Whether a stored value is only the normal form of the sent one.

    Servers write times in UTC and whole seconds, and quantities in a canonical form, rounded up to thousandths.
    """
    if not isinstance(value, str) or wanted is None or value[:1].isalpha():
        return False
    if (seconds := measure_seconds_between(wanted, value)) is not None:
        return abs(seconds) < 1
    try:
        return 0 <= parse_amount(value) - parse_amount(wanted) < Fraction(1, 1000)
    except msgspec.ValidationError:
        return False
