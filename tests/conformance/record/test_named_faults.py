"""`record etcd` exits with 0 only if it has used what the user has named."""

import pytest

from tests.commands import run
from tests.conformance.record.etcd import BINARY, needs_etcd

pytestmark = [needs_etcd, pytest.mark.xdist_group("processes")]


def record(folder, *options):
    return run(["record", "etcd", "--etcd", BINARY, "--out", "run.ndjson", *options], folder)


@pytest.mark.long
def test_a_fault_that_has_never_taken_place_is_no_success(tmp_path):
    done = record(tmp_path, "--operations", "1", "--faults", "leader")
    assert done.returncode == 2
    assert "no leadership transfer: it needs at least two members" in done.stdout


@pytest.mark.parametrize(
    "option", ["--members=3", "--clients=2", "--operations=5", "--seed=1", "--faults=kill", "--format=etcd-answers"]
)
def test_a_scenario_refuses_the_options_that_it_would_ignore(option, tmp_path):
    done = record(tmp_path, "--scenario", "two-changes-open-range", option)
    assert done.returncode == 3
    assert option.partition("=")[0] in done.stderr
    assert not (tmp_path / "run.ndjson").exists()
