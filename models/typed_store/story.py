"""Tells a run of a design as requests: who has written what, and which stale versions it had read."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from kubeproof.models.typed_store.concrete import Bindings, Stored
from kubeproof.models.typed_store.decisions import Actor, Freshness, Miss, Precondition, Property, Read, Step, Verb, Write
from kubeproof.models.typed_store.kinds import GRACE_PERIOD
from kubeproof.models.typed_store.processes import Clash, list_clashes
from kubeproof.models.typed_store.proof.failures import FailedStep
from kubeproof.models.typed_store.replay import History, is_same_object, list_matches

ACTORS = {
    Actor.CONTROLLER: "the controller",
    Actor.USER: "a user",
    Actor.COLLECTOR: "the garbage collector",
    Actor.KUBELET: "the kubelet",
}


class Scene(NamedTuple):
    """One write in words."""

    actor: str
    decision: str
    """The name of its decision, if the user has declared that."""
    request: str
    remarks: tuple[str, ...]
    """What was wrong with what it had read."""

    def __str__(self) -> str:
        actor = f"{self.actor} ({self.decision})" if self.decision else self.actor
        return "; ".join((f"{actor} {self.request}", *self.remarks))


def tell_run(run: History) -> list[Scene]:
    """Return a scene for each write."""
    return [_make_scene(move.step, run.bindings[number], _list_remarks(run, number)) for number, move in enumerate(run.moves)]


def tell_failure(claim: Property, failure: FailedStep) -> Iterator[str]:
    """Yield the lines that show a step for which the induction fails."""
    latest = {(each.kind, each.values["uid"]): each for each in failure.versions}.values()
    yield "the store has had these versions, in this order, although perhaps no run writes them:"
    for number, version in enumerate(failure.versions, 1):
        age = "replaced" if version not in latest else "removed" if version.is_removed else "current"
        yield f"({number}) {name_object(version)} with {write_fields(version)}: {age}"
    reads = [failure.bindings[each.version] for each in failure.step.earlier if isinstance(each, Read)]
    numbers = " and ".join(f"({failure.versions.index(version) + 1})" for version in reads)
    remarks = iter([f"it has read {numbers}"] if reads else [])
    yield f"then {_make_scene(failure.step, failure.bindings, remarks)}"
    values = ", ".join(f"{variable.name}={write_value(value)}" for variable, value in failure.parameters.items())
    yield f"this violates {claim.name} for {values}" if values else f"this violates {claim.name}"


def name_object(version: Stored) -> str:
    """Return what a story calls an object, which is its UID."""
    return str(version.values["uid"])


def write_value(value: Any) -> str:
    """Return a value, a map or an object as text."""
    if isinstance(value, Stored):
        return name_object(value)
    if isinstance(value, dict):
        return "{" + ", ".join(f"{write_value(key)}: {write_value(entry)}" for key, entry in value.items() if entry) + "}"
    return f'"{value}"' if isinstance(value, str) else str(value)


def write_fields(version: Stored) -> str:
    """Return the fields that a version has, without its UID, and without the grace period that each new pod has."""
    omitted = ("uid",) if version.values.get("deleting") else ("uid", GRACE_PERIOD)
    values = ((name, version.values.get(name)) for name in version.kind.fields if name not in omitted)
    return ", ".join(f"{name}={write_value(value)}" for name, value in values if value)


def _make_scene(step: Step, bindings: Bindings, remarks: Iterator[str]) -> Scene:
    decision = step.decision
    name = decision.name if decision.name.isidentifier() else ""
    return Scene(ACTORS[decision.actor], name, _write_request(step, bindings), tuple(remarks))


def _write_request(step: Step, bindings: Bindings) -> str:
    write = step.write
    new = bindings[write.new]
    if write.verb is Verb.CREATE:
        generated = " (a generated name)" if write.generates_name else ""
        return f"creates {name_object(new)}{generated} with {write_fields(new)}"
    if write.verb is Verb.DELETE:
        if new.values.get(GRACE_PERIOD):
            return f"deletes {name_object(new)}, which has a grace period"
        return f"deletes {name_object(new)}" + ("" if new.is_removed else ", which a finalizer keeps")
    if step.decision.actor is Actor.KUBELET:
        return f"ends the grace period of {name_object(new)}" + (", which completes its deletion" if new.is_removed else "")
    verb = "updates" if write.precondition is Precondition.RESOURCE_VERSION else "patches"
    names = dict.fromkeys(each.field.name for each in write.assignments)
    changes = ", ".join(f"{name}={write_value(new.values[name])}" for name in names)
    return f"{verb} {name_object(new)} to {changes}" + (", which completes its deletion" if new.is_removed else "")


def _list_remarks(run: History, number: int) -> Iterator[str]:
    move = run.moves[number]
    bindings = run.bindings[number]
    if move.continues is not None:
        yield f"this continues the reconcile of step {move.continues + 1}"
    for operation in move.step.earlier:
        if isinstance(operation, Write) or (isinstance(operation, Read) and not operation.is_removed):
            yield from _tell_staleness(run, number, operation)
        elif isinstance(operation, Miss) and operation in move.step.recent:
            for missed in list_matches(operation, bindings, run.list_stored(number)):
                if operation.freshness is Freshness.CACHED:
                    yield f"its cache lacked {name_object(missed)}"
                else:
                    yield f"its live read came too early to find {name_object(missed)}"
    write = move.step.write
    if write.old and write.target and not is_same_object(bindings[write.old], bindings[write.target]):
        yield f"the request was meant for {name_object(bindings[write.target])}, which had the same name"
    yield from (_tell_clash(clash) for clash in list_clashes(run) if clash.later == number)


def _tell_staleness(run: History, number: int, operation: Read | Write) -> Iterator[str]:
    """Yield a remark if another reconcile has written an object between a read or a response, and the write that rests on it."""
    bindings = run.bindings[number]
    seen = bindings[operation.version if isinstance(operation, Read) else operation.new]
    own = set()
    link = run.moves[number].continues
    while link is not None:
        own.add(link)
        link = run.moves[link].continues
    position = run.versions.index(seen)
    later = [each for each in range(position + 1, number) if is_same_object(run.versions[each], seen) and each not in own]
    if not later or _is_superseded(operation, seen, run.moves[number].step, bindings):
        return
    change = f"its removal in step {later[-1] + 1}" if run.versions[later[-1]].is_removed else f"step {later[0] + 1}"
    if isinstance(operation, Write):
        yield f"it knew {name_object(seen)} from the response of step {position + 1}, before {change}"
    else:
        how = "" if operation.freshness is Freshness.CACHED else " live"
        yield f"it had read {name_object(seen)}{how} as of step {position + 1}, before {change}"


def _is_superseded(operation: Read | Write, seen: Stored, step: Step, bindings: Bindings) -> bool:
    """Whether the reconcile has since got a response with that object, or has read it again after this response."""
    following = step.earlier[step.earlier.index(operation) + 1 :]
    versions = [each.new for each in following if isinstance(each, Write)]
    if isinstance(operation, Write):
        versions += [each.version for each in following if isinstance(each, Read)]
    return any(is_same_object(bindings[version], seen) for version in versions)


def _tell_clash(clash: Clash) -> str:
    earlier = f"step {clash.earlier + 1}"
    if clash.cached is None:
        return f"its reconcile overlaps that of {earlier}, which takes a second worker, a second process or a late request"
    cache = f"its cache of {clash.cached.label} objects"
    if clash.earlier == clash.later:
        return f"{cache} goes back between two reads, which takes a new list from an API server that is behind"
    return f"{cache} is older than in {earlier}, which takes a restart, a second process or a late request"
