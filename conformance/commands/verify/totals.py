"""The table of `kubeproof verify --shipped`, and its headline: the evidence of this run for each part of the control plane.

Only results whose properties hold are counted, and each for one part, so the columns add up to the headline. An exploration is
about the parts whose properties name it in claims.tsv, and about those whose specifications it refines. A further script is about
the parts whose components it runs. Others are in no row.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from textwrap import wrap

from kubeproof.conformance.commands.prove.text import is_restatement
from kubeproof.conformance.commands.verify.changes import has_expected_outcome
from kubeproof.conformance.commands.verify.claims import NO_CODE, RAFT_SEEDS, Row, assess_properties, get_subject
from kubeproof.conformance.commands.verify.components import list_specifications, list_unspecified
from kubeproof.conformance.commands.verify.membership import find_parts_of_scenario
from kubeproof.conformance.commands.verify.parts import PAUSED_LEADERS, WHOLE, Part, find_part_of_recording
from kubeproof.conformance.commands.verify.simulations import SIMULATED
from kubeproof.conformance.report.diagnosis import Note, Table, make_table
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, SweepSummary
from kubeproof.conformance.run.results.details.proof import ProofDetails
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.properties import list_violated
from kubeproof.conformance.run.text.english import format_count

HEADS = ("part", "proven", "checked on the reference", "searches", "states", "single runs", "real traces")
SAMPLE_SIZES = ("worlds", "seeds")
"""The bounds of the scenarios that run once for each of some seeds."""
NAMED_MAX = 12
"""The screen names so many unchecked properties. `-v` and JSON name all."""
SCOPE_WIDTH = 92
"""With its indentation, a line of the scope then has 100 columns."""


@dataclass(slots=True)
class Evidence:
    """What a run has shown of one part, or of all."""

    proofs: list[Result] = field(default_factory=list)
    """The results of the published properties, also those that have failed."""
    checked: list[str] = field(default_factory=list)
    """The proven safety properties for which the reference was checked."""
    unchecked: dict[str, str] = field(default_factory=dict)
    """The other proven safety properties, each with the reason."""
    searches: list[int] = field(default_factory=list)
    """The number of states of each exhaustive search."""
    runs: int = 0
    traces: set[str] = field(default_factory=set)

    def add(self, other: Evidence) -> None:
        """Add the evidence of another part."""
        self.proofs += other.proofs
        self.checked += other.checked
        self.unchecked |= other.unchecked
        self.searches += other.searches
        self.runs += other.runs
        self.traces |= other.traces


class Totals:
    """Counts the results of a run for the parts that it is about."""

    def __init__(self, results: Sequence[Result], parts: Sequence[Part], rows: Sequence[Row]) -> None:
        self._passed = {result.subject for result in results if has_expected_outcome(result)}
        self._rows = [row for row in rows if row.check]
        self._account = assess_properties(rows, results)
        self._parts = {part: Evidence() for part in parts}
        self._owners = {name: evidence for part, evidence in self._parts.items() for name in list_specifications(part)}
        self._hazards = 0
        for result in results:
            if isinstance(result.details, ProofDetails):
                self._add_proof(result, result.details)
            elif not has_expected_outcome(result):
                continue
            elif isinstance(result.details, ExplorationDetails) and result.details.sweep:
                self._add_sweep(result.details.sweep)
            elif isinstance(result.details, ExplorationDetails):
                self._add_exploration(result, result.details)
            elif isinstance(result.details, SimulationDetails):
                self._add_simulation(result, result.details)
        self._add_traces([result.details for result in results if result and isinstance(result.details, CheckDetails)])
        self.all = Evidence()
        for evidence in self._parts.values():
            self.all.add(evidence)

    def _add_proof(self, result: Result, details: ProofDetails) -> None:
        evidence = self._owners.get(details.spec or "")
        if evidence is None or not details.source:  # It is a link, or a check that a specification is not vacuous.
            return
        if result and details.hazard:  # What is proven of it is only that it takes a fault.
            self._hazards += 1
            return
        evidence.proofs.append(result)
        name = result.subject.replace(" ", ".")
        if result and name in self._account.checked:
            evidence.checked.append(name)
        elif result and name in self._account.outside:
            evidence.unchecked[name] = self._account.outside[name]

    def _add_exploration(self, result: Result, details: ExplorationDetails) -> None:
        evidence = self._find_claimant(result.subject) or self._find_refined(details) or self._find_running(result.subject)
        if evidence is None or not details.distinct or list_violated(result):  # An expected violation ends a search early.
            return
        if runs := _count_single_runs(details):
            evidence.runs += runs
        else:
            evidence.searches.append(details.distinct)

    def _add_sweep(self, sweep: SweepSummary) -> None:
        """A sweep is not exhaustive, so each of its branches is a single run."""
        if evidence := self._owners.get(WHOLE):
            evidence.runs += sweep.tried

    def _add_simulation(self, result: Result, details: SimulationDetails) -> None:
        subject = "raft" if result.subject == RAFT_SEEDS else SIMULATED[result.subject][0]
        own = next((evidence for part, evidence in self._parts.items() if subject in part.simulations), None)
        if evidence := own or self._find_claimant(result.subject):
            evidence.runs += details.seeds or 1

    def _add_traces(self, checks: Sequence[CheckDetails]) -> None:
        """A trace that was both replayed and checked against specifications counts where it was met first."""
        counted = set[str]()
        for details in checks:
            for file in details.recorded_files or ():
                part = find_part_of_recording(file)
                evidence = self._owners.get(details.spec) if details.spec else part and self._parts.get(part)
                if evidence and file not in counted:
                    counted.add(file)
                    evidence.traces.add(file)

    def _find_claimant(self, subject: str) -> Evidence | None:
        """Return the evidence of the specification of which the most rows name a check."""
        named = Counter(row.get_specification() for row in self._rows if get_subject(row.check) == subject)
        return next((self._owners[name] for name, _ in named.most_common() if name in self._owners), None)

    def _find_refined(self, details: ExplorationDetails) -> Evidence | None:
        # If all steps change nothing that a specification mentions, the search says nothing about it.
        refined = [name for name, counts in (details.refines or {}).items() if any(counts.actions.values())]
        return next((self._owners[name] for name in refined if name in self._owners), None)

    def _find_running(self, subject: str) -> Evidence | None:
        """Return the evidence of the part whose failure a scenario explores, or else of one whose components its script runs."""
        parts = [part for part in self._parts if subject == part.scenario or PAUSED_LEADERS.get(subject) == part.id]
        if subject.startswith("scripted-"):
            parts += find_parts_of_scenario(subject)
        return next((self._parts[part] for part in parts if part in self._parts), None)

    def tabulate(self) -> Table:
        """Return a row for each part, or for those that share a name."""
        named = defaultdict[str, Evidence](Evidence)
        for part, evidence in self._parts.items():
            named[part.name].add(evidence)
        rows = [(name, *_list_cells(evidence)) for name, evidence in named.items()]
        return make_table([HEADS, *rows], right=range(1, len(HEADS)))

    def list_headlines(self) -> Iterator[str]:
        """Yield what the columns mean, with their sums."""
        total = self.all
        if proven := sum(map(bool, total.proofs)):
            yield f"Z3 has proven {_count_properties(proven)} of the specifications, for any size"
        if safety := len(total.checked) + len(total.unchecked):
            share = f"{len(total.checked):,} of the {_count_properties(safety, 'safety ')}"
            progress = ", and for progress" if total.searches or total.runs else ""
            yield f"the reference was checked for {share} among them{progress}"
        if searches := len(total.searches):
            states = format_count(sum(total.searches), "state")
            yield f"it has passed {searches:,} exhaustive search{'' if searches == 1 else 'es'} of small clusters, with {states}"
        if total.runs:
            yield f"it has passed {format_count(total.runs, 'single run')} of scripts, generated clusters and simulations"
        if total.traces:
            traces = format_count(len(total.traces), "real trace")
            yield f"the specifications or the reference agree with {traces} of etcd and Kubernetes"

    def list_conditions(self) -> Iterator[str]:
        """Yield what the reference was not checked for, and which proofs say less than they seem to."""
        absent = [name for name, reason in self.all.unchecked.items() if reason.startswith(NO_CODE)]
        if others := [name for name in self.all.unchecked if name not in absent]:
            named = ", ".join(others[:NAMED_MAX]) + (", and others" if others[NAMED_MAX:] else "")
            yield f"the reference was not checked for {_count_properties(len(others))}: {named}"
        if absent:
            yield f"the reference has no code that could break {_count_properties(len(absent), 'safety ')}"
        if unspecified := list_unspecified([*self._parts]):
            line = f"these components have no specification, and the corpus of real traces covers them: {', '.join(unspecified)}"
            yield from wrap(line, SCOPE_WIDTH)
        if self._hazards:
            yield f"the designs declare {format_count(self._hazards, 'hazard')}, which Z3 refutes only with a fault"
        if count := sum(map(is_restatement, self.all.proofs)):
            yield f"for {_count_properties(count)}, the proof only repeats the condition of one step"
        if count := sum(map(_is_conditional, self.all.proofs)):
            proofs = format_count(count, "proof")
            yield f"real clusters can break the assumptions of {proofs}: `kubeproof help during-a-failover.md`"

    def list_notes(self) -> Iterator[Note]:
        """Yield what each part is about, and each unchecked property with its reason."""
        yield Note("topics", tuple(map(self._state_topics, self._parts)))
        if self.all.unchecked:
            yield Note("unchecked properties", tuple(f"{name}: {reason}" for name, reason in self.all.unchecked.items()))

    def _state_topics(self, part: Part) -> str:
        failure = f"; explored failure: {part.failure}" if part.scenario in self._passed else ""
        return f"{part.name} (--part {part.id}): {part.topics}{failure}"


def _count_single_runs(details: ExplorationDetails) -> int:
    """Return the number of seeds of a sample, 1 for an exploration that never has a choice, and 0 for an exhaustive search."""
    for name, bound in (details.bounds or {}).items():
        if name in SAMPLE_SIZES:
            return bound.value
    return int(details.distinct == (details.depth or 0) + 1)


def _list_cells(evidence: Evidence) -> Iterator[str]:
    yield f"{sum(map(bool, evidence.proofs))} of {len(evidence.proofs)}"
    yield f"{len(evidence.checked)} of {len(evidence.checked) + len(evidence.unchecked)}"
    yield from (f"{count:,}" for count in (len(evidence.searches), sum(evidence.searches), evidence.runs, len(evidence.traces)))


def _count_properties(count: int, kind: str = "") -> str:
    return f"{count:,} {kind}{'property' if count == 1 else 'properties'}"


def _is_conditional(proof: Result) -> bool:
    return bool(proof) and any(hypothesis.unmet for hypothesis in proof.get_details(ProofDetails).hypotheses or ())
