"""The options of an entry of `designs`."""

import msgspec

from kubeproof.conformance.commands.options import Assignments, Options, Seconds
from kubeproof.conformance.run.settings.releases import GivenRelease


class DesignOptions(Options):
    """Designs of built-in controllers, as FILE.py[:NAME], and the audit logs that are checked against each."""

    files: list[str]
    logs: list[str] = []
    samples: str | None = None
    settings: Assignments = msgspec.field(default=[], name="set")
    forbid: list[str] = []
    release: GivenRelease = None
    cache_lag: Seconds | None = None

    kind = "design"
    patterns = ("files", "logs")
