"""Words the differences of cases, groups them by their place, and saves the shortest case of a group for its replay."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path

from kubeproof.conformance.conform.corpus.excuses import Failure
from kubeproof.conformance.operators.ledger import NO_FAULT
from kubeproof.conformance.operators.properties import make_group_id
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.campaign import CampaignEvent, FailureGroup
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Recording, Refuse
from kubeproof.conformance.systems.kubernetes.corpus.checker import SAME_OUTCOMES, CaseMismatch
from kubeproof.conformance.systems.kubernetes.corpus.comparing import Difference
from kubeproof.conformance.systems.kubernetes.corpus.files import encode_recordings
from kubeproof.conformance.systems.kubernetes.corpus.wording import describe_case


class _Mismatch(CaseMismatch):
    def __init__(self, program: str, case: Case, difference: Difference) -> None:
        self._program = program
        super().__init__(0, case, difference)

    def contrast(self, expected: str, seen: str) -> str:
        return f"{self._program} has {seen}, but the reference has {expected}"

    @property
    def message(self) -> str:
        return self._what


def make_finding(program: str, case: Case, difference: Difference) -> AnyFinding:
    """Return a difference of a program as a violation."""
    return Finding(SAME_OUTCOMES.id, _Mismatch(program, case, difference).message, code=difference.place)


def group_by_place(failures: Iterable[Failure]) -> list[list[Failure]]:
    """Return the failures in each place, the most frequent place first. In each, the case with the fewest actions leads."""
    groups = defaultdict[str, list[Failure]](list)
    for failure in sorted(failures, key=_count_actions):
        groups[failure.difference.place].append(failure)
    return sorted(groups.values(), key=lambda group: -len(group))


def save_group(
    failures: Sequence[Failure], finding: AnyFinding, folder: Path, version: str, build_replay: Callable[[Path], str]
) -> FailureGroup:
    """Save the first of some cases that fail in one place, and return their problem."""
    recording, difference = failures[0]
    group_id = make_group_id(SAME_OUTCOMES.id, [difference.place])
    file = folder.absolute() / f"{group_id}.jsonl"
    case = _shorten(recording, difference.step + 1)
    with write_atomically(str(file)) as output:
        output.write(encode_recordings([case], version))
    steps = [*describe_case(case)]
    refusals = [action.what for actions in case.steps for action in actions if isinstance(action, Refuse)]
    group = FailureGroup(
        id=group_id,
        verdict=decide(Account(findings=[finding])).verdict,
        property=SAME_OUTCOMES.id,
        effect=finding.message,
        step=difference.step,
        fault=f"the API server refuses {refusals[-1]} for a while" if refusals else None,
        faults=[failure.recording.name for failure in failures],
        kinds=[NO_FAULT],
        writes=steps,
        diff=[],
        also=[],
        denied=[],
        log=[],
        timeline=[*_list_events(steps)],
        replay=build_replay(file),
        file=str(file),
    )
    if len(failures) > 1:
        group.cause = f"{len(failures):,} cases differ in {difference.place}"
    return group


def _count_actions(failure: Failure) -> int:
    return sum(map(len, failure.recording.steps[: failure.difference.step + 1]))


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
