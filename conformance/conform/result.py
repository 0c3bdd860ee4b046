"""The entry point of `kubeproof conform` for a controller manager or scheduler: runs one plan and builds its result.

The campaign (campaign.py) and the base of the result are those of `kubeproof operator`. This module adds the differences from
the reference, and a table of outcomes for each kind of fault. A property with a known hazard is never reported as holding, since
Kubernetes does not guarantee it.
"""

import os
from collections.abc import Collection, Iterable
from contextlib import suppress
from dataclasses import replace

from kubeproof.conformance.conform.campaign import ComponentCampaign, ComponentUnderTest, list_hazard_conditions
from kubeproof.conformance.conform.components import Component, find_shipped, find_version
from kubeproof.conformance.conform.forbidding import demand_hazard
from kubeproof.conformance.conform.scripts import make_script_plan
from kubeproof.conformance.conform.versions import Unsupported
from kubeproof.conformance.operators.ledger import DECIDED, Entry
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.plan import Plan, read_plan
from kubeproof.conformance.operators.result import run_campaign
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.demands import Demand
from kubeproof.conformance.run.results.details.campaign import (
    ComponentDetails,
    FaultRow,
    ReferenceDifference,
)
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.names import require_known, suggest_similar
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import format_count

KIND = "conform"


def check_component(name: str, subject: ComponentUnderTest, options: Options, limits: Limits) -> Result:
    """Run the campaign of a plan, which is a file or the name of one that ships. Raises InvalidInput."""
    options.require_valid()
    try:
        campaign = ComponentCampaign(name, _read(name, subject.component), subject, options, limits)
        result = run_campaign(campaign, KIND)
    except Unsupported as problem:
        return report_gap(name, KIND, Gap(GapKind.UNREAD, str(problem)))
    details = ComponentDetails(
        component=subject.component.name,
        version=find_version(campaign.probe) if campaign.probe else None,
        differences=_list_differences(campaign),
        table=_tabulate(campaign),
    )
    details |= result.details
    if campaign.probe and campaign.probe.fixed_ports:
        details.fixed_ports = [*campaign.probe.fixed_ports]
    choice = choose_release(campaign.operator.named_release, [details.version or None])
    details.release = choice.model.value
    return choice.mark(replace(result, subject=name, details=details))


def demand_hazards(names: Collection[str], plans: Iterable[str], component: Component) -> list[Demand]:
    """Return the demands of `--forbid`. Raises InvalidInput unless each name is a hazard of some plan."""
    known: dict[str, list[str]] = {}
    for name in plans:
        with suppress(InvalidInput):  # A plan that cannot be read gets a result of its own.
            known = list_hazard_conditions(_read(name, component), component) | known
    require_known("--forbid", names, known)
    return [demand_hazard(name, known[name]) for name in names]


def _read(name: str, component: Component) -> Plan:
    shipped = component.find_plans()
    if name in find_shipped() and not os.path.isfile(name):
        plan = read_plan(str(find_shipped()[name]))
    elif name == "-" or os.path.exists(name):
        plan = read_plan(name)
    elif scripted := make_script_plan(name, component):
        plan = scripted
    else:
        raise InvalidInput(
            name, None, f"expected the file of a plan, or one of {', '.join(shipped)}{suggest_similar(name, shipped)}"
        )
    for replaced in plan.replaces:
        if not component.can_replace(replaced):
            raise InvalidInput(plan.file, None, f"replaces: {replaced} is no part of {component.executable}")
    return plan._replace(replaces=plan.replaces or (component.executable,))


def _get_hazards(entry: Entry) -> list[str]:
    return [*entry.passed.hazards] if entry.passed else []


def _list_differences(campaign: ComponentCampaign) -> list[ReferenceDifference]:
    """Return each difference from the reference with its tests: first those that change a verdict."""
    tests: dict[str, list[str]] = {}
    decisive: set[str] = set()
    for case in campaign.ledger.entries:
        if comparison := campaign.comparisons.get(case):
            for text in comparison.differences:
                tests.setdefault(text, []).append(str(case))
            if comparison.agrees is False:
                decisive.add(comparison.differences[0])
    return [describe_difference(text, tests[text]) for text in sorted(tests, key=lambda text: text not in decisive)]


def describe_difference(sentence: str, tests: list[str]) -> ReferenceDifference:
    """Return a difference from the reference with the tests that show it."""
    return ReferenceDifference(f"{sentence} ({format_count(len(tests), 'test')}, such as the test `{tests[0]}`)", tests)


def _tabulate(campaign: ComponentCampaign) -> list[FaultRow]:
    """Return a row for each kind of fault."""
    rows: dict[str, FaultRow] = {}
    for entry in campaign.ledger.list_with_status(*DECIDED):
        row = rows.setdefault(entry.case.kinds, FaultRow(entry.case.kinds))
        row.tests += 1
        if entry.failure or (entry.passed and entry.passed.keys):
            row.failed += 1
        elif _get_hazards(entry):
            row.hazards += 1
        else:
            row.hold += 1
        comparison = campaign.comparisons.get(entry.case)
        if comparison and comparison.agrees is not None:
            row.compared += 1
            if comparison.agrees:
                row.agree += 1
    return [*rows.values()]
