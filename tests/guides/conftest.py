"""The terminal in which the blocks of the guides run."""

import pytest

from tests.guides.terminal import Terminal


@pytest.fixture
def terminal(tmp_path, tmp_path_factory):
    return Terminal(tmp_path, tmp_path_factory.mktemp("temporary"))
