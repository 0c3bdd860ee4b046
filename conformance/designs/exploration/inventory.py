"""The objects and values that the users of a design can write, and what a real object is in that design.

These come from the samples. A kind that users create and that has no sample gets one that is made up.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import Any

from kubeproof.conformance.designs.checker.mapping import DesignMapping, KindMapping, find_real_kind
from kubeproof.conformance.designs.checker.paths import find_schema
from kubeproof.conformance.designs.exploration.comparisons import Slot, find_comparisons
from kubeproof.conformance.designs.exploration.edits import format_path, rename
from kubeproof.conformance.designs.exploration.samples import ABSENT, ONLY, VALUES, Sample, Samples, identify
from kubeproof.conformance.designs.exploration.values import FieldValues, Value
from kubeproof.conformance.proofs.custom_file import DesignFile
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import WORKLOADS
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.models.typed_store import Kind
from kubeproof.models.typed_store.concrete import Stored
from kubeproof.models.typed_store.decisions import Actor, Decision, Verb
from kubeproof.models.typed_store.terms import Field


class Inventory:
    """Users leave alone the `built_in` objects, with which a cluster starts. The constructor raises InvalidInput."""

    def __init__(self, found: DesignFile, mapping: DesignMapping, samples: Samples, built_in: Iterable[Object]) -> None:
        self._mapping = mapping
        self.decisions = [each for each in found.design.decisions.values() if each.actor is Actor.USER]
        created = _list_created(each for each in found.design.decisions.values() if each.actor is Actor.CONTROLLER)
        self.produced = {real.plural for real in map(find_real_kind, created) if real}
        """The resources whose objects the controller creates, so that they need no sample."""
        self._resources = {_require_built_in(found, each): each.resource for each in mapping.by_kind.values()}
        self.samples = [*samples.objects, *self._make_missing_samples(samples.objects), *self._copy_samples(samples.objects)]
        self.fixed = {identify(each) for each in built_in} - {each.key for each in self.samples}
        """The kinds, namespaces and names of the objects that users leave alone."""
        self.fixed |= {each.key for each in self.samples if each.is_fixed}
        self.fields = {
            field: FieldValues(each, field, self.samples)
            for each in mapping.by_kind.values()
            for field in each.paths
            if field.name not in ("uid", "deleting", "owner", "namespace") and (field.path or field.finalizer)
        }
        self._comparisons = find_comparisons(found.design)
        self._require_used_values()
        self._require_creators(_list_created(found.design.decisions.values()))
        # These depend only on the samples, and each state asks for them.
        self.list_samples = cache(self._find_samples)
        self.list_values = cache(self._find_values)
        self.choices = {field: self._list_choices(field) for field in self.fields if field.users}

    def read(self, value: Object) -> Stored | None:
        """Return what an object is in the design, unless it belongs to none of its kinds."""
        resource = self._resources.get(value["kind"])
        version = self._mapping.read(resource, value, 0) if resource else None
        return Stored(version.kind, version.values) if version else None

    def list_fields(self, type_: object) -> list[Field]:
        """Return the fields that have a type."""
        return [field for kind in self._mapping.by_kind for field in kind.fields.values() if field.type is type_]

    def tell_apart(self, sample: Sample) -> str:
        """Return what follows the name of a sample in a sentence, if others have that name, too."""
        namesakes = [each for each in self.samples if each.key == sample.key]
        if len(namesakes) == 1:
            return ""
        return f" (sample {next(number for number, each in enumerate(namesakes, 1) if each is sample)})"

    def _require_used_values(self) -> None:
        """Raise InvalidInput for values that no user would write, since a pass would seem to cover them."""
        writes = [step.write for decision in self.decisions for step in decision.list_steps()]
        used = {each.field for write in writes for each in write.assignments}
        # Another field gets the values of one that it is compared with.
        used |= {other[0] for others in self._comparisons.values() for other in others if not isinstance(other, str)}
        for sample in self.samples:
            fields = [field for field, values in self.fields.items() if values.kind is sample.kind]
            for path in sample.values:
                declared = [field for field in fields if self.fields[field].path == path]
                if declared and not any(field.users or field in used for field in declared):
                    problem = f"expected `users=` for the field {declared[0].name}, or a `@design.user` that writes it"
                elif not declared and sample.is_fixed:
                    problem = f"expected no values for {format_path(path)} in a sample that users leave alone"
                else:
                    continue
                assert sample.manifest is not None
                hint = ONLY if path in sample.restricted else VALUES
                raise sample.manifest.invalid(f"{hint}: {problem}", hint)

    def _require_creators(self, created: Collection[Kind]) -> None:
        """Raise InvalidInput for an absent sample of a kind that neither users nor any decision create."""
        for sample in self.samples:
            version = self.read(sample.value)
            if not (sample.is_absent and sample.manifest and version):
                continue
            if "create" not in version.kind.users and version.kind not in created:
                problem = f'expected "create" in the `users=` of {version.kind.label}, since the object would never exist'
                raise sample.manifest.invalid(f"{ABSENT}: {problem}", ABSENT)

    def _find_samples(self, kind: Kind) -> list[Sample]:
        return [each for each in self.samples if (version := self.read(each.value)) and version.kind is kind]

    def _make_missing_samples(self, samples: Sequence[Sample]) -> Iterator[Sample]:
        """Yield an object for each kind that users create, and that has no sample. A name suffices for a Node or a Namespace."""
        created = _list_created(self.decisions)
        sampled = {version.kind for each in samples if (version := self.read(each.value))}
        for kind in self._mapping.by_kind:
            real = find_real_kind(kind)
            if real and kind not in sampled and ("create" in kind.users or kind in created):
                body = _find_template(real.name, samples)
                metadata = {"name": format_name(kind, {field.name: field.name for field in kind.identity} | {"name": "sample"})}
                if real.namespaced:
                    metadata["namespace"] = "default"
                header = {"apiVersion": real.api_version, "kind": real.name, "metadata": (body.get("metadata") or {}) | metadata}
                yield Sample(real, body | header, is_absent=True)

    def _copy_samples(self, samples: Sequence[Sample]) -> Iterator[Sample]:
        """Yield a second object of each kind whose samples all stay, if a field gets its other values only in a new one."""
        for kind in self._mapping.by_kind:
            varies_at_creation = "create" in kind.users and any(field.users == ("create",) for field in kind.fields.values())
            found = [(each, version) for each in samples if (version := self.read(each.value)) and version.kind is kind]
            found = [(each, version) for each, version in found if not each.is_fixed]
            if varies_at_creation and "delete" not in kind.users and found and not any(each.is_absent for each, _ in found):
                sample, version = found[-1]
                name = format_name(kind, {**version.values, "name": f"{version.values['name']}-new"})
                yield Sample(sample.kind, rename(sample.value, "", name), is_absent=True)

    def _list_sampled(self, slot: Slot) -> list[str]:
        field, is_key = slot
        if field in self.fields:
            return self.fields[field].sampled_keys if is_key else self.fields[field].sampled
        versions = filter(None, (self.read(each.value) for each in self.samples))
        values = [each.values[field.name] for each in versions if each.kind.fields.get(field.name) is field]
        return [each for each in values if isinstance(each, str)]

    def _list_compared(self, slot: Slot) -> list[str]:
        others = self._comparisons.get(slot, ())
        return [text for other in others for text in ([other] if isinstance(other, str) else self._list_sampled(other))]

    def _find_values(self, field: Field, *, is_key: bool = False) -> Sequence[Value]:
        compared = self._list_compared((field, is_key))
        if field not in self.fields:
            return [*(field.type.choices or dict.fromkeys([*self._list_sampled((field, is_key)), *compared]))]
        return self.fields[field].list_keys(compared) if is_key else self.fields[field].list_values(compared)

    def _list_choices(self, field: Field) -> list[tuple[Any, Value]]:
        """Return each value that users can write into a field, with its key if that is a map."""
        keys = self.list_values(field, is_key=True) if field.key_type else [None]
        return [(key, value) for key in keys for value in self.list_values(field)]


def _list_created(decisions: Iterable[Decision]) -> set[Kind]:
    return {step.write.kind for decision in decisions for step in decision.list_steps() if step.write.verb is Verb.CREATE}


def _require_built_in(found: DesignFile, mapping: KindMapping) -> str:
    """Return the name of the real kind that a kind stands for. Raises InvalidInput if it or one of the fields does not exist."""
    kind = mapping.kind
    real = find_real_kind(kind)
    if real is None:
        place = found.cite(kind.origin)
        problem = f"{kind.label}: resource: expected a built-in one with its group, such as jobs.batch, got {kind.resource!r}"
        raise InvalidInput(place.file, place.line, problem)
    for field, path in mapping.paths.items():
        if find_schema(real, path) is None:
            place = found.cite(kind.origins[field])
            raise InvalidInput(
                place.file, place.line, f"{kind.label}.{field.name}: expected a path in a {real.name}, got {field.path!r}"
            )
    return real.name


def _find_template(kind: str, samples: Sequence[Sample]) -> Object:
    """Return what a controller would create a Pod or a Job from, so that a user's one can be mistaken for the controller's."""
    templates: list[Object | None] = []
    if kind == "Pod":
        templates += [at(each.value, "spec", "template") for each in samples if each.kind.plural in WORKLOADS]
        templates.append({"spec": {"containers": [{"name": "main", "image": "main"}]}})
    elif kind == "Job":
        templates += [at(each.value, "spec", "jobTemplate") for each in samples]
    return next(filter(None, templates), {})


def format_name(kind: Kind, identity: Mapping[str, Any]) -> str:
    """Return the real name of the object that has these fields."""
    return (kind.template or "{name}").format_map(identity)
