"""Presents the failures of a control plane. Each is a result, and those of one cluster share their problems and one table."""

import os
from collections.abc import Iterator, Sequence
from itertools import accumulate
from typing import Self

from msgspec import UNSET, structs

from kubeproof.conformance.commands.failover import causes, outage_charts, outages, plane_drawing, procedures, remarks
from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Problem, merge, name_input
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.failover import FailoverDetails
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.text.english import format_count, join_with_and


class FailoverPresenter(Presenter[FailoverDetails]):
    """What one failure does to a control plane."""

    template = "commands/failover/section.html"
    overview_template = "commands/failover/clusters.html"
    hidden_figures = ("failure", "main_assumption", "is_implied")

    # The templates call these.
    outage_charts = outage_charts
    procedures = procedures
    draw_plane = staticmethod(plane_drawing.draw_plane)

    @property
    def title(self) -> str:
        return f"{self.result.subject}: {self.details.failure}" if self.details.failure else self.result.subject

    @property
    def hazard_ids(self) -> list[str]:
        ids = [excess.hazard for excess in self.details.excesses] + [concern.hazard for concern in self.details.concerns]
        return [*dict.fromkeys(filter(None, ids))]

    def diagnose(self) -> Diagnosis:
        return self.diagnose_together([self], is_named=False)

    @classmethod
    def diagnose_together(cls, presenters: Sequence[Self], *, is_named: bool) -> Diagnosis:
        clusters: dict[str, list[Self]] = {}
        for presenter in presenters:
            clusters.setdefault(presenter.result.subject, []).append(presenter)
        parts = []
        for subject, own in clusters.items():
            part = merge([_diagnose_cluster(own)])
            parts.append(name_input(part, subject) if is_named else part)
        rows = [presenter.details for presenter in presenters if presenter.details.failure]
        versions = dict.fromkeys(name for row in rows for name in row.versions or [row.release])
        counts = f"{format_count(len(rows), 'failure')} tried", f"Kubernetes {join_with_and(versions)}"
        return structs.replace(merge(parts), counts=counts if rows else ())

    def quote(self, place: Place) -> Place:
        """The files of the control plane are quoted already. What remains is a workload."""
        from kubeproof.conformance.report.yaml_lines import quote_line

        return quote_line(place) if place.quote is UNSET else place


def _diagnose_cluster(presenters: Sequence[FailoverPresenter]) -> Diagnosis:
    first = presenters[0]
    rows = [presenter.details for presenter in presenters]
    passed = [presenter.details for presenter in presenters if presenter.has_passed]
    problems = [*causes.list_problems(rows), *procedures.list_problems(rows), *_list_unchecked(presenters)]
    whole = (Place("", _find_first_file(first.result.subject), None),)
    placed = tuple(structs.replace(each, places=tuple(map(first.quote, each.places)) or whole) for each in problems)
    if not first.details.failure:
        notes = Note("not modelled", tuple(first.details.not_modelled)), Note("files", tuple(first.details.input_scope))
        return Diagnosis(problems=placed, notes=notes)
    return Diagnosis(
        problems=placed,
        tables=tuple(outages.list_tables(rows)),
        passed=tuple(remarks.list_passed(rows, passed)),
        scope=tuple(remarks.list_scope(rows, has_passed=len(passed) == len(rows))),
        notes=(*outages.list_notes(rows), *procedures.list_notes(rows), *remarks.list_notes(rows)),
    )


def _list_unchecked(presenters: Sequence[FailoverPresenter]) -> Iterator[Problem]:
    """Yield the gaps for which no cell stands, such as a required property that was not checked."""
    for presenter in presenters:
        yield from (Problem(Heading.UNKNOWN, gap.reason) for gap in presenter.result.gaps if gap.kind is GapKind.UNCHECKED)


def _find_first_file(subject: str) -> str:
    """The subject joins all files of a cluster with spaces, which a name may have too."""
    return next(filter(os.path.isfile, accumulate(subject.split(" "), "{} {}".format)), subject)
