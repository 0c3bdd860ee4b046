"""The coordinator of a breadth-first search whose states are spread over several processes or machines.

Each state belongs to the worker that its fingerprint (a 64-bit hash) selects. Level by level, all workers expand their states,
and send the successors in batches to their owners (partition.py). Only this process runs the model's Python code: it computes
the local steps that workers lack, checks the invariants, and sums up the statistics. No worker has the whole graph, so liveness
cannot be checked.
"""

from collections.abc import Callable
from functools import partial

import numpy as np

from kubeproof.conformance.explore.compiled.tables import Numbers
from kubeproof.conformance.explore.distributed.partition import Expanded, Partition, strip_model
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.learner import Learner
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.workers.team import Gather, Team


class DistributedExploration(Exploration):
    """An exploration by `size` workers. `processes` is the number of local processes that compute steps.

    Raises WorkerLost if a worker is lost, since no other one has a copy of its states.
    """

    def __init__(
        self,
        model: Model,
        limits: Limits,
        gather: Gather,
        size: int,
        *,
        processes: int = 1,
        progress: Callable[[Exploration], object] | None = None,
    ) -> None:
        if model.recoverable or model.eventually:
            raise ValueError("recoverable and eventually are checked only with all states on one machine")
        super().__init__(model, limits, progress=progress)
        self._learner = Learner(model, self.steps, processes)
        self._gather = gather
        self._size = size
        self._version = 0
        self._counts: tuple[Numbers, Numbers] = self._sum_totals(), np.zeros(1, np.int64)

    def search(self) -> None:
        """Visit every state, as `Exploration.search`."""
        make = partial(Partition, workers=self._size, model=strip_model(self.model), world=self._world, limits=self._limits)
        self._add_initial_state()
        self._advance_level()
        team = self._gather(make)
        try:
            [first] = self._frontier.split_level()
            steps = team.share(self.steps.get_table())
            for member in range(team.size):
                team.call(member, "adopt", self._version, steps, first.unpack_rows())
            with self._learner:
                while self._expand_everywhere(team):
                    self._advance_level()
        finally:
            team.end()
        self._raise_broken()

    def _expand_everywhere(self, team: Team) -> bool:
        """Expand all states of the level. Returns whether new ones were found."""
        members = range(team.size)
        self.statistics.levels.append(0)
        for member in members:
            team.call(member, "turn")
        received = []
        busy = [*members]
        steps = None
        is_current = False
        while busy:
            if not is_current:
                self._version += 1
                steps = team.share(self.steps.get_table())
                is_current = True
            calls = {
                member: team.call(member, "expand", self._version, steps, self._properties.sizes, results=1 + team.size)
                for member in busy
            }
            for owner in members:
                received += team.call(owner, "receive", *[batches[owner] for _, *batches in calls.values()])
            expanded: list[Expanded] = team.fetch([report for report, *_ in calls.values()], self._limits.check)
            is_current = not self._process_reports(expanded)
            busy = [member for member, result in zip(busy, expanded, strict=True) if not result.is_done]
        found = sum(team.fetch(received, self._limits.check))
        self._collect_statistics(team)
        if not found:
            self.statistics.levels.pop()
            return False
        self.statistics.levels[-1] = found
        self.statistics.distinct += found
        self.statistics.depth += 1
        return True

    def _process_reports(self, expanded: list[Expanded]) -> bool:
        """Check the invariants on what the workers have found, and compute missing steps. Returns whether any was missing."""
        for report in expanded:
            if report.endless:
                raise self.steps.make_chain_error(report.endless)
            for batch in report.questions:
                self._properties.note(batch)
        missing = [pair for report in expanded for pair in report.missing]
        self._learner.learn(missing)
        return bool(missing)

    def _collect_statistics(self, team: Team) -> None:
        references = [reference for member in range(team.size) for reference in team.call(member, "counts", results=2)]
        counts = team.fetch(references, self._limits.check)
        taken = np.zeros(max(map(len, counts[1::2])), np.int64)
        for worker_counts in counts[1::2]:
            taken[: len(worker_counts)] += worker_counts
        self._counts = np.sum(counts[::2], axis=0), taken
        self._note_totals(self._counts[0])

    def _sum_step_counts(self) -> Numbers:
        return self._counts[1]
