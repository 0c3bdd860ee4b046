"""Judges recorded decisions of kube-scheduler: the reference decides the same, for the same reasons."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from kubeproof.conformance.run.format import CannotBeJudged, Rejected
from kubeproof.conformance.run.verdict import InvalidInput, shortened
from kubeproof.conformance.systems.kubernetes.answers.apiserver.comparison import MISSING, shown
from kubeproof.conformance.systems.kubernetes.answers.comparing import ComparingChecker
from kubeproof.conformance.systems.kubernetes.answers.scheduler.cluster import Cluster, read
from kubeproof.conformance.systems.kubernetes.answers.scheduler.decisions import decide
from kubeproof.conformance.systems.kubernetes.answers.scheduler.recording import FIELDS, Case, Place, SchedulerHeader, facts
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE

MISSING_FILTER = "DynamicResources"
"""It is about claims of devices, which the reference does not support."""


class DecisionsProperty(NamedTuple):
    """A property of a recording."""

    id: str
    sentence: str


SAME_DECISIONS = DecisionsProperty("same_decisions", "Every decision is one that the reference may make, for the same reasons.")


class OtherDecision(Rejected):
    """A decision that differs from that of the reference."""

    def __init__(self, line: int, case: str, place: Place, expected: object, seen: object) -> None:
        super().__init__(SAME_DECISIONS.id, case)
        self._line, self._case, self._place = line, case, place
        self._expected, self._seen = shortened(shown(expected)), shortened(shown(seen))

    @property
    def message(self) -> str:
        """One sentence for people."""
        return f"line {self._line}: {self._what}"

    def details(self, path: str) -> Mapping[str, object]:
        """For the details of a result."""
        return {
            "line": self._line,
            "case": self._case,
            "node": self._place.node or None,
            "plugin": self._place.plugin or None,
            "field": self._place.field,
            "expected": self._expected,
            "seen": self._seen,
            "evidence": [{"file": path, "line": self._line, "what": self._what}],
        }

    @property
    def _what(self) -> str:
        where = [self._case, self._place.node and f"node {self._place.node}", self._place.plugin, self._place.field]
        return f"{': '.join(filter(None, where))}: expected {self._expected}, got {self._seen}"


class DecisionChecker(ComparingChecker):
    """Judges the cases in order. `events` counts those that are accepted."""

    def __init__(self, path: str, header: SchedulerHeader) -> None:
        filters = [plugin.name for plugin in DEFAULT_PROFILE.filter]
        if [name for name in header.filters if name != MISSING_FILTER] != filters:
            problem = f"filters: expected {', '.join(filters)}, got {', '.join(header.filters)}"
            raise InvalidInput(path, 1, problem)
        super().__init__(SAME_DECISIONS, "the trace has no decision")
        self._profile = DEFAULT_PROFILE._replace(weights=header.weights)
        self._cluster: Cluster | None = None

    def take(self, line: int, case: Case) -> None:
        """Judge a decision. Raises OtherDecision or CannotBeJudged."""
        if case.cluster:
            self._cluster = Cluster(case.cluster)
        if self._cluster is None:
            raise CannotBeJudged("cluster: expected the objects of the first case")
        pod = read("pods", case.pod)
        try:
            expected = facts(decide(self._profile, PodInfo(pod), self._cluster.snapshot()))
        except (LookupError, ValueError) as error:
            raise CannotBeJudged(f"{case.case}: expected objects that the API server accepts: {error!r}") from None
        seen = facts(case.expect)
        self._cluster.change(pod, case.then)
        for place in sorted({*expected, *seen}, key=lambda each: (FIELDS.index(each.field), each)):
            if expected.get(place) != seen.get(place):
                raise OtherDecision(line, case.case, place, expected.get(place, MISSING), seen.get(place, MISSING))
        self.has_compared = True
        self.events += 1
