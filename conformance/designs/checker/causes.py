"""Ties the breach of a property to the fault that has caused it. Only a cause that a hazard names excuses it."""

from collections.abc import Iterable

from kubeproof.conformance.designs.checker.past import Past
from kubeproof.conformance.designs.checker.properties import PropertyMonitor
from kubeproof.conformance.designs.checker.run import RealVersion
from kubeproof.conformance.designs.checker.search import Bindings
from kubeproof.conformance.designs.checker.tally import StaleWrite, Violation
from kubeproof.conformance.run.results.findings import ALL_RELEASES, Excuse
from kubeproof.models.typed_store import Design
from kubeproof.models.typed_store.decisions import FaultClass, Property
from kubeproof.models.typed_store.terms import Attribute, walk


def is_hazard(design: Design, violation: Violation, faults: Iterable[str]) -> bool:
    """Return whether the design declares a violation for the classes of the `faults` that have preceded it."""
    hazard = design.hazards.get(violation.property)
    named = {*hazard.when.intersection(faults)} if hazard else set()
    # Only a goal can be missed through a stale cache without a write on outdated knowledge.
    if violation.stale_write is None and violation.property not in design.goals:
        named.discard(FaultClass.STALE_CACHE)
    return bool(named)


def make_excuse(hazard: str, cause: str) -> Excuse[object]:
    """Return the excuse of a declared hazard. Its caller must have tied the finding to a fault."""
    return Excuse(hazard, cause, (hazard,), ALL_RELEASES, _is_tied)


def _is_tied(_finding: object, _run: object) -> bool:
    return True


class Causes:
    """What the faults of one run have left behind."""

    def __init__(self) -> None:
        self.stale: dict[RealVersion, StaleWrite] = {}
        """The writes that may cause a hazard, by the versions that they have made."""
        self._excused: dict[str, list[Bindings]] = {}
        """By invariant, the objects for which such a write has made it false, as long as it stays so."""

    def copy(self) -> Causes:
        """Return an independent copy."""
        other = Causes()
        other.stale = dict(self.stale)
        other._excused = dict(self._excused)
        return other

    def find(self, declared: Property, bindings: Bindings, latest: RealVersion | None, past: Past) -> StaleWrite | None:
        """Return the stale write that violates a property, or an earlier one that has left its mark on an invariant's objects."""
        if latest is not None and latest in self.stale:
            return self.stale[latest]
        if declared.trigger:
            return None
        read = {(part.version.kind, part.field.name) for part in walk(declared.condition) if isinstance(part, Attribute)}
        objects = {(each.kind, each.values["uid"]): each for each in bindings.values() if isinstance(each, RealVersion)}
        for made, stale_write in self.stale.items():
            if present := objects.get((made.kind, made.values["uid"])):
                write, _ = past.own_writes[made]
                changed = write.list_changed() if write.old else made.values
                if any((made.kind, name) in read and present.values[name] == made.values[name] for name in changed):
                    return stale_write
        return None

    def follow_breaches(self, monitor: PropertyMonitor, latest: RealVersion, past: Past) -> list[Bindings]:
        """Return the breaches of a hazard that begin with the `latest` version, up to the first one without a cause.

        One that lasts is not found again, since a later write is not to blame for it, and since it would hide the others.
        """
        name = monitor.declared.name
        updated = (monitor.update_objects(breach, latest) for breach in self._excused.get(name, ()))
        excused = self._excused[name] = [breach for breach in updated if monitor.may_be_false(breach, past)]
        begun = []
        while (breach := monitor.check_state(latest, past, excused)) is not None:
            begun.append(breach)
            if self.find(monitor.declared, breach, latest, past) is None:
                break
            excused.append(breach)
        return begun
