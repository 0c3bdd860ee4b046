"""The options of `kubeproof failover`."""

import msgspec

from kubeproof.conformance.commands.options import Assignments, Count, Invariants, Options, reject_option
from kubeproof.conformance.run.results.details.failover import OUTAGE_HAZARDS
from kubeproof.conformance.run.settings.releases import GivenRelease


class FailoverOptions(Options):
    """The files of a control plane, and whether to search it. Several descriptions are several control planes."""

    files: list[str] = []
    pairs: bool = False
    seeds: Count = 3
    release: GivenRelease = None
    search: bool = False
    settings: Assignments = msgspec.field(default=[], name="set")
    forbid: list[str] = []
    always: Invariants = []
    eventually: Invariants = []
    no_suggestions: bool = False

    kind = "failover"
    patterns = ("files",)

    def list_search_flags(self) -> list[str]:
        """Return the given options that only the search has."""
        given = {
            "--set": self.settings,
            "--forbid": set(self.forbid).difference(OUTAGE_HAZARDS),
            "--always": self.always,
            "--eventually": self.eventually,
            "--no-suggestions": self.no_suggestions,
        }
        return [flag for flag, value in given.items() if value]

    def require_valid(self) -> None:
        """Raise InvalidInput for options that exclude each other."""
        if self.search and (self.pairs or self.seeds != DEFAULTS.seeds):
            flag = "--pairs" if self.pairs else "--seeds"
            raise reject_option(flag, "the search has neither `pairs` nor `seeds`; for two faults, add `set = {faults = 2}`")
        if not (self.search or self.files):
            raise reject_option("files", "expected the files of a control plane, or `search = true`")


DEFAULTS = FailoverOptions()
