"""The monitor of an execution: it records the steps, and ends the execution at the first violation of a rule."""

from __future__ import annotations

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
    """`reached` has the rules that were checked and the situations that have occurred."""

    def __init__(self) -> None:
        self.steps: list[Narrated] = []
        self.reached: set[Rule] = set()

    def step(self, actor: str, what: str) -> None:
        """Record the step that begins."""
        self.steps.append(Narrated(actor, f"{actor} {what}"))

    def require(self, rule: Rule, holds: object, reason: str) -> None:
        """Raise Violated with the reason unless the condition holds."""
        self.reached.add(rule)
        if not holds:
            raise Violated(rule, reason)

    def expect(self, rule: Rule, what: str, seen: object, expected: object) -> None:
        """Raise Violated unless the values are equal."""
        self.reached.add(rule)
        if seen != expected:
            raise Violated(rule, f"{what}: expected {expected!r}, got {seen!r}")

    def witness(self, situation: Rule, occurs: object = True) -> None:
        """Record a situation if it occurs."""
        if occurs:
            self.reached.add(situation)
