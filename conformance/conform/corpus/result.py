"""The entry point of `kubeproof conform` for the corpus: runs cases on a user's component, and builds one result.

The API server is the reference's, as for plans. So users need no other program, and a difference can only be the component's.

The corpus has the answers of one release with its default configuration. Another release may differ on purpose, so its
differences are named, but lie outside the claim. A difference under a flag that concerns its family is a gap (flags.py). Both
count if the user asks for the comparison: with `--baseline`, or by naming both the cases and a `--release`. In a survey,
`--release` only chooses the cluster, as it does for the plans.
"""

import shlex
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.conform.campaign import ComponentUnderTest, build_replay_command
from kubeproof.conformance.conform.corpus.programs import Programs
from kubeproof.conformance.conform.corpus.recorder import Loss, Unrecorded, record_cases
from kubeproof.conformance.conform.corpus.selection import CORPUS, is_custom, list_missing_families, read_cases
from kubeproof.conformance.conform.corpus.trial import REPETITIONS, Deviation, Record, Runs, Trial, needs_program
from kubeproof.conformance.conform.flags import find_concerning_flags
from kubeproof.conformance.conform.reference import is_modelled
from kubeproof.conformance.conform.result import KIND
from kubeproof.conformance.conform.versions import read_minor
from kubeproof.conformance.operators.ledger import NO_FAULT
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.properties import make_group_id
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.limits import LimitReached, Limits, explain_stop
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.campaign import (
    CampaignEvent,
    ComponentDetails,
    ExplanationLine,
    FailureGroup,
    PlanViolation,
    ReferenceDifference,
)
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import NO_NEW_DIFFERENCE, get_accepted_keys, make_key, try_accept
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.systems.kubernetes.corpus.case import Recording, Refuse
from kubeproof.conformance.systems.kubernetes.corpus.checker import SAME_OUTCOMES, CaseMismatch
from kubeproof.conformance.systems.kubernetes.corpus.families import CLEAN_UP_FLAG, FAMILIES, FLAGS
from kubeproof.conformance.systems.kubernetes.corpus.files import encode_recordings
from kubeproof.conformance.systems.kubernetes.corpus.wording import describe_case
from kubeproof.conformance.systems.kubernetes.recorded_responses.comparing import Agreement
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.impl.control_plane.names import SCHEDULER
from kubeproof.impl.release import Release

RECORDED = Release.parse("1.34")
"""The release whose answers the corpus has."""
SOME_CASES_AGREE = Agreement(
    "some_cases_agree", "A release without recorded answers agrees in some cases in which it has to act."
)
UNTESTED = "the cases have no crashes, stale caches or changes of leader"


class Selection(NamedTuple):
    """The corpus or a file, the `families` to which it is limited, and the command of a `baseline`."""

    name: str
    families: tuple[str, ...] = ()
    baseline: tuple[str, ...] = ()


def check_cases(selection: Selection, subject: ComponentUnderTest, options: Options, limits: Limits) -> Result:
    """Test a component with cases. Raises InvalidInput."""
    started = time.perf_counter()
    check = _Check(selection, subject, options, limits)
    check.run()
    check.account_for_runs()
    decision = decide(check.account)
    details = check.details
    details.gaps = [gap.reason for gap in decision.gaps]
    if decision.verdict is Verdict.HOLDS:
        details.claim = check.state_claim()
    message = decision.explain() or f"{details.claim}; {details.untested}"
    result = decision.make_result(selection.name, KIND, details, message=message, seconds=time.perf_counter() - started)
    return check.choice.mark(result)


class _Mismatch(CaseMismatch):
    def __init__(self, program: str, deviation: Deviation) -> None:
        self._program = program
        super().__init__(0, *deviation)

    def contrast(self, expected: str, seen: str) -> str:
        return f"{self._program} has {seen}, but the reference has {expected}"

    @property
    def message(self) -> str:
        return self._what


