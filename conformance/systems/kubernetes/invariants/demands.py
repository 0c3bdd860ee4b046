"""The demands of an invariant: that it selects something, and that so does each namespace, kind and application that it names.

A *guard* is an invariant about built-in kinds of which the manifests have no object yet. It demands nothing of them. A custom
kind has no schema that could tell a misspelt name from an absent one, so it must have objects.
"""

import fnmatch
from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.place import Place
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.invariants.invariant import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.kinds import has_kind, is_modelled
from kubeproof.conformance.systems.kubernetes.invariants.presence import collect_kinds, has_subject
from kubeproof.conformance.systems.kubernetes.invariants.static import covers, is_named
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.strategy import Kind

CORRECT = "correct it, or remove it"


def make_demand(invariant: Invariant, part: str = "", problem: str = "", fix: str = CORRECT) -> Demand:
    """Return the demand of an invariant, or of a part of it such as "namespace shop"."""
    name = f"{invariant.name}: {part}" if part else invariant.name
    place = Place("", invariant.file, invariant.line) if invariant.line else None
    return Demand(DemandKind.INVARIANT, name, problem, fix, place)


def account_for_objects(invariants: Iterable[Invariant], objects: Sequence[Json], namespaces: Iterable[str] = ()) -> Account:
    """Return what the objects of an application, and those in some further namespaces, do for its invariants.

    Its `checked` are the invariants that are no guards, since it has objects of their kinds.
    """
    account = Account()
    searched = collect_kinds(filter(is_modelled, objects))
    present = {*namespaces, *[value["metadata"].get("namespace") or "" for value in objects]} - {""}
    for invariant in invariants:
        kinds = invariant.subjects or invariant.kinds
        if has_subject(invariant, searched) or any(has_kind(value, kind) for kind in kinds for value in objects):
            account.checked.append(invariant.name)
        parts = [f"namespace {pattern}" for pattern in invariant.namespaces if fnmatch.filter(present, pattern)]
        parts += [f"kind {kind.name}" for kind in _list_custom(invariant) if any(has_kind(value, kind) for value in objects)]
        if covers(invariant, objects):
            parts.append("selection")
        account.used.update(make_demand(invariant, part) for part in parts)
    return account


def _list_custom(invariant: Invariant) -> list[Kind]:
    return [kind for kind in invariant.written_kinds if not kind.version]


def account_for_applications(invariants: Iterable[Invariant], applications: Sequence[Application]) -> Account:
    """Return the demands of `applications`. One that is misspelt would turn its invariant off."""
    account = Account()
    for invariant in invariants:
        for pattern in invariant.applications:
            hint = suggest_similar(pattern, [application.name for application in applications])
            problem = f"the invariant {invariant.name} names the application {pattern!r}, but there is none{hint}"
            demand = make_demand(invariant, f"application {pattern}", problem, "name it as the results do, or remove it")
            account.demands.append(demand)
            if any(is_named(application, pattern, invariant) for application in applications):
                account.used.add(demand)
    return account


def list_object_demands(invariant: Invariant, *, is_guard: bool) -> Iterator[Demand]:
    """Yield the demands that `account_for_objects` meets, the most specific first."""
    subject = f"the invariant {invariant.name}"
    for kind in _list_custom(invariant):
        yield make_demand(invariant, f"kind {kind.name}", f"{subject} reads the kind {kind.name}, but no object has it")
    if is_guard:
        return
    for pattern in invariant.namespaces:
        yield make_demand(invariant, f"namespace {pattern}", f"{subject} names the namespace {pattern}, but no object is in it")
    if invariant.namespaces or invariant.selector:
        keys = [key for key, value in (("`namespaces`", invariant.namespaces), ("`objectSelector`", invariant.selector)) if value]
        problem = f"{subject} selects nothing, since no object of its kinds matches its {' and its '.join(keys)}"
        yield make_demand(invariant, "selection", problem)
