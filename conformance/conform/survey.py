"""Selects the tests of a *survey*: a run of `kubeproof conform` without a plan, which takes all that ship.

All their tests would take too long for that. The plans that were written for failovers keep each crash, error, stale cache and
change of leader. The others mostly find their bugs without a fault, and get a few of each kind. A plan that the user names is
not cut.

A survey also has those generated default plans of `conform cluster` that are about the component. They run only without faults,
and the known bugs of a release count as hazards in them. Each takes up to a minute, since a step ends only when the component
has been silent for as long as it may delay a reaction. So several of them run at a time, except with `--accepted` or `--ray`,
or if the component listens on a fixed port. A run with `--upgrade-from` omits them.
"""

from collections import defaultdict
from collections.abc import Sequence

from kubeproof.conformance.operators.harness.inputs import AT_REQUESTS, EVENTS, OF_LEADERSHIP
from kubeproof.conformance.operators.ledger import Case

FOR_FAILOVERS = frozenset(
    (
        *("budget", "cronjob", "daemonset", "deployment", "garbage-collection", "job", "node-loss", "quota", "replicaset"),
        *("statefulset-rescaling", "statefulset-rollout", "statefulset-scaling", "volumes"),
        *("binding", "preemption", "volume-binding"),
    )
)
WITH_EVENTS = frozenset(("replicaset", "statefulset-lifetime", "binding"))
"""The plans that also get one test of each everyday event, and of each fault that is about the election itself."""
COUNTS = {"hold": 4, "next-step": 2}
"""The tests of a kind of fault, if more than one. These two have shown bugs of releases that need a fault."""


def select_for_survey(plan: str, cases: Sequence[Case]) -> list[Case]:
    """Return the tests of a plan that a survey runs, in their order."""
    selected: set[Case] = set()
    by_kind = defaultdict[str, list[Case]](list)
    for case in cases:
        [fault] = case.faults
        if fault.kind in (*EVENTS, *OF_LEADERSHIP):
            if plan in WITH_EVENTS:
                by_kind[fault.kind].append(case)
        elif fault.is_batch:
            by_kind["batch"].append(case)
        elif fault.kind == "upgrade" or (plan in FOR_FAILOVERS and fault.kind not in AT_REQUESTS):
            selected.add(case)
        else:
            by_kind[fault.kind].append(case)
    for kind, alike in by_kind.items():
        if kind == "hold":
            selected.add(alike[0])  # Its lag lasts for the patience, and that of a test over two steps does not.
        # A fault over two steps hides more from the component, and one during its start the least.
        alike.sort(key=lambda case: (-case.faults[0].span, case.faults[0].step == 0))
        selected.update(alike[: COUNTS.get(kind, 1)])
    return [case for case in cases if case in selected]
