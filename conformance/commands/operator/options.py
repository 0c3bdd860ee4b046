"""The options of `kubeproof operator`."""

from kubeproof.conformance.commands.options import Options, Seconds
from kubeproof.conformance.operators.harness.surroundings import Network
from kubeproof.conformance.operators.options import PATIENCE_S
from kubeproof.conformance.run.settings.releases import GivenRelease


class CampaignOptions(Options, kw_only=True):
    """What `operator` shares with `conform controller-manager` and `conform scheduler`."""

    pairs: bool = False
    patience: Seconds = PATIENCE_S
    only: str | None = None
    replay: str | None = None
    resume: bool = False
    upgrade_from: str | list[str] = []
    release: GivenRelease = None


class OperatorOptions(CampaignOptions):
    """A plan, and the command that starts the operator."""

    plan: str
    command: str | list[str]
    service_account: str | None = None
    faults: int = 1
    """Stored configurations have this key, where 2 means `pairs`."""
    network: Network = "loopback"
    stubs: list[str] = []
    spec: str | None = None

    kind = "operator"
