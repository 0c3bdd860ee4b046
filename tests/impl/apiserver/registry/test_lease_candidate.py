"""The objects of coordinated leader election (pkg/apis/coordination/validation)."""

import pytest

from kubeproof.impl.apiserver.registry.lease_candidate import CoordinatedLeaseStrategy, LeaseCandidateStrategy

CANDIDATE = {"leaseName": "a", "binaryVersion": "1.36.0", "emulationVersion": "1.36.0", "strategy": "OldestEmulationVersion"}


@pytest.mark.parametrize(
    ("change", "fields"),
    [
        ({}, []),
        ({"leaseName": "b"}, ["leaseName"]),
        ({"leaseName": ""}, ["leaseName", "leaseName"]),
        ({"binaryVersion": "1.9.0"}, ["binaryVersion"]),
        ({"emulationVersion": "0.0.0"}, ["emulationVersion"]),
        ({"emulationVersion": "1.36", "strategy": "example.com/own"}, ["emulationVersion"]),
        ({"emulationVersion": "", "binaryVersion": "", "strategy": ""}, ["binaryVersion", "strategy"]),
        ({"strategy": "own"}, ["strategy.strategy"]),
    ],
)
def test_the_update_of_a_candidate(change, fields):
    causes = LeaseCandidateStrategy().validate({"spec": CANDIDATE | change}, {"spec": CANDIDATE}, "")
    assert [cause.field.removeprefix("spec.") for cause in causes] == fields


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({"leaseTransitions": -1}, "leaseTransitions"),
        ({"preferredHolder": "a"}, "preferredHolder"),
        ({"preferredHolder": "a", "strategy": "own"}, "strategy.strategy"),
    ],
)
def test_an_invalid_lease(spec, field):
    assert [cause.field for cause in CoordinatedLeaseStrategy().validate({"spec": spec}, None, "")] == [f"spec.{field}"]
