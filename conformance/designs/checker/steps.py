"""Turns one write of a decision into the conditions under which a real write is that step, and finds those that fail."""

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.designs.checker.demands import Demands
from kubeproof.conformance.designs.checker.past import Past, tolerate_all, tolerate_external, tolerate_nothing
from kubeproof.conformance.designs.checker.reads import LiveReads
from kubeproof.conformance.designs.checker.run import (
    RealVersion,
    RealWrite,
    Truth,
    Unknown,
    compare,
    conjoin,
    disjoin,
    negate,
)
from kubeproof.conformance.designs.checker.search import (
    Bindings,
    Condition,
    evaluate,
    find_match,
    list_matches,
    split_conjuncts,
)
from kubeproof.conformance.designs.checker.sequels import list_sequel_conditions
from kubeproof.models.logic.formulas import FALSE, Formula, Not, conjunction, disjunction
from kubeproof.models.typed_store.decisions import (
    Actor,
    Choose,
    Freshness,
    Guard,
    Miss,
    Operation,
    Origin,
    Precondition,
    Read,
    Step,
    Verb,
    Write,
)
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.promptness import list_rereads
from kubeproof.models.typed_store.terms import (
    FLAG,
    Attribute,
    Field,
    Literal,
    Same,
    Variable,
    Version,
    describe,
    find_variables,
)


class Failure(NamedTuple):
    """Why a real write is not a step, with the versions that have come nearest to making it one, by their variables."""

    reason: str
    origin: Origin
    versions: Sequence[tuple[str, RealVersion]]
    is_of_effect: bool
    """Whether the step writes something else. Otherwise it has this effect, but may not be taken."""
    formula: Formula | None


