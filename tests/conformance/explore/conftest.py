"""`make test-long` runs the tests of this folder."""

from collections.abc import Iterator

import pytest

from kubeproof.conformance.explore.compiled.compiling import machine_code


@pytest.fixture(scope="module", autouse=True)
def _machine_code() -> Iterator[None]:
    """Small searches would be interpreted. test_interpreting.py compares the two."""
    with machine_code():
        yield


def pytest_itemcollected(item: pytest.Item) -> None:
    item.add_marker(pytest.mark.long)
