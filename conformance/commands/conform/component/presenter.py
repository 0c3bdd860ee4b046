"""Formats the result of `kubeproof conform controller-manager` or `conform scheduler` for the terminal.

A component is tested like an operator, so the text starts as that of an operator. Then follow a table of the tests by kind of
fault, the known hazards (harmful behaviour that Kubernetes allows), and the differences from the reference.
"""

from __future__ import annotations

from collections.abc import Sequence

from kubeproof.conformance.commands.operator.presenter import OperatorPresenter, describe_hazard, label_lines, name_faults
from kubeproof.conformance.report.hazards import tabulate_hazards
from kubeproof.conformance.report.lines import abridge, indent, keep_first
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.campaign import ComponentDetails
from kubeproof.conformance.run.verdict import Verdict


class ComponentPresenter(OperatorPresenter):
    """The tests of a controller manager or a scheduler with one plan."""

    is_of_component = True

    @property
    def details(self) -> ComponentDetails:
        return self.result.get_details(ComponentDetails)

    @property
    def has_only_forbidden_hazards(self) -> bool:
        confirmed = [group for group in self.details.groups if group.verdict is Verdict.VIOLATED]
        return bool(confirmed) and all(each.is_hazard for group in confirmed for each in (group, *(group.related or ())))

    def advise_on_violation(self) -> str:
        if self.has_only_forbidden_hazards:
            return "next: this is a known hazard, and fails only because of --forbid; fix it in the component, or omit --forbid"
        return "next: fix the component and run the replay, or report it to its maintainers; -v prints more writes and log lines"

    def format_text(self) -> list[str]:
        details = self.details
        if not details.table:
            return super().format_text()
        table = self.tabulate_faults()
        lines = tabulate(table, heads=1, right=range(1, len(table[0])))
        effects = tabulate_hazards((hazard.id, hazard.effect) for hazard in details.hazards)
        examples = [line for hazard in details.hazards for line in describe_hazard(hazard)]
        lines += abridge(examples, effects, "replay command", len(details.hazards))
        differences = label_lines("differs", [difference.message for difference in details.differences])
        lines += keep_first(differences, 1, "more difference")
        return [*super().format_text(), *indent(lines)]

    def tabulate_faults(self) -> list[Sequence[str]]:
        """Return the heads of the table of faults, and then the cells of each row."""
        rows = [["fault", "tests", "passed", "known hazard", "failed", "same verdict as kubeproof's reference"]]
        for row in self.details.table:
            words = name_faults([row.fault])
            fault = words if words == row.fault else f"{words} ({row.fault})"
            agreement = f"{row.agree} of {row.compared}" if row.compared else "not compared"
            rows.append([fault, *map(str, (row.tests, row.hold, row.hazards, row.failed)), agreement])
        if not any(row.compared for row in self.details.table):
            return [cells[:-1] for cells in rows]
        return [*rows]
