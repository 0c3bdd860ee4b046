"""Turns the model that a failed proof leaves into concrete objects, so that it can be shown in the user's terms."""

from collections import Counter
from dataclasses import dataclass
from typing import Any

from kubeproof.models.logic.z3_terms import Made, identify, is_true
from kubeproof.models.typed_store.concrete import Bindings, Invented, Stored
from kubeproof.models.typed_store.decisions import Step
from kubeproof.models.typed_store.proof.queries import Query
from kubeproof.models.typed_store.proof.symbols import AnyVersion
from kubeproof.models.typed_store.terms import FLAG, Field, ValueType, Version
from kubeproof.models.typed_store.translation import Values


@dataclass(frozen=True)
class FailedStep:
    """A step that breaks a property, in a state that the prover could not exclude. No run may lead to that state."""

    step: Step
    versions: list[Stored]
    """The earlier versions that matter, in the order of their writes. The last one of each object is its latest."""
    bindings: Bindings
    """The values of the step's variables."""
    parameters: Bindings
    """The values of the property's parameters."""


def decode_failure(query: Query, step: Step, bindings: Values, parameters: Values) -> FailedStep:
    """Return what the model of a query has for the variables of a step and of a property."""
    decoder = _Decoder(query)
    named = [value for value in (*bindings.values(), *parameters.values()) if isinstance(value, AnyVersion)]
    earlier = [each for version in named for each in (version, version.latest) if is_true(query.model, version.was_stored)]
    earlier.sort(key=lambda version: query.model.eval(version.time, model_completion=True).as_fraction())
    versions = [*dict.fromkeys(map(decoder.decode_version, earlier))]
    return FailedStep(step, versions, decoder.decode_all(bindings), decoder.decode_all(parameters))


class _Decoder:
    """Numbers the elements of a model as it meets them."""

    def __init__(self, query: Query) -> None:
        self._query = query
        self._decoded: dict[int, Any] = {}
        self._counts: Counter[ValueType] = Counter()

    def decode_all(self, values: Values) -> Bindings:
        return {
            variable: self.decode_version(value) if isinstance(variable, Version) else self._decode_value(variable.type, value)
            for variable, value in values.items()
        }

    def decode_version(self, version: AnyVersion) -> Any:
        element = self._identify(version.term)
        if element not in self._decoded:
            values = {name: self._decode_field(version, field) for name, field in version.kind.fields.items()}
            self._decoded[element] = Stored(version.kind, values)
        return self._decoded[element]

    def _decode_field(self, version: AnyVersion, field: Field) -> Any:
        if field.key_type is None:
            return self._decode_value(field.type, version.get(field))
        keys = [group[0].term for group in self._query.list_used(field.key_type) if group[0].distance == 0]
        entries = {
            self._decode_value(field.key_type, key): self._decode_value(field.type, version.get(field, key)) for key in keys
        }
        return {key: value for key, value in entries.items() if key is not None}

    def _decode_value(self, value_type: ValueType, term: Made) -> Any:
        if value_type is FLAG:
            return is_true(self._query.model, term)
        element = self._identify(term)
        for text, literal in self._query.symbols.list_literals(value_type).items():
            if self._identify(literal) == element:
                return text
        if element not in self._decoded:
            self._counts[value_type] += 1
            self._decoded[element] = Invented(value_type, self._counts[value_type])
        return self._decoded[element]

    def _identify(self, term: Made) -> int:
        return identify(self._query.model, term)
