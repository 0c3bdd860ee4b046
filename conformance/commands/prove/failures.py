"""Makes the problems of proofs: a refuted property, a cause that leaves some open, and a hypothesis that no proof needs."""

from collections.abc import Collection, Iterator, Sequence

from msgspec import structs

from kubeproof.conformance.commands.prove.text import (
    choose_heading,
    is_hazard,
    is_supporting,
    split_subject,
    state_claim,
    warn_of_logic,
)
from kubeproof.conformance.report.diagnosis import Fix, Note, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.proof import ProofDetails
from kubeproof.conformance.run.results.gaps import GapKind, Limit, name_reached_limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count, join_with_and

BRACES = "in a state, the braces list all elements of a type, or those for which a variable is true"
VACUITY = {
    "certain": "could not have failed, so its proof shows nothing",
    "possible": "is proven, but perhaps only because it could not have failed",
}
"""The headlines of results that have a proof, by `ProofDetails.vacuity`."""
HAZARDS = {
    "needs_fault": "{cause}; it is proven that this takes a fault",
    "without_fault": "it is declared as a hazard, but this run has none of the faults that its `when` names",
    "unsettled": "{cause}; whether this takes a fault is not decided",
}
"""What a counterexample says about the declaration of a hazard, by `DesignHazard.outcome`."""
IDLE_HYPOTHESES = {
    "needless": ("{} is needless: the property is also proven without it", "remove it from `assumes`"),
    "label": ("{} is only a label, which no proof uses", "say what it stands for with `do.assume` or `do.violate`"),
}


def list_failures(results: Sequence[Result], named: Collection[str], limits: Sequence[Limit]) -> Iterator[Problem]:
    """Yield the problems of results with the details of a proof. `limits` are those that the user has set."""
    causes: dict[tuple[str, str], list[Result]] = {}
    for result in results:
        if result.verdict is Verdict.VIOLATED or is_hazard(result):
            yield _describe_refutation(result)
            if result.verdict is Verdict.UNKNOWN:  # The user has required a property that is only a hazard.
                yield from (Problem(Heading.UNKNOWN, each.problem, fixes=make_fixes(each.fix)) for each in result.unmet)
        elif result.verdict is Verdict.UNKNOWN:
            causes.setdefault(_identify_cause(result), []).append(result)
        else:
            yield from _warn_of_idle_hypotheses(result)
        yield from _warn_of_idle_guards(result)
        yield from _warn_of_impossible_hazard(result)
    for group in causes.values():
        yield _describe_unproven(group, named, limits)


def _describe_refutation(result: Result) -> Problem:
    proof = result.get_details(ProofDetails)
    spec, name = split_subject(result)
    claim = state_claim(proof)
    verb = "stays" if proof.ending and not proof.loop else "is"
    sentence = f'"{claim}" {verb} false' if claim else f"{name} {verb} false"
    if proof.elements:
        sentence += f" for {join_with_and(proof.elements)}"
    if not proof.places:
        sentence += f" in {spec}"
    why = _draw_picture(proof)
    notes: tuple[Note, ...] = ()
    if proof.is_design:
        why = tuple(proof.ending or ())
        if proof.hazard:
            why += (HAZARDS[proof.hazard.outcome].format(cause=proof.hazard.cause.removesuffix(".")),)
    elif proof.story:
        why, notes = (), (Note("states", why),)
    elif not proof.states:
        why = (result.message, *why)
    if proof.counterexample:
        notes += (Note("recording", code=(proof.counterexample,)),)
    return Problem(
        choose_heading(result),
        sentence,
        ids=(result.property or name,),
        places=tuple(proof.places or ()),
        why=why,
        steps=tuple(step.removesuffix(".") for step in proof.story or ()),
        fixes=_list_fixes(proof),
        notes=notes,
    )


def _list_fixes(proof: ProofDetails) -> tuple[Fix, ...]:
    tested = (Fix(proof.remedy.advice, proof.remedy.place, is_tested=True),) if proof.remedy else ()
    if proof.hazard and proof.hazard.outcome == "needs_fault":
        return (*make_fixes(proof.hazard.advice), *tested)
    return tested or make_fixes(_advise_on_run(proof))


