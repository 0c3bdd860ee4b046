"""Evaluates the properties of a design on a real run.

If the run follows a proven design, they hold anyway. But the design may be unproven, or have a counterexample that a user wants
to reproduce on the real program. A violation is a match for the negated condition, so the same search finds it.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import partial

from kubeproof.conformance.designs.checker.past import Past, tolerate_all, tolerate_nothing
from kubeproof.conformance.designs.checker.run import RealVersion, RealWrite, Truth
from kubeproof.conformance.designs.checker.search import (
    Bindings,
    Condition,
    find_match,
    split_conjuncts,
)
from kubeproof.models.logic.formulas import Formula, Not
from kubeproof.models.typed_store import Kind
from kubeproof.models.typed_store.decisions import Actor, Property
from kubeproof.models.typed_store.terms import Exists, Variable, Version, walk


class PropertyMonitor:
    """Looks for certain violations of one property. `has_applied` tells whether anything in the run has met its premise."""

    def __init__(self, declared: Property) -> None:
        self.declared = declared
        self.has_applied = False
        self._searched = {part.version.kind for part in walk(declared.condition) if isinstance(part, Exists)}
        self.kinds = self._searched | {each.kind for each in declared.parameters if isinstance(each, Version)}
        if declared.trigger:
            self.kinds.add(declared.trigger.kind)
        self._premise = self._list_conditions(declared.premise)
        self._violation = self._list_conditions(Not(declared.condition))

    def _list_conditions(self, formula: Formula) -> list[Condition]:
        parts = (Condition.of(part, "", self.declared.origin) for part in split_conjuncts(formula))
        return [*map(self._require_in_range, self.declared.parameters), *parts]

    def _require_in_range(self, parameter: Version | Variable) -> Condition:
        if isinstance(parameter, Variable):
            return Condition.of_domain(parameter, self.declared.origin, may_be_absent=False)
        test = partial(_is_in_range, parameter, parameter in self.declared.past)
        return Condition(test, frozenset([parameter]), "", self.declared.origin)

    def check_write(self, write: RealWrite, actor: Actor, past: Past) -> Bindings | None:
        """Return the objects for which a write that is about to be applied violates the property, if it does."""
        trigger = self.declared.trigger
        if not trigger or trigger.verb is not write.verb or trigger.kind is not write.new.kind or actor not in trigger.actors:
            return None
        versions = (trigger.old, write.old), (trigger.new, write.new)
        return self._find_violation({variable: version for variable, version in versions if variable}, past)

    def check_state(self, latest: RealVersion, past: Past, known: Sequence[Bindings] = ()) -> Bindings | None:
        """Return the objects that violate an invariant since the `latest` version was added, if any but the `known` ones do."""
        if self.declared.trigger:
            return None
        violations = (self._find_violation(start, past, known) for start in self._list_starts(latest))
        return next((violation for violation in violations if violation is not None), None)

    def check_store(self, past: Past) -> Bindings | None:
        """Return the stored objects for which a goal is false, if there are any."""
        return self._find_violation({}, past)

    def update_objects(self, bindings: Bindings, latest: RealVersion) -> Bindings:
        """Return the same objects after the `latest` version was added. A parameter about the past keeps its version."""
        successors = {
            parameter: latest
            for parameter, value in bindings.items()
            if isinstance(value, RealVersion)
            and parameter not in self.declared.past
            and (value.kind, value.key, value.values["uid"]) == (latest.kind, latest.key, latest.values["uid"])
        }
        return {**bindings, **successors}

    def may_be_false(self, bindings: Bindings, past: Past) -> bool:
        """Return whether some objects violate an invariant, or would but for something unknown."""
        return find_match(self._violation, past, bindings, tolerate_all) is not None

    def is_ambiguous(self, namespaces: Mapping[Kind, Collection[str]]) -> bool:
        """Return whether no violation can be found, as an `exists` would mistake objects in two namespaces for namesakes."""
        return bool(self._searched) and any(len(namespaces.get(kind, ())) > 1 for kind in self.kinds)

    def _list_starts(self, latest: RealVersion) -> Iterator[Bindings]:
        """A new violation has the new version as a parameter, unless that version has changed the truth of an `exists`."""
        if latest.kind in self._searched:
            yield {}
            return
        for parameter in self.declared.parameters:
            if isinstance(parameter, Version) and parameter.kind is latest.kind:
                yield {parameter: latest}

    def _find_violation(self, start: Bindings, past: Past, known: Sequence[Bindings] = ()) -> Bindings | None:
        self.has_applied = self.has_applied or find_match(self._premise, past, start, tolerate_nothing) is not None
        conditions = self._violation
        if known:
            is_new = Condition(lambda _, found: found not in known, frozenset(self.declared.parameters), "", self.declared.origin)
            conditions = [*conditions, is_new]
        # If a kind is not declared as `namespaced`, its objects in two namespaces would be mistaken for namesakes.
        if any(len(past.namespaces.get(kind, ())) > 1 for kind in self.kinds):
            if self.is_ambiguous(past.namespaces):
                return None
            conditions = [*conditions, Condition(_share_namespace, frozenset(self.declared.parameters), "", self.declared.origin)]
        match = find_match(conditions, past, start, tolerate_nothing)
        return match.bindings if match else None


def _share_namespace(_past: Past, bindings: Bindings) -> bool:
    return len({each.namespace for each in bindings.values() if isinstance(each, RealVersion)} - {""}) <= 1


def _is_in_range(parameter: Version, may_be_past: bool, past: Past, bindings: Bindings) -> Truth:
    return past.has(bindings[parameter], may_be_past=may_be_past)
