"""Chooses the real values that users write into the fields of a design.

A design lets users write any value, but only compares values for equality. So a few suffice: those of the samples, those that the
design compares the field with, one that differs from these, and absence. The schema of the kind says how each is spelt in JSON.
"""

import json
import re
from base64 import b64encode
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from kubeproof.conformance.designs.checker.mapping import KindMapping, find_real_kind
from kubeproof.conformance.designs.checker.paths import Item, Path, find_schema, follow_path
from kubeproof.conformance.designs.exploration.edits import START, complete, put
from kubeproof.conformance.designs.exploration.samples import Sample
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.impl.apiserver.patches.merge import merged
from kubeproof.models.typed_store.terms import FLAG, Field

Value = bool | str | None
"""A value as a design has it."""
_LAST_NUMBER = re.compile(r"\d+(?=\D*$)")
_NUMBERS = ("int32", "int64", "IntOrString")
_ADDRESSES: Mapping[object, str] = {"ip": "10.1.0.1", "podIP": "10.1.0.1"}
"""Validation demands this form of the fields with these names."""


class FieldValues:
    """What users write into one field, and how they write it."""

    def __init__(self, mapping: KindMapping, field: Field, samples: Sequence[Sample]) -> None:
        self.field = field
        self.path = mapping.paths[field]
        self._mapping = mapping
        self.kind = find_real_kind(mapping.kind)
        self._schema = find_schema(self.kind, self.path) if self.kind else None
        self._all_samples = samples
        self._samples = [sample for sample in samples if sample.kind is self.kind]
        self._model = next((each.value for each in self._samples if follow_path(each.value, self.path) is not None), None)
        self._is_restricted = any(self.path in sample.restricted for sample in self._samples)
        self._spellings: dict[Value, Any] = {}
        """How the samples write each value, or each entry of a map."""
        self._keys: dict[str, Any] = {}
        for sample in self._samples:
            for found in follow_path(sample.value, self.path), *sample.values.get(self.path, ()):
                self._learn(found)

    def _learn(self, found: Any) -> None:
        if self.field.key_type is None:
            value = self._mapping.read_field(self.field, found)
            if found is not None and value is not None:
                self._spellings.setdefault(value, found)
        elif isinstance(found, list):
            for item in found:
                self._keys |= dict.fromkeys(self._mapping.read_field(self.field, [item]), item)
        else:
            for key, value in self._mapping.read_field(self.field, found).items():
                self._keys[key] = key
                self._spellings.setdefault(value, found[key])

    @property
    def sampled(self) -> list[str]:
        """The texts that the samples have in the field, or in its entries."""
        return [value for value in self._spellings if isinstance(value, str)]

    @property
    def sampled_keys(self) -> list[str]:
        """The keys that the samples have in the map."""
        return [*self._keys]

    def list_values(self, compared: Iterable[str]) -> list[Value]:
        """Return the values that users write, given the texts with which the design compares the field."""
        if self.field.type is FLAG:
            return [True, False]
        choices = self.field.type.choices
        values: list[Value] = [*(choices or self._widen([*self.sampled, *compared]))]
        if self._is_restricted:
            values = [each for each in self.sampled if not choices or each in choices]
        return values if self.field.required and not self.field.key_type else [*values, None]

    def list_keys(self, compared: Iterable[str]) -> list[str]:
        """Return the keys of a map that users write, given the texts that the design uses as its keys."""
        assert self.field.key_type is not None
        return [*(self.field.key_type.choices or dict.fromkeys([*self._keys, *compared]) or [self.field.name])]

    def _widen(self, known: list[str]) -> list[str]:
        """Add a value if there is none, or if an update could not replace one by another."""
        values = [*dict.fromkeys(known)]
        wanted = 2 if "update" in self.field.users else 1
        enumerated = [each for each in (self._schema.values if self._schema else ()) if each not in values]
        while len(values) < wanted:
            if enumerated:
                values.append(enumerated.pop(0))
            elif values:
                values.append(_vary(values[-1]))
            elif (invented := self._invent()) is not None:
                values.append(invented if isinstance(invented, str) else json.dumps(invented))
            else:
                break
        return values

    @property
    def _type_name(self) -> str:
        """The name of the type of the field in the schema, or of its entries."""
        if self._schema is None:
            return ""
        type_ = self._schema.type
        return (type_.element if self.field.key_type and type_.element else type_).name

    def _invent(self) -> Any:
        """Return a value for a field that no sample sets, or None if only a sample can show one."""
        name = self._type_name
        if isinstance(last := self.path[-1], Item):
            return {last.field: last.value}
        if last == "effect":
            return "NoExecute"
        if last in _ADDRESSES:
            return _ADDRESSES[last]
        if self.path == ("spec", "nodeName"):
            return next((each.key[2] for each in self._all_samples if each.kind.name == "Node"), "node")
        if self.path == ("status", "volumesInUse"):
            # The kubelet's unique name of a volume (pkg/volume/util, GetUniqueVolumeName).
            sources = [source for sample in self._all_samples if (source := at(sample.value, "spec", "csi"))]
            return [f"kubernetes.io/csi/{each.get('driver')}^{each.get('volumeHandle')}" for each in sources] or None
        if len(self.path) > 1 and isinstance(item := self.path[-2], Item) and item.field == last:
            return item.value
        if self._schema and self._schema.values and name == "string":
            return "True" if "True" in self._schema.values else self._schema.values[0]
        if name in _NUMBERS or name == "Quantity":
            return 1
        if name in ("string", "bytes"):
            return "a" if self.field.type is not FLAG else "True" if self._is_condition else "true"
        return {"bool": True, "Time": START}.get(name)

    @property
    def _is_condition(self) -> bool:
        return self.path[-1] == "status" and "conditions" in self.path

    def _spell(self, value: Value) -> Any:
        """Return a value in JSON. None stands for absence, and for a true flag whose spelling is unknown."""
        if value in self._spellings:
            return self._spellings[value]
        if value is True:
            return self._invent()
        if value is False and self._is_condition:
            return "False"
        # Absence could stand for a default that is true.
        if value is False and self._type_name == "bool":
            return False
        if value is False and self._type_name in _NUMBERS:
            return 0
        return self._spell_text(value) if value else None

    def _spell_text(self, text: str) -> Any:
        if self._type_name == "bytes" or self._mapping.decodes(self.field):
            return b64encode(text.encode()).decode()
        if self._type_name != "string":
            with suppress(ValueError):
                return json.loads(text)
        return text

    def assign(self, old: Object, value: Value, key: str | None = None) -> Object:
        """Return an object in which the field, or one entry of it, has a value. It is `old` if no spelling is known."""
        found = follow_path(old, self.path)
        if self.field.finalizer:
            others = [each for each in found or () if each != self.field.finalizer]
            new = [*others, self.field.finalizer] if value else others or None
        elif key is None:
            new = self._spell(value)
        elif None in self.path or (self._schema and self._schema.type.is_list):
            item = self._keys.get(key) or self._spell_text(key)
            others = [each for each in found or () if each != item]
            new = [*others, item] if value else others or None
        else:
            new = put(found, (key,), self._spell(value))
        if value and new is None:
            return old
        return write(old, self.path, new, self._samples, self._model, is_set=bool(value))


def write(old: Object, path: Path, new: Any, samples: Sequence[Sample], model: Object | None, *, is_set: bool) -> Object:
    """Return an object with a value at a path, and with what the samples of its kind or validation demand with that."""
    changed = old
    for sample in samples:
        if is_set and path in sample.companions:
            changed = merged(changed, sample.companions[path])
    return complete(old, put(changed, path, new, model))


def _vary(text: str) -> str:
    """Return a different text of the same form: the next address, tag, quantity or time."""
    varied, count = _LAST_NUMBER.subn(lambda number: str(int(number[0]) + 1).zfill(len(number[0])), text)
    if count:
        return varied
    # The last word of a list or a struct is a value, and not the name of a field.
    return re.sub(r"(?<=\w)(?=\W*$)", "2", text, count=1)
