"""Decides about runs for an oracle of versions, and reports to its score at the end of the logs.

Only then is it known whether the store has lost writes, and how far the clocks differ.
"""

from collections import Counter, deque
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.refinement.judge import NotAllowed
from kubeproof.conformance.run.results.findings import Excuse
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Request
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Citation, Named, ObjectName, always
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import MAX_SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.history.history import History
from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import LOST_WRITES
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide
from kubeproof.conformance.systems.kubernetes.logs.specifications.score import Rejection, Score
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import make_step_checker

UNORDERED = "the clocks of the logs do not tell the order of the requests"


class Suspicion(NamedTuple):
    """Says `what` the line `place` shows. Unless it `is_proven` in the end, the logs have a `lack`."""

    place: int
    about: Named
    what: str
    evidence: Sequence[Citation] = ()
    is_proven: Callable[[], bool] = always
    lack: str = UNORDERED
    find_excuse: Callable[[], Excuse[Any] | None] = lambda: None
    shows_loss: bool = False
    """Whether it stands even if the store has lost writes."""
    hypothesis: str = ""
    """The hypothesis that excludes it."""


class Judge:
    """Counts the runs that a specification allows, and keeps the others."""

    def __init__(self, score: Score, history: History) -> None:
        self._score = score
        self._history = history
        self._checker = make_step_checker(score.specification)
        self._writes = 0
        self._actions = Counter[tuple[str, ...]]()
        self._suspected: deque[tuple[NotAllowed, Suspicion]] = deque()

    def check(self, runs: Iterable[Run], writes: int = 1) -> NotAllowed | None:
        """Count so many writes if one of the runs is allowed. Otherwise return why the first is not."""
        decision = decide(self._checker, runs)
        if not decision.rejection:
            self._writes += writes
            self._actions[decision.actions] += 1
        return decision.rejection

    def find_error(self, runs: Iterable[Run]) -> NotAllowed | None:
        """Do what `check` does, for a write that another oracle counts."""
        return decide(self._checker, runs).rejection

    def suspect(self, error: NotAllowed, suspicion: Suspicion) -> None:
        """Keep a rejection until later lines have had the chance to prove or refute it."""
        self._suspected.append((error, suspicion))
        if len(self._suspected) > MAX_SUSPECTED:
            self._report(*self._suspected.popleft())

    def conclude(self) -> None:
        """Report all to the score."""
        for error, suspicion in self._suspected:
            self._report(error, suspicion)
        self._score.accept((action for run, count in self._actions.items() for action in run * count), self._writes)

    def _report(self, error: NotAllowed, suspicion: Suspicion) -> None:
        excuse = suspicion.find_excuse()
        if not (excuse or suspicion.is_proven()):
            self._score.skip(suspicion.lack)
            return
        about = ObjectName(suspicion.about.resource, suspicion.about.name)
        rejection = Rejection.of(suspicion.place, about, suspicion.what, error)._replace(evidence=suspicion.evidence)
        doubt = "" if suspicion.shows_loss or self._history.has_lost_nothing() else LOST_WRITES
        self._score.reject(rejection, doubt=doubt, excuse=excuse, hypothesis=suspicion.hypothesis)


def name_sender(request: Request | None) -> str:
    """Return who has sent a request, for the start of a sentence."""
    return request.sender if request and request.sender else "a client"
