"""Explains the tests of a campaign that have one effect by the simplest of them: its fault, writes, diff and log."""

from collections.abc import Collection, Iterator, Sequence

from kubeproof.conformance.operators.harness.faults.faults import name_kinds
from kubeproof.conformance.operators.ledger import NO_FAULT
from kubeproof.conformance.operators.properties import NO_DENIED_REQUEST, NO_EXIT
from kubeproof.conformance.report.diagnosis import Fix, Note, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.screen import STEPS_MAX
from kubeproof.conformance.run.results.details.campaign import CampaignEvent, FailureGroup, KnownHazard
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import LONGEST_TEXT, format_count

DIFF_MAX = 12
LOG_ENDS = 3
PAIRS_MAX = 2
STEPS_BEFORE_FAULT = 3
WIDTH = 200


def describe_group(group: FailureGroup, fixes: tuple[Fix, ...]) -> Problem:
    """Return the problem of a group, and of those that probably have the same cause."""
    events = [event for event in group.timeline if event.kind not in ("log", "stub", "cluster")]
    steps = _limit_width(_select_steps(events))
    all_steps = [*map(_state_event, events)]
    effects = [*_list_effects(group)]
    shown = _limit_width(effects[:DIFF_MAX])
    notes = (
        Note("all effects", code=tuple(effects) if shown != effects else ()),
        Note("log", code=tuple(line.expandtabs(1) for line in _limit_width(group.log, LONGEST_TEXT))),
    )
    places = [group.place] if group.place else []
    if group.file:
        places.append(Place("the whole test", group.file, None))
    related = [f"related: {other.effect}, {_name_example(other)} [{other.id}]" for other in group.related or ()]
    return Problem(
        choose_heading(group),
        group.effect if group.verdict is Verdict.VIOLATED else f"{group.effect} (not confirmed by a replay)",
        ids=(group.property,),
        places=tuple(places),
        why=(*_state_cause(group, steps), *shown, *_quote_log(group), *related),
        steps=tuple(steps),
        all_steps=tuple(all_steps) if all_steps != steps else (),
        fixes=fixes,
        replay=group.replay,
        notes=tuple(note for note in notes if note.code),
    )


def choose_heading(group: FailureGroup) -> Heading:
    """Return the first word of a group. A forbidden hazard hides no related violation."""
    if group.verdict is not Verdict.VIOLATED:
        return Heading.UNKNOWN
    if all(each.is_hazard for each in (group, *(group.related or ()))):
        return Heading.FAILING_HAZARD
    return Heading.VIOLATED


def describe_hazard(hazard: KnownHazard) -> Problem:
    """Return the problem of a known hazard that has occurred. Every release has some, so it is brief."""
    why = [f"it happens {_name_example(hazard)}"]
    if hazard.see:
        why.append(f"see {hazard.see}")
    replay = Note("replay", code=(hazard.replay,))
    return Problem(Heading.HAZARD, hazard.effect.removesuffix("."), (hazard.id,), why=tuple(why), notes=(replay,))


def name_faults(kinds: Collection[str]) -> str:
    """Return kinds of fault in words. Pairs are counted if there are many."""
    singles = [kind for kind in kinds if " + " not in kind]
    pairs = [kind for kind in kinds if " + " in kind]
    if len(pairs) > PAIRS_MAX:
        return ", ".join([*map(name_kinds, singles), f"{len(pairs):,} kinds of pairs of faults"])
    return ", ".join(map(name_kinds, (*singles, *pairs)))


def _state_cause(group: FailureGroup, steps: Collection[str]) -> Iterator[str]:
    if group.cause:
        yield group.cause
    if group.fault not in steps:
        yield group.fault or "it fails without any fault"
    if len(group.faults) > 1 and group.kinds != [NO_FAULT]:
        yield f"{len(group.faults):,} tests fail in this way, with {name_faults(group.kinds)}"
    if group.property != NO_DENIED_REQUEST:
        yield from _limit_width([f"RBAC denies the request to {request}" for request in group.denied])


def _quote_log(group: FailureGroup) -> list[str]:
    """Return both ends of the log before an exit. A panic of Go starts with its cause, and a traceback of Python ends with it."""
    if group.property != NO_EXIT or not group.log:
        return []
    lines = group.log
    if len(lines) > 2 * LOG_ENDS + 1:
        lines = [*lines[:LOG_ENDS], "...", *lines[-LOG_ENDS:]]
    return ["it has logged:", *(f"  {line.expandtabs(1)}" for line in _limit_width(lines))]


def _list_effects(group: FailureGroup) -> Iterator[str]:
    if group.diff and group.fault:
        yield "the objects differ between a run without the fault (-) and the run with it (+):"
    yield from group.diff
    yield from (f"also, {effect}" for effect in group.also)


def _name_example(failure: FailureGroup | KnownHazard) -> str:
    """Return how many tests have an effect, and the fault of the simplest."""
    tests = format_count(len(failure.faults), "test")
    if not failure.fault:
        return f"in {tests}, even without a fault"
    return f"in {tests}, {'for example ' if len(failure.faults) > 1 else ''}if {failure.fault}"


def _select_steps(events: Sequence[CampaignEvent]) -> list[str]:
    """Return what has happened from just before the first fault to the first violation. A long middle is counted."""
    kinds = [event.kind for event in events]
    end = kinds.index("violation") + 1 if "violation" in kinds else len(kinds)
    fault = kinds.index("fault") if "fault" in kinds[:end] else 0
    step = max((number for number in range(fault) if kinds[number] == "step"), default=0)
    texts = [*map(_state_event, events[max(step, fault - STEPS_BEFORE_FAULT) : end])]
    if len(texts) <= STEPS_MAX:
        return texts
    first = texts[: STEPS_BEFORE_FAULT + 1]
    last = texts[len(first) + 1 - STEPS_MAX :]
    return [*first, f"({len(texts) - len(first) - len(last):,} further events)", *last]


def _state_event(event: CampaignEvent) -> str:
    return f"step {event.step} of the plan: {event.text}" if event.kind == "step" else event.text


def _limit_width(texts: Sequence[str], width: int = WIDTH) -> list[str]:
    return [text if len(text) <= width else f"{text[:width]}... (only the first {width} characters are shown)" for text in texts]
