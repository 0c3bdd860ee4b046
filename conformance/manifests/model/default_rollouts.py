"""Tells the rollouts that exceed a PodDisruptionBudget only as far as Kubernetes does by default from those that do worse.

The Deployment controller deletes pods without the eviction API, so no budget limits a rollout. With the default `maxUnavailable`
of 25 %, a budget of one pod is exceeded from eight replicas on, as it is in most clusters. That is an *excess*, which gets a
warning (`explanations/excesses.py`) and is no violation.

The search does not stop there. It requires the pods that such a rollout leaves in place of those that the budget does, so
whatever takes a further pod is still found. There is no excess, and the budget applies as it is written, if:

- one of its workloads rolls out and is no Deployment, or takes more than 25 % of its replicas;
- it is shared, and an autoscaled workload may take a percentage above 25 %, even if this size rounds that down to the default:
  `planning/sizes.py` looks at each workload alone, and so may omit the sizes at which they exceed the budget together;
- the new replicas are too few for the budget;
- the rollout resets the replicas of an autoscaler to a number outside its range, or would keep the budget without that reset;
- one of its pods is being preempted (`properties`).

What a rollout leaves is computed once, for the replicas that it applies. If an autoscaler lowers those at the same time
(`rollout+scale`), the pods that it takes count as a further loss.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from kubeproof.conformance.manifests.model.events import Stage
from kubeproof.conformance.manifests.model.state import Excess, State
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.planning.sizes import count_replaced, count_spare, is_within_default
from kubeproof.conformance.systems.kubernetes.objects.references import Json

UNROUNDED = 100
"""The replicas of which each percentage is a whole number of pods."""


def exceeds_by_default(budget: Json, workloads: Sequence[tuple[Json, int]], others: int = 0) -> bool:
    """Whether rolling out some workloads, each with so many replicas, is an excess of a budget that also has `others` pods."""
    if not all(is_within_default(workload, replicas) for workload, replicas in workloads):
        return False
    taken = sum(count_replaced(workload, replicas) for workload, replicas in workloads)
    return 0 <= count_spare(budget, others + sum(replicas for _, replicas in workloads)) < taken


def find_excesses(world: World, state: State, stage: Stage, budgets: Mapping[int, int]) -> Iterator[Excess]:
    """Yield the excesses of a stage that starts in this state. `budgets` has the healthy pods that each one requires."""
    if not stage.versions or world.inventory.problem.strict:
        return
    ready = [world.templates.get(pod) for pod, _ in world.hosts.list_ready_pods(state)]
    for budget, required in budgets.items():
        members = Counter([template.workload for template in ready if budget in (*template.budgets, *template.former_budgets)])
        if excess := _find_excess(world, state, stage, budget, required, members):
            yield excess


def _find_excess(world: World, state: State, stage: Stage, budget: int, required: int, members: Counter[int]) -> Excess | None:
    """Return the excess of one budget. `members` has the ready pods of each of its workloads."""
    spec = world.group.budgets[budget]["spec"]
    rolling = []
    pods = floor = 0
    is_resized = False
    for number, ready in sorted(members.items()):
        workload = world.group.workloads[number]
        if not workload.count_changes(world.scope.stages):
            pods += ready
            floor += ready
            continue
        if workload.ref.kind != "Deployment" or workload.updated is None:
            return None
        applied, *_ = world.controllers.apply_version(number, state.workloads[number], stage.versions[0])
        old, new = world.controllers.objects[state.workloads[number][0]], world.controllers.objects[applied]
        before, after = old["spec"]["replicas"], new["spec"]["replicas"]
        if workload.limits and before != after:
            least, most = workload.limits
            if not (least <= after <= most and exceeds_by_default(spec, [(new, before)])):
                return None
        taken = 0
        if old["spec"]["template"] != new["spec"]["template"] and not new["spec"].get("paused"):
            if not is_within_default(new, after):
                return None
            if workload.limits and len(members) > 1 and not is_within_default(new, max(after, UNROUNDED)):
                return None
            taken = count_replaced(new, after)
        if taken:
            rolling.append(workload.ref)
        is_resized |= before != after
        pods += after
        floor += min(ready, after - taken)
    if is_resized:
        required = min(required, pods - count_spare(spec, pods))
    return Excess(budget, tuple(rolling), pods, required, floor) if rolling and floor < required <= pods else None
