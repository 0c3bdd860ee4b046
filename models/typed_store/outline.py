"""What the search and the prover read off a finished design: all its steps, and which of them change which field."""

from collections.abc import Iterator, Sequence
from functools import cached_property

from kubeproof.models.logic.formulas import Formula
from kubeproof.models.typed_store.decisions import Choose, Decision, Property, Step, Verb, Watch, Write
from kubeproof.models.typed_store.design import Design
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.terms import Field, Literal, ValueType, Variable, walk


class Outline:
    """A design with the decisions of its environment. A remedy is tested on an outline with another decision."""

    def __init__(
        self,
        kinds: Sequence[Kind],
        decisions: Sequence[Decision],
        properties: Sequence[Property],
        goals: Sequence[Property] = (),
        watches: Sequence[Watch] = (),
    ) -> None:
        self.kinds = kinds
        self.decisions = decisions
        self.properties = properties
        self.goals = goals
        self.watches = watches
        self.steps = [step for decision in decisions for step in decision.list_steps()]

    @classmethod
    def of(cls, design: Design) -> Outline:
        """Return the outline of a design as it was declared."""
        return cls(
            [*design.kinds.values()],
            design.list_decisions(),
            [*design.properties.values()],
            [goal for name, goal in design.goals.items() if name not in design.unproven],
            design.watches,
        )

    def list_writers(self, kind: Kind) -> list[Step]:
        """Return the steps that write objects of a kind."""
        return [step for step in self.steps if step.write.kind is kind]

    def list_creators(self, kind: Kind) -> list[Step]:
        """Return the steps that create objects of a kind."""
        return [step for step in self.list_writers(kind) if step.write.verb is Verb.CREATE]

    def list_deleters(self, kind: Kind) -> list[Step]:
        """Return the steps that delete objects of a kind."""
        return [step for step in self.list_writers(kind) if step.write.verb is Verb.DELETE]

    def list_changers(self, field: Field) -> list[Step]:
        """Return the steps that write a field of an existing object."""
        return [step for step in self.steps if step.write.verb is not Verb.CREATE and step.write.assigns(field)]

    def list_texts(self, value_type: ValueType) -> list[str]:
        """Return the values of a type that the design names."""
        return [*dict.fromkeys((*value_type.choices, *self._texts.get(value_type, ())))]

    def list_named_types(self) -> list[ValueType]:
        """Return the types whose texts must be told apart."""
        fields = [field for kind in self.kinds for field in kind.fields.values()]
        return [*dict.fromkeys((*self._texts, *(field.type for field in fields if field.type.choices), *self.ranged_types))]

    @cached_property
    def ranged_types(self) -> list[ValueType]:
        """The types over which the keys of a map or a parameter of a property range."""
        keys = [field.key_type for kind in self.kinds for field in kind.fields.values() if field.key_type is not None]
        parameters = [
            each.type for claim in (*self.properties, *self.goals) for each in claim.parameters if isinstance(each, Variable)
        ]
        return [*dict.fromkeys((*keys, *parameters))]

    @cached_property
    def _texts(self) -> dict[ValueType, list[str]]:
        texts: dict[ValueType, list[str]] = {}
        for formula in self.list_formulas():
            for part in walk(formula):
                if isinstance(part, Literal) and part.value is not None:
                    texts.setdefault(part.type, []).append(part.value)
        return texts

    def list_formulas(self) -> Iterator[Formula]:
        """Yield all conditions and values of the design."""
        yield from (claim.condition for claim in (*self.properties, *self.goals))
        yield from (watch.condition for watch in self.watches)
        yield from (watch.handler.condition for watch in self.watches if watch.handler)
        for decision in self.decisions:
            for operation in decision.operations:
                if isinstance(operation, Write):
                    yield from operation.identity.values()
                    yield from (each.value for each in operation.assignments)
                    yield from (each.key for each in operation.assignments if each.key is not None)
                elif not isinstance(operation, Choose):
                    yield operation.condition
