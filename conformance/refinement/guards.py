"""Finds the guards of a specification that a refinement check has put to the test.

A guard is *reached* in a state in which it alone stops a step: for some arguments, all other guards of its action are true, and
this one is false. Only there can an implementation that lacks the guard take a step that the specification forbids. For example,
"a pod is created only if there are too few" is reached once a leader syncs a ReplicaSet that has enough pods.

The states are those before, between and after the actions of each checked step. What a mapping leaves unknown reaches nothing.
The check does reject a step whose guard is unknown, so it may notice the lack of a guard that is not reached.

Many untested guards stand for a hypothesis, which `-v` names. For example, a scenario without late requests never makes
`no_late_write` false, and one with late requests is checked without that guard, because Kubernetes does not fence. The list
ends with the guards that are not counted at all, since no step can be rejected for them: they are always true, or they read a
history variable, which exists only for the proofs.
"""

from collections.abc import Collection, Iterable, Iterator
from typing import NamedTuple

from kubeproof.conformance.refinement.judge import Abstract, StepChecker, erase_ghosts, has_ghosts
from kubeproof.conformance.run.limits import Limits
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.evaluator import solutions
from kubeproof.models.logic.formulas import TRUE, Formula, Integer, Variable, conjunction
from kubeproof.models.logic.rewriting import free_variables
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.structures import Structure


class Obstacle(NamedTuple):
    """The condition on the arguments of an action under which one guard alone stops it."""

    condition: Formula
    parameters: tuple[Variable, ...]

    @classmethod
    def of(cls, action: Action, guard: str) -> Obstacle:
        """Return it for the guard with this name."""
        condition = conjunction(*action.without_guard(guard).guards.values(), ~action.guards[guard])
        read = free_variables(condition)
        return cls(condition, tuple([parameter for parameter in action.parameters if parameter in read]))

    def is_met(self, state: Structure) -> bool:
        """Return whether some arguments certainly meet the condition."""
        return any(map(self._are_valid, solutions(self.condition, self.parameters, state, {})))

    def _are_valid(self, arguments: tuple[float, ...]) -> bool:
        pairs = zip(self.parameters, arguments, strict=True)
        return not any(parameter.domain is Integer and value % 1 for parameter, value in pairs)


def list_guards(specification: Specification) -> list[str]:
    """Return the guards that can reject a step in a refinement check, as "action.guard"."""
    return [name for name, guard in _index_guards(specification).items() if _explain_exemption(guard) is None]


def list_exempt_guards(specification: Specification) -> dict[str, str]:
    """Return all other guards, each with the reason why it rejects no step."""
    return {name: reason for name, guard in _index_guards(specification).items() if (reason := _explain_exemption(guard))}


def _index_guards(specification: Specification) -> dict[str, Formula]:
    return {f"{action.name}.{name}": guard for action in specification.actions.values() for name, guard in action.guards.items()}


def _explain_exemption(guard: Formula) -> str | None:
    if guard is TRUE:
        return "it is always true"
    return "it reads a history variable, which no code has" if has_ghosts(guard) else None


def find_reached_guards(
    specification: Specification, checker: StepChecker, steps: Iterable[Abstract], sought: Collection[str], limits: Limits
) -> list[str]:
    """Return those of the sought guards that the steps reach. It stops as soon as it has found all. Raises LimitReached."""
    unreached = {}
    for name in filter(sought.__contains__, list_guards(specification)):
        action, _, guard = name.partition(".")
        unreached[name] = Obstacle.of(erase_ghosts(specification.actions[action]), guard)
    reached: list[str] = []
    states = _list_states(checker, steps)
    while unreached and (state := next(states, None)):
        limits.check()
        for name in [name for name, obstacle in unreached.items() if obstacle.is_met(state)]:
            reached.append(name)
            del unreached[name]
    return sorted(reached)


def _list_states(checker: StepChecker, steps: Iterable[Abstract]) -> Iterator[Structure]:
    seen = set()
    for step in steps:
        if (key := step.key) not in seen:
            seen.add(key)
            yield from checker.list_states(step)
