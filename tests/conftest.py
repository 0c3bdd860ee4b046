"""Fixtures for all tests."""

from __future__ import annotations

import pytest
from hypothesis import HealthCheck, settings

from tests import internal_errors

# Several parts of the tests share two cores, so the time of an example says nothing about it.
settings.register_profile("untimed", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("untimed")


@pytest.fixture(scope="session", autouse=True)
def fail_on_internal_errors():
    with pytest.MonkeyPatch.context() as patch:
        internal_errors.install(patch)
        yield


@pytest.fixture(scope="session")
def compiled_search() -> None:
    """Compile the search, for tests that compare what programs print: the first to compile it says so."""
    from kubeproof.conformance.explore.compiled.compiling import machine_code
    from kubeproof.conformance.run.limits import Limits
    from kubeproof.conformance.scenarios.explore import explore

    with machine_code():
        explore("two-phase-commit", (), Limits())
