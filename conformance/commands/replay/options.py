"""The options of `kubeproof replay`."""

from __future__ import annotations

from kubeproof.conformance.commands.options import Options, reject_option


class ReplayOptions(Options):
    """Runs, and the code on which they are reproduced."""

    files: list[str]
    node: str | None = None
    model: str | None = None
    real: bool = False

    kind = "replay"
    patterns = ("files",)

    def require_valid(self) -> None:
        """Raise InvalidInput for options that exclude each other."""
        if self.real and (self.node or self.model):
            raise reject_option("--real", "--real replays Runs of `failover --search`, which have no --node or --model")
