"""Pretty-prints a specification for `kubeproof spec`, so that it can be reviewed without reading its Python source.

The text opens with the properties in words, their limits and their assumptions. Then it lists the sorts (types), the state
variables, the axioms, each action with its guards and updates, and the formulas of the properties. The generated pages in
docs/specifications use the same helpers.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from kubeproof.conformance.proofs.chain import draw_graph, find_link, is_shipped, list_unmet
from kubeproof.conformance.run.details.proof import warn_of_unmet
from kubeproof.models.catalogue import THEOREM
from kubeproof.models.guards import get_guard_sentence
from kubeproof.models.logic import Hypothesis
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import TRUE, Expression, Function, Size, Sort, Symbol, Variable, name_of
from kubeproof.models.logic.rewriting import prime, substitute, symbols_of
from kubeproof.models.logic.specification import Kind, Mutant, Property, Release, Specification, Strength
from kubeproof.models.logic.text import text
from kubeproof.models.logic.theorems import Shape, Theorem, Tuples
from kubeproof.models.scope.fields import list_entries
from kubeproof.models.scope.reads import explain_read, list_reads
from kubeproof.models.scope.rows import Irrelevant

STRENGTHS = {
    Strength.TRUE_STATE: "the actual state, not a cache",
    Strength.VIEW_RELATIVE: "what the actor has observed, which may be stale",
    Strength.EVENTUAL: "what happens in the end",
}
"""What a property of each strength is about."""


def describe_specification(spec: Specification) -> Iterator[str]:
    """Yield the lines of the text."""
    yield f"{spec.name}: {state_specification(spec)}"
    yield from _summarize_claims(spec)
    if spec.release is not None:
        yield from ("", "As released")
        for lead, sentences in compare_with_release(spec.release):
            yield f"  {lead}"
            yield from (f"    {sentence}" for sentence in sentences)
    if link := find_link(spec):
        yield from ("", f"Proven guards of {link.upper.name}")
        yield from (f"  {name}: {text(lemma.formula)}" for name, lemma in spec.lemmas.items())
        yield from ("", f"Trusted conditions on the inputs of {link.lower.name}")
        yield from (f"  {name}: {text(condition)}" for name, condition in link.input_conditions.items())
        if link.unstored:
            yield from ("", "State that is in no object", f"  {', '.join(symbol.name for symbol in link.unstored)}")
    elif graph := draw_graph(spec):
        yield from ("", "What the proofs rest on (a hypothesis or an unproven link is assumed, not proven)")
        yield from (f"  {line}" for line in graph)
    if restricted := [*_format_restricted_fields(spec)]:
        yield from ("", "Fields of the API that a hypothesis restricts", *restricted)
    yield from ("", "The rest is the formal model, on which `kubeproof prove` checks the properties.", "", "Sorts")
    for sort in spec.sorts:
        ordered = ", totally ordered" if sort.ordered else ""
        yield f"  {name_of(sort)}{ordered}: {describe_sort(sort)}"
    for title, wanted in (
        ("Constants (rigid)", _is_rigid),
        ("State", _is_state),
        ("History variables (ghost)", _is_ghost),
    ):
        if declarations := [f"  {_format_declaration(symbol)}" for symbol in spec.symbols if wanted(symbol)]:
            yield from ("", title, *declarations)
    if spec.sizes:
        yield from ("", "Sizes")
        yield from (f"  {define_size(size)}{' - ' if size.says else ''}{size.says}" for size in spec.sizes.values())
    if spec.axioms:
        yield from ("", "Axioms")
    for axiom in spec.axioms.values():
        yield from (f"  {axiom.name}: {axiom.because}", f"    {text(axiom.formula)}")
        if axiom.shown_by is not None:
            yield f"    shown by: {text(axiom.shown_by)}"
    yield from ("", "Initially")
    yield from (f"  {name}: {text(formula)}" for name, formula in spec.initially.items())
    for action in spec.actions.values():
        yield from ("", f"Action {format_action_heading(action)}")
        if action.says:
            yield f"  {action.says}"
        for guard, formula in action.guards.items():
            assumed = " (assumed)" if f"{action.name}.{guard}" in spec.assumed else ""
            yield f"  if {guard}{assumed}: {text(formula)}"
            if is_shipped(spec) and (sentence := get_guard_sentence(spec.name, action.name, guard)):
                yield f"    {sentence}"
            yield from (f"    {remark}" for remark in list_guard_remarks(spec, f"{action.name}.{guard}"))
        yield from (f"  {update}" for update in _format_updates(action))
    # A property without a source is not published, and only serves the proofs of others.
    for title, promised in (("Properties", True), ("Auxiliary invariants", False)):
        if properties := [each for each in spec.properties.values() if bool(each.source) == promised]:
            yield from ("", title)
        for each in properties:
            yield from _describe_property(spec, each)
    if spec.theorems:
        yield from ("", "Liveness")
        for theorem in spec.theorems.values():
            yield from _describe_theorem(spec, theorem)
    for title, lines in _list_appendices(spec).items():
        if lines:
            yield from ("", title)
            yield from (f"  {line}" for line in lines)


def _summarize_claims(spec: Specification) -> Iterator[str]:
    """Yield the sentences of the promised properties and their exceptions. If none is promised, all sentences are told."""
    claims: list[Property | Theorem] = [*spec.properties.values(), *spec.theorems.values()]
    if told := [claim for claim in claims if claim.source] or [claim for claim in claims if claim.sentence]:
        yield from ("", "What it claims")
    for claim in told:
        yield f"  {claim.name}{': ' if claim.sentence else ''}{claim.sentence}"
        if warning := warn_of_claim(spec, claim):
            yield f"    {warning}"
    if spec.name == THEOREM and is_shipped(spec):
        from kubeproof.models.end_to_end import EXCEPTIONS

        yield from ("", "Exceptions, which can happen in Kubernetes")
        yield from (f"  {name}: {spec.witnesses[name].sentence}" for name in EXCEPTIONS)


def _list_appendices(spec: Specification) -> dict[str, list[str]]:
    """Return the lines about the proof and its controls, by their titles."""
    lemmas = () if find_link(spec) else spec.lemmas.values()
    return {
        "Lemmas": [f"{lemma.name} ({lemma.action}): {lemma.sentence or text(lemma.formula)}" for lemma in lemmas],
        "Mutants": [
            f"{mutant.name}: {mutant.sentence} It violates {mutant.breaks} ({describe_change(spec, mutant)})."
            for mutant in spec.mutants.values()
        ],
        "Witnesses": [f"{witness.name}: {witness.sentence}" for witness in spec.witnesses.values()],
        "Outside the decidable fragment EPR": [f"{name}: {because}" for name, because in spec.outside_epr.items()],
        "Other fields of the API": [*_format_other_fields(spec)],
    }


def describe_change(spec: Specification, mutant: Mutant) -> str:
    """Return how a mutant differs from its specification."""
    changes = [f"without the guard {guard}" for guard in mutant.without]
    changes += [f"with {'another' if each.name in spec.actions else 'a further'} action {each.name}" for each in mutant.actions]
    changes += [f"with the axiom {axiom.name}: {text(axiom.formula)}" for axiom in mutant.axioms]
    return "; ".join(changes)


def list_guard_remarks(spec: Specification, guard: str) -> Iterator[str]:
    """Yield why ACTION.GUARD is there although no property needs it, and why it may read the store although caches lag."""
    if guard in spec.redundant:
        yield f"no safety property here needs this guard: {spec.redundant[guard]}"
    if is_shipped(spec) and guard in list_reads(spec) and (reason := explain_read(spec, guard)):
        yield "reads the store: " + (
            f"it stands for the hypothesis {reason.name}" if isinstance(reason, Hypothesis) else reason.value
        )


def warn_of_claim(spec: Specification, claim: Property | Theorem) -> str:
    """Return why a promised property is no guarantee of a release, or nothing."""
    return warn_of_unmet(list_unmet(spec, claim)) if claim.source else ""


def state_claim(spec: Specification, claim: Property | Theorem) -> str:
    """Return the sentence of a property, and a second one if it is no guarantee of a release."""
    warning = warn_of_claim(spec, claim)
    return f"{claim.sentence} That is {warning}." if warning else claim.sentence


def state_specification(spec: Specification) -> str:
    """Return the sentence of a specification, and a second one if a promised property is no guarantee of a release."""
    claims: list[Property | Theorem] = [*spec.properties.values(), *spec.theorems.values()]
    promised = [claim for claim in claims if claim.source]
    count = sum(bool(list_unmet(spec, claim)) for claim in promised)
    if count == 0:
        return spec.sentence
    share = "each property" if count == len(promised) else f"{count} of its {len(promised)} properties"
    return f"{spec.sentence} The proof is no guarantee for real clusters, which can break an assumption of {share}."


def _format_restricted_fields(spec: Specification) -> Iterator[str]:
    for entry in list_entries(spec.name) if is_shipped(spec) else ():
        if isinstance(entry.row, Hypothesis):
            yield f"  {entry.row.name}: {entry.type.rpartition('.')[2]} {', '.join(entry.paths)}"


def _format_other_fields(spec: Specification) -> Iterator[str]:
    for entry in list_entries(spec.name) if is_shipped(spec) else ():
        if not isinstance(entry.row, Hypothesis):
            coverage = f"irrelevant. {entry.row.reason}" if isinstance(entry.row, Irrelevant) else "modelled"
            yield f"{entry.type.rpartition('.')[2]} {', '.join(entry.paths)}: {coverage}"


def outline_specification(spec: Specification) -> dict[str, object]:
    """Return the JSON object of `kubeproof spec --json`. Formulas are written as in the text."""
    return {
        "spec": spec.name,
        "description": spec.sentence,
        "sorts": {name_of(sort): describe_sort(sort) for sort in spec.sorts},
        "symbols": {
            symbol.name: {
                "signature": format_signature(symbol),
                "description": symbol.says,
                "rigid": symbol.rigid,
                "ghost": symbol.ghost,
            }
            for symbol in spec.symbols
        },
        "sizes": {name: define_size(size) for name, size in spec.sizes.items()},
        "axioms": {name: text(axiom.formula) for name, axiom in spec.axioms.items()},
        "initially": {name: text(formula) for name, formula in spec.initially.items()},
        "actions": {
            name: {
                "signature": format_action_heading(action),
                "description": action.says,
                "guards": {guard: text(formula) for guard, formula in action.guards.items()},
                "updates": [*_format_updates(action)],
            }
            for name, action in spec.actions.items()
        },
        "properties": {
            name: _outline_claim(spec, claim, text(build_statement(spec, claim)), claim.assumes)
            for name, claim in spec.properties.items()
        },
        "theorems": {
            name: _outline_claim(spec, claim, state_theorem(claim), list_assumptions(spec, claim))
            for name, claim in spec.theorems.items()
        },
    }


def _outline_claim(
    spec: Specification, claim: Property | Theorem, formula: str, assumptions: Iterable[object]
) -> dict[str, object]:
    return {
        "description": claim.sentence,
        "source": claim.source,
        "assumes": [*map(str, assumptions)],
        "unmet": list_unmet(spec, claim),
        "formula": formula,
    }


def _format_updates(action: Action) -> Iterator[str]:
    for symbol, (parameters, body) in action.updates.items():
        place = f"({', '.join(each.name for each in parameters)})" if parameters else ""
        yield f"{symbol.name}{place} becomes {text(body)}"


def define_size(size: Size) -> str:
    """Return the definition of a size."""
    parameters = f"({_list_variables(size.parameters)})" if size.parameters else ""
    return f"{size.name}{parameters} = the number of {_list_variables([size.member])} with {text(size.body)}"


def _describe_theorem(spec: Specification, theorem: Theorem) -> Iterator[str]:
    yield f"  {theorem.name}: {theorem.sentence}"
    if warning := warn_of_claim(spec, theorem):
        yield f"    {warning}"
    if theorem.source:
        yield f"    source: {theorem.source}"
    yield f"    {state_theorem(theorem)}"
    yield from (f"    assumes: {assumption}" for assumption in list_assumptions(spec, theorem))
    for part in theorem.rank:
        if not isinstance(part, Tuples):
            yield f"    rank: {text(part)}"
        elif part.variables:
            yield f"    rank: those {_list_variables(part.variables)} with {text(part.body)}"
        else:
            yield f"    rank: whether {text(part.body)}"
    for action, condition in theorem.helpful.items():
        yield f"    helpful: {action}, if {'enabled' if condition is None else text(condition.formula)}"


def state_theorem(theorem: Theorem) -> str:
    """Return the temporal formula of a theorem."""
    quantifiers = f"for all {_list_variables(theorem.variables)}: " if theorem.variables else ""
    if theorem.shape is Shape.CHOOSES:
        quantifiers += f"for some {_list_variables(theorem.chosen[-1:])}: "
    if theorem.shape is not Shape.LEADS_TO:
        return f"{quantifiers}eventually always ({text(theorem.goal)})"
    if theorem.when is TRUE:
        return f"{quantifiers}again and again ({text(theorem.goal)})"
    return f"{quantifiers}({text(theorem.when)}) leads to ({text(theorem.goal)})"


def list_assumptions(spec: Specification, theorem: Theorem) -> Iterator[str]:
    """Yield everything that a theorem assumes besides the axioms."""
    assumptions = theorem.assumptions
    yield from map(str, theorem.assumes)
    if finite := [name_of(sort) for sort in spec.sorts if sort in spec.finite_sorts]:
        yield f"finitely many elements of {', '.join(finite)}"
    if assumptions.faults:
        yield f"finitely many steps of {', '.join(assumptions.faults)}"
    for action, calm in assumptions.calm.items():
        yield _add_reason(f"in the end, {action} only if {text(calm.guard.formula)}", calm.because)
    for stable in assumptions.stable.values():
        yield _add_reason(f"in the end, always {text(stable.formula)}", stable.because)
    for action, fair in assumptions.fair.items():
        each = f" for each {', '.join(fair.each)}" if fair.each else ""
        only = "" if fair.only.formula is TRUE else f" with {text(fair.only.formula)}"
        yield _add_reason(f"weak fairness to {action}{each}{only}", fair.because)


def list_ghost_guards(spec: Specification) -> list[str]:
    """Return the guards that read history variables, which no implementation stores, each with those variables."""
    found = []
    for action in spec.actions.values():
        for name, guard in action.guards.items():
            if ghosts := [symbol.name for symbol in symbols_of(guard) if symbol.ghost]:
                found.append(f"{action.name}.{name} reads {' and '.join(ghosts)}")
    return found


def _add_reason(assumption: str, because: str) -> str:
    return f"{assumption} ({because})" if because else assumption


def _list_variables(variables: Iterable[Variable]) -> str:
    return ", ".join(f"{each.name}: {name_of(each.domain)}" for each in variables)


def compare_with_release(release: Release) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yield whether a specification describes the release, and which assumptions fail: each a lead with its sentences."""
    if release.differs:
        yield f"This specification does not describe {release.product} as released:", release.differs
        if release.unmet:
            yield "A release does not meet these assumptions:", release.unmet
    elif release.unmet:
        yield (
            f"The steps are those of {release.product}, but the proof needs assumptions that a release does not meet:",
            release.unmet,
        )
    else:
        yield f"This specification describes {release.product} as released.", ()
    if not (release.differs or release.unmet or release.caveats):
        yield "No assumption is known that a release does not meet.", ()
    if release.caveats:
        yield "Its properties have these limits:", release.caveats


