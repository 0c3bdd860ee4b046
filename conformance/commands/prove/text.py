"""Formats the results of `kubeproof prove`: each property or mutant with its sentence, and then what they assume.

A mutant is a deliberately broken protocol, which must violate a property. An exception of the theorem is a harmful run that
Kubernetes allows. Its result holds if that run exists, so it must not look like a guarantee.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from msgspec import UNSET

from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import abridge, detail, indent, keep_first, keep_whole, label_advice, make_printable
from kubeproof.conformance.report.results import format_time, format_verdict
from kubeproof.conformance.run.details.proof import (
    MutantDetails,
    NamedHypothesis,
    ProofDetails,
    SolverDetails,
    group_hypotheses,
    warn_of_fixes,
    warn_of_unmet,
)
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.properties import format_property_counts
from kubeproof.conformance.run.verdict import Result, Verdict, format_step_count

NAME_WIDTH = 44
ASSUMPTIONS_SHOWN = 20
INVARIANTS_SHOWN = 10
NEEDS = {
    "needed": "without {}, a run violates it",
    "needless": "{} is needless: it is also proven without that, so remove it from `assumes`",
    "label": "{} is only a label, which no proof uses: say what it stands for with `do.assume` or `do.violate`",
    "unknown": "without {}, neither a counterexample nor a proof was found: `needs` declares a run",
}


def is_exception(result: Result) -> bool:
    """Return whether a result confirms one of the theorem's named exceptions."""
    from kubeproof.models.catalogue import THEOREM

    if result.verdict is not Verdict.HOLDS or not isinstance(result.details, ProofDetails) or result.details.spec != THEOREM:
        return False
    from kubeproof.models.end_to_end import EXCEPTIONS

    return any(name in EXCEPTIONS for name in result.details.properties or ())


def list_unmet(result: Result) -> list[str]:
    """Return the hypotheses that keep a proven property from being a guarantee of a release."""
    if result.verdict is not Verdict.HOLDS or not isinstance(result.details, ProofDetails):
        return []
    return [hypothesis.name for hypothesis in result.details.hypotheses or () if hypothesis.unmet]


def count_conditional(results: Sequence[Result]) -> str:
    """Return how many of the results need a hypothesis that a release can break, or nothing if none does."""
    count = sum(bool(list_unmet(result)) for result in results)
    if count == 0:
        return ""
    subject = "1 property is" if count == 1 else f"{count} properties are"
    return f"{subject} proven only under assumptions that real clusters can break."


def state_theorem(results: Sequence[Result]) -> str:
    """Return the theorem about the whole control plane, if all its parts, links and controls are among the results, and hold."""
    if not any(map(is_exception, results)):
        return ""
    from kubeproof.conformance.proofs.chain import list_links
    from kubeproof.models import catalogue

    theorem = catalogue.load(catalogue.THEOREM)
    names = {theorem.name, *(link.name for link in list_links(theorem))}
    parts = [result for result in results if result.subject.partition(" ")[0] in names]
    is_whole = names == {result.subject.partition(" ")[0] for result in parts}
    return theorem.sentence if is_whole and all(parts) else ""


def choose_heading(result: Result) -> Heading:
    """Return the first word. A proof that is no guarantee is not headed HOLDS, nor a mutant that was refuted VIOLATED."""
    if list_unmet(result):
        return Heading.CONDITIONAL
    details = result.details
    if isinstance(details, MutantDetails) and details.weakening == "survives" and not details.sentence:
        return Heading.MISSED
    if isinstance(details, MutantDetails) and details.expected is Verdict.VIOLATED:
        if result.verdict is Verdict.VIOLATED:
            return Heading.FOUND
        if result.verdict is Verdict.HOLDS:
            return Heading.MISSED
    return Heading[result.verdict.name]


def is_supporting(result: Result, named: Collection[str] = ()) -> bool:
    """Return whether a result only supports the proofs of others: a link, or a check that they are not vacuous.

    That is never so for one that has failed, or that the user has `named`.
    """
    return result.verdict is Verdict.HOLDS and _is_auxiliary(result, named)


def _is_auxiliary(result: Result, named: Collection[str]) -> bool:
    from kubeproof.models.catalogue import LINKS

    if not isinstance(result.details, ProofDetails) or is_exception(result):
        return False
    spec, _, name = result.subject.rpartition(" ")
    if name in named:
        return False
    return result.details.strength is UNSET or (spec in LINKS and spec not in named)


