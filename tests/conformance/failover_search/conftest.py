"""Keeps the searches of this folder from collecting the garbage of the whole worker."""

import pytest

from kubeproof.conformance.run.process import collector


@pytest.fixture(autouse=True)
def _leave_the_collection_to_the_worker(monkeypatch):
    """A search frees the memos of earlier ones in a pass over all objects, which takes seconds among all tests.

    The worker collects by itself once it has grown much.
    """
    monkeypatch.setattr(collector, "collect_exempted", collector._exempted_counts.clear)
