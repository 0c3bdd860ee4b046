"""The entry point of `kubeproof conform` for the corpus: runs cases on a user's component, and builds one result.

The API server is the reference's, as for plans. So users need no other program, and a difference can only be the component's.

Each case is a subject of the claim: it must agree, or have only excused differences (excuses.py). The corpus has the answers of
one release with its default configuration. So a difference that another release or a flag (flags.py) may have caused is a gap.
It is a violation if the user has said what to compare with: a `--baseline`, or a `--release` together with the cases. In a
survey, `--release` only chooses the cluster, as it does for the plans.
"""

import shlex
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.conform.campaign import ComponentUnderTest, build_replay_command
from kubeproof.conformance.conform.corpus.excuses import Examination, Failure, list_wide_keys, name_case, note_tested_keys
from kubeproof.conformance.conform.corpus.failures import group_by_place, make_finding, save_group
from kubeproof.conformance.conform.corpus.programs import Programs
from kubeproof.conformance.conform.corpus.recorder import Loss, Unrecorded, record_cases
from kubeproof.conformance.conform.corpus.selection import CORPUS, is_custom, list_missing_families, read_cases
from kubeproof.conformance.conform.corpus.trial import REPETITIONS, Record, Runs, Trial, has_acted
from kubeproof.conformance.conform.flags import find_concerning_flags
from kubeproof.conformance.conform.reference import is_modelled
from kubeproof.conformance.conform.result import KIND
from kubeproof.conformance.conform.versions import read_minor
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.limits import LimitReached, Limits, explain_stop
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.campaign import (
    ComponentDetails,
    ExplanationLine,
    PlanViolation,
    ReferenceDifference,
)
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import (
    NO_NEW_DIFFERENCE,
    get_accepted_keys,
    is_accepting,
    reject_wide_key,
    try_accept,
)
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.systems.kubernetes.corpus.case import Case
from kubeproof.conformance.systems.kubernetes.corpus.checker import SAME_OUTCOMES
from kubeproof.conformance.systems.kubernetes.corpus.families import CLEAN_UP_FLAG, FAMILIES, FLAGS
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.impl.control_plane.names import SCHEDULER
from kubeproof.impl.release import Release

RECORDED = Release.parse("1.34")
"""The release whose answers the corpus has."""
UNTESTED = "the cases have no crashes, stale caches or changes of leader"
HOW_TO_EXCUSE = (
    "if the differences are intended, record them with `--accepted FILE --update-accepted`, "
    "or give the release from which you have forked as --baseline"
)


class Selection(NamedTuple):
    """The corpus or a file, the `families` to which it is limited, the command of a `baseline`, and the file of `--accepted`."""

    name: str
    families: tuple[str, ...] = ()
    baseline: tuple[str, ...] = ()
    accepted: str | None = None


def check_cases(selection: Selection, subject: ComponentUnderTest, options: Options, limits: Limits) -> Result:
    """Test a component with cases. Raises InvalidInput."""
    started = time.perf_counter()
    check = _Check(selection, subject, options, limits)
    check.run()
    check.describe_extent()
    check.account_for_cases()
    decision = decide(check.account)
    details = check.details
    details.gaps = [gap.reason for gap in decision.gaps]
    if decision.verdict is Verdict.HOLDS:
        details.claim = check.state_claim()
    message = decision.explain() or f"{details.claim}; {details.untested}"
    result = decision.make_result(selection.name, KIND, details, message=message, seconds=time.perf_counter() - started)
    return check.choice.mark(result)