def _is_cut_short(result: Result) -> bool:
    """Return whether nothing but a limit has left a result open."""
    return result.verdict is Verdict.UNKNOWN and all(gap.kind is GapKind.LIMIT for gap in result.gaps)


def format_proof(result: Result, explain: bool, named: Collection[str] = (), earlier: Sequence[Result] = ()) -> list[str]:
    """Return a property with its sentence. With `explain`, its obligations and dependencies are printed by default.

    What the `earlier` results of the same output have said is not repeated.
    """
    details = result.details
    if not isinstance(details, ProofDetails) or (details.evidence and result.verdict is Verdict.INVALID):
        return [f"{format_verdict(result.verdict)}  {make_printable(result.message)}"]
    if is_exception(result):
        return [f"EXCEPTION {result.subject}", *indent([f"can happen: {details.sentence}"])]
    title = f"{format_verdict(choose_heading(result))}  {make_printable(result.subject):{NAME_WIDTH}}"
    row = f"{title}  {_count_obligations(details)}"
    time = format_time(result) if details.kept else f"{result.seconds:.1f} s"
    full_row = ", ".join(filter(None, (row, format_property_counts(result), time)))
    if result.verdict is Verdict.INVALID or (result.verdict is Verdict.HOLDS and not explain and details.confirmed is UNSET):
        row = title.rstrip()
    if details.kept:
        row += f"  ({time})"
    explanation = [*_explain_proof(details)]
    if not explain:
        explanation = detail(explanation, "proof outline", 1)
    shown = [each for each in earlier if not _is_auxiliary(each, named)]
    told = {name for each in shown for name in list_unmet(each)}
    body = [*_state_claim(result), *_format_failure(result), *_explain_states(details), *_warn(result, told)]
    body += [*_format_needs(details, explain), *explanation]
    lines = [*abridge([full_row], [row]), *indent(body)]
    if list_unmet(result) and not _is_auxiliary(result, named) and _follows_guarantee(result, shown):
        lines = ["", f"What further assumptions would add to {make_printable(details.spec or '')}:", *lines]
    if explain or not _is_auxiliary(result, named):
        return lines
    if result.verdict is Verdict.HOLDS:
        return detail(lines, "sanity check" if details.strength is UNSET else "supporting proof", 1)
    if _is_cut_short(result) and any(map(_is_cut_short, shown)):
        return detail(lines, "unfinished supporting check", 1)
    return lines


def _follows_guarantee(result: Result, shown: Sequence[Result]) -> bool:
    """Return whether the previous row is a guarantee of the same specification."""
    if not shown or shown[-1].verdict is not Verdict.HOLDS or list_unmet(shown[-1]):
        return False
    return shown[-1].subject.rpartition(" ")[0] == result.subject.rpartition(" ")[0]


def _format_needs(details: ProofDetails, explain: bool) -> Iterator[str]:
    for need in details.needs or ():
        yield NEEDS[need.status].format(need.hypothesis)
        if picture := indent(need.picture, "  "):
            yield from picture if explain else detail(picture, "counterexample", 1)


def _state_claim(result: Result) -> Iterator[str]:
    """Yield what a property says, unless its message does."""
    details = result.get_details(ProofDetails)
    if details.sentence and details.sentence not in result.message:
        if result.verdict is not Verdict.HOLDS:
            yield f"the claim: {details.sentence}"
        else:
            yield f"sanity check of the model: {details.sentence}" if details.strength is UNSET else details.sentence
    elif details.formula and result.verdict is Verdict.HOLDS:
        yield f"This is always true, for all values of its variables: {details.formula}"
    if details.start:
        yield details.start


def _warn(result: Result, told: Collection[str]) -> Iterator[str]:
    """Yield why a proof is no guarantee, with the sentence of each hypothesis that has not been `told`."""
    names = list_unmet(result)
    if not names:
        if result.verdict is Verdict.HOLDS and (fixes := warn_of_fixes(result.get_details(ProofDetails).hypotheses or ())):
            yield fixes
        return
    new = [each for each in result.get_details(ProofDetails).hypotheses or () if each.unmet and each.name not in told]
    if len(new) == len(names):
        which = "this assumption" if len(new) == 1 else "these assumptions"
        yield f"proven only under {which}, which real clusters can break:"
    else:
        yield f"{warn_of_unmet(names)} {'(see above, and here):' if new else '(see above)'}"
    yield from (f"  {each.describe()}" for each in new)


