"""Builds the link to api.py for a specification whose actions write objects atomically.

Such an action checks the preconditions of a write and changes the object in one step. An API server does neither: it checks
some version that it has read, computes the next one from that, and stores it if no other write has come between. The link runs
that on api.py. It proves that the assumed guards hold of the current object, and that the latest version of each object has the
fields that the specification gives it. Any client may update other fields meanwhile, and write objects of other kinds.

Guards that read other objects than the written one stay as they are, since no API server checks them atomically.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

from kubeproof.models import api
from kubeproof.models.api import Name, Uid, Version
from kubeproof.models.environment import Cache
from kubeproof.models.hypotheses import UNDISTURBED_REMOVALS
from kubeproof.models.links.versions import Objects, Versions, add_invariant
from kubeproof.models.logic import Action, Formula, Script, Specification, exists
from kubeproof.models.logic.formulas import Sort, Symbol, Variable, conjunction, name_of
from kubeproof.models.logic.links import Call, Joint, Link
from kubeproof.models.logic.rewriting import free_variables, substitute

__all__ = ["Objects", "ObjectsOnApi"]

WRITES = (api.create, api.update, api.remove_unchanged, api.remove_overtaken)
OTHER_FORMS = (api.update_unconditionally, api.patch, api.delete, api.delete_by_name)
"""An API server carries these requests out by the actions WRITES (api_on_end_to_end.py)."""
REMOVES = "_and_remove"
"""Ends the name of the step in which an action that may be an update is a removal."""


class ObjectsOnApi:
    """The link of a specification to api.py. Add invariants of your own to `link.product`, if needed, and then `close` it."""

    def __init__(self, upper: Specification, *kinds: Objects, names: Sort | None = None, unstored: Sequence[Symbol] = ()) -> None:
        """`names` is the sort of the names of objects, if the specification has one.

        `unstored` is the rest of its state, about which the link proves nothing, such as caches, queues and the cloud.
        """
        self._upper = upper
        self._below: list[str] = []
        self._above: list[str] = []
        sorts = {sort: own for sort in api.api.sorts for own in upper.sorts if name_of(own) == name_of(sort)}
        if names is not None:
            sorts[Name] = names
        lacks_removal = any(objects.removals and objects.overtaken is None for objects in kinds)
        self.link = Link(
            api.api,
            upper,
            "The store keeps each write, and its preconditions hold when it is applied.",
            sorts=sorts,
            universes=tuple({**sizes, "version": 3} for sizes in upper.universes),
            assumes=(UNDISTURBED_REMOVALS,) if lacks_removal else (),
            # A client of api.py chooses a version for the contents that it wants.
            inputs={api.create: ("v",), **dict.fromkeys(WRITES[1:], ("v", "read")), **dict.fromkeys(OTHER_FORMS, ())},
        )
        self.link.stored = [field for objects in kinds for field in objects.fields]
        self.link.unstored = [*unstored, *(objects.unchanged for objects in kinds if objects.unchanged is not None)]
        self.versions = [Versions(self.link, objects) for objects in kinds]
        for versions in self.versions:
            self._add_writes(versions)
            self._add_reads(versions)
        self._add_other_writes()

    def hold_names(self, versions: Versions, is_present: Callable[[Any], Formula]) -> None:
        """Add the invariants from which it follows that no object is created under the name of one that is present."""
        lower = self.link.below
        objects = versions.objects
        assert objects.sort is not None
        assert objects.name is not None
        x = Variable("x", objects.sort)
        u = Variable("u", Uid)
        latest = versions.latest(x)
        has_name = versions.was_created(x) & (lower.name(latest) == objects.name(x)) & ~lower.ended(lower.uid(latest))
        was_written = exists(Version, lambda v: lower.written(v) & (lower.uid(v) == u))
        add_invariant(self.link.product, f"present_{objects.kind}_has_its_name", (x,), is_present(x) >> has_name)
        add_invariant(self.link.product, "ended_was_written", (u,), lower.ended(u) >> was_written)
        self._below.append("uid_has_one_name")

    def link_cache(self, versions: Versions, cache: Cache, using: Sequence[str] = ()) -> None:
        """Prove that the environment can deliver each outdated version that a client of api.py may have.

        A client has only versions that were written (api.seen_is_written). The proof may assume the upper invariants `using`.
        """
        _, *key = cache.make_variables()
        v = Variable("v", Version)
        target = versions.objects.find_object(key)
        is_outdated = self.link.below.written(v) & versions.writes(v, target) & (v != versions.latest(*target))
        state = [versions.evaluate_at(value, v) for value in cache.get_stored(*key)]
        add_invariant(
            self.link.product, f"{cache.name}_has_each_version", (v, *key), is_outdated >> cache.was_stored(*key, *state)
        )
        self._above += using

    def close(self) -> Link:
        """Complete the link, with the upper witnesses and a mutant in which the store does not compare versions."""
        self.link.close(below=self._below, above=self._above, omits=OTHER_FORMS)
        for name, witness in self.link.list_upper_witnesses().items():
            self.link.product.sometimes(
                name, witness.sentence, self._adapt(witness.script), witness.reaches, without=witness.without
            )
        self.link.product.mutant(
            "update_without_compare",
            "An update of other fields is computed from an outdated version, and undoes a write.",
            breaks=f"{self.versions[0].objects.fields[-1].name}_is_stored",
            without=["api_update.api_resource_version"],
        )
        return self.link

    def repeat_mutant(self, name: str, without: str) -> None:
        """Declare that the run of an upper mutant is also possible without a guard ("step.guard") of api.py."""
        mutant = self._upper.mutants[name]
        assert mutant.script is not None
        script = self._adapt(mutant.script)
        self.link.product.mutant(name, mutant.sentence, breaks=mutant.breaks, without=[without], script=script)

    def _add_writes(self, versions: Versions) -> None:
        objects = versions.objects
        for action in self._upper.actions.values():
            if action in objects.creations:
                self._add_write(action.name, versions, action, api.create)
            elif action in objects.removals and (objects.exists is None or action is objects.overtaken):
                self._add_write(action.name, versions, action, api.remove_unchanged)
            elif action in objects.removals:
                self._add_write(action.name, versions, action, api.update)
                self._add_write(action.name + REMOVES, versions, action, api.remove_unchanged)
            elif not action.updates.keys().isdisjoint(objects.fields):
                self._add_write(action.name, versions, action, api.update)
        if removal := objects.overtaken:
            self._add_write(f"{removal.name}_overtaken", versions, removal, api.remove_overtaken)
        if not objects.creations:
            target = () if objects.sort is None else (Variable("x", objects.sort),)
            self._add_write(f"new_{objects.kind}", versions, Action("", target, "A client creates the object."), api.create)

    def _add_write(self, name: str, versions: Versions, action: Action, lower: Action) -> None:
        """Add the step in which an action of api.py stores what an upper action writes."""
        objects = versions.objects
        own = {parameter: Variable(_rename(parameter.name), parameter.domain) for parameter in action.parameters}
        step, v, read = _start_write(name, lower, tuple(own.values()), action.says)
        changes = {symbol: update._replace(body=substitute(update.body, own)) for symbol, update in action.updates.items()}
        # A request may name another object than the one that it changes, as a deletion by name does.
        changed = {variable for field in objects.fields if field in changes for variable in free_variables(changes[field].body)}
        target = objects.find_object(sorted(own.values(), key=lambda parameter: parameter not in changed))
        step.require(versions.writes(v, target) & self._is_of_no_kind(v, besides=versions), "its_object")
        assumed = [label for label in action.guards if f"{action.name}.{label}" in self._upper.assumed]
        if read is None:
            step.require(~versions.was_created(*target), "new_object")
            if objects.name is not None:
                step.require(self.link.below.name(v) == substitute(objects.name(*target), {}, changes), "its_name")
        elif lower is not api.remove_overtaken:
            for label in assumed:
                step.require(versions.evaluate_at(substitute(action.guards[label], own), read), f"read_{label}")
            if objects.exists is not None and action in objects.removals:
                stays = versions.evaluate_at(substitute(objects.exists(*target), {}, changes), read)
                step.require(stays if lower is api.update else ~stays, "stays_or_not")
        if action.name:
            arguments: dict[str, Any] = {parameter.name: value for parameter, value in own.items()}
            step.above(action, proves=assumed, **arguments)
        versions.store(step, v, read, changes)
        self.link.add_step(step)

    def _add_reads(self, versions: Versions) -> None:
        """Add the steps in which a client reads an object, or forgets it."""
        for action in self._upper.actions.values():
            if versions.objects.unchanged in action.updates and action.updates.keys().isdisjoint(versions.objects.fields):
                step = Joint(action.name, action.parameters, action.says)
                step.above(action)
                versions.note_reads(step, action.updates)
                self.link.add_step(step)

    def _add_other_writes(self) -> None:
        """Add the writes of other clients: updates of other fields of any object, and all writes of other kinds."""
        for lower in WRITES:
            step, v, read = _start_write(f"api_{lower.name}", lower, (), lower.says)
            if lower is api.update:
                for versions in self.versions:
                    versions.store(step, v, read, {})
            else:
                step.require(self._is_of_no_kind(v), "other_kind")
            self.link.add_step(step)

    def _is_of_no_kind(self, v: Variable, besides: Versions | None = None) -> Any:
        name = self.link.below.name(v)
        return conjunction(*(~versions.has_name(name) for versions in self.versions if versions is not besides))

    def _adapt(self, script: Script) -> Script:
        """Return an upper script in which all objects are created, with enough versions for its writes."""
        calls: list[Call] = []
        for objects in (versions.objects for versions in self.versions):
            if objects.sort is None:
                calls.append((f"new_{objects.kind}", {}))
            elif not objects.creations:
                calls += [(f"new_{objects.kind}", {"x": x}) for x in range(script.sizes.get(name_of(objects.sort), 2))]
        lower = {step.name: step.lower for step in self.link.steps}
        for name, fixed in script.calls():
            if lower.get(name) is not None:
                fixed = {_rename(parameter): value for parameter, value in fixed.items()}
            calls.append((name, fixed))
        # Of the steps that may remove their object, the last one does.
        for position in [position for position, (name, _) in enumerate(calls) if name + REMOVES in lower][-1:]:
            calls[position] = calls[position][0] + REMOVES, calls[position][1]
        writes = [lower[name] for name, _ in calls if lower.get(name) is not None]
        created = writes.count(api.create)
        names = {name_of(self.link.below.name.result): created}
        sizes = {**names, "server": 1, "client": 1, **script.sizes, "uid": created, "version": len(writes)}
        return replace(script, steps=calls, sizes=sizes)


def _start_write(name: str, lower: Action, parameters: Sequence[Variable], says: str) -> tuple[Joint, Variable, Variable | None]:
    """Return a step that takes a write of api.py, the version that it makes, and the one whose fields that keeps."""
    versions = {parameter.name: Variable(parameter.name, Version) for parameter in lower.parameters}
    step = Joint(name, (*parameters, *versions.values()), says)
    step.below(lower)
    if lower is api.remove_overtaken:
        return step, versions["v"], versions["w"]
    return step, versions["v"], versions.get("read")


def _rename(parameter: str) -> str:
    """Return a name for a parameter of an upper action that no write of api.py has."""
    return f"{parameter}2" if parameter in ("v", "w", "read") else parameter
