"""The options of `kubeproof conform cluster`."""

from kubeproof.conformance.commands.options import Count, Options, Positive, Seconds
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import GivenRelease

GENERATED = 20
"""The number of generated plans that a seed adds to the default run."""
JOBS = 10
ROUNDS = 2


class ClusterOptions(Options):
    """A running cluster, and its plans. There is no key for failovers, since no file may kill a part of a cluster."""

    kubeconfig: str
    context: str | None = None
    plans: list[str] = []
    generate: Positive | None = None
    seed: Count = 0
    families: list[str] = []
    cluster_nodes: str | None = None
    """The image that all pods run on the cluster's own nodes."""
    scheduler_name: str = "default-scheduler"
    """The schedulerName that the pods of the test ask for. Admission may replace it."""
    allow_workloads: bool = False
    patience: Seconds = 25
    jobs: Positive | None = None
    no_shrink: bool = False
    release: GivenRelease = None
    accepted: str | None = None
    update_accepted: bool = False
    out: str | None = None
    """The folder for the Runs."""

    kind = "conform"
    patterns = ("plans",)

    def require_valid(self) -> None:
        """Raise InvalidInput for an option that would be ignored, or that would select a cluster unasked."""
        for flag, value in {
            "--kubeconfig": self.kubeconfig,
            "--context": self.context,
            "--cluster-nodes": self.cluster_nodes,
            "--scheduler-name": self.scheduler_name,
        }.items():
            if value == "":  # An unset variable in a script must not select the default.
                raise InvalidInput(flag, None, "expected a name, got an empty one")
        if self.families and not self.generate:
            raise InvalidInput("--family", None, "expected --generate, too")


DEFAULTS = ClusterOptions(kubeconfig="")
