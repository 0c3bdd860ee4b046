"""The options of `kubeproof manifests`."""

from kubeproof.conformance.commands.options import Invariants
from kubeproof.conformance.manifests.settings import Settings


class ManifestsOptions(Settings, kw_only=True):
    """The engine's settings, and what the job adds to them."""

    always: Invariants = []
    eventually: Invariants = []
    no_suggestions: bool = False
