"""Compares a run with the assumptions of a design's proof (models/typed_store/assumptions.py).

`CHECKS` has a row for each assumption, which says how a run is checked for it, or why no run can show it. A test fails for an
assumption without a row, and so does the check of any design that has it.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from kubeproof.conformance.designs.checker.mapping import may_declare
from kubeproof.conformance.designs.checker.past import Past
from kubeproof.conformance.designs.checker.run import RealVersion, RealWrite, compare
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.typed_store import assumptions, favours
from kubeproof.models.typed_store.convergence import assumptions as fairness
from kubeproof.models.typed_store.decisions import Verb
from kubeproof.models.typed_store.outline import Outline


class Change(NamedTuple):
    """A version that is about to be added to the `past`, with the `write` that has made it, if the run has that."""

    outline: Outline
    past: Past
    version: RealVersion
    write: RealWrite | None = None
    is_undeclared: bool = False
    """Whether another client has made a write that the design does not allow it."""
    is_overtaken: bool = False
    """Whether the result of a live read was outdated when the operator's write was applied."""


@dataclass(frozen=True)
class Check:
    """How a run is compared with one assumption."""

    list_breaches: Callable[[Change], Iterator[str]] = lambda _change: iter(())
    """Yields a sentence for each way in which a change breaks it."""
    blind_spot: str = ""
    """What no run shows of it. Each result names this."""


def _check_writes(change: Change) -> Iterator[str]:
    version = change.version
    write = change.write
    if change.is_undeclared:
        yield f"{write}, which the design does not allow other clients"
    if version.foreign_finalizers and change.outline.list_deleters(version.kind) and not version.is_absent:
        yield f"{version} has the finalizer {version.foreign_finalizers[0]}, which the design does not declare"
    # The API server stores the end of a pod's grace period just before it removes the pod.
    if version.is_removed is True and version.is_present is True and not version.kind.grace:
        yield f"{version} is still stored after its deletion, although it has no finalizer of the design"
    if change.past.misnames_owner(version):
        yield f"the owner reference of {version} has another name than the object with its UID"
    if "delete" not in version.kind.users and (owner := _find_further_owner(version, change.outline)):
        yield f"{version} has an owner reference to {owner}, which the design does not declare"
    if write and write.request.verb in ("update", "patch") and _skips_finalizer(write):
        yield f"{version} stops to match the selector of its kind, although it has a finalizer"


def _find_further_owner(version: RealVersion, outline: Outline) -> str | None:
    """Return the name of an owner that is neither the declared one, nor in a field whose kind is never deleted."""
    lasting = {kind.uid_type for kind in outline.kinds if not outline.list_deleters(kind)}
    known = [version.values[name] for name, field in version.kind.fields.items() if name == "owner" or field.type in lasting]
    return next((name for uid, name in version.owners if not any(compare(uid, each) for each in known)), None)


def _check_propagation(change: Change) -> Iterator[str]:
    if change.write and (policy := find_undeclared_propagation(change.write, change.outline)):
        yield f"{change.write} with the propagation policy {policy}"


def find_undeclared_propagation(write: RealWrite, outline: Outline) -> str | None:
    """Return the policy with which an owner is deleted, unless it is the background, or the design has its finalizer."""
    kind = write.new.kind
    if write.verb is not Verb.DELETE or not any(each.owner is kind and not each.is_external for each in outline.kinds):
        return None
    call = write.request.call
    for policy, finalizer in ("Foreground", "foregroundDeletion"), ("Orphan", "orphan"):
        is_requested = call is not None and call.propagation == policy
        if finalizer in write.new.foreign_finalizers or (is_requested and not may_declare(kind, finalizer)):
            return policy
    return None


def _check_removal(change: Change) -> Iterator[str]:
    if change.write and change.write.request.verb.startswith("delete") and _skips_finalizer(change.write):
        yield f"{change.write}, and the API server removes it although it has a finalizer"