class _Check:
    """Call `run`, and then `describe_extent` and `account_for_cases`, which fill the `details` and the `account`."""

    def __init__(self, selection: Selection, subject: ComponentUnderTest, options: Options, limits: Limits) -> None:
        self._selection = selection
        self._subject = subject
        self._options = options
        self._limits = limits
        self._program = subject.component.executable
        minor = read_minor(subject.command)
        self._version = f"v1.{minor}" if minor else None
        self.choice = choose_release(options.release, [self._version])
        self._accepted = get_accepted_keys()
        known = read_cases(selection.name, subject.component, limits)
        cases = [case for case in known if case.family in selection.families or not selection.families]
        self._unselected = len(known) - len(cases)
        self._custom = [case for case in cases if is_custom(case.family, subject.custom)]
        self._cases = [case for case in cases if not is_custom(case.family, subject.custom)]
        self._trial = Trial(self._make_recorder(subject.command, selection.name), self.choice.model)
        self._baseline = Trial(self._make_recorder(selection.baseline, f"{selection.name}, baseline"), self.choice.model)
        self.account = Account(demands=[*map(_demand_case, cases)], excused={*map(_demand_case, self._custom)})
        self.details = ComponentDetails(
            component=subject.component.name, version=self._version, release=self.choice.model.value, untested=UNTESTED
        )

    def run(self) -> None:
        """Run the cases, and as many repetitions as the verdict needs."""
        try:
            self._trial.run(self._cases)
            self._trial.repeat(self._list_pending())
            if self._selection.baseline:
                self._baseline.run([runs.case for runs in self._list_pending() if runs.deviations] * REPETITIONS)
        except (LimitReached, WorkerLost) as reason:
            message = f"{reason} after {len(self._trial.runs):,} of {format_count(len(self._cases), 'case')}"
            self.account.gaps.append(explain_stop(reason, message, GapKind.FAILED_WORK))

    def describe_extent(self) -> None:
        """Note how many cases have run, and which ones were omitted."""
        details = self.details
        compared = [runs for runs in self._trial if runs.is_recorded]
        families = format_count(len({runs.case.family for runs in compared}), "family")
        details.tests = len(compared)
        details.runs = sum(runs.agreements + len(runs.deviations) for runs in (*self._trial, *self._baseline))
        details.tested = f"{format_count(len(compared), 'case')} of {families}"
        details.covered = f"{details.tested}; {UNTESTED}"
        if self._custom:
            names = ", ".join(sorted({case.family for case in self._custom}))
            details.notes.append(f"--custom-controller omits the cases of the families {names}")
        if self._unselected:
            details.notes.append(f"--family omits {format_count(self._unselected, 'case')} of other families")
        is_whole_corpus = self._selection.name == CORPUS and not self._selection.families
        if is_whole_corpus and (missing := list_missing_families(self._subject.component)):
            details.notes.append(f"the corpus has no cases of the families {', '.join(missing)}")

    def account_for_cases(self) -> None:
        """Note what has agreed, what is excused, what has failed, and what is not known."""
        examinations = [*map(self._examine, self._trial)]
        if self.details.tests:
            self.account.checked.append(SAME_OUTCOMES.id)
        passed = [examination for examination in examinations if examination.has_passed()]
        self._account_for_passes(passed)
        if len(passed) == len(examinations):
            self._require_action()
        failures = []
        undecided = []
        for examination in examinations:
            self._report_keys(examination)
            if failure := examination.find_failure():
                failures.append(failure)
            elif not examination.has_passed():
                undecided.append(examination.runs)
        self.account.gaps += _explain_undecided(undecided)
        self._account_for_failures([failure for failure in failures if self._can_blame(failure.recording)])
        note_tested_keys(examination for examination in examinations if examination.runs.is_complete)

    def state_claim(self) -> str:
        """Return what has held."""
        claim = f"{self._program} has the outcomes of the reference in {self.details.tested}"
        if excused := sum(not runs.agrees for runs in self._trial):
            return f"{claim}, apart from excused differences in {format_count(excused, 'case')}"
        return claim

    def _make_recorder(self, command: tuple[str, ...], title: str) -> Record:
        if self._program == SCHEDULER:
            programs = Programs((), command, self.choice.model)
        else:
            programs = Programs(command, (), self.choice.model)

        def progress(text: str) -> None:
            show_progress(f"{title}: {text}")

        return partial(record_cases, programs=programs, limits=self._limits, progress=progress, planes_max=self._options.jobs)

    def _examine(self, runs: Runs) -> Examination:
        return Examination(runs, self._baseline.find(runs.case), self._accepted)

    def _list_pending(self) -> list[Runs]:
        return [runs for runs in self._trial if not self._examine(runs).has_passed()]

    def _account_for_passes(self, passed: Sequence[Examination]) -> None:
        shared = []
        flaky = []
        for examination in passed:
            runs = examination.runs
            if any(map(examination.list_unexcused, runs.deviations)):
                flaky.append(runs.case.name)
            excused = examination.find_excused_run()
            if runs.agrees or excused is None:
                self.account.used.add(_demand_case(runs.case))
                continue
            self.account.excused.add(_demand_case(runs.case))
            if of_baseline := [difference for difference in excused.differences if not examination.is_accepted(difference)]:
                shared.append(Failure(excused.recording, of_baseline[0]))
        if flaky:
            self.details.notes.append(f"only some runs have differed in {format_count(len(flaky), 'case')}, such as {flaky[0]}")
        if shared:
            self.account.outside[SAME_OUTCOMES.id] = "the baseline also violates it"
            self.account.checked.append(NO_NEW_DIFFERENCE)
            self._list_differences(shared, "in which the baseline differs, too")

    def _require_action(self) -> None:
        """Add a gap if the excuses are for a program that does nothing."""
        has_excuses = not all(runs.agrees for runs in self._trial)
        if has_excuses and not any(has_acted(runs, self.choice.model) for runs in self._trial):
            reason = f"{self._program} has done nothing in any case, so its excused differences leave nothing to compare"
            self.account.gaps.append(Gap(GapKind.UNCHECKED, reason))

    def _report_keys(self, examination: Examination) -> None:
        """Tell the user's file which of its keys have occurred, and which it lacks for a case that has differed repeatedly."""
        if not is_accepting():
            return
        case = examination.runs.case
        needs_keys = len(examination.runs.deviations) > 1 and not examination.has_passed()
        differences = [difference for run in examination.runs.deviations for difference in run.differences]
        for key, difference in {examination.choose_key(difference): difference for difference in differences}.items():
            if key in self._accepted or (needs_keys and not examination.is_shared(difference)):
                try_accept(make_finding(self._program, case, difference), self.account, key)
                for wide in list_wide_keys(case, difference):
                    reject_wide_key(wide, key)

    def _can_blame(self, case: Case) -> bool:
        """Whether a failure is the program's own. If the baseline has no fair run of the case, that is a gap."""
        baseline = self._baseline.find(case)
        if not self._selection.baseline or baseline.is_complete:
            return True
        if baseline.problems:  # Otherwise a limit has stopped the work, and has its gap.
            gap = Gap(GapKind.FAILED_WORK, f"the baseline could not run a case that has failed: {baseline.problems[-1].reason}")
            if gap not in self.account.gaps:
                self.account.gaps.append(gap)
        return False

    def _account_for_failures(self, failures: Sequence[Failure]) -> None:
        by_doubt = defaultdict[str, list[Failure]](list)
        for failure in failures:
            by_doubt[self._find_doubt(failure.recording.family)].append(failure)
        certain = by_doubt.pop("", [])
        for doubt, doubted in by_doubt.items():
            self._note_doubt(doubt, doubted)
        self.account.used.update(_demand_case(failure.recording) for failure in certain)
        self.details.failed = len(certain)
        if certain:
            self.account.checked = [SAME_OUTCOMES.id]  # A failure is a new difference, whatever else is excused.
            folder = Path(self._options.out or make_evidence_folder())
            folder.mkdir(parents=True, exist_ok=True)
            for similar in group_by_place(certain):
                self._report(similar, folder)

    def _find_doubt(self, family: str) -> str:
        """Return what other than a mistake may explain a difference in a family, or else ""."""
        if self._selection.baseline or (self._options.release and not self._subject.is_survey):
            return ""
        if not (self.choice.model is RECORDED and is_modelled(RECORDED, f"{self._version}.", self._subject.command)):
            return f"the corpus was recorded on Kubernetes {RECORDED}, and another release or program may differ on purpose"
        concerning = find_concerning_flags(self._subject.command, FAMILIES[family].components)
        overridden = {*FLAGS, CLEAN_UP_FLAG}
        if flags := [flag for flag in concerning if flag.removeprefix("--") not in overridden]:
            return f"the corpus was recorded without {join_with_and(flags)}, which may be the cause"
        return ""

    def _note_doubt(self, doubt: str, failures: Sequence[Failure]) -> None:
        """Add the gap of the cases that share a doubt, and list their differences."""
        cases = f"{format_count(len(failures), 'case')}, such as {group_by_place(failures)[0][0].recording.name}"
        sentence = f"{self._program} differs from the reference of {self.choice.model} in {cases}; {doubt}"
        arguments = shlex.join((self._selection.name, "--release", self.choice.model.value))
        fixes = HOW_TO_EXCUSE, f"to get each as a violation with its steps, give `{arguments}`"
        reason = "; ".join((sentence, *fixes))
        self.account.gaps.append(Gap(GapKind.UNREAD, reason, doubts=(Doubt(sentence, fixes=fixes),)))
        self._list_differences(failures, "in which that may be intended")

    def _list_differences(self, failures: Sequence[Failure], circumstance: str) -> None:
        for similar in group_by_place(failures):
            message = f"{self._make_finding(similar[0]).message} ({format_count(len(similar), 'case')} {circumstance})"
            self.details.differences.append(ReferenceDifference(message, [failure.recording.name for failure in similar]))

    def _make_finding(self, failure: Failure) -> AnyFinding:
        return make_finding(self._program, failure.recording, failure.difference)

    def _report(self, failures: Sequence[Failure], folder: Path) -> None:
        finding = self._make_finding(failures[0])
        group = save_group(failures, finding, folder, f"v{self.choice.full_version}", self._build_replay_command)
        self.account.findings.append(finding)
        self.details.groups.append(group)
        evidence = [ExplanationLine(None, f"replay: {group.replay}")]
        self.details.violations.append(PlanViolation(SAME_OUTCOMES.id, finding.message, str(group.file), None, evidence))

    def _build_replay_command(self, file: Path) -> str:
        """The command keeps the excuses, since the failure may come behind an excused difference."""
        words = [str(file)]
        if self._selection.baseline:
            words += ["--baseline", shlex.join(self._selection.baseline)]
        if self._selection.accepted and self._accepted:
            words += ["--accepted", self._selection.accepted]
        subject = ComponentUnderTest(self._subject.component, self._subject.command)
        return shlex.join(build_replay_command(subject, Options(release=self._options.release), words))


def _demand_case(case: Case) -> Demand:
    name = name_case(case)
    return Demand(DemandKind.CASE, name, f"the case {name} was not compared with the reference", "run it again")


def _explain_undecided(undecided: Iterable[Runs]) -> Iterator[Gap]:
    """Yield the gaps of the cases that have neither passed nor failed. Each gives one reason, since crashes differ in words."""
    problems = defaultdict[Loss, list[Unrecorded]](list)
    unsettled = []
    for runs in undecided:
        if runs.problems:
            problems[runs.problems[-1].loss].append(runs.problems[-1])
        elif len(runs.deviations) > 1:  # Otherwise a limit has stopped the work, and has its gap.
            unsettled.append(runs.case.name)
    for similar in problems.values():
        example = f"{similar[0].case.name}: {similar[0].reason}"
        yield Gap(GapKind.FAILED_WORK, f"{format_count(len(similar), 'case')} could not be run, such as {example}")
    if unsettled:
        reason = f"each run has differed in another place in {format_count(len(unsettled), 'case')}, such as {unsettled[0]}"
        yield Gap(GapKind.UNSETTLED, reason)
