"""Derives what users can do from a design and its samples, as requests to the API server.

Users create and delete the objects of a kind with `users=`, change one field with `users=` at a time, and take each decision with
`@design.user`. They also create and delete the samples of kinds that the design lacks, since those often trigger the controller.
The steps depend only on the stored objects.
"""

from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from kubeproof.conformance.designs.checker.mapping import DesignMapping, find_real_kind
from kubeproof.conformance.designs.checker.paths import follow_path
from kubeproof.conformance.designs.exploration import sending
from kubeproof.conformance.designs.exploration.edits import format_path, rename
from kubeproof.conformance.designs.exploration.inventory import Inventory
from kubeproof.conformance.designs.exploration.phrases import describe_assignment, format_object, quote
from kubeproof.conformance.designs.exploration.samples import VALUES, WITH, Sample, Samples, identify
from kubeproof.conformance.designs.exploration.sending import Store
from kubeproof.conformance.designs.exploration.setup import set_up
from kubeproof.conformance.designs.exploration.user_decisions import Progress, UserDecision
from kubeproof.conformance.designs.exploration.values import write
from kubeproof.conformance.proofs.custom_file import DesignFile
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_deleted, node_of, owners
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.models.typed_store import Kind
from kubeproof.models.typed_store.concrete import Stored
from kubeproof.models.typed_store.decisions import Verb
from kubeproof.models.typed_store.terms import Field

WATCHED_MAX = 8
"""A controller that watches more resources, as that of quotas does, serves any kind and needs none in particular."""


class UserStep(NamedTuple):
    """Requests between which nothing else happens. If the API server refuses one, the step is impossible."""

    sentence: str
    """No other step that is possible for the same objects has it."""
    resource: str
    requests: tuple[Request, ...]
    intent: str
    """What the step does, whatever its object."""
    advice: str
    """What to write if the API server refuses all steps with this intent."""


class _Examined(NamedTuple):
    """An object, what it is in the design, and the steps that need nothing else."""

    value: Object
    version: Stored | None
    steps: list[UserStep]