class _Check:
    """Call `run`, and then `account_for_runs`, which fills the `account` and the `details`."""

    def __init__(self, selection: Selection, subject: ComponentUnderTest, options: Options, limits: Limits) -> None:
        self._selection = selection
        self._subject = subject
        self._options = options
        self._limits = limits
        self._program = subject.component.executable
        minor = read_minor(subject.command)
        self._version = f"v1.{minor}" if minor else None
        self.choice = choose_release(options.release, [self._version])
        is_recorded = self.choice.model is RECORDED and is_modelled(RECORDED, f"{self._version}.", subject.command)
        self._is_demanded = bool(selection.baseline or (options.release and not subject.is_survey))
        self._is_claimed = is_recorded or self._is_demanded
        cases = read_cases(selection.name, subject.component, limits)
        cases = [case for case in cases if case.family in selection.families or not selection.families]
        self._custom = sorted({case.family for case in cases if is_custom(case.family, subject.custom)})
        self._cases = [case for case in cases if case.family not in self._custom]
        self._trial = Trial(self._make_recorder(subject.command, selection.name), self.choice.model)
        self._baseline = Trial(self._make_recorder(selection.baseline, f"{selection.name}, baseline"), self.choice.model)
        self._stop: Gap | None = None
        self.account = Account()
        self.details = ComponentDetails(
            component=subject.component.name, version=self._version, release=self.choice.model.value, untested=UNTESTED
        )

    def run(self) -> None:
        """Run the cases, and as many repetitions as the verdict needs."""
        try:
            self._trial.run(self._cases)
            self._trial.repeat([runs for runs in self._trial if not (runs.agrees if self._is_claimed else runs.is_recorded)])
            if self._selection.baseline:
                self._baseline.run([runs.case for runs in self._trial if runs.failure] * REPETITIONS)
        except (LimitReached, WorkerLost) as reason:
            message = f"{reason} after {len(self._trial.runs):,} of {format_count(len(self._cases), 'case')}"
            self._stop = explain_stop(reason, message, GapKind.FAILED_WORK)

    def account_for_runs(self) -> None:
        """Note what has agreed, what has failed, and what is not known."""
        details = self.details
        compared = [runs for runs in self._trial if runs.is_recorded]
        families = format_count(len({runs.case.family for runs in compared}), "family")
        details.tests = len(compared)
        details.runs = sum(runs.agreements + len(runs.deviations) for runs in (*self._trial, *self._baseline))
        details.tested = f"{format_count(len(compared), 'case')} of {families}"
        details.covered = f"{details.tested}; {UNTESTED}"
        if self._custom:
            details.notes.append(f"--custom-controller omits the cases of the families {', '.join(self._custom)}")
        is_whole_corpus = self._selection.name == CORPUS and not self._selection.families
        if is_whole_corpus and (missing := list_missing_families(self._subject.component)):
            details.notes.append(f"the corpus has no cases of the families {', '.join(missing)}")
        if self._stop:
            self.account.gaps.append(self._stop)
        if self._is_claimed:
            self.account.checked += [SAME_OUTCOMES.id] if compared else []
            self.account.gaps += _explain_problems(runs for runs in self._trial if not (runs.agrees or runs.failure))
            self._account_for_differences()
        else:
            self._name_differences()

    def state_claim(self) -> str:
        """Return what has held."""
        agreeing = sum(runs.agrees for runs in self._trial)
        amount = self.details.tested if agreeing == self.details.tests else f"{agreeing:,} of {self.details.tested}"
        return f"{self._program} has the outcomes of the reference in {amount}"

    def _make_recorder(self, command: tuple[str, ...], title: str) -> Record:
        if self._program == SCHEDULER:
            programs = Programs((), command, self.choice.model)
        else:
            programs = Programs(command, (), self.choice.model)

        def progress(text: str) -> None:
            show_progress(f"{title}: {text}")

        return partial(record_cases, programs=programs, limits=self._limits, progress=progress, planes_max=self._options.jobs)

    def _name_differences(self) -> None:
        """Account for a program whose release has no recorded answers."""
        nearest = self.choice.model if self.choice.is_known else RECORDED
        reason = (
            f"the corpus has the answers of an unmodified Kubernetes {RECORDED}, so a difference "
            f"of this program may be intended; with `corpus --release {nearest}`, each counts as a violation"
        )
        self.account.outside[SAME_OUTCOMES.id] = reason
        self.details.notes.insert(0, reason)
        lacking = [runs for runs in self._trial if not runs.is_recorded]
        if self._has_acted_correctly():
            self.account.checked.append(SOME_CASES_AGREE.id)
            # No release crashes on purpose. Other runs that are lacking could only have added to what agrees.
            self.account.gaps += _explain_problems(runs for runs in lacking if runs.has_lost_batch)
            self.details.notes += [gap.reason for gap in _explain_problems(runs for runs in lacking if not runs.has_lost_batch)]
        else:
            self.account.gaps += _explain_problems(lacking)
            if self.details.tests:
                self._note_idleness()
        for deviations in _group_by_place([runs.deviations[0] for runs in self._trial if runs.deviations]):
            self._note_difference(deviations, "in one run")

    def _has_acted_correctly(self) -> bool:
        """Whether the program agrees in some case in which it has to act."""
        return any(runs.agrees and needs_program(runs.case, self.choice.model) for runs in self._trial)

    def _note_idleness(self) -> None:
        reason = f"{self._program} agrees with the reference in no case in which it has to act"
        self.account.gaps.append(Gap(GapKind.UNCHECKED, reason))

    def _account_for_differences(self) -> None:
        failures, shared, unsettled = [], [], []
        by_flags = defaultdict[str, list[Deviation]](list)
        for runs in self._trial:
            if runs.failure is None:
                if len(runs.deviations) > 1 and not (runs.agrees or runs.problems):
                    unsettled.append(runs.case.name)
            elif self._baseline.find(runs.case).explains(runs.failure.difference, runs.list_variants(runs.failure.difference)):
                shared.append(runs.failure)
            elif self._can_blame(runs):
                if self._try_accept(runs.failure, runs):
                    continue
                if flags := self._find_flags(runs.case.family):
                    by_flags[join_with_and(flags)].append(runs.failure)
                else:
                    failures.append(runs.failure)
        for named, deviations in by_flags.items():
            self._note_flags(named, deviations)
        if unsettled:
            reason = f"each run has differed in another place in {format_count(len(unsettled), 'case')}, such as {unsettled[0]}"
            self.account.gaps.append(Gap(GapKind.UNSETTLED, reason))
        if flaky := [runs.case.name for runs in self._trial if runs.agrees and runs.deviations]:
            self.details.notes.append(f"only some runs have differed in {format_count(len(flaky), 'case')}, such as {flaky[0]}")
        if shared:
            self.account.outside[SAME_OUTCOMES.id] = "the baseline also violates it"
            self.account.checked += [] if failures else [NO_NEW_DIFFERENCE]
        for deviations in _group_by_place(shared):
            self._note_difference(deviations, "in which the baseline differs, too")
        self.details.failed = len(failures)
        if failures:
            folder = Path(self._options.out or make_evidence_folder())
            folder.mkdir(parents=True, exist_ok=True)
            for deviations in _group_by_place(failures):
                self._report(deviations, folder)
        elif SAME_OUTCOMES.id in self.account.outside and self._selection.name == CORPUS and not self._has_acted_correctly():
            # An excuse hides the rest of its case. A program that does nothing would pass if its baseline did the same.
            self._note_idleness()

    def _try_accept(self, failure: Deviation, runs: Runs) -> bool:
        """Whether the user accepts the values of some run, or any in that place. A new key has values unless they have varied."""
        finding = self._make_finding(failure)
        keys = [
            make_key(finding._replace(variant=variant), runs.case.family) for variant in runs.list_variants(failure.difference)
        ]
        for_any = make_key(finding, runs.case.family)
        accepted = [key for key in (*keys, for_any) if key in get_accepted_keys()]
        new = keys[0] if len(keys) == 1 else for_any
        return try_accept(finding, self.account, accepted[0] if accepted else new)

    def _find_flags(self, family: str) -> list[str]:
        """Return the flags that keep a difference in a family from counting. Those of the corpus override the user's."""
        flags = find_concerning_flags(self._subject.command, FAMILIES[family].components)
        return [] if self._is_demanded else [flag for flag in flags if flag.removeprefix("--") not in {*FLAGS, CLEAN_UP_FLAG}]

    def _note_flags(self, flags: str, deviations: Sequence[Deviation]) -> None:
        """Add the gap of the cases that differ under the same flags, and list their differences."""
        cases = f"{format_count(len(deviations), 'case')}, such as {deviations[0].recording.name}"
        reason = (
            f"the corpus was recorded without {flags}, which may be why the outcome differs in {cases}; "
            f"with `corpus --release {RECORDED}`, each counts as a violation"
        )
        self.account.gaps.append(Gap(GapKind.UNREAD, reason))
        for similar in _group_by_place(deviations):
            self._note_difference(similar, f"with {flags}")

    def _can_blame(self, runs: Runs) -> bool:
        """Whether a failure is the program's own. If the baseline has no fair run of the case, that is a gap."""
        baseline = self._baseline.find(runs.case)
        if not self._selection.baseline or baseline.is_recorded:
            return True
        if baseline.problems:  # Otherwise a limit has stopped the work, and has its gap.
            gap = Gap(GapKind.FAILED_WORK, f"the baseline could not run a case that has failed: {baseline.problems[-1].reason}")
            self.account.gaps += [] if gap in self.account.gaps else [gap]
        return False

    def _make_finding(self, deviation: Deviation) -> AnyFinding:
        return Finding(SAME_OUTCOMES.id, _Mismatch(self._program, deviation).message, code=deviation.difference.place)

    def _note_difference(self, deviations: Sequence[Deviation], circumstance: str) -> None:
        message = f"{self._make_finding(deviations[0]).message} ({format_count(len(deviations), 'case')} {circumstance})"
        self.details.differences.append(ReferenceDifference(message, [recording.name for recording, _ in deviations]))

    def _report(self, deviations: Sequence[Deviation], folder: Path) -> None:
        """Save the shortest of some cases with one difference, and add their problem."""
        recording, difference = deviations[0]
        finding = self._make_finding(deviations[0])
        group_id = make_group_id(SAME_OUTCOMES.id, [difference.place])
        file = folder.absolute() / f"{group_id}.jsonl"
        case = _shorten(recording, difference.step + 1)
        with write_atomically(str(file)) as output:
            output.write(encode_recordings([case], f"v{self.choice.full_version}"))
        replay = shlex.join(self._build_replay_command(file))
        steps = [*describe_case(case)]
        refusals = [action.what for actions in case.steps for action in actions if isinstance(action, Refuse)]
        group = FailureGroup(
            id=group_id,
            verdict=decide(Account(findings=[finding])).verdict,
            property=SAME_OUTCOMES.id,
            effect=finding.message,
            step=difference.step,
            fault=f"the API server refuses {refusals[-1]} for a while" if refusals else None,
            faults=[other.name for other, _ in deviations],
            kinds=[NO_FAULT],
            writes=steps,
            diff=[],
            also=[],
            denied=[],
            log=[],
            timeline=[*_list_events(steps)],
            replay=replay,
            file=str(file),
        )
        if len(deviations) > 1:
            group.cause = f"{len(deviations):,} cases differ in {difference.place}"
        self.account.findings.append(finding)
        self.details.groups.append(group)
        evidence = [ExplanationLine(None, f"replay: {replay}")]
        self.details.violations.append(PlanViolation(SAME_OUTCOMES.id, finding.message, str(file), None, evidence))

    def _build_replay_command(self, file: Path) -> list[str]:
        words = [str(file)]
        if self._selection.baseline:
            words += ["--baseline", shlex.join(self._selection.baseline)]
        options = Options(release=self._options.release)
        return build_replay_command(ComponentUnderTest(self._subject.component, self._subject.command), options, words)


