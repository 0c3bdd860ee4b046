"""Presents the result of `kubeproof conform store`.

A need is a behaviour of etcd on which Kubernetes relies, such as consistent pagination. Each that the store lacks is a problem.
The table of all needs, and the differences from etcd that do not harm Kubernetes, are notes.
"""

from collections.abc import Iterator

from kubeproof.conformance.record.etcd.fault_sentences import describe_aims, describe_alias, describe_snapshots
from kubeproof.conformance.record.etcd.leftovers import describe_removal
from kubeproof.conformance.report.diagnosis import Note, Problem, make_table
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.store import StoreDetails, StoreNeed
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.verdict import Verdict

FURTHER_MAX = 5


class StorePresenter(Presenter[StoreDetails]):
    """The tests of a store."""

    @property
    def _required(self) -> list[StoreNeed]:
        return [need for need in self.details.needs if need.required]

    @property
    def _has_failed_work(self) -> bool:
        return any(gap.kind is GapKind.FAILED_WORK for gap in self.result.gaps)

    def list_problems(self) -> Iterator[Problem]:
        problems = [_describe_unmet(need) for need in self._required if need.verdict == Verdict.VIOLATED]
        problems += self._describe_undecided()
        problems += self._describe_untested_faults()
        yield from problems or super().list_problems()
        if self.details.leftover:
            sentence = f"keys may be left under {self.details.prefix}"
            fixes = make_fixes(f"delete them with `{describe_removal(self.result.subject, self.details.prefix)}`")
            yield Problem(Heading.WARNING, sentence, why=(self.details.leftover,), fixes=fixes)

    def _describe_undecided(self) -> Iterator[Problem]:
        causes: dict[str, list[str]] = {}
        for need in self._required:
            if need.verdict == Verdict.UNKNOWN:
                causes.setdefault(need.message, []).append(need.id)
        for cause, ids in causes.items():
            sentence = "a need of Kubernetes is undecided" if len(ids) == 1 else f"{len(ids)} needs of Kubernetes are undecided"
            yield Problem(Heading.UNKNOWN, sentence, tuple(ids), why=(cause,), fixes=self.list_gap_fixes())

    def _describe_untested_faults(self) -> Iterator[Problem]:
        if reasons := dict.fromkeys(gap.reason for gap in self.result.gaps if gap.properties == ()):
            advice = "look into the store's log, and check that each command starts a fault of this store and ends it"
            fixes = make_fixes(advice) if self._has_failed_work else ()
            yield Problem(Heading.UNKNOWN, "the store is not shown to survive each fault", why=tuple(reasons), fixes=fixes)

    def advise_on_gaps(self) -> str:
        if self._has_failed_work:
            return "look for the cause in the store's log, and repeat the undecided needs with --only"
        return ""

    def list_passed(self) -> Iterator[str]:
        if met := [need.id for need in self._required if need.verdict == Verdict.HOLDS]:
            yield f"{self.result.subject} meets these needs of Kubernetes: {', '.join(met)}"
        failed = {fault.name for fault in self.details.faults if not fault.survived}
        if survived := dict.fromkeys(fault.name for fault in self.details.faults if fault.name not in failed):
            yield f"no check has failed during or after these faults: {', '.join(survived)}"

    def list_scope(self) -> Iterator[str]:
        yield from (f"{need.id} is ignored: {need.message}" for need in self._required if need.verdict == "ignored")
        if self.details.needs:
            count = len(self.details.endpoints)
            tested = f"{count} endpoints were tested" if count > 1 else "one endpoint was tested"
            yield tested if self.details.faults else f"{tested}, without faults"
        yield from (describe_alias(alias, first) for alias, first in self.details.aliases.items())
        effective = [fault for fault in self.details.faults if fault.effects]
        yield from dict.fromkeys(f"the fault {fault.name} took effect: {'; '.join(fault.effects)}" for fault in effective)
        if len(self.details.endpoints) > 1:
            yield from describe_snapshots([(fault.name, fault.snapshots) for fault in effective])
        yield from describe_aims(self.details.moments)
        if unchecked := dict.fromkeys(id_ for fault in self.details.faults for id_ in fault.unchecked):
            yield f"these needs were not checked again after each fault: {', '.join(unchecked)}"

    def list_notes(self) -> Iterator[Note]:
        needs = self.details.needs
        if rows := [(need.verdict, need.id, _state_reason(need)) for need in self._required]:
            yield Note("all needs", table=make_table([("verdict", "need", "what breaks without it"), *rows]))
        if others := [need for need in needs if not need.required and need.verdict != Verdict.HOLDS]:
            heads = "verdict", "differs from etcd", "what the store did", "why it does not matter"
            cells = [(need.verdict, need.id, need.message, _state_reason(need)) for need in others]
            yield Note("harmless differences", table=make_table([heads, *cells]))
        yield from super().list_notes()


def _describe_unmet(need: StoreNeed) -> Problem:
    further = need.further or []
    if len(further) > FURTHER_MAX:
        further = [*further[:FURTHER_MAX], f"--json lists all {1 + len(further):,} violations of this need"]
    return Problem(
        Heading.VIOLATED,
        "the store lacks something that Kubernetes needs",
        ids=(need.id,),
        why=(
            need.message,
            *further,
            f"without it, {_state_reason(need)}",
            f"Kubernetes relies on it in {need.source}",
        ),
        fixes=make_fixes("report it to the maintainers of the store, or try a later release"),
    )


def _state_reason(need: StoreNeed) -> str:
    return f"{need.reason} ({need.attempts:,} attempts)" if need.attempts else need.reason
