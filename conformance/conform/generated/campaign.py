"""Distributes the work of `kubeproof conform --generate` among workers: the plans, then tests with faults, and the shrinking.

One bug fails many plans. Failures form a `Group` if they violate the same property after the same move of the same family, and
the first confirmed one of a group is shrunk while the other plans go on.

A plan has up to ten steps, each of which is a change that the API server accepts. It omits fields that the release lacks, and
it ends at its first violation. If that has an excuse, the plan is drawn anew. The seed decides the steps, but a real component
breaks ties at random, so two runs with one seed can differ.

There is one test with a fault for every three plans, so 300 plans are followed by 100 such tests. Each repeats a plan that has
passed.
"""

import re
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain, islice
from random import Random
from typing import NamedTuple

from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.generated.faults import choose_tests
from kubeproof.conformance.conform.generated.grammar import Family, load_families
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.conform.generated.runner import Runner
from kubeproof.conformance.conform.generated.trial import DRAWS, Investigator, Suspicion, Trial, measure_processor_s
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.campaign import TESTS_PER_PROCESSOR_MAX
from kubeproof.conformance.operators.ledger import NO_FAULT
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.results.findings import Excuse
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.workers.processes import Processes

PLANS_PER_FAULT = 3
"""Most bugs of releases need no fault, so there is one test with a fault for so many plans."""
GROUPS_MAX = 3
"""Further failures of one property in one family join its last group, since shrinking costs as much as dozens of plans."""


class Generation(NamedTuple):
    """The options of generated plans. Without `families`, all of the component take part. `baseline` is a command."""

    plans: int
    seed: int = 0
    baseline: tuple[str, ...] = ()
    families: tuple[str, ...] = ()


class Symptom(NamedTuple):
    """What the failures of up to GROUPS_MAX groups share. The last move, or the kind of the fault, tells these apart."""

    family: str
    property: str
    forbidden: Excuse[Scene] | None
    has_fault: bool


@dataclass
class Group:
    """Failures that probably have one cause. The first has come after so much processor time."""

    simplest: Suspicion
    found_after_s: float
    plans: list[GeneratedPlan] = field(default_factory=list)