def _explain_states(details: ProofDetails) -> Iterator[str]:
    if details.states and details.picture:
        yield "In a state, the braces list all elements of a type, or those for which a variable is true."


def _count_obligations(details: ProofDetails) -> str:
    if details.steps is not UNSET:
        return f"refuted in {format_step_count(details.steps)}"
    count = f"{details.proved:5,}"
    if details.proved != details.obligations:
        count += f" of {details.obligations:,}"
    text = f"{count} proof {'step' if details.obligations == 1 else 'steps'} verified"
    if details.confirmed is not UNSET:
        text += f", {details.confirmed:,} confirmed by a second solver"
    return text


def _explain_proof(details: ProofDetails) -> Iterator[str]:
    """Yield what a proof builds on. The sentences of its hypotheses follow all results."""
    from kubeproof.conformance.proofs.describe import cite_source, warn_of_strength
    from kubeproof.models.logic.specification import Strength

    if details.source:
        yield cite_source(details.source)
    # The prover sets the strength, and never gets a custom property that a run has refuted.
    if details.strength:
        yield from warn_of_strength(Strength(details.strength))
    if hypotheses := details.hypotheses:
        yield f"all its assumptions: {', '.join(hypothesis.name for hypothesis in hypotheses)}"
    named = {hypothesis.sentence for hypothesis in hypotheses or ()}
    yield from (f"assumes: {assumption}" for assumption in details.assumes or () if assumption not in named)
    if details.links:
        yield f"it builds on these proofs between specifications: {', '.join(details.links)}"
    if invariants := details.rests_on:
        lead = "the proof includes these other properties, which `kubeproof spec` prints"
        lines = [f"{lead}: {', '.join(invariants)}"]
        brief = [f"the proof includes {len(invariants)} other properties"]
        yield from abridge(lines, brief, "name list") if len(invariants) > INVARIANTS_SHOWN else lines
    warnings = [
        f"the solver may not finish this step (outside the decidable logic EPR): {each}" for each in details.outside_epr or ()
    ]
    yield from detail(warnings, "solver note") if details.proved == details.obligations else warnings


def format_mutant(result: Result, explain: bool) -> list[str]:
    """Return an incorrect protocol and the property that it violates. With `explain`, the reason is printed by default."""
    details = result.get_details(MutantDetails)
    if details.weakening:
        return [f"{format_verdict(choose_heading(result))}  {make_printable(f'{result.subject}: {result.message}')}"]
    is_expected = result.verdict is details.expected
    outcome = "no property breaks"
    if result.verdict is Verdict.VIOLATED:
        outcome = f"violates the property `{result.property}`"
    elif result.verdict is not Verdict.HOLDS:
        outcome = "not decided"
    outcome += ", as expected" if is_expected else ", NOT AS EXPECTED"
    reason = _format_failure(result)
    if details.sentence:
        reason.append(details.sentence)
    if is_expected and not explain:
        reason = detail(reason, "explanation", 1)
    return [f"{format_verdict(choose_heading(result))}  {make_printable(f'{result.subject}: {outcome}')}", *indent(reason)]


def _format_failure(result: Result) -> list[str]:
    lines = [result.message] if result.message else []
    if result.verdict is not Verdict.HOLDS:
        lines += result.get_details(SolverDetails).picture or ()
    return lines


def summarize_proofs(results: Sequence[Result], explain: bool) -> list[str]:
    """Return what follows the rows: what they mean, what they assume, and what to do."""
    return [*state_proofs(results, explain), *format_assumptions(results, explain), *advise_on_proofs(results)]


def state_proofs(results: Sequence[Result], explain: bool = False) -> list[str]:
    """Return what the results amount to."""
    if mutants := [(result.verdict, result.details) for result in results if isinstance(result.details, MutantDetails)]:
        return [*_summarize_mutants(mutants)]
    lines = []
    if theorem := state_theorem(results):
        from kubeproof.conformance.proofs.chain import draw_graph
        from kubeproof.models import catalogue

        graph = ["", *draw_graph(catalogue.load(catalogue.THEOREM)), ""]
        lines += [f"Theorem. {theorem}", *(graph if explain else detail(graph))]
    elif results and all(results):
        scope = " that meet the assumptions" if group_assumptions(results) else ""
        return [f"This is proven for systems of any size{scope}. The proof is about the specification, not about any code."]
    return lines