def describe_sort(sort: Sort) -> str:
    """Return what the elements of a sort are, in words."""
    return " ".join((sort.__doc__ or "").split())


def _describe_property(spec: Specification, property_: Property) -> Iterator[str]:
    yield f"  {property_.name} ({property_.kind}){': ' if property_.sentence else ''}{property_.sentence}"
    if warning := warn_of_claim(spec, property_):
        yield f"    {warning}"
    if property_.source:
        yield f"    source: {property_.source}; about {STRENGTHS[property_.strength]}"
    yield from (f"    assumes: {assumption}" for assumption in property_.assumes)
    yield f"    {text(build_statement(spec, property_))}"


def build_statement(spec: Specification, property_: Property) -> Expression:
    """Return the formula of a property. In a property of steps, the symbols of the next state are primed."""
    if property_.kind is not Kind.STEP:
        return property_.holds()
    assert not isinstance(property_.body, Expression)
    updates = {symbol: prime(symbol) for symbol in spec.symbols if not symbol.rigid}
    return property_.body(*property_.variables, lambda expression: substitute(expression, {}, updates))


def _format_declaration(symbol: Symbol) -> str:
    return f"{format_signature(symbol)}{' - ' if symbol.says else ''}{symbol.says}"


def format_signature(symbol: Symbol) -> str:
    """Return a symbol with the sorts of its arguments and of its value."""
    to = f": {name_of(symbol.result)}" if isinstance(symbol, Function) else ""
    sorts = f"({symbol.signature()})" if symbol.sorts else ""
    return f"{symbol.name}{sorts}{to}"


def format_action_heading(action: Action) -> str:
    """Return an action with its parameters and their sorts."""
    return f"{action.name}({_list_variables(action.parameters)})"


def _is_rigid(symbol: Symbol) -> bool:
    return symbol.rigid and not symbol.ghost


def _is_state(symbol: Symbol) -> bool:
    return not symbol.rigid and not symbol.ghost


def _is_ghost(symbol: Symbol) -> bool:
    return symbol.ghost
