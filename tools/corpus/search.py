"""Runs candidates on the reference, and keeps each that reaches a new goal, as a coverage-guided fuzzer does."""

from collections import Counter
from collections.abc import Sequence
from random import Random

from kubeproof.conformance.systems.kubernetes.corpus.case import Case
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import encode
from tools.corpus.branches import Branches
from tools.corpus.chance import HOSTILE, count_steady_steps
from tools.corpus.choices import Choice, Choices
from tools.corpus.crashes import Crash
from tools.corpus.drafts import Draft, Drafts, copy_steps
from tools.corpus.experiment import Experiment, Trial
from tools.corpus.goals import OCCASION, OUTCOME, PAIR, REVERSAL, WEIGHTS, Goal, weigh
from tools.corpus.material import MATERIALS
from tools.corpus.moves import Moves
from tools.corpus.reads import Reads
from tools.corpus.reversals import Reversals

FRESH_SHARE = 0.15
"""So many candidates begin with the first objects instead of a kept case."""
RIVALS = 8
"""A parent is chosen for the rarest of so many goals."""
FUTILE_RUNS, INHERITED_FUTILE_RUNS = 2, 5
"""The reversals of a trial end after so many runs that have shown nothing. Inherited cases were chosen for showing much."""
ACCEPTED_REWARD, GOAL_REWARD = 0.3, 2


class Search:
    """The search of one family. Its seed, the inherited cases and the number of candidates determine the result."""

    def __init__(self, family: str, seed: int, branches: Branches) -> None:
        self.kept: list[Trial] = []
        self.inherited: list[Trial] = []
        """The whole trials of the inherited cases, whether they are kept or not."""
        self.crashes: dict[str, Case] = {}
        """The smallest case for each crash."""
        self._family = family
        self._branches = branches
        self._random = Random(f"{family} {seed}")
        self.reads = Reads()
        self._choices = Choices(self._random)
        self._known: set[Goal] = set()
        self._holders: dict[Goal, list[Trial]] = {}
        """The kept trials that reach each goal, except for the sorts that are too many to aim at."""
        self._hits = Counter[Goal]()
        self._reversals = Reversals(branches, self._random)
        self._writes: list[str] = []

    def run(self, candidates: int, inherited: Sequence[Case] = ()) -> None:
        """Try the inherited cases as they are, and then so many new candidates."""
        for number in range(len(inherited) + candidates):
            experiment = Experiment(self._family, self._branches)
            try:
                draft = copy_steps(inherited[number].steps) if number < len(inherited) else self._plan(experiment)
                choices = self._perform(experiment, draft)
            except Crash as crash:
                known = self.crashes.get(str(crash), experiment.case)
                self.crashes[str(crash)] = min(known, experiment.case, key=lambda case: len(encode(case)))
                continue
            trial = experiment.trial
            if trial is None:
                continue
            self._hits.update(goal for goal in trial.goals if goal in self._holders)
            new = trial.goals.keys() - self._known
            # A new field is mostly read under a new outcome. Otherwise, ever fewer candidates are worth the second run.
            if number.bit_count() <= 1 or any(goal[0] == OUTCOME for goal in new):
                self.reads.learn(trial.case)
            is_inherited = number < len(inherited)
            self._reverse(trial, INHERITED_FUTILE_RUNS if is_inherited else FUTILE_RUNS)
            if is_inherited:
                self.inherited.append(trial)
            self._consider(trial, choices)

    def _plan(self, experiment: Experiment) -> Draft:
        random = self._random
        drafts = Drafts(Moves(experiment, random, self.reads, self._choices), random, self._writes)
        if not self._holders or random.random() < FRESH_SHARE:
            return drafts.start(random.choice(MATERIALS[self._family].starts))
        goal = min(random.choices([*self._holders], k=RIVALS), key=self._rate_familiarity)
        parent = min(random.choices(self._holders[goal], k=2), key=lambda trial: trial.goals[goal])
        return drafts.vary(parent.case.steps, parent.goals[goal], random.choice(self.kept).case.steps)

    def _rate_familiarity(self, goal: Goal) -> int:
        """Count the candidates that have reached a goal. An outcome is less familiar while no case shows its reversal."""
        is_settled = goal[0] != OUTCOME or (REVERSAL, goal[1]) in self._known
        return self._hits[goal] * (4 if is_settled else 1)

    def _perform(self, experiment: Experiment, draft: Draft) -> list[list[Choice]]:
        """Run a draft, and return the choices that have led to the actions of each step. Raises Crash."""
        choices: list[list[Choice]] = []
        self._choices.take_latest()
        for tasks in draft:
            experiment.begin()
            choices.append([])
            for task in tasks:
                for actions in task:
                    latest = self._choices.take_latest()
                    if sum(map(experiment.attempt, actions)):
                        self._choices.reward(latest, ACCEPTED_REWARD)
                        choices[-1] += latest
                        break
            experiment.conclude()
            self._writes[:] = sorted({*self._writes, *(write.what for write in experiment.effects)})
        return choices

    def _reverse(self, trial: Trial, futile_runs: int) -> None:
        """Reverse some outcomes that no case has shown to matter, and add those that matter here to the trial's goals."""
        hits = {
            goal[1]: self._hits[goal] for goal in trial.goals if goal[0] == OUTCOME and (REVERSAL, goal[1]) not in self._known
        }
        for branch, step in self._reversals.find(trial, hits, futile_runs).items():
            trial.goals[REVERSAL, branch] = step

    def _consider(self, trial: Trial, choices: list[list[Choice]]) -> None:
        """Keep the steps of a trial up to its last new goal, as far as they do not depend on chance."""
        new = trial.goals.keys() - self._known
        if weigh(new) < WEIGHTS[OCCASION]:
            return
        trial = trial.cut(max(trial.goals[goal] for goal in new) + 1)
        length = count_steady_steps(trial, [HOSTILE])
        new = {goal for goal in new if trial.goals[goal] < length}
        if not new:
            return
        trial = trial.cut(length)
        for step in sorted({trial.goals[goal] for goal in new if goal[0] in (OUTCOME, PAIR)}):
            self._choices.reward(choices[step], GOAL_REWARD)
        self.kept.append(trial)
        self._known |= new
        for goal in sorted((goal for goal in trial.goals if goal[0] not in (PAIR, OCCASION, REVERSAL)), key=str):
            self._holders.setdefault(goal, []).append(trial)
