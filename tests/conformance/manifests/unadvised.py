"""A fixture for files whose tests read no suggestion for manifests. Importing it applies it to the whole file."""

import pytest

from kubeproof.conformance.manifests.explanations.suggestions import Advice, Adviser


@pytest.fixture(autouse=True)
def skip_suggestions(monkeypatch):
    """The search for a fix takes longer than a small check, and changes no verdict."""
    monkeypatch.setattr(Adviser, "suggest", lambda *_: Advice([]))
