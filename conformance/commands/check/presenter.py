"""Presents the result of `kubeproof check` and `report`. time_axis.py loads the readers of logs, so only incidents import it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from kubeproof.conformance.commands.check import operations, writes
from kubeproof.conformance.commands.check.hazards import are_hazards
from kubeproof.conformance.report.claims import state_checked
from kubeproof.conformance.report.fields import get_evidence, get_line
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import detail, indent
from kubeproof.conformance.report.opening import point_to_help
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.results import (
    FEW_NAMES,
    explain_guard,
    format_findings,
    format_heading,
    format_rejection,
    summarize_unchecked,
)
from kubeproof.conformance.run.details.check import CheckDetails, TimelineLane
from kubeproof.conformance.run.details.evidence import Evidence, FailedGuard, PropertyViolation
from kubeproof.conformance.run.details.manifests import ManifestViolation
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.properties import NO_SUCH_PROPERTY, list_checked, list_unchecked, list_violated
from kubeproof.conformance.run.run import Header, peek_header
from kubeproof.conformance.run.verdict import Verdict

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture

FOR_MODELS = "these steps are from a model, not from a real system: change its code or its settings so that they cannot happen"
FOR_SIMULATIONS = "these events are from a simulation: look for the bug in the simulated code"
FOR_OWN_SERVER = "this trace is of kubeproof's own API server: unless the file was edited, report this as a bug of kubeproof"
FOR_COMPONENTS = "look for the bug in the component that has made this write"
FOR_RAFT = "look for the bug in the Raft library or its storage, unless the trace has lost or reordered a line"
FOR_STORES = "report this to the makers of the store, unless the clients have logged a request or a response wrongly"
FOR_HISTORIES = f"check that the clients ask for linearizable reads, as others may be stale; if they do, {FOR_STORES}"
FOR_ANSWERS = (
    "the recording differs from what kubeproof expects of Kubernetes: make sure that the program is of this release, and report "
    "it to its makers"
)
BY_FORMAT = {
    **dict.fromkeys(("etcd-raft", "raft-facts"), FOR_RAFT),
    **dict.fromkeys(("porcupine-etcd", "porcupine-kv", "jepsen-edn", "jepsen-json", "jepsen-store"), FOR_HISTORIES),
    "etcd-report": FOR_STORES,
    "etcdctl": "take a second sample; if that confirms it, back up each member before you replace one",
    "etcd-answers": "the store responds differently from etcd: report this to its makers",
    "kubernetes-answers": FOR_ANSWERS,
}
BY_SYSTEM = {
    "raft": FOR_RAFT,
    "etcd": FOR_STORES,
    "apiserver": "report this to the makers of the API server, unless its store was restored or written by another program",
    "elector": "correct the leader elector, or report this to the makers of its library",
}
"""The next step for a violation without advice of its own: by the format of the trace, or by the system of a recorded Run."""


def _advise_on_invented_run(header: Header) -> str:
    """Return the next step for a Run of a search or a simulation. It may have bugs that were injected to test a check."""
    bugs = header.options.get("bugs")
    if not bugs or not isinstance(bugs, list):
        return FOR_MODELS if header.is_counterexample else FOR_SIMULATIONS
    injected = f"the injected {'bug' if len(bugs) == 1 else 'bugs'} {' and '.join(map(str, bugs))}"
    work = "search" if header.is_counterexample else "simulation"
    return f"these events are from a {work} with {injected}, not from a real system: repeat it without injected bugs"


@dataclass
class CheckPresenter(Presenter[CheckDetails]):
    """One checked trace. With `has_timeline`, the text also tells the incident in the logs of a control plane."""

    all_violations: bool = False
    has_timeline: bool = False
    has_custom_spec: bool = False
    """A user's specification may have the names of one that ships, but other guards."""

    template = "commands/check/section.html"
    format_write_diff = staticmethod(writes.format_write_diff)

    @property
    def violations(self) -> Sequence[PropertyViolation]:
        return self.details.violations or ()

    @property
    def replay(self) -> str | None:
        return self.details.replay or None

    @property
    def heading(self) -> Heading:
        if self.result.verdict is Verdict.VIOLATED and are_hazards(self.result.subject, list_violated(self.result)):
            return Heading.FAILING_HAZARD
        if self.result.verdict is Verdict.HOLDS and self.details.former_leaders:
            return Heading.HAZARD
        return super().heading

    def sort_evidence(self, evidence: Sequence[Evidence]) -> Sequence[Evidence]:
        """Sort by time if the incident has that of each line. JSON starts with the line that completes the violation."""
        incident = self.details.incident
        if not incident:
            return evidence
        times: dict[tuple[str | None, int | None], float]
        times = {(band.file, band.line): band.begin for lane in incident.lanes for band in lane.bands if band.kind == "leader"}
        times |= {(mark.file, mark.line): mark.time for lane in incident.lanes for mark in lane.marks}
        if all((item.file, item.line) in times for item in evidence):
            return sorted(evidence, key=lambda item: times[item.file, item.line])
        return evidence

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        # The assumptions about a control plane have lines of their own, and are not counted.
        yield from super().list_work(has_statistics=has_statistics and not self.details.incident)
        counts = (self.details.writes or {}).values()
        decided = sum(own.explained + own.unexplained for own in counts)
        if total := decided + sum(own.undecided for own in counts):
            yield f"{decided:,} of {total:,} writes of controllers checked"
        of_specifications = (self.details.specifications or {}).values()
        steps = sum(own.accepted + own.rejected for own in of_specifications)
        if total := steps + sum(own.undecided + own.outside for own in of_specifications):
            yield f"{steps:,} of {total:,} {'steps' if len(of_specifications) > 1 else 'writes'} checked"

    def advise_on_gaps(self) -> str:
        if any(gap.kind is not GapKind.UNCHECKED for gap in self.result.gaps):
            return ""
        if NO_SUCH_PROPERTY in list_unchecked(self.result).values():
            return "next: correct --require"
        policy = f", written with {writes.POLICY}" if writes.needs_policy(self.details) else ""
        if any(gap.properties == () for gap in self.result.gaps):
            return f"next: omit --require, or check a recording that has what the property needs{policy}"
        if self.details.format == "kubernetes":
            return f"next: for a verdict, check the logs of all control-plane nodes together, over a longer time{policy}"
        return f"next: for a verdict, check a recording that has what is missing{policy}"

    def advise_on_violation(self) -> str:
        advice = super().advise_on_violation()
        if not advice:
            return f"next: {self._choose_next_step()}"
        if self.details.format == "raft-facts":  # The advice names only a harmless cause.
            return f"next: {advice}; otherwise {self._choose_next_step()}"
        return advice

    def _choose_next_step(self) -> str:
        match self.details:
            case CheckDetails(spec=str(), format="specification"):
                return (
                    "correct the program or the specification; if the program takes an action without logging it, "
                    'declare that in a header line: {"hidden": ["ACTION"]}'
                )
            case CheckDetails(format="kubernetes"):  # Its built-in properties have advice.
                return "find out what has made the cited change"
            case CheckDetails(violations=[ManifestViolation(), *_]):
                return "to search for a fix, run `kubeproof manifests` on the files that are cited above"
        step = BY_FORMAT.get(str(self.details.format), "look for the bug in the program that has written this trace")
        if header := peek_header(self.result.subject):
            if header.is_counterexample or header.is_simulated:
                step = _advise_on_invented_run(header)
            elif header.source == "kubeproof serve" and header.system == "apiserver":
                step = FOR_OWN_SERVER if self.result.property == "same_answers" else FOR_COMPONENTS
            else:
                step = BY_SYSTEM.get(header.system, step)
        return f"{step}; {point_to_help(self.result)}"

    def format_text(self) -> list[str]:
        is_advised = self.result.verdict is Verdict.UNKNOWN and self.advise_on_gaps() and writes.needs_policy(self.details)
        # Logs may leave a hundred properties unchecked, which would bury the timeline.
        body = [
            *self.format_findings(),
            *writes.format_log_notes(self.details, has_policy_advice=not is_advised),
            *self._format_incident(),
            *self.format_unchecked(),
        ]
        return [*format_heading(self, self.name_hazards()), *indent(body)]

    def _format_incident(self) -> list[str]:
        has_reached_limit = any(gap.kind is GapKind.LIMIT for gap in self.result.gaps)
        if has_reached_limit or not (self.has_timeline and self.details.incident):  # The timeline reads the logs again.
            return []
        from kubeproof.conformance.commands.check.time_axis import format_incident

        return format_incident(self.result)

    def state_outcome(self) -> str:
        if self.heading is not Heading.HOLDS or self.details.spec or self.details.incident:
            return super().state_outcome()
        return "; ".join(filter(None, (state_checked(list_checked(self.result)), self.result.message)))

    def format_findings(self) -> list[str]:
        lines = format_findings(self, all_violations=self.all_violations)
        if self.details.incident and self.heading is Heading.HOLDS:  # The message has only remarks, some of which are bad news.
            return [state_checked(list_checked(self.result)), *lines]
        if self.details.specifications and self.violations:  # What is true of the other writes would bury the violation.
            main, *rest = lines
            first = f"{self.result.property}: {self.violations[0].message}"
            if main.startswith(f"{first}; "):
                return [first, *rest, f"apart from that: {main.removeprefix(f'{first}; ')}"]
        return lines

    def format_guard(self, guard: FailedGuard) -> list[str]:
        if not self.details.incident:
            return super().format_guard(guard)
        # The logs of a cluster are checked by rules, and Kubernetes may well allow what the guard forbids.
        return detail([f"`kubeproof help {guard.spec}.{guard.action}.{guard.guard}` explains the related rule of Kubernetes"])

    def format_evidence(self) -> Iterator[str]:
        if not self.details.spec:
            yield from super().format_evidence()
            return
        # The message describes the rejected event.
        guard = self.details.guard
        if guard and not self.has_custom_spec and (sentence := explain_guard(guard)):
            yield f"the guard {guard.guard} requires: {sentence}"
        yield from format_rejection(self, get_evidence(self.result)[1:], has_guard=False)

    def format_unchecked(self) -> list[str]:
        if self.details.incident and len(list_unchecked(self.result)) > FEW_NAMES:
            lines = summarize_unchecked(self.result)
        else:
            lines = super().format_unchecked()
        if self.result.verdict is Verdict.HOLDS and len(checked := list_checked(self.result)) > 1:
            lines = [*detail([f"checked: {', '.join(checked)}; `kubeproof help ID` explains each"]), *lines]
        if self.details.actions and self.details.format != "specification":  # Those who write steps have this in the message.
            from kubeproof.conformance.validation.checking import list_actions

            lines += detail([list_actions(self.details.actions)])
        if skipped := self.details.skipped_files:
            lines += detail([f"skipped, not recognised: {', '.join(skipped)}"], "unrecognised file", len(skipped))
        return lines

    def complete(self) -> CheckPresenter:
        if not self.details.incident:
            return self
        from kubeproof.conformance.commands.check.time_axis import complete_incident

        return replace(self, result=complete_incident(self.result))

    def label_finding(self, name: str, /) -> tuple[str, str]:
        heading = Heading.FAILING_HAZARD if are_hazards(self.result.subject, [name]) else Heading.VIOLATED
        return heading.word, heading.colour

    def state_opening(self) -> str:
        summary = self.details.incident.summary if self.details.incident else ()
        return summary[0] if summary else super().state_opening()

    def list_explanations(self) -> Sequence[str]:
        return self.details.incident.summary[1:] if self.details.incident else ()

    def draw(self, steps: Sequence[Evidence]) -> Picture:
        from kubeproof.conformance.report.history import FACTS
        from kubeproof.conformance.report.pictures import Picture, draw_facts, draw_run, is_drawable

        path = self.result.subject
        if self.draw_elector():  # Its timeline says more than a dot for each request.
            return Picture()
        if self.details.format == "run" and is_drawable(path):
            return draw_run(path, steps, get_line(self.result), rules=self.details.rules or None)
        if self.details.format == FACTS and is_drawable(path):
            return draw_facts(path, steps, get_line(self.result))
        return super().draw(steps)

    def draw_elector(self) -> list[TimelineLane]:
        """Return the timeline, if the trace is a test of an elector."""
        from kubeproof.conformance.report.pictures import is_drawable

        path = self.result.subject
        header = peek_header(path) if self.details.format == "run" and is_drawable(path) else None
        if header is None or header.system != "elector":
            return []
        from kubeproof.conformance.systems.election.trace.lanes import read_lanes

        return read_lanes(path)

    def lay_out_operations(self) -> tuple[list[str], list[operations.Bar], int]:
        """Return the bars of a client history."""
        return operations.lay_out_operations(self.details)

    def build_time_axis(self) -> Mapping[str, object] | None:
        """Return the data of the incident's picture, if there is one."""
        if not self.details.incident:
            return None
        from kubeproof.conformance.commands.check.time_axis import build_time_axis

        return build_time_axis(self.result)

    def format_legend(self) -> str:
        """Explain that picture."""
        from kubeproof.conformance.commands.check.time_axis import format_legend

        return format_legend(self.result)
