"""The rival writes the annotation of a ConfigMap as the driver's library does."""

import json
from datetime import datetime

import pytest

from kubeproof.conformance.conform.elector.locks import LockFormat, read_spec, recognise_lock
from kubeproof.conformance.conform.elector.rival import Rival
from kubeproof.conformance.conform.elector.testbed import Testbed
from kubeproof.conformance.operators.harness.control_plane.server import LEADER
from kubeproof.conformance.systems.election.trace.events import Timers
from tests.timing import run_in_virtual_time

TIME = "2027-01-15T08:00:00.250000Z"
SPEC = {"holderIdentity": "rival", "leaseDurationSeconds": 64, "acquireTime": TIME, "renewTime": TIME, "leaseTransitions": 2}
SAMPLES = {
    "client-go": {"leaseDurationSeconds": 16, "renewTime": "2026-01-01T00:00:00Z", "leaderTransitions": 0},
    "Python": {"leaseDurationSeconds": "16", "renewTime": "2026-01-01 00:00:00.123456"},
    "fabric8": {"leaseDuration": "PT16S", "renewTime": "2026-01-01T00:00:00.123456Z", "leaderTransitions": 0},
    "Jackson": {"leaseDuration": 16.0, "renewTime": 1767225600.5},
}


def make_config_map(annotation):
    return {"kind": "ConfigMap", "metadata": {"namespace": "a", "name": "b", "annotations": {LEADER: annotation, "c": "d"}}}


@pytest.mark.parametrize("library", SAMPLES)
def test_a_record_has_the_names_and_types_of_the_sample(library):
    sample = SAMPLES[library] | {"holderIdentity": "driver-1"}
    stored = make_config_map(json.dumps(sample))
    written = recognise_lock(stored).encode(SPEC, stored)
    record = json.loads(written["metadata"]["annotations"][LEADER])
    spec = read_spec(written)
    assert {name: isinstance(value, str) for name, value in record.items()} == {
        name: isinstance(value, str) for name, value in sample.items()
    }
    assert read_spec(stored)["leaseDurationSeconds"] == 16
    assert spec["holderIdentity"] == "rival"
    assert spec["leaseDurationSeconds"] == 64
    assert spec["renewTime"][:19] == TIME[:19]
    assert written["metadata"]["annotations"]["c"] == "d"


@pytest.mark.parametrize("annotation", ["", "[]", "{", '{"holderIdentity": ""}', pytest.param("[" * 100_000, id="nested")])
def test_a_config_map_without_a_holder_is_no_lock(annotation):
    assert recognise_lock(make_config_map(annotation)) is None


@pytest.mark.parametrize("value", ['"soon"', "null", "[]", "1e999", "NaN"])
def test_an_unreadable_field_is_omitted(value):
    annotation = f'{{"holderIdentity": "a", "leaseDurationSeconds": {value}, "renewTime": {value}}}'
    assert read_spec(make_config_map(annotation)) == {"holderIdentity": "a"}


def test_the_rival_writes_no_round_time():
    """The API server rejects a time without microseconds, and an elector in Python that copies one omits them if they are 0."""

    async def acquire():
        testbed = Testbed(Timers(16, 6, 2), 1_800_000_000, LockFormat("Lease", "default", "lock", {}))
        Rival(testbed).crash()
        return testbed.stored["spec"]

    spec = run_in_virtual_time(acquire())
    assert spec["holderIdentity"] == "rival"
    assert datetime.fromisoformat(spec["acquireTime"]).microsecond
