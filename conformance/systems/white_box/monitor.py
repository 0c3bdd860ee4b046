"""The assertions and the step log of a monitored random test.

A driver, such as etcd/cluster.py, announces each step with `step`, and checks named rules with `require` and `expect`. The
first violation ends the execution, and the logged steps are its counterexample. The monitor also notes which rules were checked
and which situations occurred, so that model.py can reject a vacuous pass.
"""

from typing import NamedTuple

from kubeproof.conformance.explore.system import Narrated


class Rule(NamedTuple):
    """A guarantee, or a situation that an execution must reach."""

    id: str
    sentence: str


class Violated(Exception):
    """The last step has violated a rule."""

    def __init__(self, rule: Rule, reason: str) -> None:
        super().__init__(reason)
        self.rule = rule


class Monitor:
    """The monitor of one execution. `reached` has the rules that were checked and the situations that have occurred."""

    def __init__(self) -> None:
        self.steps: list[Narrated] = []
        self.reached: set[Rule] = set()

    def step(self, actor: str, what: str) -> None:
        """Record the start of a step."""
        self.steps.append(Narrated(actor, f"{actor} {what}"))

    def require(self, rule: Rule, holds: object, reason: str) -> None:
        """Raise Violated with the reason unless the condition holds."""
        self.reached.add(rule)
        if not holds:
            raise Violated(rule, reason)

    def expect(self, rule: Rule, what: str, got: object, expected: object) -> None:
        """Raise Violated unless the values are equal."""
        self.reached.add(rule)
        if got != expected:
            raise Violated(rule, f"{what}: expected {expected!r}, got {got!r}")

    def witness(self, situation: Rule, occurs: object = True) -> None:
        """Record a situation if it occurs."""
        if occurs:
            self.reached.add(situation)
