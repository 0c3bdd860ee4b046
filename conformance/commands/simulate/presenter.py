"""Presents the result of `kubeproof simulate`."""

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Self

from msgspec import UNSET, structs

from kubeproof.conformance.commands.simulate.demands import BUG
from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Problem
from kubeproof.conformance.report.fields import get_evidence, get_line
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.opening import list_amounts, point_to_help
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.failures import SIMULATION, name_failure
from kubeproof.conformance.run.settings.properties import list_checked
from kubeproof.conformance.run.text.english import format_count

CLAIMS_SHOWN = 3
MAIN_PROPERTIES = (
    "election_safety",
    "leader_completeness",
    "members_agree",
    "state_machine_safety",
    "cas_no_lost_update",
    "bind_once",
)
"""The best known properties of the systems that ship. They stand for the dozens that a run checks."""


@dataclass
class SimulationPresenter(Presenter[SimulationDetails]):
    """The run of one seed."""

    requested_events: int | None = None
    """The value of --events. A run ends only between two steps, so it may have more."""

    @property
    def run(self) -> str | None:
        return self.details.run or None

    @property
    def heading(self) -> Heading:
        if self.result.verdict is Verdict.HOLDS and self.details.hazard:
            return Heading.HAZARD
        if BUG in self.result.unmet and all(gap.kind is GapKind.UNCHECKED for gap in self.result.gaps):
            return Heading.MISSED
        return super().heading

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        details = self.details
        if details.bugs:
            yield f"injected bug {' and '.join(details.bugs)}"
        if details.fenced:
            yield "fenced leaders"
        if details.faults is not UNSET:
            names = ",".join(name_failure(SIMULATION, id_) for id_ in details.faults)
            yield f"faults {names}" if names else "no faults"
        if details.nodes is not UNSET:
            yield "1 node" if details.nodes == 1 else f"{details.nodes:,} nodes"
        if self.requested_events and (details.events or 0) > self.requested_events:
            yield f"{details.events:,} events for a requested minimum of {self.requested_events:,}"
            details = structs.replace(details, events=UNSET)
        if details.elections == 0:
            # The entries of the initial membership are committed without a leader, which would read as a contradiction.
            details = structs.replace(details, elections=UNSET, commit=UNSET)
        yield from list_amounts(replace(self.result, details=details), has_statistics=has_statistics)
        if self.details.elections == 0:
            yield "no leader elected yet"

    @property
    def replay(self) -> str | None:
        if not self.run or self.result.verdict is not Verdict.VIOLATED:
            return None
        if self.details.spec:
            return shlex.join(["kubeproof", "check", self.run, "--spec", self.details.spec])
        return shlex.join(["kubeproof", "replay", self.run])

    @classmethod
    def diagnose_together(cls, presenters: Sequence[Self], *, is_named: bool) -> Diagnosis:
        """The first seed with a problem stands for the others, and those without one are counted."""
        if len(presenters) == 1 and not is_named:
            return presenters[0].diagnose()
        diagnosis = super().diagnose_together(presenters, is_named=is_named)
        if any(presenter.details.seeds for presenter in presenters):  # Each sums up its seeds already.
            return diagnosis
        told = set()
        problems = []
        for problem in diagnosis.problems:
            is_similar = (problem.heading, problem.ids) in told
            told.add((problem.heading, problem.ids))
            problems.append(structs.replace(problem, is_similar=is_similar))
        held = [presenter._list_claims() for presenter in presenters if presenter.result.verdict is Verdict.HOLDS]
        passed = []
        if held:
            passed.append(f"no checked property is violated in {format_count(len(held), 'random run')}")
            passed += [claim for claim in held[0][:CLAIMS_SHOWN] if all(claim in claims for claims in held)]
        return structs.replace(
            diagnosis,
            problems=tuple(problems),
            passed=tuple(passed),
            scope=tuple(dict.fromkeys(text for presenter in presenters for text in presenter.list_scope())),
            notes=(Note("each run", diagnosis.passed), *diagnosis.notes),
            partial=(),  # The runs differ only in their seeds, so the scope tells once what they lack.
        )

    def list_problems(self) -> Iterator[Problem]:
        if self.heading is Heading.MISSED:
            for demand in self.result.unmet:
                yield Problem(Heading.MISSED if demand == BUG else Heading.UNKNOWN, demand.problem, fixes=make_fixes(demand.fix))
            return
        yield from super().list_problems()
        if self.heading is Heading.HAZARD and self.details.hazard:
            yield Problem(
                Heading.HAZARD,
                "a former leader still writes in this run",
                ids=(self.details.hazard,),
                why=(self.result.message,),
                fixes=make_fixes("save the run with --out FILE; `kubeproof check FILE` then lists these writes"),
            )

    def describe_violations(self) -> Iterator[Problem]:
        for problem in super().describe_violations():
            why = [*problem.why]
            sentence = self.details.sentence or self.result.message
            if claim := (self.details.claims or {}).get(self.result.property or ""):
                sentence = f'"{claim.removesuffix(".")}" is false'
            # Users change no line of a simulated run, so its events are the steps.
            steps = [item.what for item in get_evidence(self.result)]
            if self.result.message not in (sentence, *steps):
                why.insert(0, self.result.message)
            yield structs.replace(
                problem,
                sentence=sentence,
                places=(Place(f"the run of {self.result.subject}", self.run, get_line(self.result)),)
                if self.run
                else problem.places,
                why=tuple(why),
                steps=tuple(step for step in steps if step != sentence),
            )

    def list_passed(self) -> Iterator[str]:
        if self.details.seeds:
            yield from super().list_passed()
        elif self.result.verdict is Verdict.HOLDS:
            yield f"the random run of {self.result.subject} violates no checked property"
            yield from self._list_claims()[:CLAIMS_SHOWN]

    def _list_claims(self) -> list[str]:
        checked = list_checked(self.result)
        if claims := self.details.claims:
            return [f"{claims[id_].removesuffix('.')} [{id_}]" for id_ in checked if claims.get(id_)]
        main = [id_ for id_ in MAIN_PROPERTIES if id_ in checked]
        return [f"the checked properties include {', '.join(main)}"] if main else []

    def list_scope(self) -> Iterator[str]:
        yield from super().list_scope()
        if self.heading is not Heading.HOLDS or self.details.seeds:
            return
        if self.result.message:
            yield self.result.message
        if self.details.spec:
            yield "random runs prove nothing: --seeds tries more, and `kubeproof prove` covers all"
        elif self.details.faults:
            yield "random runs prove nothing: --seeds tries more"
        else:
            yield "random runs prove nothing: --seeds tries more, and --faults crash,partition injects faults"

    def list_notes(self) -> Iterator[Note]:
        if self.result.verdict is Verdict.HOLDS:
            yield Note("checked properties", (", ".join(list_checked(self.result)), *self._list_claims()[CLAIMS_SHOWN:]))
        yield from super().list_notes()

    def advise_on_violation(self) -> str:
        if self.details.spec:
            step = "strengthen a guard of the specification, or correct the property"
            return f"{step}; `kubeproof prove` finds a short run"
        step = "send this command to kubeproof's maintainers, as the simulated system should keep the property"
        if self.details.bugs:
            control = "with --fenced and without --bug" if self.details.fenced else "without --bug"
            step = f"run the same seed {control}, to confirm that the injected bug is the cause"
        elif self.details.elections is not UNSET:
            step = f"if you have used --set, try the seed without it; otherwise {step}"
        return f"{step}; {point_to_help(self.result)}"
