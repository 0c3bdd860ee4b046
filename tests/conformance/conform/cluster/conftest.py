"""Each test runs in an empty folder, with the plan scaling.yaml."""

from pathlib import Path

import pytest

from kubeproof.conformance.conform.cluster import campaign
from kubeproof.conformance.conform.cluster.survey import Survey, load_probes
from tests.conformance.conform.cluster.served import SCALING


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("scaling.yaml").write_text(SCALING)


@pytest.fixture
def no_survey(monkeypatch):
    """Take all components as present. Their survey costs more than a small plan."""
    monkeypatch.setattr(campaign, "survey_cluster", lambda *_: Survey(frozenset(load_probes()), confines_pods=True))
