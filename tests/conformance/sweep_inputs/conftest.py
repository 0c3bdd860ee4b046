import pytest

from tests.conformance.sweep_inputs.sweeping import Sweeper


@pytest.fixture
def sweeper(tmp_path, monkeypatch):
    return Sweeper(tmp_path, monkeypatch)
