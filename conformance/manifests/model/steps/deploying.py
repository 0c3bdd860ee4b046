"""The moves of a deployer, which runs hooks and sync waves in their order, and those of CronJobs.

`inputs/applying/hooks.py` says at which steps each workload is applied. Here they become ranked entries of a state's agenda:

    apply      a workload gets its new version (see `disrupting`)
    create     a workload is installed, or a hook runs
    await      the deployer waits until a workload is rolled out or complete

A group has only the steps of its own workloads, since the others can but delay them. An installation that another event follows
stands for a cluster that has been running, and has no order.

An entry `schedule` runs a CronJob once the event has converged. Its pod then meets the others where they stay.
"""

from collections.abc import Sequence

from kubeproof.conformance.manifests.model.events import INSTALLED, Version
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    COMPLETED,
    DEAD,
    NO_POD,
    NOWHERE,
    PHASE,
    TERMINATING,
    Due,
    Move,
    PodChange,
    State,
)
from kubeproof.conformance.manifests.model.steps.probing import is_follower
from kubeproof.conformance.manifests.model.steps.reconciling import Pods, Reconciling
from kubeproof.conformance.manifests.model.world.templates import get_template_digest
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Write
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import Step

DEPLOYER = "deployer"
SCHEDULE = "schedule"


def plan_installation(world: World) -> tuple[set[int], tuple[Due, ...]]:
    """Return the workloads that the first state lacks, and its agenda. It has what the first step creates."""
    workloads = world.group.workloads
    if len(world.scope.stages) > 1 or world.inventory.problem.deployer is None:
        return {number for number, workload in enumerate(workloads) if workload.is_transient}, ()
    steps = [(step, Due("create", number)) for number, workload in enumerate(workloads) for step in workload.order.install]
    ranked = _rank(world, steps, [workload.order.install for workload in workloads])
    absent = {number for number, workload in enumerate(workloads) if workload.is_recurring or workload.order.install}
    absent -= {due.workload for due in ranked if due.rank == 1}
    return absent, (*[due for due in ranked if due.rank > 1], *plan_cron_jobs(world))


def plan_upgrade(world: World, agenda: Sequence[Due], version: Version) -> list[Due]:
    """Return an agenda in which a version is applied in the deployer's order, between its hooks."""
    workloads = world.group.workloads
    unordered = []
    steps = []
    for due in agenda:
        if (due.event, due.version) == ("apply", version) and workloads[due.workload].order.upgrade:
            steps.append((workloads[due.workload].order.upgrade[0], due))
        else:
            unordered.append(due)
    for number, workload in enumerate(workloads):
        if workload.is_recurring:
            steps += [(step, Due("create", number)) for step in workload.order.upgrade]
    return [*unordered, *_rank(world, steps, [workload.order.upgrade for workload in workloads])]


def plan_cron_jobs(world: World) -> list[Due]:
    """Return an entry for each CronJob."""
    if world.inventory.problem.deployer is None:
        return []
    return [Due(SCHEDULE, number) for number, workload in enumerate(world.group.workloads) if workload.ref.kind == "CronJob"]


def _rank(world: World, writes: Sequence[tuple[Step, Due]], steps: Sequence[Sequence[Step]]) -> list[Due]:
    """Return the writes with their ranks, and the waits between them. `steps` are those of each workload, changed or not."""
    entries = [((step, False), due) for step, due in writes]
    for number, workload in enumerate(world.group.workloads):
        for step in steps[number]:
            if workload.order.is_awaited and any(step < later for later, _ in writes):
                entries.append(((step, True), Due("await", number)))
    positions = sorted({position for position, _ in entries})
    return [due._replace(rank=positions.index(position) + 1) for position, due in entries]


def has_turn(state: State, due: Due) -> bool:
    """Whether the release has come to an entry of the agenda."""
    return due.rank <= 1 or not any(0 < other.rank < due.rank for other in state.agenda)


