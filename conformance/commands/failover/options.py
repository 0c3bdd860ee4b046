"""The options of `kubeproof failover`."""

from __future__ import annotations

from kubeproof.conformance.commands.options import Count, Options


class FailoverOptions(Options):
    """The files of a control plane. Several descriptions are several control planes."""

    files: list[str]
    pairs: bool = False
    seeds: Count = 3
    release: str | None = None

    kind = "failover"
    patterns = ("files",)


DEFAULTS = FailoverOptions(files=[])
