"""The plans that ship, and their hazards."""

import os
from contextlib import ExitStack
from pathlib import Path

import pytest

from kubeproof.conformance.commands.conform.component import job
from kubeproof.conformance.commands.conform.component.options import ComponentOptions
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.conform.campaign import select_hazards
from kubeproof.conformance.conform.components import COMPONENTS, GENERATED, Component
from kubeproof.conformance.conform.scripts import list_scripts
from kubeproof.conformance.conform.survey import FOR_FAILOVERS, select_for_survey
from kubeproof.conformance.operators.campaign import choose_lasting_lags
from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.ledger import Case
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.campaign import ComponentDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import ORACLES
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.conformance.workers.processes import Processes
from kubeproof.impl.control_plane.names import ACCOUNTS
from tests.conformance.conform.reference_runs import run

ROOT = Path(__file__).parents[3]
PLANS = [
    pytest.param(component, path, id=name) for component in COMPONENTS.values() for name, path in component.find_plans().items()
]


@pytest.mark.parametrize(("component", "path"), PLANS)
def test_a_plan_has_a_title_a_goal_and_hazards_of_real_properties(component, path):
    title, following, *_ = path.read_text().splitlines()
    assert title.startswith("# ")
    assert not following.startswith("#")

    plan = read_plan(str(path))
    assert plan.replaces
    assert not plan.hazards, "they would excuse any violation: add them to conform/known_flaws/hazards/shipped.py"
    assert all(map(component.can_replace, plan.replaces))
    assert any(invariant.is_eventual for invariant in plan.invariants)

    properties = {*load_all_rules(), *(oracle.name for oracle in ORACLES), *(invariant.name for invariant in plan.invariants)}
    for name, hazard in select_hazards(plan, component).items():
        assert name in properties
        if hazard.see and not hazard.see.startswith("https://"):
            assert (ROOT / hazard.see).is_file()


def test_each_controller_of_the_reference_is_run_by_a_plan():
    plans = COMPONENTS["controller-manager"].find_plans().values()
    assert {name for path in plans for name in read_plan(str(path)).replaces} >= {*ACCOUNTS, "node-ipam-controller"}


@pytest.mark.parametrize(
    ("plan", "reasons"),
    [
        ("node-filters", ["untolerated taint", "node affinity/selector", "free ports"]),
        ("affinity", ["pod affinity rules", "pod anti-affinity rules"]),
        ("spread", ["topology spread"]),
        ("volume-filters", ["ReadWriteOncePod", "max volume count", "volume zone"]),
    ],
)
def test_the_filters_of_a_plan_reject_a_node(plan, reasons):
    _, record, _ = run(COMPONENTS["scheduler"].find_plans()[plan].read_text())
    statuses = str([write.new["status"] for write in record.writes if write.new and write.key.resource == "pods"])
    assert [reason for reason in reasons if reason not in statuses] == []


def test_a_survey_has_each_kind_of_fault_and_all_failovers_of_their_plans():
    cases = [Case((Fault(kind, step),), "forward") for kind in ("down", "touch") for step in (1, 2)]
    assert [*map(str, select_for_survey("endpoints", cases))] == ["down 1", "touch 1"]
    assert [*map(str, select_for_survey("job", cases))] == ["down 1", "down 2", "touch 1"]
    assert {plan.id for plan in PLANS} >= FOR_FAILOVERS


def test_a_survey_has_a_stalled_watch_that_lasts():
    cases = [Case((Fault("hold", step, resource="pods", span=span),), "forward") for step in range(1, 6) for span in (1, 2)]
    assert choose_lasting_lags(cases).intersection(select_for_survey("endpoints", cases))


def test_the_scripts_without_faults_of_their_own_are_plans():
    names = {name for component in COMPONENTS.values() for name in list_scripts(component)}
    assert len(names) >= 74
    assert "scripted-stale-job" not in names


@pytest.mark.parametrize(("fixed_ports", "processes"), [([], 2), ([8080], 1)])
def test_generated_plans_run_side_by_side_unless_their_ports_would_collide(monkeypatch, fixed_ports, processes):
    def name_process(plan, *_):
        [parent] = Processes(1).map_unordered(lambda _: os.getppid(), [None], lambda: None)
        details = ComponentDetails(component="scheduler", fixed_ports=fixed_ports)
        return Result(subject=plan, kind="conform", verdict=Verdict.UNKNOWN, message=str(parent), details=details)

    monkeypatch.setattr(job, "check_component", name_process)
    monkeypatch.setattr(Component, "find_plans", lambda _: ["written"])
    monkeypatch.setattr(Component, "find_further_plans", lambda _: ["a", "b", "c"])
    jobs = job.make_jobs(ComponentOptions(command=("true",)), Execution(Limits, ExitStack(), jobs=6), "scheduler")
    written, *generated = [each.run(Limits()) for each in jobs if each.subject != "corpus"]
    assert [result.subject for result in generated] == ["a", "b", "c"]
    assert written.message == str(os.getpid())
    assert len({result.message for result in generated} - {written.message}) == processes


def test_each_generated_plan_is_in_the_survey_of_one_component():
    further = [path for component in COMPONENTS.values() for path in component.find_further_plans().values()]
    assert sorted(path for path in further if path.parent == GENERATED) == sorted(GENERATED.glob("*.yaml")) != []
