"""The moves of evictions and of the disruption controller in the search of an invariant, or of stale budgets.

An eviction is three writes: the budget allows one disruption less, the pod gets the condition DisruptionTarget, and it is
deleted. The budget's status then stays as it is until its controller writes it, so it may allow an eviction although a rollout
has just deleted another pod.
"""

from collections.abc import Iterator

from kubeproof.conformance.manifests.model.state import COMPLETED, PHASE, TERMINATING, Move, PodChange, State, StoredBudget
from kubeproof.conformance.manifests.model.world.budgets import encode_counters
from kubeproof.conformance.manifests.model.world.pod_statuses import BY_EVICTION
from kubeproof.conformance.manifests.model.world.statuses import describe_change
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Write
from kubeproof.conformance.systems.kubernetes.objects.references import make_ref

DRAIN = "drain"


def generate_budget_moves(world: World, state: State) -> Iterator[Move]:
    """Yield the moves in which the disruption controller brings a stored status up to date."""
    if not state.budgets or state.outage:
        return
    for number, (old, new) in enumerate(zip(state.budgets, world.budgets.compute_stored(state), strict=True)):
        if old != new:
            budgets = (*state.budgets[:number], new, *state.budgets[number + 1 :])
            yield Move("disruption-controller", (_describe_write(world, number, old, new),), state._replace(budgets=budgets))


def find_eviction_move(world: World, state: State, node: int, pod: int) -> Move | None:
    """Return the next write of the eviction of a pod, or None if it is already deleted or its budget rejects that."""
    if TERMINATING <= pod & PHASE < COMPLETED:
        return None
    templates = world.templates
    marks = templates.get(pod).marks
    writes: list[Write] = []
    if pod & PHASE != COMPLETED and not marks.is_evicted:
        rejection, left = world.budgets.evict(templates.unmark(pod), world.budgets.read_statuses(state))
        if rejection:
            return None
        if state.outage:
            state = state._replace(outage=state.outage._replace(budgets=left))
        budgets = [*state.budgets]
        for number, old in enumerate(state.budgets):
            if left[number] != old.status:
                budgets[number] = old._replace(status=left[number], disrupted=old.disrupted + 1)
                writes.append(_describe_write(world, number, old, budgets[number]))
        state = state._replace(budgets=tuple(budgets))
    if writes and world.is_stepwise(state):
        change = PodChange("admit_eviction", node, pod, node, templates.mark(pod, is_evicted=True))
    elif world.course.has_disruptions and not marks.disruption:
        after = templates.mark(pod, is_evicted=True, disruption=BY_EVICTION)
        change = PodChange("report", node, pod, node, after, "DisruptionTarget")
    else:
        change = world.make_deletion("evict", state, node, pod)
    return Move(DRAIN, (*writes, change), world.hosts.apply(state, [change]))


def _describe_write(world: World, number: int, old: StoredBudget, new: StoredBudget) -> Write:
    detail = describe_change(encode_counters(old), encode_counters(new))
    return Write("report", make_ref(world.group.budgets[number]), detail=detail)
