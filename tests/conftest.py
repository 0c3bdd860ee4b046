"""Fixtures for all tests."""

from __future__ import annotations

import pytest
from hypothesis import HealthCheck, settings

# Several parts of the tests share two cores, so the time of an example says nothing about it.
settings.register_profile("untimed", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("untimed")


@pytest.fixture(scope="session")
def compiled_search() -> None:
    """Compile the search, for tests that compare what programs print: the first to compile it says so."""
    from kubeproof.conformance.run.limits import Limits
    from kubeproof.conformance.scenarios.explore import explore

    explore("two-phase-commit", (), Limits())
