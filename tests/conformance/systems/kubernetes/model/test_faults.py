"""Each cluster keeps its promise with one more fault of each kind, except where the reason is known."""

from contextlib import suppress

import pytest

from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.failover_model import model as failover
from kubeproof.conformance.systems.kubernetes.model.clusters import CLUSTERS
from kubeproof.conformance.systems.kubernetes.model.model import model
from tests.sampling import sample

FAULTS = "late", "crashes", "breaks", "lost_answers"
ALWAYS = {
    "restored-store": "clients do not notice that the store was restored",
    "forced-identity": "a pod that is deleted by force is gone before its containers",
    "two-schedulers": "nothing rejects the binding of a scheduler that leads no more",
    "rolling-upgrade": "controllers are upgraded before API servers",
}
"""Clusters whose promise is broken without any bug, with the reason."""
BROKEN_BY = {
    ("renewed-lease", "late"): "a renewal that is late is not there yet",
    ("restored-store-noticed", "breaks"): "a controller waits for a write that the restore has undone",
}


def is_kept(cluster: str, fault: str) -> bool:
    try:
        Exploration(model(cluster=cluster, **{fault: 1}), Limits()).run()  # type: ignore[arg-type]
    except Broken:
        return False
    return True


@pytest.mark.parametrize("cluster", sample(CLUSTERS, quick=["failed-creation"]))
def test_promises_are_kept(cluster: str) -> None:
    kept = {}
    for fault in FAULTS:
        with suppress(InvalidInput):  # it cannot happen there
            kept[fault] = is_kept(cluster, fault)
    assert kept == {fault: cluster not in ALWAYS and (cluster, fault) not in BROKEN_BY for fault in kept}


@pytest.mark.parametrize(("cluster", "fault"), [("replica-set", "crashes"), ("after-an-outage", "late"), *BROKEN_BY])
def test_some_of_them(cluster: str, fault: str) -> None:
    """In the second, the program whose write is late gets more events than it may have otherwise."""
    assert is_kept(cluster, fault) is ((cluster, fault) not in BROKEN_BY)


def test_a_fault_that_cannot_happen_is_rejected() -> None:
    with pytest.raises(InvalidInput, match="this happens to none of its components"):
        model(cluster="replica-set", lost_answers=1)


def test_a_cluster_without_room_is_rejected() -> None:
    with pytest.raises(InvalidInput, match="at most the number of nodes"):
        failover(nodes=2, replicas=3)
