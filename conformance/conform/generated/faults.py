"""Chooses the few faults that a campaign can afford among the hundreds that apply to each generated plan.

Most writes are the same everywhere, such as a count in a status. The code behind a rare write is also the least tested upstream.
So each write gets a *sort*: its controller, verb, resource and changed fields. A fault is *near* the write at which it happens,
or the writes of its steps. Each sort and kind of fault has the same chance, however seldom it occurs.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from random import Random
from typing import NamedTuple

from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.operators.harness.faults.events import list_events
from kubeproof.conformance.operators.harness.faults.faults import is_scheduled, list_single_faults, list_upgrades
from kubeproof.conformance.operators.harness.faults.races import list_races
from kubeproof.conformance.operators.harness.inputs import Fault, Operator
from kubeproof.conformance.operators.harness.record import Record, RecordedWrite

BY_RESOURCE = ("hold", "edit-child", "delete-child")
"""It matters which watch stalls and which child is hit, so these faults count as a kind for each resource."""


class Opportunity(NamedTuple):
    """A fault that applies to a plan, with the sorts of the writes near it."""

    fault: Fault
    sorts: frozenset[str]


def list_opportunities(operator: Operator, record: Record) -> list[Opportunity]:
    """Return the faults and everyday events that are near some write of a run without faults."""
    writes = [(write.point, _classify_write(write)) for write in record.writes if write.point]
    singles = list_single_faults(operator, [record])
    upgrades = list_upgrades(operator, [record]) if operator.older else []
    events = list_events(operator, [record]).distinct
    found = []
    for fault in (*upgrades, *singles, *list_races(operator, [record], singles), *events):
        if fault.kind == "outage" and fault.point and is_scheduled(fault.point):
            continue  # It waits for the next minute.
        sorts = [sort for point, sort in writes if point == fault.point]
        if not sorts:
            sorts = [sort for point, sort in writes if fault.step <= point.step < fault.step + fault.span]
        if sorts and fault.step:
            found.append(Opportunity(fault, frozenset(sorts)))
    return found


def choose_tests(plans: Sequence[tuple[GeneratedPlan, Sequence[Opportunity]]], random: Random) -> Iterator[GeneratedPlan]:
    """Yield the plans with each of their faults. Every sort and kind of fault has a test before any has a second one."""
    frequencies = Counter(sort for _, found in plans for sort in {sort for _, sorts in found for sort in sorts})
    groups = defaultdict(list)
    for plan, opportunities in plans:
        for fault, sorts in opportunities:
            rarest = min(sorted(sorts), key=frequencies.__getitem__)
            groups[rarest, fault.kind, fault.resource if fault.kind in BY_RESOURCE else ""].append((plan, fault))
    waiting = [*groups.values()]
    while waiting:
        random.shuffle(waiting)
        for group in waiting:
            plan, fault = group.pop(random.randrange(len(group)))
            # One further step shows what the component has wrongly remembered.
            last = len(plan.moves) if fault.kind == "upgrade" else fault.step + fault.span
            yield plan._replace(faults=(fault,)).cut_after(last)
        waiting = [group for group in waiting if group]


def _classify_write(write: RecordedWrite) -> str:
    fields = []
    if write.old and write.new:
        for part in ("metadata", "spec"):
            old = write.old.get(part, {})
            new = write.new.get(part, {})
            fields += [key for key in old | new if old.get(key) != new.get(key)]
        before, after = (
            {condition["type"] for condition in value.get("status", {}).get("conditions") or () if condition["status"] == "True"}
            for value in (write.old, write.new)
        )
        fields += before ^ after
    return " ".join((write.controller, write.verb, write.key.resource, *sorted({*fields} - {"managedFields", "resourceVersion"})))
