"""Runs actions on the reference, omits those that are of no use, and notes the goals that the others reach."""

from collections import Counter
from functools import cache
from typing import NamedTuple

import msgspec
from msgspec import structs

from kubeproof.conformance.systems.kubernetes.corpus.case import (
    COLD_STEPS,
    Action,
    Answer,
    Case,
    Create,
    Object,
    Observation,
    Patch,
    Refuse,
    is_accepted,
)
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import encode
from kubeproof.conformance.systems.kubernetes.corpus.reference import WRITES_MAX, ReferenceRun
from kubeproof.conformance.systems.kubernetes.corpus.session import NODE_LIFECYCLE
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.patches.merge import merge_patched
from kubeproof.impl.scheduler.process import FAILED_EVICTIONS_MAX
from tools.corpus.branches import Branches
from tools.corpus.crashes import catch_crashes
from tools.corpus.goals import OUTCOME, PAIR, Goal, Write, iter_write_goals, name_change
from tools.corpus.isolation import is_apart
from tools.corpus.material import MATERIALS, RELEASE, get_key
from tools.corpus.values import NOW

FORBIDDEN, TOO_MANY_REQUESTS = 403, 429
FORBIDDING_KINDS = frozenset({"ResourceQuota", "Namespace"})
"""Controllers write what admission reads of these, so a request that it forbids tells something about them."""


class Trial(NamedTuple):
    """A case, what the reference does in it, and the first step in which it reaches each goal."""

    case: Case
    observations: list[Observation]
    goals: dict[Goal, int]

    def cut(self, length: int) -> Trial:
        """Return the first steps."""
        goals = {goal: step for goal, step in self.goals.items() if step < length}
        return Trial(structs.replace(self.case, steps=self.case.steps[:length]), self.observations[:length], goals)


class Experiment(ReferenceRun):
    """Call `begin`, `attempt` and `conclude` for each step. The last two raise Crash."""

    def __init__(self, family: str, branches: Branches) -> None:
        super().__init__(FAMILIES[family], RELEASE)
        self.steps: list[list[Action]] = []
        self.objects: dict[str, Object] = {}
        """The objects after the last step, with the creations and patches of this one."""
        self.history: list[dict[str, Object]] = []
        """The objects after each step."""
        self.effects: list[Write] = []
        """The writes of this step."""
        self.has_invalid_action = False
        self._branches = branches
        self._observations: list[Observation] = []
        self._goals: dict[Goal, int] = {}
        self._answers: list[Answer] = []
        self._change = ""
        self._active_at = self.time
        self._refusals = Counter[tuple[float, str]]()
        """How often the scheduler's request for a path was refused, at each moment."""
        self._is_flooded = False

    @property
    def case(self) -> Case:
        """The actions so far. The case gets its name when it is chosen."""
        return Case("", self.session.family.name, self.steps)

    @property
    def trial(self) -> Trial | None:
        """The result, once the last step is concluded.

        There is none if a preemption keeps being refused. The real scheduler repeats that without a pause, so the step would
        never end, and all cases that share that scheduler would be lost. Nor is there one if the refused writes of the node
        controller, which has no backoff, reach the limit of a step.
        """
        return None if self._is_flooded else Trial(self.case, self._observations, self._goals)

    def begin(self) -> None:
        """Start the next step."""
        super().begin()
        self.steps.append([])
        self._answers = []
        self.effects = []
        self._branches.forget()

    def attempt(self, action: Action) -> bool:
        """Perform an action, and return whether it has become part of the case."""
        action = msgspec.json.decode(encode(action).replace(NOW, f"{{step {len(self.steps) - 1}}}"), type=type(action))
        written = self._predict(action)
        if not all(is_apart(self.session.family, value) for value in written.values()):
            return False
        if isinstance(action, Refuse) and self.session.refusal:
            return False  # The time of the next retry would depend on how often the component has tried.
        revision = self.store.store.revision
        self.steps[-1].append(action)
        with catch_crashes():
            answer = self.perform(action)
        self.has_invalid_action |= isinstance(answer, list)
        if self.store.store.revision != revision:
            self.objects |= written
            self._active_at = self.time
        elif not isinstance(action, Refuse) and (is_accepted(answer) or not self._is_telling(answer)):
            self.steps[-1].pop()
            return False
        self._answers.append(answer)
        return True

    def conclude(self) -> None:
        """Let the rest of the step pass."""
        step, actions = len(self.steps) - 1, self.steps[-1]
        if step in COLD_STEPS:
            self._active_at = self.time
        with catch_crashes():
            observation = self.finish()
        self._observations.append(structs.replace(observation, answers=self._answers))
        self.history.append(self.session.state)
        self.objects.clear()
        self.objects |= self.session.state
        if actions:
            self._change = name_change(actions)
        family, names = self.session.family.name, self._branches.names
        own = {branch for branch in self._branches.taken if _is_of_interest(family, names[branch])}
        goals: list[Goal] = [(OUTCOME, branch) for branch in own]
        goals += [(PAIR, *pair) for pair in self._branches.pairs if pair[1] in own]
        goals += iter_write_goals(self.effects, self._change, is_cold=step in COLD_STEPS, has_actions=bool(actions))
        self._goals = dict.fromkeys(goals, step) | self._goals

    def serve(self, request: Request) -> Response:
        """Answer a request of a component, and note its effect."""
        if self._is_flooded and request.method != "GET":
            return Response(FORBIDDEN, {"message": "refused"})
        revision, count = self.store.store.revision, len(self.writes)
        response = super().serve(request)
        if len(self.writes) > count:
            what, refusal = self.writes[-1], self.session.refusal
            if self.store.store.revision != revision:
                self.effects.append(Write(what, self.time - self._active_at, is_refused=False))
                self._active_at = self.time
            elif refusal and refusal.what == what:
                self.effects.append(Write(what, self.time - self._active_at, is_refused=True))
                if self.session.family.has_scheduler:
                    self._refusals[self.time, request.path] += 1
                    self._is_flooded = self._refusals[self.time, request.path] == FAILED_EVICTIONS_MAX
                elif NODE_LIFECYCLE in self.session.family.components and self.writes.count(what) == WRITES_MAX:
                    self._is_flooded = True
        return response

    def _predict(self, action: Action) -> dict[str, Object]:
        """Return the object that an action writes, if it does, without the API server's defaults."""
        if isinstance(action, Create):
            key = get_key(action.object)
            return {key: merge_patched(action.object, {"metadata": {"uid": f"{{uid {key}}}"}})}
        if isinstance(action, Patch) and (key := f"{action.kind}/{action.name}") in self.objects:
            return {key: merge_patched(self.objects[key], action.patch)}
        return {}

    def _is_telling(self, answer: Answer) -> bool:
        """Return whether a rejection follows from the work of a component, as that of an eviction does."""
        return answer == TOO_MANY_REQUESTS or (answer == FORBIDDEN and not FORBIDDING_KINDS.isdisjoint(self.session.family.kinds))


def repeat(case: Case, branches: Branches) -> Trial | None:
    """Run what is of use in a case. Return None if an object is invalid, or if there is no trial. Raises Crash."""
    experiment = Experiment(case.family, branches)
    for actions in case.steps:
        experiment.begin()
        for action in actions:
            experiment.attempt(action)
            if experiment.has_invalid_action:
                return None
        experiment.conclude()
    return experiment.trial


@cache
def _is_of_interest(family: str, branch: str) -> bool:
    """Return whether a branch is in the family's own files, or in one that no family is there for."""
    path = branch.partition(":")[0]
    return MATERIALS[family].has_file(path) or not any(material.has_file(path) for material in MATERIALS.values())
