"""Formats the result of `kubeproof operator` for the terminal.

A campaign runs many tests with one fault each, and one bug fails many of them. So failures are grouped by their effect, and
each group is explained by its simplest test: the fault, the writes around it, the diff of the states, the operator's log, and
the command that replays it. What was covered, denied, accepted and masked follows. By default, long parts are cut.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence

from kubeproof.conformance.report.annotations import Annotation, annotate_violation
from kubeproof.conformance.report.lines import INDENT, abridge, detail, indent, keep_first, keep_whole
from kubeproof.conformance.report.opening import format_release
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.results import format_unchecked, format_verdict, make_printable
from kubeproof.conformance.run.details.campaign import (
    CampaignDetails,
    CampaignEvent,
    ComponentDetails,
    FailureGroup,
    KnownHazard,
    PlanViolation,
)
from kubeproof.conformance.run.details.manifests import Place
from kubeproof.conformance.run.verdict import LONGEST_TEXT, Result, Verdict

WRITES_MAX = 14
DIFF_MAX = 12
LOG_MAX = 6
REMARKS_MAX = 3
PAIRS_MAX = 2
WIDTH = 200


class OperatorPresenter(Presenter[CampaignDetails]):
    """The tests of an operator with one plan."""

    template = "commands/operator/section.html"
    hidden_figures = ("covered",)
    is_of_component = False

    @property
    def hazard_ids(self) -> list[str]:
        return [hazard.id for hazard in self.details.hazards]

    def format_text(self) -> list[str]:
        first = f"{format_verdict(self.heading)}  {_describe_campaign(self.result, self.details)}"
        if hazards := self.name_hazards():
            first += f"  {make_printable(hazards)}"
        return [first, *indent(_format_campaign(self.result, self.details, self.advise()))]

    def advise_on_violation(self) -> str:
        example = f", such as {self.details.groups[0].id}," if self.details.groups else ""
        return f"next: fix the operator and run the replay; if a failure is intended, add its id{example} to `accept` in the plan"

    def advise_on_gaps(self) -> str:
        if self.details.groups:
            return "next: run the replay a few times; a failure that does not recur may be a race, or a busy machine"
        return ""

    def list_annotations(self) -> list[Annotation]:
        violations = self.details.violations
        if self.result.verdict is Verdict.VIOLATED and violations and all(violation.file for violation in violations):
            return [*map(self._annotate, violations)]
        return super().list_annotations()

    def _annotate(self, violation: PlanViolation) -> Annotation:
        place = Place(violation.property, violation.file, violation.line)
        story = [item.what for item in violation.evidence if item.line is None]
        return annotate_violation(self, violation.property, violation.message, story, place)


def _describe_campaign(result: Result, details: CampaignDetails) -> str:
    groups = details.groups
    failed = f", {details.failed:,} failed" if groups else ""
    if len(groups) > 1:
        failed += f" in {len(groups)} ways"
    tests = "1 test" if details.tests == 1 else f"{details.tests:,} tests"
    version = f"{details.component} {details.version}" if isinstance(details, ComponentDetails) and details.version else None
    figures = ", ".join(filter(None, (version, tests + failed, format_release(result), f"{result.seconds:.0f} s")))
    return f"{make_printable(result.subject)}  ({figures})"


def _format_campaign(result: Result, details: CampaignDetails, advice: str) -> list[str]:
    groups = details.groups
    lines = [] if result.verdict is Verdict.VIOLATED else [result.message]
    if lines and groups:
        lines.append("")
    for group in groups:
        lines += [*_format_group(group), ""]
    if result.verdict is not Verdict.HOLDS and details.coverage:
        lines += label_lines("tested", [details.covered])
    if result.verdict is Verdict.HOLDS and details.coverage and not isinstance(details, ComponentDetails):
        lines += label_lines("faults", [name_faults(details.coverage)])
    if result.verdict is Verdict.VIOLATED:  # Otherwise the gaps are the message.
        lines += label_lines("unknown", details.gaps)
    if not isinstance(details, ComponentDetails):  # A component has many, which its presenter tabulates.
        lines += [line for hazard in details.hazards for line in describe_hazard(hazard)]
    denied = label_lines("denied", [f"RBAC denies the request to {request.message}" for request in details.denied])
    lines += keep_first(denied, 1, "more denied request") if result.verdict is Verdict.HOLDS else denied
    lines += keep_first(label_lines("accepted", [effect.message for effect in details.accepted]), 1, "more accepted effect")
    if details.masks:
        masks = [*details.masks, "(these vary even without a fault, so no fixed value is expected)"]
        lines += detail(label_lines("masked", masks), "randomly varying field", len(details.masks))
    lines += keep_first(label_lines("notes", details.notes), _count_shown_notes(details), "more note")
    if advice:
        lines.append(advice)
    return [*lines, *format_unchecked(result)]


def _count_shown_notes(details: CampaignDetails) -> int:
    """Return how many of the lines for remarks are left when each other sort has got one."""
    differences = details.differences if isinstance(details, ComponentDetails) else ()
    return max(1, REMARKS_MAX - sum(map(bool, (details.denied, details.accepted, differences))))


def _format_group(group: FailureGroup) -> Iterator[str]:
    from kubeproof.conformance.operators.ledger import NO_FAULT  # They load the reference, and `--help` this module.
    from kubeproof.conformance.operators.properties import NO_DENIED_REQUEST

    caveat = "" if group.verdict is Verdict.VIOLATED else " (not confirmed by a replay)"
    yield f"{group.id}{caveat}: {group.effect}"
    fault = [group.fault or "none: it fails without any fault"]
    if len(group.faults) > 1 and group.kinds != [NO_FAULT]:
        fault.append(f"{len(group.faults):,} tests fail in this way, with {name_faults(group.kinds)}")
    events = [event for event in group.timeline if event.kind not in ("log", "stub", "cluster")]
    legend = ["(- is without the fault, + with it)"] if group.diff and group.fault else []
    parts = {
        "fault": fault,
        "history": _limit_width(_format_writes(events)),
        "diff": _limit_width(_truncate_lines(group.diff, DIFF_MAX)) + legend,
        "also": _limit_width(group.also),
        "denied": [] if group.property == NO_DENIED_REQUEST else _limit_width(group.denied),
        "log": _limit_width(group.log if len(group.log) <= LOG_MAX else [*group.log[:3], "...", *group.log[-2:]]),
        "advice": [group.advice] if group.advice else [],
        "file": [group.file] if group.file else [],
    }
    log = _limit_width(group.log, LONGEST_TEXT)
    whole = parts | {"history": _mark_events(events), "diff": group.diff + legend, "also": group.also, "log": log}
    lines = abridge(_label_parts(whole), _label_parts(parts))
    lines += map(keep_whole, label_lines("replay", [group.replay]))
    lines += label_lines("related", [line for other in group.related or () for line in _format_related(other)])
    yield from indent(lines, "  ")


def _label_parts(parts: Mapping[str, Sequence[str]]) -> list[str]:
    return [line for label, texts in parts.items() for line in label_lines(label, texts)]


def _format_related(group: FailureGroup) -> list[str]:
    return [*_limit_width([f"{group.id}: {group.effect}"]), f"  {_name_example(group)}"]


def _name_example(failure: FailureGroup | KnownHazard) -> str:
    """Return how many tests have an effect, and the fault of the simplest."""
    tests = count_tests(failure.faults)
    if not failure.fault:
        return f"in {tests}, even without a fault"
    return f"in {tests}, {'for example ' if len(failure.faults) > 1 else ''}if {failure.fault}"


def name_faults(kinds: Collection[str]) -> str:
    """Return kinds of fault in words. Pairs are counted if there are many."""
    from kubeproof.conformance.operators.harness.faults import name_kinds

    singles = [kind for kind in kinds if " + " not in kind]
    pairs = [kind for kind in kinds if " + " in kind]
    if len(pairs) > PAIRS_MAX:
        return ", ".join([*map(name_kinds, singles), f"{len(pairs):,} kinds of pairs of faults"])
    return ", ".join(map(name_kinds, (*singles, *pairs)))


def describe_hazard(hazard: KnownHazard) -> Iterator[str]:
    """Yield the lines of a hazard that has occurred, with its simplest test."""
    yield f"hazard:   {hazard.id}: {hazard.effect}"
    yield f"{INDENT}  {_name_example(hazard)}"
    if hazard.see:
        yield f"{INDENT}  see {hazard.see}"
    yield keep_whole(f"{INDENT}  {hazard.replay}")


def count_tests(names: Sequence[str]) -> str:
    """Return the number of tests in words: "1 test", "2 tests"."""
    return "1 test" if len(names) == 1 else f"{len(names):,} tests"


def _format_writes(events: Sequence[CampaignEvent]) -> list[str]:
    """Return what the user, the operator and the faults did, from the step of the first fault to the first violation."""
    fault = next((number for number, event in enumerate(events) if event.kind == "fault"), None)
    if fault is not None:
        step = max((number for number, event in enumerate(events[:fault]) if event.kind == "step"), default=0)
        # Of the events between the step and the fault, only the last three are kept.
        ellipsis = CampaignEvent(events[step].step, "", "...")
        events = events[step:] if fault - step <= 4 else [events[step], ellipsis, *events[fault - 3 :]]
    violation = next((number for number, event in enumerate(events) if event.kind == "violation"), len(events))
    events = events[: violation + 1]
    texts = _mark_events(events)
    return texts if len(texts) <= WRITES_MAX else [*texts[: WRITES_MAX - 5], "  ...", *texts[-4:]]


def _mark_events(events: Sequence[CampaignEvent]) -> list[str]:
    return [*map(_mark_event, events)]


def _mark_event(event: CampaignEvent) -> str:
    if event.kind == "step":
        return f"  step {event.step} of the plan: {event.text}"
    return f"{'!' if event.kind in ('fault', 'violation') else ' '} {event.text}"


def label_lines(label: str, texts: Sequence[str]) -> list[str]:
    """Return the texts as lines, the first with the label."""
    return [f"{'' if number else f'{label}:':<10}{text.expandtabs(1)}" for number, text in enumerate(texts)]


def _truncate_lines(texts: Sequence[str], most: int) -> Sequence[str]:
    """Return at most so many lines, the last of which counts those that are omitted."""
    return texts if len(texts) <= most else [*texts[: most - 1], f"... and {len(texts) - most + 1} more"]


def _limit_width(texts: Sequence[str], width: int = WIDTH) -> list[str]:
    return [text if len(text) <= width else f"{text[:width]}... (only the first {width} characters are shown)" for text in texts]
