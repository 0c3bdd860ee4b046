"""One write of a run as a formula: the choice among all steps of the design, and what each of them requires."""

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Any

import z3

from kubeproof.models.logic.formulas import Formula
from kubeproof.models.logic.z3_terms import Made, equality, implication, is_true, negation
from kubeproof.models.typed_store.decisions import Choose, Freshness, Guard, Miss, Operation, Precondition, Read, Step, Write
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.replay import Move
from kubeproof.models.typed_store.search.bits import POSITION, Codes, Register
from kubeproof.models.typed_store.terms import ValueType, Variable, Version
from kubeproof.models.typed_store.translation import all_of, any_of, differ, translate


class Frame:
    """The write that follows the `earlier` ones. Its steps share their variables, since only one of them is taken."""

    def __init__(self, outline: Outline, codes: Codes, earlier: Sequence[Frame]) -> None:
        self.codes = codes
        self.earlier = tuple(earlier)
        self.position = z3.BitVecVal(len(earlier), POSITION)
        self.taken = {step: z3.FreshBool() for step in outline.steps}
        self.slots = {kind: Register(kind, codes) for kind in outline.kinds}
        """For each kind, the version that is stored if the frame `writes` that kind."""
        self.writes = {kind: any_of(self.taken[step] for step in outline.list_writers(kind)) for kind in outline.kinds}
        self.continued_at = z3.FreshConst(POSITION)
        """The position of the next write of the same reconcile."""
        self.registers: dict[tuple[Kind, int], Register] = {}
        self.values: dict[tuple[ValueType, int], Made] = {}
        self.latest = {kind: self._track_latest(kind) for kind in outline.kinds}
        """For each frame up to this one, the formula that its version is the latest of its object after this write."""
        self._was_stored: dict[tuple[Register, bool], Made] = {}
        self.attempts = {step: Attempt(self, step) for step in outline.steps}

    @cached_property
    def inputs(self) -> dict[Register, Made]:
        """For each register, the formula that the step which is taken needs its version."""
        users: dict[Register, list[Made]] = {register: [] for register in self.registers.values()}
        for step, attempt in self.attempts.items():
            for register in attempt.list_inputs():
                users[register].append(self.taken[step])
        return {register: any_of(taken) for register, taken in users.items()}

    def _track_latest(self, kind: Kind) -> list[Made]:
        flags = []
        for number, frame in enumerate(self.earlier):
            is_replaced = all_of([self.writes[kind], equality(self.slots[kind].uid, frame.slots[kind].uid)])
            flags.append(all_of([self.earlier[-1].latest[kind][number], negation(is_replaced)]))
        return [*flags, self.writes[kind]]

    def was_stored(self, version: Register, *, is_latest: bool = False) -> Made:
        """Return `find_among` for the earlier frames. The steps share the formula."""
        if (version, is_latest) not in self._was_stored:
            self._was_stored[version, is_latest] = find_among(self.earlier, version, is_latest=is_latest)
        return self._was_stored[version, is_latest]

    def list_constraints(self) -> Iterator[Made]:
        """Yield the formulas that exactly one step is taken, and that it is possible."""
        yield any_of(self.taken.values())
        yield z3.AtMost(*self.taken.values(), 1)
        for step, attempt in self.attempts.items():
            yield implication(self.taken[step], all_of(attempt.list_conditions()))

    def decode(self, model: Any) -> Move:
        """Return the move that a model has in this frame."""
        return next(attempt.decode(model) for step, attempt in self.attempts.items() if is_true(model, self.taken[step]))


def list_versions(frames: Sequence[Frame], kind: Kind, *, is_latest: bool) -> list[tuple[Made, Register]]:
    """Return the version of each frame, with the formula that it was stored, or that it is the latest after all of them."""
    if is_latest and frames:
        return [(flag, frame.slots[kind]) for flag, frame in zip(frames[-1].latest[kind], frames, strict=True)]
    return [(frame.writes[kind], frame.slots[kind]) for frame in frames]


def find_among(frames: Sequence[Frame], version: Register, *, is_latest: bool) -> Made:
    """Return the formula that a version is one of these."""
    versions = list_versions(frames, version.kind, is_latest=is_latest)
    return any_of(all_of([flag, equality(version.term, other.term)]) for flag, other in versions)


