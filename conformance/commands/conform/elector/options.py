"""The options of `kubeproof conform elector`."""

from kubeproof.conformance.commands.options import Options, Positive


class ElectorOptions(Options):
    """The driver of an elector. Its timers are whole seconds."""

    command: str | list[str]
    lease: Positive = 16
    renew: Positive = 6
    retry: Positive = 2
    leading: str = "^LEADING"
    stopped: str = "^STOPPED"
    existing_lease: bool = False
    only: str | None = None
    forbid: list[str] = []
    out: str | None = None
    """The folder for all Runs."""
    jobs: Positive | None = None
    """The tests mostly wait, so their number does not depend on the processors."""
    accepted: str | None = None
    update_accepted: bool = False

    kind = "conform"


DEFAULTS = ElectorOptions(command=[])
