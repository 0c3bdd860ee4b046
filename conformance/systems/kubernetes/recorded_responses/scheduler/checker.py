"""Checks recorded decisions of the real kube-scheduler against the reference scheduler, for `kubeproof check`.

For each case, the reference schedules the same pod in the same cluster, with the recorded weights. It must agree on the best
nodes, and also on the reasons: each filter's verdict, each score and the victims of preemption. Causes are compared before
their consequences, so the first difference points to the responsible plugin.
"""

from kubeproof.conformance.run.reading.format import CannotBeJudged
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.decoding.trace_keys import note_unknown_keys
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import MISSING
from kubeproof.conformance.systems.kubernetes.recorded_responses.comparing import Agreement, ComparingChecker, Mismatch
from kubeproof.conformance.systems.kubernetes.recorded_responses.scheduler.cluster import KINDS_BY_RESOURCE, Cluster, read
from kubeproof.conformance.systems.kubernetes.recorded_responses.scheduler.decisions import decide
from kubeproof.conformance.systems.kubernetes.recorded_responses.scheduler.recording import (
    FIELDS,
    Case,
    SchedulerHeader,
    flatten_decision,
)
from kubeproof.impl.release import DEFAULT_RELEASE, Behaviour, Release
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from kubeproof.impl.scheduler.plugins.node_declared_features import NodeDeclaredFeatures

MISSING_FILTER = "DynamicResources"
"""It is about claims of devices, which the reference does not support."""
SAME_DECISIONS = Agreement("same_decisions", "Every decision is one that the reference may make, for the same reasons.")


class DecisionChecker(ComparingChecker):
    """Checks the cases in order. `events` counts those that are accepted."""

    def __init__(self, path: str, header: SchedulerHeader, release: Release = DEFAULT_RELEASE) -> None:
        filters = [plugin.name for plugin in DEFAULT_PROFILE.filter]
        if not release.has(Behaviour.DECLARED_FEATURES_REQUIRED) and NodeDeclaredFeatures.name not in header.filters:
            filters.remove(NodeDeclaredFeatures.name)
        if [name for name in header.filters if name != MISSING_FILTER] != filters:
            problem = f"filters: expected {', '.join(filters)}, got {', '.join(header.filters)}"
            raise InvalidInput(path, 1, problem)
        super().__init__(SAME_DECISIONS, "the trace has no decision")
        self._profile = DEFAULT_PROFILE._replace(weights=header.weights, release=release)
        self.release = release
        self._path = path
        self._cluster: Cluster | None = None

    def take(self, line: int, case: Case) -> None:
        """Check one decision. Raises Mismatch or CannotBeJudged."""
        if case.cluster:
            self._cluster = Cluster(case.cluster)
            for resource, values in case.cluster.items():
                kind = KINDS_BY_RESOURCE[resource]
                note_unknown_keys((self._path, line), {"items": values}, kind.api_version, kind.name)
        if self._cluster is None:
            raise CannotBeJudged("cluster: expected the objects of the first case")
        note_unknown_keys((self._path, line), case.pod, kind="Pod")
        pod = read("pods", case.pod)
        try:
            expected = flatten_decision(decide(self._profile, PodInfo(pod), self._cluster.take_snapshot()))
        except READ_ERRORS:
            if problem := self._cluster.describe_invalid(pod):
                raise CannotBeJudged(f"{case.case}: expected objects that the API server accepts: {problem}") from None
            raise
        recorded = flatten_decision(case.expect)
        self._cluster.change(pod, case.then)
        order = [*FIELDS]
        for key in sorted({*expected, *recorded}, key=lambda fact: (order.index(fact.field), fact)):
            if expected.get(key) != recorded.get(key):
                where = case.case, key.node and f"node {key.node}", key.plugin, FIELDS[key.field]
                fields = CheckDetails(case=case.case, node=key.node or None, plugin=key.plugin or None, field=key.field)
                raise Mismatch(SAME_DECISIONS, line, where, fields, expected.get(key, MISSING), recorded.get(key, MISSING))
        self.has_compared = True
        self.events += 1
