"""The moves of a pod in the search of an invariant: each write that its kubelet, the scheduler or a controller makes to it.

`running` takes a pod from its binding to its readiness, and from its deletion to its removal, in one move each. An invariant may
read the states in between, such as a deleted pod that is still ready, or one that has failed. These moves add them, as far as
`World.course` asks for them. They change only the marks of a pod (`model/world/pod_statuses.py`), or call `running`.
"""

from collections.abc import Iterator

from kubeproof.conformance.manifests.model.cluster.needs import NO_NEEDS
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    COMPLETED,
    DEAD,
    NO_POD,
    PENDING,
    PHASE,
    PREEMPTED,
    READY,
    STARTING,
    TERMINATING,
    UNREACHABLE,
    UNREADY,
    Move,
    PodChange,
    State,
    change_phase,
)
from kubeproof.conformance.manifests.model.steps.placing import SCHEDULER, compute_outlook
from kubeproof.conformance.manifests.model.steps.running import KUBELET, find_kubelet_move, find_taint_move
from kubeproof.conformance.manifests.model.world.exit_codes import list_other_exits
from kubeproof.conformance.manifests.model.world.pod_statuses import (
    ACCEPTED,
    FAILED,
    INITIALIZED,
    SUCCEEDED,
    list_probed,
    list_sidecars,
)
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Verb

REPORTS = {ACCEPTED: "its containers wait", INITIALIZED: "it has its address"}
NO_PROGRESS = {"reports": 0, "unready_container": ""}
"""Resets the marks that tell how far a pod has come within its phase."""
NODE_CONTROLLER = "node-controller"
BY_TAINT = "DeletionByTaintManager"
TAINT_EVICTION = "taint-eviction-controller"


