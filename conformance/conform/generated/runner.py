"""Runs one generated plan on one program, and applies the oracles of `kubeproof conform` to it.

A written plan has hundreds of tests, which share its setup. A generated plan mostly runs once, so here the plans of a family
share a setup, all families share a harness, and the test is not repeated on the reference.

Writes are compared with those of the reference only for a modelled release, and only in plans without devices.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from functools import partial
from math import inf
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.conform.campaign import ComponentUnderTest, make_operator
from kubeproof.conformance.conform.components import find_version, get_batching_s
from kubeproof.conformance.conform.explanations import EXPLAINED, NOT_MODELLED, explain_record
from kubeproof.conformance.conform.generated.drawing import draw, make_entropy
from kubeproof.conformance.conform.generated.excusing import REWRITES_MAX, check_record
from kubeproof.conformance.conform.generated.grammar import Family, build_strategy, load_families
from kubeproof.conformance.conform.generated.moves import MoveChooser
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.conform.keys import Keys
from kubeproof.conformance.conform.known_flaws.scene import identify_release
from kubeproof.conformance.conform.reference import is_modelled, make_reference_command
from kubeproof.conformance.conform.tester import add_refinement
from kubeproof.conformance.conform.versions import Unsupported, has_reference, require_features
from kubeproof.conformance.operators.effects import Effect
from kubeproof.conformance.operators.harness.control_plane.preparation import Prepared, prepare
from kubeproof.conformance.operators.harness.inputs import REFERENCE, Operator, OperatorTest, Step
from kubeproof.conformance.operators.harness.record import Assessment, Ending, Key, Record, RecordedWrite, State
from kubeproof.conformance.operators.harness.replicas.rollout import ALONE
from kubeproof.conformance.operators.harness.runner import Harness
from kubeproof.conformance.operators.leadership import choose_rollout
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.oracles import list_triggered_faults
from kubeproof.conformance.operators.plan import parse_plan
from kubeproof.conformance.operators.properties import CONVERGES
from kubeproof.conformance.operators.tester import become_worker
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.findings import Version
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys
from kubeproof.conformance.run.settings.releases import ReleaseChoice, choose_release
from kubeproof.conformance.workers.processes import Processes
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.release import FEATURES_SINCE, Release

STEPS = 10


class Run(NamedTuple):
    """A plan that has run, with the objects of its `setup`. The `findings` are in the order of their steps."""

    plan: GeneratedPlan
    operator: Operator
    setup: Mapping[Key, Object]
    record: Record
    findings: Sequence[Effect]
    differences: Sequence[str]
    is_cut_short: bool = False
    """Whether a finding has ended it before its last state. A rejected step has not, since a fault may rightly cause that."""


class Runner:
    """Runs plans on the command of a subject. If that is the reference's, no process is started."""

    def __init__(self, subject: ComponentUnderTest, options: Options) -> None:
        self.subject = subject
        self.version: str | None = None
        self.own_release: Version | None = None
        """The release whose known flaws the program may have."""
        self.named_release = options.name_release(None)
        """The release that the user has selected, or that the program has logged."""
        self.is_modelled = subject.command == (REFERENCE,)
        self._accepted = get_accepted_keys()
        self._rollout = ALONE
        self._older = options.upgrade_from
        self._clusters: dict[tuple[str | None, int], Prepared] = {}
        self._harness: Harness | None = None

    @property
    def choice(self) -> ReleaseChoice:
        """The program's release, and the nearest one that is modelled."""
        return choose_release(self.named_release, [self.version])

    @property
    def release(self) -> Release:
        """The release of the cluster, and of the reference that explains the writes."""
        return self.choice.model

    def probe(self, family: Family, limits: Limits) -> None:
        """Start the program once, to learn its version. Raises InvalidInput if that fails."""
        plan = GeneratedPlan(0, 0, family.name, 1)
        [record] = Processes(1).map_unordered(self._start_alone, [plan], limits.check)
        if record.ending.reason != "completed":
            raise InvalidInput(self.subject.command[0], None, record.conceal(record.ending.message))
        self.version = find_version(record)
        self._rollout = choose_rollout(self._make_operator(plan), record)
        self.own_release = identify_release(self._make_operator(plan), record)
        if self.version:
            self.named_release = self.choice.label
        self.is_modelled |= is_modelled(self.release, self.version, self.subject.command)

    def describe_program(self) -> str:
        """Return the name of the program with its version."""
        return f"{Path(self.subject.command[0]).name} {self.version or '(unknown version)'}"

    def supports(self, plan: GeneratedPlan) -> bool:
        """Whether the program has the features of a plan's family and of its steps."""
        operator = self._make_operator(plan)
        feature = load_families()[plan.family].feature
        if feature and (self.subject.command == (REFERENCE,) or (operator.minor or inf) < FEATURES_SINCE[feature]):
            return False
        return _has_features(operator, *operator.steps)

    def prepare(self, name: str) -> None:
        """Apply the setups of a family and build its strategies, so that workers that are forked later need not."""
        family = load_families()[name]
        for nodes in family.nodes:
            self._get_cluster(GeneratedPlan(0, 0, name, nodes))
        for move in family.moves:
            draw(build_strategy(family, move), make_entropy(0))

    def run(self, plan: GeneratedPlan, patience_s: float) -> Run:
        """Run a plan. If it has no steps yet, they are drawn on the way."""
        family = load_families()[plan.family]
        operator = self._make_operator(plan)
        test = OperatorTest(plan.faults, "forward", plan.seed, patience_s, timer_s=get_batching_s(family.replaces))
        test = self._rollout.apply(test)
        harness = self._load(operator, plan)
        is_cut_short = False
        if plan.moves:
            record = harness.run(test, _StepMonitor())
        else:
            chooser = MoveChooser(family, plan.seed, STEPS, partial(_has_features, operator))
            record = harness.run(test, _StepMonitor(), choose=chooser.choose_step)
            plan = plan._replace(moves=tuple(chooser.moves))
            operator = self._make_operator(plan)
            is_cut_short = bool(record.rule_findings) and len(plan.moves) < STEPS
        is_cut_short |= record.ending.reason not in ("completed", "step-rejected")
        if record.ending.reason == "invariant":
            problem = f"{record.title} writes {record.writes[-1].key} more than {REWRITES_MAX} times in one step"
            record = record._replace(ending=Ending("no-convergence", record.ending.step, problem))
        record = add_refinement(record, harness.objects, operator.replaces)
        differences: list[str] = []
        if not self.is_modelled:
            # Another release differs in most plans, and each search for an explanation that fails takes seconds.
            record = record._replace(unchecked_rules={**record.unchecked_rules, EXPLAINED: NOT_MODELLED})
        elif has_reference(operator):
            is_accepted = partial(Keys(self._accepted, plan.family).accepts, faults=list_triggered_faults(record), moment="")
            record, differences = explain_record(
                record, self.release, self.subject.custom, self.subject.command, is_modelled=True, is_accepted=is_accepted
            )
        findings = check_record(operator, harness.objects, record)
        return Run(plan, operator, harness.objects, record._replace(journal=()), findings, differences, is_cut_short)

    def close(self) -> None:
        """Remove the files of the harness. A worker leaves that to the harness's watchdog."""
        if self._harness:
            self._harness.close()

    def _start_alone(self, plan: GeneratedPlan) -> Record:
        return self._load(self._make_operator(plan), plan).run(OperatorTest(), _StepMonitor())._replace(journal=())

    def _make_operator(self, plan: GeneratedPlan) -> Operator:
        written = parse_plan(plan.write_document(), str(plan))._replace(release=self.named_release)
        if self.subject.command == (REFERENCE,):
            operator = written.make_operator(make_reference_command(written.replaces, release=self.release))
            operator = operator._replace(older=self._older)
        else:
            operator = make_operator(written, self.subject, self._older)
        return operator._replace(steps=operator.steps[: len(plan.moves)], needs=load_families()[plan.family].needs)

    def _get_cluster(self, plan: GeneratedPlan) -> Prepared:
        key = load_families()[plan.family].setup, plan.nodes
        if key not in self._clusters:
            self._clusters[key] = prepare(self._make_operator(plan)._replace(needs=None))
        return self._clusters[key]

    def _load(self, operator: Operator, plan: GeneratedPlan) -> Harness:
        if self._harness:
            self._harness.load(operator, self._get_cluster(plan))
        else:
            become_worker()
            self._harness = Harness(operator, self._get_cluster(plan))
        return self._harness


def _has_features(operator: Operator, *steps: Step) -> bool:
    try:
        require_features(operator._replace(steps=steps))
    except Unsupported:
        return False
    return True


class _StepMonitor:
    """Ends each step as soon as the component is silent and the rules are met, and ends a test in a hot loop."""

    def __init__(self) -> None:
        self._counts = Counter[tuple[int, Key]]()

    def violated(self, objects: Mapping[Key, Object], write: RecordedWrite) -> Sequence[str]:  # noqa: ARG002
        self._counts[write.step, write.key] += 1
        return [CONVERGES] if write.replica and self._counts[write.step, write.key] > REWRITES_MAX else []

    def assess(self, step: int, state: State) -> Assessment:  # noqa: ARG002
        return Assessment.EXPECTED
