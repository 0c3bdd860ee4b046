"""Documented bugs are found in simulated clusters, and the manual lists all of them."""

from __future__ import annotations

import pytest

from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.simulation.bugs import FOUND, Found
from kubeproof.impl.control_plane.bugs import NAMES
from kubeproof.impl.etcd.bugs import KNOWN_BUGS as ETCD_BUGS
from kubeproof.impl.store import KNOWN_BUGS as STORE_BUGS
from tests.conformance.systems.kubernetes.simulation.seeds import run

QUICK = "renewals_not_observed", "stopped_instances_missing", "failed_creations_stay_counted"


@pytest.mark.parametrize("row", [pytest.param(each, marks=() if each.bug in QUICK else pytest.mark.slow) for each in FOUND])
def test_a_bug_is_found(row: Found) -> None:
    """With the bug a property is violated, and without it everything holds."""
    assert run(row).property == row.property
    assert run(row, has_bug=False).verdict is Verdict.HOLDS


def test_every_bug_is_found() -> None:
    """Those of etcd and its store may be found in simulated clusters of etcd instead."""
    found = [each.bug for each in FOUND]
    assert len({*found}) == len(found)
    assert {*found, *ETCD_BUGS, *STORE_BUGS} == {*NAMES}
