"""What the results for the properties and for the goals of a design share: their places, runs and assumptions."""

from collections.abc import Iterable, Mapping, Sequence

from kubeproof.conformance.proofs.attempt import Attempt
from kubeproof.conformance.proofs.custom_file import DesignFile
from kubeproof.conformance.proofs.prove import make_proof_details
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.proof import NamedHypothesis, ProofDetails, SpecificationState, StoryRequest
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.typed_store import story
from kubeproof.models.typed_store.convergence.story import list_crashes
from kubeproof.models.typed_store.decisions import Property
from kubeproof.models.typed_store.favours import Favour
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.replay import History, find_violation
from kubeproof.models.typed_store.terms import describe

SOURCE = "the design"
IDLE_ADVICE = (
    'let someone make the missing write, with `users=` on the kind or field, as in users=["create", "delete"], or with a'
    " decision; otherwise correct or remove this part"
)


def start_attempt(file: DesignFile, name: str, sentence: str) -> Attempt:
    """Return the attempt for a built-in check."""
    details = make_proof_details(file.design.name, 0, 0)
    details.sentence = sentence
    details.is_design = True
    return Attempt(name, details)


def start_claim(file: DesignFile, claim: Property) -> Attempt:
    """Return the attempt for a property or a goal."""
    attempt = start_attempt(file, claim.name, claim.sentence)
    attempt.details.source = SOURCE
    if not claim.sentence:
        attempt.details.formula = describe(claim.condition)
    attempt.details.places = [file.cite(claim.origin)]
    return attempt


def name_hypotheses(assumptions: Iterable[Hypothesis]) -> list[NamedHypothesis]:
    """Return assumptions as a result has them."""
    return [NamedHypothesis(each.name, each.sentence, each.unmet) for each in assumptions]


def add_favours(file: DesignFile, attempts: Sequence[Attempt], needed: Mapping[str, Sequence[Favour]]) -> None:
    """Make the proofs conditional on the favours that they need, given by their names.

    An assumption has one sentence in all results of a design, which names each place at which any of them needs it.
    """
    proven = [attempt for attempt in attempts if attempt.holds and attempt.name in needed]
    sentences: dict[Hypothesis, dict[tuple[str, str], str]] = {}
    for favour in (each for attempt in proven for each in needed[attempt.name]):
        place = file.cite(favour.origin)
        where = place.file if place.line is None else f"{place.file}:{place.line}"
        sentence = f"{favour.demand} ({where}); {favour.advice}"
        sentences.setdefault(favour.hypothesis, {}).setdefault((favour.demand, favour.advice), sentence)
    for attempt in proven:
        hypotheses = dict.fromkeys(each.hypothesis for each in needed[attempt.name])
        named = [NamedHypothesis(each.name, ". Also, ".join(sentences[each].values()), each.unmet) for each in hypotheses]
        attempt.details.hypotheses = [*(attempt.details.hypotheses or ()), *named]


def add_run(details: ProofDetails, outline: Outline, run: History, violated: Property | None) -> list[story.Scene]:
    """Put a counterexample into a result, and return its writes in words."""
    scenes = story.tell_run(run)
    for position, remark in list_crashes(outline, run, is_final=violated not in outline.properties):
        scenes[position] = scenes[position]._replace(remarks=(*scenes[position].remarks, remark))
    if violated is not None:
        values = find_violation(violated, run) or {}
        details.elements = [*dict.fromkeys(map(story.write_value, values.values()))]
    details.story = [*map(str, scenes)]
    details.requests = [StoryRequest(each.actor, each.decision, each.request, [*each.remarks]) for each in scenes]
    details.steps = len(scenes)
    details.states = _tabulate(run)
    return scenes


def add_violation(attempt: Attempt, outline: Outline, run: History, claim: Property) -> None:
    """Record that a run violates a property."""
    scenes = add_run(attempt.details, outline, run, claim)
    when = f"after step {len(scenes)}, in which {scenes[-1]}" if scenes else "in the empty store"
    attempt.add_finding(f"{claim.sentence} Violated {when}.".strip())


def add_evidence(attempt: Attempt) -> None:
    """Let a result that does not hold cite its first place, and its counterexample."""
    details = attempt.details
    if details.places and not attempt.holds:
        place = details.places[0]
        details.line = place.line
        lines = details.story or details.picture or ()
        details.evidence = [Evidence(place.file, place.line, attempt.name), *(Evidence(None, None, line) for line in lines)]


def _tabulate(run: History) -> list[SpecificationState]:
    """Return the stored objects before the run and after each write."""
    names = dict.fromkeys(map(story.name_object, run.versions), False)
    states = []
    for count, step in enumerate(["", *(move.step.decision.name for move in run.moves)]):
        stored = {story.name_object(each): story.write_fields(each) for each in run.list_stored(count)}
        states.append(SpecificationState(step, {**names, **stored}))
    return states
