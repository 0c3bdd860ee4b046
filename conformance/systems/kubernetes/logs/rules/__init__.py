"""The rules of the API and of its components, each checked once against the history, whatever the source of a line."""

from kubeproof.conformance.systems.kubernetes.logs.rules.addresses import Addresses
from kubeproof.conformance.systems.kubernetes.logs.rules.bindings import Bindings
from kubeproof.conformance.systems.kubernetes.logs.rules.capacity import Capacity
from kubeproof.conformance.systems.kubernetes.logs.rules.completeness import Completeness, Progress
from kubeproof.conformance.systems.kubernetes.logs.rules.effects import Effects
from kubeproof.conformance.systems.kubernetes.logs.rules.elections import Elections
from kubeproof.conformance.systems.kubernetes.logs.rules.events import Events
from kubeproof.conformance.systems.kubernetes.logs.rules.evictions import Evictions
from kubeproof.conformance.systems.kubernetes.logs.rules.existence import Existence
from kubeproof.conformance.systems.kubernetes.logs.rules.leaders import Leaders
from kubeproof.conformance.systems.kubernetes.logs.rules.lists import Lists
from kubeproof.conformance.systems.kubernetes.logs.rules.quotas import Quotas
from kubeproof.conformance.systems.kubernetes.logs.rules.rejections import DryRuns, Rejections
from kubeproof.conformance.systems.kubernetes.logs.rules.renewals import Renewals
from kubeproof.conformance.systems.kubernetes.logs.rules.revisions import Revisions
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule
from kubeproof.conformance.systems.kubernetes.logs.rules.succession import Succession

RULES: tuple[type[Rule], ...] = (
    Events,
    Revisions,
    Succession,
    Completeness,
    Progress,
    Existence,
    Effects,
    Lists,
    Rejections,
    DryRuns,
    Bindings,
    Capacity,
    Quotas,
    Addresses,
    Elections,
    Leaders,
    Renewals,
    Evictions,
)
