"""A runtime monitor: checks the rules on each write of a cluster whose API server runs in this process.

Tests of operators use it, as does the check of a Run of `kubeproof serve`. There the writes come from arbitrary clients, so the
monitor reports every mismatch instead of stopping at the first. The API server has validated all objects, so an exception
in a rule is a bug of kubeproof.
"""

from collections.abc import Callable, Mapping

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch, list_mismatches


class Monitor:
    """Checks writes as they happen, and calls `report` with the id of the rule, each mismatch, and its write or event.

    `checked` has the rules that applied at least once.
    """

    def __init__(self, checker: Checker, history: History, report: Callable[[str, Mismatch, object], None]) -> None:
        self.checker = checker
        self.history = history
        self.checked: set[str] = set()
        self._report = report

    def add(self, write: Write) -> None:
        """Check a write that is made at the present time of the history."""
        write = write._replace(time=self.history.now)
        self.history.add(write)
        for rule in self.checker.about(write.kind, write.actor, write.change):
            self.note({rule.id: rule.holds(write, self.history)}, write)

    def note(self, results: Mapping[str, Check], cause: object) -> None:
        """Record the results of rules about one write or event."""
        self.checked.update(rule_id for rule_id, result in results.items() if result is not None)
        for rule_id, result in results.items():
            for mismatch in list_mismatches(result):
                self._report(rule_id, mismatch, cause)
