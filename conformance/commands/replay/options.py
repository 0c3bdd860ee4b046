"""The options of `kubeproof replay`."""

from kubeproof.conformance.commands.options import Options, reject_option, require_clear_node
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.durations import parse_duration


class ReplayOptions(Options):
    """Runs, and the code on which they are reproduced."""

    files: list[str]
    node: str | None = None
    model: str | None = None
    real: bool = False
    lasting: str | None = None

    kind = "replay"
    patterns = ("files",)

    def require_valid(self) -> None:
        """Raise InvalidInput for options that exclude each other."""
        for flag, value in (("--node", self.node), ("--model", self.model)):
            if value is not None and not value.strip():
                raise reject_option(flag, f"{flag} is empty: give it a value, or omit it")
        require_clear_node(self.node)
        if self.real and (self.node or self.model):
            raise reject_option("--real", "--real replays Runs of `failover --search`, which have no --node or --model")
        if self.read_lasting() is not None and not self.real:
            raise reject_option("--lasting", "--lasting needs --real, as the model has no time")

    def read_lasting(self) -> float | None:
        """Return the seconds for which the fault lasts. Raises InvalidInput."""
        try:
            return None if self.lasting is None else float(parse_duration(self.lasting))
        except ValueError as error:
            raise InvalidInput("--lasting", None, str(error)) from None
