"""Pretty-prints a specification for `kubeproof spec`, so that it can be reviewed without reading its Python source.

The text opens with the properties in words, their limits and their assumptions. Then it lists the sorts (types), the state
variables, the axioms, each action with its guards and updates, and the formulas of the properties. The generated pages of
the site use the same helpers.
"""

from collections.abc import Iterable, Iterator

from kubeproof.conformance.proofs.chain import (
    find_link,
    is_shipped,
    list_foundations,
    list_hypotheses,
    list_unmet,
    name_hypothesis,
)
from kubeproof.conformance.proofs.notation import explain_notation, format_assignment, format_formula, format_update, list_updates
from kubeproof.conformance.proofs.releases import DEFAULT_RELEASES, Releases
from kubeproof.conformance.run.results.details.proof import group_hypotheses, warn_of_fixes, warn_of_unmet
from kubeproof.models.catalogue import THEOREM
from kubeproof.models.guards import get_guard_sentence
from kubeproof.models.logic import Hypothesis
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import TRUE, Expression, Function, Size, Sort, Symbol, Variable, name_of
from kubeproof.models.logic.necessity import find_needed
from kubeproof.models.logic.rewriting import prime, substitute, symbols_of
from kubeproof.models.logic.specification import Kind, Mutant, Property, Release, Specification, Strength
from kubeproof.models.logic.theorems import Shape, Theorem, Tuples
from kubeproof.models.scope.fields import Entry, list_entries
from kubeproof.models.scope.reads import explain_read, list_reads
from kubeproof.models.scope.rows import Irrelevant

STRENGTHS = {
    Strength.TRUE_STATE: "the actual state, not a cache",
    Strength.VIEW_RELATIVE: "what a component has observed, which may be stale",
    Strength.EVENTUAL: "what happens in the end",
}
"""What a property of each strength is about."""


def describe_specification(spec: Specification, name: str = "") -> Iterator[str]:
    """Yield the lines of the text. `name` is how the user has named the specification, which may be a file."""
    yield f"{spec.name}: {state_specification(spec)}"
    yield (
        "This is a specification: a mathematical model of a design. Printing it checks nothing;"
        f" `kubeproof prove {name or spec.name}` checks its claims."
    )
    yield "The first part is in words. The formal model follows, with a legend."
    yield from _summarize_claims(spec)
    if spec.release is not None:
        yield from ("", f"How the model compares with the real {spec.release.product}")
        for lead, sentences in compare_with_release(spec.release):
            yield f"  {lead}"
            yield from (f"    {sentence}" for sentence in sentences)
    if link := find_link(spec):
        yield from _format_section(
            f"The guards that {link.upper.name} assumes, and that are proven here from {link.lower.name}",
            (f"{guard}: {format_formula(lemma.formula)}" for guard, lemma in spec.lemmas.items()),
        )
        yield from _format_section(
            f"Conditions on the inputs of {link.lower.name}, which are trusted without a proof",
            (f"{action}: {format_formula(condition)}" for action, condition in link.input_conditions.items()),
        )
        yield from _format_section("State that is stored in no object", (symbol.name for symbol in link.unstored))
    else:
        yield from _describe_foundations(spec)
    yield from _format_section("Fields of the API that an assumption restricts", _format_restricted_fields(spec))
    yield from _format_section("The rest is the formal model. How to read it:", explain_notation(spec))
    yield from _describe_model(spec)


def _format_section(title: str, lines: Iterable[str]) -> list[str]:
    """Return lines under their title, or nothing if there are none."""
    indented = [f"  {line}" for line in lines]
    return ["", title, *indented] if indented else []


def _describe_foundations(spec: Specification) -> Iterator[str]:
    """Yield each assumption once, and then what the proofs take from other specifications."""
    claims: list[Property | Theorem] = [*spec.properties.values(), *spec.theorems.values()]
    hypotheses = [*list_hypotheses(spec), *(each for claim in claims for each in list_hypotheses(spec, claim))]
    for title, group in group_hypotheses(map(name_hypothesis, hypotheses)).items():
        yield from _format_section(title, (each.describe() for each in group))
    yield from _format_section("What goes wrong without an assumption", _describe_needs(spec))
    yield from _format_section("What the proofs take from other specifications, where it is proven", list_foundations(spec))


