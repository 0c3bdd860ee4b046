"""Presents the result of `kubeproof conform controller-manager` or `conform scheduler`.

A component is tested like an operator. Its diagnosis also has a table of the tests by kind of fault, and the differences from
the reference.
"""

from collections.abc import Iterator

from kubeproof.conformance.commands.operator.failures import choose_heading, name_faults
from kubeproof.conformance.commands.operator.presenter import OperatorPresenter
from kubeproof.conformance.report.diagnosis import Fix, Note, Problem, Table, make_table
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.campaign import ComponentDetails, FailureGroup
from kubeproof.conformance.run.results.gaps import GapKind


class ComponentPresenter(OperatorPresenter):
    """The tests of a controller manager or a scheduler with one plan."""

    @property
    def details(self) -> ComponentDetails:
        return self.result.get_details(ComponentDetails)

    @property
    def has_only_forbidden_hazards(self) -> bool:
        headings = {*map(choose_heading, self.details.groups)}
        return Heading.FAILING_HAZARD in headings and Heading.VIOLATED not in headings

    def advise_on_group(self, group: FailureGroup) -> tuple[Fix, ...]:
        correct = group.advice or "correct the component, and run the replay"
        if choose_heading(group) is Heading.FAILING_HAZARD:
            return make_fixes(correct, f"omit --forbid, since {group.id} is a known hazard")
        return make_fixes(correct)

    def describe_doubts(self) -> list[Problem]:
        """Only the differences of the corpus have their own fixes. Other gaps say what to do, without `--accept`."""
        if any(gap.kind is GapKind.UNREAD and gap.doubts for gap in self.result.gaps):
            return super().describe_doubts()
        return []

    def state_faults(self) -> Iterator[str]:
        """The table has them."""
        yield from ()

    def list_tables(self) -> Iterator[Table]:
        if not self.details.table:
            return
        rows = [["fault", "tests", "passed", "known hazard", "failed", "same verdict as kubeproof's reference"]]
        for row in self.details.table:
            words = name_faults([row.fault])
            fault = words if words == row.fault else f"{words} ({row.fault})"
            agreement = f"{row.agree} of {row.compared}" if row.compared else "not compared"
            rows.append([fault, *map(str, (row.tests, row.hold, row.hazards, row.failed)), agreement])
        if not any(row.compared for row in self.details.table):
            rows = [cells[:-1] for cells in rows]
        yield make_table(rows, right=range(1, len(rows[0])))

    def list_scope(self) -> Iterator[str]:
        yield from super().list_scope()
        if differences := self.details.differences:
            yield f"it differs from the reference: {differences[0].message}"

    def list_notes(self) -> Iterator[Note]:
        yield Note("more differences", tuple(difference.message for difference in self.details.differences[1:]))
        yield from super().list_notes()

    def list_counts(self) -> Iterator[str]:
        if self.details.version:
            yield f"{self.details.component} {self.details.version}"
        yield from super().list_counts()
