"""Proves properties by induction on the last write of a run. The invariants are proven together, so each may help the others."""

from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import closing, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import z3

from kubeproof.models.logic.counterexamples import ReadersDisagree
from kubeproof.models.logic.formulas import Formula
from kubeproof.models.logic.unbounded import Status
from kubeproof.models.logic.z3_terms import Made, negation
from kubeproof.models.typed_store.decisions import Guard, Property, Step
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.proof.failures import FailedStep, decode_failure
from kubeproof.models.typed_store.proof.lemmas import Store, add_last_write, list_lemmas
from kubeproof.models.typed_store.proof.queries import Effort, Query
from kubeproof.models.typed_store.proof.steps import Execution
from kubeproof.models.typed_store.proof.symbols import AnyVersion, Symbols
from kubeproof.models.typed_store.replay import History, find_violation
from kubeproof.models.typed_store.terms import Exists, Variable, Version, walk
from kubeproof.models.typed_store.translation import YES, Values, all_of, any_of, translate

FOR_LEMMAS = Effort(distance=2, instances=2_000, work=100_000_000)

_shared_lemmas: ContextVar[set[Hashable]] = ContextVar("shared_lemmas")


@contextmanager
def share_lemmas() -> Iterator[None]:
    """Let the provers within the block omit the lemmas that another one has proven from the same premises.

    Each remedy is tested on a variant of the design, which differs in the writes of few kinds. Without this, each hazard would
    cost the lemmas of all kinds. Nothing outlives the block, since Z3's results depend on the work that it has done before.
    """
    token = _shared_lemmas.set(set())
    try:
        yield
    finally:
        _shared_lemmas.reset(token)


def ask_no_opinion(_query: Query) -> None:
    """Accept a refuted query without a second solver."""


class State:
    """The store before NOW, or after the write of `new` at NOW."""

    def __init__(self, query: Query, new: AnyVersion | None = None) -> None:
        self._query = query
        self._symbols = query.symbols
        self._new = new

    def _has(self, version: AnyVersion, *, is_past: bool) -> Made:
        """Return the formula that a version is stored, or that it ever was."""
        conditions = [version.was_stored] if is_past else [version.was_stored, version.is_same(version.latest)]
        found = all_of(conditions)
        if self._new is not None and self._new.kind is version.kind:
            is_kept = YES if is_past else negation(version.is_of_object(self._new))
            found = any_of([all_of([found, is_kept]), version.is_same(self._new)])
        return found if is_past else all_of([found, negation(version.is_removed)])

    def _pick(self, variable: Version, distance: int, *, is_past: bool) -> tuple[AnyVersion, Made]:
        """Return a new constant, and the formula that it is a version of this state."""
        version = self._symbols.make_version(variable.kind)
        is_earlier = any_of([self._query.mention(version, distance), negation(version.was_stored)])
        return version, all_of([self._has(version, is_past=is_past), is_earlier])

    def _translate(self, formula: Formula, values: Values, distance: int, *, is_positive: bool) -> Made:
        def encode_exists(exists: Exists, outer: Values, is_positive: bool) -> Made:
            def meets(version: AnyVersion, far: int) -> Made:
                return self._translate(exists.condition, {**outer, exists.version: version}, far, is_positive=is_positive)

            if is_positive:
                version, is_there = self._pick(exists.version, distance, is_past=exists.is_past)
                return all_of([is_there, meets(version, distance)])
            none_meets = self._query.for_all(
                exists.version.kind,
                lambda version: self._has(version, is_past=exists.is_past),
                lambda version, far: negation(meets(version, far + 1)),
            )
            return negation(none_meets)

        return translate(formula, values, self._symbols.encode, encode_exists, is_positive=is_positive)

    def assume(self, claim: Property, values: Values, distance: int = 0) -> Made:
        """Return the formula that an invariant holds for all values of the parameters that `values` lacks."""
        if len(values) == len(claim.parameters):
            return self._translate(claim.condition, values, distance + 1, is_positive=True)
        parameter = claim.parameters[len(values)]

        def conclude(value: Any, far: int) -> Made:
            return self.assume(claim, {**values, parameter: value}, far)

        if isinstance(parameter, Variable):
            return self._query.for_all(parameter.type, lambda value: self._is_value(parameter, value), conclude, distance)
        is_past = parameter in claim.past
        return self._query.for_all(parameter.kind, lambda version: self._has(version, is_past=is_past), conclude, distance)

    def deny(self, claim: Property, values: dict[Version | Variable, Any]) -> Made:
        """Return the formula that a property is false. The constants for its parameters are added to `values`."""
        parts = []
        for parameter in claim.parameters:
            if isinstance(parameter, Variable):
                values[parameter] = z3.FreshConst(self._symbols.get_sort(parameter.type))
                self._query.notice_value(parameter.type, values[parameter], YES, 0)
                parts.append(self._is_value(parameter, values[parameter]))
            else:
                values[parameter], is_there = self._pick(parameter, 0, is_past=parameter in claim.past)
                parts.append(is_there)
        return all_of([*parts, negation(self._translate(claim.condition, values, 0, is_positive=False))])

    def _is_value(self, parameter: Variable, value: Made) -> Made:
        return all_of([self._symbols.is_set(parameter.type, value), self._symbols.is_valid(parameter.type, value)])


