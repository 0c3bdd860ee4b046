"""Records what programs do in the cases of the corpus, with several control planes side by side.

A batch mostly waits for the clock, so a processor serves several. Each has a worker process. The start of a control plane and its
first step need much processor time, so batches take turns at these.
"""

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from multiprocessing import get_context

from kubeproof.conformance.conform.corpus.batches import make_batches
from kubeproof.conformance.conform.corpus.programs import Programs
from kubeproof.conformance.conform.corpus.real_server import start_real_server
from kubeproof.conformance.conform.corpus.reference_server import start_reference_server
from kubeproof.conformance.conform.corpus.stage import Loss, Stage, Throttled, Unrecorded
from kubeproof.conformance.conform.corpus.traffic import Server, Traffic, list_kinds
from kubeproof.conformance.conform.real_replay.control_plane import require_executables
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.conformance.operators.harness.control_plane.replacement import NODE_LIFECYCLE
from kubeproof.conformance.record.etcd.server import EtcdFailed
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.process.interruption import interrupt_on_signals
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.systems.kubernetes.corpus.case import STEP_S, Case, Recording
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES
from kubeproof.conformance.workers.processes import Processes

__all__ = ["Loss", "Throttled", "Unrecorded", "record_cases"]

REAL_PLANES_PER_PROCESSOR = 4
REFERENCE_PLANES_PER_PROCESSOR = 6
TURN_MAX_S = 300


def record_cases(
    cases: Sequence[Case],
    programs: Programs,
    limits: Limits,
    progress: Callable[[str], None] = show_progress,
    *,
    planes_max: int | None = None,
    step_s: float = STEP_S,
    isolates: bool = False,
) -> Iterator[Recording | Unrecorded]:
    """Yield what has become of each case, batch by batch. Raises InvalidInput, LimitReached and WorkerLost.

    At most `planes_max` control planes run at a time. For `isolates`, see `make_batches`.
    """
    if programs.reference is None:
        require_executables()
    recorder = _Recorder(programs, limits, step_s)
    steps = sum(len(case.steps) for case in cases)

    def check() -> None:
        limits.check()
        progress(f"{recorder.steps.value:,} of {format_count(steps, 'step')} in {format_count(len(cases), 'case')}")

    per_processor = REFERENCE_PLANES_PER_PROCESSOR if programs.reference else REAL_PLANES_PER_PROCESSOR
    workers = Processes(planes_max or per_processor * available_processors())
    for results in workers.map_unordered(recorder.record, make_batches(cases, isolates=isolates), check):
        yield from results


class _Recorder:
    """What the workers inherit. `steps` counts those that all of them have observed."""

    def __init__(self, programs: Programs, limits: Limits, step_s: float) -> None:
        self._programs = programs
        self._limits = limits
        self._step_s = step_s
        context = get_context("fork")
        self._turns = context.Semaphore(max(1, available_processors() // 2))
        self.steps = context.Value("i", 0)

    def record(self, cases: list[Case]) -> list[Recording | Unrecorded]:
        """Run a batch on a new control plane."""
        traffic = Traffic()
        try:
            with interrupt_on_signals(), ExitStack() as stack:
                return self._run(cases, traffic, stack)
        except (Inconclusive, EtcdFailed) as problem:
            loss = Loss.BATCH if traffic.last_watch else Loss.NO_START
            return [Unrecorded(case, str(problem), loss) for case in cases]
        except KeyboardInterrupt:  # The pool has stopped this worker, and its programs have ended.
            sys.exit(1)

    def _run(self, cases: list[Case], traffic: Traffic, stack: ExitStack) -> list[Recording | Unrecorded]:
        components = {component for case in cases for component in FAMILIES[case.family].components}
        commands = [*self._programs.list_commands(components)]
        traffic.mutes_node_lifecycle = self._programs.choose_indexer(components) == NODE_LIFECYCLE
        with self._take_turn():
            server = stack.enter_context(self._start_server(cases, traffic))
            traffic.admit(cases, server.send)
            stage = Stage(server, traffic, commands, self._limits.check, self._count_step, self._step_s)
            stack.callback(stage.stop_components)
            stage.prepare()
            if not stage.follows_minutes:
                stage.begin(0)
        if stage.follows_minutes:  # No other batch shall wait for that minute.
            stage.wait_for_minute()
            stage.begin(0)
        for step in range(max(len(case.steps) for case in cases)):
            stage.begin(step + 1)
        return stage.list_results()

    def _start_server(self, cases: Sequence[Case], traffic: Traffic) -> AbstractContextManager[Server]:
        if self._programs.reference is None:
            return start_real_server(traffic, list_kinds(cases), self._limits)
        families = {FAMILIES[case.family] for case in cases if not self._programs.controller_manager}
        return start_reference_server(traffic, self._programs.reference, families)

    @contextmanager
    def _take_turn(self) -> Iterator[None]:
        has_turn = self._turns.acquire(timeout=TURN_MAX_S)  # A worker that is killed never ends its turn.
        try:
            yield
        finally:
            if has_turn:
                self._turns.release()

    def _count_step(self) -> None:
        with self.steps.get_lock():
            self.steps.value += 1
