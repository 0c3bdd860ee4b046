"""The proofs of all specifications, with their controls."""

import pytest

from kubeproof.conformance.commands.verify.proofs import prove_specifications
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.workers.executor import InProcess
from tests.shipped.cases import list_failures

pytestmark = pytest.mark.long


def test_the_specifications_are_proven(tmp_path, monkeypatch):
    """They are one case, since they share their links."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))  # The job would resume a run that the user has interrupted.
    assert list_failures([*prove_specifications(Limits, InProcess(), is_quick=False)]) == []