class StepMatcher:
    """Compares real writes with one step."""

    def __init__(self, step: Step, outline: Outline) -> None:
        self.step = step
        self._demands = Demands(step, outline)
        # The order decides which condition a report blames. The effect comes first, since it identifies what was read.
        self._effects = [*_list_effects(step.write), *_list_unchanged(step)]
        self._conditions = [
            *self._effects,
            *(condition for operation in step.earlier for condition in _list_guards(operation)),
            *_list_existence(step),
            *list_sequel_conditions(step),
            *_list_live_reads(step),
        ]
        rereads = [*list_rereads(step)]
        self._confirmations = [condition for read in rereads for condition in _list_guards(read)]
        self._knowledge = [
            each
            for each in (*rereads, *step.recent)
            if isinstance(each, Miss) or (isinstance(each, Read) and not each.is_removed)
        ]

    @property
    def label(self) -> str:
        """The name of the decision, with the number of the write if it has several."""
        decision = self.step.decision
        if self.step.previous is None and self.step.write is decision.operations[-1]:
            return decision.name
        return f"{decision.name} (write {sum(isinstance(each, Write) for each in self.step.earlier) + 1})"

    def explains(self, write: RealWrite, past: Past, reads: LiveReads | None = None) -> Truth:
        """Return whether a write with the kind and the verb of this step is such a step.

        Only with the operator's `reads` are its requests checked, and not just their effect.
        """
        conditions = [*self._conditions, *self._list_demands(write, past, reads)]
        bindings = self._bind(write)
        possible = find_match(conditions, past, bindings, tolerate_all)
        if possible is None:
            return False
        if possible.doubt is None or find_match(conditions, past, bindings, tolerate_nothing):
            return True
        best = find_match(conditions, past, bindings, tolerate_external) or possible
        return best.doubt or True

    def is_overtaken(self, write: RealWrite, past: Past) -> bool:
        """Return whether a write is this step only if the result of a fenced read has changed before it was applied."""
        fence = [
            Condition(partial(_is_timely, [each], Actor.USER), _find_needed_variables(each), "", each.origin)
            for each in self.step.recent
            if isinstance(each, Read | Miss) and each.freshness is Freshness.ATOMIC
        ]
        return bool(fence) and find_match([*self._conditions, *fence], past, self._bind(write), tolerate_all) is None

    def find_outdating(self, write: RealWrite, past: Past) -> int | None:
        """Return the time of the version after which this step no longer explains a write, or None if it still does."""

        def is_outdated(time: int) -> bool:
            recent = [
                Condition(partial(_held_since, each, time), _find_needed_variables(each), "", each.origin)
                for each in self._knowledge
            ]
            conditions = [*recent, *self._conditions, *self._confirmations]
            return find_match(conditions, past, self._bind(write), tolerate_external) is None

        return bisect_left(range(past.now), True, key=is_outdated) if is_outdated(past.now) else None

    def note_sequel(self, write: RealWrite, past: Past) -> None:
        """Record which earlier write a write that is certainly this step has continued, if only one is possible."""
        previous = self.step.previous
        if previous is None:
            return
        match = find_match(self._conditions, past, self._bind(write), tolerate_nothing)
        assert match is not None
        sequel = self.step, match.bindings[previous.write.new]
        if sequel not in past.continued:
            past.continued.add(sequel)
            if self.explains(write, past):
                past.continued.remove(sequel)

    def list_failures(self, write: RealWrite, past: Past, reads: LiveReads) -> list[Failure]:
        """Add one condition after the other, and return those that cannot hold together with the ones before."""
        start = self._bind(write)
        nearest = start
        kept: list[Condition] = []
        failed: list[Condition] = []
        for condition in (*self._conditions, *self._list_demands(write, past, reads)):
            if match := find_match([*kept, condition], past, start, tolerate_all):
                kept.append(condition)
                nearest = match.bindings
            else:
                failed.append(condition)
        effects = {*map(id, self._effects)}  # Formulas cannot be compared.
        return [
            Failure(each.failure, each.origin, self._list_read(each, nearest), id(each) in effects, each.formula)
            for each in failed
        ]

    def _list_read(self, condition: Condition, bindings: Bindings) -> list[tuple[str, RealVersion]]:
        read = [each for each in condition.variables if isinstance(each, Version) and each is not self.step.write.new]
        found = [(each.name, bindings[each]) for each in read if each in bindings and not bindings[each].doubt]
        return sorted(found, key=lambda pair: pair[0])

    def _bind(self, write: RealWrite) -> Bindings:
        declared = self.step.write
        bindings: dict[Version | Variable, RealVersion | None] = {declared.new: write.new}
        if declared.old:
            bindings[declared.old] = write.old
        if declared.target and declared.precondition is Precondition.RESOURCE_VERSION:
            bindings[declared.target] = write.old
        return bindings

    def _list_demands(self, write: RealWrite, past: Past, reads: LiveReads | None) -> Iterator[Condition]:
        if reads:
            yield from self._demands.list_conditions(write, past)
            yield from reads.list_conditions(self.step, write.request)


def _find_needed_variables(read: Read | Miss) -> frozenset[Version | Variable]:
    return frozenset([read.version] if isinstance(read, Read) else find_variables(read.condition) - {read.version})


def _held_since(read: Read | Miss, time: int, past: Past, bindings: Bindings) -> bool:
    """Return whether a read may have had its result at a time or later."""
    if isinstance(read, Miss):
        return bool(_find_miss(read, time, past, bindings)[1])
    version = bindings[read.version]
    return not version.is_absent and past.get_span(version).until > time


