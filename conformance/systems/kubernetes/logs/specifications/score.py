"""Collects what logs show of one specification, and turns that into its result."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.refinement.judge import NotAllowed
from kubeproof.conformance.run.reading.format import CheckedTrace, Claim, Recap, TraceFinding
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.check import CheckDetails, SpecificationCounts
from kubeproof.conformance.run.results.details.evidence import Evidence, FailedGuard
from kubeproof.conformance.run.results.findings import Excuse
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import is_accepting
from kubeproof.conformance.run.text.english import format_count, shortened
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Citation, ObjectName
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import KEPT
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Sources
from kubeproof.conformance.validation.events import FOLLOWS
from kubeproof.models.logic.specification import Specification

ADVICE = "next: check the logs without --spec to see which guarantee breaks; if the writer is Kubernetes' own, report these lines"


class Rejection(NamedTuple):
    """A write that no action explains. `what` says who has done what to which object, and `why` what forbids it.

    `code` is "action.guard" if a guard does. `evidence` are further lines, or remarks on its own.
    """

    place: int
    about: ObjectName
    what: str
    why: str
    code: str
    evidence: Sequence[Citation] = ()

    @classmethod
    def of(cls, place: int, about: ObjectName, what: str, error: NotAllowed) -> Rejection:
        """Return the rejection of a write by a checker of steps."""
        return cls(place, about, what, describe_refusal(error), error.reason)


def describe_refusal(error: NotAllowed) -> str:
    """Say why a specification forbids a write."""
    return f"the guard {error.reason} does not hold" if error.guard else str(error)


class Score:
    """The decisions about the writes in logs. `notes` say what was chosen in their favour."""

    def __init__(self, specification: Specification) -> None:
        self.specification = specification
        self.notes: list[str] = []
        self.warnings: list[Citation] = []
        """Accepted writes that a user should know of."""
        self.invalid: list[Citation] = []
        """What has kept writes from being checked, such as invalid objects."""
        self._counts = SpecificationCounts(0, 0, 0, 0)
        self._actions = Counter[str]()
        self._skipped = Counter[str]()
        self._omitted = Counter[str]()
        self._violations: list[Rejection] = []
        self._doubted: list[tuple[Rejection, str]] = []
        self._excused: list[tuple[Rejection, Excuse[Any]]] = []
        self._excluded: list[tuple[Rejection, str]] = []

    def accept(self, actions: Iterable[str], writes: int = 1) -> None:
        """Count writes that these actions explain."""
        self._counts.accepted += writes
        self._actions.update(actions)

    def skip(self, lack: str, writes: int = 1) -> None:
        """Count writes for which the logs lack something."""
        self._counts.undecided += writes
        self._skipped[lack] += writes

    def omit(self, caveat: str, writes: int = 1) -> None:
        """Count writes that use something which the specification does not describe."""
        self._counts.outside += writes
        self._omitted[caveat] += writes

    def reject(self, rejection: Rejection, *, doubt: str = "", excuse: Excuse[Any] | None = None, hypothesis: str = "") -> None:
        """Count a write that the specification forbids.

        It is no violation if the logs leave a `doubt`, if a known flaw is its `excuse`, or if it breaks a `hypothesis`, as it
        does at a guard that stands for one.
        """
        named = (each for each in self.specification.list_own_hypotheses() if each.name == hypothesis)
        if assumed := self.specification.find_hypothesis(rejection.code) or next(named, None):
            hypothesis = f"that {assumed.sentence} ({assumed.name})"
        if excuse:
            self._counts.outside += 1
            _keep(self._excused, (rejection, excuse))
        elif doubt:
            self._counts.undecided += 1
            _keep(self._doubted, (rejection, doubt))
        elif hypothesis:
            self._counts.outside += 1
            _keep(self._excluded, (rejection, hypothesis))
        else:
            self._counts.rejected += 1
            _keep(self._violations, rejection)
            if is_accepting() and all(other.code != rejection.code for other in self._violations):
                self._violations.append(rejection)  # Those before it may all be accepted.

    def build_result(self, files: Sources, needs: str) -> CheckedTrace:
        """Return the result of a check against this specification alone."""
        name = self.specification.name
        account = Account(findings=[self._make_finding(rejection, files) for rejection in self._violations])
        account.findings += [self._make_finding(rejection, files)._replace(excuse=excuse) for rejection, excuse in self._excused]
        account.gaps += self._list_gaps(files)
        actions = {action: self._actions[action] for action in self.specification.actions}
        remarks = [*self.list_exceptions(files), *self._list_unchecked()]
        if self._excused or self._excluded or not self._counts.accepted:
            account.outside[FOLLOWS] = remarks[0] if remarks else f"the logs lack {needs}"
        else:
            account.checked.append(FOLLOWS)
        if self._counts.accepted:
            noun = "other write" if self._violations or self._doubted else "write"
            verb = "follows" if self._counts.accepted == 1 else "follow"
            explained = f"{format_count(self._counts.accepted, noun)} {verb} the specification {name}"
            remarks = [Claim(explained), *remarks, *self.notes]
        details = CheckDetails(spec=name, actions=actions, specifications={name: self._counts})
        return CheckedTrace(files.events, account, remarks=remarks, details=details)

    def _make_finding(self, rejection: Rejection, files: Sources) -> TraceFinding:
        name = self.specification.name
        file, line = files.locate(rejection.place)
        action, _, guard = rejection.code.partition(".")
        message = self._describe(rejection)
        evidence = [Evidence(*files.locate(place), what) for place, what in rejection.evidence]
        return TraceFinding(
            FOLLOWS,
            f"{file}:{line}: {message}" if files.are_several else message,
            rejection.code,
            (rejection.about,),
            None if files.are_several else line,
            [Evidence(file, line, rejection.what), *evidence],
            FailedGuard(name, action, guard) if guard else None,
            ADVICE,
            cause=rejection.why,
            sentence=f"{rejection.what}, which the specification {name} forbids",
        )

    def _describe(self, rejection: Rejection) -> str:
        return f"{rejection.what}, which the specification {self.specification.name} forbids: {rejection.why}"

    def _list_gaps(self, files: Sources) -> Iterator[Gap]:
        for rejection, doubt in self._doubted:
            reason = f"{_cite(rejection.place, files)}: {self._describe(rejection)}. That is not certain, since {doubt}"
            yield Gap(GapKind.UNSETTLED, reason, (FOLLOWS,), files.locate(rejection.place))
        for place, problem in self.invalid:
            yield Gap(GapKind.UNREAD, f"{_cite(place, files)}: {shortened(problem)}", (FOLLOWS,), files.locate(place))

    def list_exceptions(self, files: Sources) -> Iterator[str]:
        """Yield the first write that a hypothesis excludes, the first that a known flaw has caused, and the warnings."""
        name = self.specification.name
        for rejection, hypothesis in self._excluded[:1]:
            outside = f"not checked, since the specification {name} assumes {hypothesis}"
            yield f"{_cite(rejection.place, files)}: {rejection.what}, although {rejection.why}. That is {outside}"
        for rejection, excuse in self._excused[:1]:
            forbidden = f"{rejection.what}, which the specification {name} forbids"
            yield Recap(f"{_cite(rejection.place, files)}: {forbidden}: {excuse.effect}")
        for place, warning in self.warnings:
            yield f"{_cite(place, files)}: {warning}"

    def _list_unchecked(self) -> Iterator[str]:
        if self._skipped.total():
            [(lack, _)] = self._skipped.most_common(1)
            yield f"{format_count(self._skipped.total(), 'write')} could not be checked: {lack}"
        for caveat, count in self._omitted.most_common():
            yield f"{format_count(count, 'write')} could not be checked, since {caveat}"


def _keep(kept: list[Any], item: object) -> None:
    if len(kept) < KEPT:
        kept.append(item)


def _cite(place: int, files: Sources) -> str:
    file, line = files.locate(place)
    return f"{file}:{line}" if files.are_several else f"line {line}"
