"""Makes the table of features: which components of a cluster conform, differ or are absent."""

from collections.abc import Collection, Iterable, Mapping, Sequence

from kubeproof.conformance.conform.cluster.comparison.failovers import DURABLE
from kubeproof.conformance.conform.cluster.plans import Case
from kubeproof.conformance.conform.cluster.player import Played
from kubeproof.conformance.conform.cluster.repeating import Sighting
from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.operators.harness.control_plane.rules import ESTABLISHED_BY
from kubeproof.conformance.operators.harness.record import find_witness
from kubeproof.conformance.run.results.features import Feature, Support, merge_features
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.impl.control_plane.names import ACCOUNTS, SCHEDULER


def list_features(
    cases: Iterable[Case],
    played: Sequence[Played],
    doubts: Iterable[Sighting],
    accepted: Collection[str],
    absent: Mapping[str, str],
    unfinished: Mapping[str, str],
) -> list[Feature]:
    """Return a row for each component that was to be tested. Those that are `absent` or `unfinished` come with a reason.

    A doubt whose key the user has `accepted` is a known difference, although only one run has had it.
    """
    unknown = {**unfinished}
    for run in played:
        if run.account.gaps or not run.is_complete:
            unknown |= dict.fromkeys(run.case.features, f"the plan {run.case.name} {_describe_outcome(run)}")
    rows = [Feature(name, Support.ABSENT, reason) for name, reason in absent.items()]
    for doubt in doubts:
        component = _find_component(doubt.finding, doubt.played.case, absent)
        if doubt.key in accepted:
            rows.append(Feature(component, Support.DIFFERS, doubt.finding.property))
        else:
            unknown[component] = doubt.finding.property
    rows += [Feature(name, Support.UNKNOWN, reason) for name, reason in unknown.items()]
    for run in played:
        for finding in run.differences.values():
            rows.append(Feature(_find_component(finding, run.case, absent), Support.DIFFERS, finding.property))
        if run.lack:
            rows.append(Feature(run.lack, Support.ABSENT))
        if run.is_complete:
            rows += [Feature(name, Support.CONFORMS) for name in run.case.features if name not in (*absent, *unknown)]
    for case in (*cases, *(run.case for run in played)):
        rows += [Feature(name, Support.UNKNOWN, "none of its plans has run to its end") for name in case.features]
    return merge_features(sorted(rows, key=lambda row: row.name))


def _describe_outcome(run: Played) -> str:
    if run.has_lost_unready_node:
        return "has ended early, since its unready node was deleted"
    return "is not settled" if run.is_complete else "has ended early"


def _find_component(finding: AnyFinding, case: Case, absent: Mapping[str, str]) -> str:
    """Return the component that has made a wrong write or has omitted one. If that is unclear, it is the plan's."""
    if finding.property == DURABLE:
        return API_SERVER
    witness = find_witness(finding)
    actor = witness.write.controller if witness and witness.write else ""
    if actor == SCHEDULER:
        return actor
    suspects = [component for component, account in ACCOUNTS.items() if account == actor]
    suspects += ESTABLISHED_BY.get(finding.property, ())
    return min(suspects or case.features, key=lambda component: (component in absent, component not in case.features))