def _describe_needs(spec: Specification) -> Iterator[str]:
    stories: dict[tuple[str, str], list[str]] = {}
    for mutant in spec.mutants.values():
        if hypothesis := find_needed(spec, mutant):
            stories.setdefault((hypothesis.name, mutant.sentence), []).append(mutant.breaks)
    yield from (f"{name}: {story} This violates {', '.join(claims)}." for (name, story), claims in sorted(stories.items()))


def _describe_model(spec: Specification) -> Iterator[str]:
    yield from _format_section(
        "Types", (f"{name_of(sort)}{' (ordered)' if sort.ordered else ''}: {describe_sort(sort)}" for sort in spec.sorts)
    )
    for title, wanted in (
        ("Constants, which no step changes", _is_rigid),
        ("State variables", _is_state),
        ("Ghost variables, which record history for the proofs, and which no real component stores", _is_ghost),
    ):
        yield from _format_section(title, map(_format_declaration, filter(wanted, spec.symbols)))
    yield from _format_section(
        "Counts", (f"{define_size(size)}{' - ' if size.says else ''}{size.says}" for size in spec.sizes.values())
    )
    yield from _format_section("Axioms, which the proofs take for granted", _describe_axioms(spec))
    yield from _format_section(
        "Initial state", (f"{name}: {format_formula(formula)}" for name, formula in spec.initially.items())
    )
    yield from (f"  finitely many elements of {name_of(sort)} are in use" for sort in spec.sorts if sort in spec.used_initially)
    for action in spec.actions.values():
        yield from ("", f"Action {format_action_heading(action)}")
        yield from (f"  {line}" for line in _describe_action(spec, action))
    # A shipped property without a source is not published, and only serves the proofs of others.
    promised = [each for each in spec.properties.values() if each.source or not is_shipped(spec)]
    helpers = [each for each in spec.properties.values() if not each.source and is_shipped(spec)]
    for title, properties in (("Properties, with their formulas", promised), ("Helper properties of the proofs", helpers)):
        yield from _format_section(title, (line for each in properties for line in _describe_property(spec, each)))
    yield from _format_section("Liveness properties", _describe_theorems(spec))
    for title, lines in _list_appendices(spec).items():
        yield from _format_section(title, lines)


def _describe_axioms(spec: Specification) -> Iterator[str]:
    for axiom in spec.axioms.values():
        yield from (f"{axiom.name}: {axiom.because}", f"  {format_formula(axiom.formula)}")
        if axiom.under is not None:
            yield f"  This axiom expresses the assumption {axiom.under.name}."
        if axiom.shown_by is not None:
            yield f"  justified by this arithmetic: {format_formula(axiom.shown_by)}"


def _describe_action(spec: Specification, action: Action) -> Iterator[str]:
    if action.says:
        yield action.says
    yield from list_fault_remarks(action)
    for guard, formula in action.guards.items():
        assumed = " (assumed)" if f"{action.name}.{guard}" in spec.assumed else ""
        yield f"if {guard}{assumed}: {format_formula(formula)}"
        if is_shipped(spec) and (sentence := get_guard_sentence(spec.name, action.name, guard)):
            yield f"  {sentence}"
        yield from (f"  {remark}" for remark in list_guard_remarks(spec, f"{action.name}.{guard}"))
    yield from (format_assignment(*update) for update in list_updates(action))


def _summarize_claims(spec: Specification) -> Iterator[str]:
    """Yield the sentences of the promised properties and their exceptions. A custom specification promises all."""
    claims: list[Property | Theorem] = [*spec.properties.values(), *spec.theorems.values()]
    if told := _list_promises(spec, claims):
        yield from ("", "What it claims")
    for claim in told:
        yield f"  {claim.name}: {claim.sentence or 'It has no description; its formula is below.'}"
        if isinstance(claim, Theorem) and claim.start is not None:
            yield f"    {state_start(claim.start)}"
        if warning := warn_of_claim(spec, claim):
            yield f"    {warning}"
    if spec.name == THEOREM and is_shipped(spec):
        from kubeproof.models.end_to_end import EXCEPTIONS

        yield from ("", "Exceptions, which can happen in Kubernetes")
        yield from (f"  {name}: {spec.witnesses[name].sentence}" for name in EXCEPTIONS)


def _list_promises(spec: Specification, claims: list[Property | Theorem]) -> list[Property | Theorem]:
    if not is_shipped(spec):
        return [claim for claim in claims if isinstance(claim, Property) or claim.is_claim]
    return [claim for claim in claims if claim.source] or [claim for claim in claims if claim.sentence]