def _skips_finalizer(write: RealWrite) -> bool:
    if write.verb is not Verb.DELETE or write.old is None or not write.new.is_absent:
        return False
    return any(write.old.values[field.name] is True for field in write.new.kind.declared_finalizers)


def _check_fence(change: Change) -> Iterator[str]:
    if change.is_overtaken:
        yield f"{change.write} after another write has changed the result of its live read"


def _check_namespace(change: Change) -> Iterator[str]:
    version = change.version
    if not version.namespace or "namespace" in version.kind.fields:
        return
    for kind, namespaces in change.past.namespaces.items():
        if other := min(namespaces - {version.namespace}, default=None):
            yield f"{version} is not declared as `namespaced`, but {kind.label} has objects in the namespace {other}"


_PART_OF_EACH_STEP = Check()
"""steps.py rejects a write that breaks the assumption."""
_ONLY_IF_NEEDED = Check()
"""Only `prove` can tell whether a proof needs this default, and it then says what the design must declare."""

CHECKS: dict[Hypothesis, Check] = {
    assumptions.BACKGROUND_DELETION: Check(_check_propagation),
    assumptions.ONE_NAMESPACE: Check(_check_namespace),
    assumptions.DECLARED_WRITES: Check(_check_writes),
    assumptions.ATOMIC_REMOVALS: Check(
        _check_removal, blind_spot="a run shows an overtaken removal only if that removes an object with a finalizer"
    ),
    assumptions.NEW_NAMES: _PART_OF_EACH_STEP,
    assumptions.TESTED_UIDS: _PART_OF_EACH_STEP,
    assumptions.SAME_SETTINGS: Check(blind_spot="the API server does not see the operator's environment variables and files"),
    assumptions.FENCED_READS: Check(_check_fence),
    fairness.CALM_END: Check(blind_spot="a finite run does not show that users and faults stop"),
    fairness.FAIR_DECISIONS: Check(blind_spot="an omitted decision shows only if a goal stays false in a test"),
    fairness.ENDED_GRACE_PERIODS: Check(blind_spot="a finite run does not show that a terminating pod stays"),
    fairness.NOTICED_CHANGES: Check(blind_spot="the design declares no watches to compare"),
    # watches.py checks that they are opened.
    fairness.DECLARED_WATCHES: Check(blind_spot="the API server does not see what the operator does with an event"),
    favours.REQUEUED_WRITES: _ONLY_IF_NEEDED,
    favours.MAPPED_EVENTS: _ONLY_IF_NEEDED,
    favours.RECONCILED_AT_START: _ONLY_IF_NEEDED,
    favours.POLLED_RESOURCES: _ONLY_IF_NEEDED,
    favours.EXEMPT_COLLECTOR: _ONLY_IF_NEEDED,
    favours.VALID_OWNERS: _ONLY_IF_NEEDED,
    favours.ATOMIC_ADMISSION: _ONLY_IF_NEEDED,
    favours.IMMUTABLE_FIELDS: _ONLY_IF_NEEDED,
    favours.UNDELETED_OBJECTS: _ONLY_IF_NEEDED,
    favours.UNSET_FIELDS: _ONLY_IF_NEEDED,
}
"""If one change breaks several assumptions, the result names the first."""


def select_checks(outline: Outline, recorded: Iterable[Hypothesis]) -> dict[Hypothesis, Check]:
    """Return the checks of all that a proof of a design may assume, including the assumptions under which it was `recorded`."""
    has_removals = any(map(outline.list_deleters, outline.kinds))
    assumed = [*assumptions.list_assumptions(outline, survives_overtaking=not has_removals)]
    by_name = {each.name: each for each in CHECKS}  # The sentence of a recorded assumption also lists the settings.
    assumed += [by_name[each.name] for each in recorded]
    if outline.goals:
        assumed += fairness.list_fairness(outline)
    return {each: CHECKS[each] for each in sorted(assumed, key=[*CHECKS].index)}
