"""Runs the searches of `kubeproof manifests` for one problem, and returns one `Outcome` per event.

Each starting point (`starts`, `autoscaled`) has a `plan` of `tasks`, which can run in parallel. They run in `rounds` of growing
effort, so that a hard group does not delay the easy ones. `results/conclusions.py` merges their results. A property that remains
undecided is `unknown`.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from functools import partial
from hashlib import sha256
from itertools import count

from kubeproof.conformance.manifests.model.cluster.api import Admissions
from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS, parse_event
from kubeproof.conformance.manifests.model.world.traits import ALL, Reductions
from kubeproof.conformance.manifests.outcomes import Counterexample, Exploration, Outcome
from kubeproof.conformance.manifests.planning.autoscaled import FurtherSizes
from kubeproof.conformance.manifests.planning.plan import Plan
from kubeproof.conformance.manifests.planning.rounds import DEFAULT_ROUNDS, FURTHER_EFFORT, THOROUGH, Rounds
from kubeproof.conformance.manifests.planning.starts import Start, find_starts
from kubeproof.conformance.manifests.planning.tasks import Examiner, Task, abandon
from kubeproof.conformance.manifests.planning.twins import Originals, Twins
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.results.caveats import (
    explain_impossible,
    list_assumptions,
    list_guesses,
    list_not_modelled,
)
from kubeproof.conformance.manifests.results.conclusions import build_outcome, merge_explorations
from kubeproof.conformance.manifests.review.traffic import add_forbidden, note_hazards
from kubeproof.conformance.manifests.review.wiring import add_wiring
from kubeproof.conformance.manifests.search.examination import FIRST_EFFORT, Examination
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import collect_early
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.workers.executor import Executor, InProcess, WorkerLost

Examined = dict[bytes, dict[tuple[Task, int], Examination]]
"""The rounds that have run to their end: by the digest of the problem, and then by the task and its effort."""


@dataclass(frozen=True, slots=True)
class Memory:
    """The work that explorations of similar problems share, such as those of a version and of its fixes."""

    admissions: Admissions = field(default_factory=dict)
    originals: Originals = field(default_factory=dict)


def explore(
    problem: Problem,
    events: Sequence[str] = DEFAULT_EVENTS,
    limits: Limits | None = None,
    *,
    executor: Executor | None = None,
    progress: Callable[[int, int], None] | None = None,
    report: Callable[[Counterexample], None] | None = None,
    before_long: Callable[[], None] = lambda: None,
    only: Collection[Ref] = (),
    reductions: Reductions = ALL,
    effort: int | None = None,
    rounds: Rounds = DEFAULT_ROUNDS,
    examined: Examined | None = None,
    memory: Memory | None = None,
) -> Exploration:
    """Find out what each event can do. A limit that is reached gives the verdict `unknown`.

    Raises InvalidInput, and LimitReached if the objects cannot even be admitted within the limits.

    `progress` is told how many tasks are done, and how many there are. `report` gets the counterexamples of each task as soon as
    that ends, unless other workloads might prevent them. `before_long` is called when searches go beyond their short first round.
    With `only`, just the groups of these workloads are explored. `effort` replaces the default budget of each search. The rounds
    in `examined` are not repeated, and new ones are added to it. So it is with the work in `memory`.
    """
    limits = limits or Limits()
    memory = memory or Memory()
    done = count(1)
    refuted: set[str] = set()

    def observe(examination: Examination, remaining: int) -> None:
        if report and not (examination.is_entangled or examination.crowded):
            for example in examination.counterexamples:
                report(example)
        if progress:
            number = next(done)
            progress(number, number + remaining)

    def run(campaigns: Sequence[_Campaign], budget: int) -> list[Exploration]:
        for units, number in rounds.schedule(budget if effort is None else effort):
            for campaign in campaigns:
                if units > FIRST_EFFORT and campaign.plan.list_open_tasks():
                    before_long()
                for examination, remaining in campaign.advance(units, partial(rounds.admits, number), executor):
                    observe(examination, remaining)
                # Only searches that every machine runs may end others. Longer rounds also decide which further sizes are run.
                if effort is None and number == 0 and not campaign.start.sizes:
                    refuted.update(campaign.plan.list_refuted())
            for campaign in campaigns:
                campaign.plan.skip_refuted(refuted)
        return [campaign.conclude() for campaign in campaigns]

    def run_further(start: Start) -> Exploration:
        budget = FURTHER_EFFORT if start.problem.invariants or problem.sought else FIRST_EFFORT
        return run([_Campaign(start, limits, reductions, examined, memory)], budget)[0]

    first = [_Campaign(start, limits, reductions, examined, memory) for start in find_starts(problem, events, only)]
    with collect_early() if any(each.inventory.is_dump for each in first) else nullcontext():
        explorations = run(first, THOROUGH)
    known = [outcome for part in explorations for outcome in part.outcomes]
    open_sizes: defaultdict[Ref, set[int]] = defaultdict(set)
    scaled = [each for each in first if problem.scales_up and not each.start.is_at_minimum]
    further = [FurtherSizes(each.start, each.inventory, known, open_sizes, limits, run_further) for each in scaled]
    explorations += [sizes.explore() for sizes in further]
    ranges = dict.fromkeys([text for sizes in further for text in sizes.describe_ranges()])
    return replace(merge_explorations(explorations, events), ranges=tuple(ranges))


class _Campaign:
    """The searches from one starting point (see `starts`)."""

    def __init__(self, start: Start, limits: Limits, reductions: Reductions, examined: Examined | None, memory: Memory) -> None:
        self.start = start
        self._examiner = Examiner(start.problem, limits, reductions, memory.admissions)
        cluster = self._examiner.cluster
        self.inventory = cluster.inventory
        self._impossible = {event: explain_impossible(cluster.inventory, parse_event(event)) for event in start.events}
        self._possible = [event for event, reason in self._impossible.items() if not reason]
        self.plan = Plan(cluster, self._possible, start.only, reductions)
        self._twins = Twins(cluster, limits, memory.originals) if reductions.twins else None
        self._examined = {} if examined is None else examined.setdefault(sha256(repr(start.problem).encode()).digest(), {})

    def advance(
        self, units: int, admits: Callable[[str, Sequence[Ref]], bool], executor: Executor | None
    ) -> Iterator[tuple[Examination, int]]:
        """Run a round for the open tasks that it admits. After each new search, yield its result and how many remain."""
        seen: set[Task] = set()
        while tasks := [task for task in self.plan.list_open_tasks() if task not in seen]:
            seen.update(tasks)
            new = []
            for task in tasks:
                if self.plan.has_run(task) and not admits(task.event, self.plan.list_refs(task)):
                    continue
                if known := self._examined.get((task, units)):
                    self.plan.note(task, known)
                else:
                    new.append(task)
            for number, (task, examination) in enumerate(self._examine(new, units, executor), 1):
                self.plan.note(task, examination)
                if not examination.interruption:
                    self._examined[task, units] = examination
                yield examination, len(new) - number

    def _examine(self, tasks: list[Task], units: int, executor: Executor | None) -> Iterator[tuple[Task, Examination]]:
        """Yield the result of each task. Of those that are equal, only the first is searched."""
        if not self._twins:
            yield from self._search(tasks, units, executor)
            return
        leaders, followers = self._twins.split(tasks, units)
        for task, examination in self._search(leaders, units, executor):
            self._twins.note(task, units, examination)
            yield task, examination
        unmatched = []
        for task in followers:
            if followed := self._twins.follow(task, units):
                yield task, followed
            else:
                unmatched.append(task)
        yield from self._search(unmatched, units, executor)

    def _search(self, tasks: Sequence[Task], units: int, executor: Executor | None) -> Iterator[tuple[Task, Examination]]:
        # Most further sizes are counted in less time than workers take to start.
        needs_workers = len(tasks) > 1 and (units > FIRST_EFFORT or not self.start.sizes)
        runner = executor if executor and needs_workers else InProcess()
        remaining = dict.fromkeys(tasks)
        try:
            for task, examination in runner.map_unordered(self._examiner, [(task, units) for task in tasks], lambda: None):
                del remaining[task]
                yield task, examination
        except WorkerLost as lost:
            for task in remaining:
                yield task, abandon(task, lost)

    def conclude(self) -> Exploration:
        """Return what is known of the events of this start."""
        cluster = self._examiner.cluster
        outcomes = [*map(self._conclude_event, self._impossible)]
        return Exploration(
            outcomes=tuple(outcomes),
            assumptions=(*list_assumptions(cluster, [*map(parse_event, self._possible)]), *self.start.assumptions),
            not_modelled=list_not_modelled(self.inventory),
            groups=self.plan.list_groups(),
            notes=note_hazards(self.inventory),
            guesses=list_guesses(cluster, outcomes),
        )

    def _conclude_event(self, event: str) -> Outcome:
        if reason := self._impossible[event]:
            return Outcome(event, gaps=(Gap(GapKind.UNCHECKED, reason, properties=()),))
        outcome = build_outcome(self.plan, event)
        start = self.start
        marked = [replace(example, is_at_minimum=start.is_at_minimum, sizes=start.sizes) for example in outcome.counterexamples]
        return add_forbidden(self.inventory, add_wiring(self.inventory, replace(outcome, counterexamples=tuple(marked))))