def _list_appendices(spec: Specification) -> dict[str, list[str]]:
    """Return the lines about the proof and its controls, by their titles."""
    lemmas = () if find_link(spec) else spec.lemmas.values()
    return {
        "Lemmas: facts that are proven about one action, which is named in parentheses": [
            f"{lemma.name} ({lemma.action}): {lemma.sentence or format_formula(lemma.formula)}" for lemma in lemmas
        ],
        "Mutants: deliberate faults, with which `kubeproof prove --mutants` tests that the properties notice them": [
            _describe_mutant(spec, mutant) for mutant in spec.mutants.values()
        ],
        "Witnesses: example runs that the model must allow": [
            f"{witness.name}: {witness.sentence}" for witness in spec.witnesses.values()
        ],
        "Proofs that the solver may not finish, and why they are outside the decidable logic EPR": [
            f"{name}: {because}" for name, because in spec.outside_epr.items()
        ],
        "Fields of the API that the model includes or leaves out": [*_format_other_fields(spec)],
    }


def _describe_mutant(spec: Specification, mutant: Mutant) -> str:
    change = describe_change(spec, mutant)
    return f"{mutant.name}: {mutant.sentence} This violates {mutant.breaks}{f' (in a model {change})' if change else ''}."


def describe_change(spec: Specification, mutant: Mutant) -> str:
    """Return how a mutant differs from its specification."""
    changes = [f"without the guard {guard}" for guard in mutant.without]
    changes += [f"without the assumption {hypothesis.name}" for hypothesis in mutant.lacks]
    changes += [f"with {'a changed' if each.name in spec.actions else 'a further'} action {each.name}" for each in mutant.actions]
    for axiom in mutant.axioms:
        if axiom.formula is TRUE:
            changes.append(f"without the axiom {axiom.name}")
        else:
            changes.append(f"with the axiom {axiom.name}: {format_formula(axiom.formula)}")
    return "; ".join(changes)


def list_fault_remarks(action: Action) -> Iterator[str]:
    """Yield which hypotheses exclude an action."""
    yield from (f"The assumption {hypothesis.name} excludes this fault." for hypothesis in action.violates)


def list_guard_remarks(spec: Specification, guard: str) -> Iterator[str]:
    """Yield why ACTION.GUARD is there although no property needs it, and why it may read the store although caches lag."""
    if guard in spec.redundant:
        yield f"The safety properties do not need this guard: {spec.redundant[guard]}."
    if hypothesis := spec.find_hypothesis(guard):
        yield f"This guard expresses the assumption {hypothesis.name}."
    elif is_shipped(spec) and guard in list_reads(spec) and (reason := explain_read(spec, guard)):
        yield f"This guard expresses the assumption {reason.name}." if isinstance(reason, Hypothesis) else reason.value


def warn_of_claim(spec: Specification, claim: Property | Theorem, releases: Releases = DEFAULT_RELEASES) -> str:
    """Return why a promised property is no guarantee of a release, or nothing."""
    if not claim.source:
        return ""
    hypotheses = [name_hypothesis(each, releases) for each in list_hypotheses(spec, claim)]
    return warn_of_unmet(list_unmet(spec, claim, releases)) or warn_of_fixes(hypotheses)


def explain_unmet(spec: Specification, releases: Releases = DEFAULT_RELEASES) -> Iterator[str]:
    """Yield the sentence of each hypothesis that `warn_of_claim` names."""
    claims: list[Property | Theorem] = [*spec.properties.values(), *spec.theorems.values()]
    for claim in claims:
        if claim.source:
            yield from (f"{each.name}: {each.sentence}" for each in list_hypotheses(spec, claim) if releases.can_break(each))


def state_claim(spec: Specification, claim: Property | Theorem, releases: Releases = DEFAULT_RELEASES) -> str:
    """Return the sentence of a property, and a second one if it is no guarantee of a release."""
    warning = warn_of_claim(spec, claim, releases)
    return f"{claim.sentence} That is {warning}." if warning else claim.sentence


def state_specification(spec: Specification, releases: Releases = DEFAULT_RELEASES) -> str:
    """Return the sentence of a specification, and a second one if a promised property is no guarantee of a release."""
    claims: list[Property | Theorem] = [*spec.properties.values(), *spec.theorems.values()]
    promised = [claim for claim in claims if claim.source]
    count = sum(bool(list_unmet(spec, claim, releases)) for claim in promised)
    if count == 0:
        return spec.sentence
    if count == len(promised):
        share = "its claim needs" if count == 1 else "each of its claims needs"
        return f"{spec.sentence} This is no guarantee: {share} an assumption that real clusters can break."
    share = f"{count} of its {len(promised)} claims {'needs' if count == 1 else 'need'}"
    return f"{spec.sentence} Only a part of this is guaranteed: {share} an assumption that real clusters can break."


