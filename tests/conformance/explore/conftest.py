"""The tests of this folder run the search as machine code."""

from collections.abc import Iterator

import pytest

from kubeproof.conformance.explore.compiled.compiling import force_machine_code


@pytest.fixture(scope="module", autouse=True)
def _machine_code() -> Iterator[None]:
    """Small searches would be interpreted. test_interpreting.py compares the two."""
    with force_machine_code():
        yield