def _advise_on_run(proof: ProofDetails) -> str:
    if proof.advice:
        return proof.advice
    if proof.is_design:
        return "change a decision so that one of these writes fails or is not sent, or correct the property"
    if proof.liveness:
        return "add an action that leads to the goal, or assume that one is fair, or correct the property"
    if proof.steps == 0:
        return "exclude this state in `init`, or correct the property"
    if proof.picture:
        return "add a guard (`do.require`) that prevents one of these steps, or correct the property"
    return "correct the actions, or this claim"


def _draw_picture(proof: ProofDetails) -> tuple[str, ...]:
    if proof.picture and proof.states and not proof.is_design:
        return (*proof.picture, BRACES)
    return tuple(proof.picture or ())


def _is_cut_short(result: Result) -> bool:
    return all(gap.kind is GapKind.LIMIT for gap in result.gaps)


def _identify_cause(result: Result) -> tuple[str, str]:
    """One limit stops all specifications, and one failed obligation all properties whose proofs use it."""
    if _is_cut_short(result):
        return "", result.message
    return split_subject(result)[0], result.property or result.message


def _describe_unproven(group: Sequence[Result], named: Collection[str], limits: Sequence[Limit]) -> Problem:
    def rank(result: Result) -> tuple[bool, bool]:
        return not result.get_details(ProofDetails).picture, is_supporting(result, named)

    first, *others = sorted(group, key=rank)
    proof = first.get_details(ProofDetails)
    spec, name = split_subject(first)
    why = [first.message, *_draw_picture(proof), *warn_of_logic(proof)]
    if claim := state_claim(proof):
        why.insert(0, f"it claims: {claim}")
    claims = [each.subject.removeprefix(f"{spec} ") for each in others if not is_supporting(each, named)]
    if supporting := len(others) - len(claims):
        claims.append(format_count(supporting, "supporting check"))
    if claims:
        why.append(f"this also leaves open {join_with_and(claims)}")
    outcome = VACUITY[proof.vacuity] if proof.vacuity else "is neither proven nor refuted"
    return Problem(
        Heading.UNKNOWN,
        f"{first.subject} {outcome}",
        ids=(first.property or name,) if name else (),
        places=tuple(proof.places or ()),
        why=tuple(why),
        fixes=make_fixes(*_advise_on_gaps(first, limits, has_others=bool(others))),
        notes=(Note("open checks", tuple(map(_state_open, others))),) if others else (),
    )


def _state_open(result: Result) -> str:
    return f"{result.subject}: {state_claim(result.get_details(ProofDetails))} ({result.message})"


def _advise_on_gaps(result: Result, limits: Sequence[Limit], *, has_others: bool) -> Iterator[str]:
    proof = result.get_details(ProofDetails)
    if proof.advice:
        yield proof.advice
    elif proof.picture:
        yield "add an invariant that rules out the state before this step, or strengthen the step's guard"
    if reached := name_reached_limits(result.gaps, limits):
        yield f"run it again with a higher {reached}"
    if has_others and _is_cut_short(result):
        yield "spend all the time on one property, with --property NAME"


def _warn_of_idle_hypotheses(result: Result) -> Iterator[Problem]:
    proof = result.get_details(ProofDetails)
    _, name = split_subject(result)
    for need in proof.needs or ():
        if need.status in IDLE_HYPOTHESES:
            sentence, advice = IDLE_HYPOTHESES[need.status]
            places = tuple(proof.places or ())
            yield Problem(Heading.WARNING, sentence.format(need.hypothesis), (name,), places, fixes=make_fixes(advice))


def _warn_of_impossible_hazard(result: Result) -> Iterator[Problem]:
    proof = result.get_details(ProofDetails)
    if proof.hazard and proof.hazard.outcome == "impossible":
        _, name = split_subject(result)
        advice = "remove `@design.hazard`; or if the real controller can violate it, describe that in a decision"
        sentence = f"{name} is declared as a hazard, but it is proven: no run of the design violates it"
        yield Problem(Heading.WARNING, sentence, (name,), tuple(proof.places or ()), fixes=make_fixes(advice))


def _warn_of_idle_guards(result: Result) -> Iterator[Problem]:
    for place in result.get_details(ProofDetails).idle_guards or ():
        advice = "keep it if the real code has it, but do not rely on it: the result is the same without it"
        yield Problem(Heading.WARNING, place.what, places=(structs.replace(place, what=""),), fixes=make_fixes(advice))