def find_deployer_move(world: World, reconciling: Reconciling, state: State) -> Move | None:
    """Return the deployer's next creation, or the end of its next wait.

    Those of one rank come in a fixed order. That loses nothing, since a new workload's controller may act with any delay, and
    the next rank needs all the waits.
    """
    due = next((due for due in state.agenda if due.event in ("create", "await") and has_turn(state, due)), None)
    if due is None:
        return None
    if due.event == "create":
        return _create(world, state, due, DEPLOYER)
    pods = reconciling.group_by_workload(world.hosts.list_pods(state))[due.workload]
    if reconciling.list_reconciles(state, due.workload, pods):
        return None
    if explain_unfinished_rollout(world, state, due.workload, [entry for entry in pods if entry[0] & PHASE < TERMINATING], ""):
        return None
    return Move(DEPLOYER, (Write("healthy", world.group.workloads[due.workload].ref),), _remove_due(state, due))


def find_cron_move(world: World, state: State) -> Move | None:
    """Return the run of the next CronJob."""
    return next((_create(world, state, due, "cronjob-controller") for due in state.agenda if due.event == SCHEDULE), None)


def _create(world: World, state: State, due: Due, actor: str) -> Move:
    """Return the move that creates a workload. A Job replaces that of an earlier run, with its completed pods."""
    workload = world.group.workloads[due.workload]
    objects = [*state.workloads]
    objects[due.workload] = world.controllers.apply_version(due.workload, (), INSTALLED)
    earlier = [pod for pod in state.waiting if pod & PHASE == COMPLETED and world.templates.get(pod).workload == due.workload]
    changes = [PodChange(None, NOWHERE, pod, NOWHERE, NO_POD) for pod in earlier]
    after = world.hosts.apply(_remove_due(state, due)._replace(workloads=tuple(objects)), changes)
    return Move(actor, (Write("create", workload.ref._replace(kind=workload.versions[0]["kind"])), *changes), after)


def _remove_due(state: State, due: Due) -> State:
    return state._replace(agenda=tuple([other for other in state.agenda if other != due]))


def explain_unfinished_rollout(world: World, state: State, number: int, pods: Pods, rejection: str) -> str:
    """Return how the rollout of a workload has stalled, or "" if it has not."""
    ref = world.group.workloads[number].ref
    if not state.workloads[number]:
        return ""
    if ref.kind == "Job":
        is_complete = not rejection and all(pod & PHASE >= TERMINATING for pod, _ in pods)
        return "" if is_complete else f"the release waits for ever for {ref}"
    spec = world.controllers.objects[state.workloads[number][0]]["spec"]
    strategy = spec.get("updateStrategy", {})
    source = get_template_digest(spec["template"])
    if spec.get("paused") or strategy.get("type") == "OnDelete":
        return ""
    living = [pod for pod, slot in pods if world.hosts.get_phase(state, slot) < DEAD]
    # A follower that is unready only because another pod is leader counts as done.
    done = [
        pod
        for pod, slot in pods
        if pod & PHASE == AVAILABLE or is_follower(world, state, slot, pod)
        if world.hosts.get_phase(state, slot) < DEAD
    ]
    new = sum(world.templates.get(pod).source == source for pod in done)
    # A DaemonSet wants one pod on each node, where a surge may have put two.
    nodes = {slot for _, slot in pods if world.hosts.get_phase(state, slot) < DEAD}
    lacks_pod = bool(rejection) and len(nodes) == len(living)
    replicas = spec.get("replicas", len(nodes) + 1 if lacks_pod else len(nodes))
    wanted = max(0, replicas - (strategy.get("rollingUpdate") or {}).get("partition", 0))
    if new < wanted:
        return f"the rollout of {ref} stops with {new} of {format_count(wanted, 'pod')} new and available"
    return f"the rollout of {ref} stops with {len(living)} pods instead of {replicas}" if len(living) > replicas else ""
