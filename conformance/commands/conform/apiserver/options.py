"""The options of `kubeproof conform apiserver`."""

import re
from collections.abc import Mapping

from kubeproof.conformance.commands.options import Count, Options, Positive, Seconds
from kubeproof.conformance.run.process.fault_commands import require_valid_commands
from kubeproof.conformance.run.results.result import InvalidInput


class ApiServerOptions(Options):
    """API servers to start, or the contexts of running ones."""

    command: str | list[str] = []
    servers: Positive | None = None
    etcd: str | None = None
    store: str | None = None
    faults: list[str] = []
    contexts: list[str] = []
    kubeconfig: str | None = None
    custom_faults: dict[str, str] = {}
    resources: list[str] = []
    objects: list[str] = []
    no_races: bool = False
    duration: Seconds = 2
    rounds: Positive = 1
    seed: Count | None = None
    timeout: Seconds = 30
    forbid: list[str] = []
    out: str | None = None
    """The folder for all Runs."""
    accepted: str | None = None
    update_accepted: bool = False

    kind = "conform"

    def require_valid(self) -> None:
        """Raise InvalidInput for an option that would be ignored, or that would select a cluster unasked."""
        require_valid_commands(self.custom_faults)
        for name in self.resources:
            if not re.fullmatch(r"[a-z0-9-]+(\.[a-z0-9-]+)*", name):
                raise InvalidInput(
                    "--resource", None, f"expected a plural with its group, such as deployments.apps, got {name!r}"
                )
        if not all(self.contexts):  # An unset variable in a script must not select the current context.
            raise InvalidInput("--context", None, "expected the name of a context, got an empty one")
        for flag, value in {"--etcd": self.etcd, "--store": self.store, "--kubeconfig": self.kubeconfig}.items():
            if value is not None and not value.strip():
                raise InvalidInput(flag, None, "expected a value, got an empty one")
        if self.contexts:
            of_started = {
                "COMMAND": self.command or None,
                "--servers": self.servers,
                "--etcd": self.etcd,
                "--store": self.store,
                "--faults": self.faults or None,
            }
            _reject(of_started, "expected either this or --context, which starts no servers")
        else:
            _reject({"--kubeconfig": self.kubeconfig}, "expected --context, too: the current context is never used unasked")
        if self.store is not None:
            _reject({"--etcd": self.etcd}, "expected either this or --store")


DEFAULTS = ApiServerOptions()


def _reject(options: Mapping[str, object], problem: str) -> None:
    for option, value in options.items():
        if value is not None:
            raise InvalidInput(option, None, problem)