class Users:
    """The users of a design. They leave alone the `built_in` objects, with which a cluster starts. Raises InvalidInput."""

    def __init__(self, found: DesignFile, mapping: DesignMapping, samples: Samples, built_in: Iterable[Object] = ()) -> None:
        self._file = samples.file
        self._inventory = Inventory(found, mapping, samples, built_in)
        self._decisions = [UserDecision(each, self._inventory) for each in self._inventory.decisions]
        self.decisions = tuple(each.name for each in self._decisions)
        """The names of the decisions with `@design.user`, which are the intents of their steps."""
        self._examined: dict[int, _Examined] = {}

    def set_up(self, send: Callable[[Request], Response]) -> None:
        """Create the objects that exist at the start. Raises InvalidInput if the API server refuses a sample."""
        set_up(self._inventory.samples, send)

    def list_steps(self, stored: Iterable[Object], former: Iterable[Object] = ()) -> list[UserStep]:
        """Return what users can do next. `former` has the last versions of the objects that have left the store.

        What is derived from an object is remembered, so the caller must not change one afterwards.
        """
        store = {identify(each): each for each in sorted(stored, key=identify)}
        removed = [self._examine(each) for each in sorted(former, key=identify)]
        examined = [*map(self._examine, store.values())]
        steps = [step for sample in self._inventory.samples for step in self._list_sample_steps(sample, store)]
        steps += [step for each in removed for step in self._list_namesakes(each, store)]
        steps += [step for each in examined for step in each.steps]
        start = Progress(
            {},
            {each.version: each.value for each in examined if each.version},
            [each.version for each in removed if each.version],
        )
        steps += [step for decision in self._decisions for step in self._list_decision_steps(decision, start, store)]
        return [*{step.sentence: step for step in steps if step.requests}.values()]

    def advise(self, kind: Kind, field: Field) -> str:
        """Return what to write so that a field gets different values."""
        real = find_real_kind(kind)
        if real is None:
            return f"give {kind.label} a `resource`"
        if field not in self._inventory.fields:
            return f"give {kind.label}.{field.name} a path"
        if not self._list_written_samples(kind) and real.plural not in self._inventory.produced:
            return f"add a {real.name} to {self._file}"
        if not field.users:
            return f"give it `users=` if others write it, or add to {self._file} what makes the controller write it"
        if "update" not in field.users:
            return f'add "update" to its `users=` if others change it; or {self._advise_on_values(real.name, field.name)}'
        return self._advise_on_values(real.name, field.name)

    def advise_on_samples(self, watched: Iterable[str]) -> str:
        """Return what to write so that a controller, which watches some resources, does more."""
        advice = f"add the objects that lead to it to {self._file}, or raise the bounds"
        written = {each.kind.plural for each in self._inventory.samples if each.manifest} | self._inventory.produced
        lacking = [resource for resource in dict.fromkeys(watched) if resource not in written]
        if 0 < len(lacking) <= WATCHED_MAX:
            return f"{advice}; the controller watches {join_with_and(lacking)}, of which there is no sample"
        return advice

    def _advise_on_values(self, kind: str, key: str) -> str:
        return (
            f"in the {kind} of {self._file}, list valid values as `{VALUES}: {{{key}: [VALUE]}}`,"
            f" or what must change with it as `{WITH}: {{{key}: PATCH}}`"
        )

    def _examine(self, value: Object) -> _Examined:
        """Most objects occur in many states. The entry keeps its object alive, so that no other gets the same id."""
        if id(value) not in self._examined:
            version = self._inventory.read(value)
            self._examined[id(value)] = _Examined(value, version, [*self._list_object_steps(version, value)])
        return self._examined[id(value)]

    def _list_written_samples(self, kind: Kind) -> list[Sample]:
        return [each for each in self._inventory.list_samples(kind) if each.manifest]

    def _list_decision_steps(self, decision: UserDecision, start: Progress, store: Store) -> Iterator[UserStep]:
        for operation, after in decision.take(start, store):
            advice = f"in {self._file}, give the {operation.kind.label} `{VALUES}` or `{WITH}` for the fields that it writes"
            if operation.verb is Verb.CREATE:
                advice += ", and let it set each declared field that a new object needs"
            sentence = f"a user ({decision.name}) {', and '.join(after.effects)}"
            yield UserStep(sentence, after.resource, after.requests, decision.name, advice)

    # ---- the steps that `users=` and the samples imply

    def _list_sample_steps(self, sample: Sample, store: Store) -> Iterator[UserStep]:
        if sample.is_fixed or sample.key in store:
            return
        version = self._inventory.read(sample.value)
        if version is None or "create" in version.kind.users:
            yield from self._list_creations(sample, version, store)

    def _list_namesakes(self, removed: _Examined, store: Store) -> Iterator[UserStep]:
        """A late request goes by the name, so users take the names that the controller has chosen, too."""
        key = identify(removed.value)
        if removed.version is None or "create" not in removed.version.kind.users or key in store:
            return
        samples = self._inventory.list_samples(removed.version.kind)
        if samples and all(each.key != key for each in samples):
            new = rename(sending.resolve_references(samples[0].value, store), *key[1:])
            yield self._make_step("a user creates {}", new, sending.create(new), "reuse the name of")

    def _list_creations(self, sample: Sample, version: Stored | None, store: Store) -> Iterator[UserStep]:
        new = sending.resolve_references(sample.value, store)
        if not all(each.get("uid") for each in owners(new)):
            return  # Its owner does not exist now.
        title = format_object(new) + self._inventory.tell_apart(sample)
        kind = sample.kind
        advice = (
            f"correct the {kind.name} at {sample.manifest.origin}" if sample.manifest else f"add a {kind.name} to {self._file}"
        )
        yield UserStep(f"a user creates {title}", kind.plural, sending.create(new), f"create {title}", advice)
        if version is None:
            return
        # A field that users can update gets its other values in that way.
        for field in version.kind.fields.values():
            if field.users != ("create",):
                continue
            for change, variant in self._list_changes(field, version, new):
                intent = f"set {change} in a new {kind.name}"
                hint = self._advise_on_values(kind.name, field.name) if sample.manifest else advice
                yield UserStep(f"a user creates {title} with {change}", kind.plural, sending.create(variant), intent, hint)

    def _list_changes(self, field: Field, version: Stored, old: Object) -> Iterator[tuple[str, Object]]:
        for key, value in self._inventory.choices.get(field, ()):
            if value != version.get(field, key) and (new := self._inventory.fields[field].assign(old, value, key)) is not old:
                yield describe_assignment(field, key, value), new

    def _list_object_steps(self, version: Stored | None, old: Object) -> Iterator[UserStep]:
        key = identify(old)
        if key in self._inventory.fixed:
            return
        samples = [each for each in self._inventory.samples if each.key == key]
        fields = [field for field in version.kind.fields.values() if field in self._inventory.fields] if version else []
        for field in fields:
            if version and "update" in field.users:
                for change, new in self._list_changes(field, version, old):
                    yield self._make_update(old, new, field.name, change)
        modelled = [self._inventory.fields[field].path for field in fields]
        for sample in samples:
            for path in (each for each in sample.values if each not in modelled):
                for value in follow_path(sample.value, path), *sample.values[path]:
                    new = write(old, path, value, [sample], sample.value, is_set=bool(value))
                    yield self._make_update(old, new, format_path(path), f"{format_path(path)}={quote(value)}")
        if "delete" in version.kind.users if version else samples:
            yield from self._list_deletions(old)
        if old["kind"] == "Pod" and at(old, "metadata", "deletionGracePeriodSeconds"):
            yield self._make_step("the kubelet removes {}", old, sending.delete(old, is_forced=True), "remove")

    def _make_update(self, old: Object, new: Object, key: str, change: str) -> UserStep:
        sentence = f"a user sets {change} in {format_object(old)}"
        advice = f"{self._advise_on_values(old['kind'], key)}; if it is immutable, let users set it only at the creation"
        return UserStep(sentence, sending.get_plural(old), sending.update(old, new), f"set {change} in a {old['kind']}", advice)

    def _list_deletions(self, old: Object) -> Iterator[UserStep]:
        if is_deleted(old):
            return
        yield self._make_step("a user deletes {}", old, sending.delete(old), "delete")
        if old["kind"] == "Pod" and node_of(old):
            yield self._make_step("a user deletes {} by force", old, sending.delete(old, is_forced=True), "delete")

    def _make_step(self, sentence: str, old: Object, requests: tuple[Request, ...], verb: str) -> UserStep:
        advice = f"add a {old['kind']} for which that is possible to {self._file}"
        return UserStep(sentence.format(format_object(old)), sending.get_plural(old), requests, f"{verb} a {old['kind']}", advice)


def is_creation(intent: str) -> bool:
    """Return whether an intent is to create a sample as it is."""
    return intent.startswith("create ")
