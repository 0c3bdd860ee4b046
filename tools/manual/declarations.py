"""Tabulates the ids that the specifications declare, for the glossary."""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.proofs.chain import list_hypotheses
from kubeproof.conformance.proofs.describe import (
    STRENGTHS,
    build_statement,
    describe_change,
    list_fault_remarks,
    list_guard_remarks,
    state_specification,
    warn_of_claim,
)
from kubeproof.conformance.proofs.notation import format_formula
from kubeproof.models.guards import get_guard_sentence
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.specification import Property, Specification
from tools.manual import links
from tools.manual.markdown import code, table


def tabulate_index(specs: Sequence[Specification]) -> Iterator[str]:
    """Yield the tables of all specifications, links and hypotheses."""
    yield table(("specification", "what it says"), [(code(spec.name), state_specification(spec)) for spec in specs])
    yield "## Links\n"
    yield table(("link", "what it proves", "guards", "mutant below", "breaks above"), links.list_link_rows())
    yield "## Hypotheses\n"
    yield table(("hypothesis", "what it says", "kind", "as released", "what rests on it"), links.list_hypothesis_rows(specs))


def tabulate_specification(spec: Specification) -> Iterator[str]:
    """Yield the tables of one specification, under the headings of `kubeproof spec`."""
    promised = [_describe_promise(spec, each) for each in spec.properties.values() if each.source]
    yield "## Properties\n"
    yield table(("property", "what it says", "limit", "kind", "about", "strength", "source", "hypotheses"), promised)
    yield "## Auxiliary invariants\n"
    helpers = [each for each in spec.properties.values() if not each.source]
    yield table(
        ("property", "what it says"),
        [(code(each.name), each.sentence or format_formula(build_statement(spec, each))) for each in helpers],
    )
    yield "## Axioms\n"
    axioms = [(code(axiom.name), axiom.because, format_formula(axiom.formula)) for axiom in spec.axioms.values()]
    yield table(("axiom", "because", "formula"), axioms)
    for action in spec.actions.values():
        yield f"## {action.name}\n"
        yield from (f"{remark}\n" for remark in list_fault_remarks(action))
        yield table(("guard", "what it says", "action", "remark", "formula"), _list_guard_rows(spec, action))
    yield "## Lemmas\n"
    lemmas = [(code(lemma.name), lemma.sentence or format_formula(lemma.formula), lemma.action) for lemma in spec.lemmas.values()]
    lemmas += [(code(lemma.name), lemma.sentence, "") for theorem in spec.theorems.values() for lemma in theorem.lemmas]
    yield table(("lemma", "what it says", "action"), lemmas)
    yield "## Mutants\n"
    mutants = [(code(each.name), each.sentence, describe_change(spec, each), each.breaks) for each in spec.mutants.values()]
    yield table(("mutant", "what happens", "what is changed", "violates"), mutants)
    yield "## Witnesses\n"
    yield table(("witness", "what happens"), [(code(each.name), each.sentence) for each in spec.witnesses.values()])


def _describe_promise(spec: Specification, each: Property) -> tuple[str, ...]:
    hypotheses = code(*(hypothesis.name for hypothesis in list_hypotheses(spec, each)))
    nature = each.kind.value, STRENGTHS[each.strength], each.strength.value
    return code(each.name), each.sentence, warn_of_claim(spec, each), *nature, each.source, hypotheses


def _list_guard_rows(spec: Specification, action: Action) -> Iterator[tuple[str, ...]]:
    step = f"{action.name}. {action.says}" if action.says else action.name
    for guard, formula in action.guards.items():
        remarks = "; ".join(list_guard_remarks(spec, f"{action.name}.{guard}"))
        yield code(guard), get_guard_sentence(spec.name, action.name, guard), step, remarks, format_formula(formula)
