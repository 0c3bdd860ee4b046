"""The presenter of each kind of result. A row names its module, which is imported only for such a result."""

from importlib import import_module

from kubeproof.conformance.report.presenter import AnyPresenter, Present, Presenter
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.result import Result

BY_DETAILS = {
    "ApiServerDetails": "conform.apiserver.presenter:ApiServerPresenter",
    "BugDetails": "bugs.presenter:BugPresenter",
    "CampaignDetails": "operator.presenter:OperatorPresenter",
    "CheckDetails": "check.presenter:CheckPresenter",
    "ClusterDetails": "conform.cluster.presenter:ClusterPresenter",
    "ComparisonDetails": "compare.presenter:ComparisonPresenter",
    "ComponentDetails": "conform.component.presenter:ComponentPresenter",
    "ElectorDetails": "conform.elector.presenter:ElectorPresenter",
    "ExplorationDetails": "explore.presenter:ExplorationPresenter",
    "FailoverDetails": "failover.presenter:FailoverPresenter",
    "InteractionDetails": "interaction.presenter:InteractionPresenter",
    "NodeDetails": "explore.node_presenter:NodePresenter",
    "PlacementDetails": "schedule.presenter:PlacementPresenter",
    "ReplayDetails": "replay.presenter:ReplayPresenter",
    "SimulationDetails": "simulate.presenter:SimulationPresenter",
    "StoreDetails": "conform.store.presenter:StorePresenter",
    "TimingDetails": "election_timers.presenter:TimingPresenter",
}
BY_KIND = {
    "manifests": "manifests.presenter:ManifestsPresenter",
    "mutant": "prove.presenter:ProofPresenter",
    "proof": "prove.presenter:ProofPresenter",
    "requirement": "requirements:RequirementPresenter",
}
"""These take all results of their kind, also those without details, as when the input cannot be read."""
SWEEP = "explore.sweep:SweepPresenter"
"""A sweep has the details of an exploration, but no states to tell of."""
DESIGN = "explore.designs:DesignPresenter"


def present(result: Result) -> AnyPresenter:
    """Return the presenter of a result, with its default settings."""
    row = BY_KIND.get(result.kind) or BY_DETAILS.get(type(result.details).__name__)
    if getattr(result.details, "sweep", None):
        row = SWEEP
    if isinstance(result.details, ExplorationDetails) and result.details.design:
        row = DESIGN
    if row is None:
        return Presenter(result)
    module, _, name = row.partition(":")
    presenter: AnyPresenter = getattr(import_module(f"{__package__}.{module}"), name)(result)
    return presenter


def prefer(chosen: Present, details: type[Details]) -> Present:
    """Return a function that uses a job's own presenter, unless the job has failed before it had these details."""
    return lambda result: chosen(result) if isinstance(result.details, details) else present(result)
