"""Finds what an object lacks of the body of a write.

Servers fill in defaults, prune unknown fields and omit empty ones, so a field that is absent is usually no loss. An audit event
does not tell a merge patch from a strategic one, so an item of a list may be at any position.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from fractions import Fraction
from typing import Any

import msgspec
from msgspec import Raw

from kubeproof.conformance.systems.kubernetes.logs.clocks import seconds_between
from kubeproof.conformance.systems.kubernetes.logs.content import Difference, Path
from kubeproof.conformance.systems.kubernetes.objects.fields import amount

_METADATA = ("labels", "annotations", "finalizers", "ownerReferences")
_TEMPLATE = ("spec.template.metadata.labels", "spec.template.metadata.annotations")
_STORED = {
    "configmaps": ("data",),
    "deployments": ("spec.paused", *_TEMPLATE),
    "nodes": ("spec.unschedulable", "spec.taints"),
    **dict.fromkeys(("daemonsets", "replicasets", "statefulsets"), _TEMPLATE),
    **dict.fromkeys(("cronjobs", "jobs"), ("spec.suspend",)),
}
_SET_BY_SERVERS = re.compile(
    r"\$.*|autoscaling\.alpha\..*|deprecated\.daemonset\..*|kubernetes\.io/metadata\.name|imagePullPolicy|serviceAccount|subsets"
    r"|terminationGracePeriodSeconds|tolerations|qosClass|podIPs?|clusterIPs?|ipFamil.*|lastPhaseTransitionTime"
)
"""The directives of strategic merge patches, and the fields that kube-apiserver or its admission plugins may overwrite."""
_REWRITTEN = frozenset({"certificatesigningrequests", "namespaces", "secrets"})
"""Servers overwrite more of these than their metadata."""
_MUTATED = re.compile(rb'mutation\.webhook\.admission\.k8s\.io/(\w+)": ?"(?:[^"\\]|\\.)*mutated\\": ?true')
_fields = msgspec.json.Decoder(dict[str, Raw] | list[dict[str, Any]] | None).decode


def find_loss(sent: bytes, content: bytes, resource: str, subresource: str, annotations: bytes = b"") -> Difference | None:
    """The first field that an accepted write has sent, that its object does not have, and that no webhook has changed."""
    parts = list(_parts(sent, content, subresource))
    if not parts:
        return None
    mutated = list(_mutated_paths(annotations))

    def counts(loss: Difference) -> bool:
        if any(_overlap(loss.path, path) for path in mutated) or (resource in _REWRITTEN and loss.path[0] != "metadata"):
            return False
        if loss.first is None and (isinstance(loss.second, dict) or b'"kind"' in sent):
            return False  # an emptied map may get defaults, and a null in an applied object leaves the values of other owners
        is_defaulted = loss.first in (None, "") or (repr(loss.first) == "0" and loss.path[-1] != "replicas")
        return is_stored(resource, loss) or not (loss.second is None or is_defaulted)

    stored = msgspec.json.decode(content)
    return next((loss for part in parts for loss in _losses((), part, stored, counts)), None)


def has_effect_of(content: bytes, sent: bytes, subresource: str) -> bool:
    """Whether an object has every field that a write has sent."""
    stored = msgspec.json.decode(content)
    return not any(any(_losses((), part, stored, bool)) for part in _parts(sent, content, subresource))


def is_mutated(annotations: bytes) -> bool:
    """Whether the annotations of an audit event say that a webhook has changed the object."""
    return bool(_MUTATED.search(annotations))


def is_stored(resource: str, difference: Difference) -> bool:
    """Whether servers neither default nor prune a field, so that its absence means something."""
    return difference.field.startswith(("metadata.", *_STORED.get(resource, ())))


def _parts(sent: bytes, content: bytes, subresource: str) -> Iterator[Any]:
    """A body as merge patches. Most parts return byte for byte, which is much faster to find than to decode them."""
    try:
        body = _fields(sent) or {}
        if isinstance(body, list):
            yield from _operations(body, subresource)
            return
        for name, raw in body.items():
            if name == "metadata" and not subresource and isinstance(metadata := _fields(raw), dict):
                for key in _METADATA:
                    if key in metadata and content.find(b'"%b":%b' % (key.encode(), metadata[key])) < 0:
                        yield {name: {key: msgspec.json.decode(metadata[key])}}
            elif _is_written(name, subresource) and content.find(b'"%b":%b' % (name.encode(), raw)) < 0:
                yield {name: msgspec.json.decode(raw)}
    except msgspec.ValidationError:  # a rejected write may have any body
        return


def _is_written(name: str, subresource: str) -> bool:
    """Only the subresource writes the status, and it writes nothing else."""
    return name == "status" if subresource == "status" else name not in ("kind", "apiVersion", "metadata", "status")


def _operations(operations: list[dict[str, Any]], subresource: str) -> Iterator[Any]:
    """The steps of a JSON patch that no later one overwrites."""
    changes = [each for each in operations if each.get("op") != "test"]
    for number, operation in enumerate(changes, 1):
        path, value = _path_of(operation.get("path")), operation.get("value")
        later = [_path_of(each[key]) for each in changes[number:] for key in ("path", "from") if key in each]
        if (
            len(path) < 2
            or operation.get("op") not in ("add", "replace", "remove")
            or any(_overlap(path, each) for each in later)
        ):
            continue
        if _is_written(str(path[0]), subresource) or (path[0] == "metadata" and path[1] in _METADATA and not subresource):
            for key in reversed(path):
                value = [value] if isinstance(key, int) else {key: value}
            yield value


def _path_of(pointer: object) -> Path:
    keys = [key.replace("~1", "/").replace("~0", "~") for key in str(pointer).split("/")[1:]]
    return tuple(0 if key.isdecimal() or key == "-" else key for key in keys)


def _overlap(one: Path, other: Path) -> bool:
    """Whether a field may be a part of the other one. Items of a list may have moved."""
    return all(first == second or isinstance(first, int) for first, second in zip(one, other, strict=False))


def _mutated_paths(annotations: bytes) -> Iterator[Path]:
    """What webhooks have changed: anything, unless their patch is logged (Kubernetes, "Dynamic admission control")."""
    for call in _MUTATED.findall(annotations):
        patch = msgspec.json.decode(annotations).get(f"patch.webhook.admission.k8s.io/{call.decode()}", "")
        yield from map(_path_of, re.findall(r'"(?:path|from)": ?"([^"]*)"', str(patch)) or [""])


def _losses(path: Path, wanted: Any, value: Any, counts: Callable[[Difference], bool]) -> Iterator[Difference]:
    if wanted == value:
        return
    if isinstance(wanted, dict):
        for key, part in wanted.items():
            if isinstance(value, dict | None) and not _SET_BY_SERVERS.fullmatch(key):
                yield from _losses((*path, key), part, (value or {}).get(key), counts)
    elif isinstance(wanted, list):
        if isinstance(value, list | None) and not all(_has_item(path, each, value or [], counts) for each in _distinct(wanted)):
            yield from filter(counts, [Difference(path, wanted, value)])
    elif (wanted or value) and counts(loss := Difference(path, wanted, value)) and not _is_normalised(wanted, value):
        yield loss


def _distinct(items: list[Any]) -> list[Any]:
    """A strategic merge patch keeps only one of the items that have the same key, such as a port with two protocols."""
    keys = [
        repr(each.get("containerPort") or each.get("port") or each.get("name") or each) for each in items if type(each) is dict
    ]
    return [each for each in items if each is not None] if len(set(keys)) == len(keys) else []


def _has_item(path: Path, wanted: Any, items: list[Any], counts: Callable[[Difference], bool]) -> bool:
    directive = wanted.get("$patch") if isinstance(wanted, dict) else None
    is_present = any(not any(_losses((*path, 0), wanted, item, counts)) for item in items)
    return not is_present if directive == "delete" else is_present or directive is not None


def _is_normalised(wanted: Any, value: Any) -> bool:
    """Servers write times in UTC and whole seconds, and quantities in a canonical form, rounded up to thousandths."""
    if (seconds := seconds_between(wanted, value)) is not None:
        return abs(seconds) < 1
    try:
        return isinstance(value, str) and 0 <= amount(value) - amount(wanted) < Fraction(1, 1000)
    except msgspec.ValidationError:
        return False
