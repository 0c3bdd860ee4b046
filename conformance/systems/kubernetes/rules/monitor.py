"""A runtime monitor: checks the rules on each write of a cluster whose API server runs in this process.

Tests of operators use it, as does the check of a Run of `kubeproof serve`. There the writes come from arbitrary clients, so the
monitor collects violations instead of stopping at the first, and survives objects that a rule cannot read.
"""

from __future__ import annotations

from collections.abc import Mapping

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.checker import MALFORMED_OBJECT_ERRORS, Checker, describe, is_violated
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding


class Monitor:
    """Checks writes as they happen, and collects the results by rule id.

    `checked` has the rules that applied at least once, and `violations` the first violation of each, as a sentence. A rule that
    cannot read an object goes to `unchecked` with the reason, because its error must not become the response to a client.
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
            except MALFORMED_OBJECT_ERRORS as error:
                self.unchecked.setdefault(rule.id, f"it cannot read the objects when {describe(None, write)}: {error!r}")

    def note(self, findings: Mapping[str, Finding], cause: object) -> None:
        """Record the findings of rules about one write or event."""
        self.checked.update(rule_id for rule_id, finding in findings.items() if finding is not None)
        for rule_id, finding in findings.items():
            if is_violated(finding):
                self.violations.setdefault(rule_id, describe(finding, cause))
