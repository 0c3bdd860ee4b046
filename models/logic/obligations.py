"""Proof obligations: the formulas that must be proven for every property."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import partial

from kubeproof.models.logic import finiteness, rankings
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import Formula, Variable
from kubeproof.models.logic.rewriting import has_count, symbols_of
from kubeproof.models.logic.specification import Kind, Lemma, Property, Specification
from kubeproof.models.logic.sums import sum_facts
from kubeproof.models.logic.text import digest
from kubeproof.models.logic.theorems import Theorem

# No declared name contains a parenthesis, so none can be taken for one of these.
INITIALLY = "(initially)"
"""Replaces the name of an action: the property holds in the initial states."""
FOLLOWS = "(follows)"
"""Replaces the name of an action: the property follows from others."""
AXIOM = "(axiom)"
"""Replaces the name of an action: an axiom is justified."""
LEMMA = "(lemma) "
"""Precedes the name of a lemma, in place of a property: the lemma holds wherever the action is enabled."""
FINITENESS = "(finiteness)"
"""Replaces the name of a property: the sets that are counted or ranked are finite."""


def is_closed(hypothesis: str) -> bool:
    """Whether a hypothesis of this name has no free variables, so that it is the same in every obligation."""
    return not hypothesis.startswith(("guard ", "given ", LEMMA))


@dataclass(frozen=True, slots=True, eq=False)
class Obligation:
    """A proof obligation: the named hypotheses imply the goal, for all values of the variables.

    `action` is the name of an action, INITIALLY, FOLLOWS or AXIOM, or the name of a premise. `target` names the property,
    theorem, lemma or axiom.
    """

    action: str
    target: str
    variables: tuple[Variable, ...]
    hypotheses: dict[str, Formula]
    goal: Formula
    step: Action | None = None
    """The action after which the goal must hold; None if the obligation is about a single state."""
    is_hypothesis: bool = False
    """Whether the goal is one of the hypotheses, because the action changes no symbol of the invariant."""

    @property
    def name(self) -> str:
        return f"{self.action}: {self.target}"

    def fingerprint(self) -> str:
        """Return a fingerprint that changes if the goal does."""
        return digest(self.goal)


def obligation(spec: Specification, name: str) -> Obligation:
    """Return the obligation with the name "action: target"."""
    action, _, target = name.partition(": ")
    if target == FINITENESS or target in spec.theorems:
        return _add_sums(spec, Obligation(action, target, *_list_premises(spec, target)[action]()))
    return _add_sums(spec, _add_sizes(spec, _of_safety(spec, action, target)))


def _list_premises(spec: Specification, target: str) -> finiteness.Premises:
    if target == FINITENESS:
        return finiteness.list_premises(spec.select_for(None))
    theorem = spec.theorems[target]
    variant = spec.select_for(theorem)
    premises = rankings.list_premises(variant, theorem)
    if theorem.start is None or any(lemma.start == theorem.start for lemma in theorem.lemmas):
        return premises
    return {f"anywhere {name}": premise for name, premise in _list_start_premises(variant).items()} | premises


def _list_start_premises(variant: Specification) -> finiteness.Premises:
    """Return that the invariants of an arbitrary first state are inductive by themselves, and keep the sets finite."""

    def preserve(action: Action, invariant: Property) -> finiteness.Premise:
        step = _add_sizes(variant, _of_property(variant, action.name, invariant))
        return finiteness.Premise(step.variables, step.hypotheses, step.goal, action)

    premises = finiteness.list_premises(variant)
    for invariant in variant.invariants():
        for action in variant.actions.values():
            if not leaves_alone(action, invariant):
                premises[f"{action.name} keeps {invariant.name}"] = partial(preserve, action, invariant)
    return premises


def _add_sizes(spec: Specification, plain: Obligation) -> Obligation:
    """Add what is true of sizes. They slow a proof down, so that of a step gets them only if its goal or a guard counts."""
    if not spec.sizes or plain.is_hypothesis or plain.action == AXIOM:
        return plain
    if plain.step is None:
        return replace(plain, hypotheses=plain.hypotheses | finiteness.size_facts(spec))
    if not has_count(plain.goal) and not has_count(plain.step.guard()):
        return plain
    return replace(plain, hypotheses=plain.hypotheses | finiteness.size_facts(spec) | finiteness.step_facts(spec, plain.step))


def _add_sums(spec: Specification, plain: Obligation) -> Obligation:
    """Add what is true of sums wherever the facts about sizes are assumed, except in the proofs that sums are finite."""
    if finiteness.COUNTS_FINITE_SET in plain.action or not any(map(finiteness.is_counting_fact, plain.hypotheses)):
        return plain
    premise = finiteness.Premise(plain.variables, plain.hypotheses, plain.goal, plain.step)
    return replace(plain, hypotheses=plain.hypotheses | sum_facts(spec, premise))


def _of_safety(spec: Specification, action: str, target: str) -> Obligation:
    if action == AXIOM:
        shown_by = spec.axioms[target].shown_by
        assert shown_by is not None
        return Obligation(AXIOM, target, (), {}, shown_by)
    if target.startswith(LEMMA):
        lemma = spec.lemmas[target.removeprefix(LEMMA)]
        return _of_lemma(spec.select_for(lemma), lemma)
    claim = spec.properties[target]
    return _of_property(spec.select_for(claim), action, claim)


def _of_property(spec: Specification, action: str, each: Property) -> Obligation:
    axioms = _axioms(spec)
    target = each.name
    if action == INITIALLY:
        initial = {f"initially {label}": formula for label, formula in spec.initially.items()}
        return Obligation(action, target, each.variables, axioms | initial, each.holds())
    assumed = axioms | _invariants(assumed_by(spec, each))
    if action == FOLLOWS:
        return Obligation(action, target, each.variables, assumed, each.holds())
    step = spec.actions[action]
    variables = (*step.parameters, *each.variables)
    if leaves_alone(step, each):
        return Obligation(action, target, variables, assumed | _guards(step), each.holds(), step, each.kind is Kind.INVARIANT)
    possible = assumed | _guards(step) | _lemmas(spec.lemmas_of(action))
    return Obligation(action, target, variables, possible, each.across(step.updates), step)


def _of_lemma(spec: Specification, lemma: Lemma) -> Obligation:
    """Return the obligation of a lemma, which may assume the earlier lemmas of the same action."""
    action = spec.actions[lemma.action]
    lemmas = spec.lemmas_of(lemma.action)
    invariants = _invariants(spec.properties[each] for each in lemma.using)
    hypotheses = _axioms(spec) | invariants | _guards(action) | _lemmas(lemmas[: lemmas.index(lemma)])
    return Obligation(action.name, LEMMA + lemma.name, action.parameters, hypotheses, lemma.formula)


def leaves_alone(step: Action, target: Property) -> bool:
    """Whether the action changes no symbol that the property mentions, so that the proof needs no lemma."""
    return target.kind is not Kind.STEP and step.updates.keys().isdisjoint(symbols_of(target.holds()))


def _axioms(spec: Specification) -> dict[str, Formula]:
    return {f"axiom {axiom.name}": axiom.formula for axiom in spec.axioms.values()}


def _invariants(properties: Iterable[Property]) -> dict[str, Formula]:
    return {f"invariant {each.name}": each.formula() for each in properties}


def _guards(action: Action) -> dict[str, Formula]:
    return {f"guard {label}": guard for label, guard in action.guards.items()}


def _lemmas(lemmas: Iterable[Lemma]) -> dict[str, Formula]:
    return {LEMMA + each.name: each.formula for each in lemmas}


def assumed_by(spec: Specification, target: Property) -> list[Property]:
    """Return the properties of its variant that a proof may assume before the step. An invariant may assume itself."""
    if target.using is not None:
        own = (target.name,) if target.kind is Kind.INVARIANT else ()
        return [each for each in spec.properties.values() if each.name in (*target.using, *own)]
    return [each for each in spec.invariants() if each.layer <= target.layer]


def rests_on(spec: Specification, target: Property | Theorem) -> list[Property]:
    """Return all properties on which a proof depends: the property itself, its assumptions, and theirs in turn."""
    found: dict[str, Property] = {}
    todo = [target] if isinstance(target, Property) else spec.select_for(replace(target, start=None)).invariants()
    if _needs_finiteness(spec, target):
        todo += spec.select_for(None).invariants()
    while todo:
        each = todo.pop()
        if each.name not in found:
            found[each.name] = each
            variant = spec.select_for(each)
            todo += assumed_by(variant, each)
            if each.kind is not Kind.COROLLARY:
                todo += [spec.properties[name] for lemma in variant.lemmas.values() for name in lemma.using]
    return [each for each in spec.properties.values() if each.name in found]


def _needs_finiteness(spec: Specification, target: Property | Theorem) -> bool:
    return isinstance(target, Theorem) or bool(spec.sizes)


def names_below(spec: Specification, target: Property | Theorem) -> list[str]:
    """Return the names of all obligations on which the property depends."""
    properties = rests_on(spec, target)
    inductive = {each.hypotheses: each for each in properties if each.kind is not Kind.COROLLARY}.values()
    lemmas = dict.fromkeys(_name_lemma(lemma) for each in inductive for lemma in spec.select_for(each).lemmas.values())
    names = [*axiom_names(spec), *lemmas, *(name for each in properties for name in names_for(spec, each))]
    if _needs_finiteness(spec, target):
        names += premise_names(spec, FINITENESS)
    if isinstance(target, Theorem):
        names += [name for each in (*target.lemmas, target) for name in premise_names(spec, each.name)]
    return names


def all_names(spec: Specification) -> list[str]:
    """Return the names of all obligations of the specification."""
    properties = (name for each in spec.properties.values() for name in names_for(spec, each))
    premises = (name for target in (FINITENESS, *spec.theorems) for name in premise_names(spec, target))
    return [*axiom_names(spec), *lemma_names(spec), *properties, *premises]


def premise_names(spec: Specification, target: str) -> list[str]:
    """Return the names of the obligations of a single theorem, or of FINITENESS."""
    return [f"{premise}: {target}" for premise in _list_premises(spec, target)]


def names_for(spec: Specification, target: Property) -> Iterator[str]:
    """Yield the names of the obligations of a single property."""
    if target.kind is Kind.COROLLARY:
        yield f"{FOLLOWS}: {target.name}"
        return
    if target.kind is Kind.INVARIANT:
        yield f"{INITIALLY}: {target.name}"
    yield from (f"{action}: {target.name}" for action in spec.select_for(target).actions)


def axiom_names(spec: Specification) -> list[str]:
    """Return the names of the obligations of all axioms that are proven."""
    return [f"{AXIOM}: {axiom.name}" for axiom in spec.axioms.values() if axiom.shown_by is not None]


def lemma_names(spec: Specification) -> list[str]:
    """Return the names of the obligations of all lemmas."""
    return [_name_lemma(lemma) for lemma in spec.lemmas.values() if lemma.action in spec.select_for(lemma).actions]


def _name_lemma(lemma: Lemma) -> str:
    return f"{lemma.action}: {LEMMA}{lemma.name}"
