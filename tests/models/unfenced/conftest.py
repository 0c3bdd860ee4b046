"""The tests of this folder share an API server. Each has its own namespace and leaders."""

import secrets
from contextlib import ExitStack

import pytest

from kubeproof.conformance.conform.real_replay.control_plane import require_executables
from kubeproof.conformance.run.results.result import InvalidInput
from tests.models.unfenced.cluster import Cluster, start_plane


@pytest.fixture(scope="package")
def plane():
    try:
        require_executables()
    except InvalidInput as missing:
        pytest.skip(str(missing))
    with start_plane() as started:
        yield started


@pytest.fixture
def cluster(plane):
    with ExitStack() as stack:
        yield Cluster(stack, plane, f"test-{secrets.token_hex(4)}")
