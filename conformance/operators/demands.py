"""The demands of a campaign: what its options and its plan name, and which of these its tests have used.

`kubeproof conform` shares them. The options may be meant for several plans, so each command's job registers their demands, and a
campaign only says which it has used.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.place import Place
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items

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
    "--pairs asks for two faults, but no test has had two",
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


def collect_images(objects: Iterable[Object | None]) -> frozenset[str]:
    """Return the images of the pods among some objects."""
    pods = [value for value in objects if value and value["kind"] == "Pod"]
    containers = [each for pod in pods for key in ("initContainers", "containers") for each in items(pod, "spec", key)]
    return frozenset(str(at(container, "image")) for container in containers)


def account_for_images(plan: Plan, written: Collection[str], options: Options) -> Account:
    """Return the demands of a plan's `images`, and those that match an image of its setup or of a pod that a test has written."""
    from kubeproof.impl.node.images import name_of  # The help of the command imports this module, and must load no engine.

    images = collect_images(manifest.value for manifest in plan.setup).union(written)
    account = Account()
    for rule in plan.images:
        # A pod may appear only after a fault. So a selection of tests need not use a pattern, unless that looks misspelt.
        if suggest_similar(name_of(rule.pattern), map(name_of, images)) or not (options.only or options.replay):
            problem = f"`images` in the plan has the pattern {rule.pattern}, but no pod has had such an image"
            account.demands.append(Demand(DemandKind.VALUE, f"images: {rule.pattern}", problem))
            if rule.pattern == "*" or any(map(rule.matches, images)):
                account.used.add(account.demands[-1])
    return account


def account_for_plan(plan: Plan, samples: Sequence[Record]) -> Account:
    """Return the demands of a plan's other keys, and those that its runs without faults have used."""
    objects = [manifest.value for manifest in plan.setup]
    objects += [write.new for record in samples for write in record.writes if write.new]
    account = Account(demands=[*plan.unused])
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
