"""The options of `kubeproof verify`."""

from kubeproof.conformance.commands.options import Options, Seconds, reject_option


class VerifyOptions(Options):
    """Which configuration is checked, and what replaces its defaults."""

    quick: bool = False
    shipped: bool = False
    no_shipped: bool = False
    base: str | None = None
    release: str | None = None
    keep_steps: bool = False
    time_limit: Seconds | None = None
    """The limit is for all jobs together."""
    memory_limit: float | None = None
    part: str | None = None
    """The only part of what ships that is checked."""
    tests_edits: bool = False
    """Whether edits are searched for with which a blocked change passes."""
    files: list[str] = []
    """Manifests that are checked instead of the entries of the configuration."""

    def require_valid(self) -> None:
        """Raise InvalidInput for options that exclude each other."""
        if self.shipped and self.no_shipped:
            raise reject_option("--shipped", "--shipped and --no-shipped exclude each other")
        if self.shipped and self.base:
            raise reject_option("--shipped", "--shipped and --base exclude each other")
        if self.part is not None and not self.shipped:
            raise reject_option("--part", "--part names a part of kubeproof itself: add --shipped")
        if self.shipped and self.release:
            raise reject_option("--release", "--release needs a configuration: --shipped uses none, so omit one of the two")
        if self.files and (self.shipped or self.quick):
            raise reject_option("--shipped", "--shipped and --quick check kubeproof itself, and take no FILE")
        if self.files and self.base:
            raise reject_option("--base", "--base finds the changed manifests itself: omit either it or FILE")
        if self.tests_edits and not self.base:
            raise reject_option("--diff", "--diff needs the commit to compare with: add --base REF")
