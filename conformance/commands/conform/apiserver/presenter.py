"""Presents the result of `kubeproof conform apiserver`.

Each violated guarantee is one problem, which cites the lines of its shrunk Run. A note has it as a sequence diagram in text, with
a lane for each client and server. A known hazard is brief, since every run on Kubernetes has some.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.commands.conform.quotes import quote_run
from kubeproof.conformance.report.diagnosis import Note, Problem, Table, make_table
from kubeproof.conformance.report.features import tabulate_if_partial
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.apiserver import ApiServerDetails, LaneStep, ShrunkViolation
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.features import NUMERIC_VERSIONS, Support
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import join_names

STEPS_MAX = 40
"""Of a longer example only the evidence and the faults are drawn."""


class ApiServerPresenter(Presenter[ApiServerDetails]):
    """The tests of API servers."""

    template = "commands/conform/apiserver/section.html"

    @property
    def hazard_ids(self) -> list[str]:
        return [hazard.id for hazard in self.details.hazards]

    @property
    def has_only_forbidden_hazards(self) -> bool:
        violations = self.details.violations
        return bool(violations) and all(violation.effect for violation in violations)

    @staticmethod
    def select_steps(example: ShrunkViolation) -> list[LaneStep]:
        """Return the steps of an example that are drawn."""
        if len(example.steps) <= STEPS_MAX:
            return example.steps
        evidence = {step.line for step in example.steps if step.note or step.kind == "fault"}
        return [step for step in example.steps if step.line in evidence]

    @staticmethod
    def list_lanes(steps: Sequence[LaneStep]) -> list[str]:
        """Return the clients, and then the servers."""
        return [*dict.fromkeys(step.client for step in steps if step.client), *sorted({step.server for step in steps})]

    def list_problems(self) -> Iterator[Problem]:
        yield from super().list_problems()
        yield from map(_describe_hazard, self.details.hazards)
        if leftovers := self.details.leftovers:
            sentence = f"the test could not remove its namespaces: {', '.join(leftovers)}"
            yield Problem(Heading.WARNING, sentence, fixes=make_fixes("run the commands of kubectl that the test has printed"))

    def describe_violations(self) -> Iterator[Problem]:
        guarantees = {row.id: row.sentence for row in self.details.guarantees}
        for example in self.details.violations:
            if example.follows_from:
                continue
            consequences = [other.property for other in self.details.violations if other.follows_from == example.id]
            if example.effect:
                heading = Heading.FAILING_HAZARD
                cause = example.effect
                fixes = make_fixes("make your clients safe against it", "omit --forbid, since Kubernetes itself has this flaw")
            else:
                heading = Heading.VIOLATED
                cause = f"this breaks the guarantee: {guarantees.get(example.property, example.property)}"
                fixes = make_fixes("report this example to the maintainers of the API server, or of its store")
            yield Problem(
                heading,
                example.message,
                ids=tuple(dict.fromkeys((example.property, example.id, *consequences))),
                places=_cite_evidence(example),
                why=(cause.removesuffix("."), _state_resources(example)),
                steps=tuple(map(_state_step, self.select_steps(example))),
                fixes=fixes,
                notes=_note_diagram(example),
            )

    def quote(self, place: Place) -> Place:
        if self.result.verdict is Verdict.INVALID:  # Its place is in the user's file.
            return place
        return quote_run(place)

    def advise_on_gaps(self) -> str:
        if any(gap.kind is GapKind.LIMIT for gap in self.result.gaps):
            return "raise that limit, or test less, such as with --no-races or a shorter --duration"
        if any(row.name == NUMERIC_VERSIONS for row in self.details.features):
            return "compare its responses instead, with `kubeproof record kubernetes-answers`"
        if all(gap.kind is GapKind.UNCHECKED for gap in self.result.gaps):  # Only a demand is unmet, which has its own fix.
            return ""
        return "look for the cause in the logs of the API server and its store; if they are only slow, raise --timeout"

    def list_tables(self) -> Iterator[Table]:
        return tabulate_if_partial(self.details.features)

    def list_passed(self) -> Iterator[str]:
        details = self.details
        kept = sum(row.verdict == Verdict.HOLDS for row in details.guarantees)
        if kept or self.result.verdict is Verdict.HOLDS:
            yield f"{self.result.subject} keeps {kept} of {len(details.guarantees)} guarantees on {', '.join(details.resources)}"

    def list_scope(self) -> Iterator[str]:
        details = self.details
        if not details.requests:
            return
        if undecided := [row.id for row in details.guarantees if row.verdict == Verdict.UNKNOWN]:
            yield f"there is no verdict on {', '.join(undecided)}"
        if absent := [row.id for row in details.guarantees if row.verdict == Support.ABSENT]:
            yield f"these guarantees are not checked, since the server lacks a feature that they need: {join_names(absent)}"
        yield from super().list_scope()
        if not details.races:
            yield "the possible orders of two concurrent writes were not tried one by one"
        if details.faults:
            yield f"the injected faults were {', '.join(dict.fromkeys(details.faults))}; --duration limits how long each lasts"
        else:
            yield "no fault was injected"

    def list_notes(self) -> Iterator[Note]:
        details = self.details
        if details.requests:
            rows = [(row.verdict, row.id, f"{row.comparisons:,}", row.message or row.sentence) for row in details.guarantees]
            yield Note("guarantees", table=make_table([("verdict", "guarantee", "times checked", ""), *rows], right=(2,)))
            facts = {
                "version": details.version,
                "etcd": details.etcd_version,
                "resources": ", ".join(details.resources),
                "not offered": ", ".join(details.not_offered),
                "seed": str(details.seed),
                "whole recordings": ", ".join(details.runs),
            }
            yield Note("setup", tuple(f"{name}: {text}" for name, text in facts.items() if text))
        yield from super().list_notes()


def _describe_hazard(example: ShrunkViolation) -> Problem:
    return Problem(
        Heading.HAZARD,
        (example.effect or "").removesuffix("."),
        ids=(example.id,),
        places=_cite_evidence(example)[:1],
        why=(example.message, _state_resources(example)),
        notes=_note_diagram(example),
    )


def _state_resources(example: ShrunkViolation) -> str:
    return f"it has occurred on {', '.join(example.resources)}"


def _cite_evidence(example: ShrunkViolation) -> tuple[Place, ...]:
    """Return the lines of the Run that prove a violation, the latest first."""
    if example.run is None:
        return ()
    places = tuple(Place(step.note, example.run, step.line) for step in reversed(example.steps) if step.note)
    return places or (Place("", example.run, None),)


def _state_step(step: LaneStep) -> str:
    if not step.client:
        return f"{step.server}: {step.what}"
    return f"{step.client} {'->' if step.kind == 'request' else '<-'} {step.server}: {step.what}"


def _note_diagram(example: ShrunkViolation) -> tuple[Note, ...]:
    steps = ApiServerPresenter.select_steps(example)
    if not steps:
        return ()
    omitted = len(example.steps) - len(steps)
    lines = (f"{omitted:,} further steps are only in the recording",) if omitted else ()
    return (Note("diagram", lines, code=tuple(draw_lanes(steps))),)


def draw_lanes(steps: Sequence[LaneStep]) -> Iterator[str]:
    """Yield a heading with the clients and then the servers, and a line for each step."""
    lanes = ApiServerPresenter.list_lanes(steps)
    headings = [f"{name}  " for name in lanes]
    idle = "".join("|".ljust(len(heading)) for heading in headings).rstrip()
    columns = [column for column, character in enumerate(idle) if character == "|"]
    yield f"{'ms':>8}  {''.join(headings)}".rstrip()
    for step in steps:
        left = right = columns[lanes.index(step.server)]
        mark = "X"
        if step.client:
            left = columns[lanes.index(step.client)]
            shaft = "-" * (right - left - 2)
            mark = f"o{shaft}>|" if step.kind == "request" else f"|<{shaft}o"
        yield f"{step.time_ms:8.0f}  {idle[:left]}{mark}{idle[right + 1 :]}  {step.what}"
        if step.note:
            yield f"{'':8}  {idle}    ^ {step.note}"
