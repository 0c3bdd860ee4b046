"""Permitted changes of existing pods (kubernetes, ValidatePodUpdate, ValidatePodResize and others)."""

from collections.abc import Iterator, Sequence

from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value
from kubeproof.impl.apiserver.strategy import Object

UPDATABLE = (
    "`spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,"
    "`spec.tolerations` (only additions to existing tolerations),"
    "`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)"
)


def problems(spec: Object, old: Object) -> Iterator[Cause]:
    """Problems with the change of a specification."""
    for name in ("containers", "initContainers"):
        if len(spec.get(name) or ()) != len(old.get(name) or ()):
            yield forbidden_field(f"spec.{name}", "pod updates may not add or remove containers")
            return
    deadline, before = spec.get("activeDeadlineSeconds"), old.get("activeDeadlineSeconds")
    if before is not None and (deadline is None or deadline > before):
        message = "must be less than or equal to previous value, and not be removed"
        yield invalid_value("spec.activeDeadlineSeconds", deadline, message)
        if deadline is not None:
            return
    yield from _tolerations(spec.get("tolerations") or (), old.get("tolerations") or ())
    gates = [gate.get("name") for gate in old.get("schedulingGates") or ()]
    for number, gate in enumerate(spec.get("schedulingGates") or ()):
        if gate.get("name") not in gates:
            message = f"only deletion is allowed, but found new scheduling gate '{gate.get('name')}'"
            yield forbidden_field(f"spec.schedulingGates[{number}].name", message)
    is_free = dict.fromkeys(("activeDeadlineSeconds", "tolerations", "schedulingGates"))
    if gates:
        yield from _node_choice(spec, old)
        is_free["nodeSelector"] = None
    if _fixed(spec, is_free, has_gates=bool(gates)) != _fixed(old, is_free, has_gates=bool(gates)):
        yield forbidden_field("spec", f"pod updates may not change fields other than {UPDATABLE}")


def _fixed(spec: Object, is_free: Object, *, has_gates: bool) -> Object:
    """The part of a specification that no update changes."""
    fixed = {name: value for name, value in spec.items() if name not in is_free and _is_set(name, value)}
    for name in ("containers", "initContainers"):
        fixed[name] = [container | {"image": None} for container in spec.get(name) or ()]
    if has_gates:
        others = {name: each for name, each in (spec.get("affinity") or {}).items() if name != "nodeAffinity"}
        fixed = {name: value for name, value in fixed.items() if name != "affinity"} | ({"affinity": others} if others else {})
    return fixed


def _is_set(name: str, value: object) -> bool:
    """Return whether a field differs from an absent one. An empty list or map does not, but an empty structure does."""
    return value not in (None, []) and (value != {} or name not in ("nodeSelector", "overhead"))


def _tolerations(tolerations: Sequence[Object], old: Sequence[Object]) -> Iterator[Cause]:
    """Those that were there stay, for as long as the update says."""
    present = [toleration | {"tolerationSeconds": None} for toleration in tolerations]
    if any(toleration | {"tolerationSeconds": None} not in present for toleration in old):
        yield forbidden_field("spec.tolerations", "existing toleration can not be modified except its tolerationSeconds")


def _node_choice(spec: Object, old: Object) -> Iterator[Cause]:
    """While a pod has scheduling gates, its choice of nodes may become narrower."""
    selector, before = spec.get("nodeSelector") or {}, old.get("nodeSelector") or {}
    if not before.items() <= selector.items():
        message = "only additions to spec.nodeSelector are allowed (no mutations or deletions)"
        yield invalid_value("spec.nodeSelector", selector, message)
    path = "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms"
    terms, known = _terms(spec), _terms(old)
    if known and len(terms) != len(known):
        yield invalid_value(path, terms, "no additions/deletions to non-empty NodeSelectorTerms list are allowed")
        return
    for number, (term, other) in enumerate(zip(terms, known, strict=False)):
        if not _has_only_additions(term, other):
            yield invalid_value(f"{path}[{number}]", term, "only additions are allowed (no mutations or deletions)")


def _has_only_additions(term: Object, old: Object) -> bool:
    parts = [(term.get(name) or [], old.get(name) or []) for name in ("matchExpressions", "matchFields")]
    if not any(before for _, before in parts):
        return not any(now for now, _ in parts)
    return all(now[: len(before)] == before for now, before in parts)


def _terms(spec: Object) -> list[Object]:
    affinity = (spec.get("affinity") or {}).get("nodeAffinity") or {}
    return (affinity.get("requiredDuringSchedulingIgnoredDuringExecution") or {}).get("nodeSelectorTerms") or []


# ---- ephemeral containers


def ephemeral_problems(spec: Object, old: Object) -> Iterator[Cause]:
    """Problems with the change of ephemeral containers: they are there to stay."""
    present = {container.get("name"): container for container in spec.get("ephemeralContainers") or ()}
    for container in old.get("ephemeralContainers") or ():
        if present.get(container["name"]) != container:
            message = f"existing ephemeral containers {container['name']!r} may not be removed or changed"
            yield forbidden_field("spec.ephemeralContainers", message)
