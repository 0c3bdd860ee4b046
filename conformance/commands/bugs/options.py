"""The options of `kubeproof bugs`."""

from kubeproof.conformance.commands.options import Options


class BugOptions(Options):
    """Documented bugs. Without any, these are all whose nodes are installed."""

    ids: list[str] = []

    kind = "bug"