class GeneratedCampaign:
    """Runs the tests of one generation. What it has found is in its attributes, also after a limit has ended it."""

    def __init__(self, subject: ComponentUnderTest, generation: Generation, options: Options, limits: Limits) -> None:
        self.subject = subject
        self.generation = generation
        self.options = options
        self.runner = Runner(subject, options)
        self.baseline = None
        if generation.baseline:
            self.baseline = Runner(subject._replace(command=generation.baseline), options)
        self.trials: list[Trial] = []
        self.groups: dict[tuple[Symptom, str], Group] = {}
        self.unsupported: list[Family] = []
        self.started: list[str] = []
        """The names of the tests so far. A user may ask for millions of plans, and leave the end to a limit."""
        self.missing_faults = 0
        """The number of tests whose faults were not reached, nor those of the tests that have replaced them."""
        self.runs = 0
        self.processor_s = 0.0
        self._limits = limits
        self._investigator = Investigator(self.runner, self.baseline, options.patience_s)
        self._unshrunk: deque[Suspicion] = deque()
        self._shrinking: dict[str, Group] = {}

    def run(self) -> None:
        """Run all tests. Raises InvalidInput if a program does not start, LimitReached and WorkerLost."""
        started_s = measure_processor_s()
        plans = self._prepare_plans()
        self.processor_s += measure_processor_s() - started_s
        self._run_tests(plans)
        self._run_faults()
        while self._unshrunk:
            self._run_tests(())

    def add_trial(self, trial: Trial) -> None:
        """Keep what a worker has returned."""
        self.runs += trial.runs
        self.processor_s += trial.processor_s
        if trial.is_shrunk:
            assert trial.suspicion
            self._shrinking.pop(repr(trial.plan)).simplest = trial.suspicion
        else:
            self.trials.append(trial)
            if trial.suspicion:
                self._add_to_group(trial.suspicion)

    def _prepare_plans(self) -> Iterator[GeneratedPlan]:
        """Prepare the clusters before the workers are forked, and return the plans, which have no steps yet."""
        families = list_families(self.subject, self.generation.families)
        simplest = next(family for family in (*families, *list_families(self.subject)) if not family.feature)
        self.runner.probe(simplest, self._limits)
        if self.baseline:
            self.baseline.probe(simplest, self._limits)
            # The two are compared with the same reference, so that a write that both send is unexplained in both.
            self.baseline.named_release = self.runner.release
            self.baseline.is_modelled = self.runner.is_modelled
        self.unsupported = [family for family in families if not self.runner.supports(self._make_plan(0, family))]
        families = [family for family in families if family not in self.unsupported]
        numbers: Sequence[int] = range(1, self.generation.plans + 1)
        if self.options.replay not in (None, NO_FAULT):
            numbers = [_parse_number(self.options.replay or "", numbers)]
        if not families:
            return iter(())
        # Each family has a plan before any has its second one.
        rounds = range(max(family.weight for family in families))
        turns = [family for turn in rounds for family in families if turn < family.weight]
        for name in {turns[(number - 1) % len(turns)].name for number in numbers[: len(turns)]}:
            self._limits.check()
            self.runner.prepare(name)
        if "(" in (replay := self.options.replay or ""):
            plan = self._make_plan(numbers[0], turns[(numbers[0] - 1) % len(turns)])
            if not replay.startswith(str(plan)):
                raise InvalidInput("--replay", None, f"expected `{plan}` with these families, got {replay!r}")
        return (self._make_plan(number, turns[(number - 1) % len(turns)]) for number in numbers)

    def _make_plan(self, number: int, family: Family) -> GeneratedPlan:
        random = Random(f"{self.generation.seed} {number}")
        return GeneratedPlan(number, random.getrandbits(48), family.name, random.choice(family.nodes))

    def _run_faults(self) -> None:
        """Run the tests with faults. A test that does not reach its fault is replaced by the next one."""
        tests, count = self._choose_faults()
        for draw in range(DRAWS):
            start = len(self.trials)
            self._run_tests(islice(tests, count))
            if not draw:  # There may be fewer tests than were asked for, but each that has run needs to be made up for.
                count = len(self.trials) - start
            count -= sum(trial.is_reached for trial in self.trials[start:])
            if count <= 0:
                return
        self.missing_faults = count

    def _choose_faults(self) -> tuple[Iterator[GeneratedPlan], int]:
        """Return the possible tests with faults, and how many to run. With `--only`, there are as many as plans."""
        trials = sorted(self.trials, key=lambda trial: trial.plan.number)
        tests = choose_tests([(trial.plan, trial.opportunities) for trial in trials], Random(self.generation.seed))
        if replay := self.options.replay:
            chosen = [test for test in tests if str(test) == replay]
            if ": " in replay and not chosen:
                raise InvalidInput("--replay", None, f"no such fault applies to this run of the plan: {replay!r}")
            return iter(chosen), len(chosen)
        if only := self.options.only:
            return (test for test in tests if only.search(str(test.faults[0]))), len(trials)
        others = (test for test in tests if test.faults[0].kind != "upgrade")
        upgrades = [*self._choose_upgrades(trials)]
        return chain(upgrades, others), len(upgrades) + len(trials) // PLANS_PER_FAULT

    def _choose_upgrades(self, trials: Sequence[Trial]) -> Iterator[GeneratedPlan]:
        """Yield each passed plan with one upgrade. All later steps run, since any may meet what the older version has left."""
        for trial in trials:
            if upgrades := [fault for fault, _ in trial.opportunities if fault.kind == "upgrade"]:
                yield trial.plan._replace(faults=(Random(trial.plan.seed).choice(upgrades),))

    def _run_tests(self, plans: Iterable[GeneratedPlan]) -> None:
        waiting = iter(plans)

        def take_task() -> GeneratedPlan | Suspicion | None:
            if self._unshrunk:
                return self._unshrunk.popleft()
            if plan := next(waiting, None):
                self.started.append(str(plan))
            return plan

        workers = Processes(self.options.jobs or TESTS_PER_PROCESSOR_MAX * available_processors())
        for trial in workers.map_unordered(self._investigator, iter(take_task, None), self._limits.check):
            self.add_trial(trial)
            self._show_progress()

    def _add_to_group(self, suspicion: Suspicion) -> None:
        plan = suspicion.run.plan
        cause = plan.faults[0].kind if plan.faults else "".join(move.name for move in plan.moves[-1:])
        symptom = Symptom(plan.family, suspicion.finding.property, suspicion.finding.excuse, bool(plan.faults))
        causes = [known for other, known in self.groups if other == symptom]
        if cause not in causes and len(causes) >= (1 if symptom.forbidden else GROUPS_MAX):
            cause = causes[-1]
        group = self.groups.setdefault((symptom, cause), Group(suspicion._replace(is_confirmed=False), self.processor_s))
        group.plans.append(plan)
        if suspicion.is_confirmed and not group.simplest.is_confirmed:
            group.simplest = suspicion
            self._shrinking[repr(plan)] = group
            self._unshrunk.append(suspicion)

    def _show_progress(self) -> None:
        if self.options.progress:
            plans = sum(not trial.plan.faults for trial in self.trials)
            parts = [
                f"{plans:,} of {format_count(self.generation.plans, 'plan')}",
                format_count(len(self.trials) - plans, "fault"),
            ]
            if violated := sorted({group.simplest.finding.property for group in self.groups.values()}):
                parts.append(f"violated: {' '.join(violated)}")
            if self._shrinking:
                parts.append(f"shrinking {len(self._shrinking)}")
            self.options.progress(", ".join(parts))


def list_families(subject: ComponentUnderTest, names: Sequence[str] = ()) -> list[Family]:
    """Return the families with these names, or else all of a component. Raises InvalidInput."""
    own = {name: family for name, family in load_families().items() if subject.component.can_replace(family.replaces[0])}
    require_known("--family", names, own)
    return [family for name, family in own.items() if name in names or not names]


def _parse_number(name: str, numbers: Sequence[int]) -> int:
    found = re.fullmatch(r"plan (\d{1,9})( \([\w-]+\)(: .+)?)?", name)
    if not found or int(found[1]) not in numbers:
        raise InvalidInput("--replay", None, f"expected `{NO_FAULT}`, or `plan 1` to `plan {numbers[-1]}`, got {name!r}")
    return int(found[1])
