"""The options of `kubeproof check`."""

from collections.abc import Iterator

from msgspec import structs

from kubeproof.conformance.commands.options import Invariants, Options, Seconds, list_assignments, reject_option
from kubeproof.conformance.run.settings.releases import GivenRelease


class CheckOptions(Options):
    """Traces or logs, and what they are checked against."""

    files: list[str]
    format: str | None = None
    spec: str | None = None
    merge: bool = False
    rules: str | None = None
    model: str | None = None
    always: Invariants = []
    eventually: Invariants = []
    release: GivenRelease = None
    clock_skew: Seconds | None = None
    cache_lag: Seconds | None = None
    all: bool = False
    scheduler_profiles: list[str] = []
    custom_controllers: list[str] = []
    whole_cluster: bool = False
    accepted: str | None = None
    update_accepted: bool = False
    object: str | None = None
    namespace: str | None = None
    initial_value: str | int | float | None = None
    forbid: list[str] = []

    kind = "check"
    patterns = ("files",)

    def require_valid(self, *, has_cluster: bool) -> None:
        """Raise InvalidInput for options that exclude each other."""
        if not self.files:
            raise reject_option("files", "expected a trace or a log")
        flags = [word.partition("=")[0] for word in self.list_flags()]
        if has_cluster:
            flags.append("--ray")
        if self.object is not None:
            for flag in flags:
                if flag not in ("--object", "--namespace", "--format", "--merge"):
                    raise reject_option(flag, f"expected no {flag} with --object, which checks no rule")
        elif self.namespace is not None:
            raise reject_option("--namespace", "expected --object with --namespace: a check reads all namespaces")
        if self.spec is not None:
            for flag in flags:
                if flag not in ("--spec", "--format", "--merge", "--cache-lag", "--forbid"):
                    raise reject_option(flag, f"expected no {flag} with --spec")
        elif self.forbid:
            raise reject_option("--forbid", "expected --spec FILE.py with --forbid, which names a hazard of that design")
        if has_cluster and (self.merge or "-" in self.files):
            problem = "expected files, and no --merge, with --ray: each file is checked by itself, on any machine"
            raise reject_option("--merge", problem)
        if has_cluster and self.accepted is not None:
            raise reject_option("--accepted", "expected no --accepted with --ray: one process compares all results with it")
        if self.whole_cluster and "-" in self.files:
            raise reject_option("--whole-cluster", "expected files or folders with --whole-cluster, got standard input")
        if self.merge and self.rules is not None:
            raise reject_option("--rules", "expected no --merge with --rules: a Run has the events of all nodes in one file")
        for flag in ("--model", "--initial-value"):
            if self.merge and flag in flags:
                raise reject_option(flag, f"expected no --merge with {flag}: a history is one file")
        if self.merge and self.release is not None and not self.whole_cluster:
            raise reject_option("--release", "expected no --merge with --release, which is for a file of recorded responses")
        if self.clock_skew is not None and not self.merge:
            problem = "expected --merge with --clock-skew: the lines of one file are taken in their order"
            raise reject_option("--clock-skew", problem)

    def list_flags(self) -> Iterator[str]:
        """Yield the options as they are written on the command line."""
        repeated = {
            "always": ("--always", list_assignments(self.always)),
            "eventually": ("--eventually", list_assignments(self.eventually)),
            "scheduler_profiles": ("--scheduler-profile", self.scheduler_profiles),
            "custom_controllers": ("--custom-controller", self.custom_controllers),
            "forbid": ("--forbid", self.forbid),
        }
        for name, value in structs.asdict(self).items():
            if name == "update_accepted":  # A command that repeats the check must not change the file.
                continue
            if name in repeated:
                flag, texts = repeated[name]
                yield from (f"{flag}={text}" for text in texts)
            elif value is True:
                yield f"--{name.replace('_', '-')}"
            elif name != "files" and value is not None and value is not False:
                yield f"--{name.replace('_', '-')}={value}"
