"""Names the invariants that could not see across applications, since those cannot be rendered or may be in other clusters.

The rule "no pod of web runs beside one of db" is true of an overlay that has only web. If another overlay has db, that says
nothing, so the rule must not hold. The other applications are not rendered to find out, since a pull request may not reach them.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from kubeproof.conformance.manifests.applications.discovery import name_some
from kubeproof.conformance.manifests.applications.joints import has_listed_workload, lists_objects, select_workload_kinds
from kubeproof.conformance.manifests.applications.ledger import record
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.systems.kubernetes.inputs.repository.application_names import name_application
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.invariants.demands import make_demand
from kubeproof.conformance.systems.kubernetes.invariants.static import Assessment, select_for

SIGHT = "listed workloads"
"""The demand of an invariant that it sees the workloads which it asks about, in at least one application."""
UNRENDERED = "which cannot be rendered"
ELSEWHERE = "which may be in another cluster; to check applications together, list them in one kustomization"


def note_apart(inputs: Inputs, application: Application, others: Sequence[Application], entries: Sequence[Application]) -> Inputs:
    """Return assessed inputs with a remark for each invariant that might have read some of the `others`, or further `entries`.

    A deployer tells which applications of its own entry share a cluster, but nothing about another entry of `manifests`.
    """
    unrendered = [other for other in others if application.cluster and other.cluster == application.cluster and other.error]
    candidates = entries if application.cluster else [*others, *entries]
    by_cause = {UNRENDERED: unrendered, ELSEWHERE: [other for other in candidates if _may_be_beside(application, other)]}
    assessment = inputs.assessment
    remarks = []
    blind = {}
    for invariant in filter(lists_objects, (*assessment.searched, *assessment.evaluated)):
        parts = []
        for cause, apart in by_cause.items():
            unseen = [name_application(other.name) for other in apart if invariant.resources or select_for(other, [invariant])]
            if unseen:
                parts.append(f"{name_some([*dict.fromkeys(unseen)])}, {cause}")
        if not parts:
            continue
        reason = f"it does not see {', nor '.join(parts)}"
        remarks.append(f"the invariant {invariant.name}: {reason}")
        if invariant.resources and select_workload_kinds(invariant) and not has_listed_workload(invariant, assessment.objects):
            blind[invariant.name] = f"objects() finds none of the workloads that it asks about, and {reason}"
    _record_sight(assessment, blind)
    return replace(inputs, not_modelled=(*remarks, *inputs.not_modelled), blind_invariants=blind)


def _record_sight(assessment: Assessment, blind: Mapping[str, str]) -> None:
    """Record that each blind invariant must be checked elsewhere, and that the others are checked here."""
    for invariant in (*assessment.searched, *assessment.evaluated):
        if reason := blind.get(invariant.name):
            problem = f"the invariant {invariant.name} was checked in no application: {reason}"
            record(Account(demands=[make_demand(invariant, SIGHT, problem, "otherwise remove the invariant")]))
        else:
            record(Account(used={make_demand(invariant, SIGHT)}))


def _may_be_beside(application: Application, other: Application) -> bool:
    """Whether two applications may be in one cluster. The same chart with other values is another environment."""
    is_same_chart = application.chart and other.chart and application.chart.folder == other.chart.folder
    return not (other.name == application.name or is_same_chart or other.is_test)
