"""Reads the release of Kubernetes that a user names in a file or an argument, and reports a wrong one as bad input."""

from __future__ import annotations

from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.impl.release import MIXED, Release

GivenRelease = str | float | None
"""A release as users write it. Without quotes, YAML and TOML read it as a number."""


def read_release(given: GivenRelease, where: str = "release") -> Release:
    """Return the release, which is the mix if none is given. Raises InvalidInput."""
    try:
        return MIXED if given is None else Release.parse(given)
    except ValueError as error:
        raise InvalidInput(where, None, str(error)) from None
