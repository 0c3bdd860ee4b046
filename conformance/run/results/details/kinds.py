"""The table of the kinds of result and the types of their details, for the schema and for reading details from JSON."""

from collections.abc import Mapping

import msgspec

from kubeproof.conformance.run.results.details.apiserver import ApiServerDetails
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.campaign import CampaignDetails, ComponentDetails
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.cluster import ClusterDetails
from kubeproof.conformance.run.results.details.elector import ElectorDetails
from kubeproof.conformance.run.results.details.exploration import BugDetails, ExplorationDetails
from kubeproof.conformance.run.results.details.failover import FailoverDetails
from kubeproof.conformance.run.results.details.manifests import BaseDetails, ManifestsDetails
from kubeproof.conformance.run.results.details.node import NodeDetails
from kubeproof.conformance.run.results.details.placement import PlacementDetails
from kubeproof.conformance.run.results.details.proof import MutantDetails, ProofDetails
from kubeproof.conformance.run.results.details.raft import ComparisonDetails, InteractionDetails
from kubeproof.conformance.run.results.details.replay import ReplayDetails
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.details.store import StoreDetails
from kubeproof.conformance.run.results.details.timing import TimingDetails

KINDS: Mapping[str, tuple[type[Details], ...]] = {
    "check": (CheckDetails,),
    "exploration": (ExplorationDetails, NodeDetails),
    "manifests": (ManifestsDetails, BaseDetails),
    "operator": (CampaignDetails,),
    "conform": (ComponentDetails, StoreDetails, ApiServerDetails, ElectorDetails, ClusterDetails),
    "proof": (ProofDetails,),
    "mutant": (MutantDetails,),
    "simulation": (SimulationDetails,),
    "replay": (ReplayDetails,),
    "bug": (BugDetails,),
    "comparison": (ComparisonDetails,),
    "interaction": (InteractionDetails,),
    "placement": (PlacementDetails,),
    "failover": (FailoverDetails,),
    "timing": (TimingDetails,),
    "requirement": (),
}
"""The types by `Result.kind`. A result of any kind may instead have plain Details, as when its input cannot be read."""


def read_details(kind: str, fields: Mapping[str, object]) -> Details:
    """Convert JSON values to the details of a kind. Raises msgspec.ValidationError if they do not fit."""
    candidates: list[type[Details]] = [Details, *KINDS.get(kind, ())]
    for type_ in candidates:
        if fields.keys() <= set(type_.__struct_fields__):
            return msgspec.convert(fields, type_)
    raise msgspec.ValidationError(f"expected the fields of a result of the kind {kind}, got {', '.join(fields)}")
