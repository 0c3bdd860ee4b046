"""The demands of a campaign: what its options and its plan name, and which of these its tests have used.

`kubeproof conform` shares them. The options may be meant for several plans, so each command's job registers their demands, and a
campaign only says which it has used.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from kubeproof.conformance.run.decision import Account
from kubeproof.conformance.run.demands import Demand, DemandKind
from kubeproof.conformance.run.place import Place
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items

if TYPE_CHECKING:
    from kubeproof.conformance.operators.harness.inputs import Fault
    from kubeproof.conformance.operators.harness.record import Record
    from kubeproof.conformance.operators.harness.surroundings import Stub
    from kubeproof.conformance.operators.options import Options
    from kubeproof.conformance.operators.plan import Plan

UPGRADE = Demand(
    DemandKind.VALUE,
    "--upgrade-from",
    "--upgrade-from names an older version, but no test has had an upgrade",
    "run such tests, as with --only '^upgrade', or remove the option",
)
PAIRS = Demand(
    DemandKind.BUDGET,
    "--pairs",
    "--pairs or --faults 2 asks for two faults, but no test has had two",
    "select tests whose names have the form 'FIRST + SECOND', or remove the option",
)


def list_campaign_demands(options: Options) -> Iterator[Demand]:
    """Yield the demands of the options that add tests."""
    if options.faults > 1:
        yield PAIRS
    if options.upgrade_from:
        yield UPGRADE


def demand_stub(stub: Stub) -> Demand:
    """Return the demand that the operator connects to a stub. Its command may be confidential, so it is not named."""
    name = f"--stub {stub.text.partition('=')[0]}"
    fix = "correct its name and its port, add a step that makes the operator connect, or remove it"
    return Demand(DemandKind.VALUE, name, f"the operator has never connected to {name}", fix)


def list_used_options(faults: Sequence[Fault]) -> Iterator[Demand]:
    """Yield the demands that a test with these faults has used."""
    if len(faults) > 1:
        yield PAIRS
    if any(fault.kind == "upgrade" for fault in faults):
        yield UPGRADE


def account_for_plan(plan: Plan, samples: Sequence[Record]) -> Account:
    """Return the demands of a plan's keys, and those that its runs without faults have used."""
    objects = [manifest.value for manifest in plan.setup]
    objects += [write.new for record in samples for write in record.writes if write.new]
    account = Account(demands=[*plan.unused])
    pods = [value for value in objects if value["kind"] == "Pod"]
    images = {at(each, "image") for pod in pods for key in ("initContainers", "containers") for each in items(pod, "spec", key)}
    for rule in plan.images:
        problem = f"`images` in the plan has the pattern {rule.pattern}, but no pod has had such an image"
        account.demands.append(Demand(DemandKind.VALUE, f"images: {rule.pattern}", problem))
        if rule.pattern == "*" or any(rule.matches(image) for image in images if isinstance(image, str)):
            account.used.add(account.demands[-1])
    kinds = {value["kind"] for value in objects}
    defined = {at(value, "spec", "names", "kind") for value in objects if value["kind"] == "CustomResourceDefinition"}
    # An invariant about a built-in kind may be a guard against objects that the operator must not create. So may a count.
    for invariant in plan.invariants:
        if invariant.is_about_each and (kind := invariant.kinds[0].name) in defined:
            problem = f"{invariant.name} is about each {kind}, but no such object has existed"
            place = Place("", plan.file, invariant.line)
            account.demands.append(Demand(DemandKind.INVARIANT, invariant.name, problem, "add a step that creates one", place))
            if kind in kinds:
                account.used.add(account.demands[-1])
    return account