@dataclass
class Proof:
    """The outcome for one property."""

    obligations: int = 0
    proved: int = 0
    failure: FailedStep | None = None
    helpers: list[Property] = field(default_factory=list)
    """The other invariants that it has assumed."""

    @property
    def is_complete(self) -> bool:
        """Whether all obligations are proven."""
        return self.proved == self.obligations


class Prover:
    """Proves the properties of one design. `on_proof` gets each query that was refuted, for a second opinion."""

    def __init__(self, outline: Outline, on_proof: Callable[[Query], None] = ask_no_opinion) -> None:
        self._outline = outline
        self._symbols = Symbols(outline)
        self._store = Store(self._symbols)
        self._lemmas = list(list_lemmas(self._symbols))
        self._on_proof = on_proof
        self._lemmas_proved: list[bool] = []

    def prove(self, claims: Sequence[Property], effort: Effort, proven: Sequence[Property] = ()) -> dict[Property, Proof]:
        """Try to prove these properties, with the help of those that are already `proven`."""
        proofs: dict[Property, Proof] = {}
        known = [claim for claim in proven if claim.trigger is None]
        assumed = [claim for claim in claims if claim.trigger is None]
        while True:
            proofs |= {claim: self._prove_one(claim, [*known, *assumed], effort) for claim in assumed}
            remaining = [claim for claim in assumed if proofs[claim].is_complete]
            if len(remaining) == len(assumed):
                break
            assumed = remaining  # The other proofs may rest on one that has failed.
        return proofs | {claim: self._prove_one(claim, [*known, *assumed], effort) for claim in claims if claim.trigger}

    def exclude(self, step: Step, effort: Effort) -> Proof:
        """Try to prove that a step is never taken."""
        proof = Proof(obligations=1 + self._count_lemmas())
        query, _ = self._start_query(step)
        if self._refute(query, effort) is Status.PROVED:
            proof.proved = 1 + sum(self._prove_lemmas())
        return proof

    def is_trivial(self, claim: Property) -> bool:
        """Whether the condition of a property is true for any objects at all."""
        query = Query(self._symbols, lambda _: YES)
        written = (claim.trigger.old, claim.trigger.new) if claim.trigger else ()
        values: dict[Version | Variable, Any] = {each: self._symbols.make_version(each.kind) for each in written if each}
        query.add(State(query).deny(claim, values))
        with closing(query):
            return query.refute(FOR_LEMMAS) is Status.PROVED

    def is_idle(self, step: Step, guard: Guard) -> bool:
        """Whether a guard of a step follows from what the reconcile has checked before it."""
        query = Query(self._symbols, self._store.describe)
        execution = Execution(query, step, add_last_write(query, step.write.kind), 0)
        query.add(*(execution.conditions[each] for each in step.earlier[: step.earlier.index(guard)]))
        query.add(negation(execution.conditions[guard]))
        with closing(query):
            return query.refute(FOR_LEMMAS) is Status.PROVED

    def _start_query(self, step: Step) -> tuple[Query, Execution]:
        """Return a query with all lemmas, in which the last write is that of a step."""
        query = Query(self._symbols, self._store.describe)
        execution = Execution(query, step, add_last_write(query, step.write.kind), 0)
        query.add(execution.formula)
        self._store.assume(query)
        for lemma in self._lemmas:
            lemma.assume(query)
        return query, execution

    def _count_lemmas(self) -> int:
        return len(self._outline.kinds) + len(self._lemmas)

    def _prove_one(self, claim: Property, invariants: Sequence[Property], effort: Effort) -> Proof:
        steps = list(self._list_threats(claim))
        proof = Proof(obligations=1 + len(steps) + self._count_lemmas())
        proof.helpers = [each for each in invariants if each is not claim]
        if find_violation(claim, History()) is not None:
            return proof
        proof.proved += 1
        for step in steps:
            query, execution = self._start_query(step)
            query.add(*(State(query).assume(each, {}) for each in invariants))
            if claim.trigger is None:
                values: dict[Version | Variable, Any] = {}
                query.add(State(query, execution.bindings[step.write.new]).deny(claim, values))
            else:
                values = claim.trigger.bind(step.write, execution.bindings)
                query.add(State(query).deny(claim, values))
            if self._refute(query, effort) is not Status.PROVED:
                if query.model is not None:
                    proof.failure = decode_failure(query, step, execution.bindings, values)
                return proof
            proof.proved += 1
        proof.proved += sum(self._prove_lemmas())
        return proof

    def _list_threats(self, claim: Property) -> Iterator[Step]:
        """Yield the steps that a property is about. An invariant does not notice the writes of other kinds."""
        versions = [*claim.parameters, *(part.version for part in walk(claim.condition) if isinstance(part, Exists))]
        kinds = {each.kind for each in versions if isinstance(each, Version)}
        for step in self._outline.steps:
            if claim.trigger.matches(step) if claim.trigger else step.write.kind in kinds:
                yield step

    def _prove_lemmas(self) -> list[bool]:
        if not self._lemmas_proved:
            self._lemmas_proved = [each for kind in self._outline.kinds for each in self._prove_lemmas_of(kind)]
        return self._lemmas_proved

    def _prove_lemmas_of(self, kind: Kind) -> list[bool]:
        denials: list[Callable[[Query], None]] = [partial(self._store.deny, kind=kind)]
        denials += (lemma.deny for lemma in self._lemmas if lemma.kind is kind)
        # The queries say what the writers of this kind do, and know nothing of other steps but the lemma of the store.
        premises = kind, tuple(step.decision for step in self._outline.list_writers(kind)), self._store.summarize()
        shared = _shared_lemmas.get(set())
        if (premises, self._on_proof) in shared:
            return [True] * len(denials)
        proved = [*map(self._prove_lemma, denials)]
        if all(proved):
            # A prover that asks for a second opinion must not rely on a proof that has had none.
            shared |= {(premises, self._on_proof), (premises, ask_no_opinion)}
        return proved

    def _prove_lemma(self, deny: Callable[[Query], None]) -> bool:
        query = Query(self._symbols, self._store.describe)
        deny(query)
        status = self._refute(query, FOR_LEMMAS)
        if status is Status.REFUTED:
            raise ReadersDisagree("a generated lemma does not follow from the steps of the design")
        return status is Status.PROVED

    def _refute(self, query: Query, effort: Effort) -> Status:
        status = query.refute(effort)
        if status is Status.PROVED:
            self._on_proof(query)
        query.close()
        return status
