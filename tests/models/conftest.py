"""`make test-long` runs the tests of this folder."""

import pytest


def pytest_itemcollected(item: pytest.Item) -> None:
    item.add_marker(pytest.mark.long)