class Attempt:
    """One step in one frame."""

    def __init__(self, frame: Frame, step: Step) -> None:
        self._frame = frame
        self._step = step
        self.counts: Counter[Kind | ValueType] = Counter()
        """How many of the frame's registers and values it takes."""
        self.bindings: dict[Version | Variable, Any] = {}
        self.finals: dict[Read, Register] = {}
        """For a read of a removed object, the version with which that has left the store."""
        for operation in (*step.earlier, step.write):
            self._allocate(operation)
        name_type = step.write.kind.fields["name"].type
        self._generated_name = self._take_value(name_type) if step.write.generates_name else None
        self._continuations: dict[int, Made] = {}

    def _allocate(self, operation: Operation) -> None:
        match operation:
            case Choose():
                self.bindings[operation.variable] = self._take_value(operation.variable.type)
            case Read():
                self.bindings[operation.version] = self._take_register(operation.version.kind)
                if operation.is_removed:
                    self.finals[operation] = self._take_register(operation.version.kind)
            case Write():
                if operation.old and operation.target and operation.precondition is Precondition.RESOURCE_VERSION:
                    self.bindings[operation.old] = self.bindings[operation.target]
                elif operation.old:
                    self.bindings[operation.old] = self._take_register(operation.kind)
                if operation is self._step.write:
                    self.bindings[operation.new] = self._frame.slots[operation.kind]
                else:
                    self.bindings[operation.new] = self._take_register(operation.kind)

    def _take_register(self, kind: Kind) -> Register:
        self.counts[kind] += 1
        key = kind, self.counts[kind]
        if key not in self._frame.registers:
            self._frame.registers[key] = Register(kind, self._frame.codes)
        return self._frame.registers[key]

    def _take_value(self, value_type: ValueType) -> Made:
        self.counts[value_type] += 1
        key = value_type, self.counts[value_type]
        if key not in self._frame.values:
            self._frame.values[key] = z3.FreshConst(self._frame.codes.get_sort(value_type))
        return self._frame.values[key]

    def list_inputs(self) -> list[Register]:
        """Return the versions that the step needs."""
        written = self._step.write.new
        inputs = [value for variable, value in self.bindings.items() if isinstance(variable, Version) and variable is not written]
        return [*inputs, *self.finals.values()]

    def list_conditions(self) -> Iterator[Made]:
        """Yield what the step requires. What precedes its decision's previous write was required of that."""
        observed: list[Made] = []
        """The positions of the writes that precede the next operation."""
        if self._step.previous is not None:
            yield self._continue(self._step.previous)
            observed.append(self.bindings[self._step.previous.write.new].position)
        time = None
        for operation in self._step.recent:
            if isinstance(operation, Read | Miss) and operation.freshness is Freshness.LIVE:
                before = time
                time = z3.FreshConst(POSITION)
                yield from (z3.ULT(position, time) for position in observed)
                if before is not None:
                    yield z3.ULE(before, time)
                yield self.read_at(operation, time)
            yield from self._perform(operation)
            if isinstance(operation, Read):
                observed.append(self.finals.get(operation, self.bindings[operation.version]).position)
        yield from self._write(self._step.write)

    def _translate(self, formula: Formula) -> Made:
        return translate(formula, self.bindings, self._frame.codes.encode)

    def _continue(self, previous: Step) -> Made:
        for number, frame in enumerate(self._frame.earlier):
            parts = [frame.taken[previous], equality(frame.continued_at, self._frame.position)]
            for variable, value in frame.attempts[previous].bindings.items():
                own = self.bindings[variable]
                parts.append(equality(own.term, value.term) if isinstance(own, Register) else equality(own, value))
            self._continuations[number] = all_of(parts)
        return any_of(self._continuations.values())

    def _perform(self, operation: Operation) -> Iterator[Made]:
        match operation:
            case Choose(may_be_absent=False):
                yield differ(self.bindings[operation.variable], self._frame.codes.encode(operation.variable.type, None))
            case Guard():
                yield self._translate(operation.condition)
            case Miss(freshness=Freshness.ATOMIC):
                yield self._miss(self._list_matches(operation), self._frame.earlier, operation.version.kind)
            case Read():
                version = self.bindings[operation.version]
                yield self._frame.was_stored(version, is_latest=operation.freshness is Freshness.ATOMIC)
                yield self._translate(operation.condition)
                if final := self.finals.get(operation):
                    yield all_of([self._frame.was_stored(final), final.is_removed, equality(final.uid, version.uid)])
                else:
                    yield negation(version.is_removed)

    def read_at(self, operation: Read | Miss, time: Made) -> Made:
        """Return the formula that a read has the result that the store had after so many writes."""
        moments = [self._frame.earlier[:count] for count in range(len(self._frame.earlier) + 1)]
        if isinstance(operation, Read):
            results = [find_among(frames, self.bindings[operation.version], is_latest=True) for frames in moments]
        else:
            matches = self._list_matches(operation)
            results = [self._miss(matches, frames, operation.version.kind) for frames in moments]
        return any_of(all_of([time == count, result]) for count, result in enumerate(results))

    def _list_matches(self, miss: Miss) -> list[Made]:
        slots = [frame.slots[miss.version.kind] for frame in self._frame.earlier]
        return [translate(miss.condition, {**self.bindings, miss.version: slot}, self._frame.codes.encode) for slot in slots]

    def _miss(self, matches: Sequence[Made], frames: Sequence[Frame], kind: Kind) -> Made:
        """Return the formula that no object which is stored after these frames matches."""
        versions = zip(list_versions(frames, kind, is_latest=True), matches, strict=False)
        return negation(any_of(all_of([flag, negation(slot.is_removed), match]) for (flag, slot), match in versions))

    def _write(self, write: Write) -> Iterator[Made]:
        new = self.bindings[write.new]
        old = None if write.old is None else self.bindings[write.old]
        yield equality(new.position, self._frame.position)
        yield from (equality(new.get(field), self._translate(value)) for field, value in write.identity.items())
        yield from self._assign(write, old, new)
        if old is None:
            yield from self._create(write.kind, new)
            return
        yield self._frame.was_stored(old, is_latest=True)
        yield negation(old.is_removed)
        if write.target and write.precondition is Precondition.UID:
            yield equality(old.uid, self.bindings[write.target].uid)
        for finalizer in filter(write.assigns, write.kind.finalizers):
            yield implication(all_of([old.get(write.kind.fields["deleting"]), new.get(finalizer)]), old.get(finalizer))

    def _assign(self, write: Write, old: Register | None, new: Register) -> Iterator[Made]:
        codes = self._frame.codes
        for field in write.kind.fields.values():
            if old is None and (field.name == "uid" or field in write.kind.identity):
                continue
            keys = new.list_keys(field)
            cells = [codes.encode(field.type, None)] * len(keys) if old is None else old.list_cells(field)
            for assignment in (each for each in write.assignments if each.field is field):
                value = self._translate(assignment.value)
                if assignment.key is None:
                    cells = [value]
                    continue
                key = self._translate(assignment.key)
                yield any_of(equality(key, own) for own in keys)
                cells = [z3.If(equality(key, own), value, cell) for own, cell in zip(keys, cells, strict=True)]
            yield from map(equality, new.list_cells(field), cells)

    def _create(self, kind: Kind, new: Register) -> Iterator[Made]:
        codes = self._frame.codes
        earlier = list_versions(self._frame.earlier, kind, is_latest=False)
        # Objects get their UIDs in order, so that runs which differ only in them are tried once.
        yield from (implication(flag, z3.ULT(other.uid, new.uid)) for flag, other in earlier)
        before = new.uid - 1
        yield any_of([new.uid == 1, *(all_of([flag, equality(other.uid, before)]) for flag, other in earlier)])
        yield z3.ULE(new.uid, codes.list_constants(kind.uid_type)[-1])
        yield from (differ(new.get(field), codes.encode(field.type, None)) for field in kind.identity)
        has_name = [all_of(equality(new.get(field), other.get(field)) for field in kind.identity) for _, other in earlier]
        yield self._miss(has_name, self._frame.earlier, kind)
        if self._generated_name is not None:
            name = kind.fields["name"]
            yield equality(new.get(name), self._generated_name)
            yield from (implication(flag, differ(other.get(name), self._generated_name)) for flag, other in earlier)
            texts = [code for code in codes.list_values(name.type) if isinstance(code, str) and not name.type.choices]
            yield from (differ(self._generated_name, codes.encode(name.type, text)) for text in texts)

    def decode(self, model: Any) -> Move:
        """Return the move that a model has, if it takes this step."""
        codes = self._frame.codes
        reads = {}
        values = {}
        for operation in self._step.recent:
            if isinstance(operation, Read):
                reads[operation.version] = model.eval(self.bindings[operation.version].position, model_completion=True).as_long()
            elif isinstance(operation, Choose):
                values[operation.variable] = codes.decode(operation.variable.type, model, self.bindings[operation.variable])
        continues = next((number for number, formula in self._continuations.items() if is_true(model, formula)), None)
        name = None
        if self._generated_name is not None:
            name = codes.decode(self._step.write.kind.fields["name"].type, model, self._generated_name)
        return Move(self._step, reads, values, continues, name)