def _explain_problems(undecided: Iterable[Runs]) -> Iterator[Gap]:
    """Yield a gap for each sort of loss among these cases. It gives one reason, since each crash has other last words."""
    problems = defaultdict[Loss, list[Unrecorded]](list)
    for runs in undecided:
        if runs.problems:
            problems[runs.problems[-1].loss].append(runs.problems[-1])
    for similar in problems.values():
        example = f"{similar[0].case.name}: {similar[0].reason}"
        yield Gap(GapKind.FAILED_WORK, f"{format_count(len(similar), 'case')} could not be run, such as {example}")


def _group_by_place(deviations: Sequence[Deviation]) -> list[list[Deviation]]:
    """Return the deviations in each place, the most frequent place first. In each, the case with the fewest actions leads."""
    groups = defaultdict[str, list[Deviation]](list)
    for deviation in sorted(deviations, key=_count_actions):
        groups[deviation.difference.place].append(deviation)
    return sorted(groups.values(), key=lambda group: -len(group))


def _count_actions(deviation: Deviation) -> int:
    return sum(map(len, deviation.recording.steps[: deviation.difference.step + 1]))


def _shorten(recording: Recording, steps: int) -> Recording:
    name, family, namespace = recording.name, recording.family, recording.namespace
    return Recording(name, family, recording.steps[:steps], namespace, recording.clock[:steps], recording.observations[:steps])


def _list_events(lines: Sequence[str]) -> Iterator[CampaignEvent]:
    """Yield the lines of a case, in which only those that begin a step are not indented."""
    step = -1
    for line in lines:
        if not line.startswith(" "):
            step += 1
        yield CampaignEvent(step, "user", line.strip())
