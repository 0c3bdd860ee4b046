"""Under faults, the failover model fails to refine a specification exactly at the guards of the hypotheses that it lacks."""

import pytest
from msgspec.structs import replace

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore, explore_scenario, load

SPECS = ("api", "election", "control_plane")
NO_FENCING = {"election.resource_write.token_is_not_older", "control_plane.write.fencing_token"}
TIMEOUTS = {f"control_plane.{guard}" for guard in ("create.counts_unanswered", "bind.counts_unanswered", "create.cache_is_fresh")}


def find_rejections(settings: str, specs: tuple[str, ...] = SPECS, *bugs: str) -> set[str]:
    scenario = replace(load("failover", settings.split()), bugs=[*bugs])
    result = explore_scenario("failover", scenario, Limits(), How(refines=specs))
    assert result.details.refines.keys() == set(specs)
    rejections = {f"{name}.{guard}" for name, counts in result.details.refines.items() for guard in counts.refused_by}
    assert result.verdict is (Verdict.VIOLATED if rejections else Verdict.HOLDS)
    return rejections


@pytest.mark.parametrize("size", ["deletions=0", pytest.param("scalings=1 deletions=0", marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    ("fault", "guards", "fix"),
    [("pause", NO_FENCING, "fencing"), ("partition", NO_FENCING, "fencing"), ("etcd-leader", TIMEOUTS, "resolves_timeouts")],
)
def test_a_fault_fails_at_its_guards_and_holds_with_the_fix(fault: str, guards: set[str], fix: str, size: str) -> None:
    assert find_rejections(f"fault={fault} {size}") == guards
    assert find_rejections(f"fault={fault} {size} fixes={fix}") == set()


def test_fencing_does_not_help_against_timeouts() -> None:
    assert find_rejections("fault=etcd-leader deletions=0 fixes=fencing", ("control_plane",)) == TIMEOUTS


@pytest.mark.parametrize(
    ("settings", "bug", "guard"),
    [
        ("fault=none", "own_writes_not_awaited", "control_plane.create.cache_is_fresh"),
        ("fault=pause workload=statefulset fixes=deletes_with_uid", "uid_of_deletion_ignored", "api.delete.uid_precondition"),
    ],
)
def test_a_bug_fails_at_its_guard(settings: str, bug: str, guard: str) -> None:
    assert find_rejections(f"deletions=0 {settings}", (guard.partition(".")[0],), bug) == {guard}


def test_the_result_names_the_hypothesis() -> None:
    result = explore("failover-pause", [], Limits(), How(refines=("control_plane",)))
    assert "The guard write.fencing_token is the hypothesis fencing_tokens" in result.message


def test_the_model_with_informers_does_not_ignore_a_fix() -> None:
    with pytest.raises(InvalidInput, match="lacks fencing"):
        explore("failover-pause", ["fixes=fencing"], Limits())
