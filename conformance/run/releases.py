"""Reads the release of Kubernetes that a user names in a file or an argument, and reports a wrong one as bad input."""

from __future__ import annotations

from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.impl.release import DEFAULT_RELEASE, SUPPORTED, Release

GivenRelease = str | float | None
"""A release as users write it. Without quotes, YAML and TOML read it as a number."""


def read_named_release(given: GivenRelease) -> Release | None:
    """Return the release, if one is given. Raises InvalidInput."""
    return None if given is None else read_release(given)


def is_real(named: Release | None) -> bool:
    """Return whether the user has named a real release. Otherwise their cluster may be older than the reference."""
    return named in SUPPORTED


def read_release(given: GivenRelease, where: str = "release") -> Release:
    """Return the release, which is the default if none is given. Raises InvalidInput."""
    try:
        return DEFAULT_RELEASE if given is None else Release.parse(given)
    except ValueError as error:
        raise InvalidInput(where, None, str(error)) from None
