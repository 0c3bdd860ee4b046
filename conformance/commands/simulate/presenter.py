"""Presents the result of `kubeproof simulate`."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from dataclasses import dataclass, replace

from msgspec import UNSET, structs

from kubeproof.conformance.report.claims import CLAUSES
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import detail, keep_first, keep_whole, say_once
from kubeproof.conformance.report.opening import list_amounts, point_to_help
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.details.simulation import SimulationDetails
from kubeproof.conformance.run.properties import list_checked
from kubeproof.conformance.run.verdict import Verdict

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

    is_only_seed: bool = False
    """If so, a run without a violation says what to try next. Of many seeds, only the first says what holds."""
    requested_events: int | None = None
    """The value of --events. A run ends only between two steps, so it may have more."""

    @property
    def run(self) -> str | None:
        return self.details.run or None

    @property
    def heading(self) -> Heading:
        if self.result.verdict is Verdict.HOLDS and self.details.hazard:
            return Heading.HAZARD
        if self.result.verdict is Verdict.HOLDS and self.details.bugs:
            return Heading.MISSED
        return super().heading

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        details = self.details
        if details.bugs:
            yield f"injected bug {' and '.join(details.bugs)}"
        if details.faults is not UNSET:
            yield f"faults {','.join(details.faults)}" if details.faults else "no faults"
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

    def state_outcome(self) -> str:
        details = self.details
        if self.result.verdict is Verdict.HOLDS and self.result.message and not details.spec:
            return f"no violation, but {self.result.message}"
        if self.result.verdict is Verdict.HOLDS and self.result.message:
            return f"no property is violated; {self.result.message}"
        return super().state_outcome()

    def state_claim(self) -> str:
        if not self.is_only_seed:
            return ""
        if self.details.bugs:
            return "this run did not expose the injected bug"
        return "no property is violated in this one random run"

    def _format_claims(self) -> list[str]:
        """Return what the properties say that a run has kept."""
        checked = list_checked(self.result)
        sentences = self.details.claims
        if sentences is UNSET:
            sentences = {id_: f"{CLAUSES[id_][0].upper()}{CLAUSES[id_][1:]}." for id_ in MAIN_PROPERTIES}
        told = {id_: sentence for id_, sentence in sentences.items() if id_ in checked and sentence}
        lines = [f"checked: {id_}: {sentence}" for id_, sentence in told.items()]
        if not self.is_only_seed:
            meaning = "HOLDS means that the random run of a seed violates no checked property"
            return [*map(say_once, [meaning, *lines[:CLAIMS_SHOWN]])]
        lines = keep_first(lines, CLAIMS_SHOWN - 1, "more checked property")
        if others := [id_ for id_ in checked if id_ not in told]:
            lines += detail([f"also checked: {', '.join(others)}"], "more checked property", len(others))
        return lines

    def advise(self) -> str:
        details = self.details
        if self.result.verdict is not Verdict.HOLDS or not self.is_only_seed:
            return super().advise()
        if details.spec:
            return "next: try more runs with --seeds 100, or cover all of them with `kubeproof prove`"
        if details.hazard:
            return "next: save the run with --out FILE; `kubeproof check FILE` then shows the writes of the former leader"
        if details.faults:
            return "next: try more runs with --seeds 100"
        return "next: inject faults with --faults crash,partition, and try more runs with --seeds 100"

    def advise_on_violation(self) -> str:
        if self.details.spec:
            step = "strengthen a guard of the specification, or correct the property"
            return f"next: {step}; `kubeproof prove` finds a short run"
        step = "send this command to kubeproof's maintainers, as the simulated system should keep the property"
        if self.details.bugs:
            step = "run the same seed without --bug, to confirm that the injected bug is the cause"
        elif self.details.elections is not UNSET:
            step = f"if you have used --set, try the seed without it; otherwise {step}"
        return f"next: {step}; {point_to_help(self.result)}"

    def format_evidence(self) -> Iterator[str]:
        if self.heading is Heading.HOLDS:
            yield from self._format_claims()
        elif sentence := (self.details.claims or {}).get(self.result.property or ""):
            yield f"the property says: {sentence}"
        yield from super().format_evidence()
        if not self.run or self.result.verdict is not Verdict.VIOLATED:
            return
        words = ["replay", self.run]
        if self.details.spec:
            words = ["check", self.run, "--spec", self.details.spec]
        yield keep_whole(f"replay: kubeproof {shlex.join(words)}")
