"""Tells the results of `kubeproof prove` apart, and words what each of them claims and rests on.

An exception of the theorem is a harmful run that Kubernetes allows. Its result holds if that run exists, so it must not look
like a guarantee. Nor must a property that needs a hypothesis which a release can break.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence

from msgspec import UNSET, structs

from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Table, make_table
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.run.results.details.proof import MutantDetails, ProofDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict

SPECS_MAX = 3
"""Of more specifications than this, the default output only counts what has passed."""
FOR_PROOFS = "the need to show that"
"""Starts the source of a shipped property that is no claim about the system, but shows that a guard restricts nothing."""


def split_subject(result: Result) -> tuple[str, str]:
    """Return the specification as the user has named it, and the property. A result about a whole input has none."""
    # A hazard is itself not checked: what holds is that it needs a fault.
    for name in result.details.not_judged or result.details.properties or ():
        return result.subject.removesuffix(f" {name}"), name
    return result.subject, ""


def is_exception(result: Result) -> bool:
    """Return whether a result confirms one of the theorem's named exceptions."""
    from kubeproof.models.catalogue import THEOREM

    if result.verdict is not Verdict.HOLDS or not isinstance(result.details, ProofDetails) or result.details.spec != THEOREM:
        return False
    from kubeproof.models.end_to_end import EXCEPTIONS

    return any(name in EXCEPTIONS for name in result.details.properties or ())


def is_hazard(result: Result) -> bool:
    """Return whether a result has a counterexample of a design that is declared as a hazard, and is proven to need a fault."""
    details = result.details
    return isinstance(details, ProofDetails) and details.hazard is not UNSET and details.hazard.outcome == "needs_fault"


def list_unmet(result: Result) -> list[str]:
    """Return the hypotheses that keep a proven property from being a guarantee of a release."""
    if result.verdict is not Verdict.HOLDS or not isinstance(result.details, ProofDetails):
        return []
    return [hypothesis.name for hypothesis in result.details.hypotheses or () if hypothesis.unmet]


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
    if is_hazard(result):
        return Heading.HAZARD if result.verdict is Verdict.HOLDS else Heading.FAILING_HAZARD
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

    That is never so for one that the user has `named`.
    """
    from kubeproof.models.catalogue import LINKS

    spec, name = split_subject(result)
    if not name or name in named or is_exception(result):
        return False
    source = result.get_details(ProofDetails).source
    return source is UNSET or source.startswith(FOR_PROOFS) or (spec in LINKS and spec not in named)


def is_restatement(result: Result) -> bool:
    """Return whether a result would be a guarantee, but only restates a guard."""
    return bool(result) and bool(result.get_details(ProofDetails).restates_guard) and not list_unmet(result)


def state_claim(details: ProofDetails) -> str:
    """Return what a property says, by its sentence or else by its formula."""
    claim = (details.sentence or "").removesuffix(".")
    if not claim and details.formula:
        claim = f"for all values of its variables: {details.formula}"
    if details.start:
        claim += f" ({details.start})"
    return claim


def count_obligations(details: ProofDetails) -> str:
    """Return how much of a proof the solver has verified."""
    count = f"{details.proved:,}"
    if details.proved != details.obligations:
        count += f" of {details.obligations:,}"
    return f"{count} proof {'step' if details.obligations == 1 else 'steps'} verified"


def outline_proof(details: ProofDetails) -> Iterator[str]:
    """Yield where a property comes from, and what its proof builds on."""
    from kubeproof.conformance.proofs.describe import cite_source, warn_of_strength
    from kubeproof.models.logic.specification import Strength

    if details.obligations:
        yield count_obligations(details)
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
    if details.rests_on:
        yield f"the proof includes these other properties, which `kubeproof spec` prints: {', '.join(details.rests_on)}"
    for need in details.needs or ():
        if need.picture:
            yield f"the run without {need.hypothesis}:"
            yield from need.picture


def warn_of_logic(details: ProofDetails) -> list[str]:
    """Return the obligations that the solver may never finish."""
    return [
        f"the solver may not finish this step (outside the decidable logic EPR): {each}" for each in details.outside_epr or ()
    ]


def tabulate_lines(title: str, groups: Iterable[tuple[str, Iterable[str]]]) -> Table:
    """Return a table in which each name stands beside the first of its lines."""
    rows = [("" if number else name, line) for name, lines in groups for number, line in enumerate(lines)]
    return make_table(rows, title, heads=0)


def offer_tables(title: str, tables: Iterable[Table], *, is_default: bool) -> Diagnosis:
    """Return tables for the default output, or else as notes with this title."""
    filled = [table for table in tables if table.rows]
    if is_default:
        return Diagnosis(tables=tuple(structs.replace(table, title=table.title or title) for table in filled))
    return Diagnosis(notes=tuple(Note(title, table=table) for table in filled))
