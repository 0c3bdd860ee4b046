"""Presents the result of `kubeproof conform cluster`: a problem for each cause, and tables of the features and the outages."""

from collections.abc import Iterator

from kubeproof.conformance.commands.conform.cluster.options import DEFAULTS
from kubeproof.conformance.conform.explanations import OTHER_WRITES
from kubeproof.conformance.report.diagnosis import Note, Problem, Table, make_table
from kubeproof.conformance.report.features import tabulate_features
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.cluster import ClusterDetails, ClusterDifference
from kubeproof.conformance.run.results.features import Support
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.settings.acceptance import read_property
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.settings.properties import list_unchecked
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import format_count


class ClusterPresenter(Presenter[ClusterDetails]):
    """The tests of a whole cluster."""

    def list_problems(self) -> Iterator[Problem]:
        yield from super().list_problems()
        if silent := self.details.silent:
            yield Problem(
                Heading.WARNING,
                f"{join_names(silent)} did not react to the test",
                why=("a component that does nothing is not tested, and may be broken",),
                fixes=make_fixes("if it should run, look at its logs or raise --patience"),
            )
        if strays := self.details.stray_pods:
            yield Problem(
                Heading.WARNING,
                "the scheduler bound pods of the test to real nodes, and the test deleted them immediately",
                why=(join_names(strays),),
                fixes=make_fixes("check that the scheduler obeys the nodeSelector of a pod"),
            )
        if leftovers := self.details.leftovers:
            fixes = make_fixes("run the commands of kubectl that the test has printed")
            yield Problem(Heading.WARNING, "objects of the test remain", why=(join_names(leftovers),), fixes=fixes)

    def describe_violations(self) -> Iterator[Problem]:
        return map(_describe_difference, self.details.causes)

    def advise_on_gaps(self) -> str:
        if all(gap.kind is GapKind.UNCHECKED for gap in self.result.gaps):  # Nothing has failed, and a demand has its own fix.
            advice = "give the cluster what the skipped plans need, or name only the plans that it can run"
            return advice if self.details.skipped_plans else ""
        return (
            "if a policy of the cluster refuses a write, exempt the namespaces with the label kubeproof.io/run; "
            "otherwise look for the cause in the cluster's logs, and if it is slow, raise --patience or lower --jobs"
        )

    def list_tables(self) -> Iterator[Table]:
        if self.details.features:
            yield tabulate_features(self.details.features)
        if outages := self.details.outages:
            parts = [*dict.fromkeys(part for outage in outages for part in outage.seconds)]
            rows = [["longest outage", "runs", *parts]]
            for name in dict.fromkeys(outage.name for outage in outages):
                runs = [outage for outage in outages if outage.name == name]
                times = {part: f"{max(run.seconds.get(part, 0) for run in runs):.1f} s" for part in parts}
                times |= {run.stuck: "no recovery" for run in runs if run.stuck}
                rows.append([name, str(len(runs)), *(times[part] for part in parts)])
            yield make_table(rows, right=range(1, len(rows[0])))

    def list_passed(self) -> Iterator[str]:
        features = self.details.features
        conforming = sum(feature.support is Support.CONFORMS for feature in features)
        if conforming or self.has_passed:
            yield f"{conforming} of {len(features)} features conform to Kubernetes {self.details.compared_with}"

    def list_scope(self) -> Iterator[str]:
        details = self.details
        yield from super().list_scope()
        if caveat := choose_release(details.cluster_release or None).controllers_caveat:
            yield caveat
        if details.scheduler != DEFAULTS.scheduler_name:
            yield f"the row kube-scheduler is about the scheduler named {details.scheduler}"
        if details.admitted_fields:
            yield f"the cluster's admission sets these fields of each pod: {join_names(details.admitted_fields)}"
        if details.skipped_plans:
            yield f"these plans were skipped, since the cluster lacks what they need: {join_names(details.skipped_plans)}"
        if details.skipped_steps:
            yield f"{format_count(len(details.skipped_steps), 'optional step')} could not be taken"
        if uncompared := list_unchecked(self.result).get(OTHER_WRITES):
            yield uncompared
        if details.known_flaws:
            yield f"these flaws do not count, since Kubernetes has them too: {join_names(details.known_flaws)}"
        if details.unrepeated:
            plans = dict.fromkeys(plan for difference in details.unrepeated for plan in difference.plans)
            yield f"a difference did not recur in slower runs of {join_names(plans)}"
        if not details.outages:
            yield "no failover was tested"
        if details.run:
            yield f"the test is recorded in {details.run}"

    def list_notes(self) -> Iterator[Note]:
        yield Note("skipped plans", tuple(f"{plan} needs {lack}" for plan, lack in self.details.skipped_plans.items()))
        yield Note("skipped steps", tuple(self.details.skipped_steps))
        yield Note("did not recur", tuple(f"{difference.message} ({difference.run})" for difference in self.details.unrepeated))
        yield from super().list_notes()

    def list_counts(self) -> Iterator[str]:
        details = self.details
        if details.version:
            yield details.version
        yield "1 step" if details.plan_steps == 1 else f"{details.plan_steps:,} steps"


def _describe_difference(difference: ClusterDifference) -> Problem:
    again = f"run the plan {difference.plan} again" if difference.plan else "repeat the failover"
    notes = {"also": difference.further, "plans": difference.plans, "its Run": [difference.run]}
    return Problem(
        Heading.VIOLATED,
        difference.message,
        ids=tuple(dict.fromkeys(map(read_property, difference.keys))),
        why=tuple(filter(None, [difference.cause])),
        steps=tuple(difference.steps),
        fixes=make_fixes(f"correct the cluster, and {again}", "accept it with --accepted FILE --update-accepted"),
        notes=tuple(Note(title, tuple(lines)) for title, lines in notes.items() if lines),
    )
