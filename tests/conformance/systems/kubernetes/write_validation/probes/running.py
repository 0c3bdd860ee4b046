"""Runs a probe on a real component, in the harness of `kubeproof conform`, and compares its writes with the reference."""

from collections.abc import Mapping, Sequence
from unittest.mock import patch

from kubeproof.conformance.conform.campaign import ComponentUnderTest, make_operator
from kubeproof.conformance.conform.components import COMPONENTS, get_batching_s
from kubeproof.conformance.conform.explanations import EXPLAINED, explain_record
from kubeproof.conformance.conform.generated.excusing import EXCUSES
from kubeproof.conformance.conform.known_flaws.scene import excuse_findings
from kubeproof.conformance.operators.harness import play
from kubeproof.conformance.operators.harness.control_plane.preparation import prepare
from kubeproof.conformance.operators.harness.control_plane.steps import list_requests
from kubeproof.conformance.operators.harness.inputs import OperatorTest
from kubeproof.conformance.operators.harness.record import Assessment, Key, Record, RecordedWrite, State
from kubeproof.conformance.operators.harness.replicas.service import Service
from kubeproof.conformance.operators.harness.runner import Harness
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.write_validation.probes.aggregation import compare_metrics, start_request
from tests.conformance.systems.kubernetes.write_validation.probes.probe import (
    Probe,
    fill_uids,
)


def run_probe(probe: Probe, release: Release) -> Record:
    """Run a probe on the program of the PATH, which is of that release."""
    plan = probe.plan._replace(release=release)
    operator = make_operator(plan, _choose_program(plan.replaces, probe.flags))
    test = OperatorTest(probe.faults, patience_s=probe.patience_s, timer_s=get_batching_s(plan.replaces))
    filling = patch.object(play, "list_requests", lambda step, cluster: list_requests(fill_uids(step, cluster), cluster))
    aggregating = patch.object(Service, "start_request", start_request)
    with filling, aggregating, Harness(operator._replace(needs=probe.needs), prepare(operator)) as harness:
        record = harness.run(test, _RuleMonitor())
        findings = excuse_findings(record.rule_findings, EXCUSES, operator, harness.objects, record)
    return record._replace(rule_findings=tuple(findings))


def list_differences(record: Record, release: Release) -> list[str]:
    """Return what the reference does not explain in a run. That includes a write which it cannot decide."""
    record, differences = explain_record(record, release, (), is_modelled=True)
    found = [*differences, *(gap.reason for gap in record.gaps)]
    if record.ending.reason != "completed":
        found.append(record.ending.message)
    elif EXPLAINED not in record.checked_rules:
        found.append("no write was compared")
    return [*found, *compare_metrics(record)]


def _choose_program(replaces: Sequence[str], flags: Sequence[str]) -> ComponentUnderTest:
    component = next(component for component in COMPONENTS.values() if component.can_replace(replaces[0]))
    return ComponentUnderTest(component, (component.executable, *flags))


class _RuleMonitor:
    """Has no invariants, so a step ends as soon as the component is idle and the rules are met."""

    def violated(self, objects: Mapping[Key, Object], write: RecordedWrite) -> Sequence[str]:  # noqa: ARG002
        return []

    def assess(self, step: int, state: State) -> Assessment:  # noqa: ARG002
        return Assessment.EXPECTED
