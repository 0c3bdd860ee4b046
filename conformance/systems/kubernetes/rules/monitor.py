"""Checks the rules on each write of a cluster whose API server runs in this process."""

from __future__ import annotations

from collections.abc import Mapping

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.checker import UNREADABLE, Checker, describe, is_violated
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding


class Monitor:
    """`checked` has the rules that could have been violated, and `violations` the first violation of each, as a sentence.

    A rule that cannot read an object is `unchecked`, with the reason. Its error must not become the response to a client.
    """

    def __init__(self, checker: Checker, history: History) -> None:
        self.checker = checker
        self.history = history
        self.checked: set[str] = set()
        self.violations: dict[str, str] = {}
        self.unchecked: dict[str, str] = {}

    def add(self, write: Write) -> None:
        """Check a write that is made at the present time of the history."""
        write = write._replace(time=self.history.now)
        self.history.add(write)
        for rule in self.checker.about(write.kind, write.actor, write.change):
            try:
                self.note({rule.id: rule.holds(write, self.history)}, write)
            except UNREADABLE as error:
                self.unchecked.setdefault(rule.id, f"it cannot read the objects when {describe(None, write)}: {error!r}")

    def note(self, findings: Mapping[str, Finding], cause: object) -> None:
        """Keep what rules have found."""
        self.checked.update(id_ for id_, finding in findings.items() if finding is not None)
        for id_, finding in findings.items():
            if is_violated(finding):
                self.violations.setdefault(id_, describe(finding, cause))
