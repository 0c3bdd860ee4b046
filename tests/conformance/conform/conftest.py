"""Some of these tests need a release of Kubernetes, which continuous integration has only for `make test-long`."""

import pytest


def pytest_itemcollected(item):
    item.add_marker(pytest.mark.long)
