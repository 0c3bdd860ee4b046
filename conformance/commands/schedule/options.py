"""The options of `kubeproof schedule`."""

from kubeproof.conformance.commands.options import Options
from kubeproof.conformance.run.settings.releases import GivenRelease


class ScheduleOptions(Options):
    """The dump of a cluster, and the pod or workload to place in it."""

    cluster: list[str]
    pod: str
    scheduler_config: str | None = None
    scheduler_plugins: str | None = None
    without_bugs: bool = False
    release: GivenRelease = None

    kind = "placement"
    patterns = ("cluster",)
