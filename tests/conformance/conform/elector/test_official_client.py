"""The elector of the official Python client, with the driver of `kubeproof init --examples`. `make test-electors` runs this."""

import sys
from concurrent.futures import ThreadPoolExecutor
from importlib.util import find_spec

import pytest

from kubeproof.conformance.cli.init import EXAMPLES
from tests.conformance.conform.elector.test_elector_command import assert_causes, conform

pytestmark = [pytest.mark.long, pytest.mark.skipif(not find_spec("kubernetes"), reason="`make test-electors` runs it")]

LOCKS = ("lease", "configmap")


@pytest.fixture(scope="module")
def results():
    arguments = "--only", "^(partition-silent|rival-longer-lease)$", "--", sys.executable, str(EXAMPLES / "electors/driver.py")
    with ThreadPoolExecutor(len(LOCKS)) as pool:
        yield {lock: pool.submit(conform, *arguments, lock) for lock in LOCKS}


@pytest.mark.parametrize("lock", LOCKS)
def test_it_has_no_deadline_and_waits_for_its_own_duration(results, lock):
    assert_causes(results[lock], ["no_deadline", "own_duration"])
    assert results[lock].result()[0]["lock"].lower() == lock