def advise_on_proofs(results: Sequence[Result]) -> Iterator[str]:
    """Yield what to do about properties that are violated or no guarantee."""
    proofs = [result for result in results if isinstance(result.details, ProofDetails)]
    if any(result.verdict is Verdict.VIOLATED for result in proofs):
        yield label_advice("next", "add a guard (`do.require`) that prevents one of these steps, or correct the property")
    elif any(result.verdict is Verdict.UNKNOWN and result.get_details(ProofDetails).picture for result in proofs):
        yield label_advice("next", "add an invariant that rules out the state before this step, or strengthen the step's guard")
    elif any(gap.kind is GapKind.LIMIT for result in proofs for gap in result.gaps) and len(proofs) > 1:
        yield "UNKNOWN means neither proven nor refuted; --property NAME spends all the time on one property"
    elif any(map(list_unmet, proofs)):
        yield label_advice("next", "rely on a CONDITIONAL property only if your system meets its assumptions")


def _summarize_mutants(mutants: Sequence[tuple[Verdict, MutantDetails]]) -> Iterator[str]:
    if expected := [verdict is details.expected for verdict, details in mutants if not details.weakening]:
        yield "--mutants breaks the specification on purpose, such as by removing a guard, to test that its properties notice."
        variants = "variant" if len(expected) == 1 else "variants"
        verb = "has" if sum(expected) == 1 else "have"
        yield f"{sum(expected)} of {len(expected)} broken {variants} {verb} the expected result."
    if fates := [details.weakening for _, details in mutants if details.weakening]:
        lacks_reason = any(details.weakening == "survives" and not details.sentence for _, details in mutants)
        advice = ": add a run of `never` for each that no longer says its sentence" if lacks_reason else ""
        yield f"{fates.count('survives')} of {len(fates)} weakened properties survive{advice}."


def group_assumptions(results: Sequence[Result]) -> dict[str, list[NamedHypothesis]]:
    """Return the hypotheses of the proofs under their titles, first those that Kubernetes does not meet."""
    from kubeproof.models.catalogue import LINKS

    proofs = [result.details for result in results if isinstance(result.details, ProofDetails)]
    # A link that proves guards a second time has hypotheses on which no property rests.
    claims = [proof for proof in proofs if proof.spec not in LINKS] or proofs
    return group_hypotheses(hypothesis for proof in claims for hypothesis in proof.hypotheses or ())


def format_assumptions(results: Sequence[Result], explain: bool) -> Iterator[str]:
    """Yield the hypotheses that no row has told, as sentences, and the guards that read ghosts."""
    told = {name for result in results if not is_supporting(result) for name in list_unmet(result)}
    lines = []
    for title, group in group_assumptions(results).items():
        if sentences := indent([each.describe() for each in group if each.name not in told], "  "):
            lines += [f"{title}:", *keep_first(sentences, ASSUMPTIONS_SHOWN, "more assumption")]
    # Without any proof, they are no limit of a result.
    yield from lines if explain or any(results) else detail(lines, "assumption list", 1)
    yield from warn_of_ghosts(results, explain)


def warn_of_ghosts(results: Sequence[Result], explain: bool = False) -> Iterator[str]:
    """Yield the guards of each specification that read ghosts. Those that ship do so on purpose."""
    from kubeproof.models.catalogue import NAMES

    guards = {}
    for result in results:
        is_shipped = result.subject.partition(" ")[0] in NAMES
        if isinstance(result.details, ProofDetails) and result.details.ghost_guards and (explain or not is_shipped):
            guards[result.details.spec] = result.details.ghost_guards
    for spec, names in guards.items():
        yield make_printable(
            f"These guards of {spec} (named ACTION.GUARD) read ghost variables, which exist only for the proof. Real code cannot"
            " check them, so it must ensure them in another way:"
        )
        yield from indent(names, "  ")


def format_strengthenings(results: Sequence[Result]) -> Iterator[str]:
    """Yield the source code of the invariants that were found."""
    proofs = [result.details for result in results if isinstance(result.details, ProofDetails)]
    for source in dict.fromkeys(proof.strengthening for proof in proofs if proof.strengthening):
        heading = "# kubeproof has found and proven these helper invariants. Paste them into the file to skip that search."
        yield from map(keep_whole, ["", heading, *source.splitlines()])
