"""Presents the result of `kubeproof schedule`: the field that keeps a pod Pending, and a table with a row for each node.

Nodes that fit come first, from the best to the worst, with a column for each scoring plugin. Then follow the nodes on which a
preemption would help, and then the others with the filter that rejected them. Many nodes with the same reason share a row.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby

from kubeproof.conformance.report.diagnosis import Fix, Note, Problem, Table, make_table
from kubeproof.conformance.report.opening import format_release
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.placement import PlacementDetails
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count, join_with_and

ALIKE_MAX = 20
"""More nodes with the same reason share a row."""
NAMED_MAX = 3


class PlacementPresenter(Presenter[PlacementDetails]):
    """Where a pod is placed, and why not elsewhere."""

    hidden_figures = ("why_pending", "post_filter")

    def list_problems(self) -> Iterator[Problem]:
        details = self.details
        unsettled = [gap.reason for gap in self.result.gaps if gap.kind is GapKind.UNSETTLED]
        if self.result.verdict is not Verdict.UNKNOWN or not unsettled:
            yield from super().list_problems()
            return
        yield Problem(
            self.heading,
            f"the node of pod {details.pod} depends on a volume that does not exist yet",
            places=self._select_places([place for places in (details.blamed or {}).values() for place in places]),
            why=(unsettled[0], *(details.replicas or ())),
            fixes=make_fixes("save the cluster again once the claim is Bound", "use a StorageClass with WaitForFirstConsumer"),
        )

    def describe_violations(self) -> Iterator[Problem]:
        from kubeproof.conformance.commands.schedule.advice import list_remedies  # It imports the scheduler.

        details = self.details
        ids = (self.result.property,) if self.result.property else ()
        for number, (workload, reason) in enumerate((details.rejections or {}).items()):
            is_explained = number == 0 and not details.pod
            yield Problem(
                self.heading,
                f"the API server rejects a pod of {workload}",
                ids,
                self._select_places(()) if is_explained else (Place("", self.result.subject, None),),
                why=(reason, *(details.replicas or ())) if is_explained else (reason,),
                fixes=make_fixes(f"change {workload}, or the object for which the API server rejects its pod"),
            )
        if not details.pod:
            return
        sentence = f"pod {details.pod} fits on no node, and stays Pending"
        if preemption := details.preemption:
            victims = next(option.victims for option in preemption.candidates if option.node == preemption.node)
            sentence = f"pod {details.pod} fits only by evicting {join_with_and(victims)} from {_name_node(preemption.node)}"
        remedies = list_remedies((details.refused or {}).values(), details.blamed or {})
        places = self._select_places(next(iter(remedies.values()), []))
        fixes = [Fix(what, next((place for place in own if place not in places), None)) for what, own in remedies.items()]
        why = (details.why_pending or "", *(details.replicas or ()))
        yield Problem(self.heading, sentence, ids, places, why, fixes=tuple(fixes))

    def _select_places(self, blamed: Sequence[Place]) -> tuple[Place, ...]:
        """Return the lines of some fields, or else that of the workload."""
        if not blamed and self.details.place:
            return (self.details.place,)
        return tuple(dict.fromkeys(blamed))

    def quote(self, place: Place) -> Place:
        from kubeproof.conformance.report.yaml_lines import quote_line

        return quote_line(place)

    def list_tables(self) -> Iterator[Table]:
        details = self.details
        if details.scores:
            yield _tabulate_scores(details.scores, details.best or ())
        if rejected := [*_list_rejections(details)]:
            yield make_table([("node", "why the pod does not fit"), *rejected])

    def list_passed(self) -> Iterator[str]:
        details = self.details
        if details.node:
            yield f"pod {details.pod} goes to {_name_best(details.best or [details.node], has_scores=bool(details.scores))}"
            yield from details.replicas or ()
        else:
            yield from super().list_passed()

    def list_scope(self) -> Iterator[str]:
        yield from super().list_scope()
        told = [*(self.details.replicas or ()), *[gap.reason for gap in self.result.gaps]]
        yield from (note for note in self.details.notes or () if note not in told)

    def list_notes(self) -> Iterator[Note]:
        if self.details.post_filter:
            yield Note("the pod's Event", (f"{self.details.why_pending} {self.details.post_filter}",))

    def list_counts(self) -> Iterator[str]:
        yield format_count(len(self.details.pods), "pod")
        yield format_release(self.result)


def _name_best(nodes: Sequence[str], *, has_scores: bool) -> str:
    """Return the nodes among which the scheduler chooses."""
    first, *others = map(_name_node, nodes)
    if not others:
        return f"{first}, which has the highest score" if has_scores else first
    if len(others) >= NAMED_MAX:
        return f"{first} or one of {len(others):,} others that are equally good"
    return f"{' or '.join([first, *others])}, which are equally good"


def _name_node(name: str) -> str:
    return name if "node" in name else f"node {name}"


def _tabulate_scores(scores: Mapping[str, Mapping[str, int]], best: Sequence[str]) -> Table:
    """Return each node that fits with its scores. Plugins that give 0 to all nodes are omitted."""
    names = dict.fromkeys(name for of_node in scores.values() for name, score in of_node.items() if score)
    columns = sorted(names, key=lambda name: name != "total")
    rows = [["node", *["total score" if name == "total" else name for name in columns], "verdict"]]
    for node in sorted(scores, key=lambda name: -scores[name]["total"]):
        rows.append([node, *[str(scores[node].get(name, 0)) for name in columns], "best" if node in best else "fits"])
    return make_table(rows, right=range(1, len(columns) + 1))


def _list_rejections(details: PlacementDetails) -> Iterator[tuple[str, str]]:
    """Yield each node that does not fit with the reason, first those on which evictions help."""
    candidates = {option.node: option for option in details.preemption.candidates} if details.preemption else {}
    reasons = {
        node: f"{status.by or 'other nodes'}: {', '.join(status.reasons)}" for node, status in (details.refused or {}).items()
    }
    for node, option in candidates.items():
        budget = ", against a PodDisruptionBudget" if option.pdb_violations else ""
        yield node, f"{reasons[node]}; a preemption here evicts {join_with_and(option.victims)}{budget}"
    others = sorted([node for node in reasons if node not in candidates], key=reasons.__getitem__)
    for reason, alike in groupby(others, reasons.__getitem__):
        first, *more = alike
        if len(more) < ALIKE_MAX:
            yield from [(node, reason) for node in (first, *more)]
        else:
            yield f"{first} and {len(more):,} others", reason