def _list_effects(write: Write) -> Iterator[Condition]:
    """Yield that the written version is the intended object, and has the intended values."""
    if write.target and write.precondition:
        uid = write.kind.fields["uid"]
        same_object = Same(Attribute(write.new, uid), Attribute(write.target, uid))
        yield Condition.of(same_object, f"the written object is not {write.target.name}", write.origin)
    for position, assignment in enumerate(write.assignments):
        written = Attribute(write.new, assignment.field, assignment.key)
        later = [each.key for each in write.assignments[position + 1 :] if each.field is assignment.field]
        overwritten = [Same(key, assignment.key) for key in later if key is not None and assignment.key is not None]
        failure = f"the write does not set {describe(written).partition('.')[2]} to {describe(assignment.value)}"
        # An update that removes the last finalizer removes the object, and its other changes are never stored.
        is_lost = [_is_removed(write.new)] if write.verb is Verb.UPDATE and _may_remove(write, assignment.field) else []
        yield Condition.of(disjunction(Same(written, assignment.value), *overwritten, *is_lost), failure, write.origin)
    for field, value in write.identity.items():
        failure = f"the {field.name} of the written object is not {describe(value)}"
        yield Condition.of(Same(Attribute(write.new, field), value), failure, write.origin)


def _may_remove(write: Write, field: Field) -> bool:
    return field.finalizer is None and any(map(write.assigns, write.kind.finalizers))


def _is_removed(version: Version) -> Formula:
    kind = version.kind
    return conjunction(Attribute(version, kind.fields["deleting"]), *(Not(Attribute(version, each)) for each in kind.finalizers))


def _list_unchanged(step: Step) -> Iterator[Condition]:
    """Yield that the write does nothing else."""
    write = step.write
    if write.verb is Verb.DELETE:
        return
    if write.generates_name:
        failure = "it generates a name, but an earlier object had this one (for any name, write name=do.any(Name))"
        yield Condition(partial(_has_new_name, write.new), frozenset([write.new]), failure, write.origin)
    for field in write.kind.fields.values():
        is_given = field.name == "uid" or (write.old is None and field in write.kind.identity)
        # One request of a user may do what takes several steps in the design.
        is_free = step.decision.actor is Actor.USER and "update" in field.users
        if is_given or is_free:
            continue
        failure = f"the write also {'changes' if write.old else 'sets'} {field.name}"
        if field.key_type:
            keys = [each.key for each in write.assignments if each.field is field and each.key is not None]
            variables = frozenset([write.new]).union(*map(find_variables, keys))
            yield Condition(
                partial(_keeps_other_entries, write, field, keys), variables, f"{failure} at another key", write.origin
            )
        elif not write.assigns(field):
            absent = FALSE if field.type is FLAG else Literal(field.type, None)
            before = Attribute(write.old, field) if write.old else absent
            yield Condition.of(Same(Attribute(write.new, field), before), failure, write.origin)


def _has_new_name(variable: Version, past: Past, bindings: Bindings) -> Truth:
    new = bindings[variable]
    namesakes, *_ = past.look_up(new.kind.fields["name"], new.values["name"], tolerate_nothing)
    return all(each.doubt or each.key != new.key or each.values["uid"] == new.values["uid"] for each in namesakes)


def _keeps_other_entries(write: Write, field: Field, keys: Sequence[Formula], past: Past, bindings: Bindings) -> Truth:
    old = bindings[write.old].values[field.name] if write.old else {}
    new = bindings[write.new].values[field.name]
    for entries in old, new:
        if isinstance(entries, Unknown):
            return entries
    assigned = [evaluate(key, past, bindings) for key in keys]
    changed = (key for key in old.keys() | new.keys() if old.get(key) != new.get(key))
    return conjoin(disjoin(compare(key, other) for other in assigned) for key in changed)


def _list_guards(operation: Operation) -> Iterator[Condition]:
    """Yield what an operation before the write requires of values. A miss in a cache requires nothing."""
    match operation:
        case Read() | Guard():
            for part in split_conjuncts(operation.condition):
                yield Condition.of(part, f"its guard {describe(part)} does not hold", operation.origin)
        case Choose():
            yield Condition.of_domain(operation.variable, operation.origin, may_be_absent=operation.may_be_absent)
        case Write():
            for effect in _list_effects(operation):
                yield effect._replace(failure=_describe_lacking_write(operation))


