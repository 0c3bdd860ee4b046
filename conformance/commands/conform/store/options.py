"""The options of `kubeproof conform store`."""

from kubeproof.conformance.commands.options import Options, Positive, Seconds
from kubeproof.conformance.run.process.fault_commands import require_valid_commands
from kubeproof.conformance.run.results.result import InvalidInput


class StoreOptions(Options):
    """A running store. There is no key for a user, since a password does not belong in a repository."""

    endpoint: str | list[str]
    """The URLs of the members, as a list or separated by commas."""
    cacert: str | None = None
    cert: str | None = None
    key: str | None = None
    compact: bool | None = None
    only: str | None = None
    timeout: Seconds = 12
    duration: Seconds = 10
    release: str | None = None
    custom_faults: dict[str, str] = {}
    rounds: Positive = 1
    stress: bool = False
    accepted: str | None = None
    update_accepted: bool = False

    kind = "conform"

    def require_valid(self) -> None:
        """Raise InvalidInput for a wrong fault, or for an option that would be ignored."""
        require_valid_commands(self.custom_faults)
        if self.rounds > 1 and not self.custom_faults:
            raise InvalidInput("--rounds", None, "expected --custom-fault, too: only faults are repeated")
        if self.stress and not self.custom_faults:
            raise InvalidInput("--stress", None, "expected --custom-fault, too: only faults are aimed")


DEFAULTS = StoreOptions(endpoint="")
