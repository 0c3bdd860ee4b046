"""Shows that no run of a failover reaches a goal from a position, with the searches of `failover --search`.

Find takes the steps that the page offers, so it has none of the reductions that skip steps, and its states multiply with each
kind of fault. That is cheap for a goal that is near, but to exclude one takes all states. The searches here are those of a
workload's smallest size, which decide all built-in properties: one for each group of faults, with the reductions that the model
allows for that group. They yield no path, since their steps are not those of the page.

Each has the settings of a whole run that starts with the path, so the model uses no reduction whose assumptions the path has
broken. If one of them reaches the goal, nothing is shown.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import cast

from msgspec import structs

from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.system import Model, System
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.failover_search.budgets import group_faults, select_faults
from kubeproof.conformance.interactive.search import Proof
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.scenarios.by_hand import STEPS_MAX, UnboundedModel
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import GUARANTEES, HAZARDS
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTAGES
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Move
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.users import DELETIONS, SCALINGS
from kubeproof.conformance.systems.kubernetes.failover_model.wording.narration import FORCE_DELETE
from kubeproof.conformance.systems.kubernetes.model.programs import LAG


def prove_absence(unbounded: UnboundedModel, path: Sequence[Move], first: State, goal: str, sharing: Sharing) -> Proof:
    """Search for a goal from the state at the end of a path, which has the budgets of the search."""
    # A user's invariant may read what a reduction omits, and no reduction provides for the steps that only a person can take.
    if goal not in (*HAZARDS, *GUARANTEES) or any(move.change or move.name == FORCE_DELETE for move in path):
        return None
    page = unbounded.model
    always = tuple([wanted for wanted in (*page.observable, *page.always) if wanted.id == goal])
    recoverable = tuple([wanted for wanted in page.recoverable if wanted.id == goal])
    seen = 0
    for model in _build_models(unbounded, path, first, sharing):
        for_goal = replace(model, always=always, recoverable=recoverable, observable=(), independent=())
        search = WholeExploration(for_goal, Limits(), skips_covered=True)
        try:
            for count in search.run_in_batches():
                yield seen + count
        except Broken, LimitReached:  # Even without limits, a search stops before it fills the memory of its container.
            return None
        seen += len(search.found.states)
    return seen


def _build_models(unbounded: UnboundedModel, path: Sequence[Move], first: State, sharing: Sharing) -> Iterator[Model]:
    """Yield models that start in a state, and that together have all runs within its budgets."""
    page = unbounded.cluster
    assert page is not None
    # The page accepts scalings for a workload that has no size, but its model does not.
    left = first.left if page.bounded.settings.workload.size_field else first.left._replace(scalings=0)
    ahead = structs.replace(unbounded.scenario, size=unbounded.scenario.size | left._asdict())
    groups = group_faults(ahead) if left.faults else [faults.NONE]
    for group in groups[-1:] if left.faults > 1 else groups:  # The last group has the runs with faults of several groups.
        kinds = faults.read_faults(group)
        start = first
        if kinds == (faults.NODE,):  # Alone, this kind has all its faults in the budget of outages, as it may on the page.
            outages = left.outages + (left.faults if page.bounded.settings.has_node_faults else 0)
            start = structs.replace(first, left=left._replace(faults=0, outages=outages))
        with sharing.activate():
            model = _include_path(ahead, kinds, path).model()
            cluster = cast(Cluster, model.system)
            further = faults.Faults(cluster.steps, kinds, page.names.masters, page.names.etcd, cluster.plane)
        yield replace(model, system=cast(System, cluster.resume(start, further)))


def _include_path(ahead: Scenario, kinds: Sequence[str], path: Sequence[Move]) -> Scenario:
    """Return a scenario that allows a path, and then these kinds of fault. As on the page, a cache can lag without a limit."""
    # A node that was lost counts as an outage, since its kind would let each further fault be another one.
    earlier = [move for move in path if move.fault and move.fault != faults.NODE]
    spent = Counter(
        faults=sum(move.loss.faults if move.loss else 1 for move in earlier),
        delays=sum(move.begun is not None for move in path),
        outages=sum(move.fault == faults.NODE for move in path),
    )
    spent.update(move.costs for move in path if move.costs in (DELETIONS, SCALINGS))
    size = ahead.size | {name: ahead.size[name] + count for name, count in spent.items()} | {LAG: STEPS_MAX}
    given = ahead.given and ahead.given | {"is_reduced": False}  # The reductions for larger sizes cannot decide `bound_once`.
    whole_run = structs.replace(ahead, size=size, given=given, options=ahead.options | {"prefers_informers": False})
    # Without any kind, the model would not use the shortcuts for lost nodes.
    without_faults = faults.NODE if size[OUTAGES] else faults.NONE
    return select_faults(whole_run, ",".join([*kinds, *{str(move.fault) for move in earlier}]) or without_faults)
