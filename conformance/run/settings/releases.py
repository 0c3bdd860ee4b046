"""Chooses the release of Kubernetes, for all commands.

Users run releases that the reference does not model. So a choice has both the version of their cluster, for Helm and for the
fields that exist, and the nearest modelled release, for all behaviour. Options and files keep a release as it was written.
"""

import re
from collections.abc import Iterable
from dataclasses import replace
from typing import NamedTuple

from msgspec import UNSET, UnsetType, structs

from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.impl.release import DEFAULT_RELEASE, KNOWN, PATCHES, SUPPORTED, Release

GivenRelease = str | float | None
"""A release as users write it. Without quotes, YAML and TOML read it as a number."""
EXPECTED = "expected a version of Kubernetes, such as 1.35 or v1.35.2"
_LATEST_MINOR = max(release.minor for release in SUPPORTED)
_VERSION = re.compile(r"[vV]?1\.(?P<minor>[0-9]{1,2})(\.((?P<patch>[0-9]{1,3})|x))?([-+][\w.+-]+)?")


class ReleaseChoice(NamedTuple):
    """The version of the user's cluster, and the release of the reference that stands in for it."""

    model: Release = DEFAULT_RELEASE
    minor: int | None = None
    """None if nothing has told the cluster's version."""
    patch: int | None = None
    is_reported: bool = False
    """Whether the version comes from the input, since the user has named none."""

    @property
    def is_known(self) -> bool:
        """Whether the cluster's version is known. Otherwise it may be older than the model."""
        return self.minor is not None

    @property
    def api_minor(self) -> int:
        """The minor version whose kinds and fields exist."""
        return self.model.minor if self.minor is None else self.minor

    @property
    def controllers(self) -> Release:
        """The nearest release whose controllers and scheduler are known. It may be older than any model."""
        if self.unmodelled_minor is None:
            return self.model
        return min(KNOWN, key=lambda release: abs(release.minor - self.api_minor))

    @property
    def unmodelled_minor(self) -> int | None:
        """The cluster's minor version, if it is not that of the model."""
        return None if self.minor == self.model.minor else self.minor

    @property
    def label(self) -> str:
        """The cluster's release, such as 1.33."""
        return self.model.value if self.minor is None else f"1.{self.minor}"

    @property
    def full_version(self) -> str:
        """The version with its patch. If the user has named none, that is the patch whose source the reference follows."""
        usual = {release.minor: patch for release, patch in PATCHES.items()}.get(self.api_minor, 0)
        return f"1.{self.api_minor}.{usual if self.patch is None else self.patch}"

    @property
    def caveat(self) -> str:
        """The line that tells the user that another release stands in for theirs. It is empty if none does."""
        if self.unmodelled_minor is None:
            return ""
        return f"Kubernetes {self.label} is not modelled, so kubeproof uses the behaviour of {self.model}, the nearest release"

    @property
    def controllers_caveat(self) -> str:
        """The line that tells the user that a whole cluster may differ from the model. It is empty if it may not."""
        if self.controllers is self.model:
            return ""
        return f"the controllers and the scheduler may also behave like those of Kubernetes {self.controllers}"

    @property
    def cluster_release(self) -> str | UnsetType:
        """The value for the field of this name in a result."""
        return UNSET if self.unmodelled_minor is None else self.label

    def behaves_like(self, other: ReleaseChoice) -> bool:
        """Return whether another choice has the same model, kinds and fields."""
        return self.model is other.model and self.api_minor == other.api_minor

    def mark(self, result: Result) -> Result:
        """Return a result that has the cluster's release, if another one has stood in for it."""
        if self.unmodelled_minor is None or result.verdict is Verdict.INVALID:
            return result
        return replace(result, details=structs.replace(result.details, cluster_release=self.label))


DEFAULT_CHOICE = ReleaseChoice()


def choose_release(
    named: GivenRelease | ReleaseChoice, reported: Iterable[object] = (), *, where: str = "release"
) -> ReleaseChoice:
    """Return the release that the user has `named`, or else the latest that the input has `reported`, or else the default.

    The latest counts because no component may be newer than its API server (Kubernetes' Version Skew Policy). A report that is
    no version, such as `fake` from a simulated node, tells nothing. An earlier choice counts as named, unless it is the
    default. Raises InvalidInput if `named` is no version.
    """
    if named is None or named == DEFAULT_CHOICE:
        versions = [choice._replace(is_reported=True) for choice in map(parse_release, reported) if choice]
        return max(versions, key=lambda choice: (choice.minor, choice.patch or 0), default=DEFAULT_CHOICE)
    if isinstance(named, ReleaseChoice):
        return named
    if choice := parse_release(named):
        return choice
    raise InvalidInput(where, None, f"{EXPECTED}, got {str(named)[:40]!r}")


def parse_release(given: object) -> ReleaseChoice | None:
    """Read 1.34, v1.34, 1.34.2 or v1.34.2-eks-1. Return None for anything else."""
    found = _VERSION.fullmatch(spell_release(given))
    if not found:
        return None
    minor = int(found["minor"])
    nearest = min(SUPPORTED, key=lambda release: abs(release.minor - minor))
    return ReleaseChoice(nearest, minor, int(found["patch"]) if found["patch"] else None)


def spell_release(given: object) -> str:
    """Return a release as a text. As a number, 1.30 has lost its zero, whereas 1.8 has not, since there is no release 1.80."""
    text = str(given).strip()
    if isinstance(given, float) and re.fullmatch(r"1\.[1-9]", text) and 10 * int(text[-1]) <= _LATEST_MINOR:
        return f"{text}0"
    return text


def check_release(given: GivenRelease, where: str = "release") -> str | None:
    """Return a release as a text, for a choice that has to wait for the input. Raises InvalidInput."""
    choose_release(given, where=where)
    return None if given is None else spell_release(given)
