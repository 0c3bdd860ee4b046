"""The steps of failover are steps of the specifications, and those of a wrong component are not."""

from contextlib import suppress
from typing import Any

import pytest

from kubeproof.conformance.explore.explorer import Broken
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.refine import find_refinement_map, refine
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import components
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import Sight
from kubeproof.impl.client.controller import Failed
from kubeproof.impl.client.requests import REPLICA_SETS, create
from kubeproof.impl.controllers import deployment_revisions
from kubeproof.impl.controllers.rollout import Rollout
from tests.sampling import sample_first


def reasons(*specifications: str, **settings: Any) -> set[str]:
    """The guards and relations by which the specifications reject steps."""
    exploration = WholeExploration(made := model(**{"workload": "replicaset", "fault": "none"} | settings), Limits())
    with suppress(Broken):
        exploration.run()
    found = [refine(find_refinement_map(name, made), made, exploration.taken_steps()) for name in specifications]
    return {each.why.reason for refined in found for each in refined.refused}


@pytest.mark.parametrize(
    ("specification", "bug", "settings", "reason"),
    [
        ("kubelets", "evicted_pods_forgotten", {"fault": "node", "delays": 0}, "runs"),
        ("kubelets", "bound_pods_bound_again", {"fault": "pause"}, "bind.not_bound"),
        ("replica_set", "own_writes_not_awaited", {"nodes": 1}, "expects"),
        ("job", "own_writes_not_awaited", {"workload": "job", "nodes": 1, "fixes": "awaits_own_writes"}, "expected"),
    ],
)
def test_a_bug_is_rejected(specification: str, bug: str, settings: dict[str, Any], reason: str) -> None:
    assert not reasons(specification, **settings)
    assert reason in reasons(specification, **settings, bugs=[bug])


@pytest.mark.parametrize(
    "settings",
    sample_first(
        [
            {"fault": "crash", "nodes": 1},
            {"fault": "crash", "replicas": 2},
            {"fault": "pause", "bugs": ["bound_pods_bound_again"]},
        ]
    ),
)
def test_what_a_mapping_does_not_see_changes_no_verdict(settings: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    def count() -> list[object]:
        search = WholeExploration(made := model(workload="deployment", **settings), Limits())
        with suppress(Broken):
            search.run()
        names = "api", "election", "kubelets", "scheduling", "surge"
        return [refine(find_refinement_map(name, made), made, search.taken_steps()).make_details() for name in names]

    restricted = count()
    restrict = Sight.restrict
    monkeypatch.setattr(Sight, "restrict", lambda _, items, delays: restrict(Sight(), items, delays))
    assert count() == restricted


def test_a_scheduler_that_ignores_other_pods_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    assert not reasons("scheduling", replicas=2, delays=0)
    monkeypatch.setattr(components, "reduce_to_placement", lambda _: None)
    assert reasons("scheduling", replicas=2, delays=0) == {"assume.fits"}


def test_a_controller_that_acts_before_its_cache_has_its_own_write_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    def create_another(view: Any, rollout: Rollout, name: str) -> Any:
        another = deployment_revisions._new_replica_set(view.release, rollout, 1, deployment_revisions.template_hash)
        another["metadata"]["name"] = f"{name}b"
        yield create(REPLICA_SETS.path("default"), another)
        raise Failed("the name is in use")

    assert not reasons("surge", workload="deployment")
    monkeypatch.setattr(deployment_revisions, "_existing", create_another)
    assert "grow.own_write_is_observed" in reasons("surge", workload="deployment")


@pytest.mark.parametrize(
    ("specifications", "settings"),
    sample_first(
        [
            (("kubelets",), {"workload": "job", "fault": "machine", "deletions": 1}),
            (("replica_set",), {"nodes": 3, "replicas": 2, "scalings": 1, "deletions": 1}),
            (("replica_set",), {"fault": "crash", "scalings": 2, "delays": 2}),
            (("replica_set", "scheduling"), {"fault": "node"}),
            (("stateful_set",), {"workload": "statefulset", "fault": "crash", "deletions": 1}),
            (("job", "scheduling"), {"workload": "job", "fault": "crash", "replicas": 2, "fixes": "awaits_own_writes"}),
            (("kubelets", "scheduling"), {"workload": "statefulset-claims", "fault": "crash"}),
            (("kubelets", "scheduling"), {"workload": "cronjob"}),
            (("kubelets", "scheduling"), {"workload": "disruption-budget"}),
            (("kubelets", "scheduling"), {"workload": "foreground-deletion"}),
            (("kubelets",), {"workload": "statefulset", "fault": "pause", "deletions": 1}),
        ]
    ),
)
def test_larger_clusters_refine(specifications: tuple[str, ...], settings: dict[str, Any]) -> None:
    assert not reasons(*specifications, **settings)


@pytest.mark.parametrize(
    ("specification", "settings", "problem"),
    [
        ("kubelets", {"fault": "restore"}, "the restore of a backup"),
        ("surge", {}, "other workloads than deployment"),
        ("replica_set", {"workload": "orphan-deletion"}, "other workloads than replicaset"),
        ("cloud", {}, "other systems"),
    ],
)
def test_what_a_specification_does_not_cover_is_named(specification: str, settings: dict[str, Any], problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        find_refinement_map(specification, model(**{"workload": "replicaset"} | settings))