def _describe_lacking_write(write: Write) -> str:
    return f"it first has to {write.verb} a {write.kind.label} with these values, and the run has no such write"


def _list_existence(step: Step) -> Iterator[Condition]:
    """Yield that the versions which the decision has in hand have existed."""
    for operation in step.earlier:
        match operation:
            case Read(is_removed=True):
                variable = operation.version
                yield _require(variable, _has_left, f"{variable.name} has not left the store", operation.origin)
            case Read():
                variable = operation.version
                yield _require(variable, _is_readable, f"no {variable.kind.label} fits {variable.name}", operation.origin)
            case Write():
                yield _require(operation.new, _has_existed, _describe_lacking_write(operation), operation.origin)


def _require(variable: Version, holds: Callable[[RealVersion, Past], Truth], failure: str, origin: Origin) -> Condition:
    return Condition(lambda past, bindings: holds(bindings[variable], past), frozenset([variable]), failure, origin)


def _has_existed(version: RealVersion, _past: Past) -> Truth:
    return version.has_existed


def _has_left(version: RealVersion, past: Past) -> Truth:
    """The event of a deletion may have any earlier version of its object, as client-go's DeletedFinalStateUnknown does."""
    return conjoin([version.has_existed, disjoin(truth for _, truth in past.list_removals(version))])


def _is_readable(version: RealVersion, _past: Past) -> Truth:
    """An object that only a foreign finalizer keeps has left the store of the design, but a real client can still read it."""
    return not version.is_absent and version.has_existed


def _list_live_reads(step: Step) -> Iterator[Condition]:
    """Yield that each live read can have had its result at some time after the operations before it."""
    variables: frozenset[Version | Variable] = frozenset()
    for position, operation in enumerate(step.earlier):
        match operation:
            case Read():
                variables |= {operation.version}
                failure = f"{operation.version.name} was outdated when the decision would have read it live"
            case Miss():
                variables |= find_variables(operation.condition) - {operation.version}
                failure = f"a live read would have found a {operation.version.kind.label} with {describe(operation.condition)}"
            case Write():
                variables |= {operation.new}
        if isinstance(operation, Read | Miss) and operation.freshness is not Freshness.CACHED:
            test = partial(_is_timely, step.earlier[: position + 1], step.decision.actor)
            yield Condition(test, variables, failure, operation.origin)


def _is_timely(operations: Sequence[Operation], actor: Actor, past: Past, bindings: Bindings) -> Truth:
    """Give each operation the earliest time that it can have, and return whether the last one has any.

    No cluster enforces the fence that a design may assume, so the operator's atomic reads count as live ones.
    """
    time = 0 if actor is Actor.CONTROLLER else past.now
    truth: Truth = True
    for operation in operations:
        match operation:
            case Read(is_removed=True):
                removals = past.list_removals(bindings[operation.version])
                time = max(time, min((past.get_span(removal).since for removal, _ in removals), default=0))
            case Read():
                span = past.get_span(bindings[operation.version])
                time = max(time, span.since)
                truth = span.contains(time)
            case Miss() if operation.freshness is not Freshness.CACHED:
                time, truth = _find_miss(operation, time, past, bindings)
            case Write():
                time = max(time, past.get_span(bindings[operation.new]).since)
    return truth


def _find_miss(miss: Miss, start: int, past: Past, bindings: Bindings) -> tuple[int, Truth]:
    """Return the first time from `start` on at which the store may have had no such object, and whether it ever had none."""
    matches = [*list_matches(miss.version, miss.condition, past, bindings)]
    spans = [past.get_span(version) for version, _ in matches]
    ends = {int(end) for span in spans for end in (span.until, span.sure_until) if start < end <= past.now}
    possible = {}
    for time in sorted({start, *ends}):
        if is_missed := negate(disjoin(conjoin([truth, past.is_stored(version, time)]) for version, truth in matches)):
            possible[time] = is_missed
    return min(possible, default=start), disjoin(possible.values())
