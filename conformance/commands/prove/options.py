"""The options of `kubeproof prove`."""

from kubeproof.conformance.commands.options import Options, reject_option
from kubeproof.conformance.run.settings.releases import GivenRelease


class ProveOptions(Options):
    """Specifications that ship, or FILE.py[:NAME]. Without any, these are all that ship."""

    specs: list[str] = []
    property: str | None = None
    mutants: bool = False
    explain: bool = False
    second_opinion: bool = False
    update_hints: bool = False
    release: GivenRelease = None
    forbid: list[str] = []

    kind = "proof"
    patterns = ("specs",)

    def require_valid(self, *, has_cluster: bool) -> None:
        """Raise InvalidInput for options that exclude each other."""
        from kubeproof.conformance.proofs.custom_file import is_file_name

        if self.mutants and self.second_opinion:
            raise reject_option("--mutants", "--mutants cannot be combined with --second-opinion")
        if self.mutants and self.release is not None:
            raise reject_option("--release", "--mutants cannot be combined with --release, as mutants are the same in all")
        if self.mutants and self.forbid:
            raise reject_option("--forbid", "--mutants cannot be combined with --forbid, as only a design has hazards")
        if self.property == "":
            raise reject_option("--property", "expected the name of a property, got nothing")
        if self.mutants and self.property and self.update_hints:
            raise reject_option("--update-hints", "--update-hints needs all mutants, so omit --property")
        if (has_cluster or self.update_hints) and any(map(is_file_name, self.specs)):
            raise reject_option("--update-hints", "--ray and --update-hints work only for the specifications that ship")
