"""What all properties have in common."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, ClassVar, NamedTuple

if TYPE_CHECKING:
    from kubeproof.conformance.systems.kubernetes.logs.history import History

KEPT = 20
"""So many violations of a property are reported."""


class Finding(NamedTuple):
    """A violation: one sentence, and the lines that show it, each with what it says.

    `is_certain` is called after all facts, when it is known how much clocks differ.
    """

    reason: str
    evidence: tuple[tuple[int, str], ...]
    is_certain: Callable[[], bool]


class Property:
    """A property of a control plane's history.

    It gets the facts that it has methods for: `write`, `binding`, `removal`, `deletion`, `read`, `listing`, `shown` and `stored`
    in the order of their versions; `shared`, with two objects that have the same version; of objects of its `resources`,
    `changed`, once for each version with a new state, and `removed`; and `streamed`, each event of a stream in the order of that
    stream. `end` is called after all facts.

    A property `needs_order` if it cannot be judged once versions were given out twice. It `is_judged` if the logs show anything
    that it is `about`. `guard` names the specification, action and guard that reject what violates the property.
    """

    id: ClassVar[str]
    sentence: ClassVar[str]
    about: ClassVar[str]
    guard: ClassVar[tuple[str, str, str]]
    resources: ClassVar[tuple[str, ...]] = ()
    needs_order: ClassVar[bool] = True

    def __init__(self, history: History) -> None:
        self.history = history
        self.is_judged = False
        self.findings: list[Finding] = []

    @property
    def not_judged(self) -> str:
        """Why there is no verdict, or "" if there is one."""
        if self.needs_order and self.history.went_back_at:
            return "resourceVersions were given out twice"
        return "" if self.is_judged else f"no {self.about}"

    def violated(self, reason: str, *evidence: tuple[int, str], is_certain: Callable[[], bool] = lambda: True) -> None:
        """Note a violation."""
        self.is_judged = True
        if len(self.findings) < KEPT and is_certain():
            self.findings.append(Finding(reason, evidence, is_certain))

    def end(self) -> None:
        """All facts were taken."""
        self.findings = [each for each in self.findings if each.is_certain()]
