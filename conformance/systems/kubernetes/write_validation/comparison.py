"""Compares a logged write with a write of the reference, field by field, for syncs.py.

Two writes are equal if they have the same effect. So this ignores what an API server ignores, such as the spec in a write of the
status, and applies patches and defaults first. It also ignores what no two runs share: times, messages, and the order of sets.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.objects.effects import UnknownEffect
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.masks import may_be_same
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Difference
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.effects import apply_patch
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.versions import ANY_REVISION
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.quantities import InvalidQuantity, parse
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.client.requests import DEPLOYMENTS, Object

IGNORED = frozenset({"managedFields", "message", "endpoints.kubernetes.io/last-change-trigger-time"})
SET_BY_SERVERS = ("namespace", "generation", "creationTimestamp")
SETS = frozenset(
    {
        "conditions",
        "endpoints",
        "subsets",
        "addresses",
        "notReadyAddresses",
        "ports",
        "succeeded",
        "failed",
        "volumes",
        "volumesAttached",
    }
)
"""The lists that controllers fill in the order of a map or of their cache."""
TIE_BREAKERS = {"endpoints": ("addresses", "hostname"), "ports": ("protocol", "appProtocol")}
"""What orders the items of a set that have the same name, as those of mirrored Endpoints may."""
POINTERS = frozenset({"gracePeriodSeconds", "terminationGracePeriodSeconds", "runAsUser", "automountServiceAccountToken"})
"""Fields whose zero value differs from their absence. Encoders may omit that of any other."""
MINOR = frozenset({"annotations", "reason", "hints", "preconditions", "propagationPolicy", "terminatingReplicas", "startTime"})
"""A difference only in these proves no violation: they describe, or depend on feature gates or on objects that logs omit."""
_MAP = dict, type(None)
_LIST = list, type(None)
"""An absent map or list equals an empty one."""
_TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d")
_STRATEGIES = {
    kind.plural: kind.strategy for kind in KINDS if kind.name in ("Pod", "Job", "PersistentVolumeClaim", "PersistentVolume")
}
"""The kinds that controllers create from templates, which lack some defaults of a whole object."""


def decode_body(request: Request) -> Any:
    """Return the body of a request of the reference as an audit log would have it: a new object has its defaults."""
    body = msgspec.json.decode(request.body or b"{}")
    plural = request.path.rpartition("/")[2]
    if request.method == "POST" and plural in _STRATEGIES:
        body.setdefault("status", {})
        _STRATEGIES[plural].default(body)
        if plural == "jobs" and not body["metadata"].get("labels"):
            body["metadata"]["labels"] = body["spec"]["template"].get("metadata", {}).get("labels")
    return body


def compare_write(call: Call, wanted: Any, store: Store, ignored: frozenset[str]) -> Iterator[Difference]:
    """Yield the fields in which a call differs from the body that the reference sends to the same path."""
    logged = call.body
    if logged == wanted or (logged is None and call.method == "DELETE"):
        return
    if logged is None:
        logged = wanted | {"metadata": wanted["metadata"] | {"name": call.key.name}}
    if call.method != "PATCH":
        logged = _select_effective(call, logged)
        wanted = _select_effective(call, wanted)
    elif old := _find_patched(call, store):
        with suppress(UnknownEffect):
            logged, wanted = apply_patch(old, logged), apply_patch(old, wanted)
    yield from _compare((), logged, wanted, IGNORED | ignored)


def compare_values(recorded: Object, wanted: Object) -> Iterator[Difference]:
    """Yield the fields in which an object differs from that of the reference."""
    return _compare((), recorded, wanted, IGNORED)


def _find_patched(patch: Call, store: Store) -> Object | None:
    """Return the object of a patch, or its last state if it was removed before the patch arrived."""
    if stored := store.find_value(patch.resource, patch.key, patch.began):
        return stored
    recent = store.list_recent(patch.resource, patch.key, patch.began - store.settings.longest_lag_s, patch.began)
    return next((version.value for version in recent if version.value), None)


def compare_stored(call: Call, store: Store) -> tuple[Difference, ...] | None:
    """Return the fields that an update changes in its object, or None if that is unknown."""
    for version in store.list_recent(call.resource, call.key, call.began - store.settings.lag_s, call.began):
        if version.value and version.low <= call.base <= version.high and not version.lack:
            return (*compare_write(call, version.value, store, frozenset()),)
    return None


def changes_nothing(call: Call, store: Store) -> bool:
    """Whether an update has sent what it had read, and has made no new version."""
    is_idle = not call.is_accepted or call.base == read_revision(call.response)
    return call.method == "PUT" and is_idle and compare_stored(call, store) == ()


def matters(difference: Difference) -> bool:
    """Whether a difference is in something that has consequences, such as a spec, an endpoint, a count or a condition."""
    return MINOR.isdisjoint(difference.path)


def is_volatile(difference: Difference) -> bool:
    """Whether a difference is in something that follows the states of pods: a status, a size, or who is an endpoint."""
    is_member = difference.path[-2:-1] in (("endpoints",), ("addresses",), ("notReadyAddresses",))
    return is_member or not {"status", "conditions", "replicas", "resourceVersion"}.isdisjoint(difference.path)


def _select_effective(call: Call, body: Object) -> Object:
    metadata = body.get("metadata") or {}
    if call.subresource == "status":
        names = ("resourceVersion", "annotations") if call.resource == DEPLOYMENTS else ("resourceVersion",)
        return {"metadata": {name: metadata.get(name) for name in names}, "status": body.get("status")}
    return body | {"kind": None, "apiVersion": None, "status": None, "metadata": metadata | dict.fromkeys(SET_BY_SERVERS)}


def _compare(path: tuple[str, ...], logged: Any, wanted: Any, ignored: frozenset[str]) -> Iterator[Difference]:
    field = path[-1] if path else ""
    if isinstance(logged, _MAP) and isinstance(wanted, _MAP):
        logged = logged or {}
        wanted = wanted or {}
        for name in logged | wanted:
            if logged.get(name) != wanted.get(name) and name not in ignored:
                yield from _compare((*path, name), logged.get(name), wanted.get(name), ignored)
    elif isinstance(logged, _LIST) and isinstance(wanted, _LIST):
        logged = name_items(field, logged or [])
        wanted = name_items(field, wanted or [])
        for name in logged | wanted:
            if name not in logged or name not in wanted:
                yield Difference((*path, name), logged.get(name), wanted.get(name))
            elif logged[name] != wanted[name]:
                yield from _compare((*path, name), logged[name], wanted[name], ignored)
    elif not (_is_equivalent(field, logged, wanted) or _is_same_usage(path, logged, wanted) or may_be_same(path, logged, wanted)):
        yield Difference(path, logged, wanted)


def _is_equivalent(field: str, logged: Any, wanted: Any) -> bool:
    if field == "resourceVersion" and wanted == ANY_REVISION:
        return True
    if isinstance(logged, str) and isinstance(wanted, str):
        return bool(_TIME.match(logged) and _TIME.match(wanted))
    return not logged and not wanted and field not in POINTERS


def _is_same_usage(path: tuple[str, ...], logged: Any, wanted: Any) -> bool:
    """Whether a quota's sums are equal. A sum has the notation of its first term, and a cache lists pods in any order."""
    if path[:2] == ("status", "used"):
        with suppress(InvalidQuantity):
            return parse(logged).nanos == parse(wanted).nanos
    return False


def name_items(field: str, items: list[Any]) -> dict[str, Any]:
    """Return the items of a list by their part of a path: `[0]`, or in a set something like `[Ready]`."""
    if field in TIE_BREAKERS:
        items = sorted(items, key=lambda item: [str(at(item, name)) for name in TIE_BREAKERS[field]])
    named = {}
    for index, item in enumerate(items):
        name = f"[{_identify(item) if field in SETS else index}]"
        while name in named:
            name += "'"
        named[name] = item
    return named


def _identify(item: Any) -> str:
    if not isinstance(item, dict):
        return str(item)
    if "targetRef" in item:
        return _identify(item["targetRef"])
    for name in ("type", "ip", "name"):
        if item.get(name):
            return f"{item[name]}:{item['port']}" if "port" in item else str(item[name])
    return ",".join(sorted(map(_identify, item.get("ports") or item.get("addresses") or ()))) or str(item.get("port", ""))
