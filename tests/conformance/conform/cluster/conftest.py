"""Each test runs in an empty folder, with the plan scaling.yaml."""

from pathlib import Path

import pytest

from tests.conformance.conform.cluster.served import SCALING


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("scaling.yaml").write_text(SCALING)
