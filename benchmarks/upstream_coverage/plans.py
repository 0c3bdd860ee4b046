"""The cases that run in the harness of `kubeproof conform`: its plans, its request scripts, generated plans, and probes."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from unittest.mock import patch

from benchmarks.upstream_coverage.aggregation import compare_metrics, start_request
from benchmarks.upstream_coverage.counters import Case
from benchmarks.upstream_coverage.probe import PATIENCE_S, Probe, fill_uids, load_probes, parse_probe
from kubeproof.conformance.conform.campaign import ComponentUnderTest, make_operator
from kubeproof.conformance.conform.components import COMPONENTS, Component, get_batching_s
from kubeproof.conformance.conform.explanations import EXPLAINED, explain_record
from kubeproof.conformance.conform.generated.excusing import EXCUSES
from kubeproof.conformance.conform.generated.grammar import Family, load_families
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.conform.generated.runner import Runner
from kubeproof.conformance.conform.known_flaws.scene import excuse_findings
from kubeproof.conformance.conform.scripts import list_scripts, make_script_plan
from kubeproof.conformance.conform.versions import has_reference
from kubeproof.conformance.operators.harness import play
from kubeproof.conformance.operators.harness.control_plane.preparation import prepare
from kubeproof.conformance.operators.harness.control_plane.replacement import NODE_RANGES
from kubeproof.conformance.operators.harness.control_plane.steps import list_requests
from kubeproof.conformance.operators.harness.inputs import Fault, OperatorTest, Step
from kubeproof.conformance.operators.harness.record import Assessment, Key, Record, RecordedWrite, State
from kubeproof.conformance.operators.harness.replicas.service import Service
from kubeproof.conformance.operators.harness.runner import Harness
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.release import Release

PLANS_PER_FAMILY = 5
UNSERVED = frozenset({NODE_RANGES, "legacy-serviceaccount-token-cleaner-controller"})
"""The reference explains the writes of these controllers, although no served cluster runs them."""
WITH_ERRORS = "+errors"
NO_WRITE = "no write was compared"


def generate_cases() -> Iterator[Case]:
    """Yield all cases. Those that end in `+errors` repeat a plan, and each of its requests fails once."""
    for component in COMPONENTS.values():
        for name, path in component.find_plans().items():
            yield from _generate_pair(f"plan/{name}", partial(_read_shipped, path), path.read_text())
        for name in list_scripts(component):
            yield Case(f"script/{component.name}/{name}", partial(_compare_script, name, component))
    for family in load_families().values():
        if not family.feature:
            for seed in range(1, PLANS_PER_FAMILY + 1):
                yield Case(f"generated/{family.name}/{seed}", partial(_compare_generated, family, seed))
    for name, document in load_probes().items():
        plain, with_errors = _generate_pair(f"probe/{name}", partial(parse_probe, name, document), repr(document))
        yield plain
        if document.get("errors"):
            yield with_errors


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
    """Return why a run does not count. A write that the reference cannot decide is not explained."""
    return [*_list_unexplained(record, release), *compare_metrics(record)]


def _list_unexplained(record: Record, release: Release) -> list[str]:
    return _add_failures(*explain_record(record, release, (), is_modelled=True))


def _generate_pair(name: str, make_probe: Callable[[], Probe], content: str) -> Iterator[Case]:
    errors: list[Fault] = []

    def compare(release: Release) -> list[str]:
        probe = make_probe()
        if UNSERVED.isdisjoint(probe.plan.replaces) and not has_reference(probe.plan.make_operator(())):
            return ["the reference does not implement what this plan tests"]
        record = run_probe(probe, release)
        for fault, position in zip(probe.faults, record.reached, strict=True):
            if position is None:
                print(f"{name}: the fault `{fault}` did not happen", flush=True)
        for finding in record.rule_findings:
            known = f" ({finding.excuse.id})" if finding.excuse else ""
            print(f"{name}: step {finding.step}: a rule finds{known}: {finding.message}", flush=True)
        errors[:] = _generate_errors(record)
        return list_differences(record, release)

    def compare_with_errors(release: Release) -> list[str]:
        if not errors and (differences := compare(release)):
            return differences
        probe = make_probe()
        return list_differences(run_probe(probe._replace(faults=(*probe.faults, *errors)), release), release)

    yield Case(name, compare, content)
    yield Case(name + WITH_ERRORS, compare_with_errors, content)


def _generate_errors(record: Record) -> Iterator[Fault]:
    for write in record.writes:
        if write.point:
            yield Fault("reject", write.point.step, write.point)
    for request in record.requests:
        if request.point.verb == "get" and request.point.step and request.point.number == 1:
            yield Fault("fail-read", request.point.step, request.point)


def _read_shipped(path: Path) -> Probe:
    """No invariant prolongs a step here, so a last one awaits the controllers that act periodically."""
    plan = read_plan(str(path))
    return Probe(plan._replace(steps=(*plan.steps, Step("wait", {"seconds": PATIENCE_S})), lines=(*plan.lines, None)))


def _compare_script(name: str, component: Component, release: Release) -> list[str]:
    """Metrics are not compared, since a script registers no adapter and its autoscalers have limits of rate."""
    plan = make_script_plan(name, component)
    assert plan
    return _list_unexplained(run_probe(Probe(plan), release), release)


def _compare_generated(family: Family, seed: int, release: Release) -> list[str]:
    with closing(Runner(_choose_program(family.replaces), Options(release=release))) as runner:
        runner.is_modelled = True
        run = runner.run(GeneratedPlan(seed, seed, family.name, family.nodes[seed % len(family.nodes)]), PATIENCE_S)
    return _add_failures(run.record, run.differences)


def _add_failures(record: Record, differences: Sequence[str]) -> list[str]:
    found = [*differences, *(gap.reason for gap in record.gaps)]
    if record.ending.reason != "completed":
        found.append(record.ending.message)
    elif EXPLAINED not in record.checked_rules:
        found.append(NO_WRITE)
    return found


def _choose_program(replaces: Sequence[str], flags: Sequence[str] = ()) -> ComponentUnderTest:
    component = next(component for component in COMPONENTS.values() if component.can_replace(replaces[0]))
    return ComponentUnderTest(component, (component.executable, *flags))


class _RuleMonitor:
    """Has no invariants, so a step ends as soon as the component is idle and the rules are met."""

    def violated(self, objects: Mapping[Key, Object], write: RecordedWrite) -> Sequence[str]:  # noqa: ARG002
        return []

    def assess(self, step: int, state: State) -> Assessment:  # noqa: ARG002
        return Assessment.EXPECTED