def _format_restricted_fields(spec: Specification) -> Iterator[str]:
    fields: dict[str, list[str]] = {}
    for entry in list_entries(spec.name) if is_shipped(spec) else ():
        if isinstance(entry.row, Hypothesis):
            fields.setdefault(entry.row.name, []).append(_format_fields(entry))
    yield from (f"{name}: {'; '.join(entries)}" for name, entries in fields.items())


def _format_other_fields(spec: Specification) -> Iterator[str]:
    """Yield the fields that are modelled, and then the others under the reason for leaving them out."""
    fields: dict[str, list[str]] = {"In the model:": []}
    for entry in list_entries(spec.name) if is_shipped(spec) else ():
        if not isinstance(entry.row, Hypothesis):
            lead = f"Each field below is left out. {entry.row.reason}" if isinstance(entry.row, Irrelevant) else "In the model:"
            fields.setdefault(lead, []).append(f"  {_format_fields(entry)}")
    yield from (line for lead, entries in fields.items() if entries for line in (lead, *entries))


def _format_fields(entry: Entry) -> str:
    return f"{entry.type.rpartition('.')[2]} {', '.join(entry.paths)}"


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
        "axioms": {name: format_formula(axiom.formula) for name, axiom in spec.axioms.items()},
        "initially": {name: format_formula(formula) for name, formula in spec.initially.items()},
        "actions": {
            name: {
                "signature": format_action_heading(action),
                "description": action.says,
                "guards": {guard: format_formula(formula) for guard, formula in action.guards.items()},
                "assumes": {guard: each.name for guard in action.guards if (each := spec.find_hypothesis(f"{name}.{guard}"))},
                "violates": [hypothesis.name for hypothesis in action.violates],
                "updates": [format_update(*update) for update in list_updates(action)],
            }
            for name, action in spec.actions.items()
        },
        "properties": {
            name: _outline_claim(spec, claim, format_formula(build_statement(spec, claim)), claim.assumes)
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


def define_size(size: Size) -> str:
    """Return the definition of a size."""
    parameters = f"({_list_variables(size.parameters)})" if size.parameters else ""
    if size.is_total:
        condition = "" if size.body is TRUE else f" with {format_formula(size.body)}"
        return (
            f"{size.name}{parameters} = the sum of {format_formula(size.weight)} over {_list_variables([size.member])}{condition}"
        )
    return f"{size.name}{parameters} = the number of {_list_variables([size.member])} with {format_formula(size.body)}"


def _describe_theorems(spec: Specification) -> Iterator[str]:
    """Yield once what all theorems assume, and then each of them."""
    assumed = {name: _list_unnamed_assumptions(spec, theorem) for name, theorem in spec.theorems.items()}
    first, *others = assumed.values() or [[]]
    shared = [each for each in first if others and all(each in other for other in others)]
    if shared:
        yield from ("All of them assume:", *(f"  {each}" for each in shared))
    for name, theorem in spec.theorems.items():
        yield from _describe_theorem(theorem, [each for each in assumed[name] if each not in shared])


def _list_unnamed_assumptions(spec: Specification, theorem: Theorem) -> list[str]:
    named = {str(each) for each in theorem.assumes if isinstance(each, Hypothesis)}
    return [assumption for assumption in list_assumptions(spec, theorem) if assumption not in named]


def _describe_theorem(theorem: Theorem, assumptions: Iterable[str]) -> Iterator[str]:
    yield f"{theorem.name}{': ' if theorem.sentence else ''}{theorem.sentence}"
    if not theorem.part:  # The lemma for a part only has a rank, and the goal `true`.
        yield f"  {state_theorem(theorem)}"
    if theorem.source:
        yield f"  {cite_source(theorem.source)}"
    if hypotheses := [each.name for each in theorem.assumes if isinstance(each, Hypothesis)]:
        yield f"  assumptions declared for this claim: {', '.join(hypotheses)}"
    yield from (f"  assumes: {assumption}" for assumption in assumptions)
    for part in theorem.rank:
        if not isinstance(part, Tuples):
            yield f"  rank: {format_formula(part)}"
        elif part.variables:
            yield f"  rank: those {_list_variables(part.variables)} with {format_formula(part.body)}"
        else:
            yield f"  rank: whether {format_formula(part.body)}"
    for action, condition in theorem.helpful.items():
        when = "whenever possible" if condition is None else f"if {format_formula(condition.formula)}"
        yield f"  helpful action: {action}, {when}"


def cite_source(source: str) -> str:
    """Return the line that says where a property comes from."""
    return f"the claim comes from: {source}"


def warn_of_strength(strength: Strength) -> Iterator[str]:
    """Yield a line if a property is only about a component's view."""
    if strength is Strength.VIEW_RELATIVE:
        yield f"it is about {STRENGTHS[strength]}"


def state_theorem(theorem: Theorem) -> str:
    """Return the temporal formula of a theorem."""
    quantifiers = f"for all {_list_variables(theorem.variables)}: " if theorem.variables else ""
    if theorem.shape is Shape.CHOOSES:
        quantifiers += f"for some {_list_variables(theorem.chosen[-1:])}: "
    if theorem.shape is not Shape.LEADS_TO:
        return f"{quantifiers}eventually always ({format_formula(theorem.goal)})"
    if theorem.when is TRUE:
        return f"{quantifiers}again and again ({format_formula(theorem.goal)})"
    return f"{quantifiers}({format_formula(theorem.when)}) leads to ({format_formula(theorem.goal)})"


def state_start(invariants: Iterable[str]) -> str:
    """Return from which states a theorem of `start_anywhere` holds."""
    condition = f" that satisfies {names}" if (names := ", ".join(invariants)) else ""
    return f"from any state{condition}, reachable or not, with finitely many elements in use"


def list_assumptions(spec: Specification, theorem: Theorem) -> Iterator[str]:
    """Yield everything that a theorem assumes besides the axioms."""
    assumptions = theorem.assumptions
    yield from map(str, theorem.assumes)
    if theorem.start is not None:
        yield f"a run {state_start(theorem.start)}"
    if finite := [name_of(sort) for sort in spec.sorts if sort in spec.finite_sorts]:
        yield f"finitely many elements of {', '.join(finite)}"
    if assumptions.faults:
        yield f"finitely many steps of {', '.join(assumptions.faults)}"
    for action, calm in assumptions.calm.items():
        yield _add_reason(f"in the end, {action} only if {format_formula(calm.guard.formula)}", calm.because)
    for stable in assumptions.stable.values():
        yield _add_reason(f"in the end, always {format_formula(stable.formula)}", stable.because)
    for action, fair in assumptions.fair.items():
        each = f" for each {', '.join(fair.each)}" if fair.each else ""
        only = "" if fair.only.formula is TRUE else f" with {format_formula(fair.only.formula)}"
        blockers = " or ".join(sorted(hypothesis.name for hypothesis in fair.despite))
        despite = f", which {blockers} does not block for ever" if blockers else ""
        yield _add_reason(f"weak fairness to {action}{each}{only}{despite}", fair.because)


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
        yield f"The model differs from the released {release.product}:", release.differs
        if release.unmet:
            yield f"Besides, {release.product} does not meet some assumptions of the proofs:", release.unmet
    elif release.unmet:
        unmet = f"But the proofs make assumptions that {release.product} does not always meet:"
        yield f"The model follows the released {release.product}. {unmet}", release.unmet
    else:
        yield f"The model follows the released {release.product}.", ()
    if not (release.differs or release.unmet or release.caveats):
        yield "No assumption is known that a release does not meet.", ()
    if release.caveats:
        yield "The claims have these limits:", release.caveats


def describe_sort(sort: Sort) -> str:
    """Return what the elements of a sort are, in words."""
    return " ".join((sort.__doc__ or "").split())


def _describe_property(spec: Specification, property_: Property) -> Iterator[str]:
    kind = "step property" if property_.kind is Kind.STEP else property_.kind
    yield f"{property_.name} ({kind}){': ' if property_.sentence else ''}{property_.sentence}"
    yield f"  {format_formula(build_statement(spec, property_))}"
    yield from (f"  {line}" for line in warn_of_strength(property_.strength))
    if property_.source:
        yield f"  {cite_source(property_.source)}"
    if hypotheses := [each.name for each in property_.assumes if isinstance(each, Hypothesis)]:
        yield f"  assumptions declared for this claim: {', '.join(hypotheses)}"
    yield from (f"  assumes: {each}" for each in property_.assumes if not isinstance(each, Hypothesis))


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