class FollowedPod:
    """One pod in one state, with the moves that each component can make for it."""

    def __init__(self, world: World, state: State, slot: int, pod: int) -> None:
        self._world = world
        self._course = world.course
        self._state = state
        self._slot = slot
        self._pod = pod
        self._phase = pod & PHASE
        self._template = world.templates.get(pod)
        self._marks = self._template.marks

    def find_unschedulable_move(self) -> Move | None:
        """Return the move in which the scheduler reports that the pod fits nowhere."""
        if not self._course.has_unschedulable or self._phase != PENDING or self._marks.is_unschedulable:
            return None
        outlook = compute_outlook(self._world, self._state, self._slot, self._pod)[0]
        obstacles = self._world.templates.get_obstacles(self._state, self._pod)
        if outlook.bindings and not obstacles.scheduling:
            return None
        return self._report(SCHEDULER, "unschedulable", is_unschedulable=True)

    def generate_kubelet_moves(self, *, may_be_misplaced: bool = False) -> Iterator[Move]:
        """Yield the next steps of a pod that is bound or deleted."""
        if self._is_deleted:
            yield from self._generate_removal()
            is_bound = self._marks.shown >= STARTING
            if is_bound and self._has_kubelet and not self._marks.ending:
                yield from self._generate_shutdown()
                yield from self._generate_start_after_deletion()
        elif self._phase != COMPLETED and self._has_kubelet:
            yield from self._generate_progress(may_be_misplaced=may_be_misplaced)

    def generate_node_controller_moves(self) -> Iterator[Move]:
        """Yield the moves that mark a pod on an unreachable node as not ready, or that delete it because of a taint."""
        if self._shows_ready and self._world.hosts.get_phase(self._state, self._slot) == UNREACHABLE:
            yield self._mark_lost()
        awaits_taint = any(node == self._slot and effect == "NoExecute" for node, _, effect in self._state.late_taints)
        if awaits_taint:
            return
        deletion = find_taint_move(self._world, self._state, self._slot, self._pod)
        if deletion is None:
            return
        if self._course.has_disruptions and not self._marks.disruption and self._phase != COMPLETED:
            yield self._report(TAINT_EVICTION, "DisruptionTarget", disruption=BY_TAINT)
        else:
            yield deletion

    @property
    def _is_deleted(self) -> bool:
        return self._phase in (TERMINATING, PREEMPTED)

    @property
    def _is_of_job(self) -> bool:
        return self._template.workload in self._world.stored.jobs

    @property
    def _has_kubelet(self) -> bool:
        return self._world.hosts.get_phase(self._state, self._slot) < DEAD

    @property
    def _shows_ready(self) -> bool:
        shown = self._marks.shown if self._is_deleted else self._phase
        return shown in (READY, AVAILABLE)

    @property
    def _becomes_ready(self) -> bool:
        """Whether its probes pass by themselves. `probing` has the moves of pods that wait for others."""
        return self._template.final >= AVAILABLE and self._template.needs == NO_NEEDS

    @property
    def _ready_phase(self) -> int:
        return READY if self._template.waits_to_be_available else AVAILABLE

    def _generate_progress(self, *, may_be_misplaced: bool) -> Iterator[Move]:
        """Yield the moves in which the pod comes closer to being available or complete."""
        move = find_kubelet_move(self._world, self._state, self._slot, self._pod, may_be_misplaced=may_be_misplaced)
        if move:
            yield from self._refine(move)
        elif self._phase == UNREADY and self._becomes_ready:
            yield self._advance("ready", self._ready_phase)
            yield from self._generate_partial_readiness()
        # No invariant observes the installation, so there only the reports of a pod that cannot start matter.
        if self._phase == STARTING and (self._state.is_installed or not move):
            yield from self._generate_startup_reports()

    def _refine(self, move: Move) -> Iterator[Move]:
        """Yield a move of `running`, and the moves to the phases that it skips."""
        change = move.changes[0]
        assert isinstance(change, PodChange)
        assert change.verb
        if change.verb == "reject_pod":
            yield move
            return
        if self._is_of_job and self._phase == STARTING:
            yield self._advance("ready", self._ready_phase)
        if change.verb == "complete" and not self._is_of_job:
            yield move  # The pod of a hook leaves its node. That of a Job stays, where a drain or a failure can meet it.
        else:
            yield self._advance(change.verb, change.after & PHASE)
        if self._phase == STARTING and self._becomes_ready and self._is_probing_observed():
            yield self._advance("start", UNREADY)

    def _is_probing_observed(self) -> bool:
        """Whether an invariant can observe that the pod runs before it is ready. Without a probe or a gate, it never does."""
        if not (self._course.has_phases and self._world.is_stepwise(self._state)):
            return False
        spec = self._template.pod["spec"]
        return bool(spec.get("readinessGates") or list_probed(spec))

    def _generate_partial_readiness(self) -> Iterator[Move]:
        """Yield the reports in which a single container has yet to pass its probe."""
        if not self._course.has_containers or self._marks.unready_container:
            return
        spec = self._template.pod["spec"]
        if len(spec["containers"]) > 1 or list_sidecars(spec):
            for name in list_probed(spec):
                yield self._report(KUBELET, f"all its containers but {name} are ready", unready_container=name)

    def _generate_startup_reports(self) -> Iterator[Move]:
        """Yield the remaining reports of a pod that does not run yet. A kubelet may skip any of them."""
        if self._course.has_reports:
            for number, detail in REPORTS.items():
                if number > self._marks.reports:
                    yield self._report(KUBELET, detail, reports=number)

    def _list_endings(self) -> tuple[str, ...]:
        """Return the terminal phases of a deleted pod that the search tells apart."""
        if self._is_of_job or self._course.has_phases:
            return FAILED, SUCCEEDED
        if self._course.has_endings:
            return (FAILED,)
        return ()

    def _generate_removal(self) -> Iterator[Move]:
        """Yield the last moves of a deleted pod, once it has stopped or has no grace period."""
        marks = self._marks
        has_stopped = self._has_kubelet and (marks.ending or not self._list_endings())
        if not (has_stopped or marks.is_expired):
            return
        has_finalizer = self._is_of_job and not marks.is_released
        if not has_finalizer:
            yield self._make_move(KUBELET, "terminated", NO_POD)
        if self._course.has_expiry and not marks.is_expired:
            yield self._make_move(KUBELET, "update", self._mark(is_expired=True), "its grace period is 0")

    def _generate_shutdown(self) -> Iterator[Move]:
        """Yield the reports in which a deleted pod reaches a terminal phase, or stops being ready."""
        for ending in self._list_endings():
            yield self._show(TERMINATING, f"phase {ending}", ending=ending)
        if self._is_of_job and self._course.has_exit_codes:
            yield from self._generate_other_exits()
        if self._shows_ready:
            yield self._show(TERMINATING, "not ready")

    def _generate_other_exits(self) -> Iterator[Move]:
        """Yield the failures that the pod's Job treats differently from one in which all containers are killed."""
        jobs = self._world.group.workloads[self._template.workload].versions
        is_initialized = self._marks.shown > STARTING or self._marks.reports == INITIALIZED
        for codes in list_other_exits(jobs, self._template.pod["spec"], is_initialized=is_initialized):
            exits = " and ".join(f"container {name} exits with {code}" for name, code in codes)
            yield self._show(TERMINATING, f"phase {FAILED}, {exits}", ending=FAILED, exit_codes=codes)

    def _generate_start_after_deletion(self) -> Iterator[Move]:
        """Yield the reports of a kubelet that starts the pod before it observes the deletion."""
        shown = self._marks.shown
        if shown in (STARTING, UNREADY) and self._template.final >= AVAILABLE and self._course.has_readiness:
            yield self._show(self._ready_phase, "ready")
        if shown == STARTING:
            if self._template.final > STARTING:
                yield self._show(TERMINATING, "phase Running")
            yield from self._generate_startup_reports()

    def _mark_lost(self) -> Move:
        is_lost = self._course.has_reports
        if self._is_deleted:
            return self._report(NODE_CONTROLLER, "not ready", shown=UNREADY, is_lost=is_lost)
        return self._make_move(NODE_CONTROLLER, "report", change_phase(self._mark(is_lost=is_lost), UNREADY), "not ready")

    def _advance(self, verb: Verb, phase: int) -> Move:
        """Return the move that takes a pod which is not deleted to another phase."""
        return self._make_move(KUBELET, verb, change_phase(self._mark(**NO_PROGRESS), phase))

    def _show(self, phase: int, detail: str, **marks: object) -> Move:
        """Return the move after which the status of a deleted pod shows another phase."""
        return self._report(KUBELET, detail, shown=phase, **NO_PROGRESS, **marks)

    def _report(self, actor: str, detail: str, **marks: object) -> Move:
        return self._make_move(actor, "report", self._mark(**marks), detail)

    def _mark(self, **marks: object) -> int:
        return self._world.templates.mark(self._pod, **marks)

    def _make_move(self, actor: str, verb: Verb, after: int, detail: str = "") -> Move:
        change = PodChange(verb, self._slot, self._pod, self._slot, after, detail)
        return Move(actor, (change,), self._world.hosts.apply(self._state, [change]))
